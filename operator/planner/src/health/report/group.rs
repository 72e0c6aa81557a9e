//! Builds the status of a Group: its members and open changes, and the conditions that show whether it has a quorum and
//! matches its manifest.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use althing_crds::v1alpha1::{MemberRole, PermissionName, RelayerStatus};
use althing_types::NodeId;
use althing_types::status::GroupRole;

use super::{StatusContext, voted_out};
use crate::accounts::key_warning;
use crate::governance::tolerance::Shares;
use crate::governance::{ChainView, Unresolved, VotePlan};
use crate::health::diagnosis::Liveness;
use crate::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, NotReadyCause, ObjectRef, ObjectStatus, Progress, Reason,
    StatusDetails, progress_conditions,
};
use crate::kinds::group::PlannedGroup;
use crate::kinds::{Outcome, PlanError, progress};
use crate::name::{GroupName, NodeName};
use crate::plan::ProcessState;
use crate::recovery;
use crate::restarts::{GroupSnapshot, Sealer};

impl StatusContext<'_> {
    pub(super) fn group(&self, name: &GroupName, group: &Outcome<PlannedGroup>) -> ObjectStatus {
        let object = ObjectRef::Group(name.clone());
        let mut details = self.last_details(&object);
        let snapshot = self.snapshot.groups.get(name);
        let vote_plan = self.vote_plans.get(name);
        let fork = match snapshot {
            Some(snapshot) if group.is_ok() => self.fork(snapshot),
            _ => None,
        };
        let has_left = snapshot.is_some_and(|it| self.has_left(name, it, &details));
        // A fork takes precedence. The sealers of the other branch appear to be down, and the advice for that case
        // would do harm.
        let progress = match self.group_progress(group, snapshot) {
            stalled @ Progress::Stalled(_) => stalled,
            _ if has_left || self.is_group_suspended(name) => group_progress(group, snapshot),
            progress => fork.clone().map_or(progress, Progress::Reconciling),
        };
        let [mut ready, mut reconciling, stalled] = progress_conditions(&progress);
        // Clients can use a group while this namespace's votes are on their way.
        if let (Progress::Ready, Some(transaction)) =
            (progress, vote_plan.and_then(|vote_plan| vote_plan.transactions.first()))
        {
            ready = ConditionUpdate::new(
                ConditionType::Ready,
                ConditionStatus::True,
                Reason::Progressing,
                transaction.to_string(),
            );
            reconciling = ConditionUpdate {
                kind: ConditionType::Reconciling,
                ..ready.clone()
            };
        }
        let mut found = vec![ready, reconciling, stalled];
        found.extend(
            fork.map(|it| ConditionUpdate::new(ConditionType::Forked, ConditionStatus::True, it.reason, it.message)),
        );
        found.extend(group.as_ref().ok().and_then(well_known_key));
        if let (Ok(group), Some(snapshot)) = (group, snapshot) {
            details.genesis_hash = Some(group.genesis.hash);
            self.record_attestations(name, &mut details);
            self.record_archive(name, &mut details);
            details.requests = self.signed.requests.get(name).cloned().unwrap_or_default();
            // A vote plan exists only if the reported chain has this Group's genesis.
            let chain = vote_plan.and_then(|_| self.ctx.observed.answers.chains.get(name));
            let is_current = !self.checkpoints.get(name).is_some_and(|it| it.is_ledger_outdated());
            if is_current && let Some(chain) = chain {
                // The chain state is the newest source: it is fetched after the reports.
                details.sealers = chain.governance.sealers().as_slice().to_vec();
                details.observers = chain.governance.observers();
                details.protocol_version = Some(chain.governance.protocol_version());
                let recoveries = chain.governance.recoveries().len();
                details.recoveries = u32::try_from(recoveries).ok().filter(|count| *count > 0);
                details.permissions = self.outcomes.names().permissions(&chain.governance);
                details.tolerance = Some(Shares::of_chain(&chain.governance, &self.outcomes.owners()).tolerance());
            } else if snapshot.is_reported && is_current {
                let sealers: Vec<_> = snapshot.sealers.iter().filter_map(|sealer| sealer.id).collect();
                // The reports do not list the seats, so the tolerance of other sealers cannot be computed from them.
                if BTreeSet::from_iter(&sealers) != BTreeSet::from_iter(&details.sealers) {
                    details.tolerance = None;
                }
                details.sealers = sealers;
                details.observers = self.observers(snapshot, &details);
            } else if details.sealers.is_empty() {
                details.sealers = group.genesis.genesis.sealers.as_slice().to_vec();
            }
            details.faults_tolerated = u32::try_from(snapshot.fault_model.faults_tolerated(details.sealers.len())).ok();
            if let Some(vote_plan) = vote_plan {
                details.changes = vote_plan.changes.clone();
            }
            if has_left {
                // No node will report again what has become of these changes.
                details.changes.clear();
                found.extend(left());
            } else {
                found.extend([
                    group_in_sync(
                        group,
                        self.sealers(snapshot),
                        self.suspended,
                        chain,
                        vote_plan,
                        self.halt(snapshot),
                    ),
                    self.quorum_at_risk(&object, snapshot),
                ]);
            }
            details.voted_out = self.voted_out(name, &details);
            details.voted_out_by = self.voted_out_by(name, &details.voted_out);
            found.extend(voted_out::condition(&details.voted_out, &details.voted_out_by));
        }
        let note = self.unknown_readers(name, &details);
        let of_relayers = self.record_relayers(name, &mut details);
        let mut status = self.status(object, found, details);
        of_relayers.iter().for_each(|note| status.add_note(note));
        let of_checkpoint = self.checkpoints.get(name).and_then(|it| it.note(self.ctx));
        note.iter().chain(&of_checkpoint).for_each(|note| status.add_note(note));
        status
    }

    /// Returns whether the group has removed all local nodes, and its manifest has asked for that or can no longer be compared
    /// with the chain. A removed node still runs the group until it is restarted.
    fn has_left(&self, name: &GroupName, snapshot: &GroupSnapshot, details: &StatusDetails) -> bool {
        let manifests = self.ctx.manifests;
        let role = |node: &NodeName| manifests.groups.get(name)?.spec.agreed_role(node.as_str());
        let is_listed = |id| details.sealers.contains(id) || details.observers.contains(id);
        let is_removed = |node: &NodeName| match role(node) {
            Some(MemberRole::Free) => !self.outcomes.node_ids.get(node).is_some_and(is_listed),
            Some(_) => false,
            None => details.voted_out.contains(node) && !self.vote_plans.contains_key(name),
        };
        let mut own = manifests.nodes.iter().filter(|(_, node)| node.spec.external.is_none());
        !details.sealers.is_empty() && snapshot.members.iter().all(is_removed) && own.any(|(node, _)| is_removed(node))
    }

    /// Returns a group's observers while its governance state is unknown: the nodes that report that role, and the
    /// observers in `details` that have neither become sealers nor reported their removal. An observer that is merely
    /// silent stays, so that the other nodes are not believed without it.
    fn observers(&self, snapshot: &GroupSnapshot, details: &StatusDetails) -> Vec<NodeId> {
        let is_removed = |node: &NodeName| {
            let report = self.current_report(node).and_then(|it| it.groups.get(&snapshot.id));
            report.is_some_and(|it| it.role == Some(GroupRole::Removed))
        };
        let removed = self.outcomes.node_ids.iter().filter(|(node, _)| is_removed(node));
        let removed: Vec<NodeId> = removed.map(|(_, id)| *id).collect();
        let mut observers = details.observers.clone();
        observers.retain(|id| !details.sealers.contains(id) && !removed.contains(id));
        for id in &snapshot.observers {
            if !observers.contains(id) {
                observers.push(*id);
            }
        }
        observers
    }

    /// Records the accounts of the group's relayers in the status, and returns a note for each that does not run.
    fn record_relayers(&self, name: &GroupName, details: &mut StatusDetails) -> Vec<String> {
        let mut notes = vec![];
        details.relayers.clear();
        for (chain_id, relayer) in self.outcomes.relayers.get(name).into_iter().flatten() {
            let problem = match relayer {
                Err(PlanError::Pending(cause) | PlanError::Stalled(cause)) => Some(&cause.message),
                Ok(relayer) => {
                    let [account, sm_account] = relayer.accounts.map(|it| format!("{it:#x}"));
                    details.relayers.push(RelayerStatus {
                        chain_id: chain_id.cast_signed(),
                        account,
                        sm_account,
                    });
                    self.ctx
                        .observed
                        .services
                        .relayer_problems
                        .get(&(name.clone(), *chain_id))
                }
            };
            notes.extend(
                problem.map(|why| format!("spec.local.relayers: the relayer for chain {chain_id} does not run: {why}")),
            );
        }
        notes
    }

    /// Records in the status that the group has had an archive node, unless its manifest declares that it needs none.
    fn record_archive(&self, name: &GroupName, details: &mut StatusDetails) {
        let object = self.ctx.manifests.groups.get(name);
        let local = object.and_then(|it| it.spec.local.as_ref());
        let mut reports = self.checkpoints.get(name).into_iter().flat_map(|it| it.reports());
        details.had_archive_node |= reports.any(|it| !it.history.archive_nodes.is_empty());
        details.had_archive_node &= local.is_none_or(|it| !it.allow_no_archive);
    }

    /// Copies each local agency's signature over the genesis hash into the Group's status, with the checkpoint (trusted
    /// block) that it covers. While a new signature is pending, the previous pair stays.
    fn record_attestations(&self, name: &GroupName, details: &mut StatusDetails) {
        for (agency, (attestation, checkpoint)) in self.signed.groups.get(name).into_iter().flatten() {
            details.attestations.insert(agency.clone(), attestation.clone());
            match checkpoint {
                Some(text) => details.checkpoints.insert(agency.clone(), text.clone()),
                None => details.checkpoints.remove(agency),
            };
        }
    }

    /// Returns a warning if the group's declared or current read permission names an unknown agency or certificate. The
    /// genesis is checked only until the chain's state is known, because it keeps a mistake that a vote has corrected.
    fn unknown_readers(&self, name: &GroupName, details: &StatusDetails) -> Option<String> {
        let spec = &self.ctx.manifests.groups.get(name)?.spec;
        let on_chain = details
            .permissions
            .iter()
            .find(|it| it.permission == PermissionName::Read);
        let initial = || spec.genesis.permissions.as_ref().map(|it| &it.read);
        let in_force = on_chain.map(|it| &it.allow).or_else(initial);
        let declared = spec.agreed.iter().flat_map(|agreed| agreed.latest_permissions());
        let declared = declared.filter(|it| it.permission == PermissionName::Read);
        let mut entries: Vec<_> = declared.map(|it| &it.allow).chain(in_force).flatten().collect();
        // The Agency's status reports the entries of a replaced governance key.
        for former in self.outcomes.former_accounts.values().flatten() {
            entries.retain(|entry| !entry.contains(&format!("{former:#x}")));
        }
        crate::permissions::unknown_readers(&entries, &self.outcomes.accounts)
    }

    fn sealers<'s>(&'s self, snapshot: &'s GroupSnapshot) -> Sealers<'s> {
        let liveness = self.diagnosis.liveness(snapshot.id);
        Sealers { snapshot, liveness }
    }

    fn quorum_at_risk(&self, object: &ObjectRef, snapshot: &GroupSnapshot) -> ConditionUpdate {
        let count = snapshot.sealers.len();
        let tolerated = snapshot.fault_model.faults_tolerated(snapshot.sealers.len());
        if is_not_run(snapshot) {
            return not_run(ConditionType::QuorumAtRisk);
        }
        let up = self.sealers(snapshot).up();
        if up < snapshot.quorum() && !self.had_quorum(object) {
            let text = format!("the group has not yet had enough sealers to make blocks: {up} of {count} are live");
            return ConditionUpdate::new(
                ConditionType::QuorumAtRisk,
                ConditionStatus::Unknown,
                Reason::NotObserved,
                text,
            );
        }
        let overloaded_machine = self.overloaded_machine(snapshot, tolerated);
        let overloaded_store = self.group_problem(snapshot, Reason::SealersShareStore);
        let (truth, reason) = if up < count {
            let is_at_risk = up <= snapshot.quorum();
            (
                if is_at_risk {
                    ConditionStatus::True
                } else {
                    ConditionStatus::False
                },
                Reason::SealersDown,
            )
        } else if up <= snapshot.quorum() {
            (ConditionStatus::True, Reason::NoFaultTolerated)
        } else if overloaded_machine.is_some() {
            (ConditionStatus::False, Reason::SealersShareMachine)
        } else if overloaded_store.is_some() {
            (ConditionStatus::False, Reason::SealersShareStore)
        } else {
            (ConditionStatus::False, Reason::FaultsTolerated)
        };
        let mut text = format!(
            "faults tolerated: {tolerated} of {count} sealers; {} are down and {} must be live",
            count - up,
            snapshot.quorum()
        );
        if let Some((machine, nodes)) = overloaded_machine {
            text.push_str(&format!(
                "; machine {machine} runs {}: the loss of one machine stops the group",
                nodes.join(", ")
            ));
        }
        text.extend(overloaded_store.map(|it| format!("; {}", it.cause)));
        let down = self.names_with_agencies(self.sealers(snapshot).down());
        if !down.is_empty() {
            text.push_str(&format!("; down: {down}"));
        }
        if let Some(unresponsive) = self.sealers(snapshot).unresponsive_quorum() {
            text.push_str(&format!(
                "; counted as down only because they do not answer: {unresponsive}"
            ));
        }
        if let Some(until) = snapshot.pause_until
            && snapshot.is_paused(self.ctx.now)
        {
            text.push_str(&format!("; a pause is announced until {until}"));
        }
        ConditionUpdate::new(ConditionType::QuorumAtRisk, truth, reason, text)
    }

    /// Formats sealers as a sorted list like [`names`]. Adds the agency of each external sealer, so that the reader
    /// knows whom to contact, and marks suspended ones.
    fn names_with_agencies<'a>(&self, sealers: impl IntoIterator<Item = &'a Sealer>) -> String {
        let names = sealers.into_iter().map(|sealer| {
            let node = sealer.node.as_ref().and_then(|node| self.ctx.manifests.nodes.get(node));
            if !sealer.is_own
                && let Some(node) = node
            {
                format!("{} of {}", name_of(sealer), node.spec.agency)
            } else if sealer.node.as_ref().is_some_and(|node| self.suspended.contains(node)) {
                format!("{} (suspended)", name_of(sealer))
            } else {
                name_of(sealer)
            }
        });
        join_sorted(names.collect())
    }

    /// Returns whether the Group's previous status shows that it has had a live quorum. This distinguishes a lost
    /// quorum from a group that is still starting.
    fn had_quorum(&self, object: &ObjectRef) -> bool {
        let mut statuses = self.ctx.observed.records.statuses.iter();
        let before = statuses.find(|status| status.object == *object);
        let risk = before.and_then(|status| status.condition(ConditionType::QuorumAtRisk));
        risk.is_some_and(|risk| risk.status != ConditionStatus::Unknown)
    }

    /// Finds a machine that hosts more of the group's sealers than may fail. Returns its name and the names of those
    /// sealers.
    fn overloaded_machine<'a>(
        &'a self,
        snapshot: &'a GroupSnapshot,
        tolerated: usize,
    ) -> Option<(&'a str, Vec<&'a str>)> {
        let mut on_machines: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let named: BTreeSet<_> = snapshot
            .sealers
            .iter()
            .filter_map(|sealer| sealer.node.as_ref())
            .collect();
        for node in named {
            if let Some(machine) = self.ctx.observed.nodes.machines.get(node) {
                on_machines.entry(machine).or_default().push(node.as_str());
            }
        }
        // In a group that tolerates no fault, every machine would qualify, so require at least two sealers.
        let is_overloaded = |(_, nodes): &(&str, Vec<&str>)| nodes.len() > tolerated.max(1);
        on_machines.into_iter().find(is_overloaded)
    }

    /// Returns advice for a group without a quorum. It lists absent sealers apart from those that answer but are not in
    /// sync, because the latter may only be waiting to connect to a quorum of their peers.
    fn remedy(&self, snapshot: &GroupSnapshot) -> String {
        let answer = |sealer: &Sealer| {
            let report = self.ctx.observed.answers.reports.get(sealer.node.as_ref()?)?;
            report.groups.get(&snapshot.id).filter(|group| group.halted.is_none())
        };
        let (waiting, absent): (Vec<_>, Vec<_>) = self
            .sealers(snapshot)
            .down()
            .partition(|sealer| answer(sealer).is_some());
        match (absent.is_empty(), waiting.is_empty()) {
            (_, true) => format!("bring back {}", self.names_with_agencies(absent)),
            (false, false) => format!(
                "bring back {} (running, not in sync: {})",
                self.names_with_agencies(absent),
                names(waiting)
            ),
            (true, false) => format!(
                "see the condition InSync of {} (running, not in sync), which names the cause",
                names(waiting)
            ),
        }
    }

    /// Explains why fewer sealers than a quorum appear to be live, distinguishing a real loss from missing reports.
    /// Nodes are queried with their agency's credentials, so a missing report proves nothing when the Agency is gone.
    fn lack_of_quorum(&self, snapshot: &GroupSnapshot) -> Option<NotReadyCause> {
        if self.sealers(snapshot).up() >= snapshot.quorum() {
            return None;
        }
        let manifests = self.ctx.manifests;
        let missing_agency = |sealer: &Sealer| {
            let node = sealer.node.as_ref()?;
            let runs = self.snapshot.nodes.get(node)?.state != ProcessState::Stopped;
            let agency = manifests.nodes.get(node)?.spec.agency.as_str();
            (runs && !manifests.agencies.contains_key(agency)).then_some(agency)
        };
        let unreachable: Vec<_> = self
            .sealers(snapshot)
            .down()
            .filter(|sealer| missing_agency(sealer).is_some())
            .collect();
        if self.sealers(snapshot).up() + unreachable.len() >= snapshot.quorum() {
            let agencies: BTreeSet<_> = self.sealers(snapshot).down().filter_map(missing_agency).collect();
            let text = format!(
                "it is not known whether blocks are made: the operator cannot query {} without the manifest of Agency {}",
                names(unreachable),
                Vec::from_iter(agencies).join(", ")
            );
            return Some(NotReadyCause::new(Reason::ReferenceMissing, text));
        }
        if let Some(unresponsive) = self.sealers(snapshot).unresponsive_quorum() {
            let text = format!(
                "it is not known whether blocks are made: there is no answer from {unresponsive}; check the machines, and the network \
                 path to the nodes' RPC ports"
            );
            return Some(NotReadyCause::new(Reason::NotObserved, text));
        }
        let sealers = self.sealers(snapshot);
        let text = match self.group_problem(snapshot, Reason::NoQuorum) {
            Some(problem) => problem.message(),
            // The nodes that report do not vote, so they cannot tell whether the other sealers reach each other.
            None if sealers.liveness.is_some() => return None,
            None => format!(
                "{}: {} of its {} sealers can be live, and a block needs {}",
                Reason::NoQuorum.headline(),
                sealers.up(),
                snapshot.sealers.len(),
                snapshot.quorum()
            ),
        };
        Some(NotReadyCause::new(
            Reason::NoQuorum,
            format!("{text}; {}", self.remedy(snapshot)),
        ))
    }

    /// Returns whether clients can use the group, and otherwise why they cannot.
    fn group_progress(&self, group: &Outcome<PlannedGroup>, snapshot: Option<&GroupSnapshot>) -> Progress {
        let progress = group_progress(group, snapshot);
        let (Progress::Ready, Some(snapshot)) = (&progress, snapshot) else {
            return progress;
        };
        let problem = |reason| self.group_problem(snapshot, reason).map(NotReadyCause::from);
        let none_takes_part = || {
            let why = &snapshot.non_participants.as_ref()?.why;
            let text = format!("none of your nodes takes part in the group: {why}");
            Some(
                self.halt(snapshot)
                    .unwrap_or_else(|| NotReadyCause::new(Reason::NotInSync, text)),
            )
        };
        self.lack_of_quorum(snapshot)
            .or_else(|| problem(Reason::SnapshotNotLoaded))
            .or_else(none_takes_part)
            .or_else(|| problem(Reason::ConsensusStalled))
            .map_or(Progress::Ready, Progress::Reconciling)
    }
}

