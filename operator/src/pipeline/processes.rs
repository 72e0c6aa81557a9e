//! Decides whether each local process is started, disrupted in its turn, or left alone.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Group;

use crate::controller::group::inventory;
use crate::controller::{Context, Hold};
use crate::name::{GroupName, NodeName};
use crate::pipeline::findings::Findings;
use crate::pipeline::membership::{has_taken_number, own_nodes};
use crate::pipeline::runs::Runs;
use crate::plan::disruption::{Candidate, DeclaredGroup, Rule, Scene, WantedScene, survey};
use crate::plan::{
    Disruption, DisruptionReason, GroupReport, ObservedProcess, Process, ProcessGroup, ProcessState, Step, Verdict,
};
use crate::status::Reason;

/// The pending work on a namespace's processes.
#[derive(Debug)]
pub(crate) struct Work {
    /// Where everything stands.
    pub(crate) scene: Scene,
    /// Steps that need no turn: for stopped nodes, and for groups that a node loads by itself.
    free: Vec<Step>,
    /// Disruptive steps, which must wait for their turn.
    disturbing: BTreeMap<NodeName, (DisruptionReason, Step)>,
    /// Nodes somebody else wants to disturb.
    wishes: BTreeMap<NodeName, DisruptionReason>,
    /// Nodes that run a group no manifest gives them any more, and the hold on them.
    undeclared: Vec<(NodeName, String)>,
}

impl Work {
    /// Compares what runs with what should.
    pub(crate) fn of(ctx: &Context<'_>, findings: &Findings, runs: &Runs, desired: &[Process]) -> Self {
        let found = |node: &NodeName| ctx.observed.processes.get(node);
        let is_met = |process: &Process| {
            let running = found(&process.node).map(|found| running(ctx, found, process));
            running.is_some_and(|running| running.needs_restart(process).is_none())
        };
        let wanted = |process: &Process| WantedScene {
            container: process.container.clone(),
            is_met: is_met(process),
        };
        let wanted = desired.iter().map(|process| (process.node.clone(), wanted(process)));
        let wanted: BTreeMap<_, _> = wanted.collect();
        let own = own_nodes(ctx);
        let groups = declared_groups(ctx, findings, &own);
        let mut work = Self {
            scene: survey(ctx.observed, &own, &findings.node_ids, &groups, wanted),
            free: vec![],
            disturbing: BTreeMap::new(),
            wishes: BTreeMap::new(),
            undeclared: vec![],
        };
        for process in desired {
            work.compare(ctx, found(&process.node), process);
        }
        for (name, run) in runs {
            if let Err(Hold::Pending(obstacle)) = run
                && obstacle.reason == Reason::GroupUndeclared
            {
                work.leave_as_it_is(found(name), name, &obstacle.message);
            }
        }
        for (name, found) in &ctx.observed.processes {
            // Only a manifest that is gone stops a node: one that is wrong, or waits, lets it run on.
            if found.state != ProcessState::Stopped && !own.contains(name) {
                let stop = Step::StopProcess(name.clone());
                work.disturbing.insert(name.clone(), (DisruptionReason::Removed, stop));
            }
        }
        // A node that is held would not come back as it should.
        let is_planned = |name: &NodeName| desired.iter().any(|process| process.node == *name);
        let wishes = ctx.observed.wishes.iter().filter(|(name, _)| is_planned(name));
        work.wishes = wishes.map(|(name, reason)| (name.clone(), *reason)).collect();
        work
    }

    fn compare(&mut self, ctx: &Context<'_>, found: Option<&ObservedProcess>, wanted: &Process) {
        let Some(found) = found.filter(|found| found.state != ProcessState::Stopped) else {
            self.free.push(Step::StartProcess(wanted.clone()));
            return;
        };
        let running = running(ctx, found, wanted);
        let asked = ctx.observed.restarts.get(&wanted.node).copied();
        // A restart for a halted group asks nothing of that group, which no other reason is granted.
        let halted = asked.filter(|reason| *reason == DisruptionReason::GroupHalted);
        if let Some(reason) = halted.or_else(|| running.needs_restart(wanted)).or(asked) {
            let step = Step::RestartProcess(wanted.clone());
            self.disturbing.insert(wanted.node.clone(), (reason, step));
        } else if running.groups != wanted.groups
            || (ctx.observed.keeps_group_files && found.process.groups != wanted.groups)
        {
            self.free.push(Step::AmendProcess(wanted.clone()));
        }
    }

