//! Divides the whole state at a height into chunks and hashes them (ADR 0039). The hash reveals differences between
//! nodes even in data that no transaction reads.

use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::{B256, HashFn};

use crate::error::StorageResultExt;
use crate::storage::{Column, Entries, Entry, Storage};
use crate::{LedgerError, keys};

/// The size in bytes at which a snapshot chunk ends. It is part of the protocol, because all nodes must produce the
/// same chunks.
const CHUNK_BYTES: usize = 64 * 1024;
/// The number of one account's or slot's past values that are read sequentially before seeking becomes cheaper.
const STEPS_BEFORE_SEEK: usize = 32;
const DURING: &str = "hash the whole state";

/// Hashes the whole state after block `height`, or returns `None` if cancelled. Later blocks may be committed
/// concurrently.
///
/// Accounts and then slots are encoded in key order as length-prefixed keys and values, and divided into chunks of
/// about 64 KiB. The result is the hash of the chunks' hashes.
pub(crate) fn full_state_hash(
    storage: &dyn Storage,
    height: u64,
    hash: HashFn,
    cancelled: &AtomicBool,
) -> Result<Option<B256>, LedgerError> {
    let mut hashes = Vec::new();
    each_chunk(storage, storage, height, cancelled, &mut |chunk| {
        hashes.extend(hash(chunk))
    })?;
    Ok((!cancelled.load(Ordering::Relaxed)).then(|| hash(&hashes)))
}

/// Passes each chunk of the state after block `height` to `visit`. The last chunk of accounts and the last chunk of
/// slots are shorter, and may be empty.
///
/// `storage` provides the latest values, and `history` the history rows above `height`.
pub(crate) fn each_chunk(
    storage: &dyn Storage,
    history: &dyn Storage,
    height: u64,
    cancelled: &AtomicBool,
    visit: &mut dyn FnMut(&[u8]),
) -> Result<(), LedgerError> {
    let mut chunk = Vec::new();
    for first in [&[0; keys::ACCOUNT_BYTES][..], &[0; keys::SLOT_BYTES][..]] {
        walk(storage, history, height, first, None, cancelled, |key, value| {
            add(&mut chunk, key, value);
            if chunk.len() >= CHUNK_BYTES {
                visit(&chunk);
                chunk.clear();
            }
        })?;
        visit(&chunk);
        chunk.clear();
    }
    Ok(())
}

/// Reads one chunk of the state at `height`, from key `first` up to but excluding `end`. Without `end`, it extends to
/// the last account or, if `first` is a slot, the last slot.
pub(crate) fn read_chunk(
    storage: &dyn Storage,
    height: u64,
    first: &[u8],
    end: Option<&[u8]>,
) -> Result<Vec<u8>, LedgerError> {
    let mut chunk = Vec::new();
    let never = AtomicBool::new(false);
    walk(storage, storage, height, first, end, &never, |key, value| {
        add(&mut chunk, key, value)
    })?;
    Ok(chunk)
}

/// Iterates over the keys and values in a snapshot chunk, and ends at a malformed entry.
pub(crate) fn chunk_entries(mut chunk: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut part = move || {
        let (length, rest) = chunk.split_first_chunk()?;
        let (part, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        chunk = rest;
        Some(part)
    };
    std::iter::from_fn(move || Some((part()?, part()?)))
}

/// Appends a length-prefixed key and value to `chunk`. An empty value means that the entry does not exist, and is
/// skipped.
fn add(chunk: &mut Vec<u8>, key: &[u8], value: &[u8]) {
    if value.is_empty() {
        return;
    }
    for part in [key, value] {
        chunk.extend_from_slice(&(part.len() as u32).to_be_bytes());
        chunk.extend_from_slice(part);
    }
}

/// Visits the accounts or the slots from the key `first` up to `end`, each with its value after block `height`.
fn walk(
    storage: &dyn Storage,
    history: &dyn Storage,
    height: u64,
    first: &[u8],
    end: Option<&[u8]>,
    cancelled: &AtomicBool,
    mut visit: impl FnMut(&[u8], &[u8]),
) -> Result<(), LedgerError> {
    let column = if first.len() == keys::ACCOUNT_BYTES {
        Column::Accounts
    } else {
        Column::Slots
    };
    // Open this iterator before the history's, so that the history includes every change that the latest values show.
    let latest = storage.iterate(column, first);
    let mut latest = latest.take_while(|entry| !matches!((entry, end), (Ok((key, _)), Some(end)) if key[..] >= *end));
    let mut replaced = HistoryCursor::new(history, first, end, height);
    let mut stored = latest.next().transpose().during(DURING)?;
    let mut former = replaced.next(cancelled)?;
    while !cancelled.load(Ordering::Relaxed) {
        let is_first = |(key, _): &mut Entry| stored.as_ref().is_none_or(|(other, _)| *key <= *other);
        if let Some((key, value)) = former.take_if(is_first) {
            visit(&key, &value);
            former = replaced.next(cancelled)?;
            if stored.as_ref().is_none_or(|(other, _)| *other != key) {
                continue;
            }
        } else if let Some((key, value)) = &stored {
            visit(key, value);
        } else {
            break;
        }
        stored = latest.next().transpose().during(DURING)?;
    }
    Ok(())
}

/// A cursor over the accounts, or the slots, that changed after `height`. It yields them in key order with the values
/// that they had at `height`.
struct HistoryCursor<'a> {
    storage: &'a dyn Storage,
    history: Entries<'a>,
    key_bytes: usize,
    /// The exclusive upper bound of the keys. Without it, reading one chunk could scan the history of all later chunks.
    end: Option<&'a [u8]>,
    height: u64,
    /// The key whose history is being read.
    key: Vec<u8>,
    /// Whether the cursor has already returned a value for `key`.
    is_found: bool,
    steps: usize,
}

impl<'a> HistoryCursor<'a> {
    fn new(storage: &'a dyn Storage, first: &[u8], end: Option<&'a [u8]>, height: u64) -> Self {
        Self {
            storage,
            history: storage.iterate(Column::History, &keys::history_prefix(first)),
            key_bytes: first.len(),
            end,
            height,
            key: Vec::new(),
            is_found: false,
            steps: 0,
        }
    }

    fn next(&mut self, cancelled: &AtomicBool) -> Result<Option<Entry>, LedgerError> {
        while let Some((at, before)) = self.history.next().transpose().during(DURING)? {
            let Some((key, changed)) = keys::parse_history(&at) else {
                return Err(LedgerError::corrupt("history of the state", "a key is malformed"));
            };
            if key.len() != self.key_bytes
                || self.end.is_some_and(|end| key >= end)
                || cancelled.load(Ordering::Relaxed)
            {
                break;
            }
            if key != self.key {
                key.clone_into(&mut self.key);
                self.is_found = false;
                self.steps = 0;
            }
            if changed > self.height && !self.is_found {
                self.is_found = true;
                return Ok(Some((key.into(), before)));
            }
            self.steps += 1;
            if self.steps == STEPS_BEFORE_SEEK {
                let from = if self.is_found { u64::MAX } else { self.height + 1 };
                self.history = self.storage.iterate(Column::History, &keys::history(key, from));
                self.steps = 0;
            }
        }
        Ok(None)
    }
}