/// Returns whether the group has a manifest here but no local node runs it. Its sealers are then known only from the
/// genesis or an old status, and none is observed.
fn is_not_run(snapshot: &GroupSnapshot) -> bool {
    snapshot.members.is_empty() && !snapshot.is_reported && snapshot.non_participants.is_none()
}

fn not_run(kind: ConditionType) -> ConditionUpdate {
    let text = "your manifests declare the group, and make none of your nodes a member of it, so its health cannot be checked here";
    ConditionUpdate::new(kind, ConditionStatus::Unknown, Reason::NotRunHere, text)
}

/// Returns the conditions `InSync` and `QuorumAtRisk` of a group that the local nodes have left.
fn left() -> [ConditionUpdate; 2] {
    let text = "your nodes are no longer members of the group";
    [ConditionType::InSync, ConditionType::QuorumAtRisk]
        .map(|kind| ConditionUpdate::new(kind, kind.when_healthy(), Reason::InSync, text))
}

fn well_known_key(group: &PlannedGroup) -> Option<ConditionUpdate> {
    let kind = ConditionType::WellKnownKey;
    let reason = Reason::WellKnownKey;
    let text = key_warning(&group.genesis.genesis.accounts)?;
    Some(ConditionUpdate::new(kind, ConditionStatus::True, reason, text))
}

