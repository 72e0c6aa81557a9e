//! spec/governance.md 3: public data carries its agency's signature, and is checked whenever it is read.

use althing_crds::v1alpha1::{Agency, Group, Node, SignedGenesis};
use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus, Reason, StatusDetails};
use althing_planner::manifest::{ManifestError, Manifests, SourceFile, read};
use althing_planner::name::{AgencyName, GroupName, Namespace};
use althing_planner::plan::{Identity, NamespacePlan};
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, edition, node, now, running, sample};

fn agency() -> ObjectRef {
    ObjectRef::Agency(AgencyName::new("agency-a").unwrap())
}

fn node_0() -> ObjectRef {
    ObjectRef::Node(node("node-0"))
}

fn group_1() -> ObjectRef {
    ObjectRef::Group(GroupName::new("group-1").unwrap())
}

fn status(plan: &NamespacePlan, object: &ObjectRef) -> ObjectStatus {
    plan.statuses
        .iter()
        .find(|status| status.object == *object)
        .unwrap()
        .clone()
}

fn details(plan: &NamespacePlan, object: &ObjectRef) -> StatusDetails {
    status(plan, object).details
}

fn document(kind: &str, name: &str, spec: &Value) -> Value {
    json!({
        "apiVersion": "althing.dev/v1alpha1", "kind": kind,
        "metadata": {"name": name, "namespace": "reader"}, "spec": spec,
    })
}

/// The bundle of agency-a: the agency, node-0 and its hash of group-1.
fn bundle(plan: &NamespacePlan) -> Vec<Value> {
    let of_agency = details(plan, &agency());
    let of_node = details(plan, &node_0());
    let of_group = details(plan, &group_1());
    let signed = &of_group.attestations[&AgencyName::new("agency-a").unwrap()];
    let genesis = plan
        .desired
        .genesis
        .iter()
        .find(|record| record.group.as_str() == "group-1")
        .unwrap();
    let genesis = SignedGenesis {
        group: "group-1".to_owned(),
        hash: genesis.hash.to_string(),
        document: Some(genesis.document.clone()),
        checkpoint: None,
        attestation: signed.clone(),
    };
    let external = json!({
        "certificate": of_agency.certificate,
        "governanceAccount": of_agency.governance_account.unwrap().to_string(),
        "governanceProof": of_agency.governance_proof,
        "trust": of_agency.trust,
        "attestation": of_agency.attestation,
        "genesis": [genesis],
    });
    let node = json!({
        "nodeId": of_node.node_id.unwrap().to_string(), "address": of_node.address,
        "certificate": of_node.certificate, "keyProof": of_node.key_proof, "attestation": of_node.attestation,
    });
    vec![
        document(
            "Agency",
            "agency-a",
            &json!({"consortium": "trade", "external": external}),
        ),
        document("Node", "node-0", &json!({"agency": "agency-a", "external": node})),
    ]
}

/// Another agency's namespace with this bundle in it.
fn reader(chain: &str, bundle: &[Value]) -> Manifests {
    accepted(chain, bundle).unwrap_or_else(|errors| panic!("{errors:#?}"))
}

/// The same, unless the schema refuses it.
fn accepted(chain: &str, bundle: &[Value]) -> Result<Manifests, Vec<ManifestError>> {
    let spec = json!({"chainId": 20260, "cryptography": edition().to_string(), "trust": {"certificates": [chain]}});
    let mut documents = vec![document("Consortium", "trade", &spec)];
    documents.extend_from_slice(bundle);
    let text: Vec<_> = documents.iter().map(Value::to_string).collect();
    let file = SourceFile {
        name: "reader.yaml".into(),
        text: text.join("\n---\n"),
    };
    read(&[file], &Namespace::new("default").unwrap())
}

struct Fixture {
    exporter: MemoryEdge,
    plan: NamespacePlan,
    chain: String,
    bundle: Vec<Value>,
}

fn fixture() -> Fixture {
    let (all, mut exporter) = running();
    let (_, plan) = exporter.converge(&all, "trade", now());
    exporter.report_certificates(&plan);
    let (_, plan) = exporter.converge(&all, "trade", now());
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let chain = details(&plan, &consortium).certificate.unwrap();
    let bundle = bundle(&plan);
    Fixture {
        exporter,
        plan,
        chain,
        bundle,
    }
}

