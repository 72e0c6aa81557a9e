//! Blocks of calls that build on each other (`eth_simulateV1`).

use althing_types::Log;

use super::{BlockView, CallOutcome};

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
