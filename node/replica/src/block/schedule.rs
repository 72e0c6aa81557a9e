//! The time and the proposer of a block on the ledger's head (spec/ledger.md 2 and 3). `carried` is the recovery in the block.

use althing_ledger::Ledger;
use althing_types::{NodeId, SealerSet};

use crate::recovery::BlockRecovery;

/// The time that a leader gives its block when its clock shows `wall_ms`.
pub(crate) fn block_ms(
    ledger: &Ledger,
    parent_ms: u64,
    carried: Option<&BlockRecovery>,
    proposer: &NodeId,
    wall_ms: u64,
) -> u64 {
    let steps = ledger.genesis().consensus.steps();
    let in_step = steps.and_then(|steps| steps.block_ms(parent_ms, wall_ms, proposer, &sealers(ledger, carried)));
    in_step.unwrap_or_else(|| wall_ms.max(parent_ms + 1))
}

/// Requires that `proposer` may make a block with this time. It reads no clock, so that an old block stays valid.
pub(crate) fn check_turn(
    ledger: &Ledger,
    parent_ms: u64,
    carried: Option<&BlockRecovery>,
    proposer: &NodeId,
    unix_ms: u64,
) -> Result<(), String> {
    if unix_ms <= parent_ms {
        return Err(format!(
            "its time {unix_ms} ms is not after its parent's {parent_ms} ms"
        ));
    }
    let sealers = sealers(ledger, carried);
    if !sealers.contains(proposer) {
        return Err(format!("its proposer {} does not seal at its height", proposer.short()));
    }
    let steps = ledger.genesis().consensus.steps();
    let checked = steps.map_or(Ok(()), |steps| steps.check(parent_ms, unix_ms, proposer, &sealers));
    checked.map_err(|error| error.to_string())
}

fn sealers(ledger: &Ledger, carried: Option<&BlockRecovery>) -> SealerSet {
    carried.map_or_else(|| ledger.head().next_sealers.clone(), |carried| carried.sealers.clone())
}
