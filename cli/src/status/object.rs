//! Summarises the status conditions of a Kubernetes object as one phase and a message. This module performs no I/O.

use std::collections::BTreeSet;

use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef};
use althing_planner::name::Namespace;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::Serialize;

use crate::status::{Observation, Platform};
use crate::terminal::paint::Style;

/// The overall state of a Kubernetes object, derived from its status conditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Phase {
    /// The object is reconciled, and no condition shows a problem.
    Ready,
    /// The object's nodes have been stopped by `spec.suspend`.
    Suspended,
    /// The object is usable, but the chain differs from its manifest, or its node has not caught up.
    NotInSync,
    /// The object is usable and in sync, but a condition warns that it may not stay so.
    AtRisk,
    /// The operator is still working on the object, or is waiting for something that it needs.
    Reconciling,
    /// The object cannot make progress without manual intervention.
    Stalled,
    /// No operator has reconciled the current generation of the object.
    NotSeen,
    /// The object is referred to, but does not exist.
    Missing,
}

impl Phase {
    /// Returns the name of the phase as it is shown to users.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "Ready",
            Self::Suspended => "Suspended",
            Self::NotInSync => "Not in sync",
            Self::AtRisk => "At risk",
            Self::Reconciling => "Reconciling",
            Self::Stalled => "Stalled",
            Self::NotSeen => "Not seen",
            Self::Missing => "Missing",
        }
    }

    /// Returns the terminal style in which the phase is printed.
    pub const fn style(self) -> Style {
        match self {
            Self::Ready => Style::Good,
            Self::Suspended => Style::Dim,
            Self::NotInSync | Self::AtRisk | Self::Reconciling | Self::NotSeen => Style::Waiting,
            Self::Stalled | Self::Missing => Style::Bad,
        }
    }
}

/// An object's overall state, with the reason, message and time of the status condition that determines it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectState {
    pub state: Phase,
    /// The machine-readable reason of the condition that determines the state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The human-readable explanation of the state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<jiff::Timestamp>,
    /// The messages of the object's less severe unhealthy conditions, one for each distinct reason. They matter because
    /// such a condition may block the fix for the main problem.
    #[serde(skip)]
    pub further: Vec<String>,
}

impl ObjectState {
    /// Creates the state of an object that is referred to but does not exist.
    pub fn missing(message: String) -> Self {
        Self {
            message: Some(message),
            ..Self::bare(Phase::Missing)
        }
    }

    /// Creates the `AtRisk` state of an object whose only problem is `condition`.
    pub fn at_risk(condition: althing_planner::health::status::Condition) -> Self {
        Self {
            reason: Some(condition.reason.as_str().to_owned()),
            message: Some(condition.message),
            since: Some(condition.last_transition_time),
            ..Self::bare(Phase::AtRisk)
        }
    }

    const fn bare(state: Phase) -> Self {
        Self {
            state,
            reason: None,
            message: None,
            since: None,
            further: vec![],
        }
    }

    fn of(state: Phase, condition: &Condition) -> Self {
        Self {
            state,
            reason: Some(condition.reason.clone()),
            message: Some(condition.message.clone()),
            since: Some(condition.last_transition_time.0),
            further: vec![],
        }
    }

    /// Returns whether the object needs no attention, because it is ready or deliberately suspended.
    pub fn is_ready(&self) -> bool {
        matches!(self.state, Phase::Ready | Phase::Suspended)
    }
}

/// The status conditions that indicate a problem, the most severe first. Each entry holds the condition's type, its
/// unhealthy status, and the resulting phase.
const PROBLEMS: [(&str, &str, Phase); 10] = [
    ("Forked", "True", Phase::Stalled),
    ("Stalled", "True", Phase::Stalled),
    ("VotedOut", "True", Phase::NotInSync),
    ("Ready", "False", Phase::Reconciling),
    ("Ready", "Unknown", Phase::Reconciling),
    ("CrashLoop", "True", Phase::Reconciling),
    ("RestartPending", "True", Phase::Reconciling),
    ("RenewalNeeded", "True", Phase::Reconciling),
    ("InSync", "False", Phase::NotInSync),
    ("CertificatesValid", "False", Phase::Reconciling),
];

