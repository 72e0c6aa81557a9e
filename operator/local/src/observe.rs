//! Reads a namespace's folder and the state of its processes as input for planning. Private keys appear in the result
//! only as their public keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use althing_signer_types::KeyReference;
use althing_types::{CheckpointFile, GroupId};
use zeroize::Zeroizing;

use super::layout::Layout;
use super::nodes::Runner;
use super::{LocalError, durable, keys, record};
use althing_crds::v1alpha1::AccessRecord;
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::kinds::certificate::Certificate;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_planner::plan::file::is_checkpoint_record;
use althing_planner::plan::{
    FileDigest, FileRef, Identity, IdentityKind, KeyState, Observed, ObservedFile, ObservedIdentity, ProcessState,
};
use althing_planner::plan::{
    ObservedFolders, ObservedGroups, ObservedKeys, ObservedNodes, ObservedServices, PlanRecords,
};

/// Reads a namespace's keys, records, files and process states from the state directory. The caller adds the nodes' RPC
/// reports.
pub(super) fn observe(runner: &Runner, namespace: &Namespace) -> Result<Observed, LocalError> {
    let layout = &runner.layout;
    let mut processes = BTreeMap::new();
    let mut runs = BTreeMap::new();
    for record in record::all(layout, namespace)? {
        let found = runner.observe(&record);
        let run = match found.state {
            ProcessState::Stopped => record.ended(),
            ProcessState::Running | ProcessState::Ready => record.running(),
        };
        runs.insert(record.process.node.clone(), run);
        processes.insert(record.process.node, found);
    }
    let genesis = genesis(layout, namespace)?;
    let statuses: Vec<ObjectStatus> = durable::read_json(&layout.statuses(namespace))?.unwrap_or_default();
    let mut identities = identities(layout, namespace)?;
    add_trusted(&mut identities, &statuses);
    let is_started = |group: &&GroupName| !layout.unstarted(namespace, group).exists();
    let files = files(layout, namespace)?;
    Ok(Observed {
        platform: althing_planner::plan::Platform::Machine,
        keys: ObservedKeys {
            identities,
            ..ObservedKeys::default()
        },
        groups: ObservedGroups {
            started: genesis.keys().filter(is_started).cloned().collect(),
            // The numbers of groups whose manifests are gone stay used.
            ended: genesis.keys().cloned().collect(),
            genesis,
        },
        folders: ObservedFolders {
            orphaned_ledgers: orphaned_ledgers(layout, namespace)?,
            checkpoints: checkpoints(layout, namespace, &files),
            configs: configs(layout, namespace, &files),
            files,
            data: data(layout, namespace)?,
            ..ObservedFolders::default()
        },
        services: ObservedServices {
            agents: runner.observe_agents(namespace)?,
            relayer_problems: runner.relayer_problems(namespace)?,
            ..ObservedServices::default()
        },
        nodes: ObservedNodes {
            processes,
            runs,
            ..ObservedNodes::default()
        },
        records: PlanRecords {
            bundles: bundles(layout, namespace)?,
            accepted: accepted(layout, namespace)?,
            access: access(layout, namespace)?,
            statuses,
        },
        ..Observed::default()
    })
}

/// Adds the previously trusted chain certificates to the chain keys in `identities`.
/// On one machine, statuses are protected as well as keys are, so they may supply them.
fn add_trusted(identities: &mut BTreeMap<Identity, ObservedIdentity>, statuses: &[ObjectStatus]) {
    for status in statuses.iter().filter(|status| !status.details.trusted.is_empty()) {
        for (identity, found) in &mut *identities {
            if let Identity::ChainCa(key) = identity
                && status.object == ObjectRef::Consortium(key.consortium().clone())
            {
                let certificates = status
                    .details
                    .trusted
                    .iter()
                    .filter_map(|pem| Certificate::read(pem).ok());
                found.is_tls_pair = key.is_provided();
                found.trusted = Some(certificates.map(|it| it.pem + "\n").collect());
            }
        }
    }
}

