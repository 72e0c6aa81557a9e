use althing_crds::v1alpha1::{Agency, Node};
use althing_planner::manifest::SourceFile;
use althing_planner::name::{AgencyName, Namespace, NodeName};
use serde_json::json;

use super::super::export::{GenesisDocuments, documents};
use super::super::{ExportArgs, read};
use super::*;
use crate::testing::bundle::{SignedManifests, certified};

const JOINS: &[String] = &[];

fn ours() -> Namespace {
    Namespace::new("ours").unwrap()
}

/// Exports agency-a, its nodes and the given groups.
fn bundle(exporter: &SignedManifests, groups: &[&str]) -> Vec<Value> {
    let args = ExportArgs {
        agencies: vec![],
        groups: groups.iter().map(|group| (*group).to_owned()).collect(),
        recipient: None,
    };
    let mut notes = vec![];
    let genesis = GenesisDocuments::new();
    let found = documents(&exporter.manifests, &args, &genesis, &mut notes);
    assert_eq!(notes, Vec::<String>::new());
    found
}

fn read_all(documents: &[Value]) -> Manifests {
    let texts: Vec<_> = documents.iter().map(Value::to_string).collect();
    read::manifests("bundle", texts.join("\n---\n"), &ours()).unwrap()
}

/// Agency B's namespace: its own agency and node, and the consortium that trusts the chain.
fn namespace(chain: &str) -> NamespaceManifests {
    let documents = [
        json!({"kind": "Consortium", "name": "trade", "spec": {"chainId": 20260, "trust": {"certificates": [chain]}}}),
        json!({"kind": "Agency", "name": "agency-b", "spec": {"consortium": "trade"}}),
        json!({"kind": "Node", "name": "node-9", "spec": {"agency": "agency-b"}}),
    ];
    let text = documents.iter().map(|one| {
        let metadata = json!({"name": one["name"]});
        json!({"apiVersion": "althing.dev/v1alpha1", "kind": one["kind"], "metadata": metadata, "spec": one["spec"]})
            .to_string()
    });
    let file = SourceFile {
        name: "ours".to_owned(),
        text: text.collect::<Vec<_>>().join("\n---\n"),
    };
    let read = althing_planner::manifest::read(&[file], &ours()).unwrap();
    read.namespaces.into_values().next().unwrap()
}

/// The namespace after the operator has accepted the bundle.
fn imported(mut known: NamespaceManifests, documents: &[Value]) -> NamespaceManifests {
    let found = read_all(documents).namespaces.remove(&ours()).unwrap();
    for (name, mut agency) in found.agencies {
        let external = agency.spec.external.clone().unwrap();
        let status = agency.status.get_or_insert_default();
        status.certificate = external.certificate;
        status.attestation = external.attestation;
        known.agencies.insert(name, agency);
    }
    for (name, mut node) in found.nodes {
        let external = node.spec.external.clone().unwrap();
        let status = node.status.get_or_insert_default();
        status.node_id = external.node_id;
        status.attestation = external.attestation;
        known.nodes.insert(name, node);
    }
    known.groups.extend(found.groups);
    known
}

fn plan_import(known: &NamespaceManifests, joins: &[String], documents: &[Value]) -> Vec<Change> {
    let now = Timestamp::now();
    diff(ImportContext { known, joins, now }, &read_all(documents))
}

fn outcomes(changes: &[Change]) -> Vec<(&str, Outcome)> {
    changes
        .iter()
        .map(|change| (change.object.as_str(), change.outcome))
        .collect()
}

/// The only refusal.
fn refusal(changes: &[Change]) -> &str {
    let mut all = changes.iter().flat_map(|change| &change.refusals);
    let first = all.next().unwrap_or_else(|| panic!("nothing is refused: {changes:#?}"));
    assert_eq!(all.next(), None);
    first
}

#[test]
fn import_adds_new_objects_and_keeps_equal_ones() {
    let exporter = certified();
    let known = namespace(&exporter.certificate);
    let given = bundle(&exporter, &[]);
    let changes = plan_import(&known, JOINS, &given);
    let names = [
        "Agency/agency-a",
        "Node/node-0",
        "Node/node-1",
        "Node/node-2",
        "Node/node-3",
    ];
    assert_eq!(outcomes(&changes), names.map(|name| (name, Outcome::Added)));
    let text = text(&changes);
    assert!(
        text.contains("Node/node-0: added\n") && text.contains("+ address "),
        "{text}"
    );
    assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    let known = imported(known, &given);
    assert_eq!(
        outcomes(&plan_import(&known, JOINS, &given)),
        names.map(|name| (name, Outcome::Same))
    );
}

