//! Accounts for the memory of one transaction or call, and enforces the limits on it and on the size of events. The
//! work limit is not enough, because a vote can raise it without giving nodes more memory.
//!
//! The sizes are protocol constants that allow for collections that grow by doubling; they are not measured. The count
//! ignores the block's caches, so it does not depend on a transaction's position in the block.

use alloy_eips::eip2930::AccessList;
use althing_types::json_size;
use revm::JournalEntry;
use revm::context::LocalContextTr;
use revm::handler::EthFrame;
use revm::interpreter::FrameInput;
use revm::interpreter::interpreter_types::ReturnData;

use crate::host::Host;
use crate::work::Excess;

/// The memory counted for a transaction's first access to an account, in bytes. It covers the journal entry, the
/// journal's state and the block's cache, as `SLOT_BYTES` does for a slot.
const ACCOUNT_BYTES: usize = 1_024;
const SLOT_BYTES: usize = 512;
/// The memory counted for an ordinary journal entry such as a write, and for a log excluding its data, in bytes.
const ENTRY_BYTES: usize = 256;
/// The memory counted for a call frame's stack, in bytes. revm keeps each stack for the next frame at that depth.
const STACK_BYTES: usize = 32 << 10;
/// The number of times that initialisation code counts towards memory: as the frame's input, as padded code, and as a
/// table of jump destinations.
const INIT_CODE_COPIES: usize = 3;

/// The minimum work (metered execution time) of an instruction that adds an EVM journal entry or a log. A cheaper
/// instruction cannot have added either, so the interpreter skips the memory accounting after it.
pub(crate) const HOLDING_WORK: u64 = 100;

/// The memory accounted to one transaction, call or simulation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Footprint {
    /// The bytes that stay allocated until the execution ends. This never decreases, because a revert frees no memory.
    held: usize,
    /// The peak size of the EVM memory that all call frames share, in bytes. `frames` is the peak call depth. Neither
    /// allocation is released.
    memory: usize,
    frames: usize,
    /// For each open call frame, the bytes of return data and initialisation code held by that frame and its callers.
    buffers: Vec<usize>,
    /// The number of journal entries that have been accounted for. `events` is the corresponding number of logs.
    entries: usize,
    events: usize,
    /// The size in JSON of all logs that the transaction has emitted, including those that were reverted.
    pub(crate) event_bytes: usize,
    /// The most bytes that were accounted for at any time.
    pub(crate) peak_bytes: usize,
}

impl Footprint {
    /// Returns the memory use that carries over to the next call of a simulation.
    pub(crate) fn carried(&self) -> Self {
        Self {
            held: self.held,
            memory: self.memory,
            frames: self.frames,
            ..Self::default()
        }
    }

    /// Accounts for `bytes` of memory that may stay allocated until the execution ends.
    pub(crate) const fn hold(&mut self, bytes: usize) {
        self.held = self.held.saturating_add(bytes);
    }

    /// Counts the accounts and slots of an access list towards the transaction's memory limit. Others are counted
    /// through their EVM journal entries, but these produce none.
    pub(crate) fn hold_listed(&mut self, list: &AccessList) {
        for account in list.iter() {
            self.hold(ACCOUNT_BYTES + account.storage_keys.len() * SLOT_BYTES);
        }
    }

    /// Accounts for the stack and buffers of `frame` as it starts or resumes. Its return data changes only while it is
    /// suspended.
    pub(crate) fn enter(&mut self, frame: &EthFrame) {
        let init_code = match &frame.input {
            FrameInput::Create(creation) => creation.init_code().len(),
            _ => 0,
        };
        self.buffers.truncate(frame.depth);
        let callers = self.buffers.last().copied().unwrap_or_default();
        let returned = frame.interpreter.return_data.buffer().len();
        self.buffers.push(callers + returned + init_code * INIT_CODE_COPIES);
        self.frames = self.frames.max(self.buffers.len());
    }

    /// Returns the entries of the journal that [`settle`] has not seen yet.
    pub(crate) fn unsettled<'j>(&self, journal: &'j [JournalEntry]) -> &'j [JournalEntry] {
        journal.get(self.entries..).unwrap_or_default()
    }

    fn bytes(&self) -> usize {
        let buffers = self.buffers.last().copied().unwrap_or_default();
        self.held
            .saturating_add(self.memory + self.frames * STACK_BYTES + buffers)
    }
}

/// Updates the transaction's counts of memory and event bytes, and returns whether they are within their limits. If
/// they are not, the whole transaction fails.
///
/// This must be called before and after each revert, because a revert removes journal entries.
#[inline(never)]
pub(crate) fn settle(host: &mut Host<'_>) -> bool {
    let count = &mut host.chain.footprint;
    let journal = &host.journaled_state.inner;
    for entry in count.unsettled(&journal.journal) {
        count.hold(entry_bytes(entry));
    }
    for event in journal.logs.get(count.events..).unwrap_or_default() {
        count.hold(ENTRY_BYTES + event.data.data.len());
        count.event_bytes += json_size::event(event);
    }
    count.entries = journal.journal.len();
    count.events = journal.logs.len();
    count.memory = count.memory.max(host.local.shared_memory_buffer().borrow().len());
    count.peak_bytes = count.peak_bytes.max(count.bytes());
    let limits = &host.chain.limits;
    let excess = if count.peak_bytes > limits.memory_bytes {
        Excess::Memory(limits.memory_bytes)
    } else if count.event_bytes > limits.event_bytes {
        Excess::Events(limits.event_bytes)
    } else {
        return true;
    };
    host.chain.meter.exceed(excess);
    false
}

/// Returns the memory counted for a journal entry.
const fn entry_bytes(entry: &JournalEntry) -> usize {
    match entry {
        JournalEntry::AccountWarmed { .. } => ACCOUNT_BYTES,
        JournalEntry::StorageWarmed { .. } => SLOT_BYTES,
        _ => ENTRY_BYTES,
    }
}
