//! Counts the live sealers of a group, and checks its quorum and its progress.
//!
//! The rules for restarts have their own count (`restarts::reports`), which is deliberately more cautious.

use std::collections::BTreeMap;

use althing_types::status::{GroupStatus, silent_sealers};
use althing_types::store::StoreState;
use althing_types::{GroupId, NodeId};

use super::evidence::{Evidence, GroupEvidence, NodeEvidence};
use super::problem::Problem;
use super::store;
use crate::health::severity::Severity;
use crate::health::status::{Reason, abridge_list, snapshot_progress};

/// The sealers of a group that are connected and in sync.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Liveness {
    /// The live sealers, according to the best-connected node of the namespace. It is empty if no node reports any.
    pub live: Vec<NodeId>,
    /// An upper bound on the number of sealers that can vote. Other agencies' sealers count unless a voting sealer of
    /// this namespace says that they are not live.
    pub possible: usize,
    /// Whether any node of the namespace has opened the group's ledger.
    pub is_reported: bool,
}

/// A node of the namespace that has opened the group's ledger.
type Member<'a> = (&'a NodeEvidence<'a>, &'a GroupStatus);

fn members<'a>(nodes: &'a [NodeEvidence<'a>], id: GroupId, group: &GroupEvidence) -> Vec<Member<'a>> {
    let is_same_chain = |it: &GroupStatus| {
        group
            .genesis
            .zip(it.genesis_hash)
            .is_none_or(|(one, other)| one == other)
    };
    let all = nodes
        .iter()
        .filter_map(|node| Some((node, node.report.groups.get(&id)?)));
    all.filter(|(_, it)| (it.role.is_some() || !it.sealers.is_empty()) && is_same_chain(it))
        .collect()
}

/// Counts the live sealers of the group `id` from the reports of `nodes`.
///
/// The reports are not combined, because two nodes may each reach sealers that cannot reach each other.
pub fn liveness(nodes: &[NodeEvidence<'_>], id: GroupId, group: &GroupEvidence) -> Liveness {
    let members = members(nodes, id, group);
    let has_participant = members.iter().any(|(_, it)| it.takes_part());
    let can_vote = |(node, it): &Member<'_>| {
        let lacks_store = node.report.stores.get(&id).is_some_and(store::is_fault);
        // Without a quorum no node is ready, so being unready then says nothing about a single node.
        let is_cut_off = has_participant && !it.takes_part();
        it.in_sync && it.halted.is_none() && !it.abstains() && !lacks_store && !is_cut_off
    };
    // Peers go on counting a hung node as live for a few seconds, so its own answer takes precedence.
    let is_down = |sealer: &NodeId| {
        let has_answered = nodes.iter().any(|node| node.id == Some(*sealer));
        let votes = members.iter().any(|it| it.0.id == Some(*sealer) && can_vote(it));
        group.absent.contains(sealer) || (has_answered && !votes)
    };
    let candidates: Vec<NodeId> = group.sealers.iter().copied().filter(|it| !is_down(it)).collect();
    let views = members.iter().map(|member @ (node, report)| {
        let is_voter = node.id.is_some_and(|it| group.sealers.contains(&it)) && can_vote(member);
        let live: Vec<NodeId> = candidates
            .iter()
            .copied()
            .filter(|it| report.live.contains(it))
            .collect();
        (is_voter, live)
    });
    let (is_voters_view, live) = views
        .max_by_key(|(is_voter, live)| (*is_voter, live.len()))
        .unwrap_or_default();
    Liveness {
        possible: if is_voters_view { live.len() } else { candidates.len() },
        live,
        is_reported: !members.is_empty(),
    }
}

/// Returns the problems of a group as a whole. There are none if no node reports on it, because each of those nodes then
/// has its own problem.
pub(super) fn examine(evidence: &Evidence<'_>, id: GroupId) -> Vec<Problem> {
    let group = &evidence.groups[&id];
    let members = members(&evidence.nodes, id, group);
    let Some(height) = members.iter().map(|(_, it)| it.height).max() else {
        return vec![];
    };
    // During a fork the other branch's nodes look like faulty ones, and the advice for those would do harm.
    if members.iter().any(|(_, it)| it.forked_at.is_some()) {
        return vec![];
    }
    let check = GroupCheck {
        evidence,
        id,
        group,
        liveness: liveness(&evidence.nodes, id, group),
        quorum: group.fault_model.quorum(group.sealers.len()),
        silent: silent_sealers(members.iter().map(|(_, it)| *it)),
        height,
        members,
    };
    let stopped = check.without_quorum().or_else(|| check.standstill());
    let risks = if stopped.is_none() { check.risks() } else { vec![] };
    let loading = snapshot_progress(
        check
            .members
            .iter()
            .map(|(_, it)| (Some(it.height), it.loading.as_deref())),
    );
    let loading = loading.map(|progress| check.problem(Reason::SnapshotNotLoaded, progress));
    (stopped.into_iter().chain(loading).chain(risks))
        .chain(check.slow_sealers())
        .chain(check.links())
        .chain(check.other_branches())
        .chain(check.shared_stores())
        .collect()
}

struct GroupCheck<'a> {
    evidence: &'a Evidence<'a>,
    id: GroupId,
    group: &'a GroupEvidence,
    members: Vec<Member<'a>>,
    liveness: Liveness,
    quorum: usize,
    /// The sealers that the group is waiting for.
    silent: Vec<NodeId>,
    /// The greatest height among the members.
    height: u64,
}

