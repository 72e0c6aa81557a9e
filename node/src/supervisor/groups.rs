//! The registry of the node's groups. A group is running, opening in the background, failed, or inactive (stopped or
//! removed by an administrator).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use althing_network::{NetworkEvent, NetworkHandle, ServedGroup};
use althing_replica::HaltReason;
use althing_types::{GroupId, HaltCause};
use anyhow::{anyhow, bail};
use parking_lot::RwLock;
use tokio::sync::Notify;
use tokio::sync::broadcast::error::RecvError;
use tokio_util::sync::CancellationToken;
use tracing::info;

use crate::backup::BackupMetrics;
use crate::group::{Group, GroupNames, wait_closed};
use crate::supervisor::lifecycle::RequestedState;
use crate::supervisor::startup_tasks::StartupTasks;
use crate::supervisor::stores::Stores;

/// All groups of the node, with their states. A group that fails to open is kept with its reason while the others run.
#[derive(Debug, Default)]
pub struct Groups {
    state: RwLock<State>,
    /// Notified when a group is added or removed.
    changed: Notify,
    pub(crate) names: GroupNames,
    pub(crate) startup_tasks: StartupTasks,
    pub(crate) stores: Stores,
    pub(crate) backup_metrics: BackupMetrics,
}

#[derive(Debug, Default)]
struct State {
    running: BTreeMap<GroupId, Arc<Group>>,
    failed: BTreeMap<GroupId, HaltReason>,
    inactive: BTreeMap<GroupId, RequestedState>,
    /// The groups that have downloaded a snapshot and are being reopened on it. They are not listed as failed, because
    /// the operator would then restart the node.
    joined: BTreeSet<GroupId>,
    stopped: bool,
}

impl Groups {
    /// Adds a started group. Returns false if the node is stopping; the caller must then stop the group.
    pub fn add(&self, group: &Arc<Group>) -> bool {
        let mut state = self.state.write();
        if state.stopped {
            return false;
        }
        state.failed.remove(&group.id());
        state.inactive.remove(&group.id());
        state.joined.remove(&group.id());
        state.running.insert(group.id(), Arc::clone(group));
        true
    }

    /// Refreshes each group's peers. Call it after the network has the new list of groups: the network reports no peers for a group that it
    /// does not serve, and a peer announces a group only once.
    pub fn served_by_network(&self) {
        self.changed.notify_one();
    }

    /// Marks a group as stopped or removed by an administrator. The caller must still stop it.
    pub(crate) fn deactivate(&self, id: GroupId, requested: RequestedState) {
        self.close(id);
        if requested == RequestedState::Deleted {
            self.names.set(id, None);
        }
        let mut state = self.state.write();
        state.running.remove(&id);
        state.failed.remove(&id);
        state.joined.remove(&id);
        state.inactive.insert(id, requested);
    }

    /// Clears a group's stopped or removed state before it runs, for a group that opens in the background.
    pub(crate) fn activate(&self, id: GroupId) {
        self.state.write().inactive.remove(&id);
    }

    /// Returns the groups that an administrator has stopped or removed.
    pub(crate) fn inactive(&self) -> BTreeMap<GroupId, RequestedState> {
        self.state.read().inactive.clone()
    }

    /// Records a group's failure and returns whether the reason is new. The caller must still stop a running group.
    pub fn fail(&self, id: GroupId, failure: HaltReason) -> bool {
        let mut state = self.state.write();
        state.running.remove(&id);
        state.joined.remove(&id);
        let before = state.failed.insert(id, failure.clone());
        drop(state);
        before != Some(failure)
    }

    /// Marks a running group as being reopened on a downloaded snapshot. The caller must stop it and start it again.
    pub(crate) fn joined(&self, id: GroupId) {
        let mut state = self.state.write();
        state.running.remove(&id);
        state.joined.insert(id);
    }

    /// Returns the groups that are still opening, each with a description of its progress.
    pub(crate) fn opening(&self) -> BTreeMap<GroupId, String> {
        let joined = self.state.read().joined.clone().into_iter();
        let joined = joined.map(|id| (id, format!("group {id} opens its ledger from a snapshot")));
        let said = self.startup_tasks.said().into_iter();
        let said = said.filter_map(|(id, said)| Some((id, said.or_else(|| self.stores.how_far(id))?)));
        joined.chain(said).collect()
    }

