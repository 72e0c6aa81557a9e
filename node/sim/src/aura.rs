//! The simulator's part of Aura's schedule: the steps of a run, and the rules of the shell that depend on them.

use althing_consensus::{AuraProtocol, Head};
use althing_types::genesis::ConsensusKind;
use althing_types::{SealerSet, Steps};

use crate::block::Block;
use crate::plan::{NodeFault, Plan};
use crate::random::Random;
use crate::{OldRules, Options, Scenario};

/// The shortest is below a round trip of many runs, and the longest above the round timeout.
const DURATIONS_MS: [u64; 8] = [100, 500, 1_000, 1_000, 2_000, 2_000, 2_000, 5_000];

impl Plan {
    /// Draws the steps if the protocol has any. Clocks are seconds apart in half of the runs, and at most a step in the others.
    pub(crate) fn with_steps(mut self, random: &mut Random) -> Self {
        if self.protocol.kind() == ConsensusKind::Aura {
            let duration_ms = DURATIONS_MS[random.index(DURATIONS_MS.len())];
            self.steps = Steps::new(duration_ms);
            if random.per_mille(500) {
                self.skews_ms.fill_with(|| random.below(duration_ms + 1).cast_signed());
            }
        }
        self
    }

    /// The position in the rotation of the leader of view 0 above this head.
    pub(crate) fn first_turn(&self, head: &Head) -> u64 {
        self.steps.map_or(head.height + 1, |steps| steps.after(head.unix_ms))
    }

    /// The time that an identity gives its block.
    pub(crate) fn block_ms(&self, parent: &Head, wall_ms: u64, identity: usize, sealers: &SealerSet) -> u64 {
        let in_step = |steps: Steps| steps.block_ms(parent.unix_ms, wall_ms, &self.ids[identity], sealers);
        self.steps
            .and_then(in_step)
            .unwrap_or_else(|| wall_ms.max(parent.unix_ms + 1))
    }

    pub(crate) fn is_in_step(&self, parent: &Head, block: &Block, epoch: usize) -> bool {
        self.steps.is_none_or(|steps| {
            let check = |author| steps.check(parent.unix_ms, block.unix_ms, author, &self.sealers(epoch));
            let author = self.ids.get(usize::from(block.proposer));
            author.is_some_and(|author| check(author).is_ok())
        })
    }
}

impl Scenario {
    /// Starts an Aura group of sealers that has begun, with a fault and a clock's offset for each.
    pub fn aura(step_ms: u64, faults: &[NodeFault], skews_ms: &[i64]) -> Self {
        let plan = Plan {
            protocol: &AuraProtocol,
            steps: Steps::new(step_ms),
            skews_ms: skews_ms.to_vec(),
            ..Plan::scripted(&Options::toy(), faults, faults.len(), &[])
        };
        Self::of(plan, OldRules::default())
    }

    /// Lets every message take up to twice this long.
    pub const fn set_delay(&mut self, delay_ms: u64) {
        self.0.network.quality.delay_ms = delay_ms;
    }

    /// Makes two partitions: these instances and all others. Second twins are numbered after the identities.
    pub fn split(&mut self, side: &[usize]) {
        self.0.network.reveal();
        for other in (0..self.0.nodes.len()).filter(|n| !side.contains(n)) {
            side.iter().for_each(|n| self.0.network.hide(*n, other));
        }
        self.0.links();
    }

    /// The steps of a node's blocks above a height.
    pub fn steps(&self, node: usize, above: u64) -> Vec<u64> {
        let blocks = (above + 1..).map_while(|height| self.0.nodes[node].ledger.block(height));
        blocks
            .filter_map(|stored| Some(self.0.plan.steps?.at(stored.block.unix_ms)))
            .collect()
    }

    /// The step by a node's clock.
    pub fn step(&self, node: usize) -> Option<u64> {
        Some(self.0.plan.steps?.at(self.0.unix_ms(node)))
    }
}