impl Fixture {
    fn read_by(&self, edge: &mut MemoryEdge, bundle: &[Value]) -> NamespacePlan {
        edge.converge(&reader(&self.chain, bundle), "reader", now()).1
    }

    /// The bundle after node-0 moved: signed anew.
    fn moved(&mut self) -> Vec<Value> {
        let all = changed(&sample(), "trade", |namespace| {
            let spec = &mut namespace.nodes.get_mut("node-0").unwrap().spec;
            spec.p2p = Some(serde_json::from_value(json!({"advertise": "moved.example:30300"})).unwrap());
        });
        self.plan = self.exporter.converge(&all, "trade", now()).1;
        bundle(&self.plan)
    }
}

fn is_ready(plan: &NamespacePlan, object: &ObjectRef) -> bool {
    status(plan, object).is(ConditionType::Ready)
}

fn reason_and_message(plan: &NamespacePlan, object: &ObjectRef) -> (Reason, String) {
    let found = status(plan, object);
    let ready = found.condition(ConditionType::Ready).unwrap();
    (ready.reason, ready.message.clone())
}

#[test]
fn bundle_signs_agencies_nodes_and_genesis_and_is_accepted() {
    let fixture = fixture();
    let plan = fixture.read_by(&mut MemoryEdge::default(), &fixture.bundle);
    assert!(
        is_ready(&plan, &agency()) && is_ready(&plan, &node_0()),
        "{:#?}",
        plan.statuses
    );
    let found = details(&plan, &node_0());
    assert_eq!(found.attestation, details(&fixture.plan, &node_0()).attestation);
    assert_eq!(found.address, details(&fixture.plan, &node_0()).address);
}

/// The paths of all texts and numbers of a value.
fn leaves(value: &Value, at: &str, found: &mut Vec<String>) {
    match value {
        Value::Object(fields) => fields
            .iter()
            .for_each(|(name, field)| leaves(field, &format!("{at}/{name}"), found)),
        Value::Array(items) => {
            let items = items.iter().enumerate();
            items.for_each(|(number, item)| leaves(item, &format!("{at}/{number}"), found));
        }
        _ => found.push(at.to_owned()),
    }
}

/// Another value of the same form.
fn tampered(value: &Value) -> Value {
    match value {
        Value::Number(number) => json!(number.as_i64().unwrap() + 1),
        Value::String(text) => {
            // A letter or digit in the middle becomes another one that fields of any alphabet accept.
            let middle = text.len() / 2;
            let (at, old) = text
                .char_indices()
                .skip(middle)
                .find(|(_, c)| c.is_ascii_hexdigit())
                .unwrap();
            let new = if old == 'a' { "b" } else { "a" };
            json!(format!("{}{new}{}", &text[..at], &text[at + 1..]))
        }
        other => panic!("{other}"),
    }
}

#[test]
fn a_bundle_tampered_with_in_any_of_its_fields_is_not_accepted() {
    let fixture = fixture();
    let mut tried = 0;
    for number in 0..fixture.bundle.len() {
        let mut paths = vec![];
        leaves(&fixture.bundle[number]["spec"], "/spec", &mut paths);
        paths.push("/metadata/name".to_owned());
        for path in paths {
            let mut bundle = fixture.bundle.clone();
            let field = bundle[number].pointer_mut(&path).unwrap();
            *field = tampered(field);
            let plan = fixture.read_by(&mut MemoryEdge::default(), &bundle);
            let all_ready = plan.statuses.iter().all(|status| status.is(ConditionType::Ready));
            assert!(!all_ready, "{path} of document {number} was accepted");
            tried += 1;
        }
    }
    assert!(tried >= 14, "every field was tried: {tried}");
}

