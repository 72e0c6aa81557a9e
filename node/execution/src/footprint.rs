//! The memory that one execution takes, as one count with one limit. Work does not bound it: votes raise work, and not a node's memory.
//!
//! The sizes are numbers of the protocol, not of an allocator. They allow for lists and maps that grow by doubling. Nothing is read from the
//! caches of the block, so the count is the same wherever in a block the transaction stands.

use alloy_eips::eip2930::AccessList;
use revm::JournalEntry;
use revm::context::LocalContextTr;
use revm::context::journal::warm_addresses::WarmAddresses;
use revm::handler::EthFrame;
use revm::interpreter::FrameInput;
use revm::interpreter::interpreter_types::ReturnData;

use crate::host::Host;
use crate::work::Excess;

/// An account or a word that is loaded cold: in the journal, in its state, and in the block's cache.
const ACCOUNT_BYTES: usize = 1_024;
const SLOT_BYTES: usize = 512;
/// Any other entry of the journal, such as a write, and an event beside its data.
const ENTRY_BYTES: usize = 256;
/// The stack of a call frame, which revm keeps for the next frame of that depth.
const STACK_BYTES: usize = 32 << 10;
/// Initialisation code is held as the frame's input, as padded code, and as a table of jump destinations.
const INIT_CODE_COPIES: usize = 3;

/// No instruction with less work adds to the journal or the events, so the interpreter's loop need not count after it.
pub(crate) const HOLDING_WORK: u64 = 100;

#[derive(Clone, Debug, Default)]
pub(crate) struct Footprint {
    /// It never falls, since a revert unloads nothing and shrinks no list.
    held: usize,
    /// The most that the frames' shared memory has been, and the most frames that were open. Neither is given back.
    memory: usize,
    frames: usize,
    /// For each open frame, the return data and initialisation code of it and its callers.
    buffers: Vec<usize>,
    /// How many of the journal's entries and events are counted.
    entries: usize,
    events: usize,
}

impl Footprint {
    /// The count with which the next call of a simulation begins.
    pub(crate) fn carried(&self) -> Self {
        Self {
            held: self.held,
            memory: self.memory,
            frames: self.frames,
            ..Self::default()
        }
    }

    /// Adds bytes that may stay taken until the execution ends.
    pub(crate) const fn hold(&mut self, bytes: usize) {
        self.held = self.held.saturating_add(bytes);
    }

    /// The journal's entries do not show the accounts and words of an access list.
    pub(crate) fn hold_listed(&mut self, list: &AccessList) {
        for account in list.iter() {
            self.hold(ACCOUNT_BYTES + account.storage_keys.len() * SLOT_BYTES);
        }
    }

    /// This frame is the innermost now. Its return data changes only while it waits.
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

    pub(crate) fn bytes(&self) -> usize {
        let buffers = self.buffers.last().copied().unwrap_or_default();
        self.held
            .saturating_add(self.memory + self.frames * STACK_BYTES + buffers)
    }
}

/// Brings the count up to date, and returns whether it is within the limit. If not, the transaction fails as a whole.
///
/// It must run before and after each revert, which takes entries out of the journal.
#[inline(never)]
pub(crate) fn settle(host: &mut Host<'_>) -> bool {
    let count = &mut host.chain.footprint;
    let journal = &host.journaled_state.inner;
    for entry in journal.journal.get(count.entries..).unwrap_or_default() {
        count.hold(entry_bytes(entry, &journal.warm_addresses));
    }
    for event in journal.logs.get(count.events..).unwrap_or_default() {
        count.hold(ENTRY_BYTES + event.data.data.len());
    }
    (count.entries, count.events) = (journal.journal.len(), journal.logs.len());
    count.memory = count.memory.max(host.local.shared_memory_buffer().borrow().len());
    let fits = count.bytes() <= host.chain.memory_bytes_max;
    if !fits {
        host.chain.meter.exceed(Excess::Memory);
    }
    fits
}

/// revm makes two kinds of entries or not, depending on what earlier transactions left in the journal. Counting them would fork a group.
fn entry_bytes(entry: &JournalEntry, warm: &WarmAddresses) -> usize {
    match entry {
        // An address that is warm from the start has this entry only if the block had loaded it before.
        JournalEntry::AccountWarmed { address } if warm.is_warm(address) => 0,
        JournalEntry::AccountWarmed { .. } => ACCOUNT_BYTES,
        JournalEntry::StorageWarmed { .. } => SLOT_BYTES,
        // Only the first transaction of a block that touches an account has this entry.
        JournalEntry::AccountTouched { .. } => 0,
        _ => ENTRY_BYTES,
    }
}
