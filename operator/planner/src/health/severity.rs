//! Classifies status conditions as healthy, a warning or a problem. The commands `doctor` and `status` both use this, so
//! that their findings cannot contradict a status.

use crate::health::status::{Condition, ConditionStatus, ConditionType, ObjectStatus, Reason};

/// The severity of a condition that is not healthy. More severe values sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Something does not work or is blocked.
    Problem,
    /// The object works, but is at risk or cannot be fully observed.
    Warning,
}

impl ConditionType {
    /// Returns the status (`True` or `False`) that a condition of this type has on a healthy object.
    pub const fn when_healthy(self) -> ConditionStatus {
        match self {
            Self::Ready | Self::InSync | Self::CertificatesValid | Self::LedgersBackedUp | Self::KeysBackedUp => {
                ConditionStatus::True
            }
            _ => ConditionStatus::False,
        }
    }
}

impl Condition {
    /// Returns the severity of the condition, or `None` if it is healthy. An external node is not observed from this
    /// namespace, so its unknown conditions count as healthy.
    pub fn severity(&self, is_external: bool) -> Option<Severity> {
        // A suspension is not a fault. If it is blocked, `RestartPending` shows that.
        if self.kind == ConditionType::Suspended || self.reason == Reason::Suspended {
            return None;
        }
        if self.status == self.kind.when_healthy() {
            // A healthy condition may still carry a remark.
            return self.reason.entry().severity.filter(|it| *it == Severity::Warning);
        }
        match (self.kind, self.status) {
            // Nothing in this namespace is wrong.
            _ if self.reason == Reason::PartnerDataRefused => Some(Severity::Warning),
            (ConditionType::Ready | ConditionType::Stalled, _) => Some(Severity::Problem),
            (_, ConditionStatus::Unknown) => (!is_external).then_some(Severity::Warning),
            // Unless `Ready` is false too, `Reconciling` means only that votes are pending.
            (ConditionType::Reconciling | ConditionType::WellKnownKey | ConditionType::Disturbed, _) => {
                Some(Severity::Warning)
            }
            // A group may deliberately be too small to tolerate a fault.
            (ConditionType::QuorumAtRisk, _) if self.reason == Reason::NoFaultTolerated => Some(Severity::Warning),
            _ => Some(Severity::Problem),
        }
    }
}

impl ObjectStatus {
    /// Returns the object's unhealthy conditions with their severities, the most severe first. Conditions that repeat
    /// an earlier message are omitted.
    pub fn unhealthy_conditions(&self, is_external: bool) -> Vec<(Severity, &Condition)> {
        let conditions = self.conditions.iter();
        let mut all: Vec<_> = conditions
            .filter_map(|it| Some((it.severity(is_external)?, it)))
            .collect();
        all.sort_by_key(|(severity, it)| (*severity, it.kind != ConditionType::Stalled));
        let mut messages = std::collections::BTreeSet::new();
        all.retain(|(_, it)| messages.insert(&it.message));
        all
    }
}
