//! Derives from pods what the planner needs to know about node processes: their settings, their state, and the
//! obstacles to starting or replacing them.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::StorePhase;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::plan::{
    Identity, ObservedProcess, PodProblem, PodProblemKind, Ports, ProcessGroup, ProcessState, RestartBlocker,
    RestartBlockerKind, Run,
};
use althing_planner::restarts::DisruptionReason;
use althing_types::status::{GroupStatus, NodeStatus};
use althing_types::store::{StoreState, StoreStatus};
use althing_types::{B256, GroupId};
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::drift;
use super::input::{ObservationInput, child};
use crate::cache::{Item, Kind, ObservedPod, ObservedStatefulSet, STEADY_RUN, WarningEvent, WarningKind};
use crate::child::ChildKind;
use crate::diff::IncompleteNode;
use crate::lower::PodProcess;
use crate::names;

/// The minimum age of a pod before it is restarted because a group has halted on its node. The restart is tried in case
/// the cause has gone away.
const HALT_RESTART_DELAY: SignedDuration = SignedDuration::from_mins(30);

/// How long a new volume may take to be provisioned and bound before that is reported as a problem. When a thousand
/// claims were created at once, most took over a minute. A provisioner's own warning is reported immediately.
const PROVISIONING_GRACE: SignedDuration = SignedDuration::from_mins(3);
/// The part of the scheduler's message that indicates an unbound claim. This is normal at first for a storage class
/// with immediate binding.
const UNBOUND: &str = "unbound immediate PersistentVolumeClaims";

/// Derives the state of a namespace's nodes from their pods and related objects.
pub(super) struct PodObserver<'a> {
    pub(super) input: &'a ObservationInput<'a>,
    pub(super) groups: &'a BTreeMap<GroupId, GroupName>,
}

