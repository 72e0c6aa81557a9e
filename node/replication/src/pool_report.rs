//! Translates the state of the pool into the work reasons of the consensus.

use althing_consensus::{Input, WorkReason};
use althing_types::B256;

/// The number of pending transactions that are reported to the consensus.
pub const WAITING_REPORTED: usize = 4;
/// The interval between reports without an event: the end of a client's throttling causes none, nor does a transaction that a leader drops.
const REPEAT_MS: u64 = 500;

#[derive(Clone, Debug)]
pub struct PoolState {
    /// The first [`WAITING_REPORTED`] items that a leader would take.
    pub first: Vec<B256>,
    /// The number of executable transactions, including those of throttled clients.
    pub executable: usize,
    /// The most transactions of a block.
    pub block_limit: usize,
}

#[derive(Debug, Default)]
pub struct PoolReport {
    is_released: bool,
    reported: Vec<B256>,
    full: bool,
    has_work: bool,
    reported_ms: u64,
    /// Transactions of the last block that was written.
    last_block_len: usize,
}

impl PoolReport {
    /// Nothing is reported before this call, which answers [`crate::sync::SyncOutput::MayBegin`].
    pub const fn release(&mut self) {
        self.is_released = true;
    }

    /// Whether the consensus may get work of any kind, such as a heartbeat.
    pub const fn is_released(&self) -> bool {
        self.is_released
    }

    /// A restarted consensus needs all reasons again.
    pub fn restart(&mut self) {
        self.reported.clear();
        self.full = false;
    }

    pub const fn written(&mut self, transactions: usize) {
        self.last_block_len = transactions;
    }

    /// Whether a host that is awake should report again.
    pub const fn is_due(&self, now_ms: u64) -> bool {
        now_ms >= self.reported_ms + REPEAT_MS
    }

    /// When the host has to wake up for that; never in an idle group.
    pub fn wake_ms(&self) -> Option<u64> {
        self.has_work.then_some(self.reported_ms + REPEAT_MS)
    }

    /// The inputs for the consensus, in order.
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
        // Five transactions can be charged all work of a block in no time. A pool full of those must not make blocks without pause.
        let full = pool.executable >= pool.block_limit && self.last_block_len >= pool.block_limit / 2;
        if std::mem::replace(&mut self.full, full) != full {
            inputs.push(work(WorkReason::Full, full));
        }
        self.has_work = pool.executable > 0 || !pool.first.is_empty();
        inputs.push(work(WorkReason::Pool, self.has_work));
        (self.reported, self.reported_ms) = (pool.first, now_ms);
        inputs
    }
}
