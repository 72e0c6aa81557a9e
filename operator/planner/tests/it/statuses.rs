//! Statuses there and back, equal ones, and what others wrote.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{AgencyTrust, RequestedSeat, SignedRequests};
use althing_planner::governance::{Change, Stage};
use althing_planner::health::status::{
    Condition, ConditionStatus, ConditionType, ObjectRef, ObjectStatus, Progress, Reason, StatusDetails, conditions,
    progress_conditions,
};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::manifest::status::{is_current, outdated, read, status_body};
use althing_planner::name::{AgencyName, GroupName};
use althing_types::{Address, B256, NodeId};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition as LiveCondition, Time};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::support::{MemoryEdge, cases, changed, namespace_of, node, now, sample};

/// Puts a status body where the API server would.
fn write(manifests: &mut NamespaceManifests, object: &ObjectRef, body: &Value) {
    manifests.get_mut(object).unwrap().set_status(body["status"].clone());
}

fn read_back(manifests: &NamespaceManifests, object: &ObjectRef) -> ObjectStatus {
    read(manifests, object).unwrap()
}

/// The sample as an API server holds it, and the statuses that its last plan gave it.
fn four_agencies() -> (NamespaceManifests, Vec<ObjectStatus>) {
    let all = changed(&sample(), "trade", |namespace| {
        macro_rules! admit {
            ($($objects:ident)*) => {$(
                for object in namespace.$objects.values_mut() {
                    object.metadata.generation = Some(1);
                }
            )*};
        }
        admit!(consortiums agencies groups nodes);
    });
    let mut edge = MemoryEdge::default();
    edge.converge(&all, "trade", now());
    (namespace_of(&all, "trade"), edge.observed.records.statuses)
}

fn manifests() -> NamespaceManifests {
    four_agencies().0
}

#[test]
fn the_samples_statuses_are_written_once_and_read_back() {
    let (mut manifests, statuses) = four_agencies();
    let writes = outdated(&manifests, &statuses);
    assert_eq!(writes.len(), statuses.len());
    for written in &writes {
        write(&mut manifests, &written.object, &written.body);
    }
    assert_eq!(outdated(&manifests, &statuses), []);
    for status in &statuses {
        assert_eq!(read_back(&manifests, &status.object), *status);
    }
}

#[test]
fn a_body_is_of_its_kind_and_of_this_generation() {
    let (_, statuses) = four_agencies();
    let status = &statuses
        .iter()
        .find(|s| s.object == ObjectRef::Node(node("node-0")))
        .unwrap();
    let body = status_body(status, Some(7));
    assert_eq!(
        (&body["apiVersion"], &body["kind"]),
        (&json!("althing.dev/v1alpha1"), &json!("Node"))
    );
    assert_eq!(body["metadata"], json!({"name": "node-0"}));
    assert_eq!(body["status"]["observedGeneration"], 7);
    let ready = &body["status"]["conditions"][0];
    assert_eq!(
        (&ready["type"], &ready["status"], &ready["reason"]),
        (&json!("Ready"), &json!("True"), &json!("Done"))
    );
    assert_eq!(ready["lastTransitionTime"], "2026-06-01T12:00:00Z");
    assert_eq!(body["status"]["groups"], json!(["group-1"]));
}

#[test]
fn status_differs_by_generation_message_or_fact_not_subseconds() {
    let (mut manifests, statuses) = four_agencies();
    let status = statuses
        .iter()
        .find(|s| s.object == ObjectRef::Node(node("node-0")))
        .unwrap();
    let body = status_body(status, Some(1));
    write(&mut manifests, &status.object, &body);
    assert!(is_current(&manifests, status));
    let mut later = status.clone();
    later.conditions[0].last_transition_time += jiff::SignedDuration::from_millis(300);
    assert!(is_current(&manifests, &later));
    let mut other = status.clone();
    other.conditions[0].message.push('!');
    assert!(!is_current(&manifests, &other));
    let mut lost = status.clone();
    lost.details.groups.clear();
    assert!(!is_current(&manifests, &lost));
    manifests.nodes.get_mut(&node("node-0")).unwrap().metadata.generation = Some(2);
    assert!(!is_current(&manifests, status));
    manifests.nodes.remove(&node("node-0"));
    assert!(is_current(&manifests, status), "what is gone needs no status");
}

