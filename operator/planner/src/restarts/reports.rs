//! Builds a [`NamespaceSnapshot`] from observed processes and node reports: the sealers of each group, their liveness
//! and the leader.
//!
//! A local node's liveness comes from its own report or, without one, from the readiness of its process. Another
//! agency's sealer is live if a local node that is in sync reports it so. All other sealers count as down.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::status::{GroupRole, GroupStatus, NodeStatus};
use althing_types::{B256, FaultModel, GroupId, NodeId};
use jiff::Timestamp;

use super::snapshot::DesiredNode;
use super::{GroupSnapshot, NamespaceSnapshot, NodeSnapshot, NonParticipants, Sealer, images};
use crate::governance::Witnesses;
use crate::health::status::{ConditionStatus, ConditionType, ObjectRef};
use crate::name::{GroupName, NodeName};
use crate::plan::{Identity, Observed, ProcessState};

/// The properties of a group that the safety rules for stopping nodes take from the manifests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredGroup {
    pub name: GroupName,
    /// The group's numeric id.
    pub id: GroupId,
    pub fault_model: FaultModel,
    /// The sealers named in the group's genesis.
    pub sealers: Vec<NodeName>,
    /// The local nodes that take part in the group.
    pub members: BTreeSet<NodeName>,
    /// The hash of the group's genesis, once it is known.
    pub genesis_hash: Option<B256>,
    /// The time until which disruptions may stop the group, from `spec.local.pauseUntil`.
    pub pause_until: Option<Timestamp>,
    /// Whether the group may pause for a restart while it tolerates no fault, from `spec.local.pauseForRestarts`.
    pub pause_for_restarts: bool,
    /// The local nodes that must agree on a reported list of sealers.
    pub witnesses: Witnesses,
}

/// Combines observations and manifests into the state that the safety rules for stopping nodes read. `own` lists the
/// nodes that this namespace runs, `ids` has the nodeIDs of all known nodes, and `wanted` has the desired state of
/// local nodes.
pub fn take_snapshot(
    observed: &Observed,
    own: &BTreeSet<NodeName>,
    ids: &BTreeMap<NodeName, NodeId>,
    groups: &[DeclaredGroup],
    mut wanted: BTreeMap<NodeName, DesiredNode>,
) -> NamespaceSnapshot {
    let index = ReportIndex::new(observed, own, ids);
    let nodes = observed.nodes.processes.iter().map(|(name, found)| {
        let node = NodeSnapshot {
            state: found.state,
            container: found.process.container.clone(),
            wanted: wanted.remove(name),
            run: observed.nodes.runs.get(name).cloned().unwrap_or_default(),
            previous_image: images(observed, name).1,
            restart_blocker: observed.nodes.restart_blockers.get(name).cloned(),
        };
        (name.clone(), node)
    });
    let nodes = nodes.collect();
    let last_image = |name: &NodeName| {
        let object = ObjectRef::Node(name.clone());
        let status = observed
            .records
            .statuses
            .iter()
            .find(|status| status.object == object)?;
        let suspension = status
            .condition(ConditionType::Suspended)
            .filter(|it| it.status == ConditionStatus::True);
        let since = suspension.map(|it| it.last_transition_time);
        Some((name.clone(), (status.details.image.clone()?, since)))
    };
    let absent = own.iter().filter(|name| !observed.nodes.processes.contains_key(*name));
    NamespaceSnapshot {
        nodes,
        last_images: absent.filter_map(last_image).collect(),
        missing: wanted
            .into_iter()
            .map(|(name, wanted)| (name, wanted.container))
            .collect(),
        groups: groups
            .iter()
            .map(|group| (group.name.clone(), index.group(group)))
            .collect(),
        // A process that was told to stop can end at any moment, like one that may be evicted.
        evictable: &observed.nodes.evictable | &observed.nodes.stopping,
        suspended: BTreeSet::new(),
        canary_period: observed.nodes.canary_period,
        has_pods: observed.platform.runs_images(),
        unanswered: &observed.answers.unanswered | &observed.answers.unconfirmed,
    }
}

struct ReportIndex<'a> {
    observed: &'a Observed,
    /// The name of each node whose key is or was in this namespace, by nodeID. It includes nodes whose manifest has
    /// been deleted.
    own_ids: BTreeMap<NodeId, NodeName>,
    own: &'a BTreeSet<NodeName>,
    ids: &'a BTreeMap<NodeName, NodeId>,
    names: BTreeMap<NodeId, &'a NodeName>,
}

/// The status that one local node reports for one group.
struct MemberReport<'a> {
    node: &'a NodeName,
    report: &'a GroupStatus,
}

