//! Gas and work accounting for a call to a system contract, and the ways in which such a call can fail.

use althing_types::StateError;
use revm::interpreter::InstructionResult;

/// The reason why a call to a system contract failed.
pub(super) enum ContractError {
    /// The call halts exceptionally and consumes all its gas.
    Halt(InstructionResult),
    /// The call reverts with this message, whose wording is part of the protocol. A transaction that made the call
    /// directly gets the status `PRECOMPILED_ERROR`.
    Exception(String),
    /// The call reverts with this encoded custom error.
    Revert(althing_types::Bytes),
    /// The state could not be read, which is a fault of this node.
    State(StateError),
    /// An extension has panicked. That need not happen on every node, so it must never become a result.
    Bug(String),
}

impl From<StateError> for ContractError {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

/// The gas and work (metered execution time) available to one call of a system contract. Operations are charged in
/// advance, unless their cost is known only afterwards.
pub(super) struct Budget {
    pub(super) gas_left: u64,
    /// The work (metered execution time) charged so far. It is above `work_max` once the transaction has exceeded its
    /// work limit.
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

    /// Charges `cost` as both gas and work (metered execution time). Fails if either is exhausted.
    pub(super) fn charge(&mut self, cost: u64) -> Result<(), ContractError> {
        self.charge_apart(cost, cost)
    }

    /// Charges `cost` as gas and work (metered execution time) for an operation that has already been done. The work
    /// counts even if the gas runs out, so a caller that catches the failure cannot repeat the operation for free.
    pub(super) fn charge_done(&mut self, cost: u64) -> Result<(), ContractError> {
        self.charge_apart(0, cost)?;
        self.charge_apart(cost, 0)
    }

    /// Charges separate amounts of gas and work (metered execution time). Gas is charged first: if it runs out, the
    /// operation is not performed, so no work is counted.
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