/// Reads the last accepted spec of each object. The file stores a list of pairs, because JSON allows only strings as
/// keys.
pub(super) fn accepted(layout: &Layout, namespace: &Namespace) -> Result<BTreeMap<ObjectRef, String>, LocalError> {
    let pairs: Option<Vec<(ObjectRef, String)>> = durable::read_json(&layout.accepted(namespace))?;
    Ok(pairs.into_iter().flatten().collect())
}

pub(super) fn access(layout: &Layout, namespace: &Namespace) -> Result<BTreeMap<AgencyName, AccessRecord>, LocalError> {
    Ok(durable::read_json(&layout.access(namespace))?.unwrap_or_default())
}

pub(super) fn bundles(layout: &Layout, namespace: &Namespace) -> Result<BTreeMap<AgencyName, String>, LocalError> {
    Ok(durable::read_json(&layout.bundles(namespace))?.unwrap_or_default())
}

pub(super) fn identities(
    layout: &Layout,
    namespace: &Namespace,
) -> Result<BTreeMap<Identity, ObservedIdentity>, LocalError> {
    let mut found = BTreeMap::new();
    for kind in IdentityKind::ALL {
        let folder = layout.identities(namespace).join(kind.as_str());
        for owner in durable::entries(&folder)? {
            let Some(identity) = Identity::of(kind, &owner) else {
                continue;
            };
            let file = durable::read(&layout.key(namespace, &identity))?.map(Zeroizing::new);
            let observed = ObservedIdentity {
                key: file
                    .as_ref()
                    .map_or(KeyState::Missing, |file| key_state(&identity, file)),
                reference: file.and_then(|file| Some((&KeyReference::read(&file)?).into())),
                certificate: durable::read_text(&layout.certificate(namespace, &identity))?,
                request: durable::read_text(&layout.request(namespace, &identity))?,
                trusted: None,
                is_tls_pair: false,
                attestations: durable::read_text(&layout.attestations(namespace, &identity))?,
            };
            if observed != ObservedIdentity::default() {
                found.insert(identity, observed);
            }
        }
    }
    Ok(found)
}

fn key_state(identity: &Identity, file: &[u8]) -> KeyState {
    match keys::public_key(identity.purpose(), file) {
        Ok(public) => KeyState::Present(public),
        Err(error) => KeyState::Unreadable(error.to_string()),
    }
}

fn genesis(layout: &Layout, namespace: &Namespace) -> Result<BTreeMap<GroupName, String>, LocalError> {
    let folder = layout.all_genesis(namespace);
    let mut found = BTreeMap::new();
    for name in durable::entries(&folder)? {
        let group = name.strip_suffix(".json").and_then(|group| GroupName::new(group).ok());
        if let (Some(group), Some(text)) = (group, durable::read_text(&folder.join(&name))?) {
            found.insert(group, text);
        }
    }
    Ok(found)
}

fn nodes(layout: &Layout, namespace: &Namespace) -> Result<Vec<NodeName>, LocalError> {
    Ok(durable::entries(&layout.nodes(namespace))?
        .into_iter()
        .filter_map(|name| NodeName::new(name).ok())
        .collect())
}

pub(super) fn data(layout: &Layout, namespace: &Namespace) -> Result<BTreeSet<NodeName>, LocalError> {
    let has_data = |node: &NodeName| layout.data(namespace, node).is_dir();
    Ok(nodes(layout, namespace)?.into_iter().filter(has_data).collect())
}

fn orphaned_ledgers(layout: &Layout, namespace: &Namespace) -> Result<BTreeSet<(NodeName, GroupId)>, LocalError> {
    let mut found = BTreeSet::new();
    for node in data(layout, namespace)? {
        let number = |name: String| GroupId::try_from(name.strip_prefix("group")?.parse::<u32>().ok()?).ok();
        for id in durable::entries(&layout.data(namespace, &node))?
            .into_iter()
            .filter_map(number)
        {
            if !layout
                .node(namespace, &node)
                .join(format!("conf/group.{id}.genesis"))
                .exists()
            {
                found.insert((node.clone(), id));
            }
        }
    }
    Ok(found)
}

