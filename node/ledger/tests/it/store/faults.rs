//! A store and a disk in memory, with every outcome that their interfaces allow.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use althing_ledger::storage::{
    Batch, Column, Entries, Entry, InMemory, Lane, Owner, Server, Storage, StorageError, Store, StoreError,
};
use parking_lot::Mutex;

/// Short, so that every reader needs several pages.
const PAGE_ROWS: usize = 100;
const PAGE_BYTES: usize = 16 << 20;

pub(super) type Rows = BTreeMap<(Column, Vec<u8>), Vec<u8>>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Contents {
    pub(super) rows: Rows,
    pub(super) owners: BTreeMap<Lane, Owner>,
}

/// The fate of a write that is reported as failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Lost,
    Stored,
    /// It arrives just before the write after this many others.
    Late(usize),
    /// It is visible, and a failover takes it back before the write after this many others, unless one has succeeded.
    Undone(usize),
}

#[derive(Clone, Debug)]
struct Write(Lane, Option<Owner>, Owner, Batch);

#[derive(Debug, Default)]
pub(super) struct MemoryStore {
    pub(super) contents: Mutex<Contents>,
    /// The fates of the next writes.
    pub(super) fates: Mutex<VecDeque<Fate>>,
    late: Mutex<Vec<(usize, Write)>>,
    undone: Mutex<Option<(usize, Contents)>>,
    pub(super) is_away: AtomicBool,
    pub(super) reads: AtomicUsize,
    pub(super) fuse: Arc<Fuse>,
}

/// Crashes the process at a write of disk or store: that write and all later ones fail.
#[derive(Debug, Default)]
pub(super) struct Fuse(Mutex<Option<isize>>);

#[derive(Debug)]
pub(super) struct FusedDisk(pub(super) InMemory, pub(super) Arc<Fuse>);

impl Fuse {
    /// Each write has two points: before it happens, and before it returns.
    pub(super) fn set(&self, point: isize) {
        *self.0.lock() = Some(point);
    }

    /// Returns whether it had blown.
    pub(super) fn reset(&self) -> bool {
        self.0.lock().take().is_some_and(|left| left < 0)
    }

    fn holds(&self) -> bool {
        self.0.lock().as_mut().is_none_or(|left| {
            *left -= 1;
            *left >= 0
        })
    }
}

impl Contents {
    fn apply(&mut self, Write(lane, from, to, batch): &Write) -> Result<(), StoreError> {
        if self.owners.get(lane) != from.as_ref() {
            return Err(StoreError::OwnerChanged);
        }
        self.owners.insert(*lane, to.clone());
        for operation in batch.operations() {
            let key = (operation.column, operation.key.clone());
            match &operation.value {
                Some(value) => self.rows.insert(key, value.clone()),
                None => self.rows.remove(&key),
            };
        }
        Ok(())
    }
}

fn no_answer() -> StoreError {
    StoreError::Unavailable("no answer".into())
}

impl MemoryStore {
    fn read<T>(&self, read: impl FnOnce(&Contents) -> T) -> Result<T, StoreError> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        let is_away = self.is_away.load(Ordering::Relaxed);
        (!is_away).then(|| read(&self.contents.lock())).ok_or_else(no_answer)
    }

    /// Lets the writes arrive that are still under way, and loses those that are not durable.
    pub(super) fn fail_over(&self) {
        (0..4).for_each(|_| self.pass_time());
    }

    fn pass_time(&self) {
        let mut contents = self.contents.lock();
        let is_due = |after: &mut usize| std::mem::replace(after, after.saturating_sub(1)) == 0;
        if let Some((_, before)) = self.undone.lock().take_if(|(after, _)| is_due(after)) {
            *contents = before;
        }
        for (_, write) in self.late.lock().extract_if(.., |(after, _)| is_due(after)) {
            let _ = contents.apply(&write);
        }
    }
}

impl Store for MemoryStore {
    fn address(&self) -> String {
        "memory".into()
    }

    fn check(&self) -> Result<Server, StoreError> {
        self.read(|_| Server { id: "one".into() })
    }

    fn create(&self) -> Result<(), StoreError> {
        self.read(|_| ())
    }

    fn owner(&self, lane: Lane) -> Result<Option<Owner>, StoreError> {
        self.read(|contents| contents.owners.get(&lane).cloned())
    }

    fn write(&self, lane: Lane, from: Option<&Owner>, to: &Owner, batch: &Batch) -> Result<(), StoreError> {
        if self.is_away.load(Ordering::Relaxed) || !self.fuse.holds() {
            return Err(no_answer());
        }
        self.pass_time();
        let write = Write(lane, from.cloned(), to.clone(), batch.clone());
        let mut contents = self.contents.lock();
        let Some(fate) = self.fates.lock().pop_front() else {
            contents.apply(&write)?;
            *self.undone.lock() = None;
            return self.fuse.holds().then_some(()).ok_or_else(no_answer);
        };
        match fate {
            Fate::Lost => {}
            Fate::Stored => drop(contents.apply(&write)),
            Fate::Late(after) => self.late.lock().push((after, write)),
            Fate::Undone(after) => {
                self.undone.lock().get_or_insert_with(|| (after, contents.clone()));
                let _ = contents.apply(&write);
            }
        }
        Err(no_answer())
    }

    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.read(|contents| contents.rows.get(&(column, key.to_vec())).cloned())
    }

    fn scan(&self, column: Column, from: &[u8], prefix: &[u8], limit: usize) -> Result<Vec<Entry>, StoreError> {
        self.read(|contents| {
            let rows = contents.rows.range((column, from.max(prefix).to_vec())..);
            let mut bytes = 0;
            rows.take_while(|((of, key), _)| *of == column && key.starts_with(prefix))
                .take(limit.min(PAGE_ROWS))
                .take_while(|(_, value)| {
                    bytes += value.len();
                    bytes - value.len() <= PAGE_BYTES
                })
                .map(|((_, key), value)| (key[..].into(), value[..].into()))
                .collect()
        })
    }
}

impl Storage for FusedDisk {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.0.get(column, key)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        self.0.iterate(column, from)
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        self.0.seek(column, from, prefix)
    }

    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        let holds = || {
            self.1
                .holds()
                .then_some(())
                .ok_or_else(|| StorageError::Engine("crash".into()))
        };
        holds()?;
        self.0.write(batch)?;
        holds()
    }
}
