//! spec/manifests.md 3 and 11: whose genesis hashes and checkpoints count, and a Group with `spec.invitation`.

use althing_planner::health::status::ConditionType;
use serde_json::{Value, json};

use crate::bundle_gossip::{Home, acquainted, exchange};

const FOUNDED: &str = "2026-01-01T00:00:00Z";

fn group(home: &mut Home) -> &mut Value {
    &mut home.documents.iter_mut().find(|it| it["kind"] == "Group").unwrap()["spec"]
}

/// Returns A, which has founded a group and reached block 100, and B, which has been invited to it at block 50.
fn invited() -> (Home, Home) {
    let (mut a, mut b) = acquainted();
    a.add_joined_group(&[], &json!({}));
    b.add_joined_group(&[], &json!({}));
    let mut file = a.reach("a-0", 100, "a-0");
    file.checkpoint.as_mut().unwrap().height = 50;
    let document = &a.edge.observed.groups.genesis["shared"];
    let spec = group(&mut b);
    spec["genesis"]["hash"] = json!(file.genesis);
    spec["invitation"] = json!({"genesis": document, "checkpoint": file.render(), "members": ["a"]});
    (a, b)
}

#[test]
fn invited_agency_needs_no_founding_node_and_prefers_the_confirmed_checkpoint() {
    let (mut a, mut b) = invited();
    b.documents.retain(|it| it["metadata"]["name"] != "a-0");
    b.hear_all(a.bundles("a"));
    assert_eq!(b.edge.observed.groups.genesis, a.edge.observed.groups.genesis);
    assert_eq!(b.trusted_height(), Some(50));
    assert_eq!(b.bundles("b").len(), 2, "its request goes to the invitation's members");
}

#[test]
fn former_newcomer_that_lost_its_files_takes_the_members_checkpoint() {
    let (mut a, mut b) = invited();
    b.hear_all(a.bundles("a"));
    let mut statuses = b.edge.observed.records.statuses.iter_mut();
    let status = statuses.find(|it| it.object.to_string() == "Group/shared").unwrap();
    status.details.protocol_version = Some(1);
    assert_eq!(b.trusted_height(), Some(100));
}

#[test]
fn invitation_with_another_document_than_the_pinned_one_is_refused() {
    let (_, mut b) = invited();
    group(&mut b)["genesis"]["hash"] = json!(format!("0x{}", "ab".repeat(32)));
    let status = b.status("Group/shared");
    let stalled = status.condition(ConditionType::Stalled).unwrap();
    assert!(stalled.message.starts_with("spec.invitation.genesis"), "{status:?}");
    assert!(b.edge.observed.groups.genesis.is_empty());
}

#[test]
fn no_founders_claim_counts_against_a_pinned_hash() {
    let (mut a, mut b) = acquainted();
    a.add_group(FOUNDED);
    b.add_group("2026-01-02T00:00:00Z");
    b.settle();
    let hash = a.status("Group/shared").details.genesis_hash;
    group(&mut a)["genesis"]["hash"] = json!(hash);
    // The claim must be known before A's node has the group.
    let record = b.edge.observed.records.bundles["b"].clone();
    a.edge
        .observed
        .records
        .bundles
        .insert("b".to_owned().try_into().unwrap(), record);
    let status = a.status("Group/shared");
    assert!(status.is(ConditionType::Ready), "{status:?}");
    assert!(!format!("{status:?}").contains("signed 0x"), "{status:?}");
}

#[test]
fn checkpoint_of_an_agency_outside_the_group_does_not_count() {
    let (mut a, mut b) = acquainted();
    a.add_joined_group(&[], &json!({}));
    b.add_joined_group(&[], &json!({}));
    let agreed = group(&mut a)["agreed"].take();
    group(&mut a)["agreed"] = json!({});
    b.reach("b-0", 999, "b-0");
    exchange(&mut a, &mut b);
    assert_eq!(a.trusted_height(), None);
    group(&mut a)["agreed"] = agreed;
    assert_eq!(a.trusted_height(), Some(999));
}