#[test]
fn a_bundle_that_lacks_any_of_its_signed_fields_is_not_accepted() {
    let fixture = fixture();
    for (number, fields) in [
        (
            0,
            [
                "certificate",
                "governanceAccount",
                "governanceProof",
                "trust",
                "attestation",
            ]
            .as_slice(),
        ),
        (1, &["nodeId", "address", "certificate", "keyProof", "attestation"]),
    ] {
        for field in fields {
            let mut bundle = fixture.bundle.clone();
            let external = bundle[number].pointer_mut("/spec/external").unwrap();
            let removed = external.as_object_mut().unwrap().remove(*field);
            assert!(removed.is_some(), "{field} is in document {number}");
            let Ok(manifests) = accepted(&fixture.chain, &bundle) else {
                continue;
            };
            let plan = MemoryEdge::default().converge(&manifests, "reader", now()).1;
            let all_ready = plan.statuses.iter().all(|status| status.is(ConditionType::Ready));
            assert!(!all_ready, "document {number} without {field} was accepted");
        }
    }
}

#[test]
fn facts_are_refused_when_attestation_is_missing() {
    let fixture = fixture();
    for (number, object) in [(0, agency()), (1, node_0())] {
        let mut bundle = fixture.bundle.clone();
        let external = bundle[number]
            .pointer_mut("/spec/external")
            .unwrap()
            .as_object_mut()
            .unwrap();
        external.remove("attestation");
        let plan = fixture.read_by(&mut MemoryEdge::default(), &bundle);
        let (reason, message) = reason_and_message(&plan, &object);
        assert_eq!(reason, Reason::AttestationMissing, "{message}");
        assert!(status(&plan, &object).is(ConditionType::Stalled));
        assert!(
            message.contains(&object.to_string()) && message.contains("spec.external.attestation: found none"),
            "{message}"
        );
        assert_eq!(details(&plan, &node_0()).node_id, None);
    }
}

#[test]
fn an_older_bundle_is_refused_and_what_was_known_stays_in_force() {
    let mut fixture = fixture();
    let old = fixture.bundle.clone();
    let mut edge = MemoryEdge::default();
    let new = fixture.moved();
    let plan = fixture.read_by(&mut edge, &new);
    assert_eq!(
        details(&plan, &node_0()).address.as_deref(),
        Some("moved.example:30300")
    );
    let plan = fixture.read_by(&mut edge, &old);
    let (reason, message) = reason_and_message(&plan, &node_0());
    assert_eq!(reason, Reason::AttestationInvalid, "{message}");
    assert!(
        message.contains("sequence: found 1") && message.contains("accepted: 2 or more"),
        "{message}"
    );
    let known = details(&plan, &node_0());
    assert_eq!(known.address.as_deref(), Some("moved.example:30300"));
    assert_eq!(known.attestation.unwrap().sequence, 2);
    assert!(is_ready(&plan, &agency()), "what did not change is as good as it was");
    let plan = fixture.read_by(&mut edge, &new);
    assert!(is_ready(&plan, &node_0()), "the newer one again");
}

#[test]
fn older_bundle_stays_refused_when_its_node_was_deleted() {
    let mut fixture = fixture();
    let old = fixture.bundle.clone();
    let mut edge = MemoryEdge::default();
    let new = fixture.moved();
    fixture.read_by(&mut edge, &new);
    fixture.read_by(&mut edge, &new[..1]);
    assert_eq!(
        reason_and_message(&fixture.read_by(&mut edge, &old), &node_0()).0,
        Reason::AttestationInvalid
    );
    assert!(is_ready(&fixture.read_by(&mut edge, &new), &node_0()));
}

#[test]
fn documents_of_a_bundle_may_come_in_any_order() {
    let fixture = fixture();
    let mut reversed = fixture.bundle.clone();
    reversed.reverse();
    let plan = fixture.read_by(&mut MemoryEdge::default(), &reversed);
    assert!(is_ready(&plan, &agency()) && is_ready(&plan, &node_0()));
}

#[test]
fn attestation_is_refused_when_swapped_after_import() {
    let fixture = fixture();
    let mut edge = MemoryEdge::default();
    fixture.read_by(&mut edge, &fixture.bundle);
    let mut swapped = fixture.bundle.clone();
    let theirs = swapped[0].pointer("/spec/external/attestation").unwrap().clone();
    *swapped[1].pointer_mut("/spec/external/attestation").unwrap() = theirs;
    let plan = fixture.read_by(&mut edge, &swapped);
    assert_eq!(reason_and_message(&plan, &node_0()).0, Reason::AttestationInvalid);
}

