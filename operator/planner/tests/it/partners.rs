//! spec/governance.md 3: a partner's data can harm only that partner.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::PublicDataSource;
use althing_planner::exchange::attestation::Statement;
use althing_planner::exchange::bundle_gossip::{
    BUNDLE_BYTES_MAX, Contents, Exchange, Received, SignedBundle, manifests_of,
};
use althing_planner::health::status::{ConditionType, ObjectStatus, Reason};
use althing_planner::plan::{File, Identity, NamespacePlan};
use althing_types::B256;
use serde_json::{Value, json};

use crate::bundle_gossip::{Home, acquainted, exchange};
use crate::mutations::mutations;
use crate::support::{namespace_of, node};

/// Returns B's public bundle with higher sequence numbers, after `change` has edited its Agency's data.
fn edited(b: &mut Home, change: impl FnOnce(&mut Contents)) -> SignedBundle {
    let mut bundle = b.bundle("b");
    let mut contents: Contents = serde_json::from_str(&bundle.body).unwrap();
    change(&mut contents);
    let statement = Statement::agency("b", "trade", &contents.public_data);
    contents.public_data.attestation = Some(b.edge.numbered("b", &statement, 50));
    bundle.body = serde_json::to_string(&contents).unwrap();
    bundle.sequence = 50;
    b.signed("b", bundle)
}

#[test]
fn text_after_a_signing_request_is_refused_and_its_sender_named() {
    let (mut a, mut b) = acquainted();
    exchange(&mut a, &mut b);
    let stored = a.bundles("b");
    a.hear(edited(&mut b, |it| {
        let request = it.public_data.certificate_signing_request.as_mut().unwrap();
        request.push_str("PRIVATE KEY\n");
    }));
    assert_eq!(a.bundles("b"), stored);
    let status = a.status("Agency/b");
    let note = status.notes().unwrap();
    assert!(note.starts_with("a bundle from b is refused"), "{note}");
    assert!(
        note.contains("certificateSigningRequest") && !note.contains("PRIVATE"),
        "{note}"
    );
}

#[test]
fn partner_whose_certificate_expires_waits_and_is_named() {
    let (mut a, mut b) = acquainted();
    b.hear(a.bundle("a"));
    let expiry = b.status("Agency/a").details.certificate_not_after.unwrap();
    b.now = expiry + jiff::SignedDuration::from_secs(1);
    let status = b.status("Agency/a");
    assert!(!status.is(ConditionType::Stalled), "{status:?}");
    let waiting = status.condition(ConditionType::Reconciling).unwrap();
    assert_eq!(waiting.reason, Reason::PartnerDataRefused);
    assert!(
        waiting.message.starts_with("the data from a cannot be used"),
        "{waiting:?}"
    );
}

#[test]
fn gossiped_data_that_is_refused_later_stalls_nothing() {
    let (mut a, mut b) = acquainted();
    b.move_to("second:1");
    exchange(&mut a, &mut b);
    let mut statuses = a.edge.observed.records.statuses.iter_mut();
    let of_b = statuses.find(|it| it.object.to_string() == "Agency/b").unwrap();
    of_b.details.node_sequences.insert("b-0".to_owned(), 99);
    let status = a.status("Node/b-0");
    assert_eq!(status.details.source, Some(PublicDataSource::Peers));
    assert_eq!(
        status.condition(ConditionType::Ready).unwrap().reason,
        Reason::PartnerDataRefused
    );
    assert!(!status.is(ConditionType::Stalled), "{status:?}");
}

