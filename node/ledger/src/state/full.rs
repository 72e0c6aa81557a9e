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
    let mut chunks = Chunks {
        hash,
        hashes: Vec::new(),
        chunk: Vec::new(),
    };
    for (column, key_bytes) in [
        (Column::Accounts, keys::ACCOUNT_BYTES),
        (Column::Slots, keys::SLOT_BYTES),
    ] {
        // In this order: the history then has every change that the latest values show.
        let mut latest = storage.iterate(column, &[]);
        let mut replaced = HistoryCursor::new(storage, key_bytes, height);
        let mut stored = latest.next().transpose().during(DURING)?;
        let mut former = replaced.next(cancelled)?;
        while !cancelled.load(Ordering::Relaxed) {
            let is_first = |(key, _): &mut Entry| stored.as_ref().is_none_or(|(other, _)| *key <= *other);
            if let Some((key, value)) = former.take_if(is_first) {
                chunks.add(&key, &value);
                former = replaced.next(cancelled)?;
                if stored.as_ref().is_none_or(|(other, _)| *other != key) {
                    continue;
                }
            } else if let Some((key, value)) = &stored {
                chunks.add(key, value);
            } else {
                break;
            }
            stored = latest.next().transpose().during(DURING)?;
        }
        chunks.cut();
    }
    Ok((!cancelled.load(Ordering::Relaxed)).then(|| hash(&chunks.hashes)))
}

/// The keys of one length that changed after a height, ascending, each with the value that it had then.
struct HistoryCursor<'a> {
    storage: &'a dyn Storage,
    history: Entries<'a>,
    key_bytes: usize,
    height: u64,
    /// The key whose history is being read.
    key: Vec<u8>,
    /// Whether its value was returned already.
    is_found: bool,
    steps: usize,
}

impl<'a> HistoryCursor<'a> {
    fn new(storage: &'a dyn Storage, key_bytes: usize, height: u64) -> Self {
        Self {
            storage,
            history: storage.iterate(Column::History, &keys::history_prefix(&vec![0; key_bytes])),
            key_bytes,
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
            if key.len() != self.key_bytes || cancelled.load(Ordering::Relaxed) {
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

struct Chunks {
    hash: HashFn,
    hashes: Vec<u8>,
    chunk: Vec<u8>,
}

impl Chunks {
    /// An empty value is an absent entry.
    fn add(&mut self, key: &[u8], value: &[u8]) {
        if value.is_empty() {
            return;
        }
        for part in [key, value] {
            self.chunk.extend_from_slice(&(part.len() as u32).to_be_bytes());
            self.chunk.extend_from_slice(part);
        }
        if self.chunk.len() >= CHUNK_BYTES {
            self.cut();
        }
    }

    fn cut(&mut self) {
        self.hashes.extend_from_slice((self.hash)(&self.chunk).as_slice());
        self.chunk.clear();
    }
}
