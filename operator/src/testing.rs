//! A namespace in memory, converged by the real plan with real keys and certificates, for tests without I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use althing_planner::manifest::{NamespaceManifests, SourceFile, read};
use althing_planner::name::{Namespace, NodeName};
use althing_planner::pki::{IssuerMaterial, PrivateKey, issue, request};
use althing_planner::plan::{
    CertificateOrder, File, FileContent, FileDigest, Identity, KeyState, NamespacePlan, Observed, ObservedFile,
    ObservedProcess, ProcessState, Step,
};
use althing_planner::plan_namespace;
use althing_types::genesis::Cryptography;

use crate::child::{Child, ChildKind};
use crate::diff::{LiveChild, LiveChildren};
use crate::lower::{LiveValues, LoweringContext, lower};
use crate::placement::placement;
use crate::settings::Settings;

/// How long a test waits for an expected event.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

/// The maximum number of planning rounds, which is more than any plan needs to converge.
const ROUNDS_MAX: usize = 16;

/// The manifests and state of one namespace, held in memory.
pub(crate) struct Fixture {
    pub manifests: NamespaceManifests,
    pub observed: Observed,
    pub plan: Option<NamespacePlan>,
    pub settings: Settings,
    pub live_values: LiveValues,
    pub open_budgets: BTreeSet<NodeName>,
    keys: BTreeMap<Identity, PrivateKey>,
    draws: u64,
}

/// Parses a node name.
pub(crate) fn node(name: &str) -> NodeName {
    NodeName::new(name).unwrap()
}

impl Fixture {
    /// Builds the sample of four agencies as an API server would hold it, with everything it needs to run.
    pub(crate) fn four_agencies() -> Self {
        Self::in_edition(Cryptography::Standard)
    }

    /// Builds the sample of four agencies in this cryptographic edition.
    pub(crate) fn in_edition(edition: Cryptography) -> Self {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/samples/four-agencies");
        let declared = format!("cryptography: {edition}");
        let file = |name: &str| {
            let text = std::fs::read_to_string(folder.join(name)).unwrap();
            SourceFile {
                name: name.to_owned(),
                text: match name {
                    "consortium.yaml" => text.replace("cryptography: Standard", &declared),
                    _ => text,
                },
            }
        };
        let files = ["agencies.yaml", "consortium.yaml", "groups.yaml", "nodes.yaml"].map(file);
        Self::of(&files)
    }

    /// Builds the fixture from these manifest files.
    pub(crate) fn of(files: &[SourceFile]) -> Self {
        let namespace = Namespace::new("trade").unwrap();
        let mut all = read(files, &namespace).unwrap_or_else(|errors| panic!("{errors:#?}"));
        let mut fixture = Self {
            manifests: all.namespaces.remove(&namespace).unwrap(),
            observed: Observed::default(),
            plan: None,
            settings: Settings {
                assigned_ids: false,
                bridge_image: "localhost/althing/bridge:0.1.0".to_owned(),
                console_image: "localhost/althing/console:0.1.0".to_owned(),
                allowed_images: vec![],
                canary_period: jiff::SignedDuration::ZERO,
                node_image: "localhost/althing/node:0.1.0".to_owned(),
                cluster_domain: "cluster.local".to_owned(),
                operator_namespace: "althing-system".to_owned(),
            },
            live_values: LiveValues::default(),
            open_budgets: BTreeSet::new(),
            keys: BTreeMap::new(),
            draws: 0,
        };
        fixture.admit();
        fixture.converge();
        fixture.prove_images();
        fixture
    }

    /// Gives every object the uid and generation an API server would.
    pub(crate) fn admit(&mut self) {
        macro_rules! admit {
            ($($objects:ident)*) => {$(
                for (name, object) in &mut self.manifests.$objects {
                    let kind = stringify!($objects);
                    object.metadata.uid.get_or_insert_with(|| format!("uid-of-{kind}-{name}"));
                    object.metadata.generation.get_or_insert(1);
                }
            )*};
        }
        admit!(consortiums agencies groups nodes bridges);
    }

