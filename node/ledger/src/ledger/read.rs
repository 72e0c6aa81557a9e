//! Reads blocks, transactions, receipts, certificates, sealer sets and states.
//!
//! A block above the head or below the genesis block reads as `None`. A missing row of a committed block is an error: `Pruned` if it is older than
//! what the ledger keeps, and otherwise `Corrupt`.

use std::sync::Arc;

use althing_types::transaction::Transaction;
use althing_types::{
    Address, B256, Block, Bytes, CommitCertificate, Part, RecoveredTransaction, SealerSet, U256, fisco,
};

use super::StateAt;
use super::recent::RecentBlock;
use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::records::{self, BodyRecord, StoredHeader, StoredReceipt};
use crate::storage::Column;
use crate::{LedgerError, keys};

/// A block with its hash and the senders of its transactions, so that they need not be recovered again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredBlock {
    /// The block hash.
    pub hash: B256,
    pub block: Arc<Block>,
    /// The senders, in the order of the transactions.
    pub senders: Vec<Address>,
}

impl Ledger {
    /// Returns the header at `height`, or `None` if that is above the head. Fails if the header is missing or does not
    /// match its hash.
    pub fn header(&self, height: u64) -> Result<Option<StoredHeader>, LedgerError> {
        if let Some(RecentBlock { block: stored, .. }) = self.recent(height) {
            let Block {
                header,
                section,
                transactions,
            } = stored.block.as_ref();
            let transactions = transactions.len() as u32;
            let section = section.clone();
            let header = header.clone();
            return Ok(Some(StoredHeader {
                hash: stored.hash,
                transactions,
                section,
                header,
            }));
        }
        let Some(header) = self.inner.header_record(height)? else {
            return Ok(None);
        };
        header.verify(self.inner.hash).map(Some)
    }

    /// Returns the height of the block with this hash, or `None` if the ledger has no such block.
    pub fn height_of(&self, hash: &B256) -> Result<Option<u64>, LedgerError> {
        let stored = self
            .inner
            .storage
            .get(Column::BlockHashes, hash.as_slice())
            .during("read a block hash")?;
        let height = stored.map(|bytes| records::decode_height(hash, &bytes)).transpose()?;
        Ok(height.filter(|height| self.inner.is_visible(*height)))
    }

    /// Returns the block at `height`, or `None` if that is above the head. Fails if the block is pruned or unreadable.
    pub fn block(&self, height: u64) -> Result<Option<Arc<StoredBlock>>, LedgerError> {
        if let Some(recent) = self.recent(height) {
            return Ok(Some(recent.block));
        }
        let Some(StoredHeader {
            hash, section, header, ..
        }) = self.header(height)?
        else {
            return Ok(None);
        };
        let body = self.body(height)?;
        let decoded = |index| body.transaction(height, index, self.inner.hash).transpose();
        let transactions = (0..).map_while(decoded).collect::<Result<_, _>>()?;
        let block = Arc::new(Block {
            header,
            section,
            transactions,
        });
        Ok(Some(Arc::new(StoredBlock {
            hash,
            block,
            senders: body.senders,
        })))
    }

    /// Returns a transaction's block height and its index in that block, or `None` if the hash is unknown.
    pub fn transaction_position(&self, hash: &B256) -> Result<Option<(u64, u32)>, LedgerError> {
        let stored = self
            .inner
            .storage
            .get(Column::Transactions, hash.as_slice())
            .during("find a transaction")?;
        let position = stored.map(|bytes| records::decode_position(hash, &bytes)).transpose()?;
        Ok(position.filter(|(height, _)| self.inner.is_visible(*height)))
    }

    /// Returns the height of the committed block on the local disk that contains this transaction, if any. Never queries an
    /// external database.
    pub fn recent_transaction_height(&self, hash: &B256) -> Result<Option<u64>, LedgerError> {
        let stored = self.inner.storage.get_local(Column::Transactions, hash.as_slice());
        let stored = stored.during("find a transaction")?;
        let position = stored.map(|bytes| records::decode_position(hash, &bytes)).transpose()?;
        Ok(position
            .map(|(height, _)| height)
            .filter(|height| self.inner.is_visible(*height)))
    }

    /// Returns whether a block on the local disk contains this transaction. Never queries an external database.
    pub fn has_recent_transaction(&self, hash: &B256) -> Result<bool, LedgerError> {
        let stored = self.inner.storage.get_local(Column::Transactions, hash.as_slice());
        Ok(stored.during("find a transaction")?.is_some())
    }

