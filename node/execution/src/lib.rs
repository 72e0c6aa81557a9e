//! Executes transactions and blocks on the EVM (revm), as a pure function from a state to receipts and state changes.
//!
//! ```text
//! RecoveredTransaction (sender.rs) ──┐
//! BlockContext, Rules ───────────────┤
//! RandomIds of the blocks before ────┼─▶ execute_block / BlockBuilder ──▶ ExecutedBlock { receipts, changes, gas, bloom }
//! StateReader (state of the parent) ─┘            │ one path per transaction: evm.rs
//!                                                 └▶ call, estimate_gas, create_access_list, traces (nothing is kept)
//! ```
//!
//! Contracts see *gas* at Ethereum's prices, but transactions and blocks are limited by *work*: a deterministic measure
//! of execution time that contracts cannot read.
//!
//! # Modules
//!
//! - `block`, `parallel`: verify or build a block, optionally on several threads. Start with `block`.
//! - `sender`, `transaction`, `random_ids`: signatures, validity and replay protection.
//! - `evm`, `frames`, `instructions`, `precompiles`, `delegation`, `self_destruct`, `host`, `evm_hash`: run one transaction.
//! - `resources`, `work`, `prices`, `footprint`: the limits on work and memory.
//! - `rights`, `denial`: permission checks.
//! - `system`: the *system contracts*, which are built in and written in Rust. `extension` is the interface for users' own.
//! - `tables`, `values`: the data types of FISCO's tables (ADR 0064).
//! - `state`, `effects`, `executed`, `receipt`, `revert`: the block's state so far, and a transaction's results.
//! - `call`, `transfers`, `recorder`, `replay`: read-only calls, simulations and traces.
//! - `protocol`, `versions`, `context`: the rules of each protocol version, and the block environment.
//! - `genesis`, `stubs`: the initial state, and the accounts that protocol upgrades add.
//! - `salt`: the word in the state that keeps outsiders from testing guesses against a state root.
//! - `genesis_snapshot`: an initial state from another chain, which the first blocks load.
//! - `memory`: an in-memory state for tests.
//!
//! # Invariants
//!
//! - A result depends only on the rules, the parent's state, the randomids of earlier blocks, the block context and the
//!   transactions. It never depends on threads, time, hash map order or the caller. Leaders and voters run the same
//!   code, and speculative results are validated in block order.
//! - A [`StateError`](althing_types::StateError) aborts the execution and is never replaced by a default value. Only
//!   the store behind a state makes one. Whatever a contract, a limit or an imported state causes fails a transaction.
//! - A transaction changes the block's state only when the block commits its effects, and a failed one changes only
//!   nonces and delegations.
//! - This crate uses no clock, disk, socket or runtime of its own. The caller can cancel an execution with a flag,
//!   which is checked before every transaction, call frame and jump.
//! - There are no fees, so balances change only through value transfers (spec/ledger.md 5). A block that raises
//!   their total is invalid, unless it loads them from the genesis snapshot.

mod block;
mod call;
mod context;
mod delegation;
mod delivery;
mod denial;
mod disk_reads;
mod effects;
mod evm;
mod evm_hash;
mod executed;
pub mod extension;
mod footprint;
mod frames;
mod genesis;
pub mod genesis_snapshot;
mod hooks;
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
mod resources;
mod revert;
mod rights;
mod salt;
mod self_destruct;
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
    CallContext, CallError, CallOutcome, GasEstimate, Halt, call, create_access_list, estimate_gas, trace_call,
};
pub use context::{BlockContext, BlockLimits, ChainIds, Limit, beneficiary};
pub use genesis::{CREATE2_DEPLOYER, MULTICALL3, genesis_changes};
pub use hooks::Hooks;
pub use parallel::{ParallelReport, Workers};
pub use protocol::Rules;
pub use random_ids::{RandomId, RandomIds, block_limits, check_block_limit};
pub use receipt::status;
pub use recorder::{Trace, TraceTooLong, Tracer, TracerError};
pub use replay::trace_block;
pub use resources::{ResourceLimits, Usage};
pub use revert::decode_revert_reason;
pub use rights::SendPermission;
pub use salt::add_salt;
pub use sender::{SenderError, fisco_signature, is_replay_protected, recover, signed_digest};
pub use stubs::Stubbed;
pub use system::{
    CHAIN_GOVERNANCE, CONSENSUS, CRYPTO, GOVERNANCE, GovernanceStateError, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG,
    alive_call, alive_digest, calls_recover, carried_recovery, changed_governance, check_recovery, governance,
    governance_from_slots, link_end, recover_call, recovery_signers, system_addresses, system_functions,
};
pub use transaction::{InvalidReason, check_stateless, intrinsic_gas};
pub use versions::{PROTOCOL_VERSION_MAX, Revision, UnknownProtocolVersion, Unsupported, Versions};
