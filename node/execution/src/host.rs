//! The context that instructions, permission checks and system contracts share with revm.

use std::sync::atomic::AtomicBool;

use alloy_primitives::map::HashMap;
use althing_types::genesis::StateKind;
use althing_types::{Address, Bytes, HashFn, U256};
use revm::context::{BlockEnv, CfgEnv, Context, Journal, TxEnv};
use revm::interpreter::InstructionResult;

use crate::ResourceLimits;
use crate::denial::DenialReason;
use crate::disk_reads::DiskReads;
use crate::effects::Effects;
use crate::footprint::Footprint;
use crate::receipt::status;
use crate::state::StateCache;
use crate::tables::Handles;
use crate::work::{Excess, Meter};

pub(crate) type Host<'a> = Context<BlockEnv, TxEnv, CfgEnv, StateCache<'a>, Journal<StateCache<'a>>, HostContext<'a>>;

/// The identifier of a cancellation inside an instruction: revm carries custom errors only as strings.
pub(crate) const CANCELLED: &str = "cancelled";

/// Althing's additions to revm's execution context: resource meters, permission results and per-transaction caches.
pub(crate) struct HostContext<'a> {
    /// The protocol version.
    pub(crate) version: u32,
    /// The addresses of this protocol version's system contracts, and those reserved for unimplemented ones.
    pub(crate) system_addresses: Vec<Address>,
    /// A flag that aborts the execution when set.
    pub(crate) cancel: &'a AtomicBool,
    /// The group's EVM hash function.
    pub(crate) hash: HashFn,
    /// The missing permission, if any, that makes the whole transaction fail.
    pub(crate) denied: Option<DenialReason>,
    /// The most recent permission denial that no calling frame has recovered from, and the call depth to which its
    /// failure has propagated.
    pub(crate) refused: Option<(DenialReason, usize)>,
    /// The denial that applies inside a call which a contract's list of writers has made static, and that call's depth.
    pub(crate) read_only: Option<(DenialReason, usize)>,
    /// The accounts through which the most recently started frame was reached, one per depth, from the signer on.
    pub(crate) callers: Vec<Address>,
    /// Whether the signer becomes the manager, for each contract that this transaction has begun to create.
    pub(crate) creations: HashMap<Address, bool>,
    /// Whether the sender's permission `send` must be checked. This is true for a signed transaction in a group that
    /// restricts sending.
    pub(crate) checks_sender: bool,
    /// Whether contracts are created without the permission `deploy`. This is true for read-only calls, but not for estimates.
    pub(crate) may_always_deploy: bool,
    /// The address of the next contract that is created, if it is given instead of derived.
    pub(crate) next_contract: Option<Address>,
    /// Whether `SELFDESTRUCT` ends a contract of any age, as in FISCO.
    pub(crate) ends_contracts: bool,
    /// The contracts that have executed `SELFDESTRUCT` in this transaction, if that ends them. A revert may have undone it.
    pub(crate) destructed: Vec<Address>,
    /// The FISCO status code to report if the transaction reverts for a reason other than a denied permission.
    pub(crate) revert_status: u32,
    /// Whether the transaction or call is in FISCO's format.
    pub(crate) is_fisco: bool,
    pub(crate) handles: Handles,
    /// Whether any contract has a list of permitted writers. New restrictions apply from the next block, so this is
    /// read once per transaction.
    pub(crate) has_write_rules: bool,
    /// The kind of state root that the group uses, which determines the work (metered execution time) of a storage
    /// write.
    pub(crate) state: StateKind,
    pub(crate) meter: Meter,
    pub(crate) disk_reads: DiskReads,
    pub(crate) footprint: Footprint,
    /// The memory use with which the next execution starts. It is empty except between the calls of a simulation.
    pub(crate) carried: Footprint,
    /// Whether value transfers are recorded as synthetic logs (see `transfers`). Only simulations enable this.
    pub(crate) traces_transfers: bool,
    /// The limits of the block. In speculative execution, the limit on memory is lower.
    pub(crate) limits: ResourceLimits,
    /// The cached storage slot numbers for permission checks. Neither this cache nor `outputs` needs a size limit: each
    /// entry costs about as much work as a cold access, and a transaction can afford only so many.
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
        limits: ResourceLimits,
    ) -> Self {
        Self {
            version,
            system_addresses,
            cancel,
            hash,
            denied: None,
            refused: None,
            read_only: None,
            callers: Vec::new(),
            creations: HashMap::default(),
            checks_sender: false,
            may_always_deploy: false,
            next_contract: None,
            ends_contracts: false,
            destructed: Vec::new(),
            revert_status: status::REVERT,
            is_fisco: false,
            handles: Handles::default(),
            has_write_rules: false,
            state,
            meter: Meter::default(),
            disk_reads: DiskReads::default(),
            footprint: Footprint::default(),
            carried: Footprint::default(),
            traces_transfers: false,
            limits,
            slots: SlotCache::default(),
            outputs: HashMap::default(),
        }
    }

    /// Resets the per-transaction state. `work` is the next transaction's limit on work (metered execution time).
    pub(crate) fn reset(&mut self, work: u64) {
        self.denied = None;
        self.refused = None;
        self.read_only = None;
        self.destructed = Vec::new();
        self.creations = HashMap::default();
        self.revert_status = status::REVERT;
        self.handles = Handles::default();
        self.meter = Meter::new(work);
        self.disk_reads = DiskReads::default();
        self.footprint = std::mem::take(&mut self.carried);
        self.slots = SlotCache::default();
        self.outputs = HashMap::default();
    }

    /// Returns the denial to report if `result` ends a frame for changing state, inside a call that a contract's list of
    /// writers has made static.
    pub(crate) fn write_denial(&self, result: InstructionResult) -> Option<DenialReason> {
        let (denied, _) = self.read_only?;
        matches!(
            result,
            InstructionResult::StateChangeDuringStaticCall | InstructionResult::CallNotAllowedInsideStatic
        )
        .then_some(denied)
    }

    /// Records that the frame at `depth` is denied, and returns its revert data.
    pub(crate) fn refuse(&mut self, denied: DenialReason, depth: usize) -> Bytes {
        self.refused = Some((denied, depth));
        if depth == 0 {
            self.denied = Some(denied);
        }
        self.output_of(denied)
    }

    /// Returns the revert data for a denied permission. It is cached, because a loop can trigger a denial for little
    /// more than 100 gas each time.
    fn output_of(&mut self, denied: DenialReason) -> Bytes {
        self.outputs
            .entry(denied)
            .or_insert_with(|| denied.output(self.hash))
            .clone()
    }
}

