//! The rollover of a chain certificate disconnects no node (spec/governance.md 4).

mod fixture;
mod rekeyed;

use althing_planner::health::status::{ConditionType, Reason};
use althing_planner::pki::{inspect, trust_hash};
use althing_planner::plan::KeyState;
use jiff::SignedDuration;
use proptest::prelude::*;
use serde_json::json;

use crate::support::{cases, changed, now};
use fixture::{Fixture, chain_key, consortium, fingerprint, provided_key, signs, waits_for};

#[test]
fn a_chain_key_rolls_over_in_two_changes() {
    let mut fixture = Fixture::new();
    fixture.keys(&[1, 2]);
    let plan = fixture.converge();
    let old = fixture.chain(1);
    let new = fixture.chain(2);
    assert_eq!(signs(&plan), fingerprint(&old), "the new one signs when all trust it");
    assert!(
        waits_for(&plan).unwrap().contains("node-0 has not loaded it yet"),
        "{:?}",
        waits_for(&plan)
    );
    assert_eq!(consortium(&plan).details.trusted.len(), 2);
    let plan = fixture.settle();
    assert_eq!((signs(&plan), waits_for(&plan)), (fingerprint(&new).as_str(), None));
    assert!(
        fixture
            .loaded
            .values()
            .all(|it| inspect::verify_issued_by(&it.agency, &new).is_ok())
    );
    fixture.keys(&[2]);
    let plan = fixture.settle();
    assert_eq!(consortium(&plan).details.trusted.len(), 1);
    assert!(fixture.loaded.values().all(|it| it.trusted == [new.clone()]));
    assert!(fixture.edge.keys.contains_key(&chain_key(1)), "keys outlive manifests");
}

#[test]
fn pinned_certificate_signs_until_unpinned() {
    let mut fixture = Fixture::new();
    let old = fingerprint(&fixture.chain(1));
    fixture.spec(|spec| spec.trust = Some(serde_json::from_value(json!({"issuing": old})).unwrap()));
    fixture.keys(&[1, 2]);
    let plan = fixture.settle();
    assert_eq!((signs(&plan), waits_for(&plan)), (old.as_str(), None));
    let both = consortium(&plan).details.trusted.len();
    assert_eq!(both, 2, "every node, and every client, is given both");
    fixture.spec(|spec| spec.trust = Some(serde_json::from_value(json!({})).unwrap()));
    assert_eq!(signs(&fixture.settle()), fingerprint(&fixture.chain(2)));
}

#[test]
fn both_changes_in_one_do_the_same_more_slowly() {
    let mut fixture = Fixture::new();
    fixture.keys(&[2]);
    let plan = fixture.converge();
    assert_eq!(
        consortium(&plan).details.trusted.len(),
        2,
        "the old one is still needed"
    );
    let plan = fixture.settle();
    assert_eq!((consortium(&plan).details.trusted.len(), waits_for(&plan)), (1, None));
    assert_eq!(signs(&plan), fingerprint(&fixture.chain(2)));
}

#[test]
fn missing_report_blocks_each_step() {
    let mut fixture = Fixture::new();
    fixture.agency_e(1);
    fixture.keys(&[1, 2]);
    let plan = fixture.settle();
    let old = fixture.chain(1);
    let new = fixture.chain(2);
    assert!(
        waits_for(&plan)
            .unwrap()
            .contains("node-e of agency-e has not reported its certificates"),
        "{:?}",
        waits_for(&plan)
    );
    let shown = fixture.certify_e(1);
    fixture.set_peer_report_of_e(&[&old], &shown);
    let plan = fixture.settle();
    assert!(
        waits_for(&plan)
            .unwrap()
            .contains("node-e of agency-e trusts another set")
    );
    assert_eq!(signs(&plan), fingerprint(&old));
    fixture.set_peer_report_of_e(&[&old, &new], &shown);
    let plan = fixture.settle();
    assert_eq!((signs(&plan), waits_for(&plan)), (fingerprint(&new).as_str(), None));
    // It has no certificate under the new one yet; then it has, and its node does not show it.
    fixture.keys(&[2]);
    let plan = fixture.settle();
    assert!(
        waits_for(&plan)
            .unwrap()
            .contains("agency-e has no certificate signed by a newer chain certificate")
    );
    fixture.agency_e(2);
    let plan = fixture.settle();
    assert!(
        waits_for(&plan)
            .unwrap()
            .contains("node-e shows an older certificate of agency-e")
    );
    assert_eq!(consortium(&plan).details.trusted.len(), 2);
    let shown = fixture.certify_e(2);
    fixture.set_peer_report_of_e(&[&old, &new], &shown);
    let plan = fixture.settle();
    assert_eq!((consortium(&plan).details.trusted.len(), waits_for(&plan)), (1, None));
}

