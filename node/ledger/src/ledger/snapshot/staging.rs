//! Builds a ledger from a snapshot in an empty storage.
//!
//! The caller adds chunks, code and recent blocks, builds the trie if the group has one, and calls `finish`. Only that
//! last write makes the storage a valid ledger.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_types::genesis::StateKind;
use althing_types::state::{EMPTY_CODE_HASH, VALUE_ACCOUNTS};
use althing_types::{Address, B256, Bytes, Oldest, U256};

use super::old_blocks::{OldBlock, rows};
use super::{ProvenSealers, proof_key, trie};
use crate::error::StorageResultExt;
use crate::records::{self, HeadRecord, StoredHeader};
use crate::state::{chunk_entries, obsolete};
use crate::storage::{Batch, Column, Storage};
use crate::{Ledger, LedgerError, keys, put_oldest};

const DURING: &str = "store a snapshot";
/// The number of references to code and table rows that are counted in one write.
const REFERENCES_AT_ONCE: usize = 20_000;

/// An incomplete ledger that is being built from a snapshot.
#[derive(Debug)]
pub struct Staging {
    /// The node's current ledger, from which the node and group identifiers and block 0 are copied.
    origin: Ledger,
    storage: Arc<dyn Storage>,
    /// The height of the snapshot.
    height: u64,
}

impl Staging {
    /// Starts to build a ledger in the empty `storage` from the snapshot at `height`. `origin` provides the node and
    /// group identifiers and block 0.
    pub const fn new(origin: Ledger, storage: Arc<dyn Storage>, height: u64) -> Self {
        Self {
            origin,
            storage,
            height,
        }
    }

    /// Stores the accounts and slots in these snapshot chunks. Chunks may arrive in any order, and more than once.
    pub fn put_chunks(&self, chunks: &[Bytes]) -> Result<(), LedgerError> {
        let mut batch = Batch::default();
        for (key, value) in chunks.iter().flat_map(|chunk| chunk_entries(chunk)) {
            let is_account = key.len() == keys::ACCOUNT_BYTES;
            batch.put(if is_account { Column::Accounts } else { Column::Slots }, key, value);
        }
        self.storage.write(batch).during(DURING)
    }

    /// Returns the hashes of all code and table rows that the stored chunks refer to, possibly with duplicates.
    pub fn named_values(&self) -> impl Iterator<Item = Result<B256, LedgerError>> {
        let code = self.storage.iterate(Column::Accounts, &[]).map(|entry| {
            let account = records::decode_account(&Address::ZERO, &entry.during(DURING)?.1)?;
            Ok(account.map_or(EMPTY_CODE_HASH, |account| account.code_hash))
        });
        let words = VALUE_ACCOUNTS.iter().flat_map(move |holder| {
            let slots = self.storage.iterate(Column::Slots, holder.as_slice());
            let own =
                slots.take_while(move |entry| !matches!(entry, Ok((key, _)) if !key.starts_with(holder.as_slice())));
            own.map(move |entry| records::decode_slot(holder, &U256::ZERO, &entry.during(DURING)?.1).map(B256::from))
        });
        code.chain(words).filter(|named| *named != Ok(EMPTY_CODE_HASH))
    }

    /// Reads a storage slot from the snapshot chunks stored so far. A slot that they lack is zero.
    pub fn slot(&self, address: &Address, slot: &U256) -> Result<U256, LedgerError> {
        let stored = self
            .storage
            .get(Column::Slots, &keys::slot(address, slot))
            .during(DURING)?;
        stored.map_or(Ok(U256::ZERO), |bytes| records::decode_slot(address, slot, &bytes))
    }

    /// Returns whether the code or table row with this hash has been stored.
    pub fn has_value(&self, hash: &B256) -> Result<bool, LedgerError> {
        let stored = self.storage.get(Column::Code, hash.as_slice());
        Ok(stored.during(DURING)?.is_some())
    }

    /// Stores contract code or table rows, each under the hash at the same index. Surplus hashes are ignored.
    pub fn put_values(&self, hashes: &[B256], values: &[Bytes]) -> Result<(), LedgerError> {
        let mut batch = Batch::default();
        for (hash, value) in hashes.iter().zip(values) {
            batch.put(Column::Code, hash.as_slice(), value.to_vec());
        }
        self.storage.write(batch).during(DURING)
    }

    /// Stores blocks that accompany the snapshot. The ledger needs every block from
    /// [`althing_types::Genesis::first_needed_with`] up to the snapshot's height.
    pub fn put_blocks(&self, blocks: Vec<OldBlock>) -> Result<(), LedgerError> {
        let batch = rows(blocks, &self.origin.inner.salt, None);
        self.storage.write(batch).during(DURING)
    }

