//! Which keys the planner orders from an HSM, and when it lets the token generate one (ADR 0108).

use althing_planner::health::status::ConditionType;
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgencyName, SignerName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{HsmKeyOrder, Identity, KeyKind, KeyState, NamespacePlan, Step};
use althing_types::genesis::Cryptography;
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, edition, node, now, running, sample};

/// Returns `all` with an HSM for `agency-a`, and tells `edge` that its signer has a key.
fn with_hsm(all: &Manifests, edge: &mut MemoryEdge, keys: &Value) -> Manifests {
    let signer = Identity::Signer(SignerName::of_agency(&AgencyName::new("agency-a").unwrap()));
    let key = PrivateKey::generate(KeyKind::P256, &mut |bytes| bytes.fill(3)).unwrap();
    edge.observed.keys.identities.entry(signer).or_default().key = KeyState::Present(key.public());
    let hsm = json!({"uri": "pkcs11:token=a?module-path=/a.so", "secretName": "pin", "image": "a", "keys": keys});
    changed(all, "trade", |namespace| {
        namespace.agencies.get_mut("agency-a").unwrap().spec.hsm = serde_json::from_value(hsm).unwrap();
    })
}

/// Returns the orders of keys from an HSM, each with the key's name.
fn orders(plan: &NamespacePlan) -> Vec<(String, &HsmKeyOrder)> {
    let orders = plan.steps.iter().filter_map(|step| match step {
        Step::CreateKey(order) => Some((order.identity.to_string(), order.hsm.as_ref()?)),
        _ => None,
    });
    orders.collect()
}

fn complaint(plan: &NamespacePlan) -> &str {
    let mut statuses = plan.statuses.iter();
    let agency = statuses.find(|it| it.object.to_string() == "Agency/agency-a").unwrap();
    &agency.condition(ConditionType::Ready).unwrap().message
}

/// Returns whether the edition under test is SM, after checking that it has refused the HSM.
fn is_refused_as_sm(plan: &NamespacePlan) -> bool {
    let is_sm = edition() == Cryptography::Sm;
    assert_eq!(complaint(plan).contains("PKCS#11 does not define SM2"), is_sm);
    assert!(!is_sm || orders(plan).is_empty());
    is_sm
}

#[test]
fn a_new_key_is_generated_unless_it_is_listed() {
    let mut edge = MemoryEdge::default();
    let all = with_hsm(
        &sample(),
        &mut edge,
        &json!({"agency-ca/agency-a": "pkcs11:object=ours"}),
    );
    let plan = edge.plan(&all, "trade", now());
    if is_refused_as_sm(&plan) {
        return;
    }
    let found: Vec<_> = orders(&plan)
        .iter()
        .map(|(_, it)| (it.uri.to_string(), it.new_for.is_some()))
        .collect();
    for (label, may_generate) in [("ours", false), ("trade.governance.agency-a", true)] {
        assert!(
            found.contains(&(format!("pkcs11:object={label}"), may_generate)),
            "{found:?}"
        );
    }
}

#[test]
fn existing_keys_stay_in_their_files_unless_they_are_listed() {
    let (all, mut edge) = running();
    let unlisted = with_hsm(&all, &mut edge, &json!({}));
    assert!(orders(&edge.plan(&unlisted, "trade", now())).is_empty());

    let listed = with_hsm(&all, &mut edge, &json!({"node/node-0": "pkcs11:id=%01"}));
    let plan = edge.plan(&listed, "trade", now());
    if is_refused_as_sm(&plan) {
        return;
    }
    let [(name, order)] = &orders(&plan)[..] else {
        panic!("{:?}", plan.steps)
    };
    let key = edge.keys[&Identity::Node(node("node-0"))].public();
    assert_eq!(
        (name.as_str(), order.new_for.is_some(), order.expected),
        ("node/node-0", false, Some(key))
    );
}

#[test]
fn a_lost_key_is_never_generated_and_is_looked_up_if_it_is_listed() {
    let (all, mut edge) = running();
    let identity = Identity::Node(node("node-0"));
    edge.observed.keys.identities.get_mut(&identity).unwrap().key = KeyState::default();
    let unlisted = with_hsm(&all, &mut edge, &json!({}));
    let plan = edge.plan(&unlisted, "trade", now());
    if is_refused_as_sm(&plan) {
        return;
    }
    assert!(orders(&plan).is_empty());
    let statuses = format!("{:?}", plan.statuses);
    assert!(
        statuses.contains("put it back from a backup, or if it is in the HSM"),
        "{statuses}"
    );

    let listed = with_hsm(&all, &mut edge, &json!({"node/node-0": "pkcs11:object=a"}));
    let plan = edge.plan(&listed, "trade", now());
    let [(_, order)] = &orders(&plan)[..] else {
        panic!("{:?}", plan.steps)
    };
    assert_eq!(
        (&order.new_for, order.expected),
        (&None, Some(edge.keys[&identity].public()))
    );
}

#[test]
fn mistakes_in_the_list_of_keys_are_explained() {
    let (all, mut edge) = running();
    for (keys, says) in [
        (json!({"governance/agency-b": "pkcs11:object=a"}), "governance/agency-a"),
        (json!({"node/node-3": "pkcs11:object=a"}), "for a node of this agency"),
        (json!({"node/node-0": "pkcs11:token=a"}), "add object=LABEL"),
        (
            json!({"node/node-0": "pkcs11:object=a", "node/node-1": "pkcs11:object=a"}),
            "each needs its own",
        ),
    ] {
        let all = with_hsm(&all, &mut edge, &keys);
        let plan = edge.plan(&all, "trade", now());
        assert!(
            is_refused_as_sm(&plan) || complaint(&plan).contains(says),
            "{}",
            complaint(&plan)
        );
        assert!(orders(&plan).is_empty());
    }
}
