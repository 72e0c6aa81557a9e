//! Halts one group on this node after a fatal fault, and records the reason (spec/ledger.md 3, 6). The node's other
//! groups keep running.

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

    /// Halts the group and raises an alarm. If the group has already halted, the first reason is kept.
    pub(crate) fn halt(&self, reason: HaltReason) {
        if self.reason.set(reason.clone()).is_ok() {
            self.metrics.halted(true);
            error!(
                group = %self.group, alarm = "group_halted", cause = reason.cause.name(),
                "group {} has halted on this node: {reason}; its other groups continue; run `althing doctor`", self.group
            );
        }
    }

    /// Returns the reason why the group has halted, or `None` while it runs.
    pub(crate) fn reason(&self) -> Option<&HaltReason> {
        self.reason.get()
    }
}
