//! spec/governance.md 3: offers to open a private group, which travel in group bundles.

use althing_crds::v1alpha1::{OfferFounder, OfferTerms, ReceivedOffer};
use althing_planner::exchange::bundle_gossip::{GroupContents, SignedBundle};
use althing_planner::exchange::offer::{self, LIFETIME, OFFERS_MAX};
use althing_planner::health::status::{ConditionType, Reason};
use althing_types::B256;
use jiff::SignedDuration;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};

use crate::bundle_gossip::{Home, acquainted, exchange};
use crate::support::now;

fn founder(agency: &str, sealers: &[&str]) -> OfferFounder {
    OfferFounder {
        agency: agency.to_owned(),
        sealers: sealers.iter().map(|&it| it.to_owned()).collect(),
    }
}

fn terms(group: &str, group_id: i32) -> OfferTerms {
    OfferTerms {
        group: group.to_owned(),
        group_id,
        timestamp: Time(now()),
        founders: vec![founder("a", &["a-0"]), founder("b", &["b-0"])],
    }
}

/// Declares the Group of `terms`, as opening it and accepting it do.
fn declare(home: &mut Home, terms: &OfferTerms) {
    let mut spec = offer::spec("trade", terms);
    spec["local"] = json!({"offer": true});
    home.put("Group", &terms.group, spec);
}

fn delete(home: &mut Home, group: &str) {
    home.documents.retain(|it| it["metadata"]["name"] != group);
}

fn spec<'a>(home: &'a mut Home, name: &str) -> &'a mut Value {
    let mut documents = home.documents.iter_mut();
    &mut documents.find(|it| it["metadata"]["name"] == name).unwrap()["spec"]
}

/// Returns the offers of B that A lists.
fn offers(a: &mut Home) -> Vec<ReceivedOffer> {
    a.status("Agency/b").details.offers
}

/// Returns A and B after B has offered the group `deal`, which A has not heard of yet.
fn offered() -> (Home, Home) {
    let (a, mut b) = acquainted();
    declare(&mut b, &terms("deal", 700));
    (a, b)
}

/// Returns B's bundle with its offer, changed and signed again.
fn forged(b: &mut Home, change: impl FnOnce(&mut GroupContents, &mut SignedBundle)) -> SignedBundle {
    let mut bundle = b.bundles("b").remove(1);
    let mut contents = serde_json::from_str(&bundle.body).unwrap();
    change(&mut contents, &mut bundle);
    bundle.body = serde_json::to_string(&contents).unwrap();
    b.signed("b", bundle)
}

#[test]
fn offer_is_listed_without_a_manifest_and_the_group_starts_when_it_is_accepted() {
    let (mut a, mut b) = offered();
    exchange(&mut a, &mut b);
    // The stored offer is enough, after the nodes have forgotten it.
    a.hear_all(vec![]);
    let [found] = offers(&mut a).try_into().unwrap();
    assert_eq!((&found.terms, &found.obstacle), (&terms("deal", 700), &None));
    assert_eq!(a.status("Agency/b").unhealthy_conditions(true), []);
    assert!(a.settle().desired.processes.iter().all(|it| it.groups.is_empty()));

    declare(&mut a, &found.terms);
    let accepted = a.status("Group/deal");
    assert!(accepted.is(ConditionType::Ready), "{accepted:?}");
    assert_eq!(accepted.details.genesis_hash.unwrap().to_string(), found.genesis_hash);
    assert_eq!(offers(&mut a), []);
    exchange(&mut a, &mut b);
    assert!(b.status("Group/deal").is(ConditionType::Ready));
    assert!(!b.bundles("b")[1].body.contains("founders"), "the offer has ended");
}

#[test]
fn offer_that_waits_gives_no_node_the_group() {
    let (_, mut b) = offered();
    let status = b.status("Group/deal");
    let reason = status.condition(ConditionType::Ready).unwrap().reason;
    assert_eq!(reason, Reason::GenesisUnconfirmed);
    let plan = b.settle();
    assert!(plan.desired.processes.iter().all(|it| it.groups.is_empty()));
    assert!(plan.desired.files.iter().all(|it| !it.at.path.contains("700")));
}

