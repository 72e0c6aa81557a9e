//! Companies with real keys, folders and planning, whose nodes are never started.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_cli::backend::Backend;
use althing_cli::bundle::{ExportArgs, export};
use althing_cli::describe_error;
use althing_cli::founding::letter::Letter;
use althing_cli::founding::{Command, carry_out};
use althing_cli::yaml_text::to_yaml;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::edge::Apply;
use althing_planner::edge::WriteStatus;
use althing_planner::edge::plan_once;
use althing_planner::manifest::{NamespaceManifests, status};
use althing_planner::plan::Step;
use clap::Parser;
use jiff::Timestamp;
use serde_json::Value;
use tempfile::TempDir;

use crate::program::StartOptions;
use crate::testing::backend::FakeBackend;
use crate::up;

#[derive(Parser)]
struct Line {
    #[command(subcommand)]
    command: Command<StartOptions>,
}

pub(super) struct Company {
    root: TempDir,
    pub(super) backend: Arc<FakeBackend>,
}

impl Company {
    pub(super) fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().to_owned();
        let backend = Arc::new(FakeBackend {
            apply: Box::new(move |folder| apply(&path, folder)),
            ..FakeBackend::default()
        });
        Self { root, backend }
    }

    /// Gives the company's nodes a bundle, in place of the previous one.
    pub(super) fn receive(&self, bundle: String) {
        *self.backend.received.lock().unwrap() = Some(bundle);
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(super) fn edit(&self, name: &str, from: &str, to: &str) {
        let text = self.read(name);
        assert!(text.contains(from), "{text}");
        fs::write(self.path(name), text.replace(from, to)).unwrap();
    }

    pub(super) fn phrase(&self) -> String {
        format!("--phrase '{}'", self.read("git/phrase.txt").trim())
    }

    /// Every file of its folder and its state.
    pub(super) fn files(&self) -> BTreeMap<PathBuf, String> {
        let mut all = BTreeMap::new();
        let mut open = vec![self.path("git"), self.path("state")];
        while let Some(path) = open.pop() {
            open.extend(fs::read_dir(&path).into_iter().flatten().map(|it| it.unwrap().path()));
            all.extend(fs::read_to_string(&path).ok().map(|text| (path, text)));
        }
        all
    }

    /// Whether a node has been given the group to run.
    pub(super) fn has_started(&self) -> bool {
        self.files().keys().any(|path| path.ends_with("group.1.genesis"))
    }

    /// Runs a command, in which `FILE` stands for a file with the text `given`. Returns the file that it sends, if any.
    pub(super) async fn tries(&self, line: &str, given: &str) -> anyhow::Result<String> {
        fs::write(self.path("in"), given)?;
        let shown = |name: &str| self.path(name).display().to_string();
        let mut line = format!(
            "althing {} --timeout 0 -f {}",
            line.replace("FILE", &shown("in")),
            shown("git")
        );
        if ["invite", "join", "admit"]
            .iter()
            .any(|it| line.starts_with(&format!("althing {it}")))
        {
            line += &format!(" --out {}", shown("out"));
        }
        let line = Line::try_parse_from(shlex::split(&line).unwrap())?;
        let backend: Arc<dyn Backend> = self.backend.clone();
        let report = Box::pin(carry_out(&backend, &line.command)).await?;
        fs::write(self.path("report"), serde_json::to_string(&report)?)?;
        Ok(fs::read_to_string(self.path("out")).unwrap_or_default())
    }

    pub(super) async fn runs(&self, line: &str, given: &str) -> String {
        self.tries(line, given).await.unwrap()
    }

    /// The command must fail with these words, and change nothing.
    pub(super) async fn refuses(&self, line: &str, given: &str, words: &str) {
        let before = self.files();
        let said = describe_error(&self.tries(line, given).await.unwrap_err());
        assert!(said.contains(words), "{line}: {said}");
        assert_eq!(self.files(), before, "{line}");
    }

    /// Its bundle, as its nodes would pass it on.
    pub(super) fn bundle(&self) -> String {
        let args = ExportArgs::of_group("group-1");
        let all = export::documents(
            &self.backend.applied.lock().unwrap(),
            &args,
            &BTreeMap::new(),
            &mut vec![],
        );
        let public_data = all.iter().filter(|it| it["kind"] != "Group");
        public_data.map(|it| format!("---\n{}", to_yaml(it).unwrap())).collect()
    }
}

/// A file as a forger would write it, with a right checksum.
pub(super) fn forged(text: &str, change: impl FnOnce(&mut Value)) -> String {
    let mut value = serde_json::to_value(Letter::read(text).unwrap()).unwrap();
    change(&mut value);
    serde_json::from_value::<Letter>(value).unwrap().to_text().unwrap()
}

/// Applies a folder to the state directory under `root`, but starts no process.
fn apply(root: &Path, folder: &Path) -> anyhow::Result<NamespaceManifests> {
    let all = up::read(folder)?;
    let mut manifests = all.namespaces.values().next().unwrap().clone();
    let namespace = manifests.namespace.clone();
    // The edge names the node's program by its contents.
    fs::write(root.join("no-node"), "")?;
    let mut edge = LocalEdge::open(LocalSettings::new(root.join("state"), root.join("no-node")))?;
    for _ in 0..20 {
        let mut plan = plan_once(&mut edge, &all, &manifests, Timestamp::now())?;
        plan.steps.retain(|step| !matches!(step, Step::StartProcess(_)));
        for step in &plan.steps {
            edge.apply(&namespace, step, Timestamp::now())?;
        }
        edge.write_statuses(&namespace, &plan.statuses)?;
        if plan.steps.is_empty() {
            status::attach(
                &mut manifests,
                &LocalView::new(&root.join("state")).statuses(&namespace)?,
            );
            return Ok(manifests);
        }
    }
    anyhow::bail!("the plan does not converge")
}
