//! Builds the status of a Node: its public data, and the conditions that show whether it runs, is in sync or waits for
//! a restart.

use althing_types::GroupId;
use althing_types::status::{GroupRole, GroupStatus, NodeStatus};

use super::StatusContext;
use crate::health::diagnosis::Effect;
use crate::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, NotReadyCause, ObjectRef, ObjectStatus, Progress, Reason,
    StatusDetails, progress_conditions,
};
use crate::kinds::group::inventory;
use crate::kinds::node::PlannedNode;
use crate::kinds::{Outcome, progress};
use crate::name::{GroupName, NodeName};
use crate::plan::file::is_checkpoint_record;
use crate::plan::{PodProblem, PodProblemKind, ProcessState, RestartBlockerKind, Step};
use crate::restarts::{Disruption, Verdict};
use crate::restarts::{NodeSnapshot, Rule, data_key_warning, images};

impl StatusContext<'_> {
    pub(super) fn node(&self, name: &NodeName, node: &Outcome<PlannedNode>) -> ObjectStatus {
        let object = ObjectRef::Node(name.clone());
        let mut details = self.last_details(&object);
        if let Some(id) = self.outcomes.node_ids.get(name) {
            details.node_id = Some(*id);
        }
        let groups = self.outcomes.groups_of(self.ctx, name).into_iter();
        details.groups = groups.chain(self.sealed_undeclared(name)).collect();
        let mut found = progress_conditions(&self.node_progress(name, node)).to_vec();
        match node {
            Ok(PlannedNode { own: Some(own), .. }) => {
                let all = [&own.certificate, &own.listener.certificate, &own.listener.channel];
                let (valid, end) = self.certificates(&all);
                found.push(valid);
                details.certificate_not_after = end;
                details.store = own.store;
                let last = self.last_backup_time(name, details.last_backup_time);
                details.last_backup_time = if own.spec.config.backup.is_set() { last } else { None };
            }
            _ => found.push(Self::no_certificate()),
        }
        self.record_public_data(name, node, &mut details);
        let (rule, message) = self
            .disruptions
            .iter()
            .filter(|it| it.node == *name)
            .find_map(waiting)
            .unzip();
        details.blocked_by = rule.map(|rule| rule.id().to_owned());
        (details.image, details.previous_image) = images(self.ctx.observed, name);
        found.extend([self.node_in_sync(name), Self::restart_pending(rule, message)]);
        found.extend(self.crash_loop(name));
        found.extend(self.disturbed(name));
        found.extend(self.ledgers_backed_up(name, &details));
        let mut status = self.status(object, found, details);
        if let Some(Ok(run)) = self.runtimes.get(name) {
            let of_store = self.store_note(name, status.details.store);
            run.notes.iter().chain(&of_store).for_each(|note| status.add_note(note));
        }
        if let Some(note) = &self
            .current_report(name)
            .and_then(|_| data_key_warning(self.ctx.observed, name))
        {
            status.add_note(note);
        }
        status
    }

    /// Returns the groups in which the node may still be a sealer although their manifest is missing. They are listed
    /// in its status, because they depend on the node.
    fn sealed_undeclared(&self, name: &NodeName) -> impl Iterator<Item = GroupName> {
        let process = self.ctx.observed.nodes.processes.get(name);
        let report = self.ctx.observed.answers.reports.get(name);
        let seals = move |id: &GroupId| {
            let group_report = report.and_then(|report| report.groups.get(id));
            group_report
                .and_then(|group_report| group_report.role)
                .is_none_or(|role| role == GroupRole::Sealer)
        };
        let ended = inventory::ended(self.ctx);
        let groups = process.into_iter().flat_map(|found| &found.process.groups);
        let groups = groups.filter(|group| !self.ctx.manifests.groups.contains_key(&group.name));
        let groups = groups.filter(move |group| !ended.contains_key(&group.id) && seals(&group.id));
        groups.map(|group| group.name.clone())
    }

    /// Writes a node's certificate, address and attestation (signature over public data) into its status: the current
    /// values of a local node, or the accepted values of an external one.
    fn record_public_data(&self, name: &NodeName, node: &Outcome<PlannedNode>, details: &mut StatusDetails) {
        let signed = self.signed;
        let object = self.ctx.manifests.nodes.get(name);
        let external = object.and_then(|object| object.spec.external.as_ref());
        if let Some(proof) = signed.key_proofs.get(name) {
            details.key_proof = Some(proof.clone());
        }
        match (node, external) {
            (Ok(PlannedNode { own: Some(own), .. }), _) => {
                details.certificate = Some(own.certificate.pem.clone());
                details.address = signed.addresses.get(name).cloned();
                let attestation = signed.nodes.get(name).cloned();
                // Until the new public data is signed, keep the previous attestation so that its sequence stays
                // visible.
                details.attestation = attestation.or_else(|| details.attestation.take());
            }
            (Ok(PlannedNode { own: None, .. }), Some(external)) => {
                details.certificate = external.certificate.clone();
                details.address = external.address.clone();
                details.key_proof = external.key_proof.clone();
                details.attestation = external.attestation.clone();
            }
            // The node's agency has signed it, but has no certificate yet.
            (Err(_), None) if signed.nodes.contains_key(name) => {
                details.address = signed.addresses.get(name).cloned();
                details.attestation = signed.nodes.get(name).cloned();
            }
            _ => {}
        }
    }

    /// Determines whether a Node is ready, reconciling or stalled. Reports the first that applies: an error in the
    /// manifest, a problem of the pod, a halted group, or a step in progress.
    fn node_progress(&self, name: &NodeName, node: &Outcome<PlannedNode>) -> Progress {
        if node.is_err() {
            return progress(node);
        }
        if let Some(Err(error)) = self.runtimes.get(name) {
            return error.clone().progress();
        }
        if let Some(refusal) = self.outcomes.refused_join(self.ctx, name) {
            return Progress::Stalled(refusal);
        }
        let restart_blocker = self.ctx.observed.nodes.restart_blockers.get(name);
        if let Some(lost) = restart_blocker.filter(|it| it.kind == RestartBlockerKind::VolumeDeleted) {
            return Progress::Stalled(NotReadyCause::new(Reason::VolumeDeleted, lost.message.clone()));
        }
        let found = self.snapshot.nodes.get(name);
        if self.suspended.contains(name) {
            let stopping = NotReadyCause::new(Reason::Progressing, "it is suspended, and its process is stopping");
            return found.map_or(Progress::Ready, |_| Progress::Reconciling(stopping));
        }
        let state = found.map(|node| node.state);
        if state == Some(ProcessState::Stopped)
            && let Some(it) = restart_blocker
        {
            if it.kind == RestartBlockerKind::PodRefused {
                return Progress::Reconciling(NotReadyCause::new(Reason::PodRefused, it.message.clone()));
            }
            // The problem of its present pod may have been corrected in the manifest.
            if it.kind == RestartBlockerKind::MachineClosed && found.is_some_and(NodeSnapshot::is_outdated) {
                return Progress::Reconciling(NotReadyCause::new(Reason::Unschedulable, it.message.clone()));
            }
        }
        if let Some(problem) = self.ctx.observed.nodes.problems.get(name) {
            return problem_progress(problem);
        }
        if let Some(problem) = self.first_problem(name, Effect::NotReady) {
            return Progress::Reconciling(problem.into());
        }
        if state == Some(ProcessState::Running) && self.ctx.observed.answers.unresponsive.contains(name) {
            return Progress::Reconciling(NotReadyCause::new(
                Reason::Progressing,
                self.describe_unresponsive(name),
            ));
        }
        let mine = |step: &&Step| match step {
            // The routine refresh of a checkpoint must not make a Node unready.
            Step::WriteFile(file) => file.at.node == *name && !is_checkpoint_record(&file.at.path),
            Step::StartProcess(process) | Step::RestartProcess(process) => process.node == *name,
            // Loading a new group restarts nothing, and the Group's status reports it.
            _ => false,
        };
        match self.steps.iter().find(mine) {
            Some(step) => Progress::Reconciling(NotReadyCause::new(Reason::Progressing, step.to_string())),
            None => self.move_progress(name, node).unwrap_or_else(|| progress(node)),
        }
    }

    /// Builds a Node's `RestartPending` condition, which is true while `rule` blocks a restart or an eviction. The node
    /// keeps working meanwhile, so it stays `Ready`.
    fn restart_pending(rule: Option<Rule>, waiting: Option<String>) -> ConditionUpdate {
        let (truth, reason) = match rule {
            Some(Rule::UpgradeStopped) => (ConditionStatus::True, Reason::UpgradeStopped),
            Some(_) => (ConditionStatus::True, Reason::DisruptionBlocked),
            None => (ConditionStatus::False, Reason::Done),
        };
        ConditionUpdate::new(
            ConditionType::RestartPending,
            truth,
            reason,
            waiting.unwrap_or_default(),
        )
    }

    /// Builds a Node's `CrashLoop` condition if its container exits repeatedly. `Ready` cannot show this, because it is
    /// true between two crashes.
    fn crash_loop(&self, name: &NodeName) -> Option<ConditionUpdate> {
        let run = self.ctx.observed.nodes.runs.get(name).filter(|run| run.is_looping)?;
        let ended = run.ended.as_ref()?;
        let text = if self.ctx.observed.platform.runs_images() {
            format!("its container keeps crashing: {ended}; kubectl logs --previous {name}-0 says why")
        } else {
            format!("it keeps crashing: {ended}; althing logs {name} says why")
        };
        Some(ConditionUpdate::new(
            ConditionType::CrashLoop,
            ConditionStatus::True,
            Reason::ContainerCrashes,
            text,
        ))
    }

    /// Returns a node's status report if its process is running. The report of a stopped node is stale.
    pub(super) fn current_report(&self, name: &NodeName) -> Option<&NodeStatus> {
        let state = self.snapshot.nodes.get(name).map(|node| node.state);
        let runs = matches!(state, Some(ProcessState::Running | ProcessState::Ready));
        if runs {
            self.ctx.observed.answers.reports.get(name)
        } else {
            None
        }
    }

    /// Returns a running node's reports on its groups. Groups that are marked as ended are left out, because they lose
    /// their quorum as their nodes leave.
    fn groups_reported(&self, name: &NodeName) -> impl Iterator<Item = (&GroupId, &GroupStatus)> {
        let report = self.current_report(name);
        let ended = inventory::ended(self.ctx);
        let groups = report.into_iter().flat_map(|report| &report.groups);
        groups.filter(move |(id, _)| !ended.contains_key(id))
    }

    /// Builds a Node's `Disturbed` condition if it has a problem that does not stop its work. The message lacks the cause,
    /// whose figures would change the status with every report.
    fn disturbed(&self, name: &NodeName) -> Option<ConditionUpdate> {
        let problem = self.first_problem(name, Effect::Disturbed)?;
        Some(ConditionUpdate::new(
            ConditionType::Disturbed,
            ConditionStatus::True,
            problem.reason,
            format!("{}; doctor has the details", problem.summary()),
        ))
    }

    /// Returns the status message for a node that does not answer, with its machine if that is known.
    fn describe_unresponsive(&self, name: &NodeName) -> String {
        let machine = self.ctx.observed.nodes.machines.get(name);
        let place = machine.map(|machine| format!("; it is on machine {machine}"));
        format!("it does not answer{}", place.unwrap_or_default())
    }

    fn node_in_sync(&self, name: &NodeName) -> ConditionUpdate {
        let in_sync = |truth, reason, text: &str| ConditionUpdate::new(ConditionType::InSync, truth, reason, text);
        let object = self.ctx.manifests.nodes.get(name);
        if object.is_some_and(|object| object.spec.external.is_some()) {
            return in_sync(ConditionStatus::Unknown, Reason::NotObserved, "an external node");
        }
        let fork = self.problems_of(name).find(|it| it.reason == Reason::Forked);
        if let Some(problem) = fork.or_else(|| self.first_problem(name, Effect::NotReady)) {
            return in_sync(ConditionStatus::False, problem.reason, &problem.message());
        }
        if let Some((group, late)) = self.groups_reported(name).find(|(_, group)| !group.takes_part()) {
            let why = late.not_ready.as_deref().unwrap_or("it is not in sync yet");
            let why = if why.starts_with("group ") {
                why.to_owned()
            } else {
                format!("group {group}: {why}")
            };
            return in_sync(ConditionStatus::False, Reason::NotInSync, &why);
        }
        let group_as = |role| self.groups_reported(name).find(|(_, it)| it.role == Some(role));
        // A node runs a group until its next restart, also after the request to join has been taken back.
        let is_withdrawn = |id: &GroupId| {
            let mut groups = self.ctx.manifests.groups.iter();
            groups.any(|(group, object)| {
                inventory::id_of(object) == Some(*id) && !self.outcomes.node_takes_part(self.ctx, name, group, object)
            })
        };
        let mut reported = self.groups_reported(name);
        if let Some((group, _)) = reported.find(|(id, it)| it.role == Some(GroupRole::Joining) && !is_withdrawn(id)) {
            let text = format!("it is joining group {group}, and is neither sealer nor observer yet");
            return in_sync(ConditionStatus::False, Reason::Joining, &text);
        }
        let state = self.snapshot.nodes.get(name).map(|node| node.state);
        if self.ctx.observed.answers.unresponsive.contains(name) && state != Some(ProcessState::Stopped) {
            return in_sync(
                ConditionStatus::Unknown,
                Reason::NotObserved,
                &self.describe_unresponsive(name),
            );
        }
        match state {
            Some(ProcessState::Ready) if self.ctx.observed.answers.unconfirmed.contains(name) => in_sync(
                ConditionStatus::False,
                Reason::NotInSync,
                "its new pod has not answered yet",
            ),
            Some(ProcessState::Ready) => {
                // An agreed removal leaves nothing to wait for. The Group's status reports any other removal.
                let removed =
                    group_as(GroupRole::Removed).map(|(group, _)| format!(", and removed from group {group}"));
                let text = format!("in sync and connected{}", removed.unwrap_or_default());
                in_sync(ConditionStatus::True, Reason::InSync, &text)
            }
            Some(ProcessState::Running) => in_sync(
                ConditionStatus::False,
                Reason::NotInSync,
                "it runs and is not in sync yet",
            ),
            // A pod that waits for its first start counts as stopped too.
            Some(ProcessState::Stopped) | None => {
                in_sync(ConditionStatus::False, Reason::NotRunning, "it does not run")
            }
        }
    }
}

