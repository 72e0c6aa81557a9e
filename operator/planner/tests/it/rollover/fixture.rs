//! The consortium that rolls over, and what its nodes say.

use std::cell::RefCell;
use std::collections::BTreeMap;

use althing_crds::v1alpha1::AgencyTrust;
use althing_planner::exchange::attestation::Statement;
use althing_planner::health::status::{ConditionStatus, ConditionType, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgencyName, ChainKeyName, ConsortiumName, NodeName};
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, governance_proof, inspect, issue, trust_hash};
use althing_planner::plan::{CertificateOrder, FileContent, FileRef, Identity, IssueReason, NamespacePlan};
use althing_types::NodeId;
use althing_types::status::CertificateStatus;
use jiff::SignedDuration;
use serde_json::json;

use crate::support::{MemoryEdge, changed, identity_file, node, now, running_in_cluster};

/// The chain certificates a node trusts and the certificates it shows, as its files said when it read them last.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct LoadedCertificates {
    pub(super) trusted: Vec<String>,
    pub(super) agency: String,
}

impl LoadedCertificates {
    pub(super) fn report(&self) -> CertificateStatus {
        CertificateStatus {
            trust: trust_hash(self.trusted.iter().map(String::as_str)),
            issuer: inspect::first(&self.agency).unwrap().fingerprint.parse().ok(),
            ..CertificateStatus::default()
        }
    }

    pub(super) fn admits(&self, other: &Self) -> bool {
        thread_local! {
            /// Every pair of nodes is checked after every event, with the same few certificates.
            static VERIFIED: RefCell<BTreeMap<(String, String), bool>> = RefCell::default();
        }
        self.trusted.iter().any(|root| {
            VERIFIED.with_borrow_mut(|verified| {
                let entry = verified.entry((other.agency.clone(), root.clone()));
                *entry.or_insert_with(|| inspect::verify_issued_by(&other.agency, root).is_ok())
            })
        })
    }
}

pub(super) struct Fixture {
    pub(super) all: Manifests,
    pub(super) edge: MemoryEdge,
    pub(super) loaded: BTreeMap<NodeName, LoadedCertificates>,
    /// How many bundles agency E gave.
    pub(super) reported: i64,
}

pub(super) fn blocks(text: &str) -> Vec<String> {
    let end = "-----END CERTIFICATE-----";
    let ends = text.match_indices(end).map(|(at, _)| at + end.len());
    let mut from = 0;
    ends.map(|to| {
        let block = text[from..to].trim().to_owned();
        from = to;
        block
    })
    .collect()
}

impl Fixture {
    /// The four agencies of the sample, all of them here.
    pub(super) fn new() -> Self {
        let (all, edge) = running_in_cluster();
        let mut fixture = Self {
            all,
            edge,
            loaded: BTreeMap::new(),
            reported: 0,
        };
        fixture.reload_all();
        fixture.converge();
        fixture
    }

    pub(super) fn nodes(&self) -> Vec<NodeName> {
        self.edge.observed.nodes.processes.keys().cloned().collect()
    }

    pub(super) fn file(&self, node: &NodeName, end: &str) -> String {
        let mut files = self.edge.files.iter();
        let found = files.find(|(FileRef { node: of, path }, _)| of == node && path.ends_with(end));
        match &found.unwrap().1.content {
            FileContent::Text(text) => text.clone(),
            FileContent::PrivateKey(_) => panic!("{end} is no key"),
        }
    }

    /// A running node reloads its files, and its peers receive its new report.
    pub(super) fn reload(&mut self, node: &NodeName) {
        let taken = LoadedCertificates {
            trusted: blocks(&self.file(node, &identity_file("ca.crt"))),
            agency: blocks(&self.file(node, &identity_file("node.crt")))[1].clone(),
        };
        self.loaded.insert(node.clone(), taken);
        self.publish_reports();
        for (name, one) in &self.loaded {
            for (other_name, other) in &self.loaded {
                assert!(one.admits(other), "{other_name} is a stranger to {name}");
            }
        }
    }

