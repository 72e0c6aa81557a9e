//! Fail-stop of one group (spec/ledger.md 3, 6): once, with a reason, without touching the node's other groups.

use std::sync::{Arc, OnceLock};

use althing_types::GroupId;
use tracing::error;

use crate::env::Metrics;
use crate::halt_reason::HaltReason;

/// Whether and why a group has halted on this node.
#[derive(Debug)]
pub(crate) struct Halt {
    group: GroupId,
    metrics: Arc<dyn Metrics>,
    reason: OnceLock<HaltReason>,
}

impl Halt {
    pub(crate) fn new(group: GroupId, metrics: Arc<dyn Metrics>) -> Self {
        metrics.halted(false);
        Self {
            group,
            metrics,
            reason: OnceLock::new(),
        }
    }

    /// Halts the group. The first reason stays.
    pub(crate) fn halt(&self, reason: HaltReason) {
        if self.reason.set(reason.clone()).is_ok() {
            self.metrics.halted(true);
            error!(
                group = %self.group, alarm = "group_halted", cause = reason.cause.name(),
                "group {} has halted on this node: {reason}; its other groups go on; run `althing doctor`", self.group
            );
        }
    }

    /// Why the group halted; none while it runs.
    pub(crate) fn reason(&self) -> Option<&HaltReason> {
        self.reason.get()
    }
}