/// Returns the rule that blocks a restart or other disruption, with a message for the status. Returns `None` if the
/// disruption is allowed.
fn waiting(disruption: &Disruption) -> Option<(Rule, String)> {
    match &disruption.verdict {
        Verdict::Allowed => None,
        Verdict::Blocked { rule, why } => Some((*rule, format!("{} waits: {rule}: {why}", disruption.reason.as_str()))),
    }
}

/// Converts a problem of a node's pod into a `Reconciling` state with advice. It is never `Stalled`, because the pod
/// recovers by itself once the cause is gone.
fn problem_progress(problem: &PodProblem) -> Progress {
    let (reason, what, next) = match problem.kind {
        PodProblemKind::ImageCannotBePulled => (
            Reason::ImageCannotBePulled,
            "its image cannot be pulled",
            "correct spec.image (where that is unset, the operator's node image), or push the image and let the cluster read it",
        ),
        PodProblemKind::VolumeCannotBind => (
            Reason::VolumeCannotBind,
            "its volume cannot be bound",
            "look at the claim's events; make the storage class of spec.storage provide it",
        ),
        PodProblemKind::VolumeOutOfReach => (
            Reason::VolumeCannotBind,
            "its volume is on an unschedulable machine",
            "uncordon that machine or bring it back, and read docs/guides/disaster-recovery.md before the claim is deleted",
        ),
        PodProblemKind::PodRefused => (
            Reason::PodRefused,
            "its pod was not admitted",
            PodProblem::remedy_for_refusal(&problem.message),
        ),
        PodProblemKind::PodCannotStart => (
            Reason::PodCannotStart,
            "its machine cannot start the pod",
            "check the volume, the Secret or the network that is named",
        ),
        PodProblemKind::ContainerCrashes => (
            Reason::ContainerCrashes,
            "its container keeps crashing",
            "the last lines of its log say why",
        ),
        PodProblemKind::Unschedulable => (
            Reason::Unschedulable,
            "its pod cannot be scheduled",
            PodProblem::remedy_for_scheduling(&problem.message),
        ),
    };
    Progress::Reconciling(NotReadyCause::new(
        reason,
        format!("{what}: {}; {next}", problem.message),
    ))
}