#[test]
fn an_account_swapped_in_git_is_refused_and_the_known_one_stays() {
    let fixture = fixture();
    let mut edge = MemoryEdge::default();
    let known = details(&fixture.read_by(&mut edge, &fixture.bundle), &agency()).governance_account;
    let mut swapped = fixture.bundle.clone();
    *swapped[0].pointer_mut("/spec/external/governanceAccount").unwrap() = json!(format!("0x{}", "07".repeat(20)));
    let plan = fixture.read_by(&mut edge, &swapped);
    let (reason, message) = reason_and_message(&plan, &agency());
    assert_eq!(reason, Reason::InvalidSpec);
    assert!(message.contains("spec.external.governanceAccount"), "{message}");
    assert_eq!(details(&plan, &agency()).governance_account, known);
    assert!(is_ready(&plan, &node_0()), "its nodes do not suffer for it");
}

#[test]
fn facts_that_cannot_be_read_leave_the_known_ones_in_force() {
    let fixture = fixture();
    let mut edge = MemoryEdge::default();
    fixture.read_by(&mut edge, &fixture.bundle);
    for (number, object, field) in [
        (0, agency(), "certificate"),
        (0, agency(), "certificateSigningRequest"),
        (1, node_0(), "certificate"),
        (1, node_0(), "address"),
    ] {
        let mut mistyped = fixture.bundle.clone();
        let text = if field == "address" {
            "none:99999".to_owned()
        } else {
            "x".repeat(80)
        };
        mistyped[number]["spec"]["external"][field] = json!(text);
        let before = details(&fixture.read_by(&mut edge, &fixture.bundle), &object);
        let plan = fixture.read_by(&mut edge, &mistyped);
        let (reason, message) = reason_and_message(&plan, &object);
        assert_eq!(reason, Reason::InvalidSpec, "{field}: {message}");
        assert!(message.contains(field), "{field}: {message}");
        assert_eq!(details(&plan, &object).address, before.address, "{field}");
        let other = if number == 0 { node_0() } else { agency() };
        assert!(
            is_ready(&plan, &other),
            "{field}: {:?}",
            status(&plan, &other).conditions
        );
    }
}

#[test]
fn an_undecodable_value_stalls_only_its_object_and_accepted_facts_stay() {
    let fixture = fixture();
    let mut edge = MemoryEdge::default();
    let objects = [agency(), node_0()];
    for (number, field, value) in [
        (0, "attestation", json!("v2.AAAA")),
        (0, "trust", json!("v1.AAAA")),
        (0, "genesis", json!(["v2.AAAA"])),
        (0, "requests", json!(["?"])),
        (1, "attestation", json!("v2.AAAA")),
    ] {
        let object = &objects[number];
        let before = details(&fixture.read_by(&mut edge, &fixture.bundle), object);
        let mut bundle = fixture.bundle.clone();
        bundle[number]["spec"]["external"][field] = value;
        let plan = fixture.read_by(&mut edge, &bundle);
        let (reason, message) = reason_and_message(&plan, object);
        assert_eq!(reason, Reason::AttestationInvalid, "{message}");
        assert!(
            message.contains(field) && message.contains("cannot be decoded"),
            "{message}"
        );
        assert_eq!(details(&plan, object).attestation, before.attestation, "{field}");
        assert!(is_ready(&plan, &objects[1 - number]), "{field}");
    }
}

#[test]
fn an_over_long_certificate_is_refused_by_its_field() {
    let fixture = fixture();
    let mut long = fixture.bundle[1].clone();
    *long.pointer_mut("/spec/external/certificate").unwrap() = json!("A".repeat(16_385));
    let file = SourceFile {
        name: "long.yaml".into(),
        text: long.to_string(),
    };
    let errors = read(&[file], &Namespace::new("default").unwrap()).unwrap_err();
    assert!(
        errors[0].to_string().contains("spec.external.certificate"),
        "{}",
        errors[0]
    );
}

