//! The causes outside a program that keep its pod from running.

use serde::{Deserialize, Serialize};

/// A problem outside the node that keeps its process from running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodProblem {
    pub kind: PodProblemKind,
    /// The message of the component that detected the problem.
    pub message: String,
}

impl PodProblem {
    /// Returns advice for a pod that Kubernetes did not admit, chosen by keywords in the refusal message `why`.
    pub fn remedy_for_refusal(why: &str) -> &'static str {
        let mentions = |words: &[&str]| words.iter().any(|word| why.contains(word));
        if mentions(&["security context constraint", "runAsUser", "runAsGroup", "fsGroup"]) {
            "the platform chooses the user and group ids of pods: set the operator's ALTHING_ASSIGNED_IDS=true (docs/guides/platform.md)"
        } else if mentions(&[
            "quota",
            "usage per",
            "limit to request ratio",
            "must be less than or equal",
        ]) {
            "fit spec.resources to the namespace's quota and LimitRange"
        } else {
            "change spec.template, spec.image or spec.resources to satisfy the policy or object that refused the pod, or have the policy changed"
        }
    }

    /// Returns advice for an unschedulable pod, chosen by keywords in the scheduler's message `why`.
    pub fn remedy_for_scheduling(why: &str) -> &'static str {
        if why.contains("anti-affinity") {
            "the sealers of a group must run apart: add a machine or zone that has none of them, or relax spec.template.sealersApart"
        } else if why.contains("node affinity/selector") {
            "label a machine for spec.template.nodeSelector or affinity, or with its zone for spec.template.sealersApart; else uncordon one, or lower spec.resources"
        } else {
            "uncordon a machine, make room, or lower spec.resources"
        }
    }
}

/// The causes that keep a pod from running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum PodProblemKind {
    /// The container image does not exist, or access to it is denied.
    ImageCannotBePulled,
    /// The pod's PersistentVolumeClaim cannot be bound to a volume.
    VolumeCannotBind,
    /// The pod's volume is bound to a machine on which the pod cannot be scheduled.
    VolumeOutOfReach,
    /// Kubernetes refused to admit the pod, for example because of a quota or a policy.
    PodRefused,
    /// The pod is scheduled, but its machine cannot start it.
    PodCannotStart,
    /// The container exits repeatedly.
    ContainerCrashes,
    /// The scheduler finds no suitable machine for the pod.
    Unschedulable,
}
