//! A node's disk with its settings, the process on it, and a chain that is the same on every run.
//!
//! This crate cannot execute blocks. In place of the joiner, a machine commits the same chain again, up to the store's head.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use althing_ledger::storage::{Column, InMemory, Lane, Storage};
use althing_ledger::store::{
    Claimed, Maintenance, Meter, Monitor, OpenedCopy, Opening, Votes, inherit_claim, refuse_copy,
};
use althing_ledger::vote_log::Record;
use althing_ledger::{Engines, Ledger, OpenError, OpenOptions, ProvenSealers, Staging, VoteLog};
use althing_types::config::{GroupConfig, StorageEngine, StoreConfig};
use althing_types::genesis::StateKind;
use althing_types::query::{LogFilter, LogQuery, TransactionQuery};
use althing_types::store::StoreState;
use althing_types::{B256, Bytes, ChangeSet, Genesis, Log, NodeId, SealerSet, StateReader, U256};
use parking_lot::Mutex;

use super::faults::{FusedDisk, MemoryStore, Rows};
use super::support::{
    Content, account, address, assemble, contract, genesis, genesis_changes, node, receipt, suite, transaction,
};
use crate::suite::snapshots::{chunks, old_blocks};

/// The state after block 20 is hashed into the root of block 24.
const INTERVAL: u64 = 20;

static CLOCK: AtomicU64 = AtomicU64::new(1_000);

pub(super) type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setting {
    RocksDb,
    Store,
    /// RocksDB with the connection still set.
    Leaving,
}

pub(super) struct Machine {
    pub(super) store: Arc<MemoryStore>,
    pub(super) disk: Mutex<Arc<dyn Storage>>,
    /// A finished ledger that replaces the disk at the next start.
    joined: Mutex<Option<Arc<dyn Storage>>>,
    pub(super) setting: Setting,
    pub(super) config: StoreConfig,
    pub(super) genesis: Genesis,
    pub(super) node: NodeId,
    folder: tempfile::TempDir,
}

pub(super) struct Process {
    pub(super) ledger: Ledger,
    pub(super) votes: Votes,
    pub(super) records: Vec<Record>,
    pub(super) maintenance: Option<Maintenance>,
    pub(super) monitor: Arc<Monitor>,
}

#[derive(Debug)]
struct Unmetered;

impl Meter for Unmetered {
    fn wrote(&self, _: Lane, _: f64) {}

    fn failed(&self) {}
}

fn empty_disk(store: &MemoryStore) -> Arc<dyn Storage> {
    Arc::new(FusedDisk(InMemory::new(), Arc::clone(&store.fuse)))
}

impl Machine {
    pub(super) fn new(store: &Arc<MemoryStore>, state: StateKind) -> Self {
        Self {
            store: Arc::clone(store),
            disk: empty_disk(store).into(),
            joined: None.into(),
            setting: Setting::Store,
            config: StoreConfig {
                local_blocks: 3,
                ..StoreConfig::default()
            },
            genesis: Genesis {
                snapshot_interval: INTERVAL,
                ..genesis(state)
            },
            node: node(1),
            folder: tempfile::tempdir().unwrap(),
        }
    }

    /// One whose new store holds this many blocks, and a vote for the next.
    pub(super) fn stored(height: u64) -> Self {
        Self::new(&Arc::default(), StateKind::Storage).at(Setting::Store, height)
    }

    /// Runs under a setting until it has this many blocks, and a vote for the next.
    pub(super) fn at(mut self, setting: Setting, height: u64) -> Self {
        self.setting = setting;
        let process = self.start().unwrap();
        process.advance(height).unwrap();
        process.vote().unwrap();
        process.settle().unwrap();
        self
    }

    /// An empty disk for the same node.
    pub(super) fn successor(&self) -> Self {
        Self::new(&self.store, self.genesis.state)
    }

    pub(super) fn disk(&self) -> Arc<dyn Storage> {
        Arc::clone(&self.disk.lock())
    }

    pub(super) fn votes_file(&self) -> PathBuf {
        self.folder.path().join("votes.log")
    }

    pub(super) fn monitor(&self) -> Arc<Monitor> {
        Arc::new(Monitor::new("memory", Box::new(Unmetered), None))
    }