#[test]
fn status_reader_skips_invalid_values() {
    let mut manifests = manifests();
    let object = manifests.nodes.get_mut(&node("node-0")).unwrap();
    let condition = |type_: &str, status: &str, reason: &str| LiveCondition {
        type_: type_.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message: "x".to_owned(),
        observed_generation: None,
        last_transition_time: Time("2026-01-01T00:00:00Z".parse().unwrap()),
    };
    let status = object.status.get_or_insert_default();
    status.node_id = Some("not a nodeID".to_owned());
    status.groups = vec!["../x".to_owned(), "group-1".to_owned()];
    status.conditions = vec![
        condition("Wonderful", "True", "Done"),
        condition("Stalled", "Perhaps", "Done"),
        condition("Ready", "True", "BecauseISaySo"),
    ];
    let node_0 = ObjectRef::Node(node("node-0"));
    let read = read_back(&manifests, &node_0);
    assert_eq!(read.details.node_id, None);
    assert_eq!(read.details.groups, [GroupName::new("group-1").unwrap()]);
    let [ready] = read.conditions.as_slice() else {
        panic!("{:?}", read.conditions);
    };
    assert_eq!(
        (ready.kind, ready.status, ready.reason),
        (ConditionType::Ready, ConditionStatus::True, Reason::NotObserved)
    );
    assert_eq!(ready.last_transition_time, "2026-01-01T00:00:00Z".parse().unwrap());
    manifests.nodes.get_mut(&node("node-0")).unwrap().status = None;
    assert_eq!(althing_planner::manifest::status::read(&manifests, &node_0), None);
}

#[test]
fn somebody_elses_conditions_are_no_reason_to_write() {
    let (mut manifests, status) = group_1();
    let mut body = status_body(&status, Some(1));
    body["status"]["conditions"].as_array_mut().unwrap().insert(0, json!({
        "type": "Audited", "status": "True", "reason": "Yearly", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z",
    }));
    write(&mut manifests, &status.object, &body);
    assert!(is_current(&manifests, &status));
}

#[test]
fn status_is_written_when_only_pending_changes_differ() {
    let (mut manifests, mut status) = group_1();
    write(&mut manifests, &status.object, &status_body(&status, Some(1)));
    assert!(is_current(&manifests, &status));
    status.details.changes = vec![Change {
        id: "0x01".to_owned(),
        title: None,
        subject: "node-2".to_owned(),
        from: "Sealer".to_owned(),
        to: "Free".to_owned(),
        votes: 1,
        needed: 2,
        stage: Stage::Voting,
        blocked_by: None,
    }];
    assert!(!is_current(&manifests, &status));
    write(&mut manifests, &status.object, &status_body(&status, Some(1)));
    assert!(is_current(&manifests, &status));
}

/// The manifests of four agencies, and the status of their first group.
fn group_1() -> (NamespaceManifests, ObjectStatus) {
    let (manifests, statuses) = four_agencies();
    let object = ObjectRef::Group(GroupName::new("group-1").unwrap());
    let mut statuses = statuses.into_iter();
    (manifests, statuses.find(|status| status.object == object).unwrap())
}

#[test]
fn status_omits_only_values_that_schema_refuses() {
    let status = ObjectStatus {
        object: ObjectRef::Consortium(althing_planner::name::ConsortiumName::new("trade").unwrap()),
        conditions: conditions(
            &progress_conditions(&Progress::Ready),
            &[],
            Some(1),
            Timestamp::UNIX_EPOCH,
        ),
        details: StatusDetails {
            certificate: Some("x".repeat(8193)),
            fingerprint: Some("ab".repeat(32)),
            ..StatusDetails::default()
        },
    };
    let mut long = status;
    long.conditions[0].message = "é".repeat(5000) + "remedy";
    let body = status_body(&long, Some(1));
    assert_eq!(body["status"].get("certificate"), None);
    assert_eq!(body["status"]["fingerprint"], "ab".repeat(32));
    let message = body["status"]["conditions"][0]["message"].as_str().unwrap();
    assert!((2000..=2048).contains(&message.len()));
    assert!(message.contains("é … é") && message.ends_with("remedy"));
}

/// Every type and reason, by reading back what their own writers write.
fn any_condition(kind: ConditionType) -> impl Strategy<Value = Condition> {
    let reasons = prop::sample::select(vec![
        Reason::Done,
        Reason::ReferenceMissing,
        Reason::InvalidSpec,
        Reason::KeyMissing,
        Reason::GenesisHashDiffers,
        Reason::DisruptionBlocked,
        Reason::NotInSync,
        Reason::NoFaultTolerated,
    ]);
    let truths = prop::sample::select(vec![
        ConditionStatus::True,
        ConditionStatus::False,
        ConditionStatus::Unknown,
    ]);
    (
        truths,
        reasons,
        ".{0,80}",
        prop::option::of(0_i64..9),
        0_i64..4_000_000_000,
    )
        .prop_map(
            move |(status, reason, message, observed_generation, second)| Condition {
                kind,
                status,
                reason,
                message,
                observed_generation,
                last_transition_time: Timestamp::from_second(second).unwrap(),
            },
        )
}