    /// Plans and runs the plan's steps until nothing is left to do.
    pub(crate) fn converge(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let placement = placement(&self.manifests, &self.settings, &self.live_values);
            let now = "2026-06-01T12:00:00Z".parse().unwrap();
            let plan = plan_namespace(&self.manifests, &self.observed, &placement, now);
            for step in &plan.steps {
                self.execute(step);
            }
            self.observed.records.statuses = plan.statuses.clone();
            let is_at_rest = plan.is_at_rest();
            self.plan = Some(plan);
            self.observed.records.accepted = self
                .plan
                .iter()
                .flat_map(|plan| plan.desired.accepted.clone())
                .collect();
            if is_at_rest {
                return;
            }
        }
        panic!(
            "no fix point after {ROUNDS_MAX} rounds: {:#?}",
            self.plan.as_ref().unwrap().steps
        );
    }

    /// Records each node's running image as its last working one.
    pub(crate) fn prove_images(&mut self) {
        let running = self.observed.nodes.processes.iter();
        let images = running.filter_map(|(node, found)| Some((node.clone(), found.process.container.clone()?.image?)));
        self.live_values.images.extend(images);
    }

    /// Builds the Kubernetes objects of the current plan.
    pub(crate) fn children(&self) -> Vec<Child> {
        lower(&self.lowering(), &crate::cache::NamespaceObjects::new())
    }

    pub(crate) fn lowering(&self) -> LoweringContext<'_> {
        LoweringContext {
            manifests: &self.manifests,
            desired: &self.plan.as_ref().unwrap().desired,
            identities: &self.observed.keys.identities,
            settings: &self.settings,
            live: &self.live_values,
            open_budgets: &self.open_budgets,
        }
    }

    pub(crate) fn child(&self, kind: ChildKind, name: &str) -> Child {
        self.children()
            .into_iter()
            .find(|child| child.at() == (kind, name))
            .unwrap_or_else(|| panic!("no {kind} {name}"))
    }

    fn execute(&mut self, step: &Step) {
        match step {
            Step::CreateKey(order) => {
                let key = PrivateKey::generate(order.kind, &mut self.entropy()).unwrap();
                let observed = self.observed.keys.identities.entry(order.identity.clone()).or_default();
                observed.key = KeyState::Present(key.public());
                self.keys.insert(order.identity.clone(), key);
            }
            Step::ReplaceKey(order) => self.execute(&Step::CreateKey(althing_planner::plan::KeyOrder {
                identity: order.identity.clone(),
                kind: order.old.kind(),
                hsm: None,
            })),
            Step::CreateRequest(order) => {
                let governance = order.governance_signer().map(|it| &self.keys[it]);
                let pem = request::make(order, &self.keys[&order.identity], governance).unwrap();
                self.observed
                    .keys
                    .identities
                    .entry(order.identity.clone())
                    .or_default()
                    .request = Some(pem);
            }
            Step::IssueCertificate(order) => self.issue(order),
            Step::StoreCertificate { subject, certificate } => {
                let observed = self.observed.keys.identities.entry(subject.clone()).or_default();
                observed.certificate = Some(certificate.clone());
            }
            Step::Attest(order) => {
                let governance = order.governance_signer().map(|it| &self.keys[&it]);
                let record = order.sign(&self.keys[&order.signer], governance).unwrap().to_text();
                self.observed
                    .keys
                    .identities
                    .get_mut(&order.signer)
                    .unwrap()
                    .attestations = Some(record);
            }
            Step::RecordGenesis(record) => {
                let document = record.document.clone();
                self.observed.groups.genesis.insert(record.group.clone(), document);
            }
            Step::WriteFile(File { at, content }) => {
                let found = match content {
                    FileContent::Text(text) => ObservedFile::Text(FileDigest::of(text)),
                    FileContent::PrivateKey(identity) => ObservedFile::PrivateKey(identity.clone()),
                };
                self.observed.folders.files.insert(at.clone(), found);
            }
            Step::StartProcess(process) | Step::RestartProcess(process) | Step::AmendProcess(process) => {
                let running = ObservedProcess {
                    process: process.clone(),
                    state: ProcessState::Ready,
                };
                self.observed.folders.data.insert(process.node.clone());
                self.observed.nodes.processes.insert(process.node.clone(), running);
            }
            Step::StopProcess(node) => drop(self.observed.nodes.processes.remove(node)),
        }
    }

    fn issue(&mut self, order: &CertificateOrder) {
        let mut entropy = self.entropy();
        let subject = match &order.request {
            Some(pem) => request::verify(pem).unwrap().key(),
            None => self.keys[&order.subject].public(),
        };
        let issuer_certificate = if order.subject == order.issuer {
            None
        } else {
            self.observed.keys.identities[&order.issuer].certificate.clone()
        };
        let issuer = IssuerMaterial {
            key: &self.keys[&order.issuer],
            certificate: issuer_certificate.as_deref(),
        };
        let pem = issue(order, &subject, &issuer, &mut entropy).unwrap();
        self.observed
            .keys
            .identities
            .entry(order.subject.clone())
            .or_default()
            .certificate = Some(pem);
    }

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

    /// Returns the first signature of one of this namespace's agencies over a statement.
    pub(crate) fn attestation(
        &self,
        agency: &str,
        statement: &althing_planner::exchange::attestation::Statement<'_>,
    ) -> althing_crds::v1alpha1::Attestation {
        let agency = althing_planner::name::AgencyName::new(agency).unwrap();
        let order = althing_planner::exchange::attestation_record::AttestationOrder {
            signer: Identity::AgencyCa(agency.clone()),
            governance: None,
            before: althing_planner::exchange::attestation_record::Attestations::default(),
            unsigned: vec![statement.unsigned(1)],
        };
        let signed = order.sign(&self.keys[&Identity::AgencyCa(agency)], None).unwrap();
        signed.0[&statement.object()].attestation()
    }

    /// Returns the private keys in PEM, so that tests can check that they do not leak.
    pub(crate) fn private_keys(&self) -> Vec<String> {
        self.keys.values().map(|key| key.to_pem().to_string()).collect()
    }
}