#[test]
fn a_node_that_moved_is_changed_in_its_address_and_attestation() {
    let mut exporter = certified();
    let known = imported(namespace(&exporter.certificate), &bundle(&exporter, &[]));
    let node = exporter.manifests.nodes.get_mut("node-1").unwrap();
    node.status.as_mut().unwrap().address = Some("moved.example:30300".to_owned());
    exporter.sign(2);
    let changes = plan_import(&known, JOINS, &bundle(&exporter, &[]));
    let node = changes.iter().find(|change| change.object == "Node/node-1").unwrap();
    assert_eq!(node.outcome, Outcome::Changed, "{node:#?}");
    let fields: Vec<_> = node.fields.iter().map(|change| change.field.as_str()).collect();
    let expected = ["address", "attestation.sequence", "attestation.signature"];
    assert_eq!(fields, expected.map(|field| format!("spec.external.{field}")));
    assert_eq!(node.fields[0].after.as_deref(), Some("moved.example:30300"));
}

#[test]
fn an_older_attestation_is_refused_and_named() {
    let mut exporter = certified();
    let old = bundle(&exporter, &[]);
    exporter.sign(2);
    let known = imported(namespace(&exporter.certificate), &bundle(&exporter, &[]));
    let changes = plan_import(&known, JOINS, &old[1..2]);
    assert_eq!(changes[0].outcome, Outcome::Refused);
    let text = refusal(&changes);
    assert!(
        text.starts_with("Node/node-0: spec.external.attestation.sequence: found 1")
            && text.contains("accepted: 2 or more"),
        "{text}"
    );
}

#[test]
fn facts_that_are_not_signed_as_they_are_are_refused() {
    let exporter = certified();
    let known = namespace(&exporter.certificate);
    let mut given = bundle(&exporter, &[]);
    *given[1].pointer_mut("/spec/external/address").unwrap() = json!("elsewhere.example:30300");
    let changes = plan_import(&known, JOINS, &given);
    let text = refusal(&changes);
    assert!(
        text.starts_with("Node/node-0: spec.external.attestation.signature: found a signature of another key"),
        "{text}"
    );
    assert_eq!(
        changes
            .iter()
            .filter(|change| change.outcome == Outcome::Refused)
            .count(),
        1
    );
}

#[test]
fn an_own_object_is_never_taken_for_somebody_else_s() {
    let exporter = certified();
    let mut known = namespace(&exporter.certificate);
    known.agencies.insert(
        AgencyName::new("agency-a").unwrap(),
        Agency::new("agency-a", known.agencies["agency-b"].spec.clone()),
    );
    known.nodes.insert(
        NodeName::new("node-0").unwrap(),
        Node::new("node-0", known.nodes["node-9"].spec.clone()),
    );
    let given = bundle(&exporter, &[]);
    let changes = plan_import(&known, JOINS, &given[..2]);
    for change in &changes {
        assert_eq!(change.outcome, Outcome::Refused);
        assert!(
            change.refusals[0].contains("spec.external: found public data; accepted:"),
            "{change:?}"
        );
        assert!(change.refusals[0].contains("is your own"), "{change:?}");
    }
}

#[test]
fn import_refuses_own_and_misplaced_objects() {
    let exporter = certified();
    let known = namespace(&exporter.certificate);
    let mut elsewhere = bundle(&exporter, &[])[0].clone();
    elsewhere["metadata"]["namespace"] = json!("theirs");
    let own = json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Agency", "metadata": {"name": "agency-x"}, "spec": {"consortium": "trade"}});
    let consortium = json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Consortium", "metadata": {"name": "trade"},
        "spec": {"chainId": 20260, "registrar": {"managed": {}}}});
    let other = json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Agency", "metadata": {"name": "agency-x"},
        "spec": {"consortium": "barter", "external": exporter_external(&exporter)}});
    for (document, expected) in [
        (elsewhere, "metadata.namespace: found theirs; accepted: none, or ours"),
        (own, "it would become an own agency"),
        (consortium, "accepted: Agency, Node and Group"),
        (other, "spec.consortium: found barter; accepted: trade"),
    ] {
        let changes = plan_import(&known, JOINS, &[document]);
        assert_eq!(changes[0].outcome, Outcome::Refused);
        assert!(
            changes[0].refusals.iter().any(|text| text.contains(expected)),
            "{changes:#?}"
        );
    }
}

fn exporter_external(exporter: &SignedManifests) -> Value {
    bundle(exporter, &[])[0].pointer("/spec/external").unwrap().clone()
}

#[test]
fn another_key_or_nodeid_under_a_known_name_is_refused() {
    let exporter = certified();
    let other = certified();
    let known = imported(namespace(&exporter.certificate), &bundle(&exporter, &[]));
    let changes = plan_import(&known, JOINS, &bundle(&other, &[])[..1]);
    let text = refusal(&changes);
    assert!(text.contains("not signed by a trusted chain certificate"), "{text}");
    let trusting = imported(namespace(&other.certificate), &bundle(&exporter, &[]));
    let changes = plan_import(&trusting, JOINS, &bundle(&other, &[])[..1]);
    let text = refusal(&changes);
    assert!(text.contains("two agencies claim one name"), "{text}");

    let mut given = bundle(&exporter, &[])[1].clone();
    given["metadata"]["name"] = json!("node-7");
    let all = plan_import(&known, JOINS, &[given])[0].refusals.join("\n");
    assert!(all.contains("spec.external.nodeId: found that of Node/node-0"), "{all}");
    let mut given = bundle(&exporter, &[])[1].clone();
    *given.pointer_mut("/spec/external/nodeId").unwrap() = json!("7".repeat(128));
    let all = plan_import(&known, JOINS, &[given])[0].refusals.join("\n");
    assert!(all.contains("a node with a new key needs a new name"), "{all}");
}