impl PodObserver<'_> {
    fn pod(&self, node: &NodeName) -> Option<&ObservedPod> {
        match &self.input.objects.get(&(Kind::Pod, names::pod(node)))?.item {
            Item::Pod(pod) => Some(pod),
            _ => None,
        }
    }

    /// Returns the settings and state of the process of each node that has a pod. A node without a pod is omitted, and
    /// may always be started.
    pub(super) fn processes(&self) -> BTreeMap<NodeName, ObservedProcess> {
        let nodes = self.input.manifests.nodes.keys();
        let processes = nodes.filter_map(|node| {
            let pod = self.pod(node)?;
            // A pod that has lost its labels must be replaced, because its StatefulSet and Services no longer select
            // it.
            let found = match &pod.process {
                Some(text) if pod.is_selected_as(node) => PodProcess::read(text).ok(),
                _ => None,
            };
            let found = found.or_else(|| self.placeholder_process(node))?;
            let process = found.with_groups(self.running_groups(node));
            Some((
                node.clone(),
                ObservedProcess {
                    process,
                    state: state(pod),
                },
            ))
        });
        processes.collect()
    }

    /// Returns placeholder startup settings for a pod whose `althing.dev/process` annotation, which records them, is
    /// missing or corrupt. They differ from the desired settings, so the pod is replaced under the usual rules for
    /// restarting a running node.
    fn placeholder_process(&self, node: &NodeName) -> Option<PodProcess> {
        let manifest = self.input.manifests.nodes.get(node)?;
        let key = self.input.contents.keys.get(&Identity::Node(node.clone()))?;
        let node_id = key.public()?.node_id()?;
        Some(PodProcess {
            namespace: self.input.manifests.namespace.clone(),
            node: node.clone(),
            agency: AgencyName::new(manifest.spec.agency.as_str()).ok()?,
            node_id,
            ports: Ports::FIRST,
            container: None,
            restart_digest: B256::ZERO,
            secrets: BTreeSet::new(),
            key_providers: vec![],
            backup_place: None,
        })
    }

    /// Returns the groups that a node runs, from its status report or, failing that, from the files in its ConfigMap.
    fn running_groups(&self, node: &NodeName) -> Vec<ProcessGroup> {
        let named = |id: GroupId, settings_digest: B256| {
            let name = self.groups.get(&id)?.clone();
            Some(ProcessGroup {
                id,
                name,
                settings_digest,
            })
        };
        if let Some(NodeStatus { groups, .. }) = self.input.poll.reports.get(node)
            && !groups.is_empty()
        {
            let groups = groups.iter();
            return groups
                .filter_map(|(id, group)| named(*id, group.settings_digest?))
                .collect();
        }
        let config = child(self.input.objects, ChildKind::ConfigMap, &names::config(node));
        let data = config.as_ref().and_then(|config| config.pointer("/data")?.as_object());
        let settings = data.into_iter().flatten().filter_map(|(file, text)| {
            let number = file.strip_prefix("group.")?.strip_suffix(".ini")?;
            let id = GroupId::try_from(number.parse::<u32>().ok()?).ok()?;
            named(id, alloy_primitives::keccak256(text.as_str().unwrap_or_default()))
        });
        let mut groups: Vec<_> = settings.collect();
        groups.sort_by_key(|group| group.id);
        groups
    }

    /// Returns, for each node, when its container started, how it last terminated and whether it is in a crash loop.
    /// Pods that are being deleted are omitted, because their containers stop on request.
    pub(super) fn runs(&self) -> BTreeMap<NodeName, Run> {
        self.each(|node| {
            let pod = self.pod(node).filter(|pod| !pod.is_terminating)?;
            let is_young = |since| self.input.now.duration_since(since) < STEADY_RUN;
            Some(Run {
                since: pod.running_since,
                ended: pod.last_termination.clone(),
                is_looping: pod.ends_early && pod.running_since.is_none_or(is_young),
            })
        })
    }

    pub(super) fn stopping(&self) -> BTreeSet<NodeName> {
        let is_stopping = |node: &&NodeName| self.stateful_set(node).is_some_and(|set| set.is_scaled_down);
        self.input.manifests.nodes.keys().filter(is_stopping).cloned().collect()
    }

    /// Returns the nodes that should be evicted, because their machine is being drained or their manifest sets
    /// `spec.allowEviction`. If there are none, it may return one node whose machine Karpenter wants to
    /// replace.
    pub(super) fn evictions(&self) -> BTreeMap<NodeName, DisruptionReason> {
        let is_requested = |node: &NodeName| {
            let manifest = self.input.manifests.nodes.get(node);
            let by_manifest = manifest.is_some_and(|node| node.spec.allow_eviction);
            let machine = self.pod(node).and_then(|pod| pod.machine.as_deref());
            let machine = machine.and_then(|machine| self.input.machines.get(machine));
            by_manifest || machine.is_some_and(|machine| machine.is_drained)
        };
        let nodes = self.input.manifests.nodes.keys();
        let mut nodes: Vec<_> = nodes.filter(|node| is_requested(node)).cloned().collect();
        if nodes.is_empty() {
            nodes.extend(drift::offered(&self.machines(), self.input.machines, self.input.now));
        }
        nodes
            .into_iter()
            .map(|node| (node, DisruptionReason::MachineDrained))
            .collect()
    }

    /// Calls `find` for every Node manifest, and collects the results that are not `None`.
    fn each<T>(&self, find: impl Fn(&NodeName) -> Option<T>) -> BTreeMap<NodeName, T> {
        let nodes = self.input.manifests.nodes.keys();
        nodes.filter_map(|node| Some((node.clone(), find(node)?))).collect()
    }

    pub(super) fn machines(&self) -> BTreeMap<NodeName, String> {
        self.each(|node| self.pod(node)?.machine.clone())
    }

    /// Returns the nodes whose last report may not describe their current pod: a new pod is ready but has not responded
    /// yet, or the running pod is being deleted.
    pub(super) fn unconfirmed(&self) -> BTreeSet<NodeName> {
        let replaced = self.input.poll.pods.iter().filter(|(node, answered)| {
            let entry = self.input.objects.get(&(Kind::Pod, names::pod(node)));
            let is_new = entry.is_some_and(|entry| entry.uid != **answered);
            self.pod(node)
                .is_some_and(|pod| (is_new && pod.is_ready) || (pod.is_terminating && pod.is_running))
        });
        replaced.map(|(node, _)| node.clone()).collect()
    }

    /// Returns the nodes that need a restart although their settings are unchanged: a group has halted on them, or a
    /// user ran `kubectl rollout restart`.
    pub(super) fn restarts(&self) -> BTreeMap<NodeName, DisruptionReason> {
        self.each(|node| self.restart(node))
    }

    fn restart(&self, node: &NodeName) -> Option<DisruptionReason> {
        let pod = self.pod(node)?;
        let report = self.input.poll.reports.get(node);
        // A group without a genesis hash was never opened. A restart would not help: either a user stopped it, or the
        // node is already retrying.
        let has_halted = |group: &GroupStatus| group.halted.is_some() && group.genesis_hash.is_some();
        // A restart does not repair an external database, and would take it back from the process that has claimed it.
        let is_held_by_store = |store: &StoreStatus| {
            matches!(
                store.state,
                StoreState::Unreachable | StoreState::Refused | StoreState::Fenced
            )
        };
        let has_halted = report.is_some_and(|report| {
            report.groups.values().any(has_halted) && !report.stores.values().any(is_held_by_store)
        });
        if has_halted
            && pod
                .created
                .is_some_and(|created| self.input.now.duration_since(created) > HALT_RESTART_DELAY)
        {
            return Some(DisruptionReason::GroupHalted);
        }
        let requested_at = self.stateful_set(node).and_then(|set| set.restarted_at.as_ref());
        (requested_at.is_some() && pod.restarted_at.as_ref() != requested_at)
            .then_some(DisruptionReason::RestartRequested)
    }

    /// Returns the nodes whose pod would not be recreated correctly if it were deleted now, each with the reason.
    pub(super) fn restart_blockers(&self) -> BTreeMap<NodeName, RestartBlocker> {
        self.each(|node| self.restart_blocker(node))
    }

    fn restart_blocker(&self, node: &NodeName) -> Option<RestartBlocker> {
        let pod = self.pod(node)?;
        let (kind, message) = if let Some(message) = self.volume_lost(node, pod) {
            (RestartBlockerKind::VolumeDeleted, message)
        } else if let Some(message) = self.stateful_set_deleted(node) {
            (RestartBlockerKind::PodRefused, message)
        } else if let Some(why) = self.input.refused.get(node) {
            (RestartBlockerKind::PodRefused, why.clone())
        } else if let Some(message) = pod.machine.as_ref().and_then(|_| self.fits_no_machine(node)) {
            (RestartBlockerKind::PodRefused, message)
        } else if let Some(incomplete) = self.input.incomplete.get(node) {
            let why = &incomplete.why;
            match self.unfit_successor(node, pod, incomplete) {
                Some(fault) => (RestartBlockerKind::PodRefused, format!("{fault}: {why}")),
                None => (
                    RestartBlockerKind::NotAccepted,
                    format!(
                        "a restart would apply only part of the change, because not all of the node's Kubernetes objects are up to \
                        date: {why}"
                    ),
                ),
            }
        } else {
            (RestartBlockerKind::MachineClosed, self.machine_closed(node, pod)?)
        };
        Some(RestartBlocker { kind, message })
    }

    /// Explains why a node's replacement pod might not start, given that one of the node's Kubernetes objects could not
    /// be written. Returns `None` if that failure does not affect the pod.
    fn unfit_successor(&self, node: &NodeName, pod: &ObservedPod, incomplete: &IncompleteNode) -> Option<String> {
        if let Some(object) = self.missing_object(node) {
            return Some(format!("its next pod needs {object}, which is missing"));
        }
        if let Some(object) = &incomplete.stale_mount {
            return Some(format!("its next pod would mount {object}, which is not up to date"));
        }
        // Revisions also show edits that the operator could not undo.
        let set = self.stateful_set(node).filter(|set| set.is_observed);
        let is_known = set.is_some_and(|set| incomplete.has_wanted_template || set.revision == pod.revision);
        (!is_known)
            .then(|| "its next pod would differ from this one, and its StatefulSet is not kept up to date".to_owned())
    }

    /// Returns an explanation if the node's StatefulSet is being deleted. Such a StatefulSet still reports its
    /// revisions, but creates no pods.
    fn stateful_set_deleted(&self, node: &NodeName) -> Option<String> {
        let finalizers = self.stateful_set(node)?.deletion_waits_for.as_ref()?.join(", ");
        Some(format!(
            "StatefulSet {} is being deleted and creates no pods; it is made again when its finalizers are removed: {finalizers}",
            names::node(node)
        ))
    }

    fn stateful_set(&self, node: &NodeName) -> Option<&ObservedStatefulSet> {
        let key = (Kind::Child(ChildKind::StatefulSet), names::node(node));
        match &self.input.objects.get(&key)?.item {
            Item::Child(_, _, Some(summary)) => Some(summary),
            _ => None,
        }
    }

    /// Returns the kind and name of the node's StatefulSet, ConfigMap or certificate Secret, if one is missing. The
    /// dry-run creation of a replacement pod cannot detect this, because it needs the StatefulSet's template and does
    /// not check mounts.
    fn missing_object(&self, node: &NodeName) -> Option<String> {
        let children = [
            (ChildKind::StatefulSet, names::node(node)),
            (ChildKind::ConfigMap, names::config(node)),
        ];
        let mounted = names::MountedIdentity::of_node(self.input.manifests, node).into_iter();
        let certificates = mounted.filter_map(|it| Some((ChildKind::Secret, names::certificate_secret(&it.identity)?)));
        let mut needed = children.into_iter().chain(certificates);
        needed
            .find(|(kind, name)| !self.input.objects.contains_key(&(Kind::from(*kind), name.clone())))
            .map(|(kind, name)| format!("{kind} {name}"))
    }

    /// Returns whether the node's ledgers are in an external database, so that its next pod needs no persistent volume.
    fn is_stored(&self, node: &NodeName) -> bool {
        let status = self.input.manifests.nodes.get(node).and_then(|it| it.status.as_ref());
        status
            .and_then(|it| it.store)
            .is_some_and(|store| store.phase == StorePhase::Stored)
    }

    /// Returns an explanation if deleting the pod would lose its data, because its PersistentVolumeClaim is missing, is
    /// being deleted or was recreated.
    fn volume_lost(&self, node: &NodeName, pod: &ObservedPod) -> Option<String> {
        if pod.has_disposable_disk || self.is_stored(node) {
            return None;
        }
        let name = names::data(node);
        let Some(claim) = child(self.input.objects, ChildKind::PersistentVolumeClaim, &name) else {
            return pod.is_running.then(|| {
                format!(
                    "PersistentVolumeClaim {name} is gone, or has lost its labels, while the pod still writes to its volume. Read docs/guides/disaster-recovery.md before the pod is deleted"
                )
            });
        };
        let time = |field| claim.pointer(field).and_then(Value::as_str);
        if time("/metadata/deletionTimestamp").is_some() {
            return Some(format!(
                "PersistentVolumeClaim {name} is being deleted: the volume goes when the pod does, and the ledger with it. Set the reclaim policy of its PersistentVolume to Retain to keep it, and read docs/guides/disaster-recovery.md before the pod is deleted"
            ));
        }
        let created: Timestamp = time("/metadata/creationTimestamp")?.parse().ok()?;
        (created > pod.started?).then(|| {
            format!(
                "PersistentVolumeClaim {name} was made anew while the pod ran: the pod writes to the former volume and would come back with an empty one. Read docs/guides/disaster-recovery.md before the pod is deleted"
            )
        })
    }

    fn fits_no_machine(&self, node: &NodeName) -> Option<String> {
        let resources = self.input.manifests.nodes.get(node)?.spec.resources.as_ref()?;
        let mut shortages = self.input.machines.values().map(|machine| machine.shortage(resources));
        let (resource, _) = shortages.next()??;
        shortages.all(|shortage| shortage.is_some()).then(|| format!("no machine has the {resource} that its next pod requests; lower spec.resources, or add a larger machine"))
    }

    /// Returns an explanation if the pod's machine, to which its volume may be bound, would not accept a replacement
    /// pod: it is cordoned, too small or tainted.
    fn machine_closed(&self, node: &NodeName, pod: &ObservedPod) -> Option<String> {
        let machine = pod.machine.as_ref()?;
        if self.is_stored(node) {
            return None;
        }
        let closed = self.input.machines.get(machine)?;
        if closed.is_drained {
            return Some(format!(
                "machine {machine} takes no new pods, and its volume may be bound there: kubectl uncordon {machine}, or drain it"
            ));
        }
        let resources = self.input.manifests.nodes.get(node)?.spec.resources.as_ref();
        if let Some((resource, size)) = resources.and_then(|resources| closed.shortage(resources)) {
            return Some(format!(
                "machine {machine} has {size} of {resource} in all, and its volume may be bound there; lower spec.resources, or drain the machine"
            ));
        }
        let taint = closed.untolerated_taint(&pod.tolerations)?;
        Some(format!(
            "machine {machine} takes no new pods while it has the taint {0}:{1}, and its volume may be bound there: resolve the cause of the taint, or kubectl taint nodes {machine} {0}-",
            taint.key, taint.effect
        ))
    }

    pub(super) fn troubles(&self) -> BTreeMap<NodeName, PodProblem> {
        self.each(|node| self.trouble(node))
    }

    fn trouble(&self, node: &NodeName) -> Option<PodProblem> {
        match self.pod(node) {
            None => self.refused(node),
            Some(pod) if pod.machine.is_none() => self.scheduling_failure(node, pod),
            Some(pod) => container_failure(pod).or_else(|| self.kubelet_failure(node, pod)),
        }
    }

    /// Returns the sandbox or mount failure that the kubelet has reported for a pod that is scheduled but not running.
    fn kubelet_failure(&self, node: &NodeName, pod: &ObservedPod) -> Option<PodProblem> {
        if pod.is_running || pod.is_terminating {
            return None;
        }
        let uid = &self.input.objects.get(&(Kind::Pod, names::pod(node)))?.uid;
        let kinds = [WarningKind::SandboxCreation, WarningKind::Mount];
        let warning = kinds
            .into_iter()
            .find_map(|kind| self.warning(kind, &names::pod(node), uid));
        Some(PodProblem {
            kind: PodProblemKind::PodCannotStart,
            message: warning?.message.clone(),
        })
    }

    /// Returns the reason why the API server rejected a node's pod, from the Events of its StatefulSet.
    fn refused(&self, node: &NodeName) -> Option<PodProblem> {
        let warning = self.warning_of_child(WarningKind::PodCreation, ChildKind::StatefulSet, &names::node(node))?;
        Some(PodProblem {
            kind: PodProblemKind::PodRefused,
            message: warning.message.clone(),
        })
    }

    /// Returns the reason why a pod is not scheduled, if one is known.
    ///
    /// A pending PersistentVolumeClaim alone is no evidence, because volumes are often bound only after scheduling. The
    /// claim's warning Event is used if the scheduler's message is missing or mentions volumes.
    fn scheduling_failure(&self, node: &NodeName, pod: &ObservedPod) -> Option<PodProblem> {
        let why = pod.unschedulable.as_deref();
        if let Some(why) = why.filter(|why| !mentions_volumes(why) || why.contains("anti-affinity")) {
            return Some(PodProblem {
                kind: PodProblemKind::Unschedulable,
                message: why.to_owned(),
            });
        }
        let name = names::data(node);
        let claim = child(self.input.objects, ChildKind::PersistentVolumeClaim, &name);
        let is_bound = claim.is_some_and(|claim| claim.pointer("/status/phase").is_some_and(|phase| phase == "Bound"));
        let warning = self.warning_of_child(WarningKind::Provisioning, ChildKind::PersistentVolumeClaim, &name);
        let warning = if is_bound {
            None
        } else {
            warning.map(|warning| warning.message.as_str())
        };
        let is_young = pod
            .created
            .is_some_and(|created| self.input.now.duration_since(created) < PROVISIONING_GRACE);
        // The scheduler's message stays on the pod until its next attempt, even if the claim is bound by now.
        let why = why.filter(|why| !((is_young || is_bound) && why.contains(UNBOUND)));
        let message = warning.or(why)?.to_owned();
        let kind = if is_bound && message.contains("node affinity") {
            PodProblemKind::VolumeOutOfReach
        } else {
            PodProblemKind::VolumeCannotBind
        };
        Some(PodProblem { kind, message })
    }

    /// Returns the cached warning Event about a generated object, if both exist.
    fn warning_of_child(&self, warning: WarningKind, kind: ChildKind, name: &str) -> Option<&WarningEvent> {
        let child = self.input.objects.get(&(Kind::Child(kind), name.to_owned()))?;
        self.warning(warning, name, &child.uid)
    }

    /// Returns the cached warning Event about the object with this name and UID. It ignores Events about an earlier
    /// object with the same name.
    fn warning(&self, kind: WarningKind, name: &str, uid: &str) -> Option<&WarningEvent> {
        match &self.input.objects.get(&(Kind::Warning(kind), name.to_owned()))?.item {
            Item::Warning(_, warning) if warning.object == uid => Some(warning),
            _ => None,
        }
    }
}

