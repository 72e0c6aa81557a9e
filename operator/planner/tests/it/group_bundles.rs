//! spec/governance.md 3: what an agency says about a group reaches only the agencies that take part in it.

use althing_crds::v1alpha1::Agency;
use althing_planner::exchange::bundle_gossip::{Contents, GroupContents, Record, SignedBundle, manifests_of};
use althing_planner::health::status::{ConditionType, ObjectRef};
use althing_types::{AgencyKeyHash, B256};
use serde_json::{Value, json};

use crate::bundle_gossip::{Home, acquainted, exchange};

const FOUNDED: &str = "2026-01-01T00:00:00Z";

fn audience(home: &mut Home, agency: &str) -> Option<Vec<AgencyKeyHash>> {
    let bundle = home.bundles(agency).into_iter().nth(1)?;
    Some(bundle.audience.iter().map(|it| AgencyKeyHash(it.0)).collect())
}

fn spec<'a>(home: &'a mut Home, kind: &str) -> &'a mut Value {
    &mut home.documents.iter_mut().find(|it| it["kind"] == kind).unwrap()["spec"]
}

#[test]
fn audience_is_the_other_members_with_their_confirmed_keys() {
    let (mut a, b) = acquainted();
    a.put("Agency", "outsider", json!({"consortium": "trade"}));
    a.add_group(FOUNDED);
    let of_b = b.edge.key_hash("b");
    assert_eq!(audience(&mut a, "a"), Some(vec![of_b]));
    assert_eq!(audience(&mut a, "outsider"), None);

    let next = AgencyKeyHash(B256::ZERO.0);
    let confirmed = json!([{"agency": "b", "keyHashes": [of_b.to_string(), next.to_string()]}]);
    spec(&mut a, "Consortium")["confirmedKeys"] = confirmed;
    assert_eq!(audience(&mut a, "a"), Some(vec![next, of_b]));
    spec(&mut a, "Consortium")["revocations"] = json!({"sequence": 1, "keyHashes": [of_b.to_string()]});
    assert_eq!(audience(&mut a, "a"), Some(vec![next]));
}

#[test]
fn founder_that_has_left_the_chain_hears_no_more() {
    let (mut a, _) = acquainted();
    a.add_group(FOUNDED);
    assert!(audience(&mut a, "a").is_some());
    let remaining = a.status("Node/a-0").details.node_id.unwrap();
    let mut statuses = a.edge.observed.records.statuses.iter_mut();
    let group = statuses.find(|it| matches!(it.object, ObjectRef::Group(_))).unwrap();
    group.details.sealers = vec![remaining];
    assert_eq!(audience(&mut a, "a"), None);
}

#[test]
fn group_bundle_is_stored_only_while_its_group_has_a_manifest() {
    let (mut a, mut b) = acquainted();
    b.add_group(FOUNDED);
    a.hear_all(b.bundles("b"));
    assert_eq!(a.bundles("b").len(), 1);
    a.add_group(FOUNDED);
    assert!(a.status("Group/shared").is(ConditionType::Ready));
    assert_eq!(a.bundles("b"), b.bundles("b"));
    a.documents.retain(|it| it["kind"] != "Group");
    assert_eq!(a.bundles("b").len(), 1);
}

#[test]
fn request_of_an_agency_without_a_manifest_can_be_read() {
    let (mut a, mut b) = acquainted();
    let committee = json!({"seats": [{"agency": "a", "weight": 1}]});
    let genesis = json!({"timestamp": FOUNDED, "sealers": ["a-0"], "committee": committee});
    let mut group = json!({"consortium": "trade", "groupId": 2, "genesis": genesis});
    a.put("Group", "shared", group.clone());
    a.documents.retain(|it| it["spec"]["external"].is_null());
    a.edge.observed.records.bundles.clear();
    group["agreed"] = json!({"committee": [{"agency": "b", "weight": 1, "change": 1}]});
    b.put("Group", "shared", group);
    a.hear_all(b.bundles("b"));
    let text = manifests_of(&a.edge.observed.records.bundles["b"]).unwrap();
    let agency = serde_yaml::from_multiple::<Value>(&text).unwrap().remove(0);
    let external = serde_json::from_value::<Agency>(agency).unwrap().spec.external.unwrap();
    assert_eq!(external.genesis[0].group, "shared");
    assert_eq!(external.requests[0].seat.unwrap().weight, 1);
}