    pub(super) fn publish_reports(&mut self) {
        let ids: BTreeMap<_, _> = self
            .edge
            .observed
            .nodes
            .processes
            .iter()
            .map(|(name, it)| (name, it.process.node_id))
            .collect();
        let mut shown = BTreeMap::new();
        for (name, taken) in &self.loaded {
            let others = self.loaded.iter().filter(|(other, _)| *other != name);
            let peers = others.map(|(other, taken)| (ids[other], taken.report()));
            let before = self.edge.tls.get(name).cloned().unwrap_or_default();
            let strangers = before
                .peers
                .into_iter()
                .filter(|(id, _)| !ids.values().any(|own| own == id));
            let group_report = althing_types::status::TlsStatus {
                certificates: Some(taken.report()),
                peers: peers.chain(strangers).collect(),
            };
            shown.insert(name.clone(), group_report);
        }
        self.edge.tls = shown;
    }

    pub(super) fn reload_all(&mut self) {
        for node in self.nodes() {
            self.reload(&node);
        }
    }

    pub(super) fn converge(&mut self) -> NamespacePlan {
        self.edge.converge(&self.all, "trade", now()).1
    }

    /// Rounds of planning and taking up until nothing changes.
    pub(super) fn settle(&mut self) -> NamespacePlan {
        for _ in 0..12 {
            let before = self.loaded.clone();
            self.converge();
            self.reload_all();
            if self.loaded == before {
                return self.converge();
            }
        }
        panic!("it does not come to rest");
    }

    pub(super) fn keys(&mut self, keys: &[i64]) {
        self.spec(|spec| spec.registrar.as_mut().unwrap().managed.as_mut().unwrap().keys = keys.to_vec());
    }

    /// Puts a copy of the first managed key and its certificate into the user's Secret.
    pub(super) fn provide_first_pair(&mut self) {
        let pair = self.edge.observed.keys.identities[&chain_key(1)].clone();
        let pem = self.edge.keys[&chain_key(1)].to_pem();
        let key = PrivateKey::read(provided_key().purpose(), pem.as_bytes(), None).unwrap();
        self.edge.observed.keys.identities.insert(provided_key(), pair);
        self.edge.keys.insert(provided_key(), key);
    }

    pub(super) fn spec(&mut self, change: impl FnOnce(&mut althing_crds::v1alpha1::ConsortiumSpec)) {
        self.all = changed(&self.all, "trade", |namespace| {
            change(&mut namespace.consortiums.values_mut().next().unwrap().spec);
        });
    }

    pub(super) fn chain(&self, number: u16) -> String {
        let identity = chain_key(number);
        blocks(
            self.edge.observed.keys.identities[&identity]
                .certificate
                .as_deref()
                .unwrap(),
        )[0]
        .clone()
    }

