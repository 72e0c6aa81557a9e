//! Counts the work of reads that may reach the disk. Whether they do depends on each node's caches, so the rule uses
//! only what all nodes agree on: an account or slot that does not exist is ruled out by a Bloom filter, and consecutive
//! slots are stored together.

use alloy_primitives::map::HashSet;
use althing_types::{Address, U256};
use revm::JournalEntry;

use crate::host::Host;
use crate::prices::{DISK_READ_WORK, SLOTS_OF_DISK_READ};

/// The runs of consecutive slots whose reading a transaction has paid for.
#[derive(Default)]
pub(crate) struct DiskReads(HashSet<(Address, U256)>);

impl DiskReads {
    /// Returns the additional work of a transaction's first read of a slot that has this value.
    pub(crate) fn work_of_slot(&mut self, contract: Address, slot: U256, value: U256) -> u64 {
        let is_first = !value.is_zero() && self.0.insert((contract, slot / U256::from(SLOTS_OF_DISK_READ)));
        u64::from(is_first) * DISK_READ_WORK
    }
}

/// Counts the additional work of the accounts and slots that the last instruction has read first, and returns whether
/// the transaction may continue. [`crate::footprint::settle`] must follow, so that they are counted only once.
pub(crate) fn count(host: &mut Host<'_>) -> bool {
    let journal = &host.journaled_state.inner;
    let mut work = 0;
    for entry in host.chain.footprint.unsettled(&journal.journal) {
        work += match entry {
            JournalEntry::AccountWarmed { address } => {
                let exists = journal.state.get(address).is_some_and(|it| !it.info.is_empty());
                u64::from(exists) * DISK_READ_WORK
            }
            JournalEntry::StorageWarmed { address, key } => {
                let word = journal.state.get(address).and_then(|it| it.storage.get(key));
                let value = word.map(|it| it.original_value).unwrap_or_default();
                host.chain.disk_reads.work_of_slot(*address, *key, value)
            }
            _ => 0,
        };
    }
    host.chain.meter.count(work)
}
