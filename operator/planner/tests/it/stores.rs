//! Moves into a store and out of it never leave a node without a complete copy of its ledgers.

use althing_crds::v1alpha1::{NodeStorage, StorageEngine, StoreConnection, StorePhase};
use althing_planner::health::status::{Condition, ConditionStatus, ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::plan::{FileContent, NamespacePlan, UserSecret};
use althing_types::store::{StoreState, StoreStatus};

use crate::support::{MemoryEdge, changed, node, now, running_in_cluster, sample};

fn connection() -> StoreConnection {
    StoreConnection {
        secret_name: "database".to_owned(),
        ca_secret_name: None,
    }
}

fn with(name: &str, engine: StorageEngine, all: &Manifests) -> Manifests {
    changed(all, "trade", |namespace| {
        namespace.nodes.get_mut(name).unwrap().spec.storage = Some(NodeStorage {
            engine: Some(engine),
            connection: Some(connection()),
            ..NodeStorage::default()
        });
    })
}

/// The node reports these states, of groups 1, 2 and so on.
fn report(edge: &mut MemoryEdge, name: &str, states: &[StoreState]) {
    let store = |state| StoreStatus {
        engine: "postgresql".to_owned(),
        address: "database:5432".to_owned(),
        server_id: Some("one".to_owned()),
        state,
        percent: Some(40),
        message: None,
    };
    let stores = states.iter().zip(1_u32..);
    let stores = stores.map(|(state, group)| (group.try_into().unwrap(), store(*state)));
    edge.stores.insert(node(name), stores.collect());
}

fn status<'a>(plan: &'a NamespacePlan, name: &str) -> &'a ObjectStatus {
    plan.statuses.iter().find(|it| it.object.name() == name).unwrap()
}

/// The phase of node-3, which is in two groups, and its condition Ready.
fn converge(edge: &mut MemoryEdge, all: &Manifests) -> (Option<StorePhase>, Condition) {
    let (_, plan) = edge.converge(all, "trade", now());
    let status = status(&plan, "node-3");
    let phase = status.details.store.map(|store| store.phase);
    assert_eq!(plan.desired.stores.get(&node("node-3")).map(|it| it.phase), phase);
    (phase, status.condition(ConditionType::Ready).unwrap().clone())
}

fn settings(edge: &MemoryEdge) -> &str {
    let mut files = edge.files.values();
    let file = files.find(|it| it.at.to_string() == "node-3/group.1.ini").unwrap();
    let FileContent::Text(text) = &file.content else {
        unreachable!()
    };
    text
}

fn stored() -> (Manifests, MemoryEdge) {
    let (all, mut edge) = running_in_cluster();
    let all = with("node-3", StorageEngine::PostgreSQL, &all);
    report(&mut edge, "node-3", &[StoreState::Ready; 2]);
    assert_eq!(converge(&mut edge, &all).0, Some(StorePhase::Stored));
    (all, edge)
}

#[test]
fn new_node_needs_no_move() {
    let mut edge = MemoryEdge::default();
    let all = with("node-3", StorageEngine::MongoDB, &sample());
    assert_eq!(converge(&mut edge, &all).0, Some(StorePhase::Stored));
}

#[test]
fn node_is_stored_when_every_group_is_and_stays_so_when_silent() {
    let (all, mut edge) = running_in_cluster();
    let all = with("node-3", StorageEngine::PostgreSQL, &all);
    assert_eq!(converge(&mut edge, &all).0, Some(StorePhase::MovingIn));
    assert!(settings(&edge).contains("type=postgresql"), "{}", settings(&edge));
    for states in [
        &[][..],
        &[StoreState::Ready],
        &[StoreState::Ready, StoreState::MovingIn],
    ] {
        report(&mut edge, "node-3", states);
        let (phase, ready) = converge(&mut edge, &all);
        assert_eq!((phase, ready.reason), (Some(StorePhase::MovingIn), Reason::Moving));
        assert_eq!(ready.message.contains("group 2 (40 %)"), states.len() == 2);
    }
    report(&mut edge, "node-3", &[StoreState::Ready, StoreState::Slow]);
    assert_eq!(converge(&mut edge, &all).0, Some(StorePhase::Stored));
    edge.stores.clear();
    assert_eq!(converge(&mut edge, &all).0, Some(StorePhase::Stored));
}

#[test]
fn connection_stays_in_force_until_every_group_has_moved_out() {
    let (all, mut edge) = stored();
    let (phase, ready) = converge(&mut edge, &sample());
    assert_eq!((phase, ready.reason), (Some(StorePhase::Stored), Reason::InvalidSpec));
    let leaving = with("node-3", StorageEngine::RocksDB, &all);
    assert_eq!(converge(&mut edge, &leaving).0, Some(StorePhase::MovingOut));
    report(&mut edge, "node-3", &[StoreState::MovedOut, StoreState::MovingOut]);
    assert_eq!(converge(&mut edge, &sample()).0, Some(StorePhase::MovingOut));
    assert!(settings(&edge).contains("connection=former-store"));
    report(&mut edge, "node-3", &[StoreState::MovedOut; 2]);
    assert_eq!(converge(&mut edge, &leaving).0, Some(StorePhase::MovedOut));
    assert_eq!(converge(&mut edge, &sample()).0, None);
    assert!(!settings(&edge).contains("former-store"));
}

