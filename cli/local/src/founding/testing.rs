//! Companies with real keys, folders and planning, whose nodes are never started.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use althing_cli::backend::Backend;
use althing_cli::describe_error;
use althing_cli::founding::letter::Letter;
use althing_cli::founding::{Command, Workspace, carry_out};
use althing_cli::status::{Observation, StatusClient};
use althing_cli::vote::{Choice, support};
use althing_governance::{BlockTime, Governance, ProposalId};
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::edge::Apply;
use althing_planner::edge::WriteStatus;
use althing_planner::edge::plan_once;
use althing_planner::exchange::bundle_gossip::manifests_of;
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::ChainView;
use althing_planner::manifest::{NamespaceManifests, status};
use althing_planner::plan::Step;
use althing_types::{B256, Checkpoint, CheckpointFile, SealerSet};
use clap::Parser;
use jiff::Timestamp;
use serde_json::Value;
use tempfile::TempDir;

use crate::program::StartOptions;
use crate::testing::backend::FakeBackend;
use crate::testing::status::{first_group, observation};
use crate::up;

const BUNDLES: &str = "state/default/bundles.json";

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
            is_running: false,
            records: root.path().join("state/default/genesis"),
            ..FakeBackend::default()
        });
        Self { root, backend }
    }

    /// Applies the folder again, as the operator would after any change.
    pub(super) async fn reconcile(&self) {
        self.backend.apply(&self.path("git"), &[], false).await.unwrap();
    }

    pub(super) fn name(&self) -> String {
        let applied = self.backend.applied.lock().unwrap();
        let mut own = applied.agencies.iter().filter(|(_, it)| it.spec.external.is_none());
        own.next().unwrap().0.to_string()
    }

    /// Returns the stored bundles, by agency.
    pub(super) fn records(&self) -> BTreeMap<String, String> {
        serde_json::from_str(&fs::read_to_string(self.path(BUNDLES)).unwrap_or_else(|_| "{}".to_owned())).unwrap()
    }

    /// Stores another agency's bundles, as if the company's nodes had received them.
    pub(super) async fn receive(&self, agency: &str, record: &str) {
        let mut records = self.records();
        records.insert(agency.to_owned(), record.to_owned());
        fs::write(self.path(BUNDLES), serde_json::to_string(&records).unwrap()).unwrap();
        let manifests = manifests_of(record).unwrap_or_default();
        self.backend
            .received
            .lock()
            .unwrap()
            .insert(agency.to_owned(), manifests);
        self.reconcile().await;
    }

    /// Records that the company's nodes have reached a block whose sealers are those in the Group's status.
    pub(super) async fn reach(&self, height: u64) {
        let applied = self.backend.applied.lock().unwrap().clone();
        let status = applied.groups["group-1"].status.clone().unwrap();
        let mut file = CheckpointFile::new(status.genesis_hash.unwrap().parse().unwrap());
        file.refresh_from_own_node(&Checkpoint {
            height,
            hash: B256::repeat_byte(7),
            unix_ms: 1,
            sealers: SealerSet::new(status.sealers.iter().map(|it| it.parse().unwrap()).collect()),
            recoveries: vec![],
        });
        for (node, _) in applied.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
            let path = self.path(&format!("state/default/nodes/{node}/conf/group.1.checkpoint"));
            fs::write(path, file.render()).unwrap();
        }
        self.reconcile().await;
    }

    /// Returns a field of the last command's report.
    pub(super) fn reported(&self, field: &str) -> Value {
        serde_json::from_str::<Value>(&self.read("report")).unwrap()[field].take()
    }

    /// Returns the option with the phrase that the last command has shown.
    pub(super) fn shown_phrase(&self) -> String {
        format!("--phrase '{}'", self.reported("phrase").as_str().unwrap())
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
        let applied = self.backend.applied.lock().unwrap().groups.clone();
        let mut names = applied.values().map(|it| format!("group.{}.genesis", it.spec.group_id));
        names.any(|name| self.files().keys().any(|path| path.ends_with(&name)))
    }

    /// Runs a command, in which `FILE` stands for files with the texts `given`. Returns the file that it sends, if any.
    pub(super) async fn tries(&self, line: &str, given: &[&str]) -> anyhow::Result<String> {
        let shown = |name: &str| self.path(name).display().to_string();
        let mut files = vec![];
        for (index, text) in given.iter().enumerate() {
            files.push(shown(&format!("in-{index}")));
            fs::write(&files[index], text)?;
        }
        let line = line.replace("FILE", &files.join(" "));
        let mut line = format!("althing {line} --timeout 0 -f {}", shown("git"));
        if ["invite", "join", "admit"]
            .iter()
            .any(|it| line.starts_with(&format!("althing {it}")))
        {
            line += &format!(" --out {}", shown("out"));
        }
        let line = Line::try_parse_from(shlex::split(&line).unwrap())?;
        let backend: Arc<dyn Backend> = self.backend.clone();
        let report = Box::pin(carry_out(&backend, &line.command, None)).await?;
        fs::write(self.path("report"), serde_json::to_string(&report)?)?;
        Ok(fs::read_to_string(self.path("out")).unwrap_or_default())
    }

    pub(super) async fn runs(&self, line: &str, given: &[&str]) -> String {
        self.tries(line, given).await.unwrap()
    }

    /// Returns what the company would observe if its nodes reported the genesis of `group-1` as the group's state.
    pub(super) fn observation(&self) -> Observation {
        let applied = self.backend.applied.lock().unwrap().clone();
        let document = GenesisDocument::recorded(&self.read("state/default/genesis/group-1.json")).unwrap();
        let chain = ChainView {
            now: BlockTime { height: 5, unix_ms: 1 },
            hash: B256::ZERO,
            governance: Governance::new(&document.genesis, document.hash),
        };
        let mut seen = observation(vec![]);
        seen.index = crate::namespace::read_index(&LocalView::new(&self.path("state")), &applied.namespace).unwrap();
        seen.chains.insert(first_group(), chain);
        seen.manifests = Some(Arc::new(applied));
        seen
    }

    /// Runs `vote ID --no-apply`.
    pub(super) async fn adopts(&self, id: ProposalId, choice: &Choice) -> anyhow::Result<()> {
        let workspace = Workspace {
            backend: self.backend.clone(),
            dir: self.path("git"),
            is_named: true,
            applies: false,
            timeout: Duration::ZERO,
        };
        let client = StatusClient::new(self.backend.clone());
        Box::pin(support(&client, &Ok(workspace), id, choice, &|_, _| {}))
            .await
            .map(drop)
    }

    /// Adopting the proposal must fail with these words, and change nothing.
    pub(super) async fn refuses_vote(&self, id: ProposalId, choice: &Choice, words: &str) {
        let before = self.files();
        let said = describe_error(&self.adopts(id, choice).await.unwrap_err());
        assert!(said.contains(words), "{said}");
        assert_eq!(self.files(), before);
    }

    /// The command must fail with these words, and change nothing.
    pub(super) async fn refuses(&self, line: &str, given: &[&str], words: &str) {
        let before = self.files();
        let said = describe_error(&self.tries(line, given).await.unwrap_err());
        assert!(said.contains(words), "{line}: {said}");
        assert_eq!(self.files(), before, "{line}");
    }
}

