//! The results of `eth_simulateV1`, which executes a sequence of hypothetical blocks.

use althing_types::Log;

use super::{BlockView, CallOutcome};

/// One block in the result of `eth_simulateV1`, with the outcomes of its calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedBlock {
    pub view: BlockView,
    /// The result of each call, in the order of the block's transactions.
    pub calls: Vec<SimulatedCall>,
}

/// The outcome, logs and gas of one call in a simulated block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedCall {
    pub outcome: CallOutcome,
    pub logs: Vec<Log>,
    /// The gas that the call used before refunds.
    pub gas_spent: u64,
}

/// The result of `eth_simulateV1`: the simulated blocks, or an error code with its message.
pub type SimulationOutcome = Result<Vec<SimulatedBlock>, (SimulationFault, String)>;

/// An error of `eth_simulateV1`. The discriminants are the JSON-RPC codes from ethereum/execution-apis.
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
