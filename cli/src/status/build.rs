//! Derives a `NamespaceStatus` from an `Observation`: the role and lag of each node, and the live sealers and overall
//! health of each group. This module performs no I/O.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Group, MemberRole};
use althing_governance::Role;
use althing_planner::governance::Directory;
use althing_planner::governance::tolerance::{Owners, Shares, unaccepted};
use althing_planner::health::diagnosis::{GroupEvidence, NodeEvidence, liveness};
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::name::{AgencyName, NodeName};
use althing_types::status::{GroupRole, GroupStatus, NodeStatus, silent_sealers};
use althing_types::{FaultModel, GroupId, NodeId};

use super::model::{
    AgencyState, ChainRole, GroupState, MemberHealth, MemberState, NamespaceStatus, NodeState, RaisedVersion, Verdict,
};
use super::observation::{Gap, Listeners, NodeHealth, Observation, Platform};
use super::{NamespaceIndex, Review, approval, bridge, certificate, requests};

impl NamespaceStatus {
    /// Derives the status of a namespace from the data that a backend has read. The list of `doctor` findings is left
    /// empty.
    pub fn of(observation: &Observation) -> Self {
        let ids = observation.group_ids();
        let mut groups: Vec<_> = ids.into_iter().map(|id| observation.group(id)).collect();
        let mut nodes: Vec<_> = observation
            .node_names()
            .map(|it| observation.node(it, &groups))
            .collect();
        let owners = observation.owners();
        for group in &mut groups {
            observation.add_tolerance(group, &owners);
            observation.judge(group, &nodes);
        }
        // A sealer that could not be queried counts as in sync if a peer reports it as live.
        for node in &mut nodes {
            for member in node.groups.iter_mut().filter(|it| it.health == MemberHealth::Unknown) {
                let is_live = |id| groups.iter().any(|it| it.id == member.group && it.live.contains(&id));
                if node.node_id.is_some_and(is_live) {
                    member.health = MemberHealth::InSync;
                }
            }
        }
        let index = NamespaceIndex {
            asks: requests::all(observation),
            ..observation.index.clone()
        };
        let mut status = Self {
            namespace: observation.index.namespace.clone(),
            platform: observation.platform,
            edition: observation.edition,
            agencies: observation.agencies(&groups),
            bridges: bridge::all(observation),
            objects: super::object::all(observation),
            certificates: certificate::all(observation),
            keys: super::key::all(observation),
            approvals: vec![],
            offers: super::offer::all(observation),
            nodes,
            groups,
            findings: vec![],
            gaps: observation.gaps.clone(),
            index,
            owners,
            manifests: observation.manifests.clone(),
            source: observation.source.clone(),
        };
        status.review_proposals();
        // On a machine, the recorded status dates from the last `up` and may be outdated, so it is not used.
        let unread = status
            .groups
            .iter()
            .filter(|it| it.chain.is_none() && status.platform == Platform::Cluster);
        let recorded = unread.filter_map(|group| {
            let changes = &observation.group_status(group.id)?.details.changes;
            Some(approval::recorded(&status, group, changes))
        });
        let recorded: Vec<_> = recorded.flatten().collect();
        status.approvals.extend(recorded);
        status
    }

    /// Computes `approvals`, and the gaps in `spec.agreed`, from the groups' chains and the index.
    pub(crate) fn review_proposals(&mut self) {
        let reviews: Vec<_> = self.groups.iter().filter_map(|group| Review::of(self, group)).collect();
        let approvals = reviews.iter().flat_map(Review::approvals).collect();
        let gaps: Vec<_> = reviews.into_iter().flat_map(|review| review.gaps).collect();
        self.approvals = approvals;
        self.gaps
            .retain(|gap| !matches!(gap, Gap::Entry { .. } | Gap::Outside { .. }));
        self.gaps.extend(gaps);
    }

    /// Returns the names and the owners of the keys that the namespace knows.
    pub const fn directory(&self) -> Directory<'_> {
        Directory {
            names: self.index.names(),
            owners: &self.owners,
        }
    }
}

