//! Lowers each of the [`ResourceLimits`] below what was used.

use althing_execution::{ResourceLimits, Usage};

/// A limit that execution enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resource {
    Work,
    Memory,
    Events,
    Code,
    BlockWork,
    BlockCode,
    BlockJson,
}

impl Resource {
    /// The limits that fail a transaction which exceeds them.
    pub(crate) const OF_TRANSACTION: [Self; 4] = [Self::Work, Self::Memory, Self::Events, Self::Code];
    /// The limits that keep a transaction out of a block.
    pub(crate) const OF_BLOCK: [Self; 3] = [Self::BlockWork, Self::BlockCode, Self::BlockJson];

    /// Returns how much of this resource one transaction has used.
    pub(crate) const fn used(self, usage: &Usage) -> u64 {
        match self {
            Self::Work | Self::BlockWork => usage.work,
            Self::Memory => usage.memory_bytes as u64,
            Self::Events => usage.event_bytes as u64,
            Self::Code | Self::BlockCode => usage.code_bytes,
            Self::BlockJson => usage.json_bytes as u64,
        }
    }

    /// Returns the limit on this resource.
    pub(crate) const fn limit(self, limits: &ResourceLimits) -> u64 {
        // This pattern fails to compile when a limit is added, which then needs a variant and a place in a list above.
        let ResourceLimits {
            transaction_work,
            call_work: _,
            block_work,
            memory_bytes,
            event_bytes,
            transaction_code_bytes,
            block_code_bytes,
            block_json_bytes,
        } = *limits;
        match self {
            Self::Work => transaction_work,
            Self::Memory => memory_bytes as u64,
            Self::Events => event_bytes as u64,
            Self::Code => transaction_code_bytes,
            Self::BlockWork => block_work,
            Self::BlockCode => block_code_bytes,
            Self::BlockJson => block_json_bytes as u64,
        }
    }

    /// Returns `limits` with this one set to `limit`.
    pub(crate) const fn limited(self, mut limits: ResourceLimits, limit: u64) -> ResourceLimits {
        match self {
            Self::Work => limits.transaction_work = limit,
            Self::Memory => limits.memory_bytes = limit as usize,
            Self::Events => limits.event_bytes = limit as usize,
            Self::Code => limits.transaction_code_bytes = limit,
            Self::BlockWork => limits.block_work = limit,
            Self::BlockCode => limits.block_code_bytes = limit,
            Self::BlockJson => limits.block_json_bytes = limit as usize,
        }
        limits
    }
}
