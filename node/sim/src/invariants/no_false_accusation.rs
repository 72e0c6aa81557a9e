//! No false accusation: evidence names only Byzantine nodes, and an honest node's message is never treated as malicious, even if it is
//! late, early or duplicated (spec/ledger.md 3).

use althing_consensus::{Evidence, Refusal};
use althing_types::NodeId;

use super::{Verdict, Violation};
use crate::plan::Plan;

/// Checks that no honest node is accused.
#[derive(Debug)]
pub struct NoFalseAccusation {
    honest: Vec<NodeId>,
    /// Nodes that lost their votes before the group began, and so may have signed conflicting messages at height 1.
    anew: Vec<NodeId>,
}

impl NoFalseAccusation {
    pub fn new(plan: &Plan) -> Self {
        let honest = plan
            .ids
            .iter()
            .enumerate()
            .filter(|(n, _)| plan.is_honest(*n))
            .map(|(_, id)| *id)
            .collect();
        let anew = Vec::new();
        Self { honest, anew }
    }

    /// Records that this node lost its votes before its group began.
    pub fn begins_anew(&mut self, node: NodeId) {
        self.anew.push(node);
    }

    /// A node found evidence.
    pub fn evidence(&self, by: usize, evidence: &Evidence) -> Verdict {
        if evidence.slot.height == 1 && self.anew.contains(&evidence.offender) {
            return Ok(());
        }
        self.check(
            by,
            evidence.offender,
            &format!("of having signed twice {:?} {:?}", evidence.phase, evidence.slot),
        )
    }

    /// A node refused a message.
    pub fn refused(&self, by: usize, sender: NodeId, reason: Refusal) -> Verdict {
        if reason.is_malice() {
            self.check(by, sender, reason.name())
        } else {
            Ok(())
        }
    }

    /// A node blamed another for something.
    pub fn check(&self, by: usize, accused: NodeId, of: &str) -> Verdict {
        if !self.honest.contains(&accused) {
            return Ok(());
        }
        let what = format!("node {by} accuses honest {} {of}", accused.short());
        Err(Violation {
            invariant: "no false accusation",
            what,
        })
    }
}
