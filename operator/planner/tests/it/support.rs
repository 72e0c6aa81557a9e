//! An edge in memory: real keys, real certificates, no disk and no process.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::Attestation;
use althing_planner::edge::{Apply, Observe, PlaceNodes, WriteStatus, round};
use althing_planner::exchange::attestation::Statement;
use althing_planner::exchange::attestation_record::{AttestationOrder, Attestations};
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::manifest::{Manifests, NamespaceManifests, SourceFile, read};
use althing_planner::name::{AgencyName, Namespace, NodeName};
use althing_planner::pki::{IssuerMaterial, PrivateKey, inspect, issue, request, trust_hash};
use althing_planner::plan::{
    Container, Endpoint, File, FileContent, FileDigest, FileRef, Folders, Identity, KeyState, LogTarget, NamespacePlan,
    Observed, ObservedFile, ObservedIdentity, ObservedProcess, Placement, Ports, Process, ProcessState, RpcSecurity,
    Step,
};
use althing_types::genesis::Cryptography;
use althing_types::status::{CertificateStatus, GroupStatus, NodeStatus};
use althing_types::{Address, AgencyKeyHash};
use jiff::Timestamp;

/// The resources of a pod whose manifest names none.
pub(crate) const USUAL_RESOURCES: &str = r#"{"requests":{"cpu":"100m"}}"#;
/// More rounds than any plan needs.
const ROUNDS_MAX: usize = 12;

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct MemoryError(String);

/// One namespace in memory.
#[derive(Default)]
pub(crate) struct MemoryEdge {
    pub keys: BTreeMap<Identity, PrivateKey>,
    pub observed: Observed,
    pub files: BTreeMap<FileRef, File>,
    pub draws: u64,
    /// The URIs of the keys that were ordered from an HSM. The keys themselves are made like all others.
    pub hsm_labels: Vec<String>,
    pub start_as: Option<ProcessState>,
    /// Whether nodes stand where a cluster would place them.
    pub in_cluster: bool,
    /// Whether a node without a report has failed to answer. Otherwise the state of its process stands for its report.
    pub expects_reports: bool,
    /// Parts of the nodes' reports. A node that has one of them and no report gets a report that follows its process.
    pub tls: BTreeMap<NodeName, althing_types::status::TlsStatus>,
    pub stores: BTreeMap<NodeName, BTreeMap<althing_types::GroupId, althing_types::store::StoreStatus>>,
    pub signer_problems: BTreeMap<NodeName, String>,
    pub protocol_versions: BTreeMap<NodeName, u32>,
    /// The extensions that every node with a report has.
    pub extensions: BTreeMap<String, Vec<u32>>,
}

/// A pod of its own.
fn in_cluster(node: &NodeName) -> Endpoint {
    Endpoint {
        p2p_listen: "0.0.0.0".into(),
        client_listen: "0.0.0.0".into(),
        advertise: format!("{node}-p2p.trade.svc.cluster.local"),
        ports: Ports::FIRST,
        folders: Folders::in_container(),
        dns_names: vec![format!("{node}.trade.svc"), node.to_string()],
        rpc_security: RpcSecurity::Tls,
        remote_rpc: None,
        log: LogTarget::Console,
        container: Some(Container {
            image: Some("node:1".to_owned()),
            resources: Some(USUAL_RESOURCES.to_owned()),
            template: None,
        }),
        program: None,
        allowed_images: vec![],
    }
}

fn failed(why: impl std::fmt::Display) -> MemoryError {
    MemoryError(why.to_string())
}

impl MemoryEdge {
    fn entropy(&mut self) -> impl FnMut(&mut [u8]) + use<> {
        self.draws += 1;
        let seed = self.draws;
        let mut counter = 0_u64;
        move |bytes: &mut [u8]| {
            for chunk in bytes.chunks_mut(32) {
                counter += 1;
                let digest = alloy_primitives::keccak256([seed.to_be_bytes(), counter.to_be_bytes()].concat());
                chunk.copy_from_slice(&digest[..chunk.len()]);
            }
        }
    }

    fn identity(&mut self, identity: &Identity) -> &mut ObservedIdentity {
        self.observed.keys.identities.entry(identity.clone()).or_default()
    }

