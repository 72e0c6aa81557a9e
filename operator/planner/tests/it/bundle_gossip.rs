//! spec/governance.md 3: bundles that are gossiped between the registrar A and agency B, each in a namespace of its own.

use std::sync::Arc;

use alloy_primitives::B512;
use althing_crds::v1alpha1::{ExternalNode, PublicDataSource};
use althing_planner::exchange::attestation::Statement;
use althing_planner::exchange::bundle_gossip::{
    BUNDLE_BYTES_MAX, Contents, GroupContents, Record, SignedBundle, manifests_of,
};
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::{Manifests, SourceFile};
use althing_planner::name::AgencyName;
use althing_planner::pki::{self, IssuerMaterial, Profile, inspect, signature};
use althing_planner::plan::{CertificateOrder, FileRef, Identity, IssueReason, NamespacePlan};
use althing_types::status::GroupStatus;
use althing_types::{Checkpoint, CheckpointFile, GroupId};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::checkpoints::checkpoint;
use crate::support::{MemoryEdge, edition, encoded_attestation, manifests, node, now};

/// One company. Its documents are in the namespace `default`.
pub(crate) struct Home {
    pub(crate) edge: MemoryEdge,
    pub(crate) documents: Vec<Value>,
    pub(crate) now: Timestamp,
}

impl Home {
    pub(crate) fn new(draws: u64) -> Self {
        let edge = MemoryEdge {
            draws,
            ..MemoryEdge::default()
        };
        Self {
            edge,
            documents: vec![],
            now: now(),
        }
    }