/// Fails the transaction if it has loaded too much contract code. Call this after every instruction that may load code.
pub(crate) fn check_code(host: &mut Host<'_>) {
    let limit = host.chain.limits.transaction_code_bytes;
    if host.journaled_state.database.pending.code_bytes > limit {
        host.chain.meter.exceed(Excess::Code(limit));
    }
}

/// Returns the effects of the transaction that has just run.
pub(crate) fn effects(host: &mut Host<'_>) -> Effects {
    let journal = &mut host.journaled_state;
    journal.database.effects(&journal.inner.state)
}

/// A cache of the storage slot numbers that permission checks use. Deriving one requires hashing, which costs more than
/// a warm call or write pays for. The slots' values are not cached.
#[derive(Default)]
pub(crate) struct SlotCache {
    pub(crate) records: HashMap<Address, U256>,
    /// Maps a contract and an account to two slot numbers: the header of the contract's list of writers, and the
    /// account's index entry in that list.
    pub(crate) rows: HashMap<(Address, Address), (U256, U256)>,
}

/// Returns the contract to which `account` delegates (EIP-7702), if any. The account's code must already be loaded, as
/// a callee's is.
pub(crate) fn delegate_of(host: &Host<'_>, account: &Address) -> Option<Address> {
    let account = host.journaled_state.inner.state.get(account)?;
    account.info.code.as_ref()?.eip7702_address()
}
