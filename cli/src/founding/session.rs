//! The input and output that the founding commands share: reading the namespace, writing and applying the folder of
//! manifests, waiting for the operator, and collecting the report.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_planner::genesis::GenesisDocument;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::{AgencyName, GroupName};
use anyhow::{Context, ensure};
use jiff::Timestamp;
use serde::Serialize;

use super::folder::Folder;
use super::letter::Letter;
use super::view::{View, error_of};
use crate::backend::Backend;
use crate::describe_error;
use crate::status::{Platform, StatusClient, render};
use crate::terminal::progress::Progress;
use crate::yaml_text::documents;

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The result of a consortium set-up command (such as `init` or `join`): the files that it wrote, and what the user
/// should do next.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The files in the manifest folder that the command created or changed.
    pub(super) written: Vec<PathBuf>,
    pub(super) notes: Vec<String>,
    /// The URL and chain id of each group, once the command has started the groups.
    pub(super) groups: Vec<render::Endpoint>,
    /// The files that the user must send to other agencies.
    pub(super) send: Vec<PathBuf>,
    /// The verification phrase that the user must read out or compare, if any.
    pub(super) phrase: Option<String>,
    /// Whether the command has changed nothing, because the founders must compare `phrase` first.
    pub(super) unconfirmed: bool,
    /// The next steps, each with the agency that takes it.
    pub(super) next: Vec<String>,
}

/// The error that ends a command run with `--no-apply` when it cannot continue until somebody else has applied the
/// manifests. The text says what is pending.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct NotApplied(pub(super) String);

/// One run of a founding command.
pub(super) struct Session<'a> {
    pub(super) backend: &'a Arc<dyn Backend>,
    pub(super) dir: &'a Path,
    pub(super) applies: bool,
    pub(super) timeout: Duration,
    /// The agencies whose public manifests, relayed by peer nodes, the command needs to read.
    pub(super) senders: Vec<AgencyName>,
    pub(super) report: Report,
}