    pub(crate) fn put(&mut self, kind: &str, name: &str, spec: Value) {
        self.documents
            .retain(|it| it["kind"] != kind || it["metadata"]["name"] != name);
        self.documents.push(
            json!({"apiVersion": "althing.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}),
        );
    }

    pub(crate) fn manifests(&self) -> Manifests {
        let texts: Vec<_> = self.documents.iter().map(Value::to_string).collect();
        manifests(&[SourceFile {
            name: "home".into(),
            text: texts.join("\n---\n"),
        }])
    }

    /// Twice, because a record is in force from the next plan on.
    pub(crate) fn settle(&mut self) -> NamespacePlan {
        let all = self.manifests();
        self.edge.converge(&all, "default", self.now);
        self.edge.converge(&all, "default", self.now).1
    }

    pub(crate) fn status(&mut self, object: &str) -> ObjectStatus {
        self.settle()
            .statuses
            .into_iter()
            .find(|it| it.object.to_string() == object)
            .unwrap()
    }

    pub(crate) fn bundle(&mut self, agency: &str) -> SignedBundle {
        self.settle();
        Record::read(&self.edge.observed.records.bundles[agency])
            .unwrap()
            .bundle
            .unwrap()
    }

    /// Returns an agency's stored public bundle, followed by its group bundles.
    pub(crate) fn bundles(&mut self, agency: &str) -> Vec<SignedBundle> {
        self.settle();
        let record = Record::read(&self.edge.observed.records.bundles[agency]).unwrap();
        record.bundles().cloned().collect()
    }

    pub(crate) fn hear(&mut self, bundle: SignedBundle) {
        self.hear_all(vec![bundle]);
    }

    pub(crate) fn hear_all(&mut self, bundles: Vec<SignedBundle>) {
        let received = bundles.into_iter().map(|it| (it.digest(), Arc::new(it)));
        self.edge.observed.answers.received = received.collect();
        self.settle();
    }

    /// Puts an agency's stored bundle into the manifests.
    pub(crate) fn import(&mut self, record: &str) {
        for document in serde_yaml::from_multiple::<Value>(&manifests_of(record).unwrap()).unwrap() {
            let kind = document["kind"].as_str().unwrap();
            let name = document["metadata"]["name"].as_str().unwrap();
            self.put(kind, name, document["spec"].clone());
        }
    }

    pub(crate) fn move_to(&mut self, address: &str) {
        self.put("Node", "b-0", json!({"agency": "b", "p2p": {"advertise": address}}));
    }

    pub(crate) fn signed(&self, agency: &str, mut bundle: SignedBundle) -> SignedBundle {
        let key = &self.edge.keys[&Identity::AgencyCa(AgencyName::new(agency).unwrap())];
        bundle.signature = B512::new(signature::sign(key, &bundle.signed()).unwrap());
        bundle
    }

    /// Declares a group that a-0 has founded, and that b-0 is to join. The nodes in `free` have left it.
    pub(crate) fn add_joined_group(&mut self, free: &[&str], local: &Value) {
        let mut members = vec![json!({"node": "b-0", "role": "Observer", "change": 1})];
        members.extend(
            free.iter()
                .map(|node| json!({"node": node, "role": "Free", "change": 1})),
        );
        let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": ["a-0"]});
        let spec = json!({"consortium": "trade", "groupId": 2, "genesis": genesis, "agreed": {"members": members}, "local": local});
        self.put("Group", "shared", spec);
    }

    /// Records that a node has reached a block whose only sealer is `sealer`.
    pub(crate) fn reach(&mut self, name: &str, height: u64, sealer: &str) -> CheckpointFile {
        let sealers = vec![self.status(&format!("Node/{sealer}")).details.node_id.unwrap()].into();
        let mut file = CheckpointFile::new(self.status("Group/shared").details.genesis_hash.unwrap());
        file.refresh_from_own_node(&Checkpoint {
            sealers,
            ..checkpoint(height)
        });
        let at = FileRef {
            node: node(name),
            path: "conf/group.2.checkpoint".to_owned(),
        };
        self.edge.observed.folders.checkpoints.insert(at, file.clone());
        file
    }

    /// Returns the height of the checkpoint of the company's first node.
    pub(crate) fn trusted_height(&mut self) -> Option<u64> {
        self.settle();
        Some(
            self.edge
                .observed
                .folders
                .checkpoints
                .values()
                .next()?
                .checkpoint
                .as_ref()?
                .height,
        )
    }

    pub(crate) fn add_group(&mut self, timestamp: &str) {
        let genesis = json!({"timestamp": timestamp, "sealers": ["a-0", "b-0"]});
        self.put(
            "Group",
            "shared",
            json!({"consortium": "trade", "groupId": 2, "genesis": genesis}),
        );
    }
}

/// A and B after the first contact, with the nodes a-0 and b-0.
pub(crate) fn acquainted() -> (Home, Home) {
    let mut a = Home::new(0);
    let mut b = Home::new(1000);
    let consortium =
        |field: &str, value| json!({"chainId": 20260, "cryptography": edition().to_string(), field: value});
    a.put("Consortium", "trade", consortium("registrar", json!({"managed": {}})));
    a.put("Agency", "a", json!({"consortium": "trade"}));
    a.put("Node", "a-0", json!({"agency": "a"}));
    let trusted = a.status("Consortium/trade").details.trusted;
    b.put(
        "Consortium",
        "trade",
        consortium("trust", json!({"certificates": trusted})),
    );
    b.put("Agency", "b", json!({"consortium": "trade"}));
    let asked = b.status("Agency/b").details;
    let admit = json!([{"agency": "b", "csrFingerprint": asked.csr_fingerprint}]);
    a.put(
        "Consortium",
        "trade",
        consortium("registrar", json!({"managed": {}, "admit": admit})),
    );
    let external = json!({"certificateSigningRequest": asked.certificate_signing_request});
    a.put("Agency", "b", json!({"consortium": "trade", "external": external}));
    let certificate = a.status("Agency/b").details.certificate;
    b.put(
        "Agency",
        "b",
        json!({"consortium": "trade", "certificate": certificate}),
    );
    b.move_to("first:1");
    b.import(&a.edge.observed.records.bundles["a"]);
    b.settle();
    a.import(&b.edge.observed.records.bundles["b"]);
    a.settle();
    (a, b)
}

fn address(home: &mut Home) -> (String, Option<PublicDataSource>) {
    let status = home.status("Node/b-0");
    assert!(status.is(ConditionType::Ready), "{status:?}");
    (status.details.address.unwrap(), status.details.source)
}

pub(crate) fn exchange(a: &mut Home, b: &mut Home) {
    let of_a = a.bundles("a");
    let of_b = b.bundles("b");
    a.hear_all(of_b);
    b.hear_all(of_a);
}

#[test]
fn newer_of_manifest_and_stored_bundle_is_in_force() {
    let (mut a, mut b) = acquainted();
    let old = b.bundle("b");
    b.move_to("second:1");
    exchange(&mut a, &mut b);
    a.hear(old);
    a.edge.observed.records.statuses.clear();
    assert_eq!(address(&mut a), ("second:1".to_owned(), Some(PublicDataSource::Peers)));
    assert_eq!(a.settle().desired.network[0].peers[0].address, "second:1");
    b.move_to("third:1");
    b.settle();
    a.import(&b.edge.observed.records.bundles["b"]);
    assert_eq!(
        address(&mut a),
        ("third:1".to_owned(), Some(PublicDataSource::Manifest))
    );
}

#[test]
fn node_keeps_its_facts_when_a_later_bundle_lacks_it() {
    let (mut a, mut b) = acquainted();
    b.move_to("second:1");
    exchange(&mut a, &mut b);
    b.documents.retain(|it| it["metadata"]["name"] != "b-0");
    exchange(&mut a, &mut b);
    assert_eq!(address(&mut a).0, "second:1");
}

#[test]
fn new_group_is_confirmed_without_its_document() {
    let (mut a, mut b) = acquainted();
    for home in [&mut a, &mut b] {
        home.add_group("2026-01-01T00:00:00Z");
        assert!(!home.status("Group/shared").is(ConditionType::Ready));
    }
    let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": ["b-0"]});
    b.put(
        "Group",
        "private",
        json!({"consortium": "trade", "groupId": 3, "genesis": genesis}),
    );
    exchange(&mut a, &mut b);
    assert!(
        [&mut a, &mut b]
            .into_iter()
            .all(|home| home.status("Group/shared").is(ConditionType::Ready))
    );
    let bundles = b.bundles("b");
    assert_eq!(Vec::from_iter(bundles.iter().map(|it| it.group)), [None, Some(2)]);
    assert!(!bundles[0].body.contains("genesis"), "{bundles:?}");
    let contents: GroupContents = serde_json::from_str(&bundles[1].body).unwrap();
    assert_eq!(contents.genesis.unwrap().document, None);
}

fn has_checkpoint(bundles: &[SignedBundle]) -> bool {
    let contents: GroupContents = serde_json::from_str(&bundles[1].body).unwrap();
    contents.genesis.unwrap().checkpoint.is_some()
}

#[test]
fn differing_groups_stall_both_sides_for_good() {
    let (mut a, mut b) = acquainted();
    a.add_group("2026-01-01T00:00:00Z");
    b.add_group("2026-01-02T00:00:00Z");
    for _ in 0..3 {
        exchange(&mut a, &mut b);
        assert!(
            [&mut a, &mut b]
                .into_iter()
                .all(|home| home.status("Group/shared").is(ConditionType::Stalled))
        );
    }
}

#[test]
fn renewed_agency_certificate_needs_no_manifest() {
    let (mut a, mut b) = acquainted();
    let first = b.status("Agency/b").details.certificate;
    (a.now, b.now) = (
        now() + SignedDuration::from_hours(3 * 365 * 24),
        now() + SignedDuration::from_hours(3 * 365 * 24),
    );
    exchange(&mut a, &mut b);
    exchange(&mut a, &mut b);
    let renewed = b.status("Agency/b").details;
    assert!(renewed.certificate != first && renewed.source == Some(PublicDataSource::Peers));
    assert_eq!(renewed.certificate, a.status("Agency/b").details.certificate);
}

/// The serial number of the certificates that [`reissue`] issues.
const OFFERED_SERIAL: [u8; 16] = [0x55; 16];

/// Lets the registrar issue an agency's certificate again, with the changes of `alter`.
fn reissue(a: &mut Home, agency: &str, alter: impl FnOnce(&mut CertificateOrder)) -> String {
    let present = inspect::first(&a.status(&format!("Agency/{agency}")).details.certificate.unwrap()).unwrap();
    let root = a.status("Consortium/trade").details.trusted.remove(0);
    let (issuer, key) = a
        .edge
        .keys
        .iter()
        .find(|(owner, _)| matches!(owner, Identity::ChainCa(_)))
        .unwrap();
    let mut order = CertificateOrder {
        subject: Identity::AgencyCa(AgencyName::new(agency).unwrap()),
        issuer: issuer.clone(),
        profile: Profile {
            role: pki::Role::Agency,
            organization: present.organization.clone(),
            governance_account: present.governance_account,
        },
        common_name: present.common_name.clone(),
        not_before: now(),
        not_after: present.not_after,
        dns_names: vec![],
        request: None,
        reason: IssueReason::Renewal,
    };
    alter(&mut order);
    let issuer = IssuerMaterial {
        key,
        certificate: Some(&root),
    };
    let mut entropy = |bytes: &mut [u8]| bytes.copy_from_slice(&OFFERED_SERIAL);
    pki::issue(&order, &present.key().unwrap(), &issuer, &mut entropy).unwrap()
}

/// Lets the registrar gossip a renewal of B's certificate, after `alter` has changed it. Returns that certificate.
fn offer_renewal(a: &mut Home, b: &mut Home, alter: fn(&mut CertificateOrder)) -> String {
    let offered = reissue(a, "b", alter);
    let name = AgencyName::new("b").unwrap();
    let mut bundle = a.bundle("a");
    let mut contents: Contents = serde_json::from_str(&bundle.body).unwrap();
    contents.issued.insert(name, offered.clone());
    bundle.body = serde_json::to_string(&contents).unwrap();
    bundle.sequence += 1;
    b.hear(a.signed("a", bundle));
    offered
}

#[test]
fn registrar_cannot_disconnect_an_agency_with_a_renewal() {
    let is_refused = |reason: &str, alter| {
        let (mut a, mut b) = acquainted();
        let offered = offer_renewal(&mut a, &mut b, alter);
        let status = b.status("Agency/b");
        status.notes().is_some_and(|it| it.contains(reason)) && status.details.certificate != Some(offered)
    };
    assert!(is_refused("expires earlier", |order| order.not_after =
        now() + SignedDuration::from_secs(60)));
    assert!(is_refused("differs", |order| order.profile.organization = "other".to_owned()));
    assert!(is_refused("differs", |order| order.dns_names = vec!["extra.example".to_owned()]));

    let (mut a, mut b) = acquainted();
    let harmless = offer_renewal(&mut a, &mut b, |_| {});
    assert_eq!(b.status("Agency/b").details.certificate, Some(harmless));
}

#[test]
fn forged_and_huge_bundles_are_refused_with_a_sentence() {
    let (mut a, mut b) = acquainted();
    exchange(&mut a, &mut b);
    let stored = a.edge.observed.records.bundles.clone();
    let next = |body: String, b: &mut Home| SignedBundle {
        sequence: 99,
        body,
        ..b.bundle("b")
    };
    let body = b.bundle("b").body;
    let moved = next(body.replace("first:1", "forged:1"), &mut b);
    let huge = next(" ".repeat(BUNDLE_BYTES_MAX), &mut b);
    for (bundle, words) in [
        (a.signed("a", moved.clone()), "not signed by the agency's key"),
        (b.signed("b", moved), "a signature of another key or over other data"),
        (b.signed("b", huge), "at most 131072"),
    ] {
        a.hear(bundle);
        let status = a.status("Agency/b");
        assert!(status.notes().is_some_and(|it| it.contains(words)), "{status:?}");
        assert_eq!(a.edge.observed.records.bundles, stored);
    }
}

#[test]
fn newcomer_with_a_taken_account_is_held_alone() {
    let (mut a, _) = acquainted();
    let of_b = a.documents.iter().find(|it| it["metadata"]["name"] == "b").unwrap();
    let spec = of_b["spec"].clone();
    // It is planned before b.
    a.put("Agency", "ab", spec);
    let status = a.status("Agency/ab");
    assert!(format!("{status:?}").contains("which Agency/b has"), "{status:?}");
    assert_eq!(status.details.governance_account, None);
    assert!(a.status("Agency/b").is(ConditionType::Ready));
}

#[test]
fn bundle_with_a_node_of_another_agency_is_refused() {
    let (mut a, mut b) = acquainted();
    a.put("Node", "a-1", json!({"agency": "a"}));
    b.put("Node", "a-1", json!({"agency": "b"}));
    a.hear(b.bundle("b"));
    let status = a.status("Agency/b");
    assert!(
        status.notes().is_some_and(|it| it.contains("b for Node/a-1")),
        "{status:?}"
    );
}

#[test]
fn account_is_pinned_when_only_the_certificate_names_it() {
    let (mut a, mut b) = acquainted();
    let name = AgencyName::new("a").unwrap();
    let of_a = b.documents.iter_mut().find(|it| it["metadata"]["name"] == "a").unwrap();
    let external = &mut of_a["spec"]["external"];
    external.as_object_mut().unwrap().remove("governanceAccount");
    let typed = serde_json::from_value(external.clone()).unwrap();
    let message = Statement::agency("a", "trade", &typed).unsigned(50).message;
    let signed = signature::sign(&a.edge.keys[&Identity::AgencyCa(name.clone())], &message).unwrap();
    external["attestation"] = encoded_attestation(50, signed);

    let mut bundle = a.bundle("a");
    let mut body: Value = serde_json::from_str(&bundle.body).unwrap();
    body["facts"]["governanceAccount"] = json!(format!("0x{:040}", 7));
    body["facts"]["attestation"] = encoded_attestation(51, [1_u8; 64]);
    bundle.body = serde_json::to_string(&serde_json::from_value::<Contents>(body).unwrap()).unwrap();
    let mut record = Record::read(&a.edge.observed.records.bundles["a"]).unwrap();
    record.bundle = Some(a.signed("a", bundle));
    b.edge.observed.records.bundles.insert(name, record.to_text());
    let status = b.status("Agency/a");
    assert!(
        status
            .notes()
            .is_some_and(|it| it.contains("another governance account")),
        "{status:?}"
    );
}

#[test]
fn registrar_cannot_certify_a_second_account_for_itself() {
    let (mut a, mut b) = acquainted();
    let first = b.status("Agency/a").details.governance_account;
    let name = AgencyName::new("a").unwrap();
    let kind = a.edge.keys[&Identity::Governance(name.clone())].kind();
    let second_key = pki::PrivateKey::generate(kind, &mut |bytes| bytes.fill(7)).unwrap();
    let authority = Identity::AgencyCa(name);
    let ca_key = a.edge.keys[&authority].public();
    let proof = pki::governance_proof::sign(&second_key, &ca_key).unwrap();
    let second = pki::governance_proof::signer(&proof, &ca_key);
    let certificate = reissue(&mut a, "a", |order| order.profile.governance_account = second);
    let mut external = json!({"certificate": certificate, "governanceProof": proof});
    let typed = serde_json::from_value(external.clone()).unwrap();
    let message = Statement::agency("a", "trade", &typed).unsigned(50).message;
    let signed = signature::sign(&a.edge.keys[&authority], &message).unwrap();
    external["attestation"] = encoded_attestation(50, signed);
    b.put("Agency", "a", json!({"consortium": "trade", "external": external}));
    let status = b.status("Agency/a");
    assert_eq!(status.details.governance_account, first);
    assert!(format!("{status:?}").contains("confirmed"), "{status:?}");
}

#[test]
fn planted_record_hides_no_bundle() {
    let (mut a, mut b) = acquainted();
    let mut record = Record::read(&b.edge.observed.records.bundles["b"]).unwrap();
    record.bundle.as_mut().unwrap().sequence = 99;
    a.edge
        .observed
        .records
        .bundles
        .insert(AgencyName::new("b").unwrap(), record.to_text());
    b.move_to("second:1");
    exchange(&mut a, &mut b);
    assert_eq!(address(&mut a).0, "second:1");
}

#[test]
fn undeclared_agency_is_kept_and_is_not_in_force() {
    let (mut a, mut b) = acquainted();
    b.documents.retain(|it| it["spec"]["external"].is_null());
    b.hear(a.bundle("a"));
    assert_eq!(b.status("Consortium/trade").details.unknown_agencies, ["a"]);
    assert!(b.settle().desired.network[0].peers.is_empty());
    let record = b.edge.observed.records.bundles["a"].clone();
    b.import(&record);
    assert!(b.status("Node/a-0").is(ConditionType::Ready));
}

#[test]
fn new_node_counts_once_a_manifest_names_it() {
    let (mut a, mut b) = acquainted();
    b.put("Node", "b-1", json!({"agency": "b"}));
    exchange(&mut a, &mut b);
    assert_eq!(a.settle().desired.network[0].peers.len(), 1);
    a.put("Node", "b-1", json!({"agency": "b", "external": {}}));
    assert_eq!(
        a.status("Node/b-1").details.node_id,
        b.status("Node/b-1").details.node_id
    );
}

#[test]
fn restored_agency_continues_above_its_own_numbers() {
    let (mut a, mut b) = acquainted();
    let backup = b.edge.observed.clone();
    for address in ["second:1", "third:1"] {
        b.move_to(address);
        exchange(&mut a, &mut b);
    }
    b.edge.observed = backup;
    b.move_to("restored:1");
    b.hear(a.bundle("b"));
    a.hear(b.bundle("b"));
    assert_eq!(address(&mut a).0, "restored:1");
}

#[test]
fn group_that_no_own_node_runs_is_unknown() {
    let (mut a, _) = acquainted();
    let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": ["b-0"]});
    a.put(
        "Group",
        "theirs",
        json!({"consortium": "trade", "groupId": 3, "genesis": genesis}),
    );
    let status = a.status("Group/theirs");
    for kind in [ConditionType::InSync, ConditionType::QuorumAtRisk] {
        let found = status.condition(kind).unwrap();
        assert_eq!(
            (found.status, found.reason),
            (ConditionStatus::Unknown, Reason::NotRunHere)
        );
    }
}

#[test]
fn bundle_supplies_and_corrects_a_checkpoint_until_an_own_node_confirms_it() {
    let (mut a, mut b) = acquainted();
    a.add_joined_group(&[], &json!({}));
    b.add_joined_group(&[], &json!({}));
    a.reach("a-0", 100, "a-0");
    let first = a.bundles("a");
    b.hear_all(first.clone());
    assert_eq!(b.trusted_height(), Some(100));
    assert!(!has_checkpoint(&b.bundles("b")), "b has not confirmed it");
    let status = format!("{:?}", b.status("Group/shared"));
    assert!(
        status.contains("that a has signed") && status.contains("history.md"),
        "{status}"
    );
    a.reach("a-0", 900, "a-0");
    assert_eq!(a.bundles("a"), first, "the sealers are the same");
    a.reach("a-0", 50, "b-0");
    b.hear_all(a.bundles("a"));
    assert_eq!(b.trusted_height(), Some(50));
    b.reach("b-0", 50, "b-0");
    a.reach("a-0", 900, "a-0");
    b.hear_all(a.bundles("a"));
    assert_eq!(b.trusted_height(), Some(50));
    assert!(b.status("Group/shared").details.checkpoints["b"].contains("\"height\":50"));
}

#[test]
fn founder_that_knows_of_no_block_accepts_the_checkpoint_of_a_single_partner() {
    let (mut a, mut b) = acquainted();
    a.add_joined_group(&[], &json!({}));
    b.add_joined_group(&[], &json!({}));
    b.hear_all(a.bundles("a"));
    b.reach("b-0", 50, "a-0");
    a.hear_all(b.bundles("b"));
    assert_eq!(a.trusted_height(), Some(50));
}

#[test]
fn agency_signs_the_checkpoint_that_all_agencies_have_in_common() {
    let (mut a, mut b) = acquainted();
    a.add_joined_group(&[], &json!({}));
    b.add_joined_group(&[], &json!({}));
    let file = a.reach("a-0", 100, "a-0");
    let mut report = GroupStatus {
        genesis_hash: Some(file.genesis),
        height: 100,
        in_sync: true,
        ..GroupStatus::default()
    };
    report.history.common_checkpoint = file.checkpoint.map(|it| Checkpoint { height: 7, ..it });
    let groups = [(GroupId::try_from(2_u32).unwrap(), report)].into();
    a.edge.observed.answers.reports.entry(node("a-0")).or_default().groups = groups;
    b.hear_all(a.bundles("a"));
    assert_eq!(b.trusted_height(), Some(7));
}

#[test]
fn new_member_waits_for_a_person_when_a_former_founder_contradicts_its_successor() {
    for is_pinned in [false, true] {
        let (mut a, mut b) = acquainted();
        a.put("Agency", "c", json!({"consortium": "trade"}));
        a.put("Node", "c-0", json!({"agency": "c"}));
        a.add_joined_group(&[], &json!({}));
        let members = a.documents.last_mut().unwrap()["spec"]["agreed"]["members"]
            .as_array_mut()
            .unwrap();
        members.push(json!({"node": "c-0", "role": "Sealer", "change": 1}));
        a.reach("a-0", 900, "a-0");
        let honest = a.reach("c-0", 50, "c-0");
        b.hear_all(a.bundles("a"));
        b.import(&a.edge.observed.records.bundles["c"]);
        b.add_joined_group(&[], &json!({}));
        let status = b.status("Group/shared");
        assert_eq!(
            status.condition(ConditionType::Ready).unwrap().reason,
            Reason::CheckpointDisputed
        );
        assert_eq!(b.settle().desired.processes[0].groups, []);
        if is_pinned {
            b.add_joined_group(&[], &json!({"checkpoint": honest.render()}));
        } else {
            b.add_joined_group(&["a-0"], &json!({}));
        }
        assert_eq!(b.trusted_height(), Some(50));
        assert!(!has_checkpoint(&b.bundles("b")), "b has not confirmed it");
    }
}

#[test]
fn node_with_the_key_and_proof_of_another_agency_is_refused() {
    let (mut a, b) = acquainted();
    let ours = a.status("Node/a-0").details;
    let copied = json!({"nodeId": ours.node_id, "keyProof": ours.key_proof});
    let mut external: ExternalNode = serde_json::from_value(copied).unwrap();
    external.attestation = Some(b.edge.attestation("b", &Statement::node("a", "b", &external)));
    // It is planned before a-0.
    a.put("Node", "a", json!({"agency": "b", "external": external}));
    let status = a.status("Node/a");
    assert!(
        format!("{status:?}").contains("keyProof: found a signature of another key"),
        "{status:?}"
    );
    assert!(a.status("Node/a-0").is(ConditionType::Ready));
}

#[test]
fn node_key_is_not_needed_again_after_its_proof() {
    let (mut a, mut b) = acquainted();
    b.edge.keys.remove(&Identity::Node(node("b-0")));
    b.move_to("second:1");
    exchange(&mut a, &mut b);
    assert_eq!(address(&mut a).0, "second:1");
}