/// Which sealers of a group count as live in its status.
#[derive(Clone, Copy)]
struct Sealers<'a> {
    snapshot: &'a GroupSnapshot,
    /// The count of the diagnosis, or `None` if no local node has opened the group.
    liveness: Option<&'a Liveness>,
}

impl<'a> Sealers<'a> {
    /// Without a report, a local sealer counts as live if its process is ready, and any other is assumed to be.
    fn is_up(self, sealer: &Sealer) -> bool {
        match self.liveness {
            Some(liveness) => sealer.id.is_some_and(|id| liveness.live.contains(&id)),
            None => sealer.is_live || (!sealer.is_own && self.snapshot.non_participants.is_none()),
        }
    }

    fn up(self) -> usize {
        self.snapshot.sealers.iter().filter(|it| self.is_up(it)).count()
    }

    fn down(self) -> impl Iterator<Item = &'a Sealer> {
        self.snapshot.sealers.iter().filter(move |it| !self.is_up(it))
    }

    /// Names the sealers that do not answer the operator but show other signs of life, if the group has a quorum only
    /// when they are counted. Returns `None` if a local node itself reports that it cannot take part, which outweighs
    /// such signs.
    fn unresponsive_quorum(self) -> Option<String> {
        let unresponsive: Vec<_> = self.down().filter(|it| it.may_be_live && !it.is_live).collect();
        let is_short = (self.up() + 1..=self.up() + unresponsive.len()).contains(&self.snapshot.quorum());
        (self.snapshot.non_participants.is_none() && is_short).then(|| names(unresponsive))
    }
}

