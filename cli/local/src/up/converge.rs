//! The reconciliation loop of `up`, which does on this machine what the operator does on a cluster.
//!
//! Each round exchanges bundles with the nodes, reads their state, computes a plan and applies its steps. When no step
//! is left, the loop submits the planned votes. It then either returns, or waits for pending work such as a rolling
//! restart.
//!
//! If the supervisor is a service, it runs the rounds, so that the nodes are its processes. The loop then only plans, to
//! see what is left.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalView};
use althing_planner::edge;
use althing_planner::governance::Stage;
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::NodeName;
use althing_planner::plan::{NamespacePlan, Step};
use althing_planner::restarts::Rule;
use althing_planner::restarts::{DisruptionReason, Verdict};
use anyhow::{bail, ensure};
use jiff::Timestamp;

use super::bundle_gossip;
use super::round::Memory;
use super::routine::Routine;
use crate::supervisor;

/// The pause between two reconciliation rounds while `up` is waiting, for example during a rolling restart.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum number of times that one run starts the same node. A node that needs more starts is taken to be
/// crashing.
const STARTS_MAX: u32 = 3;
/// How long a supervisor that is a service gets to start a node that has been crashing.
const CRASH_PATIENCE: Duration = Duration::from_secs(20);
/// The maximum number of reconciliation rounds that apply steps, after which the plan is taken not to converge. A
/// normal run needs rounds for keys, certificates, genesis, files and processes, and one for each node in a rolling
/// restart.
const ROUNDS_MAX: u32 = 1000;

/// The maximum number of consecutive reconciliation passes that run only because new bundles (agencies' signed
/// certificates and addresses) have arrived. The limit keeps an agency that signs new bundles continuously from
/// blocking `up`.
const REPEATS_MAX: u32 = 4;

/// Messages about the work that remains when `up` can apply no further step.
#[derive(Debug, Default)]
pub(super) struct Remaining {
    /// A message for each object that is stalled until the user corrects its manifest.
    pub(super) stalled: Vec<(ObjectRef, String)>,
    /// A message for each object that is still being reconciled, or waits for something that does not exist yet.
    pub(super) waiting: Vec<(ObjectRef, String)>,
    /// Whether an object refers to one that the manifests lack.
    pub(super) lacks_object: bool,
    /// A message for each group whose chain differs from the manifests, and for each node that is not in sync.
    pub(super) undecided: Vec<(ObjectRef, String)>,
    /// A message for each restart lease that a local agency still holds because its node is not back yet. A lease is a
    /// group's permission to take one node down.
    pub(super) leases: Vec<String>,
    /// A message for each replacement of a consortium's root certificate that is waiting, with the reason.
    pub(super) rollovers: Vec<String>,
    /// Messages about settings of ready nodes that have not taken effect, or that conflict with the result of a
    /// governance vote.
    pub(super) notes: Vec<(ObjectRef, String)>,
    /// Warnings about objects that work but are at risk: a genesis account with a publicly known key, or a fault that a
    /// bridge agent reports.
    pub(super) warnings: Vec<(ObjectRef, String)>,
}

impl Remaining {
    pub(super) fn of(plans: &[NamespacePlan]) -> Self {
        let notes = plans.iter().flat_map(|plan| {
            let statuses = plan.statuses.iter();
            statuses.filter_map(|status| {
                let notes = status.notes().or_else(|| status.notes_while_waiting())?;
                Some((status.object.clone(), notes.to_owned()))
            })
        });
        Self {
            stalled: objects(plans, ConditionType::Stalled, ConditionStatus::True),
            waiting: objects(plans, ConditionType::Reconciling, ConditionStatus::True),
            undecided: objects(plans, ConditionType::InSync, ConditionStatus::False),
            lacks_object: !waiting_for(plans, &[Reason::ReferenceMissing]).is_empty(),
            leases: held_leases(plans),
            rollovers: rollovers(plans),
            notes: notes.collect(),
            warnings: [ConditionType::WellKnownKey, ConditionType::Disturbed]
                .map(|it| objects(plans, it, ConditionStatus::True))
                .concat(),
        }
    }
}