impl Session<'_> {
    pub(super) fn note(&mut self, text: String) {
        self.report.notes.push(text);
    }

    pub(super) fn next(&mut self, who: impl std::fmt::Display, what: impl std::fmt::Display) {
        self.report.next.push(format!("{who}: {what}"));
    }

    pub(super) async fn view(&self) -> anyhow::Result<View> {
        let applied = self.backend.applied().await?;
        let folder = Folder::load(self.dir, applied.namespace.clone())?;
        let mut received = vec![];
        for agency in &self.senders {
            let text = self.backend.received(agency).await?.unwrap_or_default();
            received.extend(documents(&text).into_iter().map(|(_, object)| object));
        }
        View::new(folder, applied, received, Timestamp::now())
    }

    /// Validates the edited manifest folder, writes it to disk, and applies it unless `--no-apply` was given. With
    /// `until_blocks`, applying on this machine also waits for the groups' first blocks.
    pub(super) async fn commit(&mut self, view: &View, folder: Folder, until_blocks: bool) -> anyhow::Result<()> {
        let edited = view.with(folder)?;
        self.report.written.extend(edited.folder.save(&view.folder, self.dir)?);
        if self.applies {
            self.backend
                .apply(self.dir, &edited.objects_to_apply(), until_blocks)
                .await?;
        }
        Ok(())
    }

    /// Deletes the `obsolete` objects of an earlier attempt at founding, and then commits `folder`, which may have new objects
    /// with the same names. The recorded genesis of `reused`, a group that no node has, is deleted too.
    pub(super) async fn replace(
        &mut self,
        view: &View,
        obsolete: &[ObjectRef],
        reused: Option<&GroupName>,
        folder: Folder,
    ) -> anyhow::Result<()> {
        if obsolete.is_empty() && reused.is_none() {
            return self.commit(view, folder, false).await;
        }
        let cleared = view.without(obsolete)?;
        let edited = cleared.with(folder)?;
        // Until the deletion is complete, the folder on disk must not have an object whose name is used again.
        let mut interim = edited.without(obsolete)?;
        if interim.folder != edited.folder {
            interim = cleared;
        }
        self.report.written.extend(interim.folder.save(&view.folder, self.dir)?);
        let applied = obsolete.iter().filter(|it| view.applied.get(it).is_some());
        let record = reused.map(|it| format!("the recorded genesis of {it}"));
        let left: Vec<_> = applied.map(ToString::to_string).chain(record).collect();
        if !self.applies && !left.is_empty() {
            let text = format!(
                "{} must be deleted (docs/guides/found.md, \"Drop a founder\")",
                left.join(", ")
            );
            return Err(NotApplied(text).into());
        }
        if self.applies {
            self.backend.apply(self.dir, &interim.objects_to_apply(), false).await?;
            self.backend.discard(obsolete).await?;
            if let Some(group) = reused {
                self.backend.forget_genesis(group).await?;
            }
        }
        self.commit(&interim, edited.folder, false).await
    }

    /// Returns whether a local node reports a block of `group`. An idle group may have none for a long time.
    pub(super) async fn has_blocks(&self, group: &GroupName) -> bool {
        let client = StatusClient::new(Arc::clone(self.backend));
        let status = Box::pin(client.fetch()).await;
        let mut groups = status.iter().flat_map(|it| &it.groups);
        groups.any(|it| it.name.as_ref() == Some(group) && it.height > Some(0))
    }

    /// Returns the recorded genesis of `group`.
    pub(super) async fn recorded(&self, group: &GroupName) -> anyhow::Result<GenesisDocument> {
        GenesisDocument::of(self.backend.genesis(group).await?).map_err(error_of)
    }

    /// Polls the namespace until `ready` succeeds, and returns the last view with the result. The error from `ready` is
    /// shown as the reason for waiting.
    ///
    /// Fails after the timeout, or with `NotApplied` after the first attempt if `--no-apply` was given.
    pub(super) async fn until<T>(&self, ready: impl Fn(&View) -> anyhow::Result<T>) -> anyhow::Result<(View, T)> {
        let started = Instant::now();
        let mut progress = Progress::new();
        let found = loop {
            let view = self.view().await?;
            let why = match ready(&view) {
                Ok(found) => break Ok((view, found)),
                Err(error) => [vec![describe_error(&error)], view.stalled()].concat().join("; "),
            };
            if !self.applies {
                break Err(NotApplied(why).into());
            }
            if started.elapsed() >= self.timeout {
                let seconds = self.timeout.as_secs();
                let program = self.backend.platform().program();
                break Err(anyhow::anyhow!(
                    "timed out after {seconds} s: {why}. `{program} doctor` may say why; repeat this command to continue"
                ));
            }
            progress.waiting_since(started, &format!("waiting: {why}"));
            tokio::time::sleep(POLL_INTERVAL).await;
            self.backend.catch_up().await?;
        };
        progress.finish();
        found
    }

    /// Waits until this namespace's Agency is `Ready`. On a cluster, also waits for the local Nodes, and for `group` to
    /// have a quorum if one is given.
    pub(super) async fn until_running(&self, group: Option<&str>) -> anyhow::Result<View> {
        let is_cluster = self.backend.platform() == Platform::Cluster;
        let running = self.until(|view| {
            view.check_ready("Agency", view.own_agency()?.0.as_str())?;
            if is_cluster {
                view.own_nodes()
                    .iter()
                    .try_for_each(|it| view.check_ready("Node", it.as_str()))?;
                group.iter().try_for_each(|it| view.check_ready("Group", it))?;
            }
            Ok(())
        });
        Ok(running.await?.0)
    }

    /// Returns the path for the file to send to the other agency: `given`, or else `SUBJECT-KIND.yaml`. Fails if the
    /// path is in the manifest folder, where the file would be mistaken for a manifest.
    pub(super) fn outbox(&self, given: Option<&Path>, subject: &str, kind: &str) -> anyhow::Result<PathBuf> {
        let path = given.map_or_else(|| format!("{subject}-{kind}.yaml").into(), Path::to_owned);
        let full = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path));
        ensure!(
            std::path::absolute(&path)?.parent().map(full).transpose()? != Some(full(self.dir)?),
            "{} would be written into the folder of manifests; give --out a file outside {}",
            path.display(),
            self.dir.display()
        );
        Ok(path)
    }

    /// Writes `letter` to `path`, and adds sending it to the user's next steps. Returns the file name, for use in the
    /// command suggested to the recipient.
    pub(super) fn send(&mut self, letter: &Letter, path: PathBuf) -> anyhow::Result<String> {
        fs::write(&path, letter.to_text()?).with_context(|| format!("write {}", path.display()))?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        self.next(
            "you",
            format!("send {} to {}, by any channel", path.display(), letter.route().1),
        );
        self.report.send.push(path);
        Ok(name)
    }

    /// Saves `text` as a file of the manifest folder that is not applied.
    pub(super) fn keep(&mut self, view: &View, file: String, text: String) -> anyhow::Result<()> {
        let mut folder = view.folder.clone();
        folder.files.insert(file, text);
        self.report.written.extend(folder.save(&view.folder, self.dir)?);
        Ok(())
    }

    /// Formats a command line to suggest to the user: the program's name, `words`, and the options for this namespace
    /// and folder.
    pub(super) fn command(&self, view: &View, words: &str) -> String {
        let words = format!("{words} -f {}", self.dir.display());
        self.backend.platform().command(&view.known.namespace, &words)
    }

    pub(super) fn status_command(&self, view: &View) -> String {
        self.backend.platform().command(&view.known.namespace, "status")
    }

    /// Adds the URL and chain id of each running group to the report. They are left out if the nodes cannot be queried.
    pub(super) async fn note_endpoints(&mut self) {
        let client = StatusClient::new(Arc::clone(self.backend));
        let statuses = Vec::from_iter(Box::pin(client.fetch()).await);
        self.report.groups = render::endpoints(&statuses);
    }
}
