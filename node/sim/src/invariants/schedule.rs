//! Aura's schedule: a step has at most one block, which its primary has made. A block skips only the steps of failed rounds, and those that
//! an honest clock has reached (spec/ledger.md 3).

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;
use althing_types::SealerSet;

use super::{Commitment, Verdict, Violation};
use crate::plan::Plan;

/// Computes for itself, because the node's own arithmetic is under test.
#[derive(Debug, Default)]
pub struct Schedule {
    /// The step of each height.
    steps: BTreeMap<u64, u64>,
    built: BTreeSet<B256>,
    /// The latest time that any clock has shown.
    pub latest_ms: u64,
}

impl Schedule {
    /// Records a block that a node has built under its own name.
    pub fn built(&mut self, hash: B256) {
        self.built.insert(hash);
    }

    /// `sealers` is the set of the block's height.
    pub fn committed(&mut self, commitment: &Commitment<'_>, sealers: &SealerSet, plan: &Plan) -> Verdict {
        let Some(steps) = plan.steps else { return Ok(()) };
        let Commitment { node, block, hash, .. } = *commitment;
        let (height, author) = (block.height, usize::from(block.proposer));
        let (step, now) = (
            block.unix_ms / steps.duration_ms(),
            self.latest_ms / steps.duration_ms(),
        );
        let parent = self.steps.get(&(height - 1)).copied().unwrap_or_default();
        self.steps.insert(height, step);
        let fault = if step <= parent {
            "is not after its parent's"
        } else if sealers.get((step % sealers.len() as u64) as usize) != plan.ids.get(author) {
            "belongs to another sealer"
        } else if plan.is_honest(author) && !self.built.contains(&hash) {
            "has a block that its primary never made"
        } else if step > (parent + 1 + commitment.certificate.view).max(now + 1) {
            "is in the future"
        } else {
            return Ok(());
        };
        Err(Violation {
            invariant: "schedule",
            what: format!("node {node}, height {height}, author {author}: step {step} {fault}"),
        })
    }
}