#[test]
fn move_in_is_taken_back_only_by_a_move_out() {
    let (all, mut edge) = running_in_cluster();
    let all = with("node-3", StorageEngine::PostgreSQL, &all);
    report(&mut edge, "node-3", &[StoreState::Ready, StoreState::MovingIn]);
    assert_eq!(converge(&mut edge, &all).0, Some(StorePhase::MovingIn));
    let (phase, ready) = converge(&mut edge, &sample());
    assert_eq!((phase, ready.reason), (Some(StorePhase::MovingIn), Reason::InvalidSpec));
    assert!(ready.message.contains("never answered"), "{ready:?}");
    let leaving = with("node-3", StorageEngine::RocksDB, &all);
    assert_eq!(converge(&mut edge, &leaving).0, Some(StorePhase::MovingOut));
}

fn report_missing_secret(edge: &mut MemoryEdge) {
    let secret = UserSecret::of_connection(&connection(), "store").remove(0);
    let key = (ObjectRef::Node(node("node-3")), secret);
    edge.observed
        .credentials
        .secret_faults
        .insert(key, "it is missing".to_owned());
}

#[test]
fn missing_secret_needs_a_person_on_one_machine() {
    let mut edge = MemoryEdge::default();
    edge.observed.platform = althing_planner::plan::Platform::Machine;
    report_missing_secret(&mut edge);
    let all = with("node-3", StorageEngine::PostgreSQL, &sample());
    let (_, plan) = edge.converge(&all, "trade", now());
    let stalled = status(&plan, "node-3").condition(ConditionType::Stalled).unwrap();
    assert_eq!(stalled.status, ConditionStatus::True, "{stalled:?}");
}

#[test]
fn ledgers_move_neither_to_another_server_nor_to_a_stale_volume() {
    let (all, mut edge) = stored();
    edge.observed.folders.superseded.insert(node("node-3"));
    for (engine, advice) in [
        (StorageEngine::MongoDB, "RocksDB first"),
        (StorageEngine::RocksDB, "delete pvc node-3-data"),
    ] {
        let (phase, ready) = converge(&mut edge, &with("node-3", engine, &all));
        assert_eq!(phase, Some(StorePhase::Stored));
        assert!(ready.message.contains(advice), "{ready:?}");
    }
}

#[test]
fn node_stays_as_it_is_when_it_cannot_have_its_secret() {
    let (all, mut edge) = running_in_cluster();
    report_missing_secret(&mut edge);
    let (phase, ready) = converge(&mut edge, &with("node-3", StorageEngine::PostgreSQL, &all));
    assert_eq!((phase, ready.reason), (None, Reason::ReferenceMissing));
    assert!(settings(&edge).contains("type=rocksdb"));
}

#[test]
fn fault_of_a_store_comes_before_a_takeover_and_a_halt() {
    let (all, mut edge) = stored();
    edge.group_report("node-3", 2).halted = Some("its database".to_owned());
    for (state, reason) in [
        (StoreState::Ready, Reason::TakingOver),
        (StoreState::Unreachable, Reason::StoreUnavailable),
        (StoreState::Refused, Reason::StoreRefused),
        (StoreState::Fenced, Reason::Fenced),
    ] {
        report(&mut edge, "node-3", &[StoreState::TakingOver, state]);
        assert_eq!(converge(&mut edge, &all).1.reason, reason);
    }
}

#[test]
fn group_names_a_store_with_more_sealers_than_may_fail() {
    let (all, mut edge) = stored();
    let risk = |edge: &mut MemoryEdge| {
        let plan = edge.plan(&all, "trade", now());
        let risk = status(&plan, "group-1").condition(ConditionType::QuorumAtRisk);
        risk.unwrap().clone()
    };
    assert_eq!(risk(&mut edge).reason, Reason::FaultsTolerated);
    report(&mut edge, "node-0", &[StoreState::Ready]);
    let risk = risk(&mut edge);
    assert_eq!(risk.reason, Reason::SealersShareStore);
    assert!(
        risk.message
            .contains("database:5432 holds the ledgers of node-0, node-3"),
        "{risk:?}"
    );
}

#[test]
fn archive_with_a_retention_is_refused_before_any_restart() {
    let with_settings = |settings| {
        changed(&sample(), "trade", |namespace| {
            namespace.nodes.get_mut("node-0").unwrap().spec.settings = serde_json::from_value(settings).unwrap();
        })
    };
    let archive = with_settings(serde_json::json!({"storage.archive": "true"}));
    let in_node = with_settings(serde_json::json!({"storage.archive": "true", "retention.days": "1"}));
    let in_group = changed(&archive, "trade", |namespace| {
        let local = namespace
            .groups
            .get_mut("group-1")
            .unwrap()
            .spec
            .local
            .get_or_insert_default();
        local.settings.insert("retention.days".to_owned(), "1".to_owned());
    });
    let mut edge = MemoryEdge::default();
    edge.converge(&archive, "trade", now());
    for (all, edited) in [(in_node, "node-0"), (in_group, "group-1")] {
        let (steps, plan) = edge.converge(&all, "trade", now());
        assert!(steps.is_empty(), "{steps:?}");
        let stalled = status(&plan, edited).condition(ConditionType::Stalled).unwrap();
        assert!(stalled.message.contains("cannot have a retention"), "{stalled:?}");
    }
}