#[test]
fn account_and_node_of_another_agency_are_refused() {
    let exporter = certified();
    let mut given = bundle(&exporter, &[]);
    let known = imported(namespace(&exporter.certificate), &given);
    given[0]["metadata"]["name"] = json!("agency-c");
    given[1]["spec"]["agency"] = json!("agency-c");
    let changes = plan_import(&known, JOINS, &given[..2]);
    for (change, words) in changes
        .iter()
        .zip(["which Agency/agency-a has", "agency-c for Node/node-0"])
    {
        let all = change.refusals.join("\n");
        assert!(all.contains(words), "{all}");
    }
}

#[test]
fn a_node_whose_agency_is_unknown_is_refused() {
    let exporter = certified();
    let known = namespace(&exporter.certificate);
    let changes = plan_import(&known, JOINS, &bundle(&exporter, &[])[1..2]);
    assert!(refusal(&changes).starts_with("Node/node-0: spec.agency: found agency-a; accepted: "));
}

#[test]
fn group_needs_membership_or_join_and_never_changes() {
    let exporter = certified();
    let known = namespace(&exporter.certificate);
    let given = bundle(&exporter, &["group-1"]);
    let text = plan_import(&known, JOINS, &given);
    let text = refusal(&text);
    assert!(
        text.starts_with("Group/group-1: spec.genesis: found a group that you have no part in")
            && text.contains("--join group-1"),
        "{text}"
    );
    let joins = ["group-1".to_owned()];
    let changes = plan_import(&known, &joins, &given);
    assert_eq!(changes.last().map(|change| change.outcome), Some(Outcome::Added));

    let mut known = imported(known, &given);
    let group = known.groups.get_mut("group-1").unwrap();
    group.spec.genesis.hash = None;
    let changes = plan_import(&known, JOINS, &given);
    assert_eq!(
        changes.last().map(|change| change.outcome),
        Some(Outcome::Same),
        "a group that is here is this namespace's own"
    );
    let mut other = given.clone();
    other.last_mut().unwrap()["spec"]["genesis"]["gasLimit"] = json!(200_000_000);
    let changes = plan_import(&known, JOINS, &other);
    let text = refusal(&changes);
    assert!(
        text.contains("spec.genesis.gasLimit: found 200000000; accepted: 300000000, as it is known here"),
        "{text}"
    );
    known
        .groups
        .get_mut("group-1")
        .unwrap()
        .status
        .get_or_insert_default()
        .genesis_hash = Some(format!("0x{}", "cd".repeat(32)));
    let changes = plan_import(&known, JOINS, &given);
    assert!(
        refusal(&changes).contains("spec.genesis.hash: found 0xabab"),
        "{changes:?}"
    );
}

#[test]
fn import_refuses_group_with_agreed_changes() {
    let exporter = certified();
    let known = namespace(&exporter.certificate);
    let mut given = bundle(&exporter, &["group-1"]).pop().unwrap();
    given["spec"]["agreed"] = json!({"members": [{"node": "node-0", "role": "Free", "change": 1}]});
    let joins = ["group-1".to_owned()];
    let changes = plan_import(&known, &joins, &[given]);
    assert!(refusal(&changes).starts_with("Group/group-1: spec.agreed: found entries; accepted: none"));
}

#[test]
fn long_list_of_accounts_is_abridged_and_keeps_its_warning() {
    let exporter = certified();
    let mut given = bundle(&exporter, &["group-1"]);
    let well_known = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
    let addresses = (0..999).map(|number| format!("0xc0de{number:036x}"));
    let accounts = addresses
        .chain([well_known.to_owned()])
        .map(|it| json!({"address": it, "balance": "1"}));
    given.last_mut().unwrap()["spec"]["genesis"]["accounts"] = accounts.collect();
    let changes = plan_import(&namespace(&exporter.certificate), &["group-1".to_owned()], &given);
    let group = changes.last().unwrap();
    assert!(group.is_written() && group.fields.len() > 2000);
    let shown = text(std::slice::from_ref(group));
    assert!(shown.lines().count() < 100, "{shown}");
    for words in ["and 1970 more fields", "genesis.sealers", "! warning: ", well_known] {
        assert!(shown.contains(words), "{words}: {shown}");
    }
}

#[test]
fn account_that_has_not_signed_the_agencys_key_is_refused() {
    let mut exporter = certified();
    for agency in exporter.manifests.agencies.values_mut() {
        agency.status.as_mut().unwrap().governance_account = Some(format!("0x{:040}", 7));
    }
    exporter.sign(1);
    let changes = plan_import(&namespace(&exporter.certificate), JOINS, &bundle(&exporter, &[]));
    let all = changes[0].refusals.join("\n");
    assert!(all.contains("governanceProof: found a signature of another"), "{all}");
}
