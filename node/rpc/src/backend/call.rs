//! The context, cancellation and outcomes of read-only EVM calls such as `eth_call`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::Bytes;
use althing_types::call::{BlockOverrides, StateOverrides};

/// Signals to a running call that its result is no longer needed.
#[derive(Clone, Debug, Default)]
pub struct Cancel(Arc<AtomicBool>);

impl Cancel {
    /// Asks the running work to stop.
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Returns the underlying cancellation flag, for code that polls it directly.
    pub fn flag(&self) -> &AtomicBool {
        &self.0
    }

    /// Returns whether cancellation has been requested.
    pub fn is_cancelled(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// The block at which a read-only call runs, with its overrides and its cancellation flag.
#[derive(Clone, Debug, Default)]
pub struct CallContext {
    /// The height of the block whose state and environment the call sees.
    pub height: u64,
    /// Whether the call runs as if in the block after `height`, with the next block number and the current time.
    pub in_next_block: bool,
    /// Account state to substitute during the call.
    pub state: StateOverrides,
    /// Block fields to substitute during the call.
    pub block: BlockOverrides,
    /// The cancellation flag, which the backend must poll during execution.
    pub cancel: Cancel,
}

/// The result of a read-only call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    Returned { output: Bytes, gas_used: u64 },
    Failed(CallFailure),
}

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallFailure {
    /// The call executed `REVERT`, or lacked a permission.
    Reverted {
        /// The revert data.
        output: Bytes,
        /// The decoded `Error(string)` or `Panic(uint256)`, if any. Both Keccak-256 and SM3 selectors are recognised.
        reason: Option<String>,
        gas_used: u64,
        /// FISCO's receipt status: 22 for `REVERT`, 25 for a missing permission, and 30 or 31 for a frozen contract or
        /// account.
        status: u32,
    },
    /// The EVM halted with an exception. `reason` has the wording of Ethereum clients, such as `out of gas` or `invalid
    /// opcode: INVALID`.
    Halted {
        reason: String,
        gas_used: u64,
        /// FISCO's receipt status code for this failure.
        status: u32,
    },
    /// A failure that has only a message, such as `insufficient funds for gas * price + value`.
    Refused(String),
}

/// The result of a gas estimate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EstimateOutcome {
    /// The lowest gas limit with which the call succeeds.
    Gas(u64),
    /// The call fails even with the maximum gas.
    Failed(CallFailure),
}