/// Polls a model of the node a-0, which holds `held` and refuses every bundle that it is given. Returns what the operator
/// has received, and the bundles that it has handed over.
fn poll(a: &Home, held: &[SignedBundle], before: &Received) -> (Received, Vec<SignedBundle>) {
    let manifests = namespace_of(&a.manifests(), "default");
    let exchange = Exchange::new(&manifests, &a.edge.observed.records.bundles, before).unwrap();
    let mut dialogue = exchange.with(&node("a-0"));
    let mut offered = vec![];
    while let Some(request) = dialogue.next_request() {
        let (known, given): (BTreeSet<B256>, Vec<SignedBundle>) =
            serde_json::from_value(request["params"].clone()).unwrap();
        assert!(given.iter().map(SignedBundle::bytes).sum::<usize>() <= 2 * BUNDLE_BYTES_MAX);
        offered.extend(given);
        let mut bytes = 0;
        let unknown = held.iter().filter(|it| !known.contains(&it.digest()));
        let fitting: Vec<_> = unknown
            .take_while(|it| {
                let has_room = bytes < BUNDLE_BYTES_MAX;
                bytes += it.bytes();
                has_room
            })
            .collect();
        let digests: Vec<_> = held.iter().map(SignedBundle::digest).collect();
        let answer = json!({"result": {"held": digests, "bundles": fitting}});
        dialogue.record(serde_json::from_value(answer).unwrap());
    }
    (exchange.received(), offered)
}

/// Returns a bundle of the largest size that B has signed, and that no operator accepts.
fn largest(b: &mut Home, group: Option<u32>, sequence: u64) -> SignedBundle {
    let mut bundle = SignedBundle {
        group,
        sequence,
        ..b.bundle("b")
    };
    bundle.body += &" ".repeat(BUNDLE_BYTES_MAX - bundle.bytes());
    b.signed("b", bundle)
}

#[test]
fn refused_bundle_of_the_largest_size_hides_no_later_one() {
    let (mut a, mut b) = acquainted();
    for home in [&mut a, &mut b] {
        home.add_group("2026-01-01T00:00:00Z");
    }
    a.settle();
    let held = [
        largest(&mut b, None, 50),
        largest(&mut b, Some(9), 50),
        b.bundles("b").remove(1),
    ];
    a.edge.observed.answers.received = poll(&a, &held, &Received::new()).0;
    assert!(a.status("Group/shared").is(ConditionType::Ready));
}

#[test]
fn one_signer_fills_only_its_own_share_of_the_memory() {
    let (mut a, mut b) = acquainted();
    let backup = a.edge.observed.clone();
    a.put("Node", "a-1", json!({"agency": "a"}));
    let other = a.bundle("a");
    a.edge.observed = backup;
    let flood = [None, None, Some(1), Some(2), Some(3)].into_iter().zip(50..);
    let mut held: Vec<_> = flood
        .map(|(group, sequence)| largest(&mut b, group, sequence))
        .collect();
    let forged = SignedBundle {
        sequence: 999,
        ..other.clone()
    };
    held.extend([forged, other]);
    let (received, _) = poll(&a, &held, &Received::new());
    let kept = BTreeSet::from([1, 3, 4, 6].map(|it| held[it].digest()));
    assert_eq!(BTreeSet::from_iter(received.keys().copied()), kept);
    assert_eq!(
        poll(&a, &held[6..], &received).0.len(),
        1,
        "what no node holds is forgotten"
    );
}

#[test]
fn bundles_that_a_node_refuses_keep_no_other_from_it() {
    let (mut a, mut b) = acquainted();
    let mut stored = a.bundles("a");
    for (name, sequence) in ["x", "y", "z"].into_iter().zip(50..) {
        let bundle = largest(&mut b, None, sequence);
        let record = json!({"consortium": "trade", "bundle": bundle}).to_string();
        a.edge
            .observed
            .records
            .bundles
            .insert(name.to_owned().try_into().unwrap(), record);
        stored.push(bundle);
    }
    assert_eq!(poll(&a, &[], &Received::new()).1, stored);
}

