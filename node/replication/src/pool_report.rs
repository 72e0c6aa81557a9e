//! Translates the state of the transaction pool into `Input::Work` events, which tell the consensus that a block is
//! needed.

use althing_consensus::{Input, WorkReason};
use althing_types::B256;

/// The number of pending transactions that are reported to the consensus.
pub const WAITING_REPORTED: usize = 4;
/// The interval at which the pool's state is reported to the consensus even without an event. No event occurs when a
/// client's throttling ends, or when a leader drops a transaction.
const REPEAT_MS: u64 = 500;

/// A summary of the transaction pool, from which the consensus learns whether a block is needed.
#[derive(Clone, Debug)]
pub struct PoolState {
    /// The hashes of the first [`WAITING_REPORTED`] transactions that a leader would take from the pool.
    pub first: Vec<B256>,
    /// The number of executable transactions, including those of throttled clients.
    pub executable: usize,
    /// The maximum number of transactions in a block.
    pub block_limit: usize,
}

/// Remembers what the consensus was last told about the transaction pool, and reports the changes.
#[derive(Debug, Default)]
pub struct PoolReport {
    is_released: bool,
    reported: Vec<B256>,
    full: bool,
    has_work: bool,
    reported_ms: u64,
    /// The number of transactions in the last block that was written.
    last_block_len: usize,
}

impl PoolReport {
    /// Enables reports to the consensus, and thereby block production. The host calls it on
    /// [`crate::sync::SyncOutput::MayBegin`].
    pub const fn release(&mut self) {
        self.is_released = true;
    }

    /// Returns whether the consensus may be given any reason to produce a block yet, including an idle group's periodic
    /// empty block.
    pub const fn is_released(&self) -> bool {
        self.is_released
    }

    /// Forgets what was reported, so that a restarted consensus gets the pool's full state with the next report.
    pub fn restart(&mut self) {
        self.reported.clear();
        self.full = false;
    }

    /// Records the number of transactions in the block that was just written.
    pub const fn written(&mut self, transactions: usize) {
        self.last_block_len = transactions;
    }

    /// Returns whether the periodic report of the pool's state is due.
    pub const fn is_due(&self, now_ms: u64) -> bool {
        now_ms >= self.reported_ms + REPEAT_MS
    }

    /// Returns when the host must wake up for the next periodic report, or `None` if no transaction is pending.
    pub fn wake_ms(&self) -> Option<u64> {
        self.has_work.then_some(self.reported_ms + REPEAT_MS)
    }

    /// Returns the inputs that bring the consensus up to date with `pool`, in the order in which to apply them. Returns
    /// none before `release` is called.
    pub fn report(&mut self, pool: PoolState, now_ms: u64) -> Vec<Input> {
        if !self.is_released {
            self.reported_ms = now_ms;
            return Vec::new();
        }
        let work = |reason, on| Input::Work { reason, on };
        let gone = self.reported.iter().filter(|hash| !pool.first.contains(hash));
        let new = pool.first.iter().filter(|hash| !self.reported.contains(hash));
        let mut inputs: Vec<Input> = gone.map(|hash| work(WorkReason::Waiting(*hash), false)).collect();
        inputs.extend(new.map(|hash| work(WorkReason::Waiting(*hash), true)));
        // As few as five quick transactions can be charged a block's whole work limit. A pool full of those must not
        // lift the minimum block interval, so the last block must also have been half full.
        let full = pool.executable >= pool.block_limit && self.last_block_len >= pool.block_limit / 2;
        if std::mem::replace(&mut self.full, full) != full {
            inputs.push(work(WorkReason::Full, full));
        }
        self.has_work = pool.executable > 0 || !pool.first.is_empty();
        inputs.push(work(WorkReason::Pool, self.has_work));
        self.reported = pool.first;
        self.reported_ms = now_ms;
        inputs
    }
}