/// Summarises an object's status conditions by the most severe one. `generation` is that of the object's spec, and
/// `observed` is the one that the operator last reconciled. If `observed` is older, the phase is `NotSeen`.
pub fn object_state(generation: Option<i64>, observed: Option<i64>, conditions: &[Condition]) -> ObjectState {
    let of_kind = |kind: &str| conditions.iter().find(|found| found.type_ == kind);
    let ready = if observed >= generation { of_kind("Ready") } else { None };
    let Some(ready) = ready else {
        let what = match observed {
            None => "no operator has reconciled it yet".to_owned(),
            Some(snapshot) => format!(
                "its manifest was changed since its last reconciliation (generation {}, seen {snapshot})",
                generation.unwrap_or_default()
            ),
        };
        return ObjectState {
            message: Some(what),
            ..ObjectState::bare(Phase::NotSeen)
        };
    };
    let mut reasons = BTreeSet::new();
    let mut problems = PROBLEMS.iter().filter_map(|(kind, status, phase)| {
        let found = of_kind(kind).filter(|found| found.status == *status)?;
        reasons.insert(&found.reason).then_some((*phase, found))
    });
    if let Some((phase, worst)) = problems.next() {
        return ObjectState {
            further: problems.map(|(_, found)| found.message.clone()).collect(),
            ..ObjectState::of(phase, worst)
        };
    }
    if let Some(suspended) = of_kind("Suspended").filter(|found| found.status == "True") {
        return ObjectState {
            reason: None,
            ..ObjectState::of(Phase::Suspended, suspended)
        };
    }
    ObjectState {
        since: Some(ready.last_transition_time.0),
        ..ObjectState::bare(Phase::Ready)
    }
}

/// A Kubernetes object, with the state that the operator has recorded for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectSummary {
    pub namespace: Namespace,
    /// The object's kind and name, serialised as `Kind/name`.
    #[serde(serialize_with = "kind_and_name")]
    pub object: ObjectRef,
    #[serde(flatten)]
    pub state: ObjectState,
    /// Whether the object describes an agency or a node that is run elsewhere.
    pub external: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<jiff::Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub genesis_hash: Option<althing_types::B256>,
    /// The message of a Group's `QuorumAtRisk` condition, which says why one more failure would stop the group. `None`
    /// if that condition is not true, or if the group is too small to tolerate any failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_risk: Option<String>,
}

fn kind_and_name<S: serde::Serializer>(object: &ObjectRef, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(object)
}

/// Summarises every object of a cluster's namespace, and those that they refer to but that do not exist.
///
/// Returns an empty list if the nodes run as local processes, because no operator then keeps the status conditions up
/// to date.
pub(super) fn all(observation: &Observation) -> Vec<ObjectSummary> {
    let (Platform::Cluster, Some(manifests)) = (observation.platform, &observation.manifests) else {
        return vec![];
    };
    let mut objects = BTreeSet::new();
    for (object, manifest) in manifests.objects() {
        objects.insert(object);
        objects.extend(
            manifest
                .references()
                .into_iter()
                .filter_map(|(kind, name)| ObjectRef::of(kind, name)),
        );
    }
    let summary = |object: ObjectRef| {
        let manifest = manifests.get(&object);
        let recorded = observation.status(&object);
        let tolerant = recorded.filter(|it| it.details.faults_tolerated != Some(0));
        let risk = tolerant.and_then(|it| it.condition(ConditionType::QuorumAtRisk));
        ObjectSummary {
            namespace: manifests.namespace.clone(),
            state: match manifest {
                Some(it) => object_state(it.metadata().generation, it.observed_generation(), it.conditions()),
                None => ObjectState::missing("other objects refer to it, but it is not declared".to_owned()),
            },
            external: manifest.is_some_and(|it| it.is_external()),
            certificate_not_after: recorded.and_then(|it| it.details.certificate_not_after),
            genesis_hash: recorded.and_then(|it| it.details.genesis_hash),
            at_risk: risk
                .filter(|it| it.status == ConditionStatus::True)
                .map(|it| it.message.clone()),
            object,
        }
    };
    objects.into_iter().map(summary).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::condition;

    #[test]
    fn conditions_are_ignored_when_their_generation_is_old() {
        let ready = [condition("Ready", "True", "Done", "done")];
        assert_eq!(object_state(Some(2), Some(1), &ready).state, Phase::NotSeen);
        assert_eq!(object_state(Some(1), None, &[]).state, Phase::NotSeen);
        assert!(object_state(Some(1), Some(1), &ready).is_ready());
    }

    #[test]
    fn stalled_goes_before_reconciling_and_both_before_not_in_sync() {
        let mut conditions = vec![
            condition("Ready", "True", "Done", "done"),
            condition("InSync", "False", "NotInSync", "late"),
        ];
        assert_eq!(object_state(Some(1), Some(1), &conditions).state, Phase::NotInSync);
        conditions[0] = condition("Ready", "False", "Progressing", "a step");
        assert_eq!(object_state(Some(1), Some(1), &conditions).state, Phase::Reconciling);
        conditions.push(condition("Stalled", "True", "KeyMissing", "the key"));
        let found = object_state(Some(1), Some(1), &conditions);
        assert_eq!(
            (found.state, found.reason.as_deref()),
            (Phase::Stalled, Some("KeyMissing"))
        );
    }
}
