//! Reads a namespace of this machine from its state directory, and queries its nodes and bridge agents.

use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use althing_bridge_types::STATUS_PATH;
use althing_cli::backend::{ABI_FILE_BYTES_MAX, ABI_FILES_MAX, AbiFile, Backend as _};
use althing_cli::describe_error;
use althing_cli::paths::manifest_files;
use althing_cli::status::{
    Answer, Gap, KnownGroup, Listeners, NamespaceIndex, NodeHealth, Observation, OwnAgent, OwnNode, Platform,
    StatusClient, Unreachable,
};
use althing_local_edge::{LocalAgent, LocalNode, LocalSettings, LocalView};
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgentName, GroupName, Namespace};
use althing_planner::plan::Identity;
use althing_types::config::parse_node_config;
use althing_types::genesis::{Cryptography, parse_genesis};
use althing_types::{Genesis, GroupId};
use futures::future::join_all;
use serde_json::json;

use crate::args::GlobalArgs;
use crate::rpc::{self, NodeClient};
use crate::{state, up};

/// The name of the directory, next to the manifest files, that holds contracts' ABI files.
const CONTRACTS: &str = "contracts";

/// The manifest files with their modification times, used to detect when the cached manifests are outdated.
type Versions = Vec<(PathBuf, Option<SystemTime>)>;
/// A cached genesis, with the modification time of the file that it was read from.
type Recorded = (Option<SystemTime>, Arc<Genesis>);
type Declared = Result<Arc<NamespaceManifests>, Gap>;

/// The backend through which commands access one namespace whose nodes run as processes on this machine. The nodes are
/// reached over plain HTTP on the loopback interface.
#[derive(Debug)]
pub(crate) struct LocalBackend {
    pub(crate) local: LocalView,
    pub(crate) namespace: Namespace,
    /// The path of the manifests to use instead of those of the last `up`, if the user has given one.
    pub(crate) source: Option<PathBuf>,
    /// The path of the `althing-node` executable, if it was given with `--node-binary`.
    pub(crate) node_binary: Option<PathBuf>,
    /// The settings and the time limit for applying manifests. Only the commands that create or join a consortium, such
    /// as `init`, have them.
    pub(crate) apply: Option<(LocalSettings, Duration)>,
    pub(crate) http: althing_client::http::Client,
    manifests: Mutex<Option<(Versions, Declared)>>,
    genesis: Mutex<BTreeMap<GroupName, Recorded>>,
}

impl LocalBackend {
    /// Opens the consortium in the state directory. Fails if none has been started there.
    pub(crate) fn open(global: &GlobalArgs) -> anyhow::Result<Self> {
        let local = LocalView::new(&state::directory(global)?);
        let namespace = state::namespace(&local)?;
        Self::new(local, namespace)
    }

    pub(crate) fn new(local: LocalView, namespace: Namespace) -> anyhow::Result<Self> {
        Ok(Self {
            local,
            namespace,
            source: None,
            node_binary: None,
            apply: None,
            http: rpc::http_client(rpc::TIMEOUT)?,
            manifests: Mutex::default(),
            genesis: Mutex::default(),
        })
    }

    /// Makes the backend use the manifests at `source`, if given, instead of those of the last `up`. Fails if they
    /// cannot be read.
    pub(crate) fn with_manifests(self, source: Option<&Path>) -> anyhow::Result<Self> {
        source.map(up::read).transpose()?;
        let source = source.map(Path::to_owned);
        Ok(Self { source, ..self })
    }

