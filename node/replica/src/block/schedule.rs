//! Chooses and validates the timestamp of the next block, and checks that its proposer may propose at that time
//! (spec/ledger.md 2 and 3).
//!
//! The parameter `carried` is the recovery that the block records, if any. Its sealers replace those that its parent
//! names.

use althing_ledger::Tip;
use althing_types::steps::StepError;
use althing_types::{NodeId, SealerSet};

use crate::recovery::BlockRecovery;

/// The reason why a block's time or proposer is invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TurnError {
    #[error("its time {unix_ms} ms is not after its parent's {parent_ms} ms")]
    NotAfterParent { unix_ms: u64, parent_ms: u64 },
    #[error("its proposer {} is not a sealer at its height", .0.short())]
    NotSealer(NodeId),
    #[error(transparent)]
    Step(StepError),
}

/// Returns the timestamp, in Unix milliseconds, that a leader gives its block when its wall clock shows `wall_ms`.
pub(crate) fn block_ms(tip: &Tip, carried: Option<&BlockRecovery>, proposer: &NodeId, wall_ms: u64) -> u64 {
    let parent_ms = tip.head().unix_ms();
    let steps = tip.genesis().consensus.steps();
    let in_step = steps.and_then(|steps| steps.block_ms(parent_ms, wall_ms, proposer, &sealers(tip, carried)));
    in_step.unwrap_or_else(|| wall_ms.max(parent_ms + 1))
}

/// Checks that `unix_ms` is after the parent's timestamp, that `proposer` is a sealer and, in an Aura group, that it is
/// this sealer's turn. The check reads no clock, so an old block stays valid.
pub(crate) fn check_turn(
    tip: &Tip,
    carried: Option<&BlockRecovery>,
    proposer: &NodeId,
    unix_ms: u64,
) -> Result<(), TurnError> {
    let parent_ms = tip.head().unix_ms();
    if unix_ms <= parent_ms {
        return Err(TurnError::NotAfterParent { unix_ms, parent_ms });
    }
    let sealers = sealers(tip, carried);
    if !sealers.contains(proposer) {
        return Err(TurnError::NotSealer(*proposer));
    }
    let steps = tip.genesis().consensus.steps();
    let checked = steps.map_or(Ok(()), |steps| steps.check(parent_ms, unix_ms, proposer, &sealers));
    checked.map_err(TurnError::Step)
}

fn sealers(tip: &Tip, carried: Option<&BlockRecovery>) -> SealerSet {
    carried.map_or_else(|| tip.head().next_sealers.clone(), |carried| carried.sealers.clone())
}
