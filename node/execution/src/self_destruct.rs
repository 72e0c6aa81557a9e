//! `SELFDESTRUCT` as in FISCO, for groups whose genesis has `fiscoSemantics`: it ends a contract of any age.
//!
//! Ethereum deletes only a contract that the same transaction has created (EIP-6780). For an older one, this module removes the
//! code when the transaction ends. The storage stays, because deleting it would take unbounded time. The account therefore keeps
//! a nonce, so that no later contract is created at its address and inherits that storage.

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Address, U256};
use revm::bytecode::Bytecode;
use revm::context::JournalTr;
use revm::interpreter::interpreter::EthInterpreter;
use revm::interpreter::interpreter_types::InputsTr;
use revm::interpreter::{InstructionContext, InstructionExecResult, InstructionResult, instructions as ethereum};

use crate::host::{Host, delegate_of};
use crate::system::LIFE_CYCLE;

/// Returns the slot of the transient storage of [`LIFE_CYCLE`] that marks `contract` as destroyed. A revert clears the mark.
fn mark(contract: &Address) -> U256 {
    contract.into_word().into()
}

/// Implements `SELFDESTRUCT`, and notes the contract for [`finish`].
pub(crate) fn instruction<'a>(context: InstructionContext<'_, Host<'a>, EthInterpreter>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    let contract = interpreter.input.target_address();
    let result = ethereum::host::selfdestruct(InstructionContext {
        interpreter,
        host: &mut *host,
    });
    // An account with a delegation (EIP-7702) is no contract, and only its key changes its code.
    if result == Err(InstructionResult::SelfDestruct)
        && host.chain.ends_contracts
        && delegate_of(host, &contract).is_none()
    {
        host.journaled_state.tstore(LIFE_CYCLE, mark(&contract), U256::ONE);
        host.chain.destructed.push(contract);
    }
    result
}

/// Removes the code of the contracts that the transaction has destroyed. No revert may follow, because
/// the journal has no entry for this.
pub(crate) fn finish(host: &mut Host<'_>) {
    for contract in std::mem::take(&mut host.chain.destructed) {
        let journal = &mut host.journaled_state;
        if journal.tload(LIFE_CYCLE, mark(&contract)).is_zero() {
            continue;
        }
        if let Some(account) = journal.inner.state.get_mut(&contract) {
            account.info.code_hash = EMPTY_CODE_HASH;
            account.info.code = Some(Bytecode::default());
            account.info.nonce = account.info.nonce.max(1);
        }
    }
}