/// Returns the objects as an API server holds them once they are applied: with UIDs, versions and its own defaults.
pub(crate) fn applied(children: &[Child]) -> LiveChildren {
    children
        .iter()
        .map(|child| ((child.kind, child.name.clone()), live(child)))
        .collect()
}

fn live(child: &Child) -> LiveChild {
    let mut body = child.body.clone();
    merge(
        &mut body,
        serde_json::json!({"metadata": {
            "uid": format!("uid-of-{}-{}", child.kind, child.name),
            "resourceVersion": "7",
            "creationTimestamp": "2026-06-01T12:00:00Z",
            "managedFields": [{"manager": "althing-operator"}],
        }}),
    );
    match child.kind {
        ChildKind::Service => merge(
            &mut body,
            serde_json::json!({"spec": {"clusterIPs": ["10.0.0.7"], "internalTrafficPolicy": "Cluster",
                "ipFamilies": ["IPv4"]}, "status": {"loadBalancer": {}}}),
        ),
        ChildKind::PersistentVolumeClaim => merge(
            &mut body,
            serde_json::json!({"spec": {"storageClassName": "standard", "volumeMode": "Filesystem", "volumeName": "pv-7"},
                "status": {"phase": "Bound"}}),
        ),
        ChildKind::StatefulSet => {
            merge(
                &mut body,
                serde_json::json!({"spec": {
                    "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"},
                    "template": {"metadata": {"creationTimestamp": null}, "spec": {
                        "restartPolicy": "Always", "dnsPolicy": "ClusterFirst", "schedulerName": "default-scheduler",
                        "serviceAccount": child.name,
                    }},
                }, "status": {"replicas": 1}}),
            );
            let container = body.pointer_mut("/spec/template/spec/containers/0").unwrap();
            let probe = serde_json::json!({"successThreshold": 1, "httpGet": {"scheme": "HTTP"}});
            container["terminationMessagePath"] = "/dev/termination-log".into();
            for name in ["startupProbe", "livenessProbe", "readinessProbe"] {
                if let Some(found) = container.get_mut(name) {
                    merge(found, probe.clone());
                }
            }
        }
        _ => {}
    }
    LiveChild::new(child.kind, &child.name, body)
}

/// Puts the fields of one value into another.
pub(crate) fn merge(into: &mut serde_json::Value, from: serde_json::Value) {
    match (into, from) {
        (serde_json::Value::Object(into), serde_json::Value::Object(from)) => {
            for (key, value) in from {
                merge(into.entry(key).or_insert(serde_json::Value::Null), value);
            }
        }
        (into, from) => *into = from,
    }
}