/// The folders, relative to a node's folder, that can contain files managed by the plan.
const FOLDERS: [&str; 3] = ["", "conf", "conf/origin_cert"];

/// Reads the configuration, certificate and key files in all node folders, for comparison with the planned files.
fn files(layout: &Layout, namespace: &Namespace) -> Result<BTreeMap<FileRef, ObservedFile>, LocalError> {
    let mut found = BTreeMap::new();
    for node in nodes(layout, namespace)? {
        let folder = layout.node(namespace, &node);
        let own = OwnKeys::read(layout, namespace, &node)?;
        for below in FOLDERS {
            for name in durable::entries(&folder.join(below))? {
                let path = Path::new(below).join(&name);
                if folder.join(&path).is_dir() {
                    continue;
                }
                let at = FileRef {
                    node: node.clone(),
                    path: path.to_string_lossy().into_owned(),
                };
                found.insert(at, own.observe(&folder.join(&path)));
            }
        }
    }
    Ok(found)
}

/// Reads each node's `config.ini`, and skips those that are unreadable.
fn configs(
    layout: &Layout,
    namespace: &Namespace,
    files: &BTreeMap<FileRef, ObservedFile>,
) -> BTreeMap<NodeName, String> {
    let read = |at: &FileRef| Some((at.node.clone(), durable::read_text(&layout.file(namespace, at)).ok()??));
    let found = files.keys().filter(|at| at.path == "config.ini");
    found.filter_map(read).collect()
}

/// Parses the nodes' checkpoint files. An unreadable one counts as missing, so that the plan replaces it.
fn checkpoints(
    layout: &Layout,
    namespace: &Namespace,
    files: &BTreeMap<FileRef, ObservedFile>,
) -> BTreeMap<FileRef, CheckpointFile> {
    let read = |at: &FileRef| {
        let text = durable::read_text(&layout.file(namespace, at)).ok()??;
        Some((at.clone(), CheckpointFile::parse(&text).ok()?))
    };
    files
        .keys()
        .filter(|at| is_checkpoint_record(&at.path))
        .filter_map(read)
        .collect()
}

/// The contents of a node's private key files, used to recognise their copies in the node's folder.
struct OwnKeys(Vec<(Identity, Zeroizing<Vec<u8>>)>);

impl OwnKeys {
    fn read(layout: &Layout, namespace: &Namespace, node: &NodeName) -> Result<Self, LocalError> {
        let mut keys = Vec::new();
        for identity in [Identity::Node, Identity::Listener, Identity::Channel].map(|kind| kind(node.clone())) {
            if let Some(key) = durable::read(&layout.key(namespace, &identity))? {
                keys.push((identity, Zeroizing::new(key)));
            }
        }
        Ok(Self(keys))
    }

    /// Classifies a file as a copy of one of the node's keys, as text with a digest, or as neither. An unreadable file
    /// is planned for rewriting, and that write reports the error.
    fn observe(&self, path: &Path) -> ObservedFile {
        let Ok(Some(bytes)) = durable::read(path).map(|bytes| bytes.map(Zeroizing::new)) else {
            return ObservedFile::Other;
        };
        let private = fs::metadata(path).is_ok_and(|found| found.permissions().mode() & 0o077 == 0);
        if let Some((identity, _)) = self.0.iter().find(|(_, key)| *key == bytes) {
            return if private {
                ObservedFile::PrivateKey(identity.clone())
            } else {
                ObservedFile::Other
            };
        }
        match std::str::from_utf8(&bytes) {
            Ok(text) => ObservedFile::Text(FileDigest::of(text)),
            Err(_) => ObservedFile::Other,
        }
    }
}