    fn make_key(&mut self, order: &althing_planner::plan::KeyOrder) -> Result<(), MemoryError> {
        assert!(
            !self.keys.contains_key(&order.identity),
            "a key is made once: {}",
            order.identity
        );
        let key = PrivateKey::generate(order.kind, &mut self.entropy()).map_err(failed)?;
        self.identity(&order.identity).key = KeyState::Present(key.public());
        self.hsm_labels.extend(order.hsm.as_ref().map(|it| it.uri.to_string()));
        self.keys.insert(order.identity.clone(), key);
        Ok(())
    }

    fn issue(&mut self, order: &althing_planner::plan::CertificateOrder) -> Result<(), MemoryError> {
        let mut entropy = self.entropy();
        let subject = match &order.request {
            Some(pem) => request::verify(pem).map_err(failed)?.key(),
            None => self
                .keys
                .get(&order.subject)
                .ok_or_else(|| failed("no subject key"))?
                .public(),
        };
        let issuer_certificate = if order.subject == order.issuer {
            None
        } else {
            self.identity(&order.issuer).certificate.clone()
        };
        let key = self.keys.get(&order.issuer).ok_or_else(|| failed("no issuer key"))?;
        let issuer = IssuerMaterial {
            key,
            certificate: issuer_certificate.as_deref(),
        };
        let pem = issue(order, &subject, &issuer, &mut entropy).map_err(failed)?;
        self.identity(&order.subject).certificate = Some(pem);
        Ok(())
    }

    /// The hash of an own agency's CA key.
    pub(crate) fn key_hash(&self, agency: &str) -> AgencyKeyHash {
        let found = &self.observed.keys.identities[&Identity::AgencyCa(AgencyName::new(agency).unwrap())];
        inspect::first(found.certificate.as_ref().unwrap()).unwrap().key_hash
    }

    /// The CA keys that a node's `config.ini` assigns to governance accounts.
    pub(crate) fn agency_keys(&self, name: &str) -> BTreeMap<AgencyKeyHash, Address> {
        let at = FileRef {
            node: node(name),
            path: "config.ini".to_owned(),
        };
        let FileContent::Text(text) = &self.files[&at].content else {
            panic!("config.ini is a text");
        };
        let config = althing_types::config::parse_node_config("config.ini", text).unwrap();
        config.agency_keys.iter().map(|it| (it.key, it.account)).collect()
    }

    /// The signature of an own agency over a statement.
    pub(crate) fn attestation(&self, agency: &str, statement: &Statement<'_>) -> Attestation {
        self.numbered(agency, statement, 1)
    }

    /// The same with this number.
    pub(crate) fn numbered(&self, agency: &str, statement: &Statement<'_>, sequence: i64) -> Attestation {
        let agency = AgencyName::new(agency).unwrap();
        let order = AttestationOrder {
            governance: None,
            before: Attestations::default(),
            unsigned: vec![statement.unsigned(sequence)],
            signer: Identity::AgencyCa(agency.clone()),
        };
        let signed = order.sign(&self.keys[&Identity::AgencyCa(agency)], None).unwrap();
        signed.0[&statement.object()].attestation()
    }

    fn write(&mut self, file: &File) {
        let found = match &file.content {
            FileContent::Text(text) => ObservedFile::Text(FileDigest::of(text)),
            FileContent::PrivateKey(identity) => ObservedFile::PrivateKey(identity.clone()),
        };
        if let FileContent::Text(text) = &file.content
            && let Ok(parsed) = althing_types::CheckpointFile::parse(text)
        {
            self.observed.folders.checkpoints.insert(file.at.clone(), parsed);
        }
        if let FileContent::Text(text) = &file.content
            && file.at.path == "config.ini"
        {
            self.observed.folders.configs.insert(file.at.node.clone(), text.clone());
        }
        self.observed.folders.files.insert(file.at.clone(), found);
        self.files.insert(file.at.clone(), file.clone());
    }

    fn start(&mut self, process: &Process) {
        let state = self.start_as.unwrap_or(ProcessState::Ready);
        self.observed.folders.data.insert(process.node.clone());
        self.observed.nodes.processes.insert(
            process.node.clone(),
            ObservedProcess {
                process: process.clone(),
                state,
            },
        );
    }

    /// Rounds until nothing is left to do; every step as text, a line `--` between rounds. The last plan.
    pub(crate) fn converge(
        &mut self,
        all: &Manifests,
        namespace: &str,
        now: Timestamp,
    ) -> (Vec<String>, NamespacePlan) {
        let manifests = namespace_of(all, namespace);
        let mut lines = vec![];
        for _ in 0..ROUNDS_MAX {
            let plan = round(self, all, &manifests, now, |step| lines.push(step.to_string())).unwrap();
            if plan.is_at_rest() {
                return (lines, plan);
            }
            lines.push("--".to_owned());
        }
        panic!("no fix point after {ROUNDS_MAX} rounds: {lines:#?}");
    }