/// Gives each company the bundles of all the others.
pub(super) async fn gossip(companies: &[&Company]) {
    for sender in companies {
        let name = sender.name();
        let Some(record) = sender.records().remove(&name) else {
            continue;
        };
        for receiver in companies.iter().filter(|it| it.name() != name) {
            receiver.receive(&name, &record).await;
        }
    }
}

/// Returns the contents of an invitation, an application or a welcome.
pub(super) fn contents(text: &str) -> Value {
    serde_json::to_value(Letter::read(text).unwrap()).unwrap()
}

/// Removes the manifests of `agency` from the contents of a welcome.
pub(super) fn leave_out(welcome: &mut Value, agency: &str) {
    let objects = welcome["objects"].as_array_mut().unwrap();
    objects.retain(|it| !it["metadata"]["name"].as_str().unwrap().starts_with(agency));
}

/// Answers an invitation as a new company, and returns it with its application.
pub(super) async fn applicant(invitation: &str, options: &str) -> (Company, String) {
    let company = Company::new();
    let application = company.runs(&format!("join FILE {options}"), &[invitation]).await;
    (company, application)
}

/// Companies that are founding a group. The first is the registrar.
pub(super) struct Founders {
    pub(super) all: Vec<Company>,
    pub(super) invitations: Vec<String>,
    pub(super) applications: Vec<String>,
}

impl Founders {
    /// Lets agency-a invite `count - 1` further companies, which apply.
    pub(super) async fn new(count: usize, options: &str) -> Self {
        let registrar = Company::new();
        let init = format!("init trade --agency agency-a --chain-id 7 --nodes 1 {options}");
        registrar.runs(&init, &[]).await;
        let mut it = Self {
            all: vec![registrar],
            invitations: vec![],
            applications: vec![],
        };
        for letter in ('b'..='z').take(count - 1) {
            let invitation = it.all[0].runs(&format!("invite agency-{letter}"), &[]).await;
            let (company, application) = applicant(&invitation, "").await;
            it.all.push(company);
            it.invitations.push(invitation);
            it.applications.push(application);
        }
        it
    }

    /// Admits all applicants, and returns the welcome and the command that accepts it.
    pub(super) async fn admit(&self) -> (String, String) {
        let applications: Vec<_> = self.applications.iter().map(String::as_str).collect();
        self.admit_with("admit FILE", &applications).await
    }

    pub(super) async fn admit_with(&self, line: &str, applications: &[&str]) -> (String, String) {
        let welcome = self.all[0].runs(line, applications).await;
        (welcome, format!("accept FILE --no-wait {}", self.all[0].shown_phrase()))
    }

    /// Founds the group, lets it reach a block, and returns the welcome.
    pub(super) async fn finish(&self) -> String {
        let (welcome, accept) = self.admit().await;
        for company in &self.all {
            company.runs(&accept, &[&welcome]).await;
        }
        gossip(&Vec::from_iter(&self.all)).await;
        for company in &self.all {
            company.reach(5).await;
        }
        welcome
    }
}

/// A file as a forger would write it, with a right checksum.
pub(super) fn forged(text: &str, change: impl FnOnce(&mut Value)) -> String {
    let mut value = contents(text);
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
        let records = plan
            .desired
            .bundles
            .iter()
            .map(|(agency, it)| (agency.clone(), it.to_text()));
        edge.keep_bundles(&namespace, records.collect())?;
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