impl<'a> ReportIndex<'a> {
    fn new(observed: &'a Observed, own: &'a BTreeSet<NodeName>, ids: &'a BTreeMap<NodeName, NodeId>) -> Self {
        let kept =
            observed
                .keys
                .identities
                .iter()
                .filter_map(|(identity, found)| match (identity, found.key.public()) {
                    (Identity::Node(name), Some(key)) => Some((key.node_id()?, name.clone())),
                    _ => None,
                });
        let running = observed
            .nodes
            .processes
            .iter()
            .map(|(name, found)| (found.process.node_id, name.clone()));
        let declared = own
            .iter()
            .filter_map(|name| ids.get(name).map(|id| (*id, name.clone())));
        Self {
            observed,
            own_ids: kept.chain(running).chain(declared).collect(),
            own,
            ids,
            names: ids.iter().map(|(name, id)| (*id, name)).collect(),
        }
    }

    /// Returns the status report of `node` if it is running. A stopped node's report is stale and is ignored.
    fn report(&self, node: &NodeName) -> Option<&'a NodeStatus> {
        let runs = |node| {
            self.observed
                .nodes
                .processes
                .get(node)
                .is_some_and(|found| found.state != ProcessState::Stopped)
        };
        let report = self.observed.answers.reports.get(node)?;
        if runs(node) { Some(report) } else { None }
    }

    fn reports_of(&self, id: GroupId) -> impl Iterator<Item = MemberReport<'a>> {
        let nodes = self.observed.answers.reports.keys();
        nodes.filter_map(move |node| {
            let report = self.report(node)?.groups.get(&id)?;
            Some(MemberReport { node, report })
        })
    }

    /// Returns whether the reported genesis hash matches the group's. If either is unknown, they are assumed to match.
    fn is_same_chain(group: &DeclaredGroup, report: &GroupStatus) -> bool {
        match (group.genesis_hash, report.genesis_hash) {
            (Some(recorded), Some(running)) => recorded == running,
            _ => true,
        }
    }

    fn is_in_sync(&self, group: &DeclaredGroup, node: &NodeName) -> bool {
        let state = self.observed.nodes.processes.get(node).map(|found| found.state);
        match (state, self.report(node)) {
            (None | Some(ProcessState::Stopped), _) => false,
            // The state of a node that does not answer queries is unknown.
            (Some(state), None) => state == ProcessState::Ready && !self.observed.answers.unresponsive.contains(node),
            (Some(_), Some(report)) => {
                let member = report.groups.get(&group.id);
                member.is_some_and(|member| member.takes_part() && Self::is_same_chain(group, member))
            }
        }
    }

    fn is_opening(&self, id: GroupId, node: &NodeName) -> bool {
        let report = if self.observed.answers.unconfirmed.contains(node) {
            None
        } else {
            self.report(node)
        };
        report
            .and_then(|it| it.groups.get(&id))
            .is_some_and(GroupStatus::is_opening)
    }

    /// Returns whether a local sealer that runs but sends no status report may still be voting. That is assumed if it
    /// is among the `live_peers` that other local nodes see or, without such reports, if its process is ready.
    fn may_vote_without_report(&self, sealer: &Sealer, live_peers: Option<&BTreeSet<NodeId>>) -> bool {
        let unresponsive = sealer.node.as_ref().filter(|node| self.report(node).is_none());
        let state = unresponsive.and_then(|node| Some(self.observed.nodes.processes.get(node)?.state));
        match (state, live_peers) {
            (None | Some(ProcessState::Stopped), _) => false,
            (Some(_), Some(live_peers)) => sealer.id.is_some_and(|id| live_peers.contains(&id)),
            (Some(state), None) => state == ProcessState::Ready,
        }
    }

    fn group(&self, group: &DeclaredGroup) -> GroupSnapshot {
        let reports_of = || {
            self.reports_of(group.id)
                .filter(|member| Self::is_same_chain(group, member.report))
        };
        let listing = || reports_of().filter(|member| !member.report.sealers.is_empty());
        // A list of sealers counts only up to the height at which enough nodes report it.
        let agreed = listing().filter_map(|member| {
            let same = listing().filter(|it| it.report.sealers == member.report.sealers);
            let height = group.witnesses.reached(same.map(|it| (it.node, it.report.height)))?;
            Some((height.min(member.report.height), member))
        });
        // A participating node outranks a higher one that is halted or cut off.
        let newest = agreed.max_by_key(|(height, member)| (member.report.takes_part(), *height, member.report.view));
        let live_peers: BTreeSet<NodeId> = reports_of()
            .filter(|member| member.report.takes_part())
            .flat_map(|member| member.report.live.iter().copied())
            .collect();
        // A node that runs the group is a member even if no manifest lists it any more.
        let running = self.observed.nodes.processes.iter().filter(|(_, found)| {
            found.state != ProcessState::Stopped && found.process.groups.iter().any(|it| it.id == group.id)
        });
        let members = group.members.iter().cloned();
        let members = members.chain(running.map(|(name, _)| name.clone()));
        let members: BTreeSet<NodeName> = members
            .chain(self.reports_of(group.id).map(|member| member.node.clone()))
            .collect();
        let in_sync: BTreeSet<_> = members
            .iter()
            .filter(|node| self.is_in_sync(group, node))
            .cloned()
            .collect();
        let agreed = newest.as_ref().map(|(height, member)| (*height, member));
        let reported = listing().next().and_then(|_| self.sealers(group, agreed));
        let sealers = match reported.or_else(|| self.last_sealers(group)) {
            Some(ids) => self.identify_sealers(ids.iter().map(|id| (self.name_of(id), Some(*id)))),
            None => self.identify_sealers(
                group
                    .sealers
                    .iter()
                    .map(|name| (Some(name.clone()), self.ids.get(name).copied())),
            ),
        };
        let is_live = |sealer: &Sealer| match &sealer.node {
            Some(node) if sealer.is_own => self.is_in_sync(group, node),
            _ => sealer.id.is_some_and(|id| live_peers.contains(&id)),
        };
        let genesis_mismatches = self
            .reports_of(group.id)
            .filter(|member| !Self::is_same_chain(group, member.report));
        let is_reported = listing().any(|member| member.report.takes_part());
        let non_participants = match reports_of().next() {
            Some(first) if !is_reported => Some(NonParticipants {
                why: format!(
                    "{} {}",
                    first.node,
                    first.report.not_ready.as_deref().unwrap_or("is not in sync")
                ),
            }),
            _ => None,
        };
        GroupSnapshot {
            non_participants,
            id: group.id,
            fault_model: group.fault_model,
            is_reported,
            leader: newest
                .and_then(|(_, member)| member.report.leader)
                .and_then(|id| self.name_of(&id)),
            observers: self.observers(reports_of()),
            sealers: sealers
                .into_iter()
                .map(|sealer| Sealer {
                    is_live: is_live(&sealer),
                    may_be_live: is_live(&sealer)
                        || self.may_vote_without_report(&sealer, is_reported.then_some(&live_peers)),
                    ..sealer
                })
                .collect(),
            opening: members
                .iter()
                .filter(|node| self.is_opening(group.id, node))
                .cloned()
                .collect(),
            members,
            in_sync,
            genesis_mismatches: genesis_mismatches
                .filter_map(|member| Some((member.node.clone(), member.report.genesis_hash?)))
                .collect(),
            pause_until: group.pause_until,
            pause_for_restarts: group.pause_for_restarts,
        }
    }

    /// Returns the group's sealers from the report on which enough nodes have `agreed` up to a height, or from the
    /// governance state if that is more recent or there is no such report. The state is read after the reports, and a
    /// block in between may have changed the sealers.
    fn sealers(&self, group: &DeclaredGroup, agreed: Option<(u64, &MemberReport<'a>)>) -> Option<Vec<NodeId>> {
        let is_one_chain = self
            .reports_of(group.id)
            .all(|member| Self::is_same_chain(group, member.report));
        match self.observed.answers.chains.get(&group.name) {
            Some(chain) if is_one_chain && agreed.is_none_or(|(height, _)| chain.now.height > height) => {
                Some(chain.governance.sealers().as_slice().to_vec())
            }
            _ => agreed.map(|(_, member)| member.report.sealers.clone()),
        }
    }

    /// Returns the sealers last recorded in the Group's status, if any. Unlike the genesis, this list includes sealers
    /// that were added by vote.
    fn last_sealers(&self, group: &DeclaredGroup) -> Option<Vec<NodeId>> {
        let object = ObjectRef::Group(group.name.clone());
        let status = self
            .observed
            .records
            .statuses
            .iter()
            .find(|status| status.object == object)?;
        Some(status.details.sealers.clone()).filter(|sealers| !sealers.is_empty())
    }

    fn observers(&self, reports_of: impl Iterator<Item = MemberReport<'a>>) -> Vec<NodeId> {
        let observers = reports_of.filter(|member| member.report.role == Some(GroupRole::Observer));
        observers.filter_map(|member| self.id_of(member.node)).collect()
    }

    fn id_of(&self, node: &NodeName) -> Option<NodeId> {
        let running = self
            .observed
            .nodes
            .processes
            .get(node)
            .map(|found| found.process.node_id);
        self.ids.get(node).copied().or(running)
    }

    fn name_of(&self, id: &NodeId) -> Option<NodeName> {
        let declared = self.names.get(id).copied().or_else(|| self.own_ids.get(id));
        declared.cloned()
    }

    /// Builds a `Sealer` for each pair of name and nodeID, noting whether it is local. The caller fills in liveness.
    fn identify_sealers(&self, sealers: impl Iterator<Item = (Option<NodeName>, Option<NodeId>)>) -> Vec<Sealer> {
        let identify = |(node, id): (Option<NodeName>, Option<NodeId>)| Sealer {
            is_own: id.is_some_and(|id| self.own_ids.contains_key(&id))
                || node
                    .as_ref()
                    .is_some_and(|node| self.own.contains(node) || self.observed.nodes.processes.contains_key(node)),
            is_live: false,
            may_be_live: false,
            node,
            id,
        };
        sealers.map(identify).collect()
    }
}