/// Returns A and B with a running group, in which B has signed a checkpoint and requests.
fn members() -> (Home, Home) {
    let (mut a, mut b) = acquainted();
    let committee = json!({"seats": [{"agency": "a", "weight": 1}]});
    let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": ["a-0", "b-0"], "committee": committee});
    let mut group = json!({"consortium": "trade", "groupId": 2, "genesis": genesis});
    a.put("Group", "shared", group.clone());
    group["agreed"] = json!({
        "members": [{"node": "b-0", "role": "Observer", "change": 1}],
        "committee": [{"agency": "b", "weight": 1, "change": 1}],
    });
    b.put("Group", "shared", group);
    exchange(&mut a, &mut b);
    for (home, node) in [(&mut a, "a-0"), (&mut b, "b-0")] {
        home.reach(node, 100, "a-0");
        let plan = home.settle();
        home.edge.report_certificates(&plan);
    }
    exchange(&mut a, &mut b);
    exchange(&mut a, &mut b);
    (a, b)
}

/// Returns what must not depend on a partner's bundles: the state of the local objects, the processes, and all files but
/// the list of peers.
fn own_part(plan: &NamespacePlan, partner: &str) -> Value {
    let is_own = |it: &&ObjectStatus| !it.object.name().starts_with(partner);
    let states = plan.statuses.iter().filter(is_own).map(|it| {
        let state = [ConditionType::Ready, ConditionType::Reconciling].map(|kind| it.is(kind));
        (
            it.object.to_string(),
            state,
            &it.details.certificate,
            it.details.node_id,
        )
    });
    let files: Vec<&File> = plan
        .desired
        .files
        .iter()
        .filter(|it| it.at.path != "nodes.json")
        .collect();
    json!([Vec::from_iter(states), plan.desired.processes, files])
}

/// Gives `victim` each mutation of the bundles of `hostile` in turn, and checks its plans and what it has stored.
fn withstands_all_mutations((victim, own): (&mut Home, &str), (hostile, name): (&mut Home, &str)) {
    let genuine = hostile.bundles(name);
    let key = &hostile.edge.keys[&Identity::AgencyCa(name.to_owned().try_into().unwrap())];
    let pairs = genuine.iter().zip(victim.bundles(own));
    let all: Vec<_> = pairs
        .flat_map(|(bundle, theirs)| mutations(bundle, key, &theirs))
        .collect();
    let expected = own_part(&victim.settle(), name);
    let before = victim.edge.observed.clone();
    let manifests = victim.manifests();
    let mut stored = 0;
    for (what, bundle) in &all {
        victim.edge.observed = before.clone();
        victim.edge.observed.answers.received = [(bundle.digest(), bundle.clone().into())].into();
        let mut plan = victim.edge.converge(&manifests, "default", victim.now).1;
        if victim.edge.observed.records.bundles != before.records.bundles {
            stored += 1;
            plan = victim.edge.converge(&manifests, "default", victim.now).1;
            let record = &victim.edge.observed.records.bundles[name];
            // The commands refuse a whole file that has these words.
            assert!(!manifests_of(record).unwrap().contains("PRIVATE KEY"), "{what}");
            let mut file = Home::new(0);
            file.import(record);
            assert_eq!(victim.import_refusal(&file), None, "{what}");
        }
        for status in &plan.statuses {
            let ready = status.condition(ConditionType::Ready).unwrap();
            let is_refused = status.is(ConditionType::Stalled) || ready.reason == Reason::PartnerDataRefused;
            assert!(!is_refused && ready.message.len() < 1000, "{what}: {status:?}");
        }
        assert_eq!(own_part(&plan, name), expected, "{what}");
    }
    assert!(stored >= 20 && all.len() >= stored + 100, "{stored} of {}", all.len());
}

#[test]
fn no_mutation_of_a_members_bundles_harms_the_registrar() {
    let (mut a, mut b) = members();
    withstands_all_mutations((&mut a, "a"), (&mut b, "b"));
}

#[test]
fn no_mutation_of_the_registrars_bundles_harms_a_member() {
    let (mut a, mut b) = members();
    withstands_all_mutations((&mut b, "b"), (&mut a, "a"));
}