#[test]
fn registrar_uses_bundle_reports_when_it_has_no_nodes() {
    let mut fixture = Fixture::without_own_nodes();
    fixture.agency_e(1);
    fixture.keys(&[1, 2]);
    let plan = fixture.converge();
    assert!(waits_for(&plan).unwrap().contains("import a newer bundle of agency-e"));
    let old = fixture.chain(1);
    let new = fixture.chain(2);
    let under_old = fixture.certify_e(1);
    fixture.set_bundle_trust_of_e(1, &[&old], &under_old);
    assert_eq!(
        signs(&fixture.converge()),
        fingerprint(&old),
        "its nodes know the old one only"
    );
    fixture.set_bundle_trust_of_e(1, &[&old, &new], &under_old);
    let plan = fixture.converge();
    assert_eq!((signs(&plan), waits_for(&plan)), (fingerprint(&new).as_str(), None));
    fixture.keys(&[2]);
    assert_eq!(
        consortium(&fixture.converge()).details.trusted.len(),
        2,
        "E is under the old one"
    );
    fixture.set_bundle_trust_of_e(2, &[&old, &new], &under_old);
    let waiting = waits_for(&fixture.converge()).unwrap();
    assert!(
        waiting.contains("node-e shows an older certificate of agency-e"),
        "{waiting}"
    );
    let under_new = fixture.certify_e(2);
    fixture.set_bundle_trust_of_e(2, &[&old, &new], &under_new);
    let plan = fixture.converge();
    assert_eq!((consortium(&plan).details.trusted.len(), waits_for(&plan)), (1, None));
    // Now E has it as well, and whatever old bundle is applied, the old certificate does not come back.
    fixture.set_bundle_trust_of_e(2, &[&new], &under_new);
    assert_eq!(consortium(&fixture.converge()).details.trusted.len(), 1);
}

#[test]
fn trust_report_is_ignored_when_agency_did_not_sign_it() {
    let mut fixture = Fixture::without_own_nodes();
    fixture.keys(&[1, 2]);
    fixture.agency_e(1);
    fixture.converge();
    let old = fixture.chain(1);
    let new = fixture.chain(2);
    let shown = fixture.certify_e(1);
    fixture.set_bundle_trust_of_e(1, &[&old], &shown);
    fixture.converge();
    let both = trust_hash([old.as_str(), new.as_str()].into_iter());
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        let agency = namespace.agencies.get_mut("agency-e").unwrap();
        let trust = agency.spec.external.as_mut().unwrap().trust.as_mut().unwrap();
        trust.certificates = both.to_string();
    });
    assert_eq!(signs(&fixture.converge()), fingerprint(&old));
}

#[test]
fn a_waiver_ends_the_waiting_until_its_deadline() {
    let waive = |fixture: &mut Fixture, hours: i64| {
        let until = now() + SignedDuration::from_hours(hours);
        let trust = json!({"waivers": [{"agency": "agency-e", "until": until.to_string()}]});
        fixture.spec(|spec| spec.trust = Some(serde_json::from_value(trust).unwrap()));
    };
    let mut fixture = Fixture::new();
    fixture.agency_e(1);
    fixture.keys(&[1, 2]);
    waive(&mut fixture, -1);
    assert!(waits_for(&fixture.settle()).is_some(), "that one is over");
    waive(&mut fixture, 1);
    let plan = fixture.settle();
    assert_eq!(
        (signs(&plan), waits_for(&plan)),
        (fingerprint(&fixture.chain(2)).as_str(), None)
    );
}

