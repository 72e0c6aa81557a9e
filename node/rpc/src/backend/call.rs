//! Calls that are not signed: what is asked, what is pretended, how they end.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::Bytes;
use althing_types::call::{BlockOverrides, StateOverrides};

/// Signals to a running call that its result is no longer needed.
#[derive(Clone, Debug, Default)]
pub struct Cancel(Arc<AtomicBool>);

impl Cancel {
    /// Cancels.
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// The flag itself, for work that polls it directly.
    pub fn flag(&self) -> &AtomicBool {
        &self.0
    }

    /// Whether the call should stop.
    pub fn is_cancelled(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Where and how a call runs.
#[derive(Clone, Debug, Default)]
pub struct CallContext {
    /// The block whose state and environment it sees.
    pub height: u64,
    /// Whether it sees the environment of the block after that one instead: the next number, and the present time.
    pub in_next_block: bool,
    /// Accounts to see differently.
    pub state: StateOverrides,
    /// Block fields to see differently.
    pub block: BlockOverrides,
    /// Must be polled during execution.
    pub cancel: Cancel,
}

/// How a call ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    Returned { output: Bytes, gas_used: u64 },
    Failed(CallFailure),
}

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallFailure {
    /// `REVERT`, or a right that is lacking.
    Reverted {
        /// The revert data.
        output: Bytes,
        /// The decoded `Error(string)` or `Panic(uint256)`, with a selector of either hash.
        reason: Option<String>,
        gas_used: u64,
        /// FISCO's receipt status: 22 for `REVERT`, 25, 30 or 31 for a right that is lacking.
        status: u32,
    },
    /// An exceptional halt; the reason in Ethereum clients' words, such as `out of gas` or `invalid opcode: INVALID`.
    Halted {
        reason: String,
        gas_used: u64,
        /// FISCO's receipt status.
        status: u32,
    },
    /// A failure that has only a message, such as `insufficient funds for gas * price + value`.
    Refused(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EstimateOutcome {
    /// The least gas.
    Gas(u64),
    /// The call fails with any gas allowed.
    Failed(CallFailure),
}
