//! Execution: what a block does to the state, as a pure function.
//!
//! ```text
//! RecoveredTransaction (sender.rs) ──┐
//! BlockContext, Rules ───────────────┤
//! RandomIds of the blocks before ────┼─▶ execute_block / BlockBuilder ──▶ ExecutedBlock { receipts, changes, gas, bloom }
//! StateReader (state of the parent) ─┘            │ one path per transaction: evm.rs
//!                                                 └▶ call, estimate_gas, create_access_list, traces (nothing is kept)
//! ```
//!
//! Invariants:
//! - The result depends on the rules, the parent's state, the randomids of the blocks before, the block context and the
//!   transactions, and on nothing else: not on threads, time, hash-map order, or who asks. The leader's builder and the
//!   voters' verifier run the same code. Transactions that ran ahead on other threads are checked in their turn (`parallel`).
//! - A [`StateError`](althing_types::StateError) ends the work; it never turns into a default value.
//! - Nothing here uses a clock, a disk, a socket or a runtime. Stopping early is the caller's, through a flag that is
//!   looked at before every transaction, call frame and jump.
//! - Gas is Ethereum's. Work, which contracts cannot see, bounds transactions and blocks (`work`, `prices`).
//! - Fees do not exist: no balance changes but by value (spec/ledger.md 5).

mod block;
mod call;
mod context;
mod delegation;
mod denial;
mod evm;
mod evm_hash;
mod footprint;
mod frames;
mod genesis;
mod host;
mod instructions;
pub mod memory;
mod parallel;
mod precompiles;
mod prices;
mod protocol;
mod random_ids;
mod receipt;
mod recorder;
mod replay;
mod revert;
mod rights;
mod sender;
mod state;
mod stubs;
mod system;
mod tables;
mod transaction;
mod transfers;
mod values;
mod versions;
mod work;

pub use block::{BlockBuilder, ExecutedBlock, ExecutionError, PushOutcome, execute_block, execute_block_on};
pub use call::simulate;
pub use call::{
    AccessListOutcome, AccountOverride, BlockOverrides, CallContext, CallError, CallOutcome, CallRequest, GasEstimate,
    Halt, StateOverrides, StorageOverride, call, create_access_list, estimate_gas, trace_call,
};
pub use context::{BlockContext, BlockLimits, ChainIds, Limit, beneficiary};
pub use genesis::{CREATE2_DEPLOYER, MULTICALL3, genesis_changes};
pub use parallel::{ParallelReport, Workers};
pub use protocol::Rules;
pub use random_ids::{RandomId, RandomIds, block_limits, check_block_limit};
pub use receipt::status;
pub use recorder::{TraceTooLong, Tracer, TracerError};
pub use replay::trace_block;
pub use revert::decode_revert_reason;
pub use rights::SendPermission;
pub use sender::{SenderError, fisco_signature, is_replay_protected, recover};
pub use stubs::Stubbed;
pub use system::{
    CHAIN_GOVERNANCE, CONSENSUS, CRYPTO, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG, alive_call, alive_digest,
    calls_recover, carried_recovery, changed_governance, check_recovery, governance, governance_from_slots,
    recover_call, recovery_signers, system_addresses,
};
pub use transaction::{InvalidReason, check_stateless, intrinsic_gas};
pub use values::VALUE_ACCOUNTS;
pub use versions::{PROTOCOL_VERSION_MAX, Revision, UnknownProtocolVersion, Versions};