/// The keywords that identify a scheduler message as being about volumes. They must not match `ephemeral-storage`.
const VOLUME_KEYWORDS: [&str; 4] = ["volume", "pvc", "storageclass", "free storage"];

fn mentions_volumes(message: &str) -> bool {
    let message = message.to_lowercase();
    VOLUME_KEYWORDS.iter().any(|words| message.contains(words))
}

/// Returns the reason why a scheduled pod's container is not running, such as a failed image pull or a crash. Returns
/// `None` if the kubelet reports no known failure.
pub(super) fn container_failure(pod: &ObservedPod) -> Option<PodProblem> {
    let (reason, message) = pod.waiting.as_ref()?;
    let kind = match reason.as_str() {
        "ErrImagePull" | "ImagePullBackOff" | "InvalidImageName" | "ErrImageNeverPull" | "ImageInspectError" => {
            PodProblemKind::ImageCannotBePulled
        }
        "CrashLoopBackOff" | "Error" | "OOMKilled" | "StartError" => PodProblemKind::ContainerCrashes,
        "CreateContainerConfigError" | "CreateContainerError" | "RunContainerError" => PodProblemKind::PodRefused,
        _ => return None,
    };
    let message = match (kind, &pod.last_termination) {
        // The kubelet's message changes with every attempt, so report only the parts that stay the same.
        (PodProblemKind::ImageCannotBePulled, _) => pod.image.as_deref().unwrap_or("its image").to_owned(),
        (PodProblemKind::ContainerCrashes, Some(ended)) => {
            let image = pod.image.as_deref().unwrap_or_default();
            format!("{ended} (image {image})")
        }
        _ if message.is_empty() => reason.clone(),
        _ => format!("{reason}: {message}"),
    };
    Some(PodProblem { kind, message })
}

/// Returns the state of a pod's process. It is `Stopped` only if the kubelet's last report does not show the container
/// as running.
const fn state(pod: &ObservedPod) -> ProcessState {
    match (pod.is_running, pod.is_ready && !pod.is_terminating) {
        (true, true) => ProcessState::Ready,
        (true, false) => ProcessState::Running,
        (false, _) => ProcessState::Stopped,
    }
}
