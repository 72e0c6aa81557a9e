//! The hash of a whole state, so that divergence of data that no transaction reads shows (ADR 0039).

use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::{B256, HashFn};

use crate::error::StorageResultExt;
use crate::storage::{Column, Entries, Entry, Storage};
use crate::{LedgerError, keys};

/// Bytes gathered before they are hashed. Part of the protocol: every node cuts alike.
const CHUNK_BYTES: usize = 64 * 1024;
/// Entries of one key's history that are read in a row before a seek is cheaper.
const STEPS_BEFORE_SEEK: usize = 32;
const DURING: &str = "hash the whole state";

/// The hash of all accounts, then all slots, as they were after block `height`, while later blocks may be committed. Entries are key and value
/// with their lengths, by ascending key, gathered into chunks of at least 64 KiB; the result is the hash of the chunks' hashes.
/// None when `cancelled` was set meanwhile.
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

/// Visits the chunks of the state after block `height`. The last of the accounts and the last of the slots are shorter, and may be empty.
/// `storage` has the latest values, and `history` the rows of the history above `height`.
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

/// The chunk that begins with the key `first`, and ends before `end` or with the keys of that length.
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

/// The keys and values in a chunk, as far as it is well-formed.
pub(crate) fn chunk_entries(mut chunk: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut part = move || {
        let (length, rest) = chunk.split_first_chunk()?;
        let (part, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        chunk = rest;
        Some(part)
    };
    std::iter::from_fn(move || Some((part()?, part()?)))
}

/// An empty value is an absent entry.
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
    // In this order: the history then has every change that the latest values show.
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

/// The keys of one length that changed after a height, ascending, each with the value that it had then.
struct HistoryCursor<'a> {
    storage: &'a dyn Storage,
    history: Entries<'a>,
    key_bytes: usize,
    /// Without it, the search for one chunk's keys would read the history of all later ones.
    end: Option<&'a [u8]>,
    height: u64,
    /// The key whose history is being read.
    key: Vec<u8>,
    /// Whether its value was returned already.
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
                (self.is_found, self.steps) = (false, 0);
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