impl GroupCheck<'_> {
    fn problem(&self, reason: Reason, cause: &str) -> Problem {
        Problem::new(reason, None, Some(self.id), cause)
    }

    /// Says how many sealers are live, and how many a block needs.
    fn count(&self, live: usize) -> String {
        let verb = if live == 1 { "is" } else { "are" };
        format!(
            "{live} of its {} sealers {verb} live, and a block needs {}",
            self.group.sealers.len(),
            self.quorum
        )
    }

    fn names<'a>(&self, sealers: impl Iterator<Item = &'a NodeId>) -> String {
        let mut names: Vec<_> = sealers.map(self.evidence.name_of).collect();
        names.sort();
        abridge_list(names.into_iter()).join(", ")
    }

    /// Names the sealers that the group is waiting for, as text to append to a cause.
    fn silent_note(&self) -> String {
        match self.names(self.silent.iter()) {
            none if none.is_empty() => none,
            names => format!("; it waits for {names}"),
        }
    }

    fn without_quorum(&self) -> Option<Problem> {
        let Liveness { live, possible, .. } = &self.liveness;
        let is_short = !self.group.sealers.is_empty() && *possible < self.quorum;
        // Partners count as possible voters while no local sealer votes, as in a new group that waits for one of them.
        let is_new = !self.members.iter().any(|(_, it)| it.has_blocks());
        let cannot_start = is_new && live.len() < self.quorum && !self.silent.is_empty();
        let live = if is_short { *possible } else { live.len() };
        // A sealer that the group is said to wait for must not be counted as live too.
        let live = live.min(self.group.sealers.len().saturating_sub(self.silent.len()));
        // A node that knows of earlier blocks counts itself among the silent sealers while it abstains.
        let is_silent = |(node, _): &Member<'_>| node.id.is_some_and(|it| self.silent.contains(&it));
        // A sealer that a recovery has started waits only for a quorum.
        let is_waiting = self.members.iter().any(|(_, it)| it.abstains());
        if cannot_start && is_waiting && !self.members.iter().any(is_silent) {
            let cause = format!(
                "it has no block yet, and a new group needs all of its {} sealers to begin{}",
                self.group.sealers.len(),
                self.silent_note()
            );
            return Some(self.problem(Reason::NoQuorum, &cause));
        }
        (is_short || cannot_start).then(|| self.problem(Reason::NoQuorum, &(self.count(live) + &self.silent_note())))
    }

    /// Only the nodes at the greatest height count, because a disconnected node sees no new blocks either.
    fn standstill(&self) -> Option<Problem> {
        let is_newest = |it: &GroupStatus| it.height == self.height && it.blocks_behind == 0;
        let mut newest = self.members.iter().filter(|(_, it)| is_newest(it));
        newest.any(|(_, it)| it.stalled && it.takes_part()).then(|| {
            let cause = format!(
                "no block follows block {}, although {}{}. The sealers may not reach each other, or their links are too slow",
                self.height,
                self.count(self.liveness.live.len()),
                self.silent_note()
            );
            self.problem(Reason::ConsensusStalled, &cause)
        })
    }

    /// Returns the problems of a group that has its quorum, but could lose it.
    fn risks(&self) -> Vec<Problem> {
        let live = &self.liveness.live;
        let sealers = &self.group.sealers;
        if live.len() < self.quorum {
            return vec![];
        }
        let count = self.count(live.len());
        if live.len() == sealers.len() {
            let is_bare = live.len() == self.quorum;
            return Vec::from_iter(is_bare.then(|| self.problem(Reason::NoFaultTolerated, &count)));
        }
        let down = self.names(sealers.iter().filter(|it| !live.contains(it)));
        let mut problem = self.problem(Reason::SealersDown, &format!("{count}; down: {down}"));
        if live.len() == self.quorum {
            problem.severity = Severity::Problem;
            problem.cause += ". One more failure stops the group";
        }
        vec![problem]
    }

    /// Returns the problems of the links, according to the node with the newest block.
    fn links(&self) -> Vec<Problem> {
        let newest = self.members.iter().find(|(_, it)| it.height == self.height);
        let links = newest.iter().flat_map(|(_, it)| &it.links);
        let found: Vec<_> = links
            .filter_map(|link| crate::links::trouble(link, self.evidence.now))
            .collect();
        let problem = |reason: Reason| {
            let causes: Vec<_> = found.iter().filter(|it| it.0 == reason).map(|it| &it.1).collect();
            (!causes.is_empty()).then(|| self.problem(reason, &abridge_list(causes.iter()).join("; ")))
        };
        [Reason::LinkStopped, Reason::LinkNotRelayed]
            .into_iter()
            .filter_map(problem)
            .collect()
    }

    /// Returns a problem if live sealers take much longer for their blocks than the others.
    fn slow_sealers(&self) -> Option<Problem> {
        let mut slow = BTreeMap::new();
        for found in self.members.iter().flat_map(|(_, it)| &it.slow_sealers) {
            if self.liveness.live.contains(&found.sealer) {
                slow.entry(found.sealer).or_insert(found);
            }
        }
        let seconds = |ms: u64| ms as f64 / 1_000.0;
        let causes = slow.values().map(|it| {
            format!(
                "transactions wait {:.1} s in the turns of {}, and {:.1} s in those of the other sealers",
                seconds(it.turn_ms),
                (self.evidence.name_of)(&it.sealer),
                seconds(it.others_ms)
            )
        });
        (!slow.is_empty()).then(|| self.problem(Reason::SlowSealer, &abridge_list(causes).join("; ")))
    }

    /// Returns a problem if members have other blocks than the local nodes, unless that is reported as a fork.
    fn other_branches(&self) -> Option<Problem> {
        let unforked = self.members.iter().filter(|(_, it)| it.forked_at.is_none());
        let others = std::collections::BTreeSet::from_iter(unforked.flat_map(|(_, it)| &it.on_other_branches));
        let cause = format!(
            "the newest block of {} differs from yours at the same height",
            self.names(others.iter().copied())
        );
        (!others.is_empty()).then(|| self.problem(Reason::OtherBranch, &cause))
    }

    /// Returns a problem for each database server that has more sealers than may fail. A server with a single sealer is
    /// never reported, even if the group tolerates no fault.
    fn shared_stores(&self) -> Vec<Problem> {
        let mut servers: BTreeMap<&str, (&str, Vec<&str>)> = BTreeMap::new();
        for node in &self.evidence.nodes {
            if node.id.is_some_and(|it| self.group.sealers.contains(&it))
                && let Some(store) = node.report.stores.get(&self.id)
                && let Some(server) = store.server_id.as_ref().filter(|_| store.state != StoreState::MovedOut)
            {
                let (_, nodes) = servers.entry(server).or_insert((&store.address, vec![]));
                nodes.push(node.name.as_str());
            }
        }
        let tolerated = self.group.fault_model.faults_tolerated(self.group.sealers.len());
        let crowded = servers
            .into_values()
            .filter(|(_, nodes)| nodes.len() > tolerated.max(1));
        let problems = crowded.map(|(address, nodes)| {
            let nodes = abridge_list(nodes.into_iter()).join(", ");
            let cause =
                format!("the database at {address} holds the ledgers of {nodes}, which are more sealers than may fail");
            self.problem(Reason::SealersShareStore, &cause)
        });
        problems.collect()
    }
}