/// What [`converge`] waits for when no step is left. Each value includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Until {
    /// No vote of a local agency is pending.
    Applied,
    /// The other founders have confirmed the groups that this run has created.
    Confirmed,
    /// Approved changes have taken effect on the chains, restart leases (on-chain permissions to take a node down) are
    /// released, and certificate rollovers are complete.
    Agreed,
}

/// Reconciles every namespace repeatedly until no step is left and the state `until` is reached.
///
/// Fails if a node keeps crashing, if a restart needs the user's intervention, or if nothing progresses for `timeout`.
/// `remaining` describes the last complete round, even after an error.
pub(super) async fn converge(
    edge: &mut LocalEdge,
    manifests: &Manifests,
    until: Until,
    timeout: Duration,
    progress: &mut Progress,
    remaining: &mut Remaining,
) -> anyhow::Result<()> {
    let view = LocalView::new(edge.layout().root());
    let mut starts = BTreeMap::new();
    let began = Instant::now();
    let mut last_step = began;
    let mut rounds_with_steps = 0;
    let mut memory = Memory::default();
    let mut awaited = vec![];
    let mut copies = vec![];
    let mut routine = Routine::default();
    let mut founded = vec![];
    let mut repeats = 0;
    let mut is_upgrade = false;
    let mut canary_time = Duration::ZERO;
    loop {
        let follows = !view.is_down() && supervisor::is_service(&view)?;
        if follows {
            edge.yield_to_supervisor(POLL_INTERVAL)?;
        }
        let mut plans = Vec::new();
        let mut has_new_records = false;
        for namespace in manifests.namespaces.values() {
            let stored = view.bundles(&namespace.namespace)?;
            memory.observe(edge, namespace, &mut |line| progress.done(line)).await?;
            if follows {
                let plan = edge::plan_once(edge, manifests, namespace, Timestamp::now())?;
                founded.extend(bundle_gossip::founded(&plan));
                plans.push(plan);
                continue;
            }
            let mut crashing = None;
            let round = edge::round(edge, manifests, namespace, Timestamp::now(), |step| {
                routine.add(step, progress);
                progress.step(&step.to_string());
                crashing = count_start(&mut starts, step).or_else(|| crashing.take());
            });
            let steps = round.iter().flat_map(|plan| &plan.steps);
            steps
                .filter(|step| edge.is_prevented(step))
                .for_each(|step| routine.remove(step));
            if round.is_err() || crashing.is_some() {
                routine.report(progress);
            }
            let plan = round?;
            if let Some(node) = crashing {
                bail!("{node} was started {STARTS_MAX} times and does not stay up; althing doctor says why");
            }
            has_new_records |= view.bundles(&namespace.namespace)? != stored;
            founded.extend(bundle_gossip::founded(&plan));
            if let Some(warning) = untried_starts(&plan) {
                progress.done(&warning);
            }
            plans.push(plan);
        }
        *remaining = Remaining::of(&plans);
        let disruptions = plans.iter().flat_map(|plan| &plan.disruptions);
        let has_new_program = disruptions
            .clone()
            .any(|it| it.reason == DisruptionReason::ContainerChanged);
        if has_new_program && !std::mem::replace(&mut is_upgrade, true) {
            progress.done("the node's program has changed: nodes get it in a rolling restart");
        }
        let waits_for = |wanted| {
            disruptions
                .clone()
                .any(|it| matches!(it.verdict, Verdict::Blocked { rule, .. } if rule == wanted))
        };
        let is_stopped = waits_for(Rule::UpgradeStopped);
        let awaits_canary = waits_for(Rule::NewImageProvenFirst);
        let (blocked, needs_pause) = blocked(disruptions.map(|it| (&it.node, &it.verdict)));
        if let Some(step) = plans
            .iter()
            .find_map(|plan| plan.steps.iter().rfind(|it| !edge.is_prevented(it)))
        {
            if follows {
                let steps: Vec<_> = plans.iter().flat_map(|it| &it.steps).map(ToString::to_string).collect();
                if std::mem::replace(&mut awaited, steps) != awaited {
                    last_step = Instant::now();
                }
                // A crash from before this command does not count, because the command may have removed its cause.
                if let Some(node) = view.nodes()?.into_iter().find(|it| it.is_crashing && it.pid.is_none())
                    && began.elapsed() > CRASH_PATIENCE
                {
                    bail!("{} does not stay up; althing doctor says why", node.process.node);
                }
                ensure!(
                    last_step.elapsed() < timeout,
                    "the supervisor has not done this within {} s: {step}; althing doctor says why",
                    timeout.as_secs()
                );
                progress.waiting_since(last_step, &format!("waiting for the supervisor to {step}"));
                continue;
            }
            rounds_with_steps += 1;
            if rounds_with_steps > ROUNDS_MAX {
                bail!("the plan does not converge; althing up keeps repeating this step: {step}");
            }
            last_step = Instant::now();
            canary_time = Duration::ZERO;
            continue;
        }
        // Newly stored bundles need another round, which puts them in force and sends them to the nodes.
        repeats = if has_new_records { repeats + 1 } else { 0 };
        if (1..=REPEATS_MAX).contains(&repeats) {
            continue;
        }
        routine.report(progress);
        let problems = edge.problems().collect::<Vec<_>>().join("\n");
        ensure!(
            problems.is_empty(),
            "{problems}\nRepair this (docs/guides/hsm.md), and run althing up again"
        );
        let mut unsent = vec![];
        for plan in &plans {
            unsent.extend(plan.transactions.iter().map(ToString::to_string));
            if follows {
                memory.announce(plan, &mut |line| progress.done(line));
            } else {
                // A failed submission is retried; its error is reported on timeout.
                unsent.extend(memory.vote(&view, plan, &mut |line| progress.done(line)).await);
            }
        }
        let changes = in_progress(&plans);
        // A pending change on the chain may yet give the group enough sealers to restart one without a pause.
        let needs_person = needs_pause && changes.is_empty();
        let in_progress = if until == Until::Agreed {
            [changes, held_leases(&plans), rollovers(&plans)].concat()
        } else {
            vec![]
        };
        // Copying a large ledger can take longer than any timeout, so each percent of progress resets the timer.
        if std::mem::replace(&mut copies, waiting_for(&plans, &[Reason::Moving, Reason::TakingOver])) != copies {
            last_step = Instant::now();
        }
        // A node also reports its database as unavailable until it first connects, and may then have to copy its
        // ledger.
        let mut connecting = waiting_for(&plans, &[Reason::StoreUnavailable]);
        // A node needs a moment to notice that its signer is back. A signer that cannot be planned stalls its manifest.
        if remaining.stalled.is_empty() {
            connecting.extend(waiting_for(&plans, &[Reason::SignerUnavailable]));
        }
        let unsaved = waiting_for(&plans, &[Reason::AwaitingKeyBackup]);
        for plan in plans
            .iter()
            .filter(|_| !unsaved.is_empty() && remaining.stalled.is_empty())
        {
            match super::backups::key_condition(&view, &plan.namespace)? {
                Some(found) if found.reason == Reason::RestoreRequired => bail!("{}", found.message),
                Some(found) if found.status == ConditionStatus::False => {
                    bail!(
                        "{}\nNew keys and groups are not used until they can be backed up",
                        found.message
                    )
                }
                _ => connecting.push("the keys are being backed up".to_owned()),
            }
        }
        let passing = [unsent, in_progress, connecting, copies.clone()].concat();
        if passing.is_empty() && blocked.is_empty() {
            // The other members may take days to confirm the genesis, so this timeout is not an error.
            let partners = bundle_gossip::unconfirmed(&plans, &founded);
            if partners.is_empty() || until < Until::Confirmed || last_step.elapsed() > timeout {
                return Ok(());
            }
            progress.waiting_since(last_step, &partners.join("; "));
            tokio::time::sleep(POLL_INTERVAL).await;
            continue;
        }
        if is_stopped || (passing.is_empty() && needs_person) {
            let all_at_once = if has_new_program && !is_stopped {
                "\nor give all nodes the new program at once: althing down, then althing up"
            } else {
                ""
            };
            bail!(
                "the following cannot continue without your help:\n{}{all_at_once}",
                blocked.join("\n")
            );
        }
        // A database that refuses a node, or a missing snapshot, is not waited for, but may explain the other waits.
        let causes = waiting_for(&plans, &[Reason::StoreRefused, Reason::SnapshotNotLoaded]);
        let waits = [blocked, passing, causes].concat();
        // The waits that follow a canary period, such as that for a lease, get the whole timeout too.
        if awaits_canary {
            canary_time = edge.canary_period().unsigned_abs();
        }
        let timeout = timeout + canary_time;
        if last_step.elapsed() > timeout {
            let statuses = plans.iter().flat_map(|plan| &plan.statuses);
            let mut changes = statuses.flat_map(|status| &status.details.changes);
            let advice = if changes.any(|change| change.stage == Stage::Approved) {
                "althing approvals shows what each vote waits for, and `althing vote ID --withdraw` takes yours back"
            } else {
                "althing status shows how far it is"
            };
            bail!(
                "timed out after {} s while waiting for:\n{}\nThe supervisor goes on with this; {advice}",
                timeout.as_secs(),
                waits.join("\n")
            );
        }
        progress.waiting_since(last_step, &waits.join("; "));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns a warning if `plan` starts stopped nodes with a new executable. Such nodes start together, without the new
/// executable first being tried on a single node.
fn untried_starts(plan: &NamespacePlan) -> Option<String> {
    let nodes = plan.steps.iter().filter_map(|step| {
        let Step::StartProcess(process) = step else { return None };
        let object = ObjectRef::Node(process.node.clone());
        let details = &plan.statuses.iter().find(|it| it.object == object)?.details;
        let last = details.image.as_ref()?;
        let next = process.image()?;
        (next != last && Some(next) != details.previous_image.as_ref()).then_some(process.node.as_str())
    });
    let nodes = nodes.collect::<Vec<_>>().join(", ");
    (!nodes.is_empty())
        .then(|| format!("warning: the node's program has changed, and was started without a canary period on {nodes}"))
}

/// Returns a message for each object whose `Reconciling` condition has one of `reasons`.
fn waiting_for(plans: &[NamespacePlan], reasons: &[Reason]) -> Vec<String> {
    let statuses = plans.iter().flat_map(|plan| &plan.statuses);
    let waiting = statuses.filter_map(|status| {
        let found = status.condition(ConditionType::Reconciling)?;
        reasons
            .contains(&found.reason)
            .then(|| format!("{}: {}", status.object, found.message))
    });
    waiting.collect()
}

/// Returns a message for each replacement of a consortium's root certificate that is still waiting for nodes to adopt
/// it.
fn rollovers(plans: &[NamespacePlan]) -> Vec<String> {
    let conditions = plans
        .iter()
        .flat_map(|plan| &plan.statuses)
        .flat_map(|status| status.conditions.iter().map(move |condition| (status, condition)));
    let waiting = conditions.filter(|(_, condition)| condition.reason == Reason::RolloverWaits);
    waiting
        .map(|(status, condition)| format!("{}: {}", status.object, condition.message))
        .collect()
}

/// Returns a message for each approved governance change that is still being applied, and for each group whose state no
/// node has reported yet. A group that waits for `state load` is left out, because the user runs that after `up`.
fn in_progress(plans: &[NamespacePlan]) -> Vec<String> {
    let groups = plans.iter().flat_map(|plan| &plan.statuses);
    groups
        .filter(|status| {
            !status
                .conditions
                .iter()
                .any(|it| it.reason == Reason::SnapshotNotLoaded)
        })
        .flat_map(|status| {
            let approved = status
                .details
                .changes
                .iter()
                .filter(|change| change.stage == Stage::Approved);
            let approved = approved.map(|change| {
                let why = change.blocked_by.as_deref().unwrap_or("it is being applied");
                format!("{} becomes {} in {}: {why}", change.subject, change.to, status.object)
            });
            let silent = status
                .condition(ConditionType::InSync)
                .filter(|found| found.reason == Reason::NotObserved && matches!(status.object, ObjectRef::Group(_)));
            approved
                .chain(silent.map(|found| format!("{}: {}", status.object, found.message)))
                .collect::<Vec<_>>()
        })
        .collect()
}

/// Returns a message for each restart lease (a group's permission to take one node down) that a local agency holds.
/// Other agencies wait for these leases.
fn held_leases(plans: &[NamespacePlan]) -> Vec<String> {
    let leases = plans.iter().flat_map(|plan| &plan.leases);
    leases
        .map(|lease| {
            format!(
                "{} is being restarted, and the other sealers of {} may not restart until it is back (it holds the restart lease)",
                lease.node, lease.group
            )
        })
        .collect()
}

/// Increments a node's count in `starts` if `step` starts or restarts it. Returns the node's name if the count exceeds
/// `STARTS_MAX`.
fn count_start(starts: &mut BTreeMap<NodeName, u32>, step: &Step) -> Option<NodeName> {
    let (Step::StartProcess(process) | Step::RestartProcess(process)) = step else {
        return None;
    };
    let count = starts.entry(process.node.clone()).or_insert(0);
    *count += 1;
    (*count > STARTS_MAX).then(|| process.node.clone())
}

/// Describes the node restarts and stops that safety rules block, with one line for each reason. The flag is true if at
/// least one is blocked and all of them wait for the user to allow a group to be interrupted, with
/// `spec.local.pauseUntil`.
fn blocked<'a>(verdicts: impl Iterator<Item = (&'a NodeName, &'a Verdict)>) -> (Vec<String>, bool) {
    let mut reasons: BTreeMap<(Rule, &str), Vec<&str>> = BTreeMap::new();
    for (node, verdict) in verdicts {
        if let Verdict::Blocked { rule, why } = verdict {
            reasons.entry((*rule, why.as_str())).or_default().push(node.as_str());
        }
    }
    let needs_pause = !reasons.is_empty() && reasons.keys().all(|(rule, _)| *rule == Rule::AnnouncedPauseOnly);
    let lines = reasons.iter().map(|((rule, why), nodes)| {
        let verb = if nodes.len() == 1 { "waits" } else { "wait" };
        format!("{} {verb} to be restarted or stopped ({rule}): {why}", nodes.join(", "))
    });
    (lines.collect(), needs_pause)
}

/// Returns each object whose `condition` has the status `truth`, with the condition's message.
fn objects(plans: &[NamespacePlan], condition: ConditionType, truth: ConditionStatus) -> Vec<(ObjectRef, String)> {
    let statuses = plans.iter().flat_map(|plan| &plan.statuses);
    let found = statuses.filter_map(|status| {
        let found = status.condition(condition).filter(|found| found.status == truth)?;
        Some((status.object.clone(), found.message.clone()))
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_for_a_pause_is_said_once_and_needs_a_person() {
        let nodes = ["a", "b"].map(|name| NodeName::new(name).unwrap());
        let of = |rule| {
            let verdict = Verdict::Blocked {
                rule,
                why: "why".to_owned(),
            };
            blocked(nodes.iter().map(|node| (node, &verdict)))
        };
        let (lines, needs_pause) = of(Rule::AnnouncedPauseOnly);
        assert_eq!(
            lines,
            ["a, b wait to be restarted or stopped (only in an announced pause): why"]
        );
        assert!(needs_pause);
        assert!(!of(Rule::SuccessorFirst).1);
    }
}