    /// Plans once, changing nothing.
    pub(crate) fn plan(&mut self, all: &Manifests, namespace: &str, now: Timestamp) -> NamespacePlan {
        althing_planner::edge::plan_once(self, all, &namespace_of(all, namespace), now).unwrap()
    }
}

impl Observe for MemoryEdge {
    type Error = MemoryError;

    fn observe(&mut self, _: &Namespace) -> Result<Observed, MemoryError> {
        let mut reports = self.observed.answers.reports.clone();
        let nodes = self.tls.keys().chain(self.stores.keys());
        for node in nodes
            .chain(self.signer_problems.keys())
            .chain(self.protocol_versions.keys())
        {
            let report = reports
                .entry(node.clone())
                .or_insert_with(|| self.report_like_process(node));
            report.tls = self.tls.get(node).cloned().unwrap_or_default();
            report.stores = self.stores.get(node).cloned().unwrap_or_default();
            report.signer_problem = self.signer_problems.get(node).cloned();
            report.protocol_version = self.protocol_versions.get(node).copied().unwrap_or_default();
            report.extensions.clone_from(&self.extensions);
        }
        let mut observed = self.observed.clone().with_reports(reports);
        observed.answers.unanswered.retain(|_| self.expects_reports);
        Ok(observed)
    }
}

impl MemoryEdge {
    /// Returns a report in which the node is in sync if its process is ready, and sees all founding sealers.
    fn report_like_process(&self, node: &NodeName) -> NodeStatus {
        let mut report = NodeStatus::default();
        let Some(found) = self.observed.nodes.processes.get(node) else {
            return report;
        };
        for group in &found.process.groups {
            let document = self.observed.groups.genesis.get(&group.name);
            let genesis = document.and_then(|it| althing_planner::genesis::GenesisDocument::recorded(it).ok());
            let sealers = genesis.map_or_else(Vec::new, |it| it.genesis.sealers.as_slice().to_vec());
            let status = GroupStatus {
                settings_digest: Some(group.settings_digest),
                in_sync: found.state == ProcessState::Ready,
                live: sealers.iter().copied().collect(),
                sealers,
                ..GroupStatus::default()
            };
            report.groups.insert(group.id, status);
        }
        report
    }
}

impl PlaceNodes for MemoryEdge {
    fn place(&mut self, all: &Manifests, namespace: &Namespace) -> Result<Placement, MemoryError> {
        let mut placement = Placement::new();
        let mut step = 0;
        for manifests in all.namespaces.values() {
            for (name, _) in manifests.nodes.iter().filter(|(_, node)| node.spec.external.is_none()) {
                let first = Ports::FIRST;
                let ports = Ports {
                    p2p: first.p2p + step,
                    channel: first.channel + step,
                    rpc: first.rpc + step,
                    metrics: first.metrics + step,
                };
                step += 1;
                let endpoint = if self.in_cluster {
                    in_cluster(name)
                } else {
                    Endpoint::on_machine("127.0.0.1", ports)
                };
                if manifests.namespace == *namespace {
                    placement.insert(name.clone(), endpoint);
                }
            }
        }
        Ok(placement)
    }
}

impl Apply for MemoryEdge {
    fn keep_access(&mut self, plan: &NamespacePlan) -> Result<bool, MemoryError> {
        let before = self.observed.records.access.clone();
        self.observed.records.access.extend(plan.desired.access.clone());
        Ok(self.observed.records.access != before)
    }

    fn keep_accepted(&mut self, _: &Namespace, specs: &BTreeMap<ObjectRef, String>) -> Result<(), MemoryError> {
        self.observed.records.accepted = specs.clone();
        Ok(())
    }

    fn keep_bundles(&mut self, _: &Namespace, records: BTreeMap<AgencyName, String>) -> Result<(), MemoryError> {
        self.observed.records.bundles = records;
        Ok(())
    }

