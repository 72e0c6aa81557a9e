//! Selects the pods to delete so that their StatefulSets recreate them. This module does no I/O; `pods` performs the
//! deletions.

use althing_planner::name::NodeName;
use althing_planner::plan::{Process, ProcessState, Step};
use althing_planner::restarts::DisruptionReason;
use jiff::SignedDuration;
use serde_json::Value;

use super::admission::DryRuns;
use super::snapshot::NamespaceSnapshot;
use crate::apply::WriteError;
use crate::cache::{Entry, Item, Kind, ObservedPod, ObservedStatefulSet};
use crate::child::ChildKind;
use crate::lower::PodProcess;
use crate::names::{self, annotation};

/// How long a new pod may take to start before it is considered stuck.
const STARTUP_GRACE: SignedDuration = SignedDuration::from_secs(60);

/// A pod that the plan replaces, with the process that should run instead.
pub(super) struct OutdatedPod<'a> {
    pub(super) process: &'a Process,
    pub(super) entry: &'a Entry,
    is_proven_stopped: bool,
}

/// The pods to delete in one reconciliation.
pub(super) struct Replacements<'a> {
    /// The outdated pods that are not running. No quorum depends on them, so they are all deleted at once.
    pub(super) stopped: Vec<OutdatedPod<'a>>,
    /// The one running pod to restart. It is deleted only if [`is_still_allowed`] confirms the restart with fresh
    /// reports.
    pub(super) running: Option<OutdatedPod<'a>>,
}

pub(super) fn replacements(snapshot: &NamespaceSnapshot) -> Replacements<'_> {
    let all = snapshot.plan.steps.iter().filter_map(|step| outdated(snapshot, step));
    let (stopped, running): (Vec<_>, Vec<_>) = all.partition(|pod| pod.is_proven_stopped);
    Replacements {
        stopped,
        running: running.into_iter().next(),
    }
}

/// Returns whether the `fresh` plan still restarts `process`, and the replacement pod has passed its dry run.
pub(super) fn is_still_allowed(process: &Process, fresh: &NamespaceSnapshot, dry_runs: &DryRuns) -> bool {
    let is_this_restart = |step: &Step| matches!(step, Step::RestartProcess(wanted) if wanted == process);
    fresh.plan.steps.iter().any(is_this_restart) && dry_runs.has_passed(fresh, &process.node)
}

/// Returns whether a failed pod deletion would fail again, in which case the rolling restart should move on to the next
/// node.
pub(super) const fn is_refusal(error: &WriteError) -> bool {
    matches!(error, WriteError::Refused { .. } | WriteError::Forbidden { .. })
}

/// Returns the pod to delete for a step that starts or restarts a process. Returns `None` if no deletion is needed, or
/// if it would not result in the desired process.
fn outdated<'a>(snapshot: &'a NamespaceSnapshot, step: &'a Step) -> Option<OutdatedPod<'a>> {
    let (process, is_restart) = match step {
        Step::StartProcess(process) => (process, false),
        Step::RestartProcess(process) => (process, true),
        _ => return None,
    };
    let entry = snapshot.objects.get(&(Kind::Pod, names::pod(&process.node)))?;
    let Item::Pod(pod) = &entry.item else { return None };
    let set = successor(snapshot, process)?;
    if pod.is_terminating {
        return None;
    }
    (is_restart || is_stuck_on_old_template(snapshot, pod, process, set)).then_some(OutdatedPod {
        process,
        entry,
        // Only the kubelet's status counts: a pod with an unreadable annotation may still be running.
        is_proven_stopped: !pod.is_running,
    })
}

/// Returns whether a stopped pod should be replaced: it comes from an outdated template and will not recover by itself,
/// and nothing suggests that its replacement would fail.
fn is_stuck_on_old_template(
    snapshot: &NamespaceSnapshot,
    pod: &ObservedPod,
    process: &Process,
    set: &ObservedStatefulSet,
) -> bool {
    let found = pod.process.as_deref().and_then(|text| PodProcess::read(text).ok());
    let is_other = found.as_ref() != Some(&PodProcess::of(process));
    // Another revision means that the template was edited and then restored. A new pod may still be starting, so it is left alone.
    let is_old = pod
        .created
        .is_some_and(|created| snapshot.now.duration_since(created) > STARTUP_GRACE);
    let is_edited = is_old && set.revision.is_some() && pod.revision != set.revision;
    let has_restart_blocker = snapshot
        .state
        .observed
        .nodes
        .restart_blockers
        .contains_key(&process.node);
    // A crashing pod may still recover, so do not replace it with a container that fails on the other nodes.
    let is_known_to_fail = pod.last_termination.is_some() && fails_elsewhere(snapshot, process);
    // A pod that was written for another ServiceAccount takes itself for a copy, and never starts.
    let mut accounts = snapshot.state.live_values.accounts.values();
    let is_copy = pod.account_uid.as_ref().is_some_and(|uid| accounts.all(|it| it != uid));
    if is_copy && set.revision.is_some() && pod.revision != set.revision {
        return !has_restart_blocker;
    }
    (is_other || is_edited) && !has_restart_blocker && !is_known_to_fail && !pod.is_restarted_in_place()
}

