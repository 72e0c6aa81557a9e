//! Limits the time that the consensus task spends decoding each member's blocks.
//!
//! Decoding holds up the task, and a sealer can sign any number of blocks. The decoding time is therefore charged to
//! the sender as a *debt*, which decays over time and is cleared if the block is committed. The blocks of a member with
//! too much debt are dropped.
//!
//! Invariant: after this node enters a later view, the first proposal and the first round change of each member are
//! always decoded. Debts therefore cannot stall a group, however long its blocks take to decode.

use std::collections::BTreeMap;

use althing_consensus::BlockRole;
use althing_types::{B256, NodeId};

/// The maximum decoding time, in microseconds, that may be charged to a member before its further blocks are dropped
/// undecoded.
const DEBT_MAX: u64 = 50_000;

/// A rate limiter that tracks the CPU time spent decoding each member's uncommitted blocks.
#[derive(Debug, Default)]
pub(super) struct BlockDebts {
    debts: BTreeMap<Debtor, Debt>,
    view: u64,
}

/// The key under which decoding time is charged: the sending peer and the kind of message that carried the block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Debtor {
    pub(super) peer: NodeId,
    pub(super) role: BlockRole,
}

#[derive(Debug, Default)]
struct Debt {
    micros: u64,
    /// The monotonic time at which `micros` was updated.
    at_ms: u64,
    /// The hash of the last block that was decoded for this sender, or `None` if its message was malformed or forged.
    last: Option<B256>,
}

impl BlockDebts {
    /// Returns whether a block from `debtor` may be decoded now. The charged time decays at a rate that limits all
    /// `sealers` together to two thirds of the task's time.
    pub(super) fn admits(&mut self, debtor: Debtor, sealers: usize, now_ms: u64) -> bool {
        let shares = 3 * sealers.max(1) as u64;
        self.debts.retain(|_, debt| {
            let paid = now_ms.saturating_sub(debt.at_ms).saturating_mul(1000) / shares;
            debt.micros = debt.micros.saturating_sub(paid);
            debt.at_ms = now_ms;
            debt.micros > 0
        });
        self.debts.get(&debtor).is_none_or(|debt| debt.micros <= DEBT_MAX)
    }

    /// Charges the time for decoding a block to its sender. `hash` is the block's hash, or `None` for malformed input.
    pub(super) fn charge(&mut self, debtor: Debtor, hash: Option<B256>, micros: u64, now_ms: u64) {
        self.add(debtor, micros, now_ms);
        self.debts.entry(debtor).or_default().last = hash;
    }

    /// Charges CPU time to a sender without naming a block, as when the block is still being rebuilt from short
    /// transaction ids.
    pub(super) fn add(&mut self, debtor: Debtor, micros: u64, now_ms: u64) {
        let debt = self.debts.entry(debtor).or_default();
        debt.micros = debt.micros.saturating_add(micros);
        debt.at_ms = now_ms;
    }

    /// Records the current consensus view, and clears the decoding time charged to all members if the view has
    /// increased.
    pub(super) fn set_view(&mut self, view: u64) {
        if view > std::mem::replace(&mut self.view, view) {
            self.debts.clear();
        }
    }

    /// Clears the decoding time charged to the members whose last block was the committed block `hash`, so that large
    /// valid blocks are not throttled.
    pub(super) fn forgive(&mut self, hash: B256) {
        self.debts.retain(|_, debt| debt.last != Some(hash));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::node;

    const BLOCK: B256 = B256::repeat_byte(1);

    fn leader(number: u8) -> Debtor {
        Debtor {
            peer: node(number),
            role: BlockRole::Proposal,
        }
    }

    #[test]
    fn new_leader_is_admitted_when_its_blocks_take_seconds() {
        let mut debts = BlockDebts::default();
        let changes = Debtor {
            role: BlockRole::Handover,
            ..leader(1)
        };
        for view in 1..4 {
            debts.set_view(view);
            for debtor in [changes, leader(1)] {
                assert!(debts.admits(debtor, 4, 0));
                debts.charge(debtor, Some(BLOCK), 5_000_000, 0);
                debts.set_view(view);
                assert!(!debts.admits(debtor, 4, 0));
            }
        }
    }

    #[test]
    fn proposals_get_a_twelfth_of_the_time_when_none_is_committed() {
        let mut debts = BlockDebts::default();
        let mut read = 0;
        for now_ms in (0..120_000).step_by(100) {
            if debts.admits(leader(1), 4, now_ms) {
                debts.charge(leader(1), Some(BLOCK), 100_000, now_ms);
                read += 1;
            }
            assert!(debts.admits(leader(2), 4, now_ms));
        }
        assert!((99..=102).contains(&read), "{read}");
    }

    #[test]
    fn leader_is_always_admitted_when_its_blocks_are_committed() {
        let mut debts = BlockDebts::default();
        for now_ms in 0..100 {
            assert!(debts.admits(leader(1), 4, now_ms));
            debts.charge(leader(1), Some(BLOCK), 10 * DEBT_MAX, now_ms);
            debts.forgive(B256::ZERO);
            assert!(!debts.admits(leader(1), 4, now_ms));
            debts.forgive(BLOCK);
        }
    }
}
