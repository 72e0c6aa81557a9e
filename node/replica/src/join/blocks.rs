//! Checks a block with its receipts and its certificate, without executing it.

use std::sync::Arc;

use althing_execution::recover;
use althing_ledger::{Ledger, OldBlock, has_receipts};
use althing_replication::snapshot::WholeBlock;
use althing_types::{B256, CommitCertificate, Transaction};
use rayon::prelude::*;

use super::JoinError;
use crate::block::blocks::read;

/// Decodes the block at `height`, and checks that its transactions, receipts and certificate belong to its header. The
/// senders are left empty, because recovering them is expensive and the header is not yet verified.
pub(super) fn decode(ledger: &Ledger, whole: WholeBlock, height: u64) -> Result<OldBlock, JoinError> {
    let suite = &**ledger.suite();
    let block = read(&whole.block, suite).map_err(|error| wrong(height, error))?;
    let certificate = CommitCertificate::decode(&whole.certificate).map_err(|error| wrong(height, error))?;
    let hash = block.hash(suite.hash_fn());
    if block.height() != height || (certificate.height, certificate.block) != (height, hash) {
        return Err(wrong(height, "it does not match its commit certificate"));
    }
    if !has_receipts(suite, &block, &whole.receipts) {
        return Err(wrong(height, "its receipts are not those of its header"));
    }
    Ok(OldBlock {
        hash,
        block: Arc::new(block),
        certificate,
        receipts: whole.receipts,
        senders: Vec::new(),
    })
}

/// Recovers the senders of a block's transactions, on all cores or on one.
pub(super) fn recover_senders(ledger: &Ledger, old: &mut OldBlock, uses_all_cores: bool) -> Result<(), JoinError> {
    let chain_id = ledger.genesis().evm_chain_id;
    let sender = |transaction: &Arc<Transaction>| {
        recover(&**ledger.suite(), chain_id, Arc::clone(transaction)).map(|it| it.sender)
    };
    let transactions = &old.block.transactions;
    let senders: Result<_, _> = if uses_all_cores {
        transactions.par_iter().map(sender).collect()
    } else {
        transactions.iter().map(sender).collect()
    };
    old.senders = senders.map_err(|error| wrong(old.block.height(), error))?;
    Ok(())
}

pub(super) fn wrong(height: u64, why: impl std::fmt::Display) -> JoinError {
    JoinError::refused(format!("block {height}: {why}"))
}

/// A cursor that verifies old blocks from newest to oldest, by following parent hashes from a block that is already
/// verified.
pub(crate) struct Descent {
    /// The height of the next block to verify.
    pub(crate) height: u64,
    /// The hash that the next block to verify must have.
    pub(crate) hash: B256,
    /// The height of the oldest block to verify, which is at least 1.
    pub(crate) first: u64,
    /// Whether transaction senders are recovered on all CPU cores. This is `false` in a running group, which needs the
    /// cores for new blocks.
    pub(crate) uses_all_cores: bool,
}

impl Descent {
    pub(crate) const fn is_done(&self) -> bool {
        self.height < self.first
    }

    /// Verifies a batch of blocks in descending order, advances the cursor and returns the decoded blocks. After an
    /// error, the cursor is unchanged.
    ///
    /// The hashes alone prove the blocks. The callback `certified` checks their certificates too, because peers would
    /// blame this node if it served an invalid one.
    pub(crate) fn take(
        &mut self,
        ledger: &Ledger,
        sent: Vec<WholeBlock>,
        certified: impl Fn(&CommitCertificate) -> Result<(), JoinError>,
    ) -> Result<Vec<OldBlock>, JoinError> {
        if sent.is_empty() || sent.len() as u64 > self.height + 1 - self.first {
            return Err(JoinError::refused(format!("it has sent {} blocks", sent.len())));
        }
        let mut due = self.hash;
        let mut blocks = Vec::new();
        for (height, whole) in (self.first..=self.height).rev().zip(sent) {
            let mut old = decode(ledger, whole, height)?;
            if old.hash != due {
                return Err(wrong(
                    height,
                    "its hash is not the one that the chain names for this height",
                ));
            }
            certified(&old.certificate)?;
            recover_senders(ledger, &mut old, self.uses_all_cores)?;
            due = old.block.header.parent_hash;
            blocks.push(old);
        }
        self.height -= blocks.len() as u64;
        self.hash = due;
        Ok(blocks)
    }
}
