//! Pods → processes: what each runs with, whether it lives, what stands in its way.

use std::collections::{BTreeMap, BTreeSet};

use althing_operator::name::{AgencyName, GroupName, NodeName};
use althing_operator::plan::report::{GroupReport, NodeReport};
use althing_operator::plan::{
    DisruptionReason, Identity, ObservedProcess, Obstruction, ObstructionKind, PodProblem, PodProblemKind, Ports,
    ProcessGroup, ProcessState,
};
use althing_types::{B256, GroupId};
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use serde_json::Value;

use super::{Seen, child};
use crate::child::ChildKind;
use crate::diff::Withheld;
use crate::lower::PodProcess;
use crate::names;
use crate::world::{Item, Kind, PodFacts, StatefulSetFacts, WarningFacts, WarningKind};

/// How long a pod runs before it is restarted for a group that has halted on it: the cause may be gone.
const HALTED: SignedDuration = SignedDuration::from_mins(30);

/// How long a new volume may take to be provisioned and bound before its absence is a trouble. Of a thousand claims made at once, most took
/// over a minute. A provisioner's own warning is told at once.
const PROVISIONING: SignedDuration = SignedDuration::from_mins(3);
/// The scheduler's words for a claim that is not bound yet, which every new claim of a class with immediate binding is at first.
const UNBOUND: &str = "unbound immediate PersistentVolumeClaims";

pub(super) struct Pods<'a> {
    pub(super) seen: &'a Seen<'a>,
    pub(super) groups: &'a BTreeMap<GroupId, GroupName>,
}

