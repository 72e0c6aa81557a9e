//! Permission checks on every transaction, call, creation and storage write. The contracts in `system/` own the lists. Checks change no
//! state, and read only a word or two per block when no rules exist.

use althing_types::{Address, Bytes, StateError};
use revm::context::{Block, JournalTr, Transaction};
use revm::handler::FrameResult;
use revm::interpreter::interpreter_action::{FrameInit, FrameInput};
use revm::interpreter::{CallOutcome, CreateOutcome, Gas, InstructionResult, InterpreterResult};

use crate::denial::DenialReason;
use crate::host::Host;
use crate::{prices, system};

/// Returns the reason to deny a call or creation, if any. The signer's permissions apply at every call depth.
pub(crate) fn check_frame(host: &mut Host<'_>, frame: &FrameInit) -> Result<Option<DenialReason>, StateError> {
    // The transaction's authorisations were refused.
    if frame.depth == 0 && host.chain.denied.is_some() {
        return Ok(host.chain.denied);
    }
    let account = host.tx.caller();
    // Liveness proofs and recoveries are authorised by the signatures inside them, not by the sender.
    let checks_sender = frame.depth == 0 && !system::is_authorised_by_content(&host.tx);
    if checks_sender && system::is_account_frozen(host, account)? {
        return Ok(Some(DenialReason::Account(account)));
    }
    match &frame.frame_input {
        FrameInput::Call(inputs) => {
            let mut contract = inputs.bytecode_address;
            // Without input it is a plain transfer, for which the SM edition has no other format.
            let needs_code = frame.depth == 0 && host.chain.is_fisco && !inputs.input.is_empty();
            let is_native = || host.journaled_state.precompile_addresses().contains(&contract);
            if needs_code && inputs.known_bytecode.1.is_empty() && !is_native() {
                return Ok(Some(DenialReason::NoContract(contract)));
            }
            let has_code = !inputs.known_bytecode.1.is_empty() && !host.chain.system_addresses.contains(&contract);
            // revm names the account here, and has the code of its delegate.
            if has_code && let Some(delegate) = delegate_of(host, &contract) {
                host.chain.meter.count(prices::DELEGATED_CALL_WORK);
                if system::is_account_frozen(host, contract)? {
                    return Ok(Some(DenialReason::Account(contract)));
                }
                contract = delegate;
            }
            let is_frozen = has_code && system::is_contract_frozen(host, contract)?;
            Ok(is_frozen.then_some(DenialReason::Contract(contract)))
        }
        FrameInput::Create(_) => {
            let height = host.block.number().saturating_to();
            let may = system::may_deploy(host, account, height)?;
            Ok((!may).then_some(DenialReason::Deployment(account)))
        }
        FrameInput::Empty => Ok(None),
    }
}

/// The delegate of an account whose code is loaded, as that of a frame's callee is.
fn delegate_of(host: &Host<'_>, account: &Address) -> Option<Address> {
    let account = host.journaled_state.inner.state.get(account)?;
    account.info.code.as_ref()?.eip7702_address()
}

/// Returns the reason to deny the signer a write to `contract`, if any.
pub(crate) fn check_write(host: &mut Host<'_>, contract: Address) -> Result<Option<DenialReason>, StateError> {
    if !host.chain.has_write_rules {
        return Ok(None);
    }
    let (account, height) = (host.tx.caller(), host.block.number().saturating_to());
    let may = system::may_write(host, contract, account, height)?;
    Ok((!may).then_some(DenialReason::Write { account, contract }))
}

/// The end of a call or a creation that never began: it reverts, so its gas goes back.
pub(crate) fn refusal_result(frame: FrameInit, output: Bytes) -> FrameResult {
    let result = |gas| InterpreterResult::new(InstructionResult::Revert, output, Gas::new(gas));
    match frame.frame_input {
        FrameInput::Call(inputs) => FrameResult::Call(CallOutcome::new(
            result(inputs.gas_limit),
            inputs.return_memory_offset.clone(),
        )),
        FrameInput::Create(inputs) => FrameResult::Create(CreateOutcome::new(result(inputs.gas_limit()), None)),
        FrameInput::Empty => FrameResult::Create(CreateOutcome::new(result(0), None)),
    }
}