fn any_conditions() -> impl Strategy<Value = Vec<Condition>> {
    use ConditionType::{
        CertificatesValid, InSync, QuorumAtRisk, Ready, Reconciling, RenewalNeeded, RestartPending, Stalled,
    };
    let kinds = vec![
        Ready,
        Reconciling,
        Stalled,
        CertificatesValid,
        QuorumAtRisk,
        InSync,
        RestartPending,
        RenewalNeeded,
    ];
    prop::sample::subsequence(kinds, 0..=8)
        .prop_flat_map(|kinds| kinds.into_iter().map(any_condition).collect::<Vec<_>>())
}

fn node_id() -> impl Strategy<Value = NodeId> {
    any::<[u8; 64]>().prop_map(|bytes| alloy_primitives::hex::encode(bytes).parse().unwrap())
}

/// The status details that each kind can hold.
fn any_status() -> impl Strategy<Value = ObjectStatus> {
    let objects = prop::sample::select(vec![
        ObjectRef::Consortium(althing_planner::name::ConsortiumName::new("trade").unwrap()),
        ObjectRef::Agency(althing_planner::name::AgencyName::new("agency-a").unwrap()),
        ObjectRef::Group(GroupName::new("group-1").unwrap()),
        ObjectRef::Node(node("node-0")),
    ]);
    let texts = (
        prop::option::of("[ -~]{0,40}"),
        prop::option::of("[0-9a-f]{64}"),
        prop::option::of("[ -~]{0,40}"),
    );
    let ids = (
        prop::option::of(node_id()),
        prop::collection::vec(node_id(), 0..4),
        prop::collection::vec(node_id(), 0..3),
    );
    let numbers = (
        any::<[u8; 20]>(),
        any::<[u8; 32]>(),
        prop::option::of(0_u32..90),
        0_i64..4_000_000_000,
        changes(),
    );
    let groups = prop::collection::vec("[a-z][a-z0-9]{0,9}", 0..4);
    (objects, any_conditions(), texts, ids, numbers, groups).prop_map(
        |(object, conditions, texts, ids, numbers, groups)| {
            let (certificate, fingerprint, request) = texts;
            let (account, hash, faults, until, changes) = numbers;
            let all = StatusDetails {
                announced_keys: vec![],
                former_accounts: vec![],
                governance_key: None,
                signers: vec![],
                keys: Default::default(),
                source: None,
                bundle: None,
                asks: vec![],
                offers: vec![],
                unknown_agencies: vec![],
                key_backup: None,
                ca_key: None,
                next_ca_key: None,
                unused_ca_key: None,
                access: None,
                access_digest: None,
                store: Some(althing_crds::v1alpha1::NodeStoreStatus {
                    engine: None,
                    phase: althing_crds::v1alpha1::StorePhase::MovingOut,
                }),
                attestation: Some(attestation(until)),
                address: Some(format!("node.example:{}", 1 + until % 65_000)),
                checkpoints: BTreeMap::from([(AgencyName::new("agency-a").unwrap(), "{}".to_owned())]),
                attestations: BTreeMap::from([(AgencyName::new("agency-a").unwrap(), attestation(until))]),
                trust: Some(trust(hash)),
                governance_proof: Some("ab".repeat(65)),
                key_proof: Some("ab".repeat(64)),
                requests: BTreeMap::from([(AgencyName::new("agency-d").unwrap(), requests(until))]),
                node_id: ids.0,
                governance_account: Some(Address::from(account)),
                certificate: certificate.clone(),
                fingerprint,
                client_authority: certificate.clone(),
                node_sequences: BTreeMap::from([("node-1".to_owned(), until)]),
                trusted: certificate.into_iter().collect(),
                revocations: None,
                accepted_revocations: None,
                certificate_not_after: Some(Timestamp::from_second(until).unwrap()),
                last_backup_time: Some(Timestamp::from_second(until).unwrap()),
                last_verified_time: Some(Timestamp::from_second(until).unwrap()),
                verification: serde_json::from_str(r#"{"targetDigest": "0x", "since": "2027-01-01T00:00:00Z"}"#)
                    .unwrap(),
                certificate_signing_request: request.clone(),
                csr_fingerprint: request,
                genesis_hash: Some(B256::from(hash)),
                sealers: ids.1,
                observers: ids.2,
                voted_out: vec![node("node-1")],
                had_archive_node: true,
                relayers: serde_json::from_str(r#"[{"chainId": 9, "account": "0x1", "smAccount": "0x2"}]"#).unwrap(),
                recoveries: Some(1),
                voted_out_by: vec!["agency-b".to_owned()],
                faults_tolerated: faults,
                protocol_version: Some(2),
                tolerance: faults.map(|_| althing_crds::v1alpha1::AgencyTolerance::default()),
                permissions: vec![althing_crds::v1alpha1::PermissionStatus {
                    permission: althing_crds::v1alpha1::PermissionName::Send,
                    allow: vec!["agency/agency-a".to_owned()],
                    change: until,
                }],
                blocked_by: Some("QuorumFirst".to_owned()),
                image: Some("node:2".to_owned()),
                previous_image: Some("node:1".to_owned()),
                changes,
                groups: groups.into_iter().map(|name| GroupName::new(name).unwrap()).collect(),
            };
            let details = only(&object, all);
            ObjectStatus {
                object,
                conditions,
                details,
            }
        },
    )
}

fn trust(hash: [u8; 32]) -> AgencyTrust {
    AgencyTrust {
        certificates: B256::from(hash).to_string(),
        issuer: B256::from(hash).to_string(),
        undecoded: None,
    }
}

fn requests(number: i64) -> SignedRequests {
    SignedRequests {
        group: "group-2".into(),
        members: vec![],
        seat: Some(RequestedSeat {
            weight: 1,
            change: number + 1,
        }),
        attestation: attestation(number),
    }
}

fn attestation(sequence: i64) -> althing_crds::v1alpha1::Attestation {
    althing_crds::v1alpha1::Attestation {
        sequence: sequence + 1,
        signature: "0f".repeat(64),
        undecoded: None,
    }
}

fn changes() -> impl Strategy<Value = Vec<Change>> {
    let stage = prop::sample::select(vec![
        Stage::Voting,
        Stage::Approved,
        Stage::StaleManifest,
        Stage::Refused,
    ]);
    let change = (
        any::<[u8; 32]>(),
        "[ -~]{0,20}",
        0_u64..9,
        prop::option::of("[ -~]{0,40}"),
        stage,
    );
    let change = change.prop_map(|(id, text, votes, blocked_by, stage)| Change {
        id: B256::from(id).to_string(),
        title: blocked_by.clone(),
        subject: text.clone(),
        from: text.clone(),
        to: text,
        votes,
        needed: votes + 1,
        stage,
        blocked_by,
    });
    prop::collection::vec(change, 0..3)
}

fn only(object: &ObjectRef, all: StatusDetails) -> StatusDetails {
    let none = StatusDetails::default();
    match object {
        ObjectRef::Consortium(_) => StatusDetails {
            certificate: all.certificate,
            fingerprint: all.fingerprint,
            trusted: all.trusted,
            certificate_not_after: all.certificate_not_after,
            ..none
        },
        ObjectRef::Agency(_) => StatusDetails {
            governance_account: all.governance_account,
            certificate: all.certificate,
            client_authority: all.client_authority,
            access: all.access,
            access_digest: all.access_digest,
            node_sequences: all.node_sequences,
            certificate_not_after: all.certificate_not_after,
            certificate_signing_request: all.certificate_signing_request,
            csr_fingerprint: all.csr_fingerprint,
            trust: all.trust,
            governance_proof: all.governance_proof,
            attestation: all.attestation,
            ..none
        },
        ObjectRef::Group(_) => StatusDetails {
            genesis_hash: all.genesis_hash,
            sealers: all.sealers,
            observers: all.observers,
            had_archive_node: all.had_archive_node,
            relayers: all.relayers.clone(),
            recoveries: all.recoveries,
            voted_out: all.voted_out,
            changes: all.changes,
            permissions: all.permissions,
            faults_tolerated: all.faults_tolerated,
            protocol_version: all.protocol_version,
            tolerance: all.tolerance,
            attestations: all.attestations,
            checkpoints: all.checkpoints,
            requests: all.requests,
            ..none
        },
        ObjectRef::Bridge(_) => StatusDetails {
            signers: all.signers,
            ..none
        },
        ObjectRef::Node(_) => StatusDetails {
            node_id: all.node_id,
            certificate_not_after: all.certificate_not_after,
            groups: all.groups,
            blocked_by: all.blocked_by,
            image: all.image,
            previous_image: all.previous_image,
            store: all.store,
            last_backup_time: all.last_backup_time,
            last_verified_time: all.last_verified_time,
            verification: all.verification,
            address: all.address,
            key_proof: all.key_proof,
            certificate: all.certificate,
            attestation: all.attestation,
            ..none
        },
    }
}

thread_local! {
    static MANIFESTS: NamespaceManifests = manifests();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(256), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_status_is_read_back_as_it_was_written_and_is_then_current(status in any_status()) {
        let mut manifests = MANIFESTS.with(Clone::clone);
        let body = status_body(&status, Some(1));
        write(&mut manifests, &status.object, &body);
        prop_assert_eq!(&read_back(&manifests, &status.object), &status);
        prop_assert!(is_current(&manifests, &status));
    }
}