    /// Returns the namespace's manifests from `source`. The result is cached until a file changes, because validating
    /// the manifests takes longer than the rest of a status query.
    fn declared(&self, source: &Path) -> Declared {
        let unreadable = |error| Gap::Manifests(describe_error(&error));
        let files = manifest_files(source).map_err(unreadable)?;
        let versions: Versions = files.into_iter().map(|it| (it.clone(), modified(&it))).collect();
        let mut kept = self.manifests.lock().unwrap_or_else(PoisonError::into_inner);
        kept.take_if(|(of, _)| *of != versions);
        let read = || {
            let mut all = up::read(source).map_err(unreadable)?.namespaces;
            let found = all.remove(&self.namespace).map(Arc::new);
            found.ok_or_else(|| {
                Gap::Manifests(format!(
                    "{} declares nothing in namespace {}",
                    source.display(),
                    self.namespace
                ))
            })
        };
        kept.get_or_insert_with(|| (versions, read())).1.clone()
    }

    pub(crate) fn recorded_genesis(&self, group: &GroupName) -> Option<Arc<Genesis>> {
        let version = modified(&self.local.layout().genesis(&self.namespace, group));
        let mut kept = self.genesis.lock().unwrap_or_else(PoisonError::into_inner);
        if kept.get(group).is_none_or(|(of, _)| *of != version) {
            let recorded = self.local.genesis(&self.namespace, group).ok()??;
            kept.insert(group.clone(), (version, Arc::new(recorded.genesis)));
        }
        kept.get(group).map(|(_, genesis)| Arc::clone(genesis))
    }

    /// Collects the namespace's groups by id. In order of precedence, these are the groups that the manifests assign to
    /// nodes, those with a recorded genesis, and those that a node runs without a manifest.
    fn groups(
        &self,
        nodes: &[LocalNode],
        answers: &[Answer],
        statuses: &[ObjectStatus],
    ) -> BTreeMap<GroupId, KnownGroup> {
        let mut groups = BTreeMap::new();
        let known = |name: Option<&GroupName>, genesis: Option<Arc<Genesis>>| KnownGroup {
            name: name.cloned(),
            protocol: genesis.as_ref().map(|genesis| genesis.consensus.kind),
            genesis,
        };
        for group in nodes.iter().flat_map(|node| &node.process.groups) {
            let recorded = || known(Some(&group.name), self.recorded_genesis(&group.name));
            groups.entry(group.id).or_insert_with(recorded);
        }
        for status in statuses.iter().filter(|status| status.details.genesis_hash.is_some()) {
            if let ObjectRef::Group(name) = &status.object
                && let Some(genesis) = self.recorded_genesis(name)
            {
                groups
                    .entry(genesis.group_id)
                    .or_insert_with(|| known(Some(name), Some(genesis)));
            }
        }
        for (node, answer) in nodes.iter().zip(answers) {
            let run = answer.report.iter().flat_map(|report| &report.groups);
            for (id, _) in run.filter(|(_, group)| group.role.is_some()) {
                groups
                    .entry(*id)
                    .or_insert_with(|| known(None, genesis_file(node, *id)));
            }
        }
        groups
    }

    /// Reads the PEM certificates of the agencies' clients and the nodes' listeners from the state directory, because
    /// no object's status contains them.
    fn certificate_files(&self, index: &NamespaceIndex, nodes: &[LocalNode]) -> Vec<(Identity, String)> {
        let agencies = index
            .own
            .iter()
            .flat_map(|it| [Identity::Sdk(it.clone()), Identity::Admin(it.clone())]);
        let names = nodes.iter().map(|node| &node.process.node);
        let listeners = names.flat_map(|it| [Identity::Listener(it.clone()), Identity::Channel(it.clone())]);
        let read = |identity| {
            let pem = fs::read_to_string(self.local.layout().certificate(&self.namespace, &identity));
            Some((identity, pem.ok()?))
        };
        agencies.chain(listeners).filter_map(read).collect()
    }