#[test]
fn an_old_chain_certificate_does_not_come_back_once_it_is_out() {
    let mut fixture = Fixture::new();
    fixture.keys(&[1, 2]);
    fixture.settle();
    fixture.keys(&[2]);
    fixture.settle();
    // Somebody's old bundle is applied again.
    fixture.agency_e(1);
    let plan = fixture.settle();
    assert_eq!(
        consortium(&plan).details.trusted,
        [fixture.edge.observed.keys.identities[&chain_key(2)]
            .certificate
            .clone()
            .unwrap()]
    );
}

#[test]
fn a_second_chain_key_is_made_once() {
    let mut fixture = Fixture::new();
    fixture.keys(&[1, 2]);
    fixture.settle();
    fixture.edge.keys.remove(&chain_key(2));
    fixture
        .edge
        .observed
        .keys
        .identities
        .get_mut(&chain_key(2))
        .unwrap()
        .key = KeyState::Missing;
    fixture.keys(&[2]);
    let plan = fixture.edge.plan(&fixture.all, "trade", now());
    assert!(
        plan.steps.iter().all(|step| !step.to_string().contains("make key")),
        "{:#?}",
        plan.steps
    );
    let stalled = consortium(&plan).condition(ConditionType::Stalled).unwrap();
    assert_eq!(stalled.reason, Reason::KeyMissing, "{}", stalled.message);
}

#[test]
fn chain_certificate_renewal_keeps_key_and_does_not_wait() {
    let mut fixture = Fixture::new();
    let before = fixture.chain(1);
    let later = now() + SignedDuration::from_hours(6 * 365 * 24);
    let (_, plan) = fixture.edge.converge(&fixture.all, "trade", later);
    let after = fixture.chain(1);
    assert_ne!(before, after);
    assert_eq!((signs(&plan), waits_for(&plan)), (fingerprint(&after).as_str(), None));
    assert_eq!(
        fixture.edge.observed.keys.identities[&chain_key(1)].key.public(),
        inspect::first(&before).unwrap().key().as_ref()
    );
    fixture.reload_all();
}

#[test]
fn renewal_is_needed_when_a_bought_certificate_nears_its_end() {
    let mut fixture = Fixture::new();
    fixture.provide_first_pair();
    fixture.spec(|spec| {
        let registrar = spec.registrar.as_mut().unwrap();
        (registrar.managed, registrar.secret_name) = (None, Some("bought".to_owned()));
    });
    assert!(!consortium(&fixture.converge()).is(ConditionType::RenewalNeeded));
    let later = now() + SignedDuration::from_hours(9 * 365 * 24);
    let plan = fixture.edge.plan(&fixture.all, "trade", later);
    assert!(consortium(&plan).is(ConditionType::RenewalNeeded));
}

