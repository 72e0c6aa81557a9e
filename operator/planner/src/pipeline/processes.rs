//! Compares each local node's running process with the desired one, and determines whether to start, restart or stop
//! it. Starts happen at once. Restarts and stops could cost a group its quorum, so they become candidates for the
//! disruption rules.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Group;
use althing_types::status::GroupStatus;

use crate::health::status::{ObjectRef, Reason};
use crate::kinds::group::inventory;
use crate::kinds::{Context, PlanError, inherited};
use crate::name::{GroupName, NodeName};
use crate::pipeline::membership::{has_taken_number, own_nodes};
use crate::pipeline::outcomes::Outcomes;
use crate::pipeline::runtimes::NodeRuntimes;
use crate::plan::{ObservedProcess, Process, ProcessGroup, ProcessState, RestartBlockerKind, Step};
use crate::restarts::{
    Candidate, DeclaredGroup, DesiredNode, NamespaceSnapshot, Rule, add_reported_restart_blocker, take_snapshot,
};
use crate::restarts::{Disruption, DisruptionReason, Verdict};

/// The pending starts, restarts, stops and evictions of a namespace's nodes.
#[derive(Debug)]
pub(crate) struct ProcessPlan {
    pub(crate) snapshot: NamespaceSnapshot,
    /// Steps that need no permission from the disruption rules, such as starting a stopped node or recording that a
    /// node loads a new group.
    immediate: Vec<Step>,
    /// Restarts and stops that must wait until the disruption rules allow them.
    disruptive: BTreeMap<NodeName, (DisruptionReason, Step)>,
    /// The nodes whose eviction has been requested from outside, for example by the drain of a machine.
    evictions: BTreeMap<NodeName, DisruptionReason>,
    /// The nodes that run a group whose manifest is missing, each with a message that explains why it is not restarted.
    undeclared: Vec<(NodeName, String)>,
}

impl ProcessPlan {
    /// Determines the pending work by comparing the observed processes with `desired`.
    pub(crate) fn of(ctx: &Context<'_>, outcomes: &Outcomes, runtimes: &NodeRuntimes, desired: &[Process]) -> Self {
        let found = |node: &NodeName| ctx.observed.nodes.processes.get(node);
        let is_met = |process: &Process| {
            let running = found(&process.node).map(|found| running(ctx, found, process));
            running.is_some_and(|running| running.needs_restart(process).is_none())
        };
        let wanted = |process: &Process| DesiredNode {
            container: process.container.clone(),
            is_met: is_met(process),
        };
        let is_suspended =
            |node: &NodeName| inherited::suspended_by(ctx.manifests, &ObjectRef::Node(node.clone())).is_some();
        let (suspended, active): (Vec<_>, Vec<_>) = desired.iter().partition(|process| is_suspended(&process.node));
        let wanted = active.iter().map(|process| (process.node.clone(), wanted(process)));
        let wanted: BTreeMap<_, _> = wanted.collect();
        let own = own_nodes(ctx);
        let groups = declared_groups(ctx, outcomes, &own);
        let mut work = Self {
            snapshot: take_snapshot(ctx.observed, &own, &outcomes.node_ids, &groups, wanted),
            immediate: vec![],
            disruptive: BTreeMap::new(),
            evictions: BTreeMap::new(),
            undeclared: vec![],
        };
        work.snapshot.suspended = suspended.iter().map(|process| process.node.clone()).collect();
        for process in suspended {
            work.suspend(ctx, &process.node);
        }
        for process in active {
            if let Some(node) = work.snapshot.nodes.get_mut(&process.node) {
                add_reported_restart_blocker(node, ctx.observed, process);
            }
            work.compare(ctx, found(&process.node), process);
        }
        for (name, run) in runtimes {
            let Err(PlanError::Pending(cause)) = run else { continue };
            if cause.reason == Reason::GroupUndeclared {
                work.hold_undeclared(found(name), name, &cause.message);
            } else if !is_suspended(name) {
                work.immediate.extend(restart_as_it_was(ctx, name));
            }
        }
        for (name, planned) in &outcomes.nodes {
            if matches!(planned, Err(PlanError::Pending(_))) && own.contains(name) && !is_suspended(name) {
                work.immediate.extend(restart_as_it_was(ctx, name));
            }
        }
        for (name, found) in &ctx.observed.nodes.processes {
            // A node is stopped only if its manifest is gone. It keeps running if the manifest is invalid or waiting.
            if found.state != ProcessState::Stopped && !own.contains(name) {
                let stop = Step::StopProcess(name.clone());
                work.disruptive.insert(name.clone(), (DisruptionReason::Removed, stop));
            }
        }
        // Do not evict a node that could not be planned, because it would not start again properly.
        let is_planned = |name: &NodeName| desired.iter().any(|process| process.node == *name);
        let evictions = ctx.observed.nodes.evictions.iter().filter(|(name, _)| is_planned(name));
        work.evictions = evictions.map(|(name, reason)| (name.clone(), *reason)).collect();
        work
    }