    pub(super) fn open_copy(&self, monitor: &Arc<Monitor>) -> Outcome<Option<OpenedCopy>> {
        self.place_joined()?;
        if self.setting == Setting::RocksDb {
            refuse_copy(&*self.disk(), self.folder.path())?;
            return Ok(None);
        }
        let config = GroupConfig {
            storage: if self.setting == Setting::Leaving {
                StorageEngine::RocksDb
            } else {
                StorageEngine::PostgreSql
            },
            store: StoreConfig {
                connection: "store".to_owned(),
                ..self.config.clone()
            },
            ..GroupConfig::default()
        };
        let opening = Opening {
            local: self.disk(),
            folder: self.folder.path(),
            votes_file: &self.votes_file(),
            engines: &Engines::default(),
            connect: &|| Ok(self.store.clone()),
            config: &config,
            genesis: &self.genesis,
            node: self.node,
            suite: suite(),
            monitor: Arc::clone(monitor),
            patience: Duration::ZERO,
            unix_ms: CLOCK.fetch_add(1_000, Ordering::Relaxed),
        };
        let Some(claimed) = opening.claim()? else {
            return Ok(None);
        };
        if opening.is_leaving() {
            self.leave(claimed)?;
            return self.open_copy(monitor);
        }
        if claimed.is_disk_behind() {
            let last = claimed.stored()?.unwrap().head().height;
            claimed.adopt(&self.build(claimed.disk(), last)?)?;
        }
        Ok(Some(claimed.run()))
    }

    fn leave(&self, claimed: Claimed<'_>) -> Outcome {
        let target = empty_disk(&self.store);
        self.build(Arc::clone(&target), claimed.stored()?.map_or(0, |it| it.head().height))?;
        claimed.release(&*target)?;
        *self.joined.lock() = Some(target);
        Ok(())
    }

    fn place_joined(&self) -> Outcome {
        let mut joined = self.joined.lock();
        if let Some(new) = &*joined {
            inherit_claim(&*self.disk(), &**new)?;
            *self.disk.lock() = Arc::clone(new);
        }
        *joined = None;
        Ok(())
    }

    /// Commits the chain on `target` up to block `last`.
    pub(super) fn build(&self, target: Arc<dyn Storage>, last: u64) -> Outcome<Ledger> {
        let ledger = self.ledger_over(target)?;
        ledger.set_account_index(true);
        (ledger.head().height..last).try_for_each(|_| commit_next(&ledger))?;
        Ok(ledger)
    }

    /// Prepares a ledger from the first snapshot, with the blocks from `first` on, for the next start.
    pub(super) fn with_snapshot(self, first: u64) -> Self {
        let commitment_height = INTERVAL + self.genesis.snapshots().delay();
        let peer = self.build(Arc::new(InMemory::new()), commitment_height).unwrap();
        let target = empty_disk(&self.store);
        let staging = Staging::new(peer.clone(), Arc::clone(&target), INTERVAL);
        staging.put_chunks(&chunks(&peer, INTERVAL)).unwrap();
        let (hashes, values): (Vec<_>, Vec<_>) = peer.values_from(INTERVAL).map(Result::unwrap).unzip();
        staging.put_values(&hashes, &values).unwrap();
        staging.put_blocks(old_blocks(&peer, first, INTERVAL)).unwrap();
        assert!(!staging.needs_trie() || staging.build_trie(&InMemory::new(), &AtomicBool::new(false)).unwrap());
        let change = ProvenSealers {
            first: 8,
            sealers: peer.sealers(8).unwrap().unwrap(),
            proof: Vec::new(),
        };
        let commitment = peer
            .header(commitment_height)
            .unwrap()
            .unwrap()
            .section
            .snapshot
            .unwrap();
        staging.finish(commitment.state, &[change], first).unwrap();
        *self.joined.lock() = Some(target);
        self
    }

    pub(super) fn ledger_over(&self, storage: Arc<dyn Storage>) -> Result<Ledger, OpenError> {
        let options = OpenOptions {
            topic_salt: Some([7; 16]),
            ..OpenOptions::default()
        };
        let folder = self.folder.path();
        let changes = genesis_changes();
        Ledger::open_storage(storage, folder, &self.genesis, &changes, self.node, suite(), options).map(|it| it.ledger)
    }

    pub(super) fn start(&self) -> Outcome<Process> {
        let monitor = self.monitor();
        let (storage, votes, records, maintenance) = match self.open_copy(&monitor)? {
            Some(copy) => (copy.storage, copy.votes, copy.records, Some(copy.maintenance)),
            None => {
                let opened = VoteLog::open(&self.votes_file())?;
                (self.disk(), opened.log.into(), opened.records, None)
            }
        };
        let ledger = self.ledger_over(storage)?;
        ledger.set_account_index(true);
        let maintenance = maintenance.map(|it| it.of(&ledger));
        Ok(Process {
            ledger,
            votes,
            records,
            maintenance,
            monitor,
        })
    }

    /// Requires that the start fails with these words.
    #[track_caller]
    pub(super) fn refuses(&self, words: &str) {
        let error = self.start().err().expect("it must not start").to_string();
        assert!(error.contains(words), "no {words:?} in: {error}");
    }

    pub(super) fn disk_rows(&self) -> Rows {
        let disk = self.disk();
        let of_column = |column| {
            let entries = disk.iterate(column, &[]).map(Result::unwrap);
            entries.map(move |(key, value)| ((column, key.into_vec()), value.into_vec()))
        };
        Column::ALL.into_iter().flat_map(of_column).collect()
    }

    pub(super) fn store_rows(&self) -> Rows {
        self.store.contents.lock().rows.clone()
    }
}