    pub(crate) async fn read_namespace(&self) -> anyhow::Result<Observation> {
        let nodes = self.local.processes(&self.namespace)?;
        let asked: Vec<_> = nodes.iter().map(|node| self.ask(node)).collect();
        let agents = self.local.agents(&self.namespace)?.into_iter();
        let agents: Vec<_> = agents.map(|agent| self.ask_agent(agent)).collect();
        let (answers, agents) = tokio::join!(join_all(asked), join_all(agents));
        let (own, answers): (Vec<_>, Vec<_>) = answers.into_iter().unzip();
        let statuses = self.local.statuses(&self.namespace)?;
        let source = self.source();
        let declared = match &source {
            Some(source) => self.declared(source),
            None => Err(Gap::Manifests(
                "no folder of manifests is recorded; run althing up -f DIR".to_owned(),
            )),
        };
        let mut index = read_index(&self.local, &self.namespace)?;
        let manifests = declared.iter().flat_map(|manifests| &manifests.groups);
        let agreed = manifests.filter_map(|(name, group)| Some((name.clone(), group.spec.agreed.clone()?)));
        index.agreed = agreed.collect();
        let groups = self.groups(&nodes, &answers, &statuses);
        let edition = groups
            .values()
            .find_map(|group| Some(group.genesis.as_ref()?.cryptography));
        let edition = edition.or_else(|| {
            let manifests = declared.as_ref().ok()?;
            manifests.edition(manifests.consortiums.keys().next()?.as_str())
        });
        let names = || nodes.iter().map(|node| node.process.node.clone());
        let certificates = self.certificate_files(&index, &nodes).into_iter();
        Ok(Observation {
            platform: Platform::Machine,
            edition: edition.unwrap_or(Cryptography::Standard),
            gaps: declared.clone().err().into_iter().collect(),
            manifests: declared.ok(),
            source,
            statuses,
            groups,
            nodes: names().zip(own).collect(),
            answers: names().zip(answers).collect(),
            agents: agents.into_iter().collect(),
            certificates: certificates
                .map(|(it, pem)| (it.kind(), it.owner().to_owned(), pem))
                .collect(),
            signers: index.own.clone(),
            index,
            chains: BTreeMap::new(),
        })
    }

    async fn ask(&self, node: &LocalNode) -> (OwnNode, Answer) {
        let process = &node.process;
        let ports = node.process.ports;
        let mut own = OwnNode {
            agency: Some(process.agency.clone()),
            state: NodeHealth::Stopped,
            not_ready: None,
            pid: node.pid,
            listeners: Listeners {
                p2p: Some(
                    SocketAddr::new(p2p_ip(node).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)), ports.p2p).to_string(),
                ),
                rpc: Some(format!("http://127.0.0.1:{}", ports.rpc)),
                rpc_in_cluster: None,
                metrics: Some(format!("http://127.0.0.1:{}/metrics", ports.metrics)),
            },
            groups: process.groups.iter().map(|group| group.id).collect(),
        };
        if node.pid.is_none() {
            return (
                own,
                Answer::silent(Unreachable::Stopped("its process does not run".to_owned())),
            );
        }
        let client = NodeClient::sharing(&self.http, node);
        let status = client.call("/", "althing_status", json!([]));
        let (report, readiness) = tokio::join!(status, client.readiness(&own.groups));
        (own.state, own.not_ready) = match readiness {
            Ok((true, _)) => (NodeHealth::Ready, None),
            Ok((false, text)) => (NodeHealth::Running, Some(text.trim().to_owned())),
            Err(_) => (NodeHealth::Running, None),
        };
        let answer = Answer {
            report: report.map_err(|error| Unreachable::NoAnswer(describe_error(&error))),
        };
        (own, answer)
    }

    async fn ask_agent(&self, agent: LocalAgent) -> (AgentName, OwnAgent) {
        let asked = async {
            let url = format!("http://127.0.0.1:{}{STATUS_PATH}", agent.port);
            anyhow::Ok(serde_json::from_str(&rpc::get(&self.http, &url).await?.1)?)
        };
        let report = match agent.pid {
            Some(_) => asked
                .await
                .map_err(|error| Unreachable::NoAnswer(describe_error(&error))),
            None => Err(Unreachable::Stopped("its process does not run".to_owned())),
        };
        let log = Some(agent.output);
        (agent.name, OwnAgent { log, report })
    }

    pub(crate) fn read_abi_files(&self) -> Vec<AbiFile> {
        let source = self.source();
        let folder = source
            .as_deref()
            .and_then(|it| if it.is_dir() { Some(it) } else { it.parent() });
        let listed = folder.and_then(|folder| fs::read_dir(folder.join(CONTRACTS)).ok());
        let files = listed.into_iter().flatten().flatten().map(|entry| entry.path());
        let mut files: Vec<_> = files
            .filter(|it| it.extension().is_some_and(|it| it == "json") && it.is_file())
            .collect();
        files.sort_unstable();
        let read = |file: &PathBuf| AbiFile {
            name: format!("{CONTRACTS}/{}", file.file_name().unwrap_or_default().display()),
            text: match fs::metadata(file).map_or(0, |it| it.len()) {
                length if length > ABI_FILE_BYTES_MAX as u64 => Err(anyhow::anyhow!(
                    "it has {length} bytes; at most {ABI_FILE_BYTES_MAX} are accepted"
                )),
                _ => fs::read_to_string(file).map_err(Into::into),
            },
        };
        files.iter().take(ABI_FILES_MAX).map(read).collect()
    }
}

