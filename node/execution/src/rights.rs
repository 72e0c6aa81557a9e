//! Permission checks on every transaction, call and creation.
//!
//! The system contracts in `system/` maintain the lists that are checked here. Checks change no state, and read only
//! one or two storage slots per block if nothing is restricted.

use althing_types::permissions::Permission;
use althing_types::{Address, Bytes, RecoveredTransaction, StateError, StateReader, U256};
use revm::context::{Block, JournalTr, Transaction};
use revm::handler::FrameResult;
use revm::interpreter::interpreter_action::{FrameInit, FrameInput};
use revm::interpreter::{CallInputs, CallOutcome, CreateOutcome, Gas, InstructionResult, InterpreterResult};

use crate::denial::DenialReason;
use crate::host::{Host, delegate_of};
use crate::transaction::of_envelope;
use crate::{InvalidReason, prices, system};

/// Returns the reason to deny a call or creation, if any. The signer's permissions apply at every call depth.
///
/// A call to a contract whose list of writers lacks the signer, or an account in between, becomes a static call.
pub(crate) fn check_frame(
    host: &mut Host<'_>,
    frame: &mut FrameInit,
    in_constructor: bool,
) -> Result<Option<DenialReason>, StateError> {
    // Earlier frames at this depth or deeper have ended.
    host.chain.read_only.take_if(|(_, depth)| *depth >= frame.depth);
    host.chain.callers.truncate(frame.depth);
    host.chain.callers.extend(caller_of(&frame.frame_input));
    // The transaction's authorisations were refused.
    if frame.depth == 0 && host.chain.denied.is_some() {
        return Ok(host.chain.denied);
    }
    let account = host.tx.caller();
    // Liveness attestations and recoveries are authorised by the signatures inside them, not by the sender.
    let checks_sender = frame.depth == 0 && !system::is_authorised_by_content(&host.tx);
    if checks_sender && system::is_account_frozen(host, account)? {
        return Ok(Some(DenialReason::Account(account)));
    }
    if frame.depth == 0 && host.chain.checks_sender && !system::is_of_a_node(&host.tx) {
        let to = host.tx.kind.to().copied();
        if !system::may_send(host, account, to)? {
            return Ok(Some(DenialReason::Unlisted(Permission::Send, account)));
        }
    }
    match &mut frame.frame_input {
        FrameInput::Call(inputs) => {
            let mut contract = inputs.bytecode_address;
            // Without input it is a plain transfer, for which the SM edition has no other format.
            let needs_code = frame.depth == 0 && host.chain.is_fisco && !inputs.input.is_empty();
            let is_native = || host.journaled_state.precompile_addresses().contains(&contract);
            if needs_code && inputs.known_bytecode.1.is_empty() && !is_native() {
                return Ok(Some(DenialReason::NoContract(contract)));
            }
            let has_code = !inputs.known_bytecode.1.is_empty() && !host.chain.system_addresses.contains(&contract);
            // For a delegated account, revm gives the account's address but the delegate's code.
            if has_code && let Some(delegate) = delegate_of(host, &contract) {
                host.chain.meter.count(prices::DELEGATED_CALL_WORK);
                if system::is_account_frozen(host, contract)? {
                    return Ok(Some(DenialReason::Account(contract)));
                }
                // Otherwise an account that has lost the permission would go on acting through any sender that has it.
                if system::is_sending_closed(host)? {
                    host.chain.meter.count(prices::SEND_CHECK_WORK);
                    if !system::may_send(host, contract, None)? {
                        return Ok(Some(DenialReason::Unlisted(Permission::Send, contract)));
                    }
                }
                contract = delegate;
            }
            if !has_code {
                return Ok(None);
            }
            if system::is_contract_frozen(host, contract)? {
                return Ok(Some(DenialReason::Contract(contract)));
            }
            apply_write_list(host, inputs, frame.depth)
        }
        // A constructor may create contracts, because a permitted deployer chose its code. Contracts that it calls do
        // not inherit this.
        FrameInput::Create(_) if in_constructor || host.chain.may_always_deploy => Ok(None),
        FrameInput::Create(inputs) => {
            let height = host.block.number().saturating_to();
            let denied = system::check_deployer(host, account, height)?;
            if denied.is_none() || frame.depth == 0 {
                return Ok(denied);
            }
            // Under DELEGATECALL this is the proxy, so nobody becomes a factory by borrowing the code of one.
            let creator = inputs.caller();
            Ok((!system::is_factory(host, creator)?).then_some(DenialReason::NoFactory { account, creator }))
        }
        FrameInput::Empty => Ok(None),
    }
}

