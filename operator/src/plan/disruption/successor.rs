//! Finds the faults that a running node reports and that would keep its next process from starting: a data key that it
//! could not unwrap again, and an external database that it cannot use.
//!
//! They become the node's [`Obstruction`], like those that the edge finds in pods and volumes, so the rule
//! [`SuccessorFirst`](super::Rule::SuccessorFirst) applies to all alike. A report describes the present process, so a
//! fault does not count if the pending change replaces the setting that causes it.

use althing_types::encryption::KEY_FOLDER;
use althing_types::store::StoreState;

use super::NodeSnapshot;
use crate::name::NodeName;
use crate::plan::{Observed, ObservedProcess, Obstruction, ObstructionKind, Process, ProcessState};
use crate::status::ObjectRef;

/// The start of every warning about a data key. A Node's conditions keep it while the node does not answer.
const KEY_WARNING: &str = "it may not get its data key after a restart";

/// Records in `node` a fault that it reports, if that would keep it from starting as `wanted`.
pub(crate) fn add_reported_obstruction(node: &mut NodeSnapshot, observed: &Observed, wanted: &Process) {
    // An obstruction that permits an eviction must give way, because every drain begins with one: the cordon.
    let is_held = node.obstruction.as_ref().is_some_and(|it| it.kind.prevents_eviction());
    if is_held || node.state == ProcessState::Stopped {
        return;
    }
    let Some(found) = observed.processes.get(&wanted.node) else {
        return;
    };
    let fault = key_fault(observed, found, wanted);
    if let Some(fault) = fault.or_else(|| store_fault(observed, &found.process, wanted, node.is_outdated())) {
        node.obstruction = Some(Obstruction {
            kind: ObstructionKind::ReportedByNode,
            message: format!("{fault}. To restart it regardless, set spec.suspend on the Node until it has stopped"),
        });
    }
}

/// Returns a warning if a node has its data key now, but might not obtain it after a restart. A node that is still
/// waiting for its key reports halted groups instead, and loses nothing by a restart.
pub(crate) fn data_key_warning(observed: &Observed, node: &NodeName) -> Option<String> {
    let reported = observed.reports.get(node).and_then(|it| it.encryption.as_ref());
    let status = reported.or_else(|| observed.encryption.get(node))?;
    let why = status.problem.as_ref().filter(|_| status.cipher.is_some())?;
    Some(format!("{KEY_WARNING}: {why}"))
}

/// Describes a failing data key, unless the node is about to get another Secret for it.
fn key_fault(observed: &Observed, found: &ObservedProcess, wanted: &Process) -> Option<String> {
    let node = &wanted.node;
    let mut kept = found.process.secrets.intersection(&wanted.secrets);
    if !kept.any(|(folder, _)| folder == KEY_FOLDER) {
        return None;
    }
    if observed.reports.contains_key(node) || observed.encryption.contains_key(node) {
        return data_key_warning(observed, node);
    }
    // A missed answer of a working node must not release its restart, if its key was failing before.
    let object = ObjectRef::Node(node.clone());
    let status = observed.statuses.iter().find(|it| it.object == object)?;
    let was_failing = status.conditions.iter().any(|it| it.message.contains(KEY_WARNING));
    (was_failing && found.state == ProcessState::Ready)
        .then(|| format!("{KEY_WARNING}: it has not answered since it reported that"))
}

/// Describes an unusable external database of a group that the node has open, unless the node is about to get other
/// Secrets. Such a group still serves reads from its local copy, which a new process could not open.
fn store_fault(observed: &Observed, running: &Process, wanted: &Process, is_outdated: bool) -> Option<String> {
    if running.secrets != wanted.secrets {
        return None;
    }
    let node = &wanted.node;
    let reported = observed.reports.get(node).map(|it| &it.groups);
    let groups = reported.or_else(|| observed.checkpoint_reports.get(node))?;
    observed.stores.get(node)?.iter().find_map(|(id, store)| {
        let fault = match store.state {
            StoreState::Unreachable => "is unavailable",
            // Another image or setting, such as `spec.storage.restored`, may end a refusal.
            StoreState::Refused if !is_outdated => "cannot be used",
            _ => return None,
        };
        let is_open = groups.get(id)?.genesis_hash.is_some();
        is_open.then(|| {
            format!(
                "group {id} would not start while the database at {} {fault}",
                store.address
            )
        })
    })
}
