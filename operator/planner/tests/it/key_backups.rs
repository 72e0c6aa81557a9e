//! A namespace with `Consortium.spec.backup` uses only the keys and genesis documents that are backed up (ADR 0042).

use althing_planner::plan::{Identity, SavedKeys};

use crate::support::{MemoryEdge, changed, node, now, running, sample};

/// Reports a confirmed backup of all present keys and genesis records.
fn back_up(edge: &mut MemoryEdge) {
    edge.observed.keys.saved_keys = Some(SavedKeys {
        admits_new: true,
        keys: edge.observed.keys.identities.keys().cloned().collect(),
        genesis: edge.observed.groups.genesis.keys().cloned().collect(),
        ..SavedKeys::default()
    });
}

#[test]
fn keys_and_genesis_are_used_only_after_their_backups() {
    let all = sample();
    let mut edge = MemoryEdge::default();
    edge.observed.keys.saved_keys = Some(SavedKeys::default());
    assert!(edge.plan(&all, "trade", now()).is_at_rest());

    back_up(&mut edge);
    let (steps, plan) = edge.converge(&all, "trade", now());
    assert!(edge.keys.contains_key(&Identity::Node(node("node-0"))));
    // The keys between nodes and clients need no backup.
    let is_harmless =
        |step: &String| step == "--" || step.starts_with("make key") || step.contains("by client-authority/");
    assert!(steps.iter().all(is_harmless), "{steps:?}");
    for details in plan.statuses.iter().map(|it| &it.details) {
        assert!(details.node_id.is_none() && details.governance_account.is_none() && details.certificate.is_none());
    }

    back_up(&mut edge);
    let (steps, plan) = edge.converge(&all, "trade", now());
    assert!(!edge.observed.groups.genesis.is_empty());
    assert!(
        !steps.iter().any(|it| it.contains(".genesis") || it.contains("Group/")),
        "{steps:?}"
    );
    assert!(plan.statuses.iter().all(|it| it.details.genesis_hash.is_none()));

    back_up(&mut edge);
    edge.converge(&all, "trade", now());
    assert!(!edge.observed.nodes.processes[&node("node-0")].process.groups.is_empty());
}

#[test]
fn running_namespace_is_planned_as_before_without_any_backup() {
    let (all, mut edge) = running();
    let before = edge.plan(&all, "trade", now());
    edge.observed.keys.saved_keys = Some(SavedKeys::default());
    assert_eq!(edge.plan(&all, "trade", now()), before);
}

#[test]
fn half_restored_namespace_starts_nothing() {
    let (all, lost) = running();
    let mut edge = MemoryEdge::default();
    edge.observed.keys.identities = lost.observed.keys.identities;
    edge.observed.groups.genesis = lost.observed.groups.genesis;
    edge.observed.records.accepted = lost.observed.records.accepted;
    edge.observed.keys.saved_keys = Some(SavedKeys::default());
    // The statuses of the first plan must not make the namespace look used.
    for _ in 0..2 {
        let plan = edge.plan(&all, "trade", now());
        assert!(plan.is_at_rest() && plan.desired.trust.is_empty(), "{:?}", plan.steps);
        edge.observed.records.statuses = plan.statuses;
    }
}

#[test]
fn issued_pair_is_used_neither_before_a_restore_nor_before_its_backup() {
    let (all, lost) = running();
    let all = changed(&all, "trade", |namespace| {
        let consortium = namespace.consortiums.values_mut().next().unwrap();
        let registrar = consortium.spec.registrar.as_mut().unwrap();
        registrar.managed = None;
        registrar.secret_name = Some("chain-pair".to_owned());
    });
    let mut edge = MemoryEdge::default();
    for (identity, mut pair) in lost.observed.keys.identities {
        if let Identity::ChainCa(key) = identity {
            pair.trusted = None;
            edge.observed
                .keys
                .identities
                .insert(Identity::provided_chain_ca(key.consortium().clone()), pair);
        }
    }
    for admits_new in [false, true] {
        edge.observed.keys.saved_keys = Some(SavedKeys {
            admits_new,
            ..SavedKeys::default()
        });
        let plan = edge.plan(&all, "trade", now());
        assert_eq!(plan.is_at_rest(), !admits_new);
        assert!(plan.desired.trust.is_empty() && plan.desired.accepted.is_empty());
    }
    back_up(&mut edge);
    assert!(!edge.plan(&all, "trade", now()).desired.trust.is_empty());
}