impl Observation {
    fn reports(&self) -> impl Iterator<Item = (&NodeName, &NodeStatus)> {
        let answers = self.answers.iter();
        answers.filter_map(|(node, answer)| Some((node, answer.report.as_ref().ok()?)))
    }

    /// Returns the nodes that have answered, for a diagnosis.
    pub(crate) fn node_evidence(&self) -> Vec<NodeEvidence<'_>> {
        let nodes = self.reports().map(|(name, report)| NodeEvidence {
            name,
            id: self.index.nodes.get(name).copied(),
            pid: self.nodes.get(name).and_then(|it| it.pid),
            report,
        });
        nodes.collect()
    }

    /// Returns what a diagnosis needs to know about a group besides the reports.
    pub(crate) fn group_evidence(&self, group: &GroupState, nodes: &[NodeState]) -> GroupEvidence {
        let absent = (nodes.iter()).filter(|it| it.is_own && !it.is_hidden() && it.peers.is_none());
        GroupEvidence {
            genesis: self.group_status(group.id).and_then(|it| it.details.genesis_hash),
            sealers: group.sealers.clone(),
            fault_model: self.fault_model(group.id),
            absent: absent.filter_map(|it| it.node_id).collect(),
        }
    }

    fn fault_model(&self, id: GroupId) -> FaultModel {
        let of_chain = self.chains.get(&id).map(|chain| chain.governance.fault_model());
        let of_genesis = || Some(self.groups.get(&id)?.protocol?.fault_model());
        of_chain.or_else(of_genesis).unwrap_or_default()
    }

    /// Returns the ids of the groups that the backend knows, and of those that a node runs or has failed to run. A
    /// node's report of a group that an administrator has stopped on it does not add that group.
    pub(super) fn group_ids(&self) -> BTreeSet<GroupId> {
        let run = self.answers.values().flat_map(|answer| {
            let groups = answer.report.iter().flat_map(|report| &report.groups);
            groups.filter(|(_, group)| group.role.is_some() || group.has_failed())
        });
        self.groups.keys().chain(run.map(|(id, _)| id)).copied().collect()
    }

    /// Returns the nodes that have opened a group's ledger, with their reports, sorted by descending height. At equal
    /// height, members come before non-members, and running groups before halted ones.
    pub(super) fn by_height(&self, id: GroupId) -> Vec<(&NodeName, &GroupStatus)> {
        let all = self
            .reports()
            .filter_map(|(node, report)| Some((node, report.groups.get(&id)?)));
        let mut open: Vec<_> = all.filter(|(_, group)| group.role.is_some()).collect();
        open.sort_by_key(|(_, group)| {
            let is_member = matches!(group.role, Some(GroupRole::Sealer | GroupRole::Observer));
            Reverse((group.height, is_member, group.halted.is_none()))
        });
        open
    }

    fn group_status(&self, id: GroupId) -> Option<&ObjectStatus> {
        self.status(&ObjectRef::Group(self.groups.get(&id)?.name.clone()?))
    }

    fn group_manifest(&self, group: &GroupState) -> Option<&Group> {
        self.manifests.as_ref()?.groups.get(group.name.as_ref()?)
    }

    /// Returns the sealers and the observers of a group. They come from the governance state if available, otherwise
    /// from the nodes' reports (the highest node's for the sealers), and otherwise from the Group's recorded status.
    fn lists(&self, id: GroupId) -> (Vec<NodeId>, Vec<NodeId>) {
        if let Some(chain) = self.chains.get(&id) {
            let governance = &chain.governance;
            return (governance.sealers().as_slice().to_vec(), governance.observers());
        }
        let open = self.by_height(id);
        let recorded = self.group_status(id).map(|status| &status.details);
        let sealers = open.first().map(|(_, group)| &group.sealers);
        let sealers = sealers.or_else(|| recorded.map(|it| &it.sealers));
        let mut observers: BTreeSet<_> = recorded.iter().flat_map(|it| &it.observers).copied().collect();
        for (node, group) in &open {
            match self.index.nodes.get(*node) {
                Some(node) if group.role == Some(GroupRole::Observer) => observers.insert(*node),
                Some(node) => observers.remove(node),
                None => false,
            };
        }
        let mut sealers = sealers.cloned().unwrap_or_default();
        sealers.sort_unstable();
        (sealers, observers.into_iter().collect())
    }

    /// Builds the state of a group, except for the fields that [`Self::add_tolerance`] and [`Self::judge`] fill in.
    fn group(&self, id: GroupId) -> GroupState {
        let known = self.groups.get(&id).cloned().unwrap_or_default();
        let (sealers, observers) = self.lists(id);
        let chain = self.chains.get(&id);
        let fault_model = self.fault_model(id);
        let recorded = || self.group_status(id).map(|status| status.details.permissions.clone());
        let permissions = chain.map(|chain| self.index.names().permissions(&chain.governance));
        GroupState {
            namespace: self.index.namespace.clone(),
            id,
            name: known.name,
            declared: self.nodes.values().any(|node| node.groups.contains(&id)),
            protocol: known.protocol,
            verdict: Verdict::Unknown,
            quorum: fault_model.quorum(sealers.len()),
            faults_tolerated: fault_model.faults_tolerated(sealers.len()),
            tolerance: None,
            unaccepted_powers: vec![],
            possible_voters: sealers.len(),
            sealers,
            observers,
            live: vec![],
            live_sealers: None,
            leader: None,
            view: None,
            height: self.by_height(id).first().map(|(_, group)| group.height),
            genesis_height: self.by_height(id).first().map_or(0, |(_, group)| group.genesis_height),
            had_archive_node: self.group_status(id).is_some_and(|it| it.details.had_archive_node),
            raised: chain.and_then(RaisedVersion::of),
            extensions: chain.map_or_default(|chain| {
                let active = chain.governance.extensions().active();
                active
                    .map(|it| format!("{}, version {} at {}", it.name, it.version, it.address))
                    .collect()
            }),
            links: self
                .by_height(id)
                .first()
                .map_or_default(|(_, group)| group.links.clone()),
            relayers: self.group_status(id).map_or_default(|it| it.details.relayers.clone()),
            forked: false,
            stalled: false,
            silent: vec![],
            source: None,
            endpoint: None,
            endpoint_in_cluster: None,
            chain_id: known.genesis.as_ref().map(|it| it.evm_chain_id),
            genesis: known.genesis,
            chain: chain.cloned(),
            permissions: permissions.or_else(recorded).unwrap_or_default(),
        }
    }

    /// Returns the name of the agency that runs `node`, according to its process or else its manifest.
    fn agency_of(&self, node: &NodeName) -> Option<&str> {
        let own = self.nodes.get(node).and_then(|own| own.agency.as_ref());
        own.map(AgencyName::as_str)
            .or_else(|| self.manifests.as_ref()?.agency_name_of(node.as_str()))
    }

    fn owners(&self) -> Owners {
        let owners = Owners::new(&self.index.nodes, &self.index.accounts, |node| self.agency_of(node));
        self.statuses
            .iter()
            .fold(owners, |owners, status| match &status.object {
                ObjectRef::Agency(name) => {
                    owners.with_keys(name, &status.details.former_accounts, &status.details.announced_keys)
                }
                _ => owners,
            })
    }

    /// Fills in what single agencies can do to `group`, and which of those powers its manifest does not accept.
    fn add_tolerance(&self, group: &mut GroupState, owners: &Owners) {
        // On a machine, the recorded status dates from the last `up` and may be outdated.
        let recorded = if self.platform == Platform::Cluster {
            self.group_status(group.id)
        } else {
            None
        };
        let current = group
            .chain
            .as_ref()
            .map(|it| Shares::of_chain(&it.governance, owners).tolerance());
        group.tolerance = current.or_else(|| recorded?.details.tolerance.clone());
        let local = self.group_manifest(group).and_then(|it| it.spec.local.as_ref());
        let accepted = local.map_or(&[][..], |it| &it.accepted_powers);
        group.unaccepted_powers = group.tolerance.iter().flat_map(|it| unaccepted(it, accepted)).collect();
    }

    /// Adds node names to a node's `message`, which refers to other nodes only by the first digits of their nodeIDs.
    fn with_names(&self, message: &str) -> String {
        self.index.nodes.iter().fold(message.to_owned(), |text, (name, id)| {
            text.replace(&format!(" {}", id.short()), &format!(" {name} ({})", id.short()))
        })
    }

    fn node_names(&self) -> impl Iterator<Item = &NodeName> {
        let declared = self.manifests.iter().flat_map(|manifests| manifests.nodes.keys());
        let all: BTreeSet<_> = self
            .nodes
            .keys()
            .chain(self.index.nodes.keys())
            .chain(declared)
            .collect();
        all.into_iter()
    }

    fn node(&self, name: &NodeName, groups: &[GroupState]) -> NodeState {
        let own = self.nodes.get(name);
        let answer = self.answers.get(name);
        let report = answer.and_then(|answer| answer.report.as_ref().ok());
        let node_id = self.index.nodes.get(name).copied();
        let status = self.status(&ObjectRef::Node(name.clone()));
        let details = status.map(|status| &status.details);
        let is_suspended = report.is_none() && status.is_some_and(|status| status.is(ConditionType::Suspended));
        let spec = self
            .manifests
            .as_ref()
            .and_then(|it| it.nodes.get(name))
            .map(|it| &it.spec);
        // A node of this machine that was never started has no process yet.
        let is_unstarted = spec.is_some_and(|spec| spec.external.is_none());
        let is_peer = |id| self.reports().any(|(_, report)| report.tls.peers.contains_key(&id));
        let mut listeners = own.map_or_else(Listeners::default, |own| own.listeners.clone());
        listeners.p2p = listeners.p2p.or_else(|| details?.address.clone());
        NodeState {
            namespace: self.index.namespace.clone(),
            name: name.clone(),
            agency: self.agency_of(name).and_then(|it| AgencyName::new(it).ok()),
            node_id,
            is_own: own.is_some() || is_suspended,
            state: match own {
                _ if is_suspended => NodeHealth::Suspended,
                Some(own) => own.state,
                None if is_unstarted => NodeHealth::Stopped,
                None if node_id.is_some_and(is_peer) => NodeHealth::Connected,
                None if self.reports().next().is_some() => NodeHealth::Unreached,
                None => NodeHealth::Unknown,
            },
            unreachable: answer.and_then(|answer| answer.report.as_ref().err().cloned()),
            not_ready: own.and_then(|own| Some(self.with_names(own.not_ready.as_ref()?))),
            cannot_sign: report.is_some_and(|report| report.signer_problem.is_some()),
            version: report.map(|report| report.version.clone()),
            image: details.and_then(|details| details.image.clone()),
            pid: own.and_then(|own| own.pid),
            peers: report.map(|report| report.tls.peers.keys().copied().collect()),
            certificate_not_after: details.and_then(|details| details.certificate_not_after),
            disk: report.and_then(|report| super::DiskForecast::of(report.disk?)),
            encryption: report.and_then(|report| report.encryption.clone()),
            listeners,
            groups: groups.iter().filter_map(|group| self.member(name, group)).collect(),
        }
    }

    /// Builds the role and health of the node `name` in `group`. Returns `None` if the node does not run the group and
    /// is not assigned to it by the chain or the manifests.
    fn member(&self, name: &NodeName, group: &GroupState) -> Option<MemberState> {
        let id = group.id;
        let answer = self.answers.get(name);
        let report = answer.and_then(|answer| answer.report.as_ref().ok());
        let reported = report.and_then(|report| report.groups.get(&id));
        let open = reported.filter(|reported| reported.role.is_some());
        let is_among = |list: &[NodeId]| self.index.nodes.get(name).is_some_and(|node| list.contains(node));
        let role = match open.and_then(|open| open.role) {
            _ if is_among(&group.sealers) => ChainRole::Sealer,
            _ if is_among(&group.observers) => ChainRole::Observer,
            _ if group.sealers.is_empty() => ChainRole::Unknown,
            None => ChainRole::Free,
            Some(GroupRole::Joining) => ChainRole::Joining,
            // A node that has missed its removal still lists itself.
            Some(_) => ChainRole::Removed,
        };
        let behind = |open: &GroupStatus| group.height.unwrap_or_default().saturating_sub(open.height);
        let mut member = MemberState {
            group: id,
            name: group.name.clone(),
            declared: self.nodes.get(name).is_some_and(|own| own.groups.contains(&id)),
            role,
            declared_role: self.group_manifest(group).map(|group| declared_role(group, name)),
            health: MemberHealth::Unknown,
            height: open.map(|open| open.height),
            view: open.map(|open| open.view),
            lag: open.map(|open| behind(open).max(open.blocks_behind)),
            halted: reported.is_some_and(GroupStatus::has_failed),
            abstains: open.is_some_and(GroupStatus::abstains),
            stalled: open.is_some_and(|open| open.stalled),
            forked: open.is_some_and(|open| open.forked_at.is_some()),
            loading: open.and_then(|open| open.loading.clone()),
            past: open.and_then(|open| open.past.clone()),
            history: open.map(|open| open.history.clone()),
            store: report.and_then(|report| report.stores.get(&id)).cloned(),
            // Until the group is open, its entry describes a failed restore, which `message` reports.
            backup: open.and(report).and_then(|report| report.backups.get(&id)).cloned(),
            incarnation: open.and_then(|open| open.incarnation),
            message: reported.and_then(|it| Some(self.with_names(it.not_ready.as_ref().or(it.halted.as_ref())?))),
        };
        member.health = match open {
            _ if member.forked => MemberHealth::Forked,
            _ if member.halted => MemberHealth::Halted,
            None if report.is_some() => MemberHealth::NotRunning,
            None => MemberHealth::Unknown,
            Some(_) if member.is_outside() => MemberHealth::NotMember,
            Some(_) if member.abstains => MemberHealth::Abstains,
            Some(_) if member.stalled => MemberHealth::Stalled,
            Some(open) if open.takes_part() && !member.lacks_store() => MemberHealth::InSync,
            Some(_) => MemberHealth::NotReady,
        };
        if member.is_outside() {
            member.lag = None;
        }
        let is_listed = matches!(role, ChainRole::Sealer | ChainRole::Observer);
        let is_named = member.declared_role.is_some_and(|role| role != Role::Free);
        (member.is_hosted() || is_listed || is_named).then_some(member)
    }

    /// Fills in the fields of `group` that depend on its members' reports, such as the live sealers, the leader, the
    /// node to query for chain data, and the overall health.
    fn judge(&self, group: &mut GroupState, nodes: &[NodeState]) {
        let id = group.id;
        let report = |node: &NodeState| self.answers.get(&node.name)?.report.as_ref().ok()?.groups.get(&id);
        let members = || nodes.iter().filter_map(|node| Some((node, node.member(id)?)));
        let evidence = self.group_evidence(group, nodes);
        let count = liveness(&self.node_evidence(), id, &evidence);
        group.possible_voters = count.possible;
        let live = count.live;
        let is_unknown = group.height.is_none() && members().any(|(node, it)| it.is_hosted() && node.is_hidden());
        group.live_sealers = (!is_unknown).then_some(live.len());
        group.live = live;
        let inside = || members().filter(|(_, member)| member.height.is_some() && !member.is_outside());
        let serving = || inside().filter(|(_, member)| !member.halted);
        let source = inside().min_by_key(|(_, member)| (member.halted, Reverse(member.height)));
        group.source = source.map(|(node, _)| node.name.clone());
        // Take the leader and the view from a sealer if possible, because observers take no part in consensus rounds.
        let voter = serving().min_by_key(|(_, it)| (it.role != ChainRole::Sealer, Reverse((it.height, it.view))));
        let round = voter.and_then(|(node, _)| report(node));
        let is_down = |id: &NodeId| {
            let is_unable = |(node, it): (&NodeState, &MemberState)| {
                node.node_id == Some(*id) && it.height.is_some() && !it.can_vote()
            };
            evidence.absent.contains(id) || members().any(is_unable)
        };
        let leader = round.and_then(|it| it.leader).filter(|it| !is_down(it));
        group.leader = leader;
        group.view = round.map(|it| it.view);
        let rpc = serving().find_map(|(node, _)| node.listeners.rpc.as_ref());
        group.endpoint = rpc.map(|rpc| format!("{rpc}/group/{id}"));
        // A user who may not query the nodes still gets the URL of one that the manifests assign to the group.
        let mut hosts = serving().chain(members().filter(|(_, member)| member.declared));
        let rpc = hosts.find_map(|(node, _)| node.listeners.rpc_in_cluster.as_ref());
        group.endpoint_in_cluster = rpc.map(|rpc| format!("{rpc}/group/{id}"));
        group.forked = members().any(|(_, member)| member.forked);
        group.stalled = serving().any(|(_, member)| member.stalled && member.lag == Some(0));
        group.silent = silent_sealers(serving().filter_map(|(node, _)| report(node)));
        // The states of pods are fresher than a Group's status, which stays as it is while no operator runs.
        let unready = members().filter(|(node, member)| {
            member.role == ChainRole::Sealer && matches!(node.state, NodeHealth::Running | NodeHealth::Stopped)
        });
        let is_doubtful = group.sealers.len().saturating_sub(unready.count()) < group.quorum;
        let is_suspended = self
            .group_status(id)
            .is_some_and(|status| status.is(ConditionType::Suspended));
        group.verdict = match group.live.len() {
            0 if is_suspended => Verdict::Suspended,
            _ if group.forked => Verdict::Forked,
            _ if group.stalled || group.lacks_quorum() => Verdict::Stalled,
            live if live > group.quorum => Verdict::Healthy,
            live if live == group.quorum => Verdict::AtRisk,
            _ if self.platform == Platform::Cluster && group.height.is_none() => {
                match recorded_verdict(self.group_status(id)) {
                    Verdict::Healthy | Verdict::AtRisk if is_doubtful => Verdict::Unknown,
                    recorded => recorded,
                }
            }
            _ => Verdict::Unknown,
        };
    }

    fn agencies(&self, groups: &[GroupState]) -> Vec<AgencyState> {
        let declared = self.manifests.iter().flat_map(|manifests| manifests.agencies.keys());
        let names: BTreeSet<_> = self.index.accounts.keys().chain(declared).collect();
        let agency = |name: &AgencyName| {
            let account = self.index.accounts.get(name).copied();
            let seat = |group: &GroupState| {
                let weight = group.chain.as_ref()?.governance.seats().get(&account?)?;
                Some((group.id, *weight))
            };
            AgencyState {
                name: name.clone(),
                is_own: self.index.own.contains(name),
                may_sign: self.signers.contains(name),
                account,
                seats: groups.iter().filter_map(seat).collect(),
            }
        };
        names.into_iter().map(agency).collect()
    }
}

fn declared_role(group: &Group, node: &NodeName) -> Role {
    match group.spec.declared_role(node.as_str()) {
        Some(MemberRole::Sealer) => Role::Sealer,
        Some(MemberRole::Observer) => Role::Observer,
        Some(MemberRole::Free) | None => Role::Free,
    }
}

/// Derives a group's health from the conditions that the operator has recorded. This is the fallback for a user who
/// cannot query the nodes.
fn recorded_verdict(status: Option<&ObjectStatus>) -> Verdict {
    let Some(status) = status else {
        return Verdict::Unknown;
    };
    let stopped = [Reason::NoQuorum, Reason::ConsensusStalled, Reason::Forked];
    if status.conditions.iter().any(|it| stopped.contains(&it.reason)) {
        return Verdict::Stalled;
    }
    match status.condition(ConditionType::QuorumAtRisk).map(|it| it.status) {
        Some(ConditionStatus::True) => Verdict::AtRisk,
        Some(ConditionStatus::False) => Verdict::Healthy,
        Some(ConditionStatus::Unknown) | None => Verdict::Unknown,
    }
}