/// Returns whether other nodes already have the container settings of `process`, and none of those nodes is ready.
fn fails_elsewhere(snapshot: &NamespaceSnapshot, process: &Process) -> bool {
    let all = snapshot.state.observed.nodes.processes.values();
    let others = all.filter(|found| found.process.node != process.node && found.process.container == process.container);
    let states: Vec<_> = others.map(|found| found.state).collect();
    !states.is_empty() && !states.contains(&ProcessState::Ready)
}

/// Returns the node's StatefulSet if it would recreate a deleted pod as `process`.
///
/// Returns `None` while the new template is unwritten, rejected or not yet seen by the StatefulSet controller. A
/// deletion would then only bring the old pod back.
fn successor<'a>(snapshot: &'a NamespaceSnapshot, process: &Process) -> Option<&'a ObservedStatefulSet> {
    let key = (Kind::Child(ChildKind::StatefulSet), names::node(&process.node));
    let Item::Child(_, text, Some(summary)) = &snapshot.objects.get(&key)?.item else {
        return None;
    };
    let set: Value = serde_json::from_str(text).ok()?;
    let created = set
        .pointer("/spec/template/metadata/annotations")?
        .get(annotation::PROCESS)?;
    let is_wanted = created.as_str() == Some(PodProcess::of(process).to_annotation().as_str());
    (summary.is_observed && is_wanted).then_some(summary)
}

/// Returns whether the node's StatefulSet would create a pod that matches the plan.
pub(super) fn has_wanted_template(snapshot: &NamespaceSnapshot, node: &NodeName) -> bool {
    let mut wanted = snapshot.plan.desired.processes.iter();
    wanted.any(|process| process.node == *node && successor(snapshot, process).is_some())
}

