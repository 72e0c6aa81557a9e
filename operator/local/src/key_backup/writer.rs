//! Writes the key backups of a state directory with `Consortium.spec.backup`, and reports them as `KeysBackedUp`.
//!
//! A command and the supervisor take turns, and either may end at any time. An upload is therefore recorded together with its
//! ciphertext before it starts, and repeating a transfer is harmless.

use std::time::{Duration, Instant};

use alloy_primitives::keccak256;
use althing_crds::v1alpha1::ConsortiumBackup;
use althing_key_backup::decide::{Action, SUPERSEDED_MAX, Situation, decide};
use althing_key_backup::encryption;
use althing_key_backup::provenance::UNLESS_BROKEN_INTO;
use althing_key_backup::record::{Backup, Listing, Record, Upload};
use althing_planner::backup::restore::how_to_complete;
use althing_planner::backup::target::declared;
use althing_planner::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, ObjectStatus, Reason, abridge_list, conditions,
};
use althing_planner::manifest::Manifests;
use althing_planner::name::Namespace;
use althing_planner::plan::{NamespacePlan, Platform};
use althing_types::key_backup::{BYTES_MAX, KeyBackups};
use anyhow::{Context, bail, ensure};
use jiff::Timestamp;

use super::archive::Archive;
use super::stored::{self, BackupSecret};
use super::survey;
use super::transfer::{self, Transfer};
use crate::durable::{self, Mode};
use crate::layout::Layout;
use crate::nodes::Runner;

/// The delay after the first failure. It doubles with each further one.
const RETRY_MIN: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(60);
/// The maximum number of actions in one round. A first backup needs four.
const ACTIONS_MAX: usize = 6;
const RESTORE: &str = "althing machine restore --identity FILE";

/// What one process remembers between its rounds.
#[derive(Debug, Default)]
pub(crate) struct Writer {
    /// The running transfer, with the record and the target for which it was started.
    transfer: Option<(Transfer, (Record, ConsortiumBackup))>,
    failure: Option<Failure>,
}

#[derive(Debug)]
struct Failure {
    condition: ConditionUpdate,
    delay: Duration,
    retry_at: Instant,
    /// The record after the failure. If another process has changed it, the failure is out of date.
    record: Record,
}

/// The inputs that all actions of one round share.
struct Round<'a> {
    runner: &'a Runner,
    all: &'a Manifests,
    plan: &'a NamespacePlan,
    spec: &'a ConsortiumBackup,
    /// Whether the plan has changed something. The next plan may change more, so a backup waits for it.
    is_busy: bool,
    now: Timestamp,
}

/// The result of one action that has not failed.
enum Effect {
    /// The record has changed, so another action may follow.
    Recorded,
    /// A transfer is running, or a backup is due.
    Working { is_saved: bool },
    /// Nothing can be done until the state directory changes.
    Settled(ConditionUpdate),
    /// The state directory has no backups, and the target holds the one with this name.
    Found(String),
}

impl Writer {
    /// Returns whether a transfer is running.
    pub(crate) const fn is_transferring(&self) -> bool {
        self.transfer.is_some()
    }

    /// Takes the next actions, and adds the state of the key backups to the Consortium's status.
    pub(crate) fn advance(
        &mut self,
        runner: &Runner,
        all: &Manifests,
        plan: &mut NamespacePlan,
        is_busy: bool,
        now: Timestamp,
    ) {
        let Some((name, spec)) = all.namespaces.get(&plan.namespace).and_then(declared) else {
            *self = Self::default();
            return;
        };
        let round = Round {
            runner,
            all,
            plan,
            spec,
            is_busy,
            now,
        };
        let update = self.work(&round);
        let object = ObjectRef::Consortium(name.clone());
        let written = durable::read_json::<Vec<ObjectStatus>>(&runner.layout.statuses(&plan.namespace));
        let mut written = written.unwrap_or_default().into_iter().flatten();
        let before = written.find(|it| it.object == object).map(|it| it.conditions);
        if let Some(status) = plan.statuses.iter_mut().find(|it| it.object == object) {
            let added = conditions(&[update], &before.unwrap_or_default(), None, now);
            status.conditions.retain(|it| it.kind != ConditionType::KeysBackedUp);
            status.conditions.extend(added);
            status.conditions.sort_by_key(|it| it.kind);
        }
    }