/// The reader as an agency of group-1 beside agency-a, with its own copy of the group.
fn with_group(fixture: &Fixture, change: impl FnOnce(&mut Value)) -> Vec<Value> {
    let mut spec = json!({
        "consortium": "trade", "groupId": 1,
        "genesis": {"timestamp": "2026-01-01T00:00:00Z", "sealers": ["node-0"]},
    });
    change(&mut spec);
    let mut documents = fixture.bundle.clone();
    documents.push(document("Group", "group-1", &spec));
    documents
}

/// A fixture in which agency-a's group-1 has node-0 as its only sealer.
fn small_fixture() -> Fixture {
    let mut fixture = fixture();
    let group: Group = serde_json::from_value(with_group(&fixture, |_| {}).pop().unwrap()).unwrap();
    let mut all = sample();
    let trade = all.namespaces.values_mut().next().unwrap();
    trade.groups.retain(|name, _| name.as_str() == "group-1");
    let own = trade.groups.get_mut("group-1").unwrap();
    own.spec = group.spec;
    fixture.exporter = MemoryEdge::default();
    fixture.plan = fixture.exporter.converge(&all, "trade", now()).1;
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    fixture.chain = details(&fixture.plan, &consortium).certificate.unwrap();
    fixture.bundle = bundle(&fixture.plan);
    fixture
}

#[test]
fn a_group_on_whose_hash_all_agencies_agree_needs_no_pin() {
    let fixture = small_fixture();
    let plan = fixture.read_by(&mut MemoryEdge::default(), &with_group(&fixture, |_| {}));
    assert!(
        is_ready(&plan, &group_1()),
        "{:?}",
        reason_and_message(&plan, &group_1())
    );
    let mut unresponsive = with_group(&fixture, |_| {});
    unresponsive[0]
        .pointer_mut("/spec/external")
        .unwrap()
        .as_object_mut()
        .unwrap()
        .remove("genesis");
    let plan = fixture.read_by(&mut MemoryEdge::default(), &unresponsive);
    let (reason, message) = reason_and_message(&plan, &group_1());
    assert_eq!(reason, Reason::GenesisUnconfirmed);
    assert!(message.contains("It waits for agency-a"), "{message}");
}

#[test]
fn group_is_held_when_other_agency_did_not_sign_its_hash() {
    let fixture = small_fixture();
    let other = with_group(&fixture, |spec| spec["genesis"]["gasLimit"] = json!(200_000_000));
    let plan = fixture.read_by(&mut MemoryEdge::default(), &other);
    let (reason, message) = reason_and_message(&plan, &group_1());
    assert_eq!(reason, Reason::GenesisHashDiffers, "{message}");
    assert!(
        message.contains("gas") && message.contains("200000000") && message.contains("Agency agency-a"),
        "{message}"
    );
    assert!(status(&plan, &group_1()).is(ConditionType::Stalled));
    assert!(
        plan.desired.genesis.is_empty(),
        "nothing is recorded that would have to be taken back"
    );
}

#[test]
fn advice_names_the_consortium_when_the_chain_id_differs() {
    let fixture = small_fixture();
    let all = reader(&fixture.chain, &with_group(&fixture, |_| {}));
    let other = changed(&all, "reader", |namespace| {
        namespace.consortiums.get_mut("trade").unwrap().spec.chain_id = 7;
    });
    let (_, plan) = MemoryEdge::default().converge(&other, "reader", now());
    let (_, message) = reason_and_message(&plan, &group_1());
    assert!(message.contains("the Consortium's spec.chainId"), "{message}");
}