/// Reads the nodeIDs and governance accounts of a namespace from the state directory. The index's lists of governance
/// changes are left empty.
pub(crate) fn read_index(local: &LocalView, namespace: &Namespace) -> anyhow::Result<NamespaceIndex> {
    let nodes = local.processes(namespace)?.into_iter().map(|node| node.process);
    let mut index = NamespaceIndex {
        nodes: nodes.map(|process| (process.node, process.node_id)).collect(),
        accounts: BTreeMap::new(),
        own: local.voters(namespace)?.into_iter().collect(),
        agreed: BTreeMap::new(),
        asks: BTreeMap::new(),
        namespace: namespace.clone(),
        remedy: "start them with althing up",
    };
    // External agencies and nodes have neither a process nor a key here, so they are known only from their statuses.
    for status in local.statuses(namespace)? {
        match status.object {
            ObjectRef::Agency(name) => index
                .accounts
                .extend(status.details.governance_account.map(|it| (name, it))),
            ObjectRef::Node(name) => index.nodes.extend(status.details.node_id.map(|it| (name, it))),
            _ => {}
        }
    }
    // A key is read only if no status has its account, as after its Agency was taken out of the manifests.
    for agency in &index.own {
        if !index.accounts.contains_key(agency)
            && let Some(account) = local
                .governance_key(namespace, agency)
                .ok()
                .and_then(|key| key.public().account())
        {
            index.accounts.insert(agency.clone(), account);
        }
    }
    Ok(index)
}

fn modified(file: &Path) -> Option<SystemTime> {
    fs::metadata(file).and_then(|found| found.modified()).ok()
}

fn genesis_file(node: &LocalNode, group: GroupId) -> Option<Arc<Genesis>> {
    let file = format!("conf/group.{group}.genesis");
    let text = fs::read_to_string(node.folder.join(&file)).ok()?;
    parse_genesis(&file, &text).ok().map(Arc::new)
}

fn p2p_ip(node: &LocalNode) -> Option<IpAddr> {
    let text = fs::read_to_string(node.folder.join("config.ini")).ok()?;
    Some(parse_node_config("config.ini", &text).ok()?.p2p.listen_ip)
}

/// Returns a client for each namespace of the state directory.
pub(crate) fn clients(local: &LocalView) -> anyhow::Result<Vec<StatusClient>> {
    let client = |namespace| {
        Ok(StatusClient::new(Arc::new(LocalBackend::new(
            local.clone(),
            namespace,
        )?)))
    };
    local.namespaces()?.into_iter().map(client).collect()
}
