//! Finds the faults that a running node reports and that would keep its next process from starting: a data key that it
//! could not unwrap again, and an external database that it cannot use.
//!
//! They become the node's [`RestartBlocker`], like those that the edge finds in pods and volumes, so the rule
//! [`SuccessorFirst`](super::Rule::SuccessorFirst) applies to all alike. A report describes the present process, so a
//! fault does not count if the pending change replaces the setting that causes it.

use althing_crds::v1alpha1::KeyProvider;
use althing_types::encryption::EncryptionStatus;
use althing_types::store::StoreState;

use super::NodeSnapshot;
use crate::health::status::ObjectRef;
use crate::name::NodeName;
use crate::plan::{Observed, ObservedProcess, Process, ProcessState, RestartBlocker, RestartBlockerKind};

/// The start of every warning about a data key. A Node's conditions keep it while the node does not answer.
const KEY_WARNING: &str = "it may not get its data key after a restart";

/// Records in `node` a fault that it reports, if that would keep it from starting as `wanted`.
pub(crate) fn add_reported_restart_blocker(node: &mut NodeSnapshot, observed: &Observed, wanted: &Process) {
    // A restart blocker that permits an eviction must give way, because every drain begins with one: the cordon.
    let is_held = node
        .restart_blocker
        .as_ref()
        .is_some_and(|it| it.kind.prevents_eviction());
    if is_held || node.state == ProcessState::Stopped {
        return;
    }
    let Some(found) = observed.nodes.processes.get(&wanted.node) else {
        return;
    };
    // Without its key, a restarted node could not connect to any peer, and would no longer even follow its groups.
    let of_signer = observed
        .answers
        .reports
        .get(&wanted.node)
        .and_then(|it| it.signer_problem.clone());
    let fault = of_signer.or_else(|| key_fault(observed, found, wanted));
    if let Some(fault) = fault.or_else(|| store_fault(observed, &found.process, wanted, node.is_outdated())) {
        node.restart_blocker = Some(RestartBlocker {
            kind: RestartBlockerKind::ReportedByNode,
            message: format!("{fault}. To restart it regardless, set spec.suspend on the Node until it has stopped"),
        });
    }
}

/// Returns a warning if a node has its data key now, but might not obtain it after a restart. A node that is still
/// waiting for its key reports halted groups instead, and loses nothing by a restart.
pub(crate) fn data_key_warning(observed: &Observed, node: &NodeName) -> Option<String> {
    let status = encryption_status(observed, node)?;
    match &status.problem {
        Some(why) if status.cipher.is_some() => Some(format!("{KEY_WARNING}: {why}")),
        _ => None,
    }
}

fn encryption_status<'a>(observed: &'a Observed, node: &NodeName) -> Option<&'a EncryptionStatus> {
    observed.answers.reports.get(node)?.encryption.as_ref()
}

/// Returns whether `provider` names the transit key that wraps the data key, or a Secret if no transit key does.
fn may_unwrap(provider: &KeyProvider, status: &EncryptionStatus) -> bool {
    provider.vault.as_ref().map(|it| it.url()) == status.vault_key
}

/// Returns whether `wanted` still names the provider that wraps the data key. While that provider works, it must stay
/// exactly as it is, because new credentials are untested. While it fails, other credentials may be the repair.
fn keeps_provider(status: &EncryptionStatus, running: &Process, wanted: &Process) -> bool {
    let working = if status.problem.is_none() {
        running.key_providers.first()
    } else {
        None
    };
    wanted.key_providers.iter().any(|it| may_unwrap(it, status))
        && working.is_none_or(|it| wanted.key_providers.contains(it))
}

/// Describes why the next process might not unwrap the data key: it would lack the provider that wraps the key, or it
/// would use the same provider, which fails.
fn key_fault(observed: &Observed, found: &ObservedProcess, wanted: &Process) -> Option<String> {
    let node = &wanted.node;
    let running = found.process.key_providers.first()?;
    let next = wanted.key_providers.first()?;
    if observed.answers.reports.contains_key(node) {
        let status = encryption_status(observed, node).filter(|it| it.cipher.is_some())?;
        if !keeps_provider(status, &found.process, wanted) {
            let key = status.vault_key.as_deref().unwrap_or("a key from a Secret");
            return Some(format!(
                "its data key is still wrapped by {key}; keep the former settings of that provider in spec.encryption.previous"
            ));
        }
        // A move away from a failing provider repairs nothing if that provider has to unwrap the key once more. On one
        // machine, however, the move itself causes a failure, because it replaces the files of the running process.
        let mut candidates = wanted.key_providers.iter().filter(|it| may_unwrap(it, status));
        let is_repair = next != running && (observed.platform.has_node_folders() || candidates.any(|it| it != running));
        return if is_repair {
            None
        } else {
            data_key_warning(observed, node)
        };
    }
    // A missed answer of a working node must not release its restart, if its key was failing before.
    let object = ObjectRef::Node(node.clone());
    let status = observed.records.statuses.iter().find(|it| it.object == object)?;
    let was_failing = status.conditions.iter().any(|it| it.message.contains(KEY_WARNING));
    (was_failing && found.state == ProcessState::Ready)
        .then(|| format!("{KEY_WARNING}: the node reported this earlier and has not answered since"))
}

/// Describes an unusable external database of a group that the node has open, unless the node is about to get other
/// Secrets. Such a group still serves reads from its local copy, which a new process could not open.
fn store_fault(observed: &Observed, running: &Process, wanted: &Process, is_outdated: bool) -> Option<String> {
    if running.secrets != wanted.secrets {
        return None;
    }
    let node = &wanted.node;
    let report = observed.answers.reports.get(node)?;
    let groups = &report.groups;
    report.stores.iter().find_map(|(id, store)| {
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