/// Returns the account that starts a frame.
fn caller_of(frame: &FrameInput) -> Option<Address> {
    match frame {
        // DELEGATECALL hands on the previous `msg.sender`, which would hide the account that borrows the code.
        FrameInput::Call(inputs) if inputs.target_address != inputs.bytecode_address => Some(inputs.target_address),
        FrameInput::Call(inputs) => Some(inputs.caller),
        FrameInput::Create(inputs) => Some(inputs.caller()),
        FrameInput::Empty => None,
    }
}

/// Makes a call static if the called contract's list of writers refuses it. Returns the reason to deny the call if
/// it also sends value, which a static call cannot do.
fn apply_write_list(
    host: &mut Host<'_>,
    inputs: &mut CallInputs,
    depth: usize,
) -> Result<Option<DenialReason>, StateError> {
    let contract = inputs.target_address;
    // DELEGATECALL and CALLCODE continue in the caller's account, whose list has been applied already.
    if !host.chain.has_write_rules || inputs.is_static || contract != inputs.bytecode_address {
        return Ok(None);
    }
    let height = host.block.number().saturating_to();
    let Some(denied) = system::check_writers(host, contract, height)? else {
        return Ok(None);
    };
    if inputs.transfers_value() {
        return Ok(Some(denied));
    }
    inputs.is_static = true;
    host.chain.read_only = Some((denied, depth));
    Ok(None)
}

/// If the frame at `depth` has halted because a list of writers forbids changes, turns its result into a revert with a
/// message. The halt would consume all gas and explain nothing.
pub(crate) fn explain_refused_write(host: &mut Host<'_>, depth: usize, result: &mut InterpreterResult) {
    if let Some(denied) = host.chain.write_denial(result.result) {
        result.result = InstructionResult::Revert;
        result.output = host.chain.refuse(denied, depth);
    }
}

/// Tracks a permission denial as a call frame ends. If the denial leads to the revert of the whole transaction, its
/// message is added to the output, because factories and wallets replace the revert data of a failed call with their
/// own.
pub(crate) fn follow_refusal(host: &mut Host<'_>, depth: usize, result: &mut InterpreterResult) {
    let Some((reason, _)) = host.chain.refused.filter(|(_, reached)| *reached > depth) else {
        return;
    };
    host.chain.refused = (!result.is_ok()).then_some((reason, depth));
    if depth == 0 && result.result == InstructionResult::Revert {
        result.output = reason.output_after(&result.output, host.chain.hash);
    }
}

/// Checks the permission `send` against a given state, before execution. The permission may change before a transaction
/// reaches a block.
#[derive(Clone, Copy)]
pub struct SendPermission<'a> {
    state: &'a dyn StateReader,
    mask: U256,
}

impl std::fmt::Debug for SendPermission<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SendPermission").finish_non_exhaustive()
    }
}

impl<'a> SendPermission<'a> {
    /// Loads the permission `send` from `state` by reading one storage slot. Fails if the state is unreadable.
    pub fn of(state: &'a dyn StateReader) -> Result<Self, StateError> {
        let mask = system::send_mask_in(state)?;
        Ok(Self { state, mask })
    }

    /// Returns the reason for the transaction pool to reject a transaction whose sender lacks the permission `send` or
    /// is frozen, if any.
    ///
    /// If everybody may send, a frozen account's transaction is admitted and fails, as FISCO's clients expect. Refusing
    /// it would protect nothing, because its sender could use a new key.
    ///
    /// The kinds of transaction that nodes generate (`is_of_a_node`), such as signed proofs that a node is running, are
    /// exempt, but only if `from_node` is true. Otherwise a client could fill blocks with false ones.
    pub fn check(
        &self,
        recovered: &RecoveredTransaction,
        from_node: bool,
    ) -> Result<Option<InvalidReason>, StateError> {
        if self.mask.is_zero() {
            return Ok(None);
        }
        let transaction = of_envelope(&recovered.transaction, recovered.sender, 0);
        if from_node && system::is_of_a_node(&transaction) {
            return Ok(None);
        }
        let denied = self.check_account(recovered.sender, transaction.kind.to().copied())?;
        Ok(denied.map(|reason| InvalidReason::NotPermitted(reason.to_string())))
    }

    pub(crate) fn check_account(
        &self,
        account: Address,
        to: Option<Address>,
    ) -> Result<Option<DenialReason>, StateError> {
        if system::is_account_frozen_in(self.state, account)? {
            return Ok(Some(DenialReason::Account(account)));
        }
        let may = system::may_send_in(self.state, self.mask, account, to)?;
        Ok((!may).then_some(DenialReason::Unlisted(Permission::Send, account)))
    }
}

/// Returns the result of a call or creation that was denied before it started: a revert with `output` that uses none of
/// the frame's gas.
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