#[test]
fn stopped_node_starts_without_waiting_for_a_new_offer() {
    let (_, mut b) = offered();
    b.settle();
    b.edge.observed.nodes.processes.clear();
    let mut all = b.manifests();
    for group in all.namespaces.values_mut().flat_map(|it| it.groups.values_mut()) {
        group.metadata.creation_timestamp = Some(Time(now()));
    }
    let (steps, _) = b.edge.converge(&all, "default", now());
    assert!(steps.iter().any(|it| it == "start b-0"), "{steps:?}");
    assert_eq!(b.status("Node/b-0").notes(), None);
}

#[test]
fn offer_is_addressed_only_to_the_other_founders() {
    let (mut a, b) = acquainted();
    a.put("Agency", "outsider", json!({"consortium": "trade"}));
    declare(&mut a, &terms("deal", 700));
    let [public, of_group] = a.bundles("a").try_into().unwrap();
    assert_eq!(of_group.audience, [B256::new(b.edge.key_hash("b").0)]);
    assert!(of_group.body.contains("founders") && !public.body.contains("deal"));
    assert_eq!(a.bundles("outsider").len(), 1);
}

#[test]
fn offer_to_other_agencies_is_not_stored() {
    let (mut a, mut b) = offered();
    a.hear(forged(&mut b, |contents, _| {
        contents.offer.as_mut().unwrap().founders = vec![founder("b", &["b-0"]), founder("c", &["c-0"])];
    }));
    assert_eq!(a.bundles("b").iter().find(|it| it.group.is_some()), None);
}

#[test]
fn group_is_offered_only_if_its_manifest_says_so_and_has_nothing_but_the_terms() {
    let (mut a, mut b) = offered();
    exchange(&mut a, &mut b);
    spec(&mut b, "deal")["local"] = json!({});
    exchange(&mut a, &mut b);
    assert_eq!(offers(&mut a), []);

    let (mut a, mut b) = offered();
    spec(&mut b, "deal")["genesis"]["permissions"]["read"] = json!(["everybody"]);
    exchange(&mut a, &mut b);
    assert_eq!(offers(&mut a), []);
    assert!(b.status("Agency/b").notes().unwrap().contains("cannot be offered"));
}

#[test]
fn deleting_the_group_withdraws_the_offer_with_its_signature() {
    let (mut a, mut b) = offered();
    exchange(&mut a, &mut b);
    delete(&mut b, "deal");
    exchange(&mut a, &mut b);
    assert_eq!(offers(&mut a), []);
    declare(&mut a, &terms("deal", 700));
    assert!(!a.status("Group/deal").is(ConditionType::Ready));
}

#[test]
fn withdrawal_does_not_displace_a_new_offer_with_the_same_name() {
    let (mut a, mut b) = offered();
    exchange(&mut a, &mut b);
    b.edge.observed.groups.genesis.clear();
    b.edge.observed.records.accepted.clear();
    declare(&mut b, &terms("deal", 701));
    exchange(&mut a, &mut b);
    let [found] = offers(&mut a).try_into().unwrap();
    assert_eq!(found.terms.group_id, 701);
    declare(&mut a, &found.terms);
    assert!(a.status("Group/deal").is(ConditionType::Ready));
}

#[test]
fn offer_is_listed_only_between_its_time_and_its_expiry() {
    let (mut a, mut b) = offered();
    exchange(&mut a, &mut b);
    let minute = SignedDuration::from_mins(1);
    for (time, count) in [(LIFETIME - minute, 1), (LIFETIME, 0)] {
        a.now = now() + time;
        assert_eq!(offers(&mut a).len(), count, "{time:?}");
    }
    a.now = now();
    a.hear(forged(&mut b, |contents, bundle| {
        contents.offer.as_mut().unwrap().timestamp = Time(now() + minute * 2);
        bundle.sequence += 1;
    }));
    assert_eq!(offers(&mut a), []);
}

#[test]
fn offer_of_an_unknown_or_revoked_agency_is_not_listed() {
    let (mut a, mut b) = offered();
    exchange(&mut a, &mut b);
    let key = b.edge.key_hash("b").to_string();
    spec(&mut a, "trade")["revocations"] = json!({"sequence": 1, "keyHashes": [key]});
    assert_eq!(offers(&mut a), []);

    let (mut a, mut b) = offered();
    a.documents.retain(|it| it["spec"]["external"].is_null());
    a.hear_all(b.bundles("b"));
    assert_eq!(a.bundles("b").len(), 1);
}