impl Pods<'_> {
    fn pod(&self, node: &NodeName) -> Option<&PodFacts> {
        match &self.seen.shelf.get(&(Kind::Pod, names::pod(node)))?.item {
            Item::Pod(pod) => Some(pod),
            _ => None,
        }
    }

    /// Nodes that have a pod. A node without one is simply not there yet, or again: it may always be started.
    pub(super) fn processes(&self) -> BTreeMap<NodeName, ObservedProcess> {
        let nodes = self.seen.manifests.nodes.keys();
        let processes = nodes.filter_map(|node| {
            let pod = self.pod(node)?;
            // Without its labels its StatefulSet and its Services do not find it.
            let process = pod.process.as_deref().filter(|_| pod.is_selected_as(node));
            let found = process.and_then(|text| PodProcess::read(text).ok());
            let found = found.or_else(|| self.unknown(node))?;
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

    /// A placeholder for a pod with a missing or corrupt annotation. It differs from the desired process, so the pod is replaced, under the
    /// rules for a running node.
    fn unknown(&self, node: &NodeName) -> Option<PodProcess> {
        let manifest = self.seen.manifests.nodes.get(node)?;
        let key = self.seen.contents.keys.get(&Identity::Node(node.clone()))?;
        let node_id = key.public()?.node_id()?;
        Some(PodProcess {
            namespace: self.seen.manifests.namespace.clone(),
            node: node.clone(),
            agency: AgencyName::new(manifest.spec.agency.as_str()).ok()?,
            node_id,
            ports: Ports::FIRST,
            container: None,
            restart_digest: B256::ZERO,
        })
    }

    /// The groups a node runs: as it says itself, else as its files say.
    fn running_groups(&self, node: &NodeName) -> Vec<ProcessGroup> {
        let named = |id: GroupId, settings_digest: B256| {
            let name = self.groups.get(&id)?.clone();
            Some(ProcessGroup {
                id,
                name,
                settings_digest,
            })
        };
        if let Some(NodeReport { groups, .. }) = self.seen.heard.reports.get(node)
            && !groups.is_empty()
        {
            let groups = groups.iter();
            return groups
                .filter_map(|(id, group)| named(*id, group.settings_digest?))
                .collect();
        }
        let config = child(self.seen.shelf, ChildKind::ConfigMap, &names::config(node));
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

    /// Nodes on machines that are to be drained, and nodes whose manifests ask for it.
    pub(super) fn wishes(&self) -> BTreeMap<NodeName, DisruptionReason> {
        let asked = |node: &NodeName| {
            let manifest = self.seen.manifests.nodes.get(node);
            let evict = manifest.and_then(|node| node.annotations().get(names::annotation::EVICT));
            let by_manifest = evict.is_some_and(|value| value != "false");
            let machine = self.pod(node).and_then(|pod| pod.machine.as_deref());
            let machine = machine.and_then(|machine| self.seen.machines.get(machine));
            by_manifest || machine.is_some_and(|machine| machine.is_drained)
        };
        let nodes = self.seen.manifests.nodes.keys().filter(|node| asked(node));
        nodes
            .map(|node| (node.clone(), DisruptionReason::MachineDrained))
            .collect()
    }

    /// The nodes of which something is found.
    fn each<T>(&self, find: impl Fn(&NodeName) -> Option<T>) -> BTreeMap<NodeName, T> {
        let nodes = self.seen.manifests.nodes.keys();
        nodes.filter_map(|node| Some((node.clone(), find(node)?))).collect()
    }

    pub(super) fn machines(&self) -> BTreeMap<NodeName, String> {
        self.each(|node| self.pod(node)?.machine.clone())
    }

    /// Nodes with a ready pod that is not the one that answered last, or with one that is being deleted.
    pub(super) fn unconfirmed(&self) -> BTreeSet<NodeName> {
        let replaced = self.seen.heard.pods.iter().filter(|(node, answered)| {
            let entry = self.seen.shelf.get(&(Kind::Pod, names::pod(node)));
            let is_new = entry.is_some_and(|entry| entry.uid != **answered);
            self.pod(node)
                .is_some_and(|pod| (is_new && pod.is_ready) || (pod.is_leaving && pod.is_running))
        });
        replaced.map(|(node, _)| node.clone()).collect()
    }

    /// Nodes to be restarted although nothing of them has changed.
    pub(super) fn restarts(&self) -> BTreeMap<NodeName, DisruptionReason> {
        self.each(|node| self.restart(node))
    }

    fn restart(&self, node: &NodeName) -> Option<DisruptionReason> {
        let pod = self.pod(node)?;
        let report = self.seen.heard.reports.get(node);
        // A group without a genesis hash was not opened: a person stopped it, or its node tries by itself what a restart would try.
        let has_halted = |group: &GroupReport| group.halted.is_some() && group.genesis_hash.is_some();
        let has_halted = report.is_some_and(|report| report.groups.values().any(has_halted));
        if has_halted && pod.made.is_some_and(|made| self.seen.now.duration_since(made) > HALTED) {
            return Some(DisruptionReason::GroupHalted);
        }
        let asked_at = self.stateful_set(node).and_then(|set| set.restarted_at.as_ref());
        (asked_at.is_some() && pod.restarted_at.as_ref() != asked_at).then_some(DisruptionReason::RestartRequested)
    }

    /// Nodes whose pod would not come back as it should if it were deleted now.
    pub(super) fn obstructed(&self) -> BTreeMap<NodeName, Obstruction> {
        self.each(|node| self.obstruction(node))
    }

    fn obstruction(&self, node: &NodeName) -> Option<Obstruction> {
        let pod = self.pod(node)?;
        let (kind, message) = if let Some(message) = self.volume_lost(node, pod) {
            (ObstructionKind::VolumeDeleted, message)
        } else if let Some(message) = self.stateful_set_deleted(node) {
            (ObstructionKind::PodRefused, message)
        } else if let Some(why) = self.seen.refused.get(node) {
            (ObstructionKind::PodRefused, why.clone())
        } else if let Some(message) = pod.machine.as_ref().and_then(|_| self.fits_no_machine(node)) {
            (ObstructionKind::PodRefused, message)
        } else if let Some(withheld) = self.seen.withheld.get(node) {
            let why = &withheld.why;
            match self.unfit_successor(node, pod, withheld) {
                Some(fault) => (ObstructionKind::PodRefused, format!("{fault}: {why}")),
                None => (
                    ObstructionKind::NotAccepted,
                    format!("a change would reach it only in part: {why}"),
                ),
            }
        } else {
            (ObstructionKind::MachineClosed, self.machine_closed(node, pod)?)
        };
        Some(Obstruction { kind, message })
    }

    /// The reason for which the next pod of a withheld node may not start, if there is one.
    fn unfit_successor(&self, node: &NodeName, pod: &PodFacts, withheld: &Withheld) -> Option<String> {
        if let Some(object) = self.missing_object(node) {
            return Some(format!("its next pod needs {object}, which is missing"));
        }
        if let Some(object) = &withheld.stale_mount {
            return Some(format!("its next pod would mount {object}, which is not up to date"));
        }
        // Revisions also show edits that the operator could not undo.
        let set = self.stateful_set(node).filter(|set| set.is_observed);
        let is_known = set.is_some_and(|set| withheld.has_wanted_template || set.revision == pod.revision);
        (!is_known)
            .then(|| "its next pod would differ from this one, and its StatefulSet is not kept up to date".to_owned())
    }

    /// A StatefulSet that is being deleted still reports its revisions, but creates no pods.
    fn stateful_set_deleted(&self, node: &NodeName) -> Option<String> {
        let finalizers = self.stateful_set(node)?.deletion_waits_for.as_ref()?.join(", ");
        Some(format!(
            "StatefulSet {} is being deleted and creates no pods; it is made again when its finalizers are removed: {finalizers}",
            names::node(node)
        ))
    }

    fn stateful_set(&self, node: &NodeName) -> Option<&StatefulSetFacts> {
        let key = (Kind::Child(ChildKind::StatefulSet), names::node(node));
        match &self.seen.shelf.get(&key)?.item {
            Item::Child(_, _, Some(facts)) => Some(facts),
            _ => None,
        }
    }

    /// The node's StatefulSet, ConfigMap or certificate, if it is not there. A dry run needs the first and does not check mounts.
    fn missing_object(&self, node: &NodeName) -> Option<String> {
        let children = [
            (ChildKind::StatefulSet, names::node(node)),
            (ChildKind::ConfigMap, names::config(node)),
        ];
        let mounted = names::Mounted::of_node(self.seen.manifests, node).into_iter();
        let certificates = mounted.filter_map(|it| Some((ChildKind::Secret, names::certificate_secret(&it.identity)?)));
        let mut needed = children.into_iter().chain(certificates);
        needed
            .find(|(kind, name)| !self.seen.shelf.contains_key(&(Kind::from(*kind), name.clone())))
            .map(|(kind, name)| format!("{kind} {name}"))
    }

    /// How the pod would lose its volume, if it would.
    fn volume_lost(&self, node: &NodeName, pod: &PodFacts) -> Option<String> {
        let name = names::data(node);
        let Some(claim) = child(self.seen.shelf, ChildKind::PersistentVolumeClaim, &name) else {
            return pod.is_running.then(|| {
                format!(
                    "PersistentVolumeClaim {name} is gone, or has lost its labels, while the pod still writes to its volume. Read docs/operations/lost.md before the pod is deleted"
                )
            });
        };
        let time = |field| claim.pointer(field).and_then(Value::as_str);
        if time("/metadata/deletionTimestamp").is_some() {
            return Some(format!(
                "PersistentVolumeClaim {name} is being deleted: the volume goes when the pod does, and the ledger with it. Set the reclaim policy of its PersistentVolume to Retain to keep it, and read docs/operations/lost.md before the pod is deleted"
            ));
        }
        let made: Timestamp = time("/metadata/creationTimestamp")?.parse().ok()?;
        (made > pod.started?).then(|| {
            format!(
                "PersistentVolumeClaim {name} was made anew while the pod ran: the pod writes to the former volume and would come back with an empty one. Read docs/operations/lost.md before the pod is deleted"
            )
        })
    }

    fn fits_no_machine(&self, node: &NodeName) -> Option<String> {
        let resources = self.seen.manifests.nodes.get(node)?.spec.resources.as_ref()?;
        let mut shortages = self.seen.machines.values().map(|machine| machine.shortage(resources));
        let (resource, _) = shortages.next()??;
        shortages.all(|shortage| shortage.is_some()).then(|| format!("no machine has the {resource} that its next pod requests; lower spec.resources, or add a larger machine"))
    }

    /// Why the pod's machine would not take it again, if it would not.
    fn machine_closed(&self, node: &NodeName, pod: &PodFacts) -> Option<String> {
        let machine = pod.machine.as_ref()?;
        let closed = self.seen.machines.get(machine)?;
        if closed.is_drained {
            return Some(format!(
                "machine {machine} takes no new pods, and its volume may be bound there: kubectl uncordon {machine}, or drain it"
            ));
        }
        let resources = self.seen.manifests.nodes.get(node)?.spec.resources.as_ref();
        if let Some((resource, size)) = resources.and_then(|resources| closed.shortage(resources)) {
            return Some(format!(
                "machine {machine} has {size} of {resource} in all, and its volume may be bound there; lower spec.resources, or drain the machine"
            ));
        }
        let taint = closed.taint_against(&pod.tolerations)?;
        Some(format!(
            "machine {machine} takes no new pods while it has the taint {0}:{1}, and its volume may be bound there: end what the taint is for, or kubectl taint nodes {machine} {0}-",
            taint.key, taint.effect
        ))
    }

    pub(super) fn troubles(&self) -> BTreeMap<NodeName, PodProblem> {
        self.each(|node| self.trouble(node))
    }

    fn trouble(&self, node: &NodeName) -> Option<PodProblem> {
        match self.pod(node) {
            None => self.refused(node),
            Some(pod) if pod.machine.is_none() => self.unplaced(node, pod),
            Some(pod) => stuck(pod).or_else(|| self.not_started(node, pod)),
        }
    }

    /// Of a pod that has a machine and runs nothing: what its kubelet could not do.
    fn not_started(&self, node: &NodeName, pod: &PodFacts) -> Option<PodProblem> {
        let uid = &self.seen.shelf.get(&(Kind::Pod, names::pod(node)))?.uid;
        let kinds = [WarningKind::SandboxNotMade, WarningKind::VolumeNotMounted];
        let warning = kinds
            .into_iter()
            .filter(|_| !pod.is_running && !pod.is_leaving)
            .find_map(|kind| self.warning(kind, &names::pod(node), uid));
        Some(PodProblem {
            kind: PodProblemKind::PodCannotStart,
            message: warning?.message.clone(),
        })
    }

    /// Of a pod that is not there: why the API server does not let it be made, as the StatefulSet's controller was told.
    fn refused(&self, node: &NodeName) -> Option<PodProblem> {
        let warning = self.warning_of_child(WarningKind::PodNotMade, ChildKind::StatefulSet, &names::node(node))?;
        Some(PodProblem {
            kind: PodProblemKind::PodRefused,
            message: warning.message.clone(),
        })
    }

    /// Of a pod without a machine: what the scheduler says. Volumes are often bound only when their pod has a machine, so that a
    /// claim that waits is no sign; where the scheduler speaks of volumes or is silent, the claim's own warning is the cause.
    fn unplaced(&self, node: &NodeName, pod: &PodFacts) -> Option<PodProblem> {
        let why = pod.unschedulable.as_deref();
        if let Some(why) = why.filter(|why| !speaks_of_volumes(why)) {
            return Some(PodProblem {
                kind: PodProblemKind::Unschedulable,
                message: why.to_owned(),
            });
        }
        let name = names::data(node);
        let claim = child(self.seen.shelf, ChildKind::PersistentVolumeClaim, &name);
        let is_bound = claim.is_some_and(|claim| claim.pointer("/status/phase").is_some_and(|phase| phase == "Bound"));
        let warning = self.warning_of_child(WarningKind::VolumeNotMade, ChildKind::PersistentVolumeClaim, &name);
        let warning = warning.filter(|_| !is_bound).map(|warning| warning.message.as_str());
        let is_young = pod
            .made
            .is_some_and(|made| self.seen.now.duration_since(made) < PROVISIONING);
        // The scheduler's words stay on the pod until it tries again.
        let why = why.filter(|why| !((is_young || is_bound) && why.contains(UNBOUND)));
        let message = warning.or(why)?.to_owned();
        let kind = match is_bound && message.contains("node affinity") {
            true => PodProblemKind::VolumeOutOfReach,
            false => PodProblemKind::VolumeCannotBind,
        };
        Some(PodProblem { kind, message })
    }

    /// The warning about a child that is there.
    fn warning_of_child(&self, warning: WarningKind, kind: ChildKind, name: &str) -> Option<&WarningFacts> {
        let child = self.seen.shelf.get(&(Kind::Child(kind), name.to_owned()))?;
        self.warning(warning, name, &child.uid)
    }

    /// The warning about an object; not that about one of its name before it.
    fn warning(&self, kind: WarningKind, name: &str, uid: &str) -> Option<&WarningFacts> {
        match &self.seen.shelf.get(&(Kind::Warning(kind), name.to_owned()))?.item {
            Item::Warning(_, warning) if warning.object == uid => Some(warning),
            _ => None,
        }
    }
}

/// How the scheduler words that volumes are in the way. Room on a machine's own disk (`ephemeral-storage`) is none of them.
const OF_VOLUMES: [&str; 4] = ["volume", "pvc", "storageclass", "free storage"];

fn speaks_of_volumes(message: &str) -> bool {
    let message = message.to_lowercase();
    OF_VOLUMES.iter().any(|words| message.contains(words))
}

/// Why the container of a pod that has a machine does not run.
fn stuck(pod: &PodFacts) -> Option<PodProblem> {
    let (reason, message) = pod.waiting.as_ref()?;
    let kind = match reason.as_str() {
        "ErrImagePull" | "ImagePullBackOff" | "InvalidImageName" | "ErrImageNeverPull" | "ImageInspectError" => {
            PodProblemKind::ImageCannotBePulled
        }
        "CrashLoopBackOff" | "Error" | "OOMKilled" | "StartError" => PodProblemKind::ContainerCrashes,
        "CreateContainerConfigError" | "CreateContainerError" | "RunContainerError" => PodProblemKind::PodRefused,
        _ => return None,
    };
    let message = match (kind, &pod.ended) {
        // The kubelet words its waiting differently at every try; what does not change is enough.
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

/// A container that waits or has ended is proven stopped; one that was running when it was last heard of is not.
const fn state(pod: &PodFacts) -> ProcessState {
    match (pod.is_running, pod.is_ready && !pod.is_leaving) {
        (true, true) => ProcessState::Ready,
        (true, false) => ProcessState::Running,
        (false, _) => ProcessState::Stopped,
    }
}
