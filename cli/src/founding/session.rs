//! The input and output that the commands which edit manifests share: reading the namespace, writing and applying the folder of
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

use super::args::Common;
use super::folder::Folder;
use super::letter::Letter;
use super::view::{View, error_of};
use crate::backend::Backend;
use crate::describe_error;
use crate::status::{Approval, Platform, StatusClient, render};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::terminal::progress::Progress;
use crate::terminal::wrap::{WIDTH, wrap};
use crate::vote::card;
use crate::yaml_text::documents;

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The result of a consortium set-up command (such as `init` or `join`): the files that it wrote, and what the user
/// should do next.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The files in the manifest folder that the command created or changed.
    pub(crate) written: Vec<PathBuf>,
    /// The proposals that the command has declared.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) proposals: Vec<Approval>,
    /// The id of the offer that the command has made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) offer: Option<althing_types::B256>,
    pub(crate) notes: Vec<String>,
    /// The URL and chain id of each group, once the command has started the groups.
    pub(crate) groups: Vec<render::Endpoint>,
    /// The files that the user must send to other agencies.
    pub(crate) send: Vec<PathBuf>,
    /// The verification phrase that the user must read out or compare, if any.
    pub(crate) phrase: Option<String>,
    /// Whether the command has changed nothing, because the founders must compare `phrase` first.
    pub(crate) unconfirmed: bool,
    /// The next steps, each with the agency that takes it.
    pub(crate) next: Vec<String>,
}

impl Report {
    /// Returns the files in the manifest folder that the command created or changed.
    pub fn written(&self) -> &[PathBuf] {
        &self.written
    }

    /// Returns whether the command has changed nothing.
    pub(crate) const fn is_empty(&self) -> bool {
        self.written.is_empty() && self.proposals.is_empty()
    }

    /// Prints the report. `phrase_label` says whose phrase it has, if it has one.
    pub(crate) fn print(&self, format: Format, phrase_label: &str) -> anyhow::Result<()> {
        if format == Format::Json {
            return output::json(self);
        }
        output::text(&self.text(Painter::for_stdout(), phrase_label))
    }

    /// Formats the report for a terminal.
    pub(crate) fn text(&self, paint: Painter, phrase_label: &str) -> String {
        let cards = self.proposals.iter().map(|it| card(it, paint));
        let written: Vec<_> = self.written.iter().map(|it| it.display().to_string()).collect();
        let written = (!written.is_empty()).then(|| format!("Written, for Git: {}", written.join(", ")));
        let notes = written.iter().chain(&self.notes).flat_map(|note| wrap(note, WIDTH));
        let phrase = self.phrase.iter().map(|it| format!("{phrase_label}:\n  {it}"));
        // Not wrapped, so that a command can be copied.
        let next = self.next.iter().map(|it| format!("Next, {it}"));
        let groups = render::endpoint_table(&self.groups, paint);
        let groups = (!groups.is_empty()).then(|| format!("\n{}", groups.trim_end()));
        let lines = cards.chain(notes).chain(phrase).chain(groups);
        let lines = lines.chain([String::new()]).chain(next);
        lines.map(|line| line + "\n").collect()
    }
}

/// A folder of manifests that a command may edit, with the backend that applies it.
pub struct Workspace {
    pub backend: Arc<dyn Backend>,
    pub dir: PathBuf,
    /// Whether the user has named the folder, instead of leaving it at its default.
    pub is_named: bool,
    /// Whether to apply the edited folder. If not, the command only writes files.
    pub applies: bool,
    /// How long to wait for the operator or for a partner's data.
    pub timeout: Duration,
}

impl Workspace {
    /// Returns the workspace that a command's options select.
    pub fn new<P: clap::Args>(backend: Arc<dyn Backend>, common: &Common<P>) -> Self {
        Self {
            dir: common.folder(backend.source()),
            backend,
            is_named: common.manifests.is_some(),
            applies: !common.no_apply,
            timeout: Duration::from_secs(common.timeout),
        }
    }

    /// Begins one run of a command.
    pub(crate) fn session(&self) -> Session<'_> {
        Session {
            backend: &self.backend,
            dir: &self.dir,
            applies: self.applies,
            timeout: self.timeout,
            senders: vec![],
            report: Report::default(),
        }
    }
}

/// The error that ends a command run with `--no-apply` when it cannot continue until somebody else has applied the
/// manifests. The text says what is pending.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct NotApplied(pub(super) String);

/// One run of a command that edits manifests.
pub(crate) struct Session<'a> {
    pub(crate) backend: &'a Arc<dyn Backend>,
    pub(crate) dir: &'a Path,
    pub(crate) applies: bool,
    pub(crate) timeout: Duration,
    /// The agencies whose public manifests, relayed by peer nodes, the command needs to read.
    pub(crate) senders: Vec<AgencyName>,
    pub(crate) report: Report,
}

