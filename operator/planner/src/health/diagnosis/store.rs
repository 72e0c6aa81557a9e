//! Checks the external databases (stores) that hold a node's ledgers.

use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};

use super::evidence::{Evidence, NodeEvidence};
use super::problem::{Effect, Problem};
use crate::health::status::Reason;
use crate::plan::Platform;

/// Returns whether a database is unreachable, refused or taken over by another process. The node cannot run the group
/// until that is repaired.
pub(super) const fn is_fault(store: &StoreStatus) -> bool {
    matches!(
        store.state,
        StoreState::Unreachable | StoreState::Refused | StoreState::Fenced
    )
}

/// Returns the problems of a node's databases, with the failures before the copies that are in progress.
pub(super) fn examine(evidence: &Evidence<'_>, node: &NodeEvidence<'_>) -> Vec<Problem> {
    let stores = node.report.stores.iter();
    let mut problems: Vec<_> = stores
        .filter_map(|(group, store)| of_store(evidence, node, *group, store))
        .collect();
    problems.sort_by_key(|it| it.severity);
    problems
}

fn of_store(evidence: &Evidence<'_>, node: &NodeEvidence<'_>, group: GroupId, store: &StoreStatus) -> Option<Problem> {
    let (reason, effect) = match store.state {
        StoreState::Ready | StoreState::MovedOut => return None,
        StoreState::Unreachable => (Reason::StoreUnavailable, Effect::NotReady),
        StoreState::Refused => (Reason::StoreRefused, Effect::NotReady),
        StoreState::Fenced => (Reason::Fenced, Effect::NotReady),
        StoreState::TakingOver => (Reason::TakingOver, Effect::NotReady),
        StoreState::Slow => (Reason::StoreSlow, Effect::Other),
        StoreState::MovingIn | StoreState::MovingOut => (Reason::Moving, Effect::Other),
    };
    let mut cause = store.engine.clone();
    // The address is unknown if the node has refused the connection's files.
    if !store.address.is_empty() {
        cause = format!("{cause} at {}", store.address);
    }
    cause.extend(store.percent.map(|percent| format!(": {percent} % are copied")));
    cause.extend(store.message.as_ref().map(|message| format!(": {message}")));
    let mut problem = Problem::new(reason, Some(node.name), Some(group), &cause).with_effect(effect);
    problem.advice = (reason == Reason::Fenced).then(|| advice_when_fenced(evidence, node, group));
    Some(problem)
}

/// Returns the advice for a node whose database another process has claimed. Nothing restarts such a node automatically,
/// because two managed processes would keep taking the database from each other.
pub(super) fn advice_when_fenced(evidence: &Evidence<'_>, node: &NodeEvidence<'_>, group: GroupId) -> String {
    let name = node.name;
    let resume = match evidence.platform {
        // A restart alone does not help, because the disk records that the node was replaced.
        Platform::Machine => format!("run althing stop {name}, move its data/group{group} away and run althing up"),
        Platform::Cluster => format!("kubectl -n {} delete pod {name}-0", evidence.namespace),
    };
    format!(
        "find the other process that has this node's key and database. If the other process is to continue, stop this node for \
         good. Otherwise end the other process, then {resume}"
    )
}
