//! The state as of one block, readable while later blocks are committed.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, Part, StateError, StateReader, U256};

use super::{Head, Inner};
use crate::error::StorageResultExt;
use crate::state::Layer;
use crate::storage::{Column, Storage};
use crate::{LedgerError, keys, records};

/// A read-only view of the state after one block, unaffected by later commits. Cloning is cheap.
///
/// A read first fetches the latest value and then checks whether a later block may have been written. If so, it looks
/// in the history for the value that was replaced. Values and their history are written atomically, so a read that
/// races with a commit still gets the value of its own height.
#[derive(Clone, Debug)]
pub struct StateAt {
    inner: Arc<Inner>,
    height: u64,
    /// The block at `height`, if the view was created before that block was written.
    unwritten: Option<Unwritten>,
}

/// A decided block that the database may still lack.
#[derive(Clone, Debug)]
pub(super) struct Unwritten {
    pub(super) head: Arc<Head>,
    pub(super) layer: Arc<Layer>,
}

impl StateAt {
    pub(crate) fn new(inner: Arc<Inner>, height: u64) -> Self {
        Self {
            inner,
            height,
            unwritten: None,
        }
    }

    /// Creates a view of the state after the head's child. Whatever that block changes is read from `block`. All other
    /// values are the same before and after its write, so they can be read at any time.
    pub(super) fn with_unwritten(inner: Arc<Inner>, block: Unwritten) -> Self {
        Self {
            inner,
            height: block.head.height,
            unwritten: Some(block),
        }
    }

    /// Returns the changes that the database may still lack.
    pub(super) fn unwritten(&self) -> Option<&Layer> {
        self.unwritten.as_ref().map(|block| &*block.layer)
    }

    /// Returns the heights at which the cache agrees with this view, apart from the unwritten changes.
    fn cache_heights(&self) -> RangeInclusive<u64> {
        self.height - u64::from(self.unwritten.is_some())..=self.height
    }

    /// Returns the hash and the time in milliseconds of a block, or `None` if it is above this view.
    fn block(&self, height: u64) -> Result<Option<(B256, u64)>, LedgerError> {
        if height > self.height {
            return Ok(None);
        }
        if height == self.height
            && let Some(Unwritten { head, .. }) = self.unwritten.as_ref()
        {
            return Ok(Some((head.hash, head.unix_ms())));
        }
        let record = self.inner.header_record(height)?;
        Ok(record.map(|record| (record.hash, record.section.unix_ms)))
    }

    /// Returns the height of the last block whose changes this state includes.
    pub const fn height(&self) -> u64 {
        self.height
    }

    pub(crate) fn engine(&self) -> &dyn Storage {
        self.inner.storage.as_ref()
    }

    pub(crate) fn read_account(&self, address: &Address) -> Result<Option<Account>, LedgerError> {
        let changed = self.unwritten().and_then(|layer| layer.account(address));
        if let Some(account) = changed.or_else(|| self.inner.cache.account(self.cache_heights(), address)) {
            return Ok(account);
        }
        let account = records::decode_account(address, &self.value(Column::Accounts, address.as_slice())?)?;
        self.inner.cache.insert_account(self.cache_heights(), address, account);
        Ok(account)
    }

    pub(crate) fn read_slot(&self, address: &Address, slot: &U256) -> Result<U256, LedgerError> {
        let changed = self.unwritten().and_then(|layer| layer.slot(address, slot));
        if let Some(value) = changed.or_else(|| self.inner.cache.slot(self.cache_heights(), address, slot)) {
            return Ok(value);
        }
        let value = records::decode_slot(address, slot, &self.value(Column::Slots, &keys::slot(address, slot))?)?;
        self.inner.cache.insert_slot(self.cache_heights(), address, slot, value);
        Ok(value)
    }

    /// Returns the encoded value of an account or slot at this view's height. It is empty if there was no value.
    fn value(&self, column: Column, key: &[u8]) -> Result<Vec<u8>, LedgerError> {
        let latest = self.engine().get(column, key).during("read the state")?;
        if self.inner.writing_height.load(Ordering::SeqCst) <= self.height {
            return Ok(latest.unwrap_or_default());
        }
        let prefix = keys::history_prefix(key);
        let from = keys::history(key, self.height.saturating_add(1));
        let replaced = self
            .engine()
            .seek(Column::History, &from, &prefix)
            .during("read the history of the state")?;
        // Pruning may have deleted the history row since this view was created, in which case the seek missed it.
        self.inner.require(Part::State, self.height)?;
        Ok(replaced.map_or_else(|| latest.unwrap_or_default(), |(_, before)| before.into_vec()))
    }

    fn read_code(&self, code_hash: &B256) -> Result<Bytes, LedgerError> {
        if *code_hash == EMPTY_CODE_HASH {
            return Ok(Bytes::new());
        }
        let added = self.unwritten().and_then(|layer| layer.code.get(code_hash).cloned());
        if let Some(code) = added.or_else(|| self.inner.cache.code(code_hash)) {
            return Ok(code);
        }
        let mut stored = self.engine().get_local(Column::Code, code_hash.as_slice());
        // An old state's code may be pruned, or be only in an external database.
        if matches!(stored, Ok(None)) && self.height < self.inner.writing_height.load(Ordering::SeqCst) {
            self.inner.require(Part::State, self.height)?;
            stored = self.engine().get(Column::Code, code_hash.as_slice());
        }
        let code = stored
            .during("read code")?
            .ok_or(LedgerError::MissingCode(*code_hash))?;
        let code = Bytes::from(code);
        self.inner.cache.insert_code(*code_hash, &code);
        Ok(code)
    }
}

impl StateReader for StateAt {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        Ok(self.read_account(address)?)
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        Ok(self.read_slot(address, slot)?)
    }

    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        Ok(self.read_code(code_hash)?)
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        let genesis = &self.inner.genesis;
        Ok(match genesis.height().saturating_sub(height) {
            0 => self.block(height)?.map(|(hash, _)| hash),
            1 => Some(genesis.parent_hash()),
            _ => Some(B256::ZERO),
        })
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        Ok(self.block(height)?.map(|(_, unix_ms)| unix_ms))
    }
}
