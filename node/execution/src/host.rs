//! The context that instructions, permission checks and system contracts share with revm.

use std::sync::atomic::AtomicBool;

use alloy_primitives::map::HashMap;
use althing_types::genesis::StateKind;
use althing_types::{Address, Bytes, HashFn, U256};
use revm::context::{BlockEnv, CfgEnv, Context, Journal, TxEnv};

use crate::denial::DenialReason;
use crate::footprint::Footprint;
use crate::prices::{CODE_BYTES_OF_ONE, MEMORY_BYTES_MAX};
use crate::receipt::status;
use crate::state::StateCache;
use crate::tables::Handles;
use crate::work::{Excess, Meter};

pub(crate) type Host<'a> = Context<BlockEnv, TxEnv, CfgEnv, StateCache<'a>, Journal<StateCache<'a>>, HostContext<'a>>;

/// The identifier of a cancellation inside an instruction: revm carries custom errors only as strings.
pub(crate) const CANCELLED: &str = "cancelled";

/// EVM context in addition to block, transaction and state.
pub(crate) struct HostContext<'a> {
    /// The protocol version.
    pub(crate) version: u32,
    /// The system contracts of that version, and the reserved addresses.
    pub(crate) system_addresses: Vec<Address>,
    /// Raised when execution is to stop.
    pub(crate) cancel: &'a AtomicBool,
    /// The group's EVM hash function.
    pub(crate) hash: HashFn,
    /// Why the transaction as a whole is refused.
    pub(crate) denied: Option<DenialReason>,
    /// The latest refusal after which no enclosing frame has succeeded, with the depth to which the failure has spread.
    pub(crate) refused: Option<(DenialReason, usize)>,
    /// Whether the sender needs the permission send: it has signed, and not everybody may send.
    pub(crate) checks_sender: bool,
    /// FISCO's status number for a revert that is no refusal.
    pub(crate) revert_status: u32,
    /// Whether the transaction or call is in FISCO's format.
    pub(crate) is_fisco: bool,
    pub(crate) handles: Handles,
    /// Whether any contract restricts its writers. A new rule counts from the next block, so one read for each transaction is enough.
    pub(crate) has_write_rules: bool,
    /// The form of the group's state, on which the work of a write depends.
    pub(crate) state: StateKind,
    pub(crate) meter: Meter,
    pub(crate) footprint: Footprint,
    /// The count with which the next transaction begins. Only a simulation sets it.
    pub(crate) carried: Footprint,
    /// Whether transfers of value appear among the events, as only a simulation asks (`transfers`).
    pub(crate) traces_transfers: bool,
    /// The bytes of loaded code, those of the block's earlier transactions included, at which this one has loaded too much.
    pub(crate) code_bytes_max: u64,
    /// The limit on the one count of `footprint`. Only a speculation has less than the protocol gives.
    pub(crate) memory_bytes_max: usize,
    /// This cache and the next are bounded by work: each entry needs a contract that was cold.
    pub(crate) slots: SlotCache,
    outputs: HashMap<DenialReason, Bytes>,
}

impl<'a> HostContext<'a> {
    pub(crate) fn new(
        cancel: &'a AtomicBool,
        hash: HashFn,
        version: u32,
        state: StateKind,
        system_addresses: Vec<Address>,
    ) -> Self {
        Self {
            version,
            system_addresses,
            cancel,
            hash,
            denied: None,
            refused: None,
            checks_sender: false,
            revert_status: status::REVERT,
            is_fisco: false,
            handles: Handles::default(),
            has_write_rules: false,
            state,
            meter: Meter::default(),
            footprint: Footprint::default(),
            carried: Footprint::default(),
            traces_transfers: false,
            code_bytes_max: 0,
            memory_bytes_max: MEMORY_BYTES_MAX,
            slots: SlotCache::default(),
            outputs: HashMap::default(),
        }
    }

    /// Begins a transaction that may do so much work, in a block that has loaded so much code.
    pub(crate) fn reset(&mut self, work: u64, code_bytes: u64) {
        self.denied = None;
        self.refused = None;
        self.revert_status = status::REVERT;
        self.handles = Handles::default();
        self.meter = Meter::new(work);
        self.footprint = std::mem::take(&mut self.carried);
        self.code_bytes_max = code_bytes + CODE_BYTES_OF_ONE;
        self.slots = SlotCache::default();
        self.outputs = HashMap::default();
    }

    /// The output of a refusal, encoded once: a loop can be refused for little more than 100 gas each time.
    pub(crate) fn output_of(&mut self, denied: DenialReason) -> Bytes {
        self.outputs
            .entry(denied)
            .or_insert_with(|| denied.output(self.hash))
            .clone()
    }
}

/// To be called after every instruction that may have loaded a contract.
pub(crate) fn check_code(host: &mut Host<'_>) {
    if host.journaled_state.database.code_bytes > host.chain.code_bytes_max {
        host.chain.meter.exceed(Excess::Code);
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
