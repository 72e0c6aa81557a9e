//! Tracks the move of a node's ledgers between its disk and an external database (a *store*), and refuses changes of
//! `spec.storage` that would leave no complete copy (ADR 0080). Edits of the spec and the node's reports advance the
//! phase:
//!
//! ```text
//!            engine              every group Ready         RocksDB            every group MovedOut          no connection
//! no store ─────────▶ MovingIn ────────────────────▶ Stored ───────▶ MovingOut ─────────────────────▶ MovedOut ─────────▶ no store
//! ```
//!
//! The phase is kept in the Node's status, because it is needed most when the node reports nothing.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{NodeStorage, NodeStoreStatus, StorageEngine, StorePhase};
use althing_types::store::StoreState;

use crate::health::status::{ObjectRef, Reason};
use crate::kinds::group::inventory;
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::NodeName;

/// Returns the engine of the node's external database, or `None` if the node uses RocksDB on its own disk.
fn server(storage: &NodeStorage) -> Option<StorageEngine> {
    storage.engine.filter(|engine| *engine != StorageEngine::RocksDB)
}

/// Returns the phase of the node's move into or out of an external database, or `None` if it uses none. Fails if
/// `storage` would leave the node without its ledgers.
pub(super) fn plan(ctx: &Context<'_>, node: &NodeName, storage: &NodeStorage) -> Outcome<Option<NodeStoreStatus>> {
    let recorded = ctx
        .status_details(&ObjectRef::Node(node.clone()))
        .and_then(|details| details.store);
    let recorded = recorded.map(|status| advanced(ctx, node, status));
    let is_superseded = ctx.observed.folders.superseded.contains(node);
    let engine = recorded.and_then(|it| it.engine);
    let phase = recorded.map(|it| it.phase);
    let refuse = |text: String| Err(PlanError::stalled(Reason::InvalidSpec, text));
    if storage.connection.is_none() {
        // This also applies during `MovingIn`: a group that has moved halts without its database, and a node that does
        // not answer may have moved any group.
        if is_superseded || phase.is_some_and(|phase| phase != StorePhase::MovedOut) {
            return refuse(
                "spec.storage.connection is missing, but the database may have ledgers that the disk lacks. Set engine: RocksDB, and keep the connection \
                 until status.store.phase is MovedOut. If the server has never answered, see \
                 docs/guides/databases.md"
                    .to_owned(),
            );
        }
        return Ok(None);
    }
    let has_ledgers = ctx.observed.folders.data.contains(node) && !is_superseded;
    let next = match (server(storage), phase) {
        (Some(wanted), Some(phase)) if phase != StorePhase::MovedOut && engine.is_some_and(|it| it != wanted) => {
            return refuse(format!(
                "spec.storage.engine: the node uses another engine than {wanted:?}, and ledgers do not move from server to server. Move them to \
                 RocksDB first, with the present connection"
            ));
        }
        (Some(_), Some(StorePhase::Stored)) => StorePhase::Stored,
        (Some(_), None) if !has_ledgers => StorePhase::Stored,
        (Some(_), _) => StorePhase::MovingIn,
        (None, _) if is_superseded => {
            return refuse(format!(
                "spec.storage.engine: the ledgers cannot move onto the node's former volume, whose copy is out of date. Delete it: kubectl -n {} \
                 delete pvc {node}-data",
                ctx.manifests.namespace
            ));
        }
        (None, Some(StorePhase::MovedOut)) => StorePhase::MovedOut,
        (None, _) => StorePhase::MovingOut,
    };
    let status = NodeStoreStatus {
        engine: server(storage).or(engine),
        phase: next,
    };
    Ok(Some(advanced(ctx, node, status)))
}

/// Advances `MovingIn` to `Stored`, or `MovingOut` to `MovedOut`, once the node reports that all its ledgers have
/// moved.
fn advanced(ctx: &Context<'_>, node: &NodeName, status: NodeStoreStatus) -> NodeStoreStatus {
    let phase = match status.phase {
        StorePhase::MovingIn if every_group_is(ctx, node, &[StoreState::Ready, StoreState::Slow]) => StorePhase::Stored,
        StorePhase::MovingOut if every_group_is(ctx, node, &[StoreState::MovedOut]) => StorePhase::MovedOut,
        phase => phase,
    };
    NodeStoreStatus { phase, ..status }
}

/// Returns whether the node reports one of `states` for the external database of each of its groups. A group without a
/// report, such as one that a user has stopped, makes the result false.
fn every_group_is(ctx: &Context<'_>, node: &NodeName, states: &[StoreState]) -> bool {
    let (Some(report), Some(found)) = (
        ctx.observed.answers.reports.get(node),
        ctx.observed.nodes.processes.get(node),
    ) else {
        return false;
    };
    let stores = &report.stores;
    let mut groups: BTreeSet<_> = found.process.groups.iter().map(|group| group.id).collect();
    groups.extend(stores.keys());
    // On a single machine, leftover files of former groups do not count. They are never rewritten, and no disk is
    // discarded there.
    if !ctx.observed.platform.has_node_folders() {
        groups.extend(inventory::groups_run(ctx, node));
    }
    let has_moved = |group| stores.get(group).is_some_and(|store| states.contains(&store.state));
    groups.iter().all(has_moved)
}