    fn compare(&mut self, ctx: &Context<'_>, found: Option<&ObservedProcess>, wanted: &Process) {
        let Some(found) = found.filter(|found| found.state != ProcessState::Stopped) else {
            self.immediate.push(Step::StartProcess(wanted.clone()));
            return;
        };
        let running = running(ctx, found, wanted);
        let asked = ctx.observed.nodes.restarts.get(&wanted.node).copied();
        // `GroupHalted` takes precedence, because it is the only reason that exempts a restart from the halted group's
        // checks.
        let halted = asked.filter(|reason| *reason == DisruptionReason::GroupHalted);
        if let Some(reason) = halted.or_else(|| running.needs_restart(wanted)).or(asked) {
            let step = Step::RestartProcess(wanted.clone());
            self.disruptive.insert(wanted.node.clone(), (reason, step));
        } else if running.groups != wanted.groups
            || (ctx.observed.platform.has_node_folders() && found.process.groups != wanted.groups)
        {
            self.immediate.push(Step::AmendProcess(wanted.clone()));
        }
    }

    /// Plans the stop of a suspended node. The stop waits for the disruption rules if a group that keeps running
    /// involves the node, or if its volume is being deleted. Otherwise, or if the stop has already begun, it is
    /// immediate.
    fn suspend(&mut self, ctx: &Context<'_>, name: &NodeName) {
        let Some(found) = self.snapshot.nodes.get(name) else {
            return;
        };
        let mut groups = self.snapshot.groups.values();
        let is_missed = groups.any(|group| group.involves(name) && !self.snapshot.suspends(group));
        let holds_volume = found
            .restart_blocker
            .as_ref()
            .is_some_and(|it| it.kind == RestartBlockerKind::VolumeDeleted);
        let stop = Step::StopProcess(name.clone());
        if (is_missed || holds_volume) && !ctx.observed.nodes.stopping.contains(name) {
            self.disruptive
                .insert(name.clone(), (DisruptionReason::Suspended, stop));
        } else {
            self.immediate.push(stop);
        }
    }

    /// Returns the suspended nodes that have no process, or that `steps` stops.
    pub(crate) fn suspended(&self, steps: &[Step]) -> BTreeSet<NodeName> {
        let stops = |node: &NodeName| {
            steps
                .iter()
                .any(|step| matches!(step, Step::StopProcess(it) if it == node))
        };
        let all = self.snapshot.suspended.iter();
        all.filter(|node| !self.snapshot.nodes.contains_key(*node) || stops(node))
            .cloned()
            .collect()
    }

    /// Handles a node that runs a group whose manifest is missing. If stopped, it is started with its previous
    /// settings. If running, it is left untouched.
    fn hold_undeclared(&mut self, found: Option<&ObservedProcess>, name: &NodeName, why: &str) {
        match found {
            Some(found) if found.state == ProcessState::Stopped => {
                self.immediate.push(Step::StartProcess(found.process.clone()));
            }
            Some(_) => self.undeclared.push((name.clone(), why.to_owned())),
            None => {}
        }
    }

    /// Returns the restarts, stops and evictions on which the disruption rules must decide.
    pub(crate) fn candidates(&self) -> Vec<Candidate> {
        let own = self.disruptive.iter().map(|(node, (reason, _))| (node, *reason));
        let evicted = self.evictions.iter().map(|(node, reason)| (node, *reason));
        own.chain(evicted)
            .map(|(node, reason)| Candidate {
                node: node.clone(),
                reason,
            })
            .collect()
    }

    /// Appends a blocked restart to `decided` for each node that runs a group without a manifest, so that its status
    /// gives the reason.
    pub(crate) fn with_undeclared(&self, mut decided: Vec<Disruption>) -> Vec<Disruption> {
        decided.extend(self.undeclared.iter().map(|(node, why)| Disruption {
            node: node.clone(),
            reason: DisruptionReason::ConfigurationChanged,
            verdict: Verdict::Blocked {
                rule: Rule::GroupUndeclared,
                why: why.clone(),
            },
        }));
        decided
    }