    /// Returns whether the group has a state trie, in which case [`Staging::build_trie`] must be called.
    pub fn needs_trie(&self) -> bool {
        self.origin.genesis().state == StateKind::Mpt
    }

    /// Builds the state trie from the stored chunks, and returns false if cancelled. `scratch` must be empty and can be
    /// discarded afterwards.
    ///
    /// # Errors
    ///
    /// Fails if the root differs from the state root of the snapshot's block.
    pub fn build_trie(&self, scratch: &dyn Storage, cancelled: &AtomicBool) -> Result<bool, LedgerError> {
        let Some(root) = trie::build(&*self.storage, scratch, self.origin.inner.hash, cancelled)? else {
            return Ok(false);
        };
        if root != self.header()?.header.state_root {
            return Err(self.wrong("its accounts and slots do not lead to the block's state root"));
        }
        Ok(true)
    }

    /// Completes the ledger by making the snapshot's block its head.
    ///
    /// `state` is the snapshot's state hash, which is needed to execute the later block that commits to it. `changes`
    /// are the sealer changes in ascending order, and `first` is the height of the oldest stored block.
    ///
    /// # Errors
    ///
    /// Fails if the snapshot's block is missing, has no transaction totals, or disagrees with `changes`.
    pub fn finish(self, state: B256, changes: &[ProvenSealers], first: u64) -> Result<(), LedgerError> {
        let header = self.header()?;
        self.count_references()?;
        let origin = &self.origin.inner;
        let mut batch = Batch::default();
        let next = changes.last().map_or(&origin.genesis.sealers, |last| &last.sealers);
        if next.hash(origin.hash) != header.section.next_sealers {
            return Err(self.wrong("its block names other sealers than its changes of sealers"));
        }
        let genesis_height = origin.genesis.height();
        let genesis_hash = self
            .origin
            .header(genesis_height)?
            .map(|it| it.hash)
            .unwrap_or_default();
        for (column, key) in [
            (Column::Meta, keys::FORMAT),
            (Column::Meta, keys::IDENTITY),
            (Column::Meta, keys::GENESIS),
            (Column::Meta, keys::TOPIC_SALT),
            (Column::Headers, &keys::height(genesis_height)[..]),
            (Column::Bodies, &keys::height(genesis_height)[..]),
            (Column::BlockHashes, genesis_hash.as_slice()),
        ] {
            if let Some(value) = origin.storage.get(column, key).during(DURING)? {
                batch.put(column, key, value);
            }
        }
        let initial = records::encode_sealers(&origin.genesis.sealers);
        batch.put(Column::Meta, keys::sealers(origin.genesis.first_sealed()), initial);
        for ProvenSealers { first, sealers, proof } in changes {
            batch.put(Column::Meta, keys::sealers(*first), records::encode_sealers(sealers));
            batch.put(Column::Meta, proof_key(*first), proof.clone());
        }
        let totals = header
            .section
            .totals
            .ok_or_else(|| self.wrong("its block has no totals"))?;
        let head = HeadRecord {
            height: self.height,
            hash: header.hash,
            transactions_total: totals.transactions,
            failed_total: totals.failed,
        };
        batch.put(Column::Meta, keys::HEAD, alloy_rlp::encode(head));
        let pending = [&keys::height(self.height)[..], state.as_slice()].concat();
        batch.put(Column::Meta, keys::STATE_HASH, pending);
        let first = origin.recorded_oldest(first);
        let oldest = Oldest {
            header: first,
            body: first,
            receipt: first,
            state: self.height,
        };
        put_oldest(&mut batch, oldest);
        self.storage.write(batch).during(DURING)
    }

    /// Stores the number of references to each contract code and table row, which later blocks keep up to date.
    fn count_references(&self) -> Result<(), LedgerError> {
        let mut named = self.named_values().peekable();
        while named.peek().is_some() {
            let mut counts = BTreeMap::new();
            for hash in named.by_ref().take(REFERENCES_AT_ONCE) {
                *counts.entry(hash?).or_default() += 1;
            }
            let mut batch = Batch::default();
            obsolete::count_references(&*self.storage, self.height, counts, &mut batch)?;
            self.storage.write(batch).during(DURING)?;
        }
        Ok(())
    }

    fn header(&self) -> Result<StoredHeader, LedgerError> {
        let row = self.storage.get(Column::Headers, &keys::height(self.height));
        let row = row.during(DURING)?.ok_or_else(|| self.wrong("its block is missing"))?;
        StoredHeader::read(self.height, &row)
    }

    fn wrong(&self, why: &str) -> LedgerError {
        LedgerError::corrupt(format!("snapshot of block {}", self.height), why)
    }
}
