//! The context that instructions, permission checks and system contracts share with revm.

use std::sync::atomic::AtomicBool;

use alloy_primitives::map::HashMap;
use althing_types::{Address, Bytes, HashFn, U256};
use revm::context::{BlockEnv, CfgEnv, Context, Journal, TxEnv};

use crate::denial::DenialReason;
use crate::state::StateCache;

pub(crate) type Host<'a> = Context<BlockEnv, TxEnv, CfgEnv, StateCache<'a>, Journal<StateCache<'a>>, HostContext<'a>>;

/// The identifier of a cancellation inside an instruction: revm carries custom errors only as strings.
pub(crate) const CANCELLED: &str = "cancelled";

/// EVM context in addition to block, transaction and state.
pub(crate) struct HostContext<'a> {
    /// The protocol version.
    pub(crate) version: u32,
    /// The system contracts of that version, and the reserved addresses.
    pub(crate) system_addresses: Vec<Address>,
    /// Raised when the work is to stop.
    pub(crate) cancel: &'a AtomicBool,
    /// The group's EVM hash function.
    pub(crate) hash: HashFn,
    /// Why the transaction as a whole is refused.
    pub(crate) denied: Option<DenialReason>,
    /// Whether any contract restricts its writers. A new rule counts from the next block, so one read for each transaction is enough.
    pub(crate) has_write_rules: bool,
    /// Words that the transaction has written.
    pub(crate) writes: u32,
    /// This cache and the next are bounded by gas: each entry needs a contract that was cold.
    pub(crate) slots: SlotCache,
    outputs: HashMap<DenialReason, Bytes>,
}

impl<'a> HostContext<'a> {
    pub(crate) fn new(cancel: &'a AtomicBool, hash: HashFn, version: u32, system_addresses: Vec<Address>) -> Self {
        Self {
            version,
            system_addresses,
            cancel,
            hash,
            denied: None,
            has_write_rules: false,
            writes: 0,
            slots: SlotCache::default(),
            outputs: HashMap::default(),
        }
    }

    /// Clears the state of the previous transaction.
    pub(crate) fn reset(&mut self) {
        *self = Self::new(
            self.cancel,
            self.hash,
            self.version,
            std::mem::take(&mut self.system_addresses),
        );
    }

    /// The output of a refusal, encoded once: a loop can be refused for little more than 100 gas each time.
    pub(crate) fn output_of(&mut self, denied: DenialReason) -> Bytes {
        self.outputs
            .entry(denied)
            .or_insert_with(|| denied.output(self.hash))
            .clone()
    }
}

/// The slots of the rights that were checked. Their hashes take longer than a warm call or write pays for, so each is computed once. The
/// words in them are read anew at every check.
#[derive(Default)]
pub(crate) struct SlotCache {
    pub(crate) records: HashMap<Address, U256>,
    /// By contract and account: the head of the table, and the index slot of the account.
    pub(crate) rows: HashMap<(Address, Address), (U256, U256)>,
}