    /// Returns a transaction with its sender, or `None` if there is no such block or index. Fails if the block is
    /// pruned or unreadable.
    pub fn transaction(&self, height: u64, index: u32) -> Result<Option<RecoveredTransaction>, LedgerError> {
        let recovered = |transaction: &Arc<Transaction>, sender: &Address| {
            let transaction = transaction.clone();
            let sender = *sender;
            RecoveredTransaction { transaction, sender }
        };
        let at = index as usize;
        if let Some(RecentBlock { block: stored, .. }) = self.recent(height) {
            let transaction = stored.block.transactions.get(at);
            return Ok(transaction
                .zip(stored.senders.get(at))
                .map(|(t, sender)| recovered(t, sender)));
        }
        if !self.inner.is_visible(height) {
            return Ok(None);
        }
        let body = self.body(height)?;
        let transaction = body.transaction(height, index, self.inner.hash)?;
        Ok(transaction
            .as_ref()
            .zip(body.senders.get(at))
            .map(|(t, sender)| recovered(t, sender)))
    }

    /// Returns the sender and `randomid` (the replay protection nonce) of each FISCO-format transaction in a block,
    /// without decoding anything else.
    pub fn random_ids(&self, height: u64) -> Result<Vec<(Address, U256)>, LedgerError> {
        let body = self.body(height)?;
        let rows = body.transactions.iter().zip(&body.senders);
        let read = |(raw, sender): (&Bytes, &Address)| {
            let malformed = || LedgerError::corrupt(format!("body of block {height}"), "a randomid cannot be read");
            fisco::random_id(raw).map(|id| (*sender, id)).ok_or_else(malformed)
        };
        rows.filter(|(raw, _)| fisco::is_fisco(raw)).map(read).collect()
    }

    /// Returns a block's receipts in transaction order, or `None` if `height` is above the head. Fails if they are
    /// pruned or unreadable.
    pub fn receipts(&self, height: u64) -> Result<Option<Arc<Vec<StoredReceipt>>>, LedgerError> {
        if let Some(recent) = self.recent(height) {
            return Ok(Some(recent.receipts));
        }
        let Some(header) = self.inner.header_record(height)? else {
            return Ok(None);
        };
        let receipts = self.inner.read_receipts(height, header.transactions)?;
        Ok(Some(Arc::new(receipts)))
    }

    /// Returns a transaction's receipt, or `None` if there is no such block or index. Fails if it is pruned or
    /// unreadable.
    pub fn receipt(&self, height: u64, index: u32) -> Result<Option<StoredReceipt>, LedgerError> {
        if let Some(recent) = self.recent(height) {
            return Ok(recent.receipts.get(index as usize).cloned());
        }
        if !self.inner.is_visible(height) {
            return Ok(None);
        }
        let position = keys::position(height, index);
        let local = self.inner.storage.get_local(Column::Receipts, &position);
        match local.during("read a receipt")? {
            Some(bytes) => StoredReceipt::read(height, index, &bytes).map(Some),
            // A receipt in a store can only be checked with the others of its block.
            None => Ok(self.receipts(height)?.and_then(|all| all.get(index as usize).cloned())),
        }
    }

    /// Returns a transaction's receipt like [`Ledger::receipt`], but does not verify a receipt from an external
    /// database against its header. Searches use this, because verification reads the whole block.
    pub fn unchecked_receipt(&self, height: u64, index: u32) -> Result<Option<StoredReceipt>, LedgerError> {
        if let Some(recent) = self.recent(height) {
            return Ok(recent.receipts.get(index as usize).cloned());
        }
        if !self.inner.is_visible(height) {
            return Ok(None);
        }
        let stored = self.inner.storage.get(Column::Receipts, &keys::position(height, index));
        let stored = stored.during("read a receipt")?;
        if stored.is_none() && height > self.genesis().height() {
            self.inner.require(Part::Receipt, height)?;
        }
        stored
            .map(|bytes| StoredReceipt::read(height, index, &bytes))
            .transpose()
    }

    /// Returns a block's commit certificate, or `None` for the genesis block and for heights outside the ledger.
    pub fn certificate(&self, height: u64) -> Result<Option<CommitCertificate>, LedgerError> {
        if height == self.genesis().height() || !self.inner.is_visible(height) {
            return Ok(None);
        }
        let stored = self
            .inner
            .storage
            .get(Column::Certificates, &keys::height(height))
            .during("read a certificate")?;
        let what = || format!("certificate of block {height}");
        let stored = stored.ok_or_else(|| self.inner.missing(Part::Header, height, "certificate"))?;
        let certificate = CommitCertificate::decode(&stored).map_err(|e| LedgerError::corrupt(what(), e))?;
        Ok(Some(certificate))
    }