    /// Returns the immediate steps, followed by the restarts and stops that `disruptions` allows. An eviction has no
    /// step, because the drain performs it.
    pub(crate) fn steps(&self, disruptions: &[Disruption]) -> Vec<Step> {
        let allowed = disruptions
            .iter()
            .filter(|disruption| disruption.verdict == Verdict::Allowed);
        let disruptive = allowed.filter_map(|disruption| {
            let (reason, step) = self.disruptive.get(&disruption.node)?;
            // An allowed drain must not trigger the same node's blocked restart.
            (*reason == disruption.reason).then(|| step.clone())
        });
        self.immediate.iter().cloned().chain(disruptive).collect()
    }
}

/// Returns the start of a crashed node on one machine that waits for something, such as a backup target or its agency's key.
/// It gets the settings and files that it had, as it would from the kubelet.
fn restart_as_it_was(ctx: &Context<'_>, node: &NodeName) -> Option<Step> {
    let observed = ctx.observed;
    let found = observed.nodes.processes.get(node)?;
    let has_folder = observed.folders.configs.contains_key(node) && observed.folders.data.contains(node);
    (observed.platform.has_node_folders() && has_folder && found.state == ProcessState::Stopped)
        .then(|| Step::StartProcess(found.process.clone()))
}

/// Returns the settings that a node actually runs with, for comparison with `wanted`: those recorded at its start, plus
/// the groups that it reports having loaded since.
///
/// A group's settings count as current if either the recorded or the reported digest matches `wanted`. The recorded one
/// can be stale, because a container that the kubelet restarts loads the latest files without the operator's
/// involvement.
fn running(ctx: &Context<'_>, found: &ObservedProcess, wanted: &Process) -> Process {
    let report = ctx.observed.answers.reports.get(&wanted.node);
    let reported = |group: &ProcessGroup| report.and_then(|report| report.groups.get(&group.id));
    let group = |group: &ProcessGroup| {
        let recorded = found.process.groups.iter().find(|it| it.id == group.id);
        let reported_digest =
            |group_report: &GroupStatus| group_report.settings_digest.unwrap_or(group.settings_digest);
        let settings_digest = match (recorded, reported(group)) {
            (None, None) => return None,
            (Some(recorded), Some(group_report)) if group_report.settings_digest != Some(group.settings_digest) => {
                recorded.settings_digest
            }
            (Some(recorded), None) => recorded.settings_digest,
            (_, Some(group_report)) => reported_digest(group_report),
        };
        Some(ProcessGroup {
            settings_digest,
            ..group.clone()
        })
    };
    Process {
        groups: wanted.groups.iter().filter_map(group).collect(),
        ..found.process.clone()
    }
}

/// Lists the groups with their sealers and local members, as input for the safety rules for stopping nodes. This reads
/// the manifests directly, so that the quorum of a group with an invalid manifest is still protected.
fn declared_groups(ctx: &Context<'_>, outcomes: &Outcomes, own: &BTreeSet<NodeName>) -> Vec<DeclaredGroup> {
    let declared = |(name, object): (&GroupName, &Group)| {
        let spec = &object.spec;
        let node = |text: &String| NodeName::new(text.as_str()).ok();
        let sealers: Vec<_> = spec.genesis.sealers.iter().filter_map(node).collect();
        let id = inventory::id_of(object)?;
        let planned = outcomes.groups.get(name).and_then(|planned| planned.as_ref().ok());
        if planned.is_none() && has_taken_number(ctx, outcomes, name, id) {
            return None;
        }
        // Nodes get a group's files only once it is valid and its genesis is confirmed.
        let is_distributed = planned.is_some_and(|planned| planned.unconfirmed.is_none());
        let members = own
            .iter()
            .filter(|node| outcomes.node_takes_part(ctx, node, name, object))
            .filter(|node| is_distributed || inventory::groups_run(ctx, node).contains(&id));
        let pause = spec.local.as_ref().and_then(|local| local.pause_until.as_ref());
        Some(DeclaredGroup {
            name: name.clone(),
            id,
            members: members.cloned().collect(),
            sealers,
            // Without a valid genesis the default applies, which allows the fewest restarts.
            fault_model: planned
                .map(|planned| planned.genesis.genesis.consensus.kind.fault_model())
                .unwrap_or_default(),
            genesis_hash: planned.map(|planned| planned.genesis.hash),
            pause_until: pause.map(|until| until.0),
            pause_for_restarts: spec.local.as_ref().is_some_and(|local| local.pause_for_restarts),
            witnesses: outcomes.witnesses(ctx, name),
        })
    };
    ctx.manifests.groups.iter().filter_map(declared).collect()
}
