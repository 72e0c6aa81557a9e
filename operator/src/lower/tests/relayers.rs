//! The relayers of links.

use althing_planner::plan::UserSecret;
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::diff::writes;
use crate::lower::mounts_secret;
use crate::testing::{Fixture, applied};

const RELAYER: &str = "group-1-9-relay";

fn declare(fixture: &mut Fixture, relayers: Value) {
    let group = fixture.manifests.groups.get_mut("group-1").unwrap();
    group.spec.local.get_or_insert_default().relayers = serde_json::from_value(relayers).unwrap();
    fixture.converge();
}

#[test]
fn relayer_gets_no_agency_credential_for_its_peer_and_goes_with_its_entry() {
    let mut fixture = Fixture::four_agencies();
    declare(
        &mut fixture,
        json!([{"chainId": 9, "agency": "agency-a", "endpointsSecretName": "peer"}]),
    );
    let children = fixture.children();
    let set = children
        .iter()
        .find(|it| it.at() == (ChildKind::StatefulSet, RELAYER))
        .unwrap();
    assert!(mounts_secret(&set.body, &UserSecret::peer_endpoints("peer")));
    let sources = set
        .body
        .pointer("/spec/template/spec/volumes/0/projected/sources")
        .unwrap();
    let of_peer = sources
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it.to_string().contains("\"peer/"));
    let names: Vec<_> = of_peer.map(|it| it["secret"]["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["agency-a.relayer-key", "agency-a.sm-relayer-key", "peer"]);

    let live = applied(&children);
    declare(&mut fixture, json!([]));
    let deleted = writes(&fixture.children(), &live).delete;
    assert_eq!(Vec::from_iter(deleted.iter().map(|it| &*it.name)), [RELAYER; 4]);
}
