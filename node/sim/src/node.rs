//! One instance of a node: the real core with a minimal shell.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use alloy_primitives::{B256, Bytes};
use althing_consensus::{Consensus, PersistId, Timer, To, Witnesses, WorkReason};
use althing_crypto::HashFn;

use crate::byzantine::Liar;
use crate::disk::{Ledger, StoredBlock, VoteLog};

/// The number of transactions that are reported to the core as waiting.
const WAITING: usize = 3;
/// Transactions from this number on appear executable to one node, but no leader includes them.
pub(crate) const PHANTOMS_FROM: u64 = 1 << 40;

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
    /// Received transactions that are not in its ledger.
    pub(crate) pool: BTreeSet<u64>,
    waiting: BTreeSet<u64>,
    /// Which setting of each timer is the current one.
    pub(crate) timers: BTreeMap<Timer, u64>,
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
    /// Whether its abstention height is undetermined.
    pub(crate) open: bool,
    pub(crate) witnesses: Witnesses,
    /// Blocks decided and not yet written.
    pub(crate) decided: VecDeque<StoredBlock>,
    /// Whether it has lost its log.
    pub(crate) lost: bool,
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
            pool: BTreeSet::new(),
            waiting: BTreeSet::new(),
            timers: BTreeMap::new(),
            saved: None,
            withheld: Vec::new(),
            connected: BTreeSet::new(),
            process: 0,
            voted: false,
            open: false,
            witnesses: Witnesses::default(),
            decided: VecDeque::new(),
            lost: false,
            forgetful: false,
        }
    }

    /// Clears all in-memory state, as a crash does.
    pub(crate) fn forget_memory(&mut self) {
        self.up = false;
        self.life += 1;
        self.pool.clear();
        self.waiting.clear();
        self.timers.clear();
        self.saved = None;
        self.withheld.clear();
        self.connected.clear();
        self.process += 1;
        self.witnesses = Witnesses::default();
        self.decided.clear();
    }

    /// A restarted core needs all work reasons again.
    pub(crate) fn forget_reasons(&mut self) {
        self.waiting.clear();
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

    /// The pooled transactions that a leader puts into a block.
    pub(crate) fn executable(&self) -> Vec<u64> {
        self.pool
            .iter()
            .copied()
            .filter(|transaction| *transaction < PHANTOMS_FROM)
            .take(3)
            .collect()
    }

    /// Removes included transactions from the pool, and returns the work reasons to report to the core.
    pub(crate) fn reasons(&mut self, hash: HashFn) -> Vec<(WorkReason, bool)> {
        let Self { ledger, pool, .. } = self;
        pool.retain(|transaction| !ledger.includes(*transaction));
        let name = |transaction: u64| -> B256 { hash(&transaction.to_be_bytes()) };
        let mut reasons = vec![
            (WorkReason::Pool, !self.pool.is_empty()),
            (WorkReason::Full, self.executable().len() >= 3),
        ];
        let waiting: BTreeSet<u64> = self.pool.iter().copied().take(WAITING).collect();
        reasons.extend(
            self.waiting
                .difference(&waiting)
                .map(|gone| (WorkReason::Waiting(name(*gone)), false)),
        );
        reasons.extend(
            waiting
                .difference(&self.waiting)
                .map(|new| (WorkReason::Waiting(name(*new)), true)),
        );
        self.waiting = waiting;
        reasons
    }
}
