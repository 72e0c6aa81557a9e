//! One instance of a node: the real core with a minimal shell.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use alloy_primitives::Bytes;
use althing_consensus::{Consensus, PersistId, Timer, To};
use althing_crypto::HashFn;

use crate::byzantine::Liar;
use crate::disk::{Ledger, StoredBlock, VoteLog};
use crate::plan::LostFiles;
use crate::pool::Pool;

#[derive(Debug)]
pub(crate) struct Node {
    /// Which identity it runs under. Twins share one.
    pub(crate) identity: usize,
    pub(crate) up: bool,
    /// Incremented when the core is reset, which invalidates the events queued for it.
    pub(crate) life: u32,
    pub(crate) core: Box<dyn Consensus>,
    /// Its Byzantine behaviour, if any.
    pub(crate) liar: Option<Box<dyn Liar>>,
    /// Exempt from the invariants: liars and twins.
    pub(crate) faulty: bool,
    pub(crate) log: VoteLog,
    pub(crate) ledger: Ledger,
    pub(crate) pool: Pool,
    /// Which setting of each timer is the current one.
    pub(crate) timers: BTreeMap<Timer, u64>,
    /// The last setting of the round timer, and its deadline.
    pub(crate) round_end: (u64, u64),
    /// The newest record on the disk.
    pub(crate) saved: Option<PersistId>,
    /// Messages waiting for a record.
    pub(crate) withheld: Vec<(PersistId, To, Bytes)>,
    /// Instances it is connected to.
    pub(crate) connected: BTreeSet<usize>,
    /// How often the process was started.
    pub(crate) process: u32,
    /// Whether it has signed anything in this group, according to its log.
    pub(crate) voted: bool,
    /// Blocks decided and not yet written.
    pub(crate) decided: VecDeque<StoredBlock>,
    /// Whether it has lost its log.
    pub(crate) lost: bool,
    /// Whether it has yet to vote since it started with a new log, or lost its ledger.
    pub(crate) is_rejoining: bool,
    /// Whether its next crash loses the vote log.
    pub(crate) forgetful: bool,
}

impl Node {
    /// An instance that has not been started.
    pub(crate) fn new(identity: usize, core: Box<dyn Consensus>, hash: HashFn) -> Self {
        Self {
            identity,
            up: false,
            life: 0,
            core,
            liar: None,
            faulty: false,
            log: VoteLog::default(),
            ledger: Ledger::new(hash),
            pool: Pool::default(),
            timers: BTreeMap::new(),
            round_end: (0, 0),
            saved: None,
            withheld: Vec::new(),
            connected: BTreeSet::new(),
            process: 0,
            voted: false,
            decided: VecDeque::new(),
            lost: false,
            is_rejoining: false,
            forgetful: false,
        }
    }

    /// Clears all in-memory state, as a crash does.
    pub(crate) fn forget_memory(&mut self) {
        self.up = false;
        self.life += 1;
        self.pool = Pool::default();
        self.timers.clear();
        self.saved = None;
        self.withheld.clear();
        self.connected.clear();
        self.process += 1;
        self.decided.clear();
    }

    /// Empties these files of a node that is down.
    pub(crate) fn lose(&mut self, files: LostFiles) {
        if files != LostFiles::Ledger {
            self.forgetful = false;
            self.lost = true;
            self.log.lose();
        }
        if files != LostFiles::VoteLog {
            self.is_rejoining = true;
            self.ledger.lose();
        }
    }

    /// Returns the withheld messages whose records are now durable.
    pub(crate) fn release(&mut self, saved: PersistId) -> Vec<(To, Bytes)> {
        self.saved = Some(self.saved.map_or(saved, |before| before.max(saved)));
        let free = |held: &mut (PersistId, To, Bytes)| Some(held.0) <= self.saved;
        self.withheld
            .extract_if(.., free)
            .map(|(_, to, bytes)| (to, bytes))
            .collect()
    }
}
