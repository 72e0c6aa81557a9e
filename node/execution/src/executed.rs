//! The complete result of one transaction, however it was executed.

use althing_types::Receipt;

use crate::Usage;
use crate::effects::Effects;
use crate::host::{Host, effects};
use crate::receipt::{BloomHashes, TransactionResult, receipt};

/// A transaction that has run, and that a block can now commit or leave out.
pub(crate) struct Executed {
    /// The receipt, with its cumulative gas computed as if the transaction were the first in its block.
    pub(crate) receipt: Receipt,
    /// What the execution has used. The sizes that depend on the block are still zero.
    pub(crate) usage: Usage,
    pub(crate) effects: Effects,
}

impl Executed {
    /// Completes the transaction that has just run on `host` with `result`.
    pub(crate) fn of(host: &mut Host<'_>, result: TransactionResult, hashes: &mut BloomHashes) -> Self {
        Self {
            usage: result.usage,
            receipt: receipt(host.tx.tx_type, result, host.chain.hash, hashes),
            effects: effects(host),
        }
    }
}