    /// Acts until nothing more can be done now, and returns the condition to report.
    fn work(&mut self, round: &Round<'_>) -> ConditionUpdate {
        let record = || stored::record(round.layout(), round.namespace()).unwrap_or_default();
        self.failure.take_if(|it| it.record.last != record().last);
        if let Some(failure) = self.failure.as_ref().filter(|it| Instant::now() < it.retry_at) {
            return failure.condition.clone();
        }
        let mut effects = std::iter::repeat_with(|| self.act(round)).take(ACTIONS_MAX);
        let last = effects.find(|it| !matches!(it, Ok(Effect::Recorded)));
        let failed = match last.unwrap_or(Ok(Effect::Working { is_saved: false })) {
            Ok(Effect::Settled(update)) => {
                *self = Self::default();
                return update;
            }
            Ok(Effect::Found(name)) => restore_required(format!(
                "the backup target already holds the key backup {name}, so no new keys are generated. If it belongs to a member that \
                 still runs, choose another prefix in spec.backup.target. If it is the backup of a lost machine, make sure that its \
                 nodes are stopped for good, and run {RESTORE} --origin ORIGIN --original-stopped, with the origin that althing up printed when you set up backups \
                 (docs/guides/disaster-recovery.md)"
            )),
            Ok(_) if let Some(failure) = &self.failure => return failure.condition.clone(),
            Ok(Effect::Working { is_saved: true }) => return backed_up(&record()),
            Ok(_) => {
                let text = "the backup target is being checked, or a key backup is being uploaded";
                return condition(ConditionStatus::Unknown, Reason::AwaitingKeyBackup, text);
            }
            Err(error) => condition(ConditionStatus::False, Reason::KeyBackupFailed, format!("{error:#}")),
        };
        let delay = self
            .failure
            .as_ref()
            .map_or(RETRY_MIN, |it| RETRY_MAX.min(it.delay * 2));
        self.transfer = None;
        self.failure = Some(Failure {
            condition: failed.clone(),
            delay,
            retry_at: Instant::now() + delay,
            record: record(),
        });
        failed
    }

    fn act(&mut self, round: &Round<'_>) -> anyhow::Result<Effect> {
        let (layout, namespace) = (round.layout(), round.namespace());
        let present = Archive::of(layout, round.all, namespace)?;
        let restore = stored::restore(layout, namespace)?;
        let situation = Situation {
            supersedes: durable::read_text(&layout.superseded_backup(namespace))?,
            is_restore_open: restore.as_ref().is_some_and(|it| !it.is_complete),
            completed_restore: restore.filter(|it| it.is_complete).map(|it| it.id),
            now: round.now,
            ..survey::situation(&present, round.spec, &round.all.namespaces[namespace], round.plan)
        };
        let mut record = present.record.clone();
        let working = Effect::Working {
            is_saved: record.has_saved(&situation.contents),
        };
        let listing = |record: &Record, found: &KeyBackups| Listing {
            target: situation.target,
            time: situation.now,
            newest: record.newest_in(found),
        };
        match decide(&record, &situation) {
            Action::Rest => return Ok(Effect::Settled(backed_up(&record))),
            Action::AwaitObjects(lost) => return Ok(Effect::Settled(restore_required(describe_lost(&lost)))),
            Action::AwaitDecision(number) => {
                let text = describe_newer(&record, number, situation.is_restore_open);
                return Ok(Effect::Settled(restore_required(text)));
            }
            Action::AwaitLockOut(text) => {
                let update = condition(ConditionStatus::False, Reason::KeyBackupFailed, text);
                return Ok(Effect::Settled(update));
            }
            Action::AwaitCompletion => {
                let text = format!("no backup is written yet: {}", how_to_complete(Platform::Machine));
                return Ok(Effect::Settled(restore_required(text)));
            }
            Action::List => {
                // A mistyped recipient is reported before any key is generated.
                encryption::encrypt(&round.spec.recipients, &[])?;
                let arguments = [vec!["list".to_owned()], record.listing_options()].concat();
                let found = self.transfer(round, &record, &arguments);
                let Some(found) = found.context("spec.backup.target cannot be listed")? else {
                    return Ok(working);
                };
                let listing = listing(&record, &found);
                if let Some(other) = found.newest.first().filter(|_| listing.newest == 0) {
                    ensure!(
                        situation.uid.is_none(),
                        "spec.backup.target holds {}, which is somebody else's backup; choose a prefix of your own",
                        other.file_name()
                    );
                    return Ok(Effect::Found(other.file_name()));
                }
                record.note_listing(listing, situation.completed_restore.as_deref());
            }
            Action::Adopt => {
                let secret = BackupSecret::read(layout, namespace)?.context("the backup secret is gone")?;
                record.adopt(&present.directory, secret.origin());
            }
            Action::Prepare(_) if round.is_busy => return Ok(working),
            Action::Prepare(number) => record.upload = Some(round.prepare(present, &situation, number)?),
            Action::Put(upload) => match self.put(round, &record, &upload) {
                Ok(None) => return Ok(working),
                Ok(Some(found)) => record.confirm(listing(&record, &found)),
                Err(error) => {
                    let name = record.file_name(upload.backup.number);
                    let advice = record
                        .is_behind()
                        .then(|| format!("; {}", describe_newer(&record, upload.backup.number, false)));
                    // The next listing shows whether the backup has arrived all the same.
                    record.listing = None;
                    stored::store_record(layout, namespace, &record)?;
                    bail!(
                        "the key backup {name} cannot be uploaded: {error:#}{}",
                        advice.unwrap_or_default()
                    );
                }
            },
        }
        record.lock_out.clone_from(&situation.lock_out);
        stored::store_record(layout, namespace, &record)?;
        if situation.uid.is_none() {
            BackupSecret::create(layout, namespace, &record)?;
        }
        Ok(Effect::Recorded)
    }

