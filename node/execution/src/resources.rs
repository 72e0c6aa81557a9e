//! The limits on what executing a transaction or a block may use, and a transaction's use of them (spec/ledger.md 2).

use althing_types::json_size;

/// Limits on work are derived from the consensus timeout, but from no less than this many milliseconds. Any group can
/// therefore deploy a contract of the maximum size.
const ROUND_MS_MIN: u64 = 3_000;
/// The units of work per millisecond. One unit corresponds to 7.5 ns of processor time.
const WORK_OF_MS: u64 = 133_333;

/// The limits on the resources that execution uses. *Work* is the protocol's measure of execution time.
///
/// A transaction that exceeds one of its own limits fails, and gets a receipt. A transaction that would take its block
/// over a limit is left out of that block. Groups always use [`Self::for_timeout`]; tests lower the limits so that small
/// programs reach them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResourceLimits {
    /// The maximum work of one transaction: a fifth of a block's.
    ///
    /// It is low because a slow transaction delays the rest of its block twice: when the leader executes it, and when
    /// the other sealers do. The limit still exceeds Ethereum's gas cap per transaction (2^24, EIP-7825).
    pub transaction_work: u64,
    /// The maximum work of a read-only call. It corresponds to the whole consensus timeout, because a call delays no
    /// block.
    pub call_work: u64,
    /// The maximum total work of a block, which corresponds to a quarter of the consensus timeout.
    pub block_work: u64,
    /// The maximum memory of a transaction, call or simulation, in bytes. By default a node runs up to seven at once.
    pub memory_bytes: usize,
    /// The maximum total size of the events of a transaction or call in JSON, in bytes.
    pub event_bytes: usize,
    /// The maximum size of the contracts that one transaction or call loads, in bytes. It is under a fifth of the
    /// block's limit, so that one transaction cannot fill a block.
    pub transaction_code_bytes: u64,
    /// The maximum total size of the distinct contracts that a block loads, in bytes. The limit on work is not enough,
    /// because loading 256 KiB costs only 2,600 units.
    pub block_code_bytes: u64,
    /// The maximum total size of a block's transactions and receipts in JSON, in bytes.
    pub block_json_bytes: usize,
}

impl ResourceLimits {
    /// Returns the limits of a group whose first consensus round times out after `timeout_ms` milliseconds.
    pub const fn for_timeout(timeout_ms: u64) -> Self {
        let round_ms = if timeout_ms > ROUND_MS_MIN {
            timeout_ms
        } else {
            ROUND_MS_MIN
        };
        Self {
            transaction_work: (round_ms / 20).saturating_mul(WORK_OF_MS),
            call_work: round_ms.saturating_mul(WORK_OF_MS),
            block_work: (round_ms / 4).saturating_mul(WORK_OF_MS),
            memory_bytes: 64 << 20,
            event_bytes: json_size::EVENTS_BYTES_MAX,
            transaction_code_bytes: 6 << 20,
            block_code_bytes: 32 << 20,
            block_json_bytes: json_size::BLOCK_BYTES_MAX,
        }
    }

    /// Converts `bytes` of loaded code into work, such that both are the same fraction of their limit per block.
    pub fn work_of_code(&self, bytes: u64) -> u64 {
        bytes.saturating_mul(self.block_work) / self.block_code_bytes.max(1)
    }
}

/// What one transaction has used of the [`ResourceLimits`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The units of work. A transaction that exceeded any of its limits has used all the work that it may.
    pub work: u64,
    /// The most memory that was accounted to the transaction at any time, in bytes.
    pub memory_bytes: usize,
    /// The size in JSON of all events that the transaction emitted, including reverted ones, in bytes.
    pub event_bytes: usize,
    /// The bytes of contract code that the transaction loaded, and no earlier transaction of its block had loaded.
    pub code_bytes: u64,
    /// The size of the transaction and its receipt in JSON, in bytes.
    pub json_bytes: usize,
}
