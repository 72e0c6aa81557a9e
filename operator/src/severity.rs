//! The one judgement of a condition. `doctor` and `why` derive findings from it, so that neither can contradict a status.

use crate::status::{Condition, ConditionStatus, ConditionType, ObjectStatus, Reason};

/// The gravity of a condition that is not healthy, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Concern {
    /// Something does not work, or waits.
    Problem,
    /// The object works, with a risk or with something that cannot be seen from here.
    Warning,
}

impl ConditionType {
    /// The status that it has when all is healthy.
    pub const fn when_healthy(self) -> ConditionStatus {
        match self {
            Self::Ready | Self::InSync | Self::CertificatesValid => ConditionStatus::True,
            _ => ConditionStatus::False,
        }
    }
}

impl Condition {
    /// `None` if it is healthy. An external node is not observed from here, so its unknown conditions are healthy.
    pub fn concern(&self, is_external: bool) -> Option<Concern> {
        use Reason::{NoFaultTolerated, PartlyApplied, SealersDown, SealersShareMachine, SealersShareStore};
        // A suspension is no fault. One that waits shows in `RestartPending`.
        if self.kind == ConditionType::Suspended || self.reason == Reason::Suspended {
            return None;
        }
        if self.status == self.kind.when_healthy() {
            let has_remark = matches!(
                self.reason,
                PartlyApplied | SealersDown | SealersShareMachine | SealersShareStore
            );
            return has_remark.then_some(Concern::Warning);
        }
        match (self.kind, self.status) {
            (ConditionType::Ready | ConditionType::Stalled, _) => Some(Concern::Problem),
            (_, ConditionStatus::Unknown) => (!is_external).then_some(Concern::Warning),
            // Without `Ready=False`, only votes are on their way.
            (ConditionType::Reconciling | ConditionType::WellKnownKey | ConditionType::Disturbed, _) => {
                Some(Concern::Warning)
            }
            // A group that is too small to spare a sealer may be meant so.
            (ConditionType::QuorumAtRisk, _) if self.reason == NoFaultTolerated => Some(Concern::Warning),
            _ => Some(Concern::Problem),
        }
    }
}

impl ObjectStatus {
    /// The conditions that are not healthy, the gravest first. Of several with one message only the first counts.
    pub fn concerns(&self, is_external: bool) -> Vec<(Concern, &Condition)> {
        let conditions = self.conditions.iter();
        let mut all: Vec<_> = conditions
            .filter_map(|it| Some((it.concern(is_external)?, it)))
            .collect();
        all.sort_by_key(|(concern, it)| (*concern, it.kind != ConditionType::Stalled));
        let mut messages = std::collections::BTreeSet::new();
        all.retain(|(_, it)| messages.insert(&it.message));
        all
    }
}