impl Session<'_> {
    /// Ends the run with its result, and returns the report. Having to wait for the manifests to be applied is no error, but
    /// a next step.
    pub(crate) fn finish(mut self, done: anyhow::Result<()>) -> (Report, anyhow::Result<()>) {
        let done = done.or_else(|error| {
            let NotApplied(why) = error.downcast()?;
            self.note(format!("The rest waits until the manifests are applied: {why}."));
            self.next(
                "you",
                format!("have {} applied, and repeat this command", self.dir.display()),
            );
            Ok(())
        });
        (self.report, done)
    }

    pub(crate) fn note(&mut self, text: String) {
        self.report.notes.push(text);
    }

    pub(crate) fn next(&mut self, who: impl std::fmt::Display, what: impl std::fmt::Display) {
        self.report.next.push(format!("{who}: {what}"));
    }

    pub(crate) async fn view(&self) -> anyhow::Result<View> {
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
    pub(crate) async fn commit(&mut self, view: &View, folder: Folder, until_blocks: bool) -> anyhow::Result<()> {
        let edited = self.save(view, folder)?;
        self.apply(&edited, until_blocks).await
    }

    fn save(&mut self, view: &View, folder: Folder) -> anyhow::Result<View> {
        let edited = view.with(folder)?;
        self.report.written.extend(edited.folder.save(&view.folder, self.dir)?);
        Ok(edited)
    }

    async fn apply(&self, edited: &View, until_blocks: bool) -> anyhow::Result<()> {
        if !self.applies {
            return Ok(());
        }
        self.backend
            .apply(self.dir, &edited.objects_to_apply(), until_blocks)
            .await
    }

    /// Does what [`Self::commit`] does, for a command that votes afterwards. A failure to apply the folder is the inner
    /// error, because a mistake in another manifest must not keep an agency from voting.
    pub(crate) async fn commit_anyway(&mut self, view: &View, folder: Folder) -> anyhow::Result<anyhow::Result<()>> {
        let edited = self.save(view, folder)?;
        let applied = self.apply(&edited, false).await;
        let dir = self.dir.display();
        Ok(applied
            .with_context(|| format!("the vote was sent, but {dir} could not be applied; correct that, and apply it")))
    }

    /// Deletes the `obsolete` objects of an earlier attempt at founding, and then commits `folder`, which may have new objects
    /// with the same names. The recorded genesis of `reused`, a group that no node has, is deleted too.
    pub(crate) async fn replace(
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
    pub(crate) async fn has_blocks(&self, group: &GroupName) -> bool {
        let client = StatusClient::new(Arc::clone(self.backend));
        let status = Box::pin(client.fetch()).await;
        let mut groups = status.iter().flat_map(|it| &it.groups);
        groups.any(|it| it.name.as_ref() == Some(group) && it.sealed_blocks() > Some(0))
    }

    /// Returns the recorded genesis of `group`.
    pub(crate) async fn recorded(&self, group: &GroupName) -> anyhow::Result<GenesisDocument> {
        GenesisDocument::of(self.backend.genesis(group).await?).map_err(error_of)
    }

    /// Polls the namespace until `ready` succeeds, and returns the last view with the result. The error from `ready` is
    /// shown as the reason for waiting.
    ///
    /// Fails after the timeout, or with `NotApplied` after the first attempt if `--no-apply` was given.
    pub(crate) async fn until<T>(&self, ready: impl Fn(&View) -> anyhow::Result<T>) -> anyhow::Result<(View, T)> {
        self.poll(self.applies, ready).await
    }

    /// Implements [`Self::until`]. Unless `waits` is set, the first failure of `ready` is a [`NotApplied`].
    async fn poll<T>(&self, waits: bool, ready: impl Fn(&View) -> anyhow::Result<T>) -> anyhow::Result<(View, T)> {
        let started = Instant::now();
        let mut progress = Progress::new();
        let found = loop {
            let view = self.view().await?;
            let why = match ready(&view) {
                Ok(found) => break Ok((view, found)),
                Err(error) => [vec![describe_error(&error)], view.stalled()].concat().join("; "),
            };
            if !waits {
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
            if self.applies {
                self.backend.catch_up().await?;
            }
        };
        progress.finish();
        found
    }

    /// Does what [`Self::until`] does for data from a partner, which also waits with `--no-apply` because that
    /// data does not depend on the manifests being applied.
    pub(crate) async fn until_received<T>(&self, ready: impl Fn(&View) -> anyhow::Result<T>) -> anyhow::Result<T> {
        Ok(self.poll(true, ready).await?.1)
    }

    /// Waits until this namespace's Agency is `Ready`. On a cluster, also waits for the local Nodes, and for `group` to
    /// have a quorum if one is given.
    pub(crate) async fn until_running(&self, group: Option<&str>) -> anyhow::Result<View> {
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
    pub(crate) fn outbox(&self, given: Option<&Path>, subject: &str, kind: &str) -> anyhow::Result<PathBuf> {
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
    pub(crate) fn send(&mut self, letter: &Letter, path: PathBuf) -> anyhow::Result<String> {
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
    pub(crate) fn keep(&mut self, view: &View, file: String, text: String) -> anyhow::Result<()> {
        let mut folder = view.folder.clone();
        folder.files.insert(file, text);
        self.report.written.extend(folder.save(&view.folder, self.dir)?);
        Ok(())
    }

    /// Formats a command line to suggest to the user: the program's name, `words`, and the options for this namespace
    /// and folder.
    pub(crate) fn command(&self, view: &View, words: &str) -> String {
        let words = format!("{words} -f {}", self.dir.display());
        self.backend.platform().command(&view.known.namespace, &words)
    }

    pub(crate) fn status_command(&self, view: &View) -> String {
        self.backend.platform().command(&view.known.namespace, "status")
    }

    /// Adds the URL and chain id of each running group to the report. They are left out if the nodes cannot be queried.
    pub(crate) async fn note_endpoints(&mut self) {
        let client = StatusClient::new(Arc::clone(self.backend));
        let statuses = Vec::from_iter(Box::pin(client.fetch()).await);
        self.report.groups = render::endpoints(&statuses);
    }
}