fn names<'a>(sealers: impl IntoIterator<Item = &'a Sealer>) -> String {
    join_sorted(sealers.into_iter().map(name_of).collect())
}

/// Joins names with commas in sorted order, so that the message is stable and causes no needless status update.
fn join_sorted(mut names: Vec<String>) -> String {
    names.sort();
    names.join(", ")
}

/// Returns a sealer's Node name for messages. Without a manifest it returns the full nodeID, which is needed to vote
/// the sealer out.
fn name_of(sealer: &Sealer) -> String {
    match (&sealer.node, &sealer.id) {
        (Some(node), _) => node.to_string(),
        (None, Some(id)) => {
            format!("{id}, which no manifest here names (the console's command removeNode votes it out)")
        }
        (None, None) => "a sealer whose nodeID is not known yet".to_owned(),
    }
}

fn group_progress(group: &Outcome<PlannedGroup>, snapshot: Option<&GroupSnapshot>) -> Progress {
    let Ok(planned) = group else {
        return progress(group);
    };
    let mismatch = snapshot.and_then(|snapshot| snapshot.genesis_mismatches.first_key_value());
    if let Some((node, hash)) = mismatch {
        let text = format!(
            "Node {node} runs group {} with the genesis {hash}, but the recorded genesis is {}: it is another chain under the same number. \
             The node is left as it is; find out which of the two chains is the right one, and give the other chain another group number or \
             folder",
            planned.group.id, planned.genesis.hash
        );
        return Progress::Stalled(NotReadyCause::new(Reason::GenesisRecordDiffers, text));
    }
    if let Some(unconfirmed) = &planned.unconfirmed {
        return Progress::Reconciling(unconfirmed.clone());
    }
    if planned.is_new {
        Progress::Reconciling(NotReadyCause::new(Reason::Progressing, "the genesis is being recorded"))
    } else {
        Progress::Ready
    }
}

