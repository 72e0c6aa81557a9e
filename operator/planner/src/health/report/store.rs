//! Reports the moves of ledgers into and out of external databases (stores) in the statuses of Nodes.

use althing_crds::v1alpha1::{NodeStoreStatus, StorePhase};
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};

use super::StatusContext;
use crate::health::status::{NotReadyCause, Progress, Reason, abridge_list};
use crate::kinds::Outcome;
use crate::kinds::node::PlannedNode;
use crate::name::NodeName;
use crate::plan::ProcessState;

impl StatusContext<'_> {
    /// Returns the state of each group's external database, as the node reports it. Yields nothing for a stopped node,
    /// whose report is stale.
    fn stores_of(&self, name: &NodeName) -> impl Iterator<Item = (&GroupId, &StoreStatus)> {
        let found = self.snapshot.nodes.get(name);
        let runs = found.is_some_and(|node| node.state != ProcessState::Stopped);
        let stores = self
            .ctx
            .observed
            .answers
            .reports
            .get(name)
            .filter(|_| runs)
            .map(|it| &it.stores);
        stores.into_iter().flatten()
    }

    /// Describes a move of the node's ledgers into or out of an external database, or returns `None` if none is in
    /// progress. The node copies each ledger before it starts that group.
    pub(super) fn move_progress(&self, name: &NodeName, node: &Outcome<PlannedNode>) -> Option<Progress> {
        let (state, text) = match node.as_ref().ok()?.own.as_ref()?.store?.phase {
            StorePhase::MovingIn => (StoreState::MovingIn, "its ledgers move into the database"),
            StorePhase::MovingOut => (StoreState::MovingOut, "its ledgers move out of the database"),
            StorePhase::Stored | StorePhase::MovedOut => return None,
        };
        let moving = self.stores_of(name).filter(|(_, store)| store.state == state);
        let groups: Vec<_> = moving
            .map(|(id, store)| format!("group {id}{}", percent(store)))
            .collect();
        let detail = if groups.is_empty() {
            "the move needs a restart of the node, and each of its groups must be running".to_owned()
        } else {
            abridge_list(groups.into_iter()).join(", ")
        };
        let cause = NotReadyCause::new(Reason::Moving, format!("{text}: {detail}"));
        Some(Progress::Reconciling(cause))
    }

    /// Returns a reminder to remove the database connection or the volume that a completed move of the ledgers has left
    /// unused. The operator removes neither by itself.
    pub(super) fn store_note(&self, name: &NodeName, store: Option<NodeStoreStatus>) -> Option<String> {
        if store?.phase == StorePhase::MovedOut {
            return Some("its ledgers have left the database: remove spec.storage.connection".to_owned());
        }
        let namespace = &self.ctx.manifests.namespace;
        let is_superseded = self.ctx.observed.folders.superseded.contains(name);
        is_superseded.then(|| format!("it no longer uses its volume: kubectl -n {namespace} delete pvc {name}-data"))
    }
}

fn percent(store: &StoreStatus) -> String {
    store
        .percent
        .map(|percent| format!(" ({percent} %)"))
        .unwrap_or_default()
}