/// Describes why the pod is deleted, for the log and the Event.
pub(super) fn reason(snapshot: &NamespaceSnapshot, pod: &OutdatedPod<'_>) -> String {
    let disruption = snapshot
        .plan
        .disruptions
        .iter()
        .find(|disruption| disruption.node == pod.process.node);
    match (pod.is_proven_stopped, disruption.map(|disruption| disruption.reason)) {
        (true, _) => "its pod is not running and is recreated from the manifest".to_owned(),
        (false, Some(DisruptionReason::ContainerChanged)) => {
            "the image or the resources of its container changed".to_owned()
        }
        (false, Some(DisruptionReason::RestartRequested)) => "a user requested the restart".to_owned(),
        (false, Some(DisruptionReason::GroupHalted)) => {
            "a group has halted on this node, and a restart may resume it".to_owned()
        }
        (false, Some(DisruptionReason::SettingsChanged)) => "the settings of a group changed".to_owned(),
        (false, _) => "its configuration changed".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::plan::{RestartBlocker, RestartBlockerKind};

    use super::*;
    use crate::testing::node;

    /// The stopped nodes whose pods are deleted, and the running one.
    fn deleted(snapshot: &NamespaceSnapshot) -> (Vec<&str>, Option<&str>) {
        fn name(pod: OutdatedPod<'_>) -> &str {
            pod.process.node.as_str()
        }
        let Replacements { stopped, running } = replacements(snapshot);
        (stopped.into_iter().map(name).collect(), running.map(name))
    }

    fn is_kept(snapshot: &NamespaceSnapshot) -> bool {
        deleted(snapshot) == (vec![], None)
    }

    /// The plan starts node-0, whose pod does not run and was made for another process.
    fn stuck() -> NamespaceSnapshot {
        let mut snapshot = NamespaceSnapshot::at_rest();
        snapshot.plan.steps = vec![Step::StartProcess(snapshot.process("node-0"))];
        snapshot.edit_pod("node-0", |pod| (pod.is_running, pod.process) = (false, None));
        assert_eq!(deleted(&snapshot), (vec!["node-0"], None));
        snapshot
    }

    #[test]
    fn pod_is_kept_when_the_plan_does_not_restart_it() {
        let mut snapshot = NamespaceSnapshot::at_rest();
        snapshot.edit_pod("node-0", |pod| pod.process = None);
        snapshot.plan.steps = vec![Step::AmendProcess(snapshot.process("node-0"))];
        assert!(is_kept(&snapshot));
    }

    #[test]
    fn one_running_pod_goes_when_the_plan_restarts_several() {
        let mut snapshot = NamespaceSnapshot::restarting(&["node-0", "node-1", "node-2", "node-3"]);
        for name in ["node-0", "node-3"] {
            snapshot.edit_pod(name, |pod| pod.is_running = false);
        }
        assert_eq!(deleted(&snapshot), (vec!["node-0", "node-3"], Some("node-1")));
    }

    #[test]
    fn pod_counts_as_running_when_its_annotation_is_unreadable() {
        let mut snapshot = stuck();
        snapshot.edit_pod("node-0", |pod| pod.is_running = true);
        assert_eq!(deleted(&snapshot), (vec![], Some("node-0")));
    }

    #[test]
    fn pod_is_kept_when_it_is_terminating() {
        let mut snapshot = NamespaceSnapshot::restarting(&["node-0"]);
        snapshot.edit_pod("node-0", |pod| pod.is_terminating = true);
        assert!(is_kept(&snapshot));
    }

    #[test]
    fn pod_is_kept_when_the_template_is_not_written_yet() {
        let mut snapshot = NamespaceSnapshot::at_rest();
        snapshot.plan.steps = vec![Step::RestartProcess(snapshot.changed_process("node-0"))];
        assert!(is_kept(&snapshot));
    }

    #[test]
    fn pod_is_kept_when_the_controller_has_not_seen_the_template() {
        let mut snapshot = NamespaceSnapshot::restarting(&["node-0"]);
        snapshot.edit_set("node-0", |_, set| set.is_observed = false);
        assert!(is_kept(&snapshot));
    }

    #[test]
    fn pod_of_an_edited_template_goes_when_its_grace_is_over() {
        let mut snapshot = stuck();
        let wanted = PodProcess::of(&snapshot.process("node-0")).to_annotation();
        snapshot.edit_pod("node-0", |pod| pod.process = Some(wanted));
        snapshot.edit_set("node-0", |_, set| set.revision = Some("2".to_owned()));
        snapshot.now += STARTUP_GRACE;
        assert!(is_kept(&snapshot));
        snapshot.now += SignedDuration::from_secs(1);
        assert!(!is_kept(&snapshot));
        for revision in [Some("1".to_owned()), None] {
            snapshot.edit_set("node-0", |_, set| set.revision = revision);
            assert!(is_kept(&snapshot));
        }
    }

    #[test]
    fn stuck_pod_is_kept_when_its_successor_cannot_start() {
        let mut snapshot = stuck();
        let restart_blocker = RestartBlocker {
            kind: RestartBlockerKind::VolumeDeleted,
            message: String::new(),
        };
        snapshot
            .state
            .observed
            .nodes
            .restart_blockers
            .insert(node("node-0"), restart_blocker);
        assert!(is_kept(&snapshot));
    }

    #[test]
    fn stuck_pod_is_kept_when_its_kubelet_restarts_it() {
        let mut snapshot = stuck();
        snapshot.edit_pod("node-0", |pod| {
            pod.machine = Some("m1".to_owned());
            pod.last_termination = Some("Error".to_owned());
        });
        assert!(is_kept(&snapshot));
    }

    #[test]
    fn crashed_pod_is_kept_when_the_new_container_fails_elsewhere() {
        let mut snapshot = stuck();
        let set_others = |snapshot: &mut NamespaceSnapshot, state| {
            let all = snapshot.state.observed.nodes.processes.values_mut();
            for other in all.filter(|found| found.process.node != node("node-0")) {
                other.state = state;
            }
        };
        set_others(&mut snapshot, ProcessState::Running);
        assert!(!is_kept(&snapshot), "one that never ran has nothing to lose");
        snapshot.edit_pod("node-0", |pod| pod.last_termination = Some("Error".to_owned()));
        assert!(is_kept(&snapshot));
        set_others(&mut snapshot, ProcessState::Ready);
        assert!(!is_kept(&snapshot));
        snapshot.state.observed.nodes.processes.clear();
        assert!(!is_kept(&snapshot), "no other node has tried it");
    }

    #[test]
    fn restart_is_allowed_only_when_the_fresh_plan_has_it_too() {
        let mut fresh = NamespaceSnapshot::restarting(&["node-0"]);
        let process = fresh.process("node-0");
        let dry_runs = DryRuns::passed(&fresh, &node("node-0"));
        assert!(is_still_allowed(&process, &fresh, &dry_runs));
        for steps in [
            vec![],
            vec![Step::StartProcess(process.clone())],
            vec![Step::RestartProcess(fresh.process("node-1"))],
            vec![Step::RestartProcess(fresh.changed_process("node-0"))],
        ] {
            fresh.plan.steps = steps;
            assert!(!is_still_allowed(&process, &fresh, &dry_runs), "{:?}", fresh.plan.steps);
        }
    }

    #[test]
    fn restart_waits_when_its_next_pod_has_not_passed_a_dry_run() {
        let mut fresh = NamespaceSnapshot::restarting(&["node-0"]);
        let process = fresh.process("node-0");
        let dry_runs = DryRuns::passed(&fresh, &node("node-0"));
        assert!(!is_still_allowed(&process, &fresh, &DryRuns::default()));
        fresh.edit_set("node-0", |body, _| {
            body["spec"]["template"]["spec"]["priority"] = 1.into()
        });
        assert!(!is_still_allowed(&process, &fresh, &dry_runs), "another pod has passed");
    }

    #[test]
    fn restart_waits_when_its_deletion_was_refused() {
        let fresh = NamespaceSnapshot::restarting(&["node-0"]);
        let mut dry_runs = DryRuns::passed(&fresh, &node("node-0"));
        let (what, why) = Default::default();
        dry_runs.record_refused_deletion(&node("node-0"), &WriteError::Refused { what, why });
        assert!(!is_still_allowed(&fresh.process("node-0"), &fresh, &dry_runs));
    }
}