#[test]
fn malformed_offer_is_refused_with_the_reason() {
    type Change = fn(&mut OfferTerms);
    let changes: [(Change, &str); 8] = [
        (|it| it.founders.reverse(), "sorted"),
        (|it| it.founders[1].sealers = vec!["a-0".to_owned()], "distinct"),
        (|it| it.founders[0].sealers = vec!["\u{1b}[2J".to_owned()], "valid"),
        (|it| it.founders[0].sealers.clear(), "at least one sealer"),
        (|it| it.founders[1].agency = "c".to_owned(), "not among the founders"),
        (|it| it.group = "other".to_owned(), "the same group"),
        (|it| it.group_id = 1, "the same group"),
        (|it| it.founders[0].sealers = vec!["a".repeat(20_000)], "bytes"),
    ];
    let (mut a, mut b) = offered();
    for (change, words) in changes {
        a.hear(forged(&mut b, |contents, _| change(contents.offer.as_mut().unwrap())));
        let status = a.status("Agency/b");
        assert!(status.notes().unwrap().contains(words), "{words}: {status:?}");
        assert_eq!(status.details.offers, []);
    }
}

#[test]
fn offer_with_any_further_field_is_refused() {
    let (mut a, mut b) = offered();
    let mut bundle = b.bundles("b").remove(1);
    bundle.body = bundle.body.replace(r#""groupId""#, r#""accounts":[],"groupId""#);
    a.hear(b.signed("b", bundle));
    let status = a.status("Agency/b");
    assert!(status.notes().unwrap().contains("cannot be read"), "{status:?}");
    assert_eq!(status.details.offers, []);
}

#[test]
fn offer_whose_names_or_keys_differ_here_cannot_be_accepted() {
    type Change = fn(&mut OfferTerms);
    let changes: [(Change, &str); 4] = [
        (|it| it.timestamp.0 -= SignedDuration::from_secs(1), "another genesis"),
        (|it| it.founders[1].sealers.push("b-1".to_owned()), "sealer b-1"),
        (|it| it.founders.push(founder("c", &["c-0"])), "founder c"),
        (
            |it| it.founders = vec![founder("a", &["b-0"]), founder("b", &["a-0"])],
            "belongs to b",
        ),
    ];
    for (change, words) in changes {
        let (mut a, mut b) = offered();
        a.hear(forged(&mut b, |contents, _| change(contents.offer.as_mut().unwrap())));
        let obstacle = offers(&mut a).remove(0).obstacle.unwrap();
        assert!(obstacle.contains(words), "{words}: {obstacle}");
    }
}

#[test]
fn offer_neither_displaces_nor_disturbs_a_group_with_its_name_or_number() {
    for (name, number, words) in [("deal", 9, "named deal"), ("own", 700, "the number 700")] {
        let (mut a, mut b) = offered();
        let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": ["a-0"]});
        let own = json!({"consortium": "trade", "groupId": number, "genesis": genesis});
        a.put("Group", name, own);
        let before = a.status(&format!("Group/{name}"));
        exchange(&mut a, &mut b);
        let obstacle = offers(&mut a).remove(0).obstacle.unwrap();
        assert!(obstacle.contains(words), "{obstacle}");
        assert_eq!(a.status(&format!("Group/{name}")), before);
    }
}

#[test]
fn only_the_newest_offers_of_an_agency_are_kept() {
    let (mut a, mut b) = acquainted();
    let numbers = 1..=i32::try_from(OFFERS_MAX).unwrap() + 2;
    for number in numbers.clone() {
        declare(&mut b, &terms(&format!("deal-{number}"), number));
        b.settle();
    }
    exchange(&mut a, &mut b);
    let kept: Vec<_> = offers(&mut a).iter().map(|it| it.terms.group_id).collect();
    assert_eq!(kept, Vec::from_iter(numbers.skip(2)));
}

#[test]
fn id_changes_with_every_term_and_with_the_keys() {
    let base = terms("deal", 700);
    let mut other_sealer = base.clone();
    other_sealer.founders[0].sealers[0] = "a-1".to_owned();
    let id = offer::id(&base, B256::ZERO);
    for other in [terms("other", 700), terms("deal", 701), other_sealer] {
        assert_ne!(offer::id(&other, B256::ZERO), id, "{other:?}");
    }
    assert_ne!(offer::id(&base, B256::repeat_byte(1)), id);
}