/// The rows that every holder of a chain has. The state's hash is stored with whichever block finds it finished.
pub(super) fn of_chain(mut rows: Rows) -> Rows {
    rows.retain(|(column, key), _| match column {
        Column::Changes | Column::Votes | Column::References | Column::Obsolete => false,
        Column::Meta => !key.starts_with(b"own/") && key != b"state-hash",
        _ => true,
    });
    rows
}

/// A machine without a store, to compare with.
pub(super) fn reference(state: StateKind, height: u64) -> Machine {
    Machine::new(&Arc::default(), state).at(Setting::RocksDb, height)
}

pub(super) fn vote(height: u64) -> Record {
    let payload = format!("vote for {height}").into_bytes();
    Record { height, payload }
}

/// Makes, changes and deletes accounts and slots, stores a value and emits a log. Block 7 changes the sealers.
fn content(height: u64) -> Content {
    let mut changes = ChangeSet::default();
    changes
        .accounts
        .insert(address(1000 + height), Some(account(1, height)));
    changes.accounts.insert(address(1000 + height / 2), None);
    for (slot, value) in [(7, height), (100 + height % 3, height % 2), (1000 + height, 1)] {
        changes
            .storage
            .insert((contract(), U256::from(slot)), U256::from(value));
    }
    let value = Bytes::from(height.to_be_bytes());
    changes.code.insert(alloy_primitives::keccak256(&value), value);
    let log = Log::new_unchecked(contract(), vec![B256::with_last_byte(height as u8 % 4)], Bytes::new());
    let numbers = height * 2..height * 2 + height % 3;
    Content {
        changes,
        transactions: numbers
            .map(|it| (transaction(it), receipt(vec![log.clone()])))
            .collect(),
        next_sealers: (height == 7).then(|| SealerSet::new((1..=5).map(node).collect())),
    }
}

fn commit_next(ledger: &Ledger) -> Outcome {
    let head = ledger.head();
    let content = content(head.height + 1);
    let prepared = ledger.tip().prepare(1, &content.changes)?;
    ledger.commit(assemble(ledger, &head, prepared, content))?;
    Ok(())
}

impl Process {
    pub(super) fn height(&self) -> u64 {
        self.ledger.head().height
    }

    pub(super) fn state(&self) -> StoreState {
        self.monitor.status().state
    }

    /// Votes for the next block.
    pub(super) fn vote(&self) -> Outcome {
        let vote = vote(self.height() + 1);
        self.votes.append(vote.height, &vote.payload)?;
        Ok(self.votes.sync()?)
    }

    pub(super) fn commit(&self) -> Outcome {
        commit_next(&self.ledger)?;
        Ok(self.votes.reset_below(self.height() + 1)?)
    }

    pub(super) fn advance(&self, height: u64) -> Outcome {
        (self.height()..height).try_for_each(|_| self.commit())
    }

    /// Returns whether more is due.
    pub(super) fn work(&self) -> Outcome<bool> {
        Ok(self.maintenance.as_ref().map_or(Ok(false), Maintenance::work)?)
    }

    pub(super) fn settle(&self) -> Outcome {
        for _ in 0..1_000 {
            if !self.work()? {
                return Ok(());
            }
        }
        panic!("the maintenance's work has no end");
    }

    pub(super) fn probe(&mut self) {
        self.maintenance.as_mut().unwrap().probe();
    }

    /// All that clients can read, as text.
    pub(super) fn answers(&self) -> Vec<String> {
        let ledger = &self.ledger;
        let mut answers = Vec::new();
        for height in 0..=self.height() {
            let block = ledger.block(height).unwrap().unwrap();
            let state = ledger.state_at(height.max(ledger.oldest().state)).unwrap();
            let places = block
                .block
                .transactions
                .iter()
                .map(|it| ledger.transaction_position(&it.hash()));
            let results = (
                ledger.receipts(height),
                ledger.certificate(height),
                ledger.sealers(height),
            );
            let found = (ledger.height_of(&block.hash), places.collect::<Vec<_>>(), block.hash);
            let values = (
                state.storage(&contract(), &U256::from(7)),
                state.account(&address(1003)),
            );
            answers.push(format!("{results:?} {found:?} {values:?}"));
        }
        let logs = LogQuery {
            from: 0,
            to: u64::MAX,
            filter: LogFilter::default(),
            bytes_max: usize::MAX,
            work: u64::MAX,
        };
        let listed = TransactionQuery {
            account: Some(address(1)),
            before: (u64::MAX, 0),
            limit: usize::MAX,
            work: u64::MAX,
        };
        answers.push(format!("{:?}", ledger.logs(&logs, || false).unwrap()));
        let listed = ledger.transactions(&listed, || false).unwrap();
        let positions: Vec<_> = listed.entries.iter().map(|it| it.position).collect();
        answers.push(format!("{positions:?} {:?}", listed.indexed_from));
        answers
    }
}