#[test]
fn two_agencies_that_claim_one_name_are_told_apart() {
    let first = fixture();
    let mut edge = MemoryEdge::default();
    first.read_by(&mut edge, &first.bundle);
    // Another agency under the same name and the same registrar: its key is another one.
    let all = sample();
    let mut exporter = MemoryEdge {
        draws: 9000,
        ..MemoryEdge::default()
    };
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let plan = exporter.converge(&all, "trade", now()).1;
    let chain = details(&plan, &consortium).certificate.unwrap();
    let mut manifests = reader(&first.chain, &bundle(&plan));
    let trusted = manifests.namespaces.values_mut().next().unwrap();
    let trust = trusted
        .consortiums
        .values_mut()
        .next()
        .unwrap()
        .spec
        .trust
        .as_mut()
        .unwrap();
    trust.certificates.push(chain);
    trust.issuing = details(&first.plan, &consortium).fingerprint;
    let claimed = edge.converge(&manifests, "reader", now()).1;
    let (reason, message) = reason_and_message(&claimed, &agency());
    assert_eq!(reason, Reason::KeyMismatch, "{message}");
    assert!(message.contains("two agencies claim one name"), "{message}");
    let known = details(&claimed, &agency());
    assert_eq!(
        known.certificate,
        details(&first.plan, &agency()).certificate,
        "the first one stays"
    );
}

#[test]
fn manifests_of_a_bundle_are_those_of_somebody_else() {
    let fixture = fixture();
    let agency: Agency = serde_json::from_value(fixture.bundle[0].clone()).unwrap();
    let node: Node = serde_json::from_value(fixture.bundle[1].clone()).unwrap();
    assert!(agency.spec.external.is_some() && node.spec.external.is_some());
}

fn trust_of(plan: &NamespacePlan, name: &str) -> Option<althing_crds::v1alpha1::AgencyTrust> {
    details(plan, &ObjectRef::Agency(AgencyName::new(name).unwrap())).trust
}

#[test]
fn an_agency_says_what_its_nodes_trust_when_all_of_them_say_it() {
    let Fixture { mut exporter, plan, .. } = fixture();
    let all = sample();
    let said = trust_of(&plan, "agency-a").unwrap();
    // While a restarting node does not answer, the last report is kept.
    let report = exporter.tls.get_mut("node-0").unwrap().certificates.take();
    let plan = exporter.converge(&all, "trade", now()).1;
    assert_eq!(trust_of(&plan, "agency-a"), Some(said.clone()));
    // It comes back with another set: nothing can be said of all of them.
    let other = report.map(|mut report| {
        report.trust = althing_types::B256::repeat_byte(7);
        report
    });
    exporter.tls.get_mut("node-0").unwrap().certificates = other;
    let plan = exporter.converge(&all, "trade", now()).1;
    assert_eq!(trust_of(&plan, "agency-a"), None);
    exporter.tls.get_mut("node-0").unwrap().certificates = report;
    let plan = exporter.converge(&all, "trade", now()).1;
    assert_eq!(trust_of(&plan, "agency-a"), Some(said));
}

#[test]
fn forged_record_is_not_signed_by_the_agency() {
    let Fixture { mut exporter, plan, .. } = fixture();
    let mut trust = trust_of(&plan, "agency-a").unwrap();
    let said = json!(trust).to_string();
    trust.certificates = format!("0x{}", "07".repeat(32));
    exporter.tls.clear();
    let identity = Identity::AgencyCa(AgencyName::new("agency-a").unwrap());
    let record = exporter.observed.keys.identities.get_mut(&identity).unwrap();
    let written = record.attestations.as_mut().unwrap();
    assert!(written.contains(&said));
    *written = written.replace(&said, &json!(trust).to_string());
    let plan = exporter.converge(&sample(), "trade", now()).1;
    assert_eq!(trust_of(&plan, "agency-a"), None);
}

#[test]
fn operator_does_not_sign_again_when_killed_before_status() {
    let Fixture { mut exporter, plan, .. } = fixture();
    let said = trust_of(&plan, "agency-a").unwrap();
    let signed = details(&plan, &agency()).attestation;
    // No node has reported since the start, and the status was never written.
    exporter.tls.clear();
    for status in &mut exporter.observed.records.statuses {
        (status.details.attestation, status.details.trust) = (None, None);
    }
    let (steps, plan) = exporter.converge(&sample(), "trade", now());
    assert!(steps.is_empty(), "{steps:#?}");
    assert_eq!(trust_of(&plan, "agency-a"), Some(said));
    assert_eq!(details(&plan, &agency()).attestation, signed);
}