    /// A node that runs an undeclared group is brought back as it was, and not touched while it runs.
    fn leave_as_it_is(&mut self, found: Option<&ObservedProcess>, name: &NodeName, why: &str) {
        match found {
            Some(found) if found.state == ProcessState::Stopped => {
                self.free.push(Step::StartProcess(found.process.clone()));
            }
            Some(_) => self.undeclared.push((name.clone(), why.to_owned())),
            None => {}
        }
    }

    /// Everybody who waits for a turn.
    pub(crate) fn candidates(&self) -> Vec<Candidate> {
        let own = self.disturbing.iter().map(|(node, (reason, _))| (node, *reason));
        let wished = self.wishes.iter().map(|(node, reason)| (node, *reason));
        own.chain(wished)
            .map(|(node, reason)| Candidate {
                node: node.clone(),
                reason,
            })
            .collect()
    }

    /// The decided ones, and those that are held because silence is no opinion.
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

    /// The steps of what is allowed. A wish has none: whoever wished does it.
    pub(crate) fn steps(&self, disruptions: &[Disruption]) -> Vec<Step> {
        let allowed = disruptions
            .iter()
            .filter(|disruption| disruption.verdict == Verdict::Allowed);
        let disturbing = allowed.filter_map(|disruption| {
            let (reason, step) = self.disturbing.get(&disruption.node)?;
            (*reason == disruption.reason).then(|| step.clone())
        });
        self.free.iter().cloned().chain(disturbing).collect()
    }
}

/// The running process, for comparison with `wanted`: its record plus the groups it reports having loaded since. Settings count as current
/// if either the record or the report matches: a container restarted by its kubelet reads them without a new record.
fn running(ctx: &Context<'_>, found: &ObservedProcess, wanted: &Process) -> Process {
    let report = ctx.observed.reports.get(&wanted.node);
    let told = |group: &ProcessGroup| report.and_then(|report| report.groups.get(&group.id));
    let group = |group: &ProcessGroup| {
        let recorded = found.process.groups.iter().find(|it| it.id == group.id);
        let told_digest = |word: &GroupReport| word.settings_digest.unwrap_or(group.settings_digest);
        let settings_digest = match (recorded, told(group)) {
            (None, None) => return None,
            (Some(recorded), Some(word)) if word.settings_digest != Some(group.settings_digest) => {
                recorded.settings_digest
            }
            (Some(recorded), None) => recorded.settings_digest,
            (_, Some(word)) => told_digest(word),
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

/// Read from the manifests as they are: a group whose manifest is wrong at present protects its sealers all the same.
fn declared_groups(ctx: &Context<'_>, findings: &Findings, own: &BTreeSet<NodeName>) -> Vec<DeclaredGroup> {
    let declared = |(name, object): (&GroupName, &Group)| {
        let spec = &object.spec;
        let node = |text: &String| NodeName::new(text.as_str()).ok();
        let sealers: Vec<_> = spec.genesis.sealers.iter().filter_map(node).collect();
        let id = inventory::id_of(object)?;
        let facts = findings.groups.get(name).and_then(|facts| facts.as_ref().ok());
        if facts.is_none() && has_taken_number(ctx, findings, name, id) {
            return None;
        }
        // Nodes get the files of a group only when it is right and confirmed.
        let is_given_out = facts.is_some_and(|facts| facts.unconfirmed.is_none());
        let members = own
            .iter()
            .filter(|node| findings.node_takes_part(ctx, node, name, object))
            .filter(|node| is_given_out || inventory::groups_run(ctx, node).contains(&id));
        let pause = spec.local.as_ref().and_then(|local| local.pause_until.as_ref());
        Some(DeclaredGroup {
            name: name.clone(),
            id,
            members: members.cloned().collect(),
            sealers,
            genesis_hash: facts.map(|facts| facts.genesis.hash),
            pause_until: pause.map(|until| until.0),
        })
    };
    ctx.manifests.groups.iter().filter_map(declared).collect()
}