    /// A fifth agency with its node elsewhere, certified by this chain key, as its bundle says it.
    pub(super) fn agency_e(&mut self, number: u16) {
        let certificate = self.certify_e(number);
        let kind = self.edge.keys[&Identity::Governance(AgencyName::new("agency-a").unwrap())].kind();
        let governance = PrivateKey::generate(kind, &mut |bytes| bytes.fill(7)).unwrap();
        let proof = governance_proof::sign(&governance, &inspect::first(&certificate).unwrap().key().unwrap()).unwrap();
        let agency = json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": "Agency", "metadata": {"name": "agency-e", "namespace": "trade"},
            "spec": {"consortium": "trade", "external": {"certificate": certificate, "governanceAccount": governance.public().account().unwrap().to_string(), "governanceProof": proof}},
        });
        let external = json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": {"name": "node-e", "namespace": "trade"},
            "spec": {"agency": "agency-e", "external": {"nodeId": e_id().to_string(), "address": "10.9.9.9:30300"}},
        });
        self.all = changed(&self.all, "trade", |namespace| {
            let name = AgencyName::new("agency-e").unwrap();
            namespace.agencies.insert(name, serde_json::from_value(agency).unwrap());
            namespace
                .nodes
                .insert(node("node-e"), serde_json::from_value(external).unwrap());
        });
    }

    pub(super) fn certify_e(&self, number: u16) -> String {
        let order = CertificateOrder {
            subject: Identity::AgencyCa(AgencyName::new("agency-e").unwrap()),
            issuer: chain_key(number),
            profile: Profile {
                role: Role::Agency,
                organization: "trade".into(),
                governance_account: None,
            },
            common_name: "agency-e".into(),
            not_before: now(),
            not_after: now() + SignedDuration::from_hours(1000),
            dns_names: vec![],
            request: None,
            reason: IssueReason::First,
        };
        let other = &self.edge.keys[&Identity::AgencyCa(AgencyName::new("agency-a").unwrap())];
        let issuer = IssuerMaterial {
            key: &self.edge.keys[&chain_key(number)],
            certificate: Some(&self.chain(number)),
        };
        issue(&order, &other.public(), &issuer, &mut |bytes| bytes.fill(9)).unwrap()
    }

    /// Agency E's bundle says this of all its nodes; its key is agency A's here.
    pub(super) fn set_bundle_trust_of_e(&mut self, number: u16, trusted: &[&str], shown: &str) {
        self.agency_e(number);
        let group_report = LoadedCertificates {
            trusted: trusted.iter().map(|&pem| pem.to_owned()).collect(),
            agency: shown.to_owned(),
        };
        let report = group_report.report();
        self.reported += 1;
        let edge = &self.edge;
        let sequence = self.reported;
        self.all = changed(&self.all, "trade", |namespace| {
            let agency = namespace.agencies.get_mut("agency-e").unwrap();
            let external = agency.spec.external.as_mut().unwrap();
            external.trust = Some(AgencyTrust {
                certificates: report.trust.to_string(),
                issuer: report.issuer.unwrap().to_string(),
                undecoded: None,
            });
            let statement = Statement::agency("agency-e", "trade", external);
            external.attestation = Some(edge.numbered("agency-a", &statement, sequence));
        });
    }

    /// A registrar without nodes, so without peer reports.
    pub(super) fn without_own_nodes() -> Self {
        let mut fixture = Self::new();
        fixture.all = changed(&fixture.all, "trade", |namespace| {
            namespace.groups.clear();
            namespace.nodes.clear();
            namespace.agencies.clear();
        });
        fixture.edge.observed.nodes.processes.clear();
        fixture.edge.tls.clear();
        fixture.edge.observed.records.statuses.clear();
        fixture.loaded.clear();
        fixture
    }

    /// Every own node receives this report from agency E's node.
    pub(super) fn set_peer_report_of_e(&mut self, trusted: &[&str], shown: &str) {
        let group_report = LoadedCertificates {
            trusted: trusted.iter().map(|&pem| pem.to_owned()).collect(),
            agency: shown.to_owned(),
        };
        for shown in self.edge.tls.values_mut() {
            shown.peers.insert(e_id(), group_report.report());
        }
    }
}

pub(super) fn e_id() -> NodeId {
    NodeId::new([9; 64])
}

pub(super) fn chain_key(number: u16) -> Identity {
    Identity::ChainCa(ChainKeyName::new(ConsortiumName::new("trade").unwrap(), number))
}

pub(super) fn provided_key() -> Identity {
    Identity::provided_chain_ca(ConsortiumName::new("trade").unwrap())
}

pub(super) fn consortium(plan: &NamespacePlan) -> &althing_planner::health::status::ObjectStatus {
    let mut statuses = plan.statuses.iter();
    statuses.find(|status| status.object.kind() == "Consortium").unwrap()
}

pub(super) fn waits_for(plan: &NamespacePlan) -> Option<String> {
    let condition = consortium(plan).condition(ConditionType::InSync)?;
    (condition.status == ConditionStatus::False).then(|| {
        assert_eq!(condition.reason, Reason::RolloverWaits);
        condition.message.clone()
    })
}

pub(super) fn signs(plan: &NamespacePlan) -> &str {
    consortium(plan).details.fingerprint.as_deref().unwrap()
}

pub(super) fn fingerprint(pem: &str) -> String {
    inspect::first(pem).unwrap().fingerprint
}