    fn put(&mut self, round: &Round<'_>, record: &Record, upload: &Upload) -> anyhow::Result<Option<KeyBackups>> {
        let file = round.layout().backup_upload(round.namespace());
        let hash = std::fs::read(&file).map(keccak256).ok();
        ensure!(hash == Some(upload.hash), "{} is missing or damaged", file.display());
        let name = format!("--name={}", record.file_name(upload.backup.number));
        let file = std::path::absolute(file)?.display().to_string();
        self.transfer(round, record, &["put".to_owned(), name, file])
    }

    /// Starts a transfer or checks the running one. Returns `None` until it has ended.
    fn transfer(
        &mut self,
        round: &Round<'_>,
        record: &Record,
        arguments: &[String],
    ) -> anyhow::Result<Option<KeyBackups>> {
        let purpose = (record.clone(), round.spec.clone());
        let mut running = match self.transfer.take() {
            Some((running, started_for)) if started_for == purpose => running,
            _ => {
                let folder = round.layout().backup(round.namespace());
                let source = (round.all, round.namespace());
                Transfer::start(transfer::command(&round.runner.binary, &folder, source, arguments)?)?
            }
        };
        let outcome = running.outcome()?;
        self.transfer = outcome.is_none().then_some((running, purpose));
        Ok(outcome)
    }
}

impl Round<'_> {
    const fn layout(&self) -> &Layout {
        &self.runner.layout
    }

    const fn namespace(&self) -> &Namespace {
        &self.plan.namespace
    }

    /// Encrypts `archive` as the backup `number`, and stores the ciphertext.
    fn prepare(&self, mut archive: Archive, situation: &Situation, number: u32) -> anyhow::Result<Upload> {
        let backup = Backup {
            number,
            time: self.now,
            contents: situation.contents.clone(),
        };
        archive.record = archive.record.inside(&backup);
        let secret = BackupSecret::read(self.layout(), self.namespace())?.context("the backup secret is gone")?;
        let author = Some(secret.author_tag(number));
        let ciphertext = encryption::encrypt_tagged(&self.spec.recipients, author, &archive.to_bytes()?)?;
        ensure!(
            ciphertext.len() <= BYTES_MAX,
            "the keys and records exceed {} MiB; move the folders of former nodes out of the state directory",
            BYTES_MAX >> 20
        );
        durable::replace(
            &self.layout().backup_upload(self.namespace()),
            &ciphertext,
            Mode::Public,
        )?;
        Ok(Upload {
            backup,
            hash: keccak256(&ciphertext),
            parts: 1,
        })
    }
}

fn describe_lost(lost: &[String]) -> String {
    format!(
        "no new key backup is written, because the last one has {}, which is now missing or different. Move a wrong file away, or \
         remove a wrong Secret from the manifests, and run {RESTORE}. A new encryption-key needs a Secret with a new name",
        abridge_list(lost.iter()).join(", ")
    )
}

/// Tells the user what to do about the target's backup `number`, which is newer than the state directory.
fn describe_newer(record: &Record, number: u32, is_restore_open: bool) -> String {
    let name = record.file_name(number);
    if is_restore_open {
        let how_to_complete = how_to_complete(Platform::Machine);
        format!(
            "the target's backup {name} is newer than the restored one; to restore it, run {RESTORE}; {how_to_complete}"
        )
    } else if number > SUPERSEDED_MAX {
        format!(
            "the target holds {name}, whose number is too high to continue from. Find out who can write to the target, and replace \
             its credentials. Once all nodes have their ledgers, choose another prefix in spec.backup.target"
        )
    } else {
        format!(
            "the target holds a newer key backup than this state directory has written. Make sure that no copy of it runs elsewhere, \
             and restore what is missing with {RESTORE}. Then run althing machine supersede-backup {name}. {UNLESS_BROKEN_INTO}"
        )
    }
}

fn backed_up(record: &Record) -> ConditionUpdate {
    let number = record.last.as_ref().map_or(0, |it| it.number);
    let text = format!("all keys are in backup {number} of origin {}", record.origin);
    condition(ConditionStatus::True, Reason::BackedUp, text)
}

fn restore_required(text: String) -> ConditionUpdate {
    condition(ConditionStatus::False, Reason::RestoreRequired, text)
}

fn condition(status: ConditionStatus, reason: Reason, text: impl Into<String>) -> ConditionUpdate {
    ConditionUpdate::new(ConditionType::KeysBackedUp, status, reason, text)
}
