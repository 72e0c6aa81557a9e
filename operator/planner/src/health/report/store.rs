//! Reports the state of external databases (stores) in the statuses of Nodes and Groups.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{NodeStoreStatus, StorePhase};
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};

use super::StatusContext;
use crate::health::status::{NotReadyCause, Progress, Reason, abridge_list};
use crate::kinds::Outcome;
use crate::kinds::node::PlannedNode;
use crate::name::NodeName;
use crate::plan::ProcessState;
use crate::restarts::GroupSnapshot;

impl StatusContext<'_> {
    /// Returns the state of each group's external database, as the node reports it. Yields nothing for a stopped node,
    /// whose report is stale.
    fn stores_of(&self, name: &NodeName) -> impl Iterator<Item = (&GroupId, &StoreStatus)> {
        let found = self.snapshot.nodes.get(name);
        let runs = found.is_some_and(|node| node.state != ProcessState::Stopped);
        let stores = if runs { self.ctx.observed.stores.get(name) } else { None };
        stores.into_iter().flatten()
    }

    /// Describes the first external database that keeps a group from running on the node. A failure takes precedence
    /// over a copy of the state that is in progress.
    pub(super) fn store_not_ready(&self, name: &NodeName) -> Option<NotReadyCause> {
        let causes = self.stores_of(name).filter_map(|(group, store)| {
            let address = &store.address;
            let (reason, text) = match store.state {
                StoreState::Unreachable => (
                    Reason::StoreUnavailable,
                    format!("the database at {address} is unavailable"),
                ),
                // The address is unknown if the node has refused the connection's files.
                StoreState::Refused if address.is_empty() => {
                    (Reason::StoreRefused, "its database cannot be used".to_owned())
                }
                StoreState::Refused => (
                    Reason::StoreRefused,
                    format!("the database at {address} cannot be used"),
                ),
                StoreState::TakingOver => (
                    Reason::TakingOver,
                    format!("it copies the latest state from {address}{}", percent(store)),
                ),
                StoreState::Fenced => return Some(self.fenced(name, *group, address)),
                _ => return None,
            };
            let text = match &store.message {
                Some(message) if message.contains(&text) => format!("group {group}: {message}"),
                Some(message) => format!("group {group}: {text}: {message}"),
                None => format!("group {group}: {text}"),
            };
            Some(NotReadyCause::new(reason, text))
        });
        causes.min_by_key(|cause| cause.reason == Reason::TakingOver)
    }

    /// Builds the finding for a node whose external database was claimed by another process with the same key. The
    /// operator does not restart such a node, because two managed processes would keep taking the database from each
    /// other.
    fn fenced(&self, name: &NodeName, group: GroupId, address: &str) -> NotReadyCause {
        let remedy = if self.ctx.observed.queries_nodes {
            format!("kubectl -n {} delete pod {name}-0", self.ctx.manifests.namespace)
        } else {
            format!("stop this node, move its data/group{group} away and start it again")
        };
        let text = format!(
            "group {group}: another process with this node's key has claimed the database at {address}. To continue with this node, stop \
             the other process, then {remedy}"
        );
        NotReadyCause::new(Reason::Fenced, text)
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
        let is_superseded = self.ctx.observed.superseded.contains(name);
        is_superseded.then(|| format!("it no longer uses its volume: kubectl -n {namespace} delete pvc {name}-data"))
    }

    /// Describes a database server on which more of the group's sealers depend than may fail.
    pub(super) fn overloaded_store(&self, group: &GroupSnapshot, tolerated: usize) -> Option<String> {
        let mut servers: BTreeMap<&str, (&str, Vec<&str>)> = BTreeMap::new();
        for node in group.sealers.iter().filter_map(|sealer| sealer.node.as_ref()) {
            let store = self.ctx.observed.stores.get(node).and_then(|all| all.get(&group.id));
            if let Some(store) = store.filter(|store| store.state != StoreState::MovedOut)
                && let Some(server) = &store.server_id
            {
                let (_, nodes) = servers.entry(server).or_insert((&store.address, vec![]));
                nodes.push(node.as_str());
            }
        }
        // In a group that tolerates no fault, every server would qualify, so require at least two sealers.
        let (address, mut nodes) = servers
            .into_values()
            .find(|(_, nodes)| nodes.len() > tolerated.max(1))?;
        nodes.sort_unstable();
        let nodes = abridge_list(nodes.into_iter()).join(", ");
        Some(format!(
            "the database at {address} holds the ledgers of {nodes}: the loss of one database stops the group"
        ))
    }
}

fn percent(store: &StoreStatus) -> String {
    store
        .percent
        .map(|percent| format!(" ({percent} %)"))
        .unwrap_or_default()
}