/// Returns a problem to report if the chain was restarted after a lost quorum, but `spec.recovery` neither is nor
/// refers to the document that authorised the latest such restart (ADR 0016). Without it, a new node would stop syncing
/// before the block that records the restart.
fn missing_recovery(group: &PlannedGroup, chain: &ChainView) -> Option<NotReadyCause> {
    let newest = chain.governance.recoveries().last()?;
    let state = match &group.group.recovery {
        None => "is missing",
        Some(it) if it.earlier.contains(newest) => return None,
        Some(it) if recovery::digest(it, group.genesis.genesis.cryptography) == newest.digest => return None,
        Some(_) => "is another document",
    };
    let text = format!(
        "spec.recovery {state}: the chain resumed with recovery {} in block {}, and without that document a new node or one with a new disk \
         stops before that block. Put the output of the command recover {} --recorded into spec.recovery",
        newest.digest, newest.height, group.group.name
    );
    Some(NotReadyCause::new(Reason::RecoveryMissing, text))
}

fn group_in_sync(
    group: &PlannedGroup,
    sealers: Sealers<'_>,
    suspended: &BTreeSet<NodeName>,
    chain: Option<&ChainView>,
    vote_plan: Option<&VotePlan>,
    halt: Option<NotReadyCause>,
) -> ConditionUpdate {
    let snapshot = sealers.snapshot;
    let in_sync = |truth, reason, text: String| ConditionUpdate::new(ConditionType::InSync, truth, reason, text);
    // A missing recovery goes before the sealers that are not in sync, because it may be the cause.
    if let Some(difference) = group
        .difference
        .clone()
        .or_else(|| missing_recovery(group, chain?))
        .or(halt)
    {
        return in_sync(ConditionStatus::False, difference.reason, difference.message);
    }
    let own = snapshot
        .sealers
        .iter()
        .filter(|sealer| sealer.is_own && !sealer.is_live);
    // Without a quorum no sealer is in sync, so name only the absent ones, and not those that wait for them.
    let is_short = sealers.up() < snapshot.quorum() && own.clone().any(|sealer| !sealers.is_up(sealer));
    let own = own.filter(|sealer| !is_short || !sealers.is_up(sealer));
    let mut down: Vec<_> = own
        .filter_map(|sealer| sealer.node.as_ref())
        .filter(|node| !suspended.contains(*node))
        .map(NodeName::as_str)
        .collect();
    down.sort_unstable();
    if !down.is_empty() {
        let text = format!("not in sync: {}", down.join(", "));
        return in_sync(ConditionStatus::False, Reason::NotInSync, text);
    }
    let mut differences: Vec<_> = group.lacking.iter().map(ToString::to_string).collect();
    differences.extend(vote_plan.into_iter().flat_map(|it| &it.differences).cloned());
    if !differences.is_empty() {
        let has_unresolved_permission = group.lacking.iter().any(|it| matches!(it, Unresolved::Grantee { .. }));
        let reason = if has_unresolved_permission || vote_plan.is_some_and(|it| it.permission_differs) {
            Reason::PermissionDiffers
        } else {
            Reason::ChainDiffers
        };
        return in_sync(ConditionStatus::False, reason, differences.join(". Also, "));
    }
    if vote_plan.is_none() && is_not_run(snapshot) {
        return not_run(ConditionType::InSync);
    }
    if vote_plan.is_none() && !group.entries.is_empty() {
        let text = "the group's current members and settings are not known, because too few of your nodes are running and up to date. If a \
         sealer is down for good, remove it with the role Free in spec.agreed.members";
        return in_sync(ConditionStatus::Unknown, Reason::NotObserved, text.to_owned());
    }
    let text = if group.entries.is_empty() {
        "every own sealer is in sync"
    } else {
        "every own sealer is in sync, and the chain matches the manifest"
    };
    let text = iter::once(text).chain(group.gone.iter().map(String::as_str));
    in_sync(
        ConditionStatus::True,
        Reason::InSync,
        text.collect::<Vec<_>>().join("; "),
    )
}
