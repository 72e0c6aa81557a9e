//! Keeps a machine that was given up as lost from running its nodes when it comes back.
//!
//! A restored or adopted state directory writes a key backup at once. A newer backup in the target therefore shows that the
//! keys run elsewhere, if it has the [author tag](althing_key_backup::encryption::AuthorTag) of this origin. Somebody who can
//! only write to the target cannot make that tag, and so cannot stop the nodes.
//!
//! If the target does not answer, the nodes start, because an outage of a bucket must not stop a ledger. The supervisor keeps
//! asking, and stops them when it finds such a backup.

use std::time::{Duration, Instant};

use althing_key_backup::record::Record;
use althing_planner::backup::target::declared;
use althing_planner::manifest::Manifests;
use althing_planner::name::Namespace;

use super::stored::{self, BackupSecret};
use super::transfer::{self, Transfer};
use crate::durable::{self, Mode};
use crate::error::LocalError;
use crate::nodes::{POLL_INTERVAL, Runner};

/// How long the first start waits for the target. After a boot, the network may not be up yet.
const PATIENCE: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between listings that succeed, and the longest between those that fail.
const INTERVAL: Duration = Duration::from_secs(60);

/// How long [`Watch::check`] waits for an answer of the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    /// The nodes are running, so a later round takes the answer.
    No,
    /// Until one attempt has succeeded or failed.
    OneAttempt,
    /// Until one attempt has succeeded, or [`PATIENCE`] is over.
    Retries,
}

/// Asks the target, again and again, whether another state directory has taken over.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    step: Option<Step>,
    /// When the next listing is due, or `None` before the first.
    due: Option<Instant>,
    failures: u32,
}

#[derive(Debug)]
enum Step {
    List(Transfer),
    /// The download of the newer backup with this number.
    Download(Transfer, u32),
}

/// What the target has shown.
enum Answer {
    Pending,
    NotTakenOver,
    TakenOver { backup: String },
}

impl Watch {
    /// Fails with [`LocalError::TakenOver`] if another state directory has written a key backup since this one's last. That is
    /// remembered until a user supersedes that backup.
    pub(crate) fn check(
        &mut self,
        runner: &Runner,
        (all, namespace): (&Manifests, &Namespace),
        wait: Wait,
    ) -> Result<(), LocalError> {
        let layout = &runner.layout;
        let record = stored::record(layout, namespace)?;
        // The user has accepted that a restored backup may not be the newest.
        if stored::restore(layout, namespace)?.is_some_and(|it| record.restore != Some(it.id)) {
            return durable::remove(&layout.takeover(namespace));
        }
        let superseded = durable::read_text(&layout.superseded_backup(namespace))?;
        let is_binding = |backup: &String| superseded.as_ref() != Some(backup);
        match durable::read_text(&layout.takeover(namespace))? {
            Some(backup) if is_binding(&backup) => return Err(LocalError::TakenOver { backup }),
            Some(_) => durable::remove(&layout.takeover(namespace))?,
            None => {}
        }
        if record.last.is_none() || all.namespaces.get(namespace).and_then(declared).is_none() {
            return Ok(());
        }
        let started = Instant::now();
        self.due.take_if(|_| wait != Wait::No);
        loop {
            let is_due = self.due.is_none_or(|it| it <= Instant::now());
            match is_due.then(|| self.advance(runner, (all, namespace), &record)) {
                Some(Ok(Answer::TakenOver { backup })) if is_binding(&backup) => {
                    // The nodes must stop even on a full disk.
                    let _ = durable::replace(&layout.takeover(namespace), backup.as_bytes(), Mode::Public);
                    return Err(LocalError::TakenOver { backup });
                }
                Some(Ok(Answer::TakenOver { .. } | Answer::NotTakenOver)) => {
                    (self.due, self.failures) = (Some(Instant::now() + INTERVAL), 0);
                    return Ok(());
                }
                Some(Ok(Answer::Pending)) => {}
                // The key backups report a target that fails.
                Some(Err(_)) => {
                    self.failures += u32::from(wait == Wait::No);
                    self.due = Some(Instant::now() + INTERVAL.min(RETRY_INTERVAL * self.failures.max(1)));
                    if wait == Wait::OneAttempt {
                        return Ok(());
                    }
                }
                None if wait == Wait::No => {}
                None => std::thread::sleep(POLL_INTERVAL),
            }
            if wait == Wait::No || started.elapsed() >= PATIENCE {
                return Ok(());
            }
        }
    }

    /// Starts the next transfer, or looks at the running one.
    fn advance(
        &mut self,
        runner: &Runner,
        (all, namespace): (&Manifests, &Namespace),
        record: &Record,
    ) -> anyhow::Result<Answer> {
        let start = |arguments: &[String]| {
            let folder = runner.layout.backup(namespace);
            Transfer::start(transfer::command(&runner.binary, &folder, (all, namespace), arguments)?)
        };
        self.step = Some(match self.step.take() {
            None => Step::List(start(&[vec!["list".to_owned()], record.listing_options()].concat())?),
            Some(Step::List(mut listing)) => match listing.outcome()?.map(|it| record.newest_in(&it)) {
                None => Step::List(listing),
                Some(newest) => {
                    let uploading = record.upload.as_ref().map_or(0, |it| it.backup.number);
                    if newest <= record.number.max(uploading) {
                        return Ok(Answer::NotTakenOver);
                    }
                    let name = format!("--name={}", record.file_name(newest));
                    Step::Download(start(&["get".to_owned(), name])?, newest)
                }
            },
            Some(Step::Download(mut download, number)) => match download.downloaded()? {
                None => Step::Download(download, number),
                Some((_, ciphertext)) => {
                    let secret = BackupSecret::read(&runner.layout, namespace)?;
                    let is_authentic = secret.is_some_and(|it| it.author_tag(number).is_in(&ciphertext));
                    // This directory may have superseded a planted backup of that number meanwhile.
                    if !is_authentic || number <= record.number {
                        return Ok(Answer::NotTakenOver);
                    }
                    let backup = record.file_name(number);
                    return Ok(Answer::TakenOver { backup });
                }
            },
        });
        Ok(Answer::Pending)
    }
}