    fn apply(&mut self, _: &Namespace, step: &Step, _: Timestamp) -> Result<(), MemoryError> {
        match step {
            Step::CreateKey(order) => self.make_key(order)?,
            Step::ReplaceKey(order) => {
                assert_eq!(self.keys.remove(&order.identity).map(|it| it.public()), Some(order.old));
                self.make_key(&althing_planner::plan::KeyOrder {
                    identity: order.identity.clone(),
                    kind: order.old.kind(),
                    hsm: None,
                })?;
            }
            Step::CreateRequest(order) => {
                let key = self.keys.get(&order.identity).ok_or_else(|| failed("no key"))?;
                let governance = order.governance_signer().and_then(|it| self.keys.get(it));
                let pem = request::make(order, key, governance).map_err(failed)?;
                self.identity(&order.identity).request = Some(pem);
            }
            Step::IssueCertificate(order) => self.issue(order)?,
            Step::StoreCertificate { subject, certificate } => {
                self.identity(subject).certificate = Some(certificate.clone());
            }
            Step::Attest(order) => {
                let key = self.keys.get(&order.signer).ok_or_else(|| failed("no key"))?;
                let governance = order.governance_signer().map(|it| &self.keys[&it]);
                let record = order.sign(key, governance).map_err(failed)?.to_text();
                self.identity(&order.signer).attestations = Some(record);
            }
            Step::RecordGenesis(record) => {
                let before = self
                    .observed
                    .groups
                    .genesis
                    .insert(record.group.clone(), record.document.clone());
                assert_eq!(before, None, "a genesis is recorded once");
            }
            Step::WriteFile(file) => self.write(file),
            Step::StartProcess(process) | Step::RestartProcess(process) => self.start(process),
            Step::AmendProcess(process) => {
                self.observed.nodes.processes.get_mut(&process.node).unwrap().process = process.clone();
            }
            Step::StopProcess(node) => drop(self.observed.nodes.processes.remove(node)),
        }
        Ok(())
    }
}

impl WriteStatus for MemoryEdge {
    fn write_statuses(&mut self, _: &Namespace, statuses: &[ObjectStatus]) -> Result<(), MemoryError> {
        self.observed.records.statuses = statuses.to_vec();
        Ok(())
    }
}

/// The moment all tests begin at.
pub(crate) fn now() -> Timestamp {
    "2026-06-01T12:00:00Z".parse().unwrap()
}

/// Returns the cryptography of the edition under test.
pub(crate) fn edition() -> Cryptography {
    althing_test_edition::Edition::current().cryptography()
}

/// Compares `text` with the file `snapshots/NAME@EDITION.snap`.
#[track_caller]
pub(crate) fn assert_snapshot(name: &str, text: &str) {
    let edition = althing_test_edition::Edition::current().name();
    insta::with_settings!({prepend_module_to_snapshot => false, snapshot_suffix => edition, omit_expression => true}, {
        insta::assert_snapshot!(name, text);
    });
}

/// Returns how many cases of a property test run in one edition, given the number for both editions together.
pub(crate) const fn cases(both: u32) -> u32 {
    both / 2
}

/// Maps the standard edition's name of a node identity file to its name in the sample's edition.
pub(crate) fn identity_file(standard: &str) -> String {
    match edition() {
        Cryptography::Standard => standard.to_owned(),
        Cryptography::Sm => format!("gm{standard}"),
    }
}

/// The files of `deploy/samples/four-agencies`, or of its twin.
pub(crate) fn sample_files() -> Vec<SourceFile> {
    let sample = match edition() {
        Cryptography::Standard => "four-agencies",
        Cryptography::Sm => "four-agencies-sm",
    };
    let samples = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/samples");
    let folder = samples.join(sample);
    let file = |name: &str| SourceFile {
        name: name.to_owned(),
        text: std::fs::read_to_string(folder.join(name)).unwrap(),
    };
    ["agencies.yaml", "consortium.yaml", "groups.yaml", "nodes.yaml"]
        .map(file)
        .to_vec()
}

/// Reads manifests that are right.
pub(crate) fn manifests(files: &[SourceFile]) -> Manifests {
    read(files, &Namespace::new("default").unwrap()).unwrap_or_else(|errors| panic!("{errors:#?}"))
}

pub(crate) fn sample() -> Manifests {
    manifests(&sample_files())
}

/// The objects of one namespace.
pub(crate) fn namespace_of(all: &Manifests, namespace: &str) -> NamespaceManifests {
    let namespace = Namespace::new(namespace).unwrap();
    all.namespaces
        .get(&namespace)
        .cloned()
        .unwrap_or_else(|| NamespaceManifests::new(namespace))
}