    /// Returns the sealers that decide the block at `height`, or `None` unless `height` is above the genesis block
    /// and at most the head's height plus one.
    pub fn sealers(&self, height: u64) -> Result<Option<SealerSet>, LedgerError> {
        let head = self.head();
        match height {
            next if next == head.height + 1 => Ok(Some(head.next_sealers.clone())),
            past if (self.genesis().first_sealed()..=head.height).contains(&past) => {
                self.inner.read_sealers(past).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Returns whether a new sealer set takes effect at `height`, which includes every restart of the group after a
    /// lost quorum. The bodies of such blocks stay on the local disk even with an external database, because joining
    /// nodes may need them as proof of the change.
    pub fn sealers_begin_at(&self, height: u64) -> Result<bool, LedgerError> {
        let stored = self.inner.storage.get(Column::Meta, &keys::sealers(height));
        Ok(stored.during("read the sealers")?.is_some())
    }

    /// Returns a read-only view of the state after the current head.
    pub fn state_latest(&self) -> StateAt {
        StateAt::new(self.inner.clone(), self.head().height)
    }

    /// Returns a read-only view of the state after block `height`. Fails if that state is pruned or above the head.
    pub fn state_at(&self, height: u64) -> Result<StateAt, LedgerError> {
        self.inner.require(Part::State, height)?;
        match self.head().height {
            head if height <= head => Ok(StateAt::new(self.inner.clone(), height)),
            head => Err(LedgerError::Future { found: height, head }),
        }
    }

    fn recent(&self, height: u64) -> Option<RecentBlock> {
        self.inner.recent.read().get(height).cloned()
    }

    fn body(&self, height: u64) -> Result<BodyRecord, LedgerError> {
        self.inner.read_body(height)
    }
}

impl Inner {
    /// Returns whether the block at `height` is visible to readers. A block is stored shortly before it becomes the
    /// head; a client that got a receipt in that interval would still see the previous state.
    fn is_visible(&self, height: u64) -> bool {
        (self.genesis.height()..=self.head.read().height).contains(&height)
    }

    /// Reads a header without verifying its hash. Returns `None` outside the ledger, and fails if a committed block's
    /// header is missing.
    pub(crate) fn header_record(&self, height: u64) -> Result<Option<StoredHeader>, LedgerError> {
        if !self.is_visible(height) {
            return Ok(None);
        }
        let stored = self
            .storage
            .get(Column::Headers, &keys::height(height))
            .during("read a header")?;
        let stored = stored.ok_or_else(|| self.missing(Part::Header, height, "header"))?;
        StoredHeader::read(height, &stored).map(Some)
    }

    pub(super) fn read_body(&self, height: u64) -> Result<BodyRecord, LedgerError> {
        let stored = self
            .storage
            .get(Column::Bodies, &keys::height(height))
            .during("read a block's body")?;
        let stored = stored.ok_or_else(|| self.missing(Part::Body, height, "body"))?;
        BodyRecord::read(height, &stored)
    }

    /// Reads all `count` receipts of the block at `height`. Fails if one is missing.
    pub(super) fn read_receipts(&self, height: u64, count: u32) -> Result<Vec<StoredReceipt>, LedgerError> {
        let mut receipts = Vec::with_capacity(count as usize);
        for (index, entry) in (0..count).zip(self.storage.iterate(Column::Receipts, &keys::position(height, 0))) {
            let (key, value) = entry.during("read receipts")?;
            if key[..] != keys::position(height, index) {
                break;
            }
            receipts.push(StoredReceipt::read(height, index, &value)?);
        }
        match receipts.len() as u32 {
            found if found == count => Ok(receipts),
            found => Err(self.missing(Part::Receipt, height, &format!("receipt {found}"))),
        }
    }

    pub(super) fn read_sealers(&self, height: u64) -> Result<SealerSet, LedgerError> {
        let found = self
            .storage
            .seek(Column::Meta, &keys::sealers(height), keys::SEALERS)
            .during("read the sealers")?;
        let (_, set) =
            found.ok_or_else(|| LedgerError::corrupt(format!("sealer set of block {height}"), "it is missing"))?;
        records::decode_sealers(&set)
    }
}
