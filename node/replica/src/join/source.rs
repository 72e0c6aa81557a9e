//! Defines the interface for reading the data from which a ledger is built, and implements it for an existing ledger.

use std::ops::RangeInclusive;
use std::sync::Arc;

use althing_ledger::storage::Storage;
use althing_ledger::{Ledger, LedgerError};
use althing_replication::snapshot::WholeBlock;
use althing_types::{B256, Bytes, Part};

use super::JoinError;
use crate::block_proof::encoded_change;

/// A backup or an external database from which a ledger can be built. Nothing that it returns is trusted.
pub trait Source {
    /// Returns the range of block heights that the source holds. A source that has all blocks may report 1 as the
    /// first, whatever the height of the genesis block.
    fn heights(&self) -> RangeInclusive<u64>;

    /// Returns the range of heights for which the source holds the state.
    fn states(&self) -> RangeInclusive<u64>;

    /// Reads a block with its certificate and receipts. Consecutive calls are mostly for neighbouring heights.
    fn block(&self, height: u64) -> Result<WholeBlock, JoinError>;

    /// Passes the encoded [`althing_proof::Change`]s of the sealer set to `visit` in ascending order, at least up to the block that
    /// certifies the source's newest snapshot.
    fn changes(&self, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError>;

    /// Passes the chunks of the snapshot at this height to `visit`, in order.
    fn chunks(&self, height: u64, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError>;

    /// Passes contract code and rows of tables to `visit`, each with its hash: those that it has of `needed`, and possibly others.
    fn values(
        &self,
        needed: &mut dyn Iterator<Item = B256>,
        visit: &mut dyn FnMut(B256, Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError>;
}

/// Exposes an existing ledger as a [`Source`], to read it from an external database or to back it up.
#[derive(Debug)]
pub struct StoredLedger {
    pub ledger: Ledger,
    /// Optional temporary storage that is used while the state is divided into snapshot chunks. See
    /// [`Ledger::visit_chunks`].
    pub scratch: Option<Arc<dyn Storage>>,
}

fn unreadable(error: LedgerError) -> JoinError {
    match error {
        LedgerError::Storage { source, .. } => JoinError::Unreadable(source.into()),
        other => JoinError::refused(other),
    }
}

impl Source for StoredLedger {
    fn heights(&self) -> RangeInclusive<u64> {
        self.ledger.oldest_sealed(Part::Receipt)..=self.ledger.head().height
    }

    fn states(&self) -> RangeInclusive<u64> {
        self.ledger.oldest().state..=self.ledger.head().height
    }

    fn block(&self, height: u64) -> Result<WholeBlock, JoinError> {
        let found = whole_block(&self.ledger, height).map_err(unreadable)?;
        found.ok_or_else(|| JoinError::refused(format!("it lacks block {height}")))
    }

    fn changes(&self, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        for first in self.ledger.sealer_changes(0).map_err(unreadable)? {
            if let Some(change) = encoded_change(&self.ledger, first).map_err(unreadable)? {
                visit(Bytes::from(change))?;
            }
        }
        Ok(())
    }

    fn chunks(&self, height: u64, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        let mut result = Ok(());
        let walked = self.ledger.visit_chunks(height, self.scratch.as_deref(), &mut |chunk| {
            result = visit(Bytes::copy_from_slice(chunk));
            result.is_ok()
        });
        result?;
        walked.map_err(unreadable)
    }

    fn values(
        &self,
        needed: &mut dyn Iterator<Item = B256>,
        visit: &mut dyn FnMut(B256, Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError> {
        // A scan would also read every value that was ever replaced.
        for hash in needed {
            if let Some(value) = self.ledger.value(&hash).map_err(unreadable)? {
                visit(hash, value)?;
            }
        }
        Ok(())
    }
}

/// Reads a block with its certificate and receipts. Returns `None` for block 0 and above the head.
pub(crate) fn whole_block(ledger: &Ledger, height: u64) -> Result<Option<WholeBlock>, LedgerError> {
    let stored = ledger.block(height)?.zip(ledger.receipts(height)?);
    Ok(stored
        .zip(ledger.certificate(height)?)
        .map(|((stored, receipts), certificate)| WholeBlock {
            block: stored.block.encode().into(),
            certificate: certificate.encode().into(),
            receipts: receipts.iter().map(|stored| stored.receipt.clone()).collect(),
        }))
}