    /// Cancels a group's background opening, and stops monitoring its external database.
    pub(crate) fn close(&self, id: GroupId) {
        self.startup_tasks.cancel(id);
        self.stores.close(id);
    }

    /// Returns the groups that failed to open because another process has locked their ledger.
    pub(crate) fn locked(&self) -> Vec<GroupId> {
        let state = self.state.read();
        let locked = state
            .failed
            .iter()
            .filter(|(_, failure)| failure.cause == HaltCause::Locked);
        locked.map(|(id, _)| *id).collect()
    }

    /// Clears a group's failure and returns whether there was one.
    pub(crate) fn forget(&self, id: GroupId) -> bool {
        let has_failed = self.state.write().failed.remove(&id).is_some();
        if has_failed {
            self.close(id);
        }
        has_failed
    }

    /// Returns the group with this id, if it is running.
    pub fn get(&self, id: GroupId) -> Option<Arc<Group>> {
        self.state.read().running.get(&id).cloned()
    }

    /// Returns why a group has failed, or its progress if it is still opening. Otherwise returns `None`.
    pub fn failure(&self, id: GroupId) -> Option<String> {
        let failure = self.state.read().failed.get(&id).map(ToString::to_string);
        failure.or_else(|| self.opening().remove(&id))
    }

    /// Returns the groups that failed to start or were closed after a fault, each with the reason.
    pub fn failures(&self) -> BTreeMap<GroupId, HaltReason> {
        self.state.read().failed.clone()
    }

    /// Returns the running groups, in order of their ids.
    pub fn running(&self) -> Vec<Arc<Group>> {
        self.state.read().running.values().cloned().collect()
    }

    /// Returns the lowest id among the running groups, if any.
    pub fn lowest(&self) -> Option<GroupId> {
        self.state.read().running.keys().next().copied()
    }

    /// Returns the id and genesis block hash of each running group, to announce to peers.
    pub fn served(&self) -> Vec<ServedGroup> {
        self.running().iter().map(|group| group.served()).collect()
    }

    /// Checks that all groups are ready and, if any is running, that the node is a member of at least one. The error
    /// gives the reason.
    pub fn readiness(&self) -> anyhow::Result<()> {
        self.readiness_among(|_| true)?;
        let running = self.running();
        let member = running.iter().find(|group| group.is_member());
        member
            .or_else(|| running.first())
            .map_or(Ok(()), |group| group.membership())
    }

    /// Checks the readiness of the groups that `counts` selects, and returns the first error. Membership is not
    /// required.
    pub fn readiness_among(&self, counts: impl Fn(GroupId) -> bool) -> anyhow::Result<()> {
        if let Some((_, why)) = self.failures().into_iter().find(|(id, _)| counts(*id)) {
            bail!(why.message);
        }
        if let Some((_, how_far)) = self.opening().into_iter().find(|(id, _)| counts(*id)) {
            bail!(how_far);
        }
        let running = self.running();
        running
            .iter()
            .filter(|group| counts(group.id()))
            .try_for_each(|group| group.readiness())
    }

    /// Succeeds if any group serves clients, even one in which this node currently may not vote, or if there are no
    /// groups. Otherwise returns the first group's error.
    pub fn serves(&self) -> anyhow::Result<()> {
        if self.running().iter().any(|group| group.serves().is_ok()) {
            Ok(())
        } else {
            self.readiness_among(|_| true)
        }
    }

    /// Checks that one group is running and ready, and that the node is a member. The error gives the reason.
    pub fn readiness_of(&self, id: GroupId) -> anyhow::Result<()> {
        match (self.get(id), self.failure(id)) {
            (Some(group), _) => group.membership().and_then(|()| group.readiness()),
            (None, Some(why)) => Err(anyhow!(why)),
            (None, None) => Err(match self.inactive().get(&id) {
                Some(requested) => anyhow!(describe_inactive(id, *requested)),
                None => anyhow!("this node is not in group {id}"),
            }),
        }
    }

