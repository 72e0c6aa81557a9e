//! Runs the diagnosis on the reports of local nodes, and selects from its problems for the conditions. The problems affect
//! only statuses, and not the decisions on restarts and votes.

use std::collections::BTreeMap;

use althing_types::{GroupId, NodeId};

use super::StatusContext;
use crate::health::diagnosis::{Effect, Evidence, GroupEvidence, Liveness, NodeEvidence, Problem, diagnose, liveness};
use crate::health::status::{NotReadyCause, Reason, abridge_list};
use crate::kinds::Context;
use crate::kinds::group::inventory;
use crate::name::NodeName;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::ProcessState;
use crate::restarts::{GroupSnapshot, NamespaceSnapshot};

/// The problems that the nodes' reports show, and the live sealers of each declared group.
#[derive(Debug)]
pub(crate) struct Diagnosis {
    problems: Vec<Problem>,
    liveness: BTreeMap<GroupId, Liveness>,
}

impl Diagnosis {
    pub(crate) fn of(ctx: &Context<'_>, outcomes: &Outcomes, snapshot: &NamespaceSnapshot) -> Self {
        let observed = ctx.observed;
        let running = observed
            .nodes
            .processes
            .iter()
            .filter(|(_, it)| it.state != ProcessState::Stopped);
        let nodes = running.clone().filter_map(|(name, found)| {
            Some(NodeEvidence {
                name,
                id: Some(found.process.node_id),
                pid: None,
                report: observed.answers.reports.get(name)?,
            })
        });
        // One missed answer is tolerated, so that conditions do not flicker.
        let is_present =
            |node: &NodeName| running.clone().any(|it| it.0 == node) && !observed.answers.unresponsive.contains(node);
        let groups = snapshot.groups.iter().filter_map(|(name, group)| {
            let planned = outcomes.groups.get(name)?.as_ref().ok()?;
            let absent = (group.sealers.iter()).filter(|it| it.is_own && !it.node.as_ref().is_some_and(is_present));
            let evidence = GroupEvidence {
                genesis: Some(planned.genesis.hash),
                sealers: group.sealers.iter().filter_map(|it| it.id).collect(),
                fault_model: group.fault_model,
                absent: absent.filter_map(|it| it.id).collect(),
            };
            Some((group.id, evidence))
        });
        let owners = outcomes.owners();
        let evidence = Evidence {
            platform: observed.platform,
            namespace: &ctx.manifests.namespace,
            now: ctx.now,
            nodes: nodes.collect(),
            groups: groups.collect(),
            name_of: &|id: &NodeId| outcomes.names().node_with_agency(id, &owners),
        };
        // A group that is marked as ended loses its quorum as its nodes leave.
        let ended = inventory::ended(ctx);
        let is_expected = |it: &Problem| {
            matches!(it.reason, Reason::Halted | Reason::GroupStopped | Reason::Forked)
                && it.group.is_some_and(|id| ended.contains_key(&id))
        };
        let groups = evidence.groups.iter();
        Self {
            problems: diagnose(&evidence).into_iter().filter(|it| !is_expected(it)).collect(),
            liveness: groups
                .map(|(id, it)| (*id, liveness(&evidence.nodes, *id, it)))
                .collect(),
        }
    }

    /// Returns whether a group still waits for its genesis snapshot.
    pub(crate) fn is_loading(&self, group: GroupId) -> bool {
        let mut problems = self.problems.iter();
        problems.any(|it| it.group == Some(group) && it.reason == Reason::SnapshotNotLoaded)
    }

    /// Returns the live sealers of a group, or `None` if no local node has opened it.
    pub(crate) fn liveness(&self, group: GroupId) -> Option<&Liveness> {
        self.liveness.get(&group).filter(|it| it.is_reported)
    }
}

impl From<&Problem> for NotReadyCause {
    fn from(problem: &Problem) -> Self {
        Self::new(problem.reason, problem.message())
    }
}

impl StatusContext<'_> {
    /// Returns the problems of a node and of the groups on it.
    pub(super) fn problems_of<'s>(&'s self, node: &'s NodeName) -> impl Iterator<Item = &'s Problem> {
        let all = self.diagnosis.problems.iter();
        all.filter(move |it| it.node.as_ref() == Some(node))
    }

    /// Returns the first problem of a node that has this effect on its conditions.
    pub(super) fn first_problem<'s>(&'s self, node: &'s NodeName, effect: Effect) -> Option<&'s Problem> {
        self.problems_of(node).find(|it| it.effect == effect)
    }

    /// Returns the problem of a whole group with this reason, if it has one.
    pub(super) fn group_problem(&self, group: &GroupSnapshot, reason: Reason) -> Option<&Problem> {
        let mut all = self.diagnosis.problems.iter();
        all.find(|it| it.node.is_none() && it.group == Some(group.id) && it.reason == reason)
    }

    /// Returns the problems that a group has on those of its local members that run the right chain.
    fn member_problems<'s>(&'s self, group: &'s GroupSnapshot) -> impl Iterator<Item = (&'s NodeName, &'s Problem)> {
        let members = group.members.iter();
        let members = members.filter(|node| !group.genesis_mismatches.contains_key(*node));
        let all = members.flat_map(|node| self.problems_of(node).map(move |it| (node, it)));
        all.filter(|(_, it)| it.group == Some(group.id))
    }

    /// Describes a fork of the group, with the nodes that have the evidence.
    pub(super) fn fork(&self, group: &GroupSnapshot) -> Option<NotReadyCause> {
        let forked = self
            .member_problems(group)
            .filter(|(_, it)| it.reason == Reason::Forked);
        let (nodes, problems): (Vec<_>, Vec<_>) = forked.unzip();
        let text = format!(
            "{}; the evidence is on {}. Vote no sealer out, and follow docs/guides/quorum-recovery.md",
            problems.first()?.cause,
            abridge_list(nodes.into_iter()).join(", ")
        );
        Some(NotReadyCause::new(Reason::Forked, text))
    }

    /// Describes the first local member on which the group has halted or is stopped. Waiting for peers does not end that.
    pub(super) fn halt(&self, group: &GroupSnapshot) -> Option<NotReadyCause> {
        let mut all = self.member_problems(group);
        let (node, problem) = all.find(|(_, it)| matches!(it.reason, Reason::Halted | Reason::GroupStopped))?;
        let text = format!("not in sync: {node}, on which the group has halted: {}", problem.cause);
        Some(NotReadyCause::new(problem.reason, text))
    }
}