/// Changes one namespace.
pub(crate) fn changed(all: &Manifests, namespace: &str, change: impl FnOnce(&mut NamespaceManifests)) -> Manifests {
    let mut all = all.clone();
    change(all.namespaces.get_mut(&Namespace::new(namespace).unwrap()).unwrap());
    all
}

/// Gives the Consortium a `spec.backup`, and switches the ledger backups of all nodes off. On Kubernetes, a node can then
/// get a backup target of its own.
pub(crate) fn with_key_backups(all: &Manifests) -> Manifests {
    changed(all, "trade", |namespace| {
        let target = serde_json::json!({"s3": {"bucket": "keys"}, "credentialsSecretName": "keys"});
        let backup = serde_json::json!({"target": target, "recipients": ["age1a"]});
        namespace.consortiums.get_mut("trade").unwrap().spec.backup = serde_json::from_value(backup).unwrap();
        for node in namespace.nodes.values_mut() {
            node.spec.backup = serde_json::from_value(serde_json::json!({"disabled": true})).unwrap();
        }
    })
}

/// A node's name.
pub(crate) fn node(name: &str) -> NodeName {
    NodeName::new(name).unwrap()
}

/// The sample, running.
pub(crate) fn running() -> (Manifests, MemoryEdge) {
    let all = sample();
    let mut edge = MemoryEdge::default();
    edge.converge(&all, "trade", now());
    (all, edge)
}

/// The sample, running in a cluster, every node saying that all is healthy.
pub(crate) fn running_in_cluster() -> (Manifests, MemoryEdge) {
    let edge = MemoryEdge {
        in_cluster: true,
        ..MemoryEdge::default()
    };
    let all = sample();
    let mut edge = edge;
    edge.converge(&all, "trade", now());
    edge.report_healthy(&all);
    edge.converge(&all, "trade", now());
    (all, edge)
}

impl MemoryEdge {
    /// Every node says that it trusts what was given out, and shows its certificate.
    pub(crate) fn report_certificates(&mut self, plan: &NamespacePlan) {
        let trusted = plan.statuses.iter().flat_map(|status| &status.details.trusted);
        let trust = trust_hash(trusted.map(String::as_str));
        for (node, found) in &self.observed.nodes.processes {
            let agency = &self.observed.keys.identities[&Identity::AgencyCa(found.process.agency.clone())];
            let issuer = inspect::first(agency.certificate.as_deref().unwrap()).unwrap();
            let certificates = CertificateStatus {
                trust,
                issuer: issuer.fingerprint.parse().ok(),
                ..CertificateStatus::default()
            };
            self.tls.entry(node.clone()).or_default().certificates = Some(certificates);
        }
    }

    /// Every node says of every group it was started with that all is healthy.
    pub(crate) fn report_healthy(&mut self, all: &Manifests) {
        let genesis = self.plan(all, "trade", now()).desired.genesis;
        let processes: Vec<_> = self
            .observed
            .nodes
            .processes
            .values()
            .map(|found| found.process.clone())
            .collect();
        for process in &processes {
            let mut report = NodeStatus::default();
            for group in &process.groups {
                let peers = processes
                    .iter()
                    .filter(|other| other.groups.iter().any(|it| it.id == group.id));
                let sealers: Vec<_> = peers.map(|other| other.node_id).collect();
                let group_report = GroupStatus {
                    genesis_hash: genesis
                        .iter()
                        .find(|record| record.id == group.id)
                        .map(|record| record.hash),
                    settings_digest: Some(group.settings_digest),
                    height: 3,
                    leader: sealers.first().copied(),
                    live: sealers.iter().copied().collect(),
                    sealers,
                    in_sync: true,
                    ..GroupStatus::default()
                };
                report.groups.insert(group.id, group_report);
            }
            self.observed.answers.reports.insert(process.node.clone(), report);
        }
    }

    /// A node's report on a group.
    pub(crate) fn group_report(&mut self, node: &str, group: u32) -> &mut GroupStatus {
        let report = self.observed.answers.reports.get_mut(&self::node(node)).unwrap();
        report.groups.get_mut(&group.try_into().unwrap()).unwrap()
    }
}

/// Returns an attestation with this signature, as a manifest carries it.
pub(crate) fn encoded_attestation(sequence: i64, signature: impl AsRef<[u8]>) -> serde_json::Value {
    let attestation = Attestation {
        sequence,
        signature: alloy_primitives::hex::encode(signature),
        undecoded: None,
    };
    serde_json::json!(attestation)
}
