//! Blocks of calls that build on each other (`eth_simulateV1`).

use std::collections::BTreeMap;

use alloy_consensus::TxType;
use althing_types::{Address, Log};

use super::{BlockOverrides, BlockView, CallOutcome, CallRequest, StateOverrides};

/// A request to simulate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Simulation {
    pub blocks: Vec<BlockPlan>,
    /// Whether calls are held to the rules of transactions.
    pub validation: bool,
    /// Whether each transfer of value appears among the events.
    pub trace_transfers: bool,
}

/// One block of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockPlan {
    /// Applied before its first call, and kept for later blocks.
    pub state: StateOverrides,
    /// For this block alone.
    pub block: BlockOverrides,
    /// `BLOBBASEFEE`.
    pub blob_base_fee: Option<u64>,
    /// New addresses for precompiled contracts, in this block alone.
    pub moves: BTreeMap<Address, Address>,
    pub calls: Vec<(CallRequest, Offer)>,
}

/// The type of a transaction, and the prices that it offers in wei.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Offer {
    /// A type that has the lists of its call.
    pub kind: TxType,
    /// `gasPrice` or `maxFeePerGas`.
    pub max_fee: u128,
    /// `maxPriorityFeePerGas`.
    pub tip: u128,
}

/// A block that was simulated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedBlock {
    pub view: BlockView,
    /// One for each transaction.
    pub calls: Vec<SimulatedCall>,
}

/// The end of one call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedCall {
    pub outcome: CallOutcome,
    pub logs: Vec<Log>,
    /// Its gas before refunds.
    pub gas_spent: u64,
}

/// The blocks of a simulation, or why it has none: the kind of error and its text.
pub type SimulationOutcome = Result<Vec<SimulatedBlock>, (SimulationFault, String)>;

/// The kinds of errors, with the codes of ethereum/execution-apis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimulationFault {
    Other = -32000,
    NonceTooLow = -38010,
    NonceTooHigh = -38011,
    BaseFee = -38012,
    IntrinsicGas = -38013,
    Funds = -38014,
    BlockGas = -38015,
    NumberOrder = -38020,
    TimeOrder = -38021,
    MoveToItself = -38022,
    MovesCollide = -38023,
    InitCode = -38025,
    Limit = -38026,
}