    /// Forwards peer connections and disconnections to the groups, until `stop`.
    pub fn follow_peers(self: &Arc<Self>, network: NetworkHandle, stop: CancellationToken) {
        let groups = Arc::clone(self);
        let mut events = network.events();
        tokio::spawn(async move {
            let mut members = ReportedPeers::default();
            members.refresh(&groups, &network);
            loop {
                let event = tokio::select! {
                    () = stop.cancelled() => return,
                    () = groups.changed.notified() => {
                        members.refresh(&groups, &network);
                        continue;
                    }
                    event = events.recv() => event,
                };
                match event {
                    Ok(NetworkEvent::PeerUp { node_id, .. }) => info!(peer = %node_id.short(), "peer connected"),
                    Ok(NetworkEvent::PeerDown { node_id }) => {
                        info!(peer = %node_id.short(), "peer lost");
                        members.down(&groups, &node_id);
                    }
                    Ok(NetworkEvent::GroupsChanged { .. }) | Err(RecvError::Lagged(_)) => {}
                    Err(RecvError::Closed) => return,
                }
                members.refresh(&groups, &network);
            }
        });
    }

    /// Stops all groups, closes their ledgers and prevents new groups from being added.
    ///
    /// The ledgers must be closed here. If another task dropped the last reference, RocksDB could close while process
    /// exit destroys its global state, which aborts.
    pub fn stop(&self) {
        self.state.write().stopped = true;
        self.startup_tasks.stop(|| self.stores.stop());
        // Each group may wait for its backup target, and these waits must not add up.
        std::thread::scope(|scope| {
            for group in self.running() {
                let shared = Arc::clone(&group);
                let thread = std::thread::Builder::new().name(format!("stop-{}", group.id()));
                if thread.spawn_scoped(scope, move || shared.stop()).is_err() {
                    group.stop();
                }
            }
        });
        let stopped = std::mem::take(&mut self.state.write().running);
        for (id, group) in stopped {
            if !wait_closed(group) {
                info!(group = %id, "the ledger is still being read, and is left open");
            }
        }
    }
}

/// Returns the status message for a group that an administrator has stopped or removed.
pub(crate) fn describe_inactive(id: GroupId, requested: RequestedState) -> String {
    match requested {
        RequestedState::Deleted => format!("group {id} was removed; recoverGroup and startGroup bring it back"),
        RequestedState::Stopped | RequestedState::Running => format!("group {id} is stopped; startGroup starts it"),
    }
}

/// For each group, the peers that it has been notified of as connected. A restarted group begins with none.
#[derive(Default)]
struct ReportedPeers(BTreeMap<GroupId, (Weak<Group>, Vec<althing_types::NodeId>)>);

impl ReportedPeers {
    fn notified(&mut self, group: &Arc<Group>) -> &mut Vec<althing_types::NodeId> {
        let (known, notified) = self.0.entry(group.id()).or_default();
        if !std::ptr::eq(known.as_ptr(), Arc::as_ptr(group)) {
            *known = Arc::downgrade(group);
            notified.clear();
        }
        notified
    }

    /// Notifies each group of the peers that have connected or disconnected. A peer counts only if it has the same
    /// block 0.
    fn refresh(&mut self, groups: &Groups, network: &NetworkHandle) {
        for group in groups.running() {
            let now = network.peers_of(group.id());
            let before = self.notified(&group);
            for lost in before.iter().filter(|peer| !now.contains(peer)) {
                group.peer(*lost, false);
            }
            for added in now.iter().filter(|peer| !before.contains(peer)) {
                group.peer(*added, true);
            }
            *before = now;
        }
    }

    /// Notifies the groups that `peer` has disconnected, even if it has already reconnected. They then see it connect
    /// again, and resend their status.
    fn down(&mut self, groups: &Groups, peer: &althing_types::NodeId) {
        for group in groups.running() {
            let notified = self.notified(&group);
            if notified.contains(peer) {
                notified.retain(|other| other != peer);
                group.peer(*peer, false);
            }
        }
    }
}