#[test]
fn public_bundle_that_names_a_group_is_refused() {
    let (mut a, mut b) = acquainted();
    b.add_group(FOUNDED);
    let bundles = b.bundles("b");
    let mut contents: Contents = serde_json::from_str(&bundles[0].body).unwrap();
    let of_group: GroupContents = serde_json::from_str(&bundles[1].body).unwrap();
    contents.public_data.genesis.extend(of_group.genesis);
    let bundle = SignedBundle {
        body: serde_json::to_string(&contents).unwrap(),
        sequence: 99,
        ..bundles[0].clone()
    };
    a.hear(b.signed("b", bundle));
    let status = a.status("Agency/b");
    assert!(status.notes().unwrap().contains("has data about groups"), "{status:?}");
}

#[test]
fn restored_agency_continues_above_the_numbers_of_its_group_bundles() {
    let (mut a, mut b) = acquainted();
    for home in [&mut a, &mut b] {
        home.add_joined_group(&[], &json!({}));
    }
    exchange(&mut a, &mut b);
    let backup = a.edge.observed.clone();
    for sealer in ["a-0", "b-0", "a-0"] {
        a.reach("a-0", 100, sealer);
        exchange(&mut a, &mut b);
    }
    a.edge.observed = backup;
    a.reach("a-0", 50, "b-0");
    a.hear_all(b.bundles("a"));
    b.hear_all(a.bundles("a"));
    assert_eq!(b.bundles("a"), a.bundles("a"));
    let trusted = b.edge.observed.folders.checkpoints.values().next().unwrap();
    assert_eq!(trusted.checkpoint.as_ref().unwrap().height, 50);
}

#[test]
fn record_keeps_only_the_group_bundles_that_a_node_would_hold() {
    let (mut a, mut b) = acquainted();
    b.add_group(FOUNDED);
    let model = b.bundles("b").remove(1);
    let mut all = vec![];
    for number in 1..=4_u32 {
        let name = format!("group-{number}");
        let genesis = json!({"timestamp": FOUNDED, "sealers": ["a-0"]});
        a.put(
            "Group",
            &name,
            json!({"consortium": "trade", "groupId": number, "genesis": genesis}),
        );
        let bundle = SignedBundle {
            certificate: model.certificate.clone() + &"\n".repeat(60_000),
            audience: vec![B256::ZERO; 1000],
            sequence: number.into(),
            group: Some(number),
            body: format!(r#"{{"consortium":"trade","agency":"b","group":"{name}"}}"#),
            ..model.clone()
        };
        all.push(b.signed("b", bundle));
    }
    a.hear_all(all);
    let record = Record::read(&a.edge.observed.records.bundles["b"]).unwrap();
    assert_eq!(Vec::from_iter(record.groups.values().map(|it| it.sequence)), [3, 4]);
}

#[test]
fn group_bundle_has_the_specified_signed_bytes() {
    let bundle = SignedBundle {
        certificate: "pem".to_owned(),
        sequence: 5,
        group: Some(258),
        audience: vec![B256::repeat_byte(3)],
        body: "body".to_owned(),
        signature: [0; 64].into(),
    };
    let parts: [&[u8]; 4] = [
        b"althing/group-bundle/v1\0\0\0\0\0\0\0\x05\0\0\x01\x02",
        b"\0\0\0\0\0\0\0\x01",
        &[3; 32],
        b"\0\0\0\0\0\0\0\x03pembody",
    ];
    assert_eq!(bundle.signed(), parts.concat());
}
