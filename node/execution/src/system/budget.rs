//! The gas and the work that a call of a system contract has left, and how such a call fails.

use althing_types::StateError;
use revm::interpreter::InstructionResult;

/// Why a call has no answer.
pub(super) enum ContractError {
    /// Its frame ends as an exception.
    Halt(InstructionResult),
    /// Its frame reverts with this message, which is then part of the protocol. A transaction's status is that of an exception.
    Exception(String),
    /// The state cannot be read: this node's fault.
    State(StateError),
}

impl From<StateError> for ContractError {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

/// Everything is charged before it is done, unless only doing it tells its price.
pub(super) struct Budget {
    pub(super) gas_left: u64,
    /// More than `work_max` once the transaction has exceeded its work.
    pub(super) work_used: u64,
    work_max: u64,
}

impl Budget {
    pub(super) const fn new(gas: u64, work: u64) -> Self {
        Self {
            gas_left: gas,
            work_used: 0,
            work_max: work,
        }
    }

    /// Charges the same on both meters.
    pub(super) fn charge(&mut self, cost: u64) -> Result<(), ContractError> {
        self.charge_apart(cost, cost)
    }

    /// For work that is done already. It counts even if the gas does not suffice, so a caller that catches that cannot repeat it for free.
    pub(super) fn charge_done(&mut self, cost: u64) -> Result<(), ContractError> {
        self.charge_apart(0, cost)?;
        self.charge_apart(cost, 0)
    }

    /// Gas comes first: a caller may catch its end, and then no work was done.
    pub(super) fn charge_apart(&mut self, gas: u64, work: u64) -> Result<(), ContractError> {
        const EXHAUSTED: ContractError = ContractError::Halt(InstructionResult::PrecompileOOG);
        self.gas_left = self.gas_left.checked_sub(gas).ok_or(EXHAUSTED)?;
        self.work_used = self.work_used.saturating_add(work);
        if self.work_used > self.work_max {
            Err(EXHAUSTED)
        } else {
            Ok(())
        }
    }
}