#[test]
fn bought_chain_key_is_replaced_when_all_trust_new_certificate() {
    let mut fixture = Fixture::new();
    // The registrar of this test bought its keys: what the operator made stands in for a pair from a certificate authority.
    let bought = |fixture: &mut Fixture, secret: &str, trust: Option<&str>| {
        fixture.spec(|spec| {
            let registrar = spec.registrar.as_mut().unwrap();
            (registrar.managed, registrar.secret_name) = (None, Some(secret.to_owned()));
            spec.trust = trust.map(|pem| serde_json::from_value(json!({"certificates": [pem]})).unwrap());
        });
    };
    fixture.keys(&[1, 2]);
    fixture.converge();
    fixture.keys(&[1]);
    let old = fixture.chain(1);
    let new = fixture.chain(2);
    let next = fixture.edge.observed.keys.identities.remove(&chain_key(2)).unwrap();
    let next_key = fixture.edge.keys.remove(&chain_key(2)).unwrap();
    fixture.provide_first_pair();
    bought(&mut fixture, "bought-2026", None);
    assert_eq!(waits_for(&fixture.settle()), None);
    // The Secret changes, and the spec does not list the old certificate, which all nodes still use.
    let first = fixture
        .edge
        .observed
        .keys
        .identities
        .insert(provided_key(), next)
        .unwrap();
    let first_key = fixture.edge.keys.insert(provided_key(), next_key).unwrap();
    bought(&mut fixture, "bought-2036", None);
    let plan = fixture.converge();
    let ready = consortium(&plan).condition(ConditionType::Ready).unwrap();
    assert_eq!(ready.reason, Reason::RolloverWaits, "{}", ready.message);
    assert!(
        ready.message.contains("agency-a, agency-b, agency-c, agency-d"),
        "{}",
        ready.message
    );
    fixture.reload_all();
    assert!(
        fixture.loaded.values().all(|it| it.trusted == [old.clone()]),
        "nothing changed"
    );
    // With the old one listed, everybody is given both before the new one signs.
    bought(&mut fixture, "bought-2036", Some(&old));
    let plan = fixture.converge();
    assert_eq!(signs(&plan), fingerprint(&old));
    assert!(waits_for(&plan).unwrap().contains("does not sign yet"));
    let plan = fixture.settle();
    assert_eq!((signs(&plan), waits_for(&plan)), (fingerprint(&new).as_str(), None));
    bought(&mut fixture, "bought-2036", None);
    let plan = fixture.settle();
    assert_eq!(consortium(&plan).details.trusted.len(), 1);
    drop((first, first_key));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(64), failure_persistence: None, ..ProptestConfig::default() })]

    /// Nodes take their files up in any order and as late as they like, and the spec changes whenever it does: `reload` looks at
    /// every pair of nodes after every event.
    #[test]
    fn no_node_ever_refuses_another(
        events in proptest::collection::vec(0_usize..12, 0..60),
        changes in (0_usize..30, 0_usize..60),
    ) {
        let mut fixture = Fixture::new();
        let nodes = fixture.nodes();
        for (at, event) in events.into_iter().enumerate() {
            if at == changes.0 {
                fixture.keys(&[1, 2]);
            }
            if at == changes.0.max(changes.1) {
                fixture.keys(&[2]);
            }
            match nodes.get(event) {
                Some(node) => fixture.reload(node),
                None => drop(fixture.edge.converge(&fixture.all, "trade", now())),
            }
        }
        fixture.keys(&[1, 2]);
        fixture.settle();
        fixture.keys(&[2]);
        let plan = fixture.settle();
        prop_assert_eq!(waits_for(&plan), None);
        prop_assert_eq!(consortium(&plan).details.trusted.len(), 1);
    }
}

#[test]
fn outside_certificate_waits_until_all_trust_its_issuer() {
    // Two chain keys of the operator's stand in for an authority, and a finished rollover for its answers.
    let mut authority = Fixture::new();
    authority.keys(&[1, 2]);
    authority.settle();
    let roots = [authority.chain(1), authority.chain(2)];
    let mut fixture = Fixture::new();
    fixture.all = crate::support::changed(&fixture.all, "trade", |namespace| {
        for (name, agency) in &mut namespace.agencies {
            let identity = althing_planner::plan::Identity::AgencyCa(name.clone());
            agency.spec.certificate = authority.edge.observed.keys.identities[&identity].certificate.clone();
        }
    });
    fixture.spec(|spec| {
        spec.registrar = None;
        spec.trust = serde_json::from_value(json!({"certificates": roots, "issuing": fingerprint(&roots[1])})).unwrap();
    });
    let said = format!("{:?}", fixture.converge().statuses);
    assert!(
        said.contains("not used until all nodes trust that chain certificate: node-0 has not loaded it"),
        "{said}"
    );
    // This fails as soon as one node refuses another.
    fixture.settle();
    assert!(
        fixture
            .loaded
            .values()
            .all(|node| inspect::verify_issued_by(&node.agency, &roots[1]).is_ok())
    );
}
