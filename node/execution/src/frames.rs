//! Runs the call frames of a transaction. This replaces revm's loop in order to check permissions before each frame,
//! and to count work and memory as instructions execute.

use std::sync::atomic::Ordering;

use althing_types::Bytes;
use revm::context::{Cfg as _, ContextTr, JournalTr};
use revm::context_interface::context::take_error;
use revm::context_interface::journaled_state::account::JournaledAccountTr;
use revm::handler::instructions::EthInstructions;
use revm::handler::{EthFrame, EvmTr, FrameData, FrameInitOrResult, FrameResult, ItemOrResult};
use revm::interpreter::interpreter::{EthInterpreter, ExtBytecode};
use revm::interpreter::interpreter_action::{FrameInit, FrameInput};
use revm::interpreter::interpreter_types::{Jumps, LoopControl, ReturnData};
use revm::interpreter::{
    CreateInputs, CreateScheme, InstructionResult, Interpreter, InterpreterAction, InterpreterResult,
};

use crate::evm::{Machine, TransactError};
use crate::evm_hash::{code_hash, create_address, create2_address};
use crate::footprint::{HOLDING_WORK, settle};
use crate::host::{Host, check_code};
use crate::recorder::StepObserver;
use crate::{delivery, disk_reads, prices, rights, system, transfers};

/// Runs a transaction's top-level call frame and all nested frames, and returns the top-level result.
///
/// This is the one place where a failed transaction is reverted. Other code only records an exceeded limit in the meter,
/// and may do so at any time, even after the last frame has returned.
pub(crate) fn run(evm: &mut Machine<'_>, first: FrameInit) -> Result<FrameResult, TransactError> {
    let journal = evm.ctx.journal_mut();
    let checkpoint = journal.checkpoint();
    // This only restores the journal's call depth, which tracers read. The checkpoint can still be reverted.
    journal.checkpoint_commit();
    let signer = evm.ctx.tx.caller;
    let result = run_frames(evm, first);
    let host = &mut evm.ctx;
    // A delivery has replaced it.
    host.tx.caller = signer;
    let mut result = result?;
    check_code(host);
    settle(host);
    if host.chain.meter.excess().is_some() {
        let gas_limit = result.gas().limit();
        *result.interpreter_result_mut() = InterpreterResult::new_oog(gas_limit, 0);
    }
    if !result.interpreter_result().is_ok() {
        host.journal_mut().checkpoint_revert(checkpoint);
        if let FrameResult::Create(creation) = &mut result {
            creation.address = None;
            // A call raises the sender's nonce before the checkpoint, but a creation does so only as its frame starts.
            let sender = host.tx.caller;
            host.journal_mut().load_account_mut(sender)?.data.bump_nonce();
        }
    }
    record_end(evm, &result);
    Ok(result)
}

/// Runs frames until the top-level one ends, and returns its result.
fn run_frames(evm: &mut Machine<'_>, first: FrameInit) -> Result<FrameResult, TransactError> {
    if let Some(result) = begin(evm, first)? {
        return Ok(result);
    }
    loop {
        if evm.ctx.chain.cancel.load(Ordering::Relaxed) {
            return Err(TransactError::Cancelled);
        }
        let result = match resume(evm)? {
            ItemOrResult::Result(result) => {
                finish_creation(evm, &result)?;
                if evm.frame_stack.get().depth == 0 {
                    return Ok(result);
                }
                result
            }
            ItemOrResult::Item(inner) => match begin(evm, inner)? {
                None => continue,
                Some(result) => result,
            },
        };
        record_end(evm, &result);
        evm.frame_return_result(result)?;
    }
}

fn record_end(evm: &mut Machine<'_>, result: &FrameResult) {
    if let Some(recorder) = &mut evm.inspector {
        recorder.end(&mut evm.ctx, result);
    }
}

/// Checks the permissions for a call or creation, and starts its frame. Returns the result if the frame ends
/// immediately, as when it is denied, or `None` if it has code to interpret.
fn begin(evm: &mut Machine<'_>, mut frame: FrameInit) -> Result<Option<FrameResult>, TransactError> {
    if let Some(recorder) = &mut evm.inspector {
        recorder.begin(&mut evm.ctx, &frame.frame_input);
    }
    let depth = frame.depth;
    let in_constructor = depth > 0 && matches!(evm.frame_stack.get().data, FrameData::Create(_));
    let Some(denied) = rights::check_frame(&mut evm.ctx, &mut frame, in_constructor).map_err(TransactError::State)?
    else {
        if let FrameInput::Create(inputs) = &mut frame.frame_input {
            let counts_from_zero = depth > 0 && evm.precompiles.rules.options().fisco_semantics;
            set_create_address(&mut evm.ctx, inputs, counts_from_zero)?;
        }
        delivery::prepare(&mut evm.ctx, &mut frame);
        let transfer = transfers::of_frame(&evm.ctx, &frame.frame_input);
        let result = match evm.frame_init(frame)? {
            ItemOrResult::Result(mut result) => {
                rights::explain_refused_write(&mut evm.ctx, depth, result.interpreter_result_mut());
                Some(result)
            }
            ItemOrResult::Item(_) => None,
        };
        // A system contract leaves a failed read here, because revm would pass it on as text.
        take_error::<TransactError, _>(&mut evm.ctx.error)?;
        transfers::record(&mut evm.ctx, transfer, result.as_ref());
        return Ok(result);
    };
    Ok(Some(rights::refusal_result(frame, evm.ctx.chain.refuse(denied, depth))))
}

/// Runs the innermost frame until it makes a call or ends. Once the transaction has exceeded a limit, every frame fails
/// as out of gas when it resumes, so no contract can catch the failure.
fn resume<'a>(evm: &mut Machine<'a>) -> Result<FrameInitOrResult<<Machine<'a> as EvmTr>::Frame>, TransactError> {
    let frame = evm.frame_stack.get();
    let host = &mut evm.ctx;
    host.chain.footprint.enter(frame);
    settle(host);
    let mut action = None;
    if host.chain.meter.excess().is_none() {
        let next = match &mut evm.inspector {
            None => interpret(&mut frame.interpreter, &evm.instruction, host, &mut ()),
            Some(recorder) => interpret(&mut frame.interpreter, &evm.instruction, host, &mut **recorder),
        };
        if let (FrameData::Create(_), InterpreterAction::Return(result)) = (&frame.data, &next) {
            count_deposit(host, result);
        }
        check_code(host);
        settle(host);
        action = host.chain.meter.excess().is_none().then_some(next);
    }
    let out_of_gas = || InterpreterAction::Return(InterpreterResult::new_oog(frame.interpreter.gas.limit(), 0));
    let action = action.unwrap_or_else(out_of_gas);
    let mut next = frame.process_next_action::<_, TransactError>(host, action)?;
    frame.set_finished(next.is_result());
    if let ItemOrResult::Result(result) = &mut next {
        rights::explain_refused_write(host, frame.depth, result.interpreter_result_mut());
        rights::follow_refusal(host, frame.depth, result.interpreter_result_mut());
        release(frame);
    }
    Ok(next)
}

/// Frees the buffers of a frame that has ended. revm keeps the frame for as long as the EVM instance lives.
fn release(frame: &mut EthFrame) {
    frame.interpreter.return_data.set_buffer(Bytes::new());
    if matches!(frame.data, FrameData::Create(_)) {
        frame.input = FrameInput::Empty;
        frame.interpreter.bytecode = ExtBytecode::default();
    }
}

/// Executes a frame's instructions until it makes a call or ends, counting the work (metered execution time) of each.
fn interpret<'a>(
    interpreter: &mut Interpreter<EthInterpreter>,
    instructions: &EthInstructions<EthInterpreter, Host<'a>>,
    host: &mut Host<'a>,
    observer: &mut impl StepObserver,
) -> InterpreterAction {
    let table = instructions.instruction_table();
    let gas_table = instructions.gas_table();
    let (end, last_work) = loop {
        let surcharge = prices::SURCHARGES[usize::from(interpreter.bytecode.opcode())];
        let before = interpreter.gas.remaining();
        observer.before_step(interpreter, host);
        let step = interpreter.step(table, gas_table, host);
        observer.after_step(interpreter, host, step.err());
        // Saturating, because the remaining gas wraps around where an instruction cannot pay its fixed price.
        let work = before.saturating_sub(interpreter.gas.remaining());
        let work = work.wrapping_add(surcharge.into());
        match step {
            Ok(()) if host.chain.meter.count(work) && (work < HOLDING_WORK || account_for_journal(host)) => {}
            Ok(()) => break (InstructionResult::OutOfGas, 0),
            Err(end) => break (end, work),
        }
    };
    if interpreter.bytecode.action().is_none() {
        interpreter.halt(end);
    }
    let action = interpreter.take_next_action();
    // Gas that is forwarded to a new frame is counted as work in that frame.
    let handed_on = match &action {
        InterpreterAction::NewFrame(FrameInput::Call(call)) => call.gas_limit,
        InterpreterAction::NewFrame(FrameInput::Create(creation)) => creation.gas_limit(),
        _ => 0,
    };
    host.chain.meter.count(last_work.saturating_sub(handed_on));
    account_for_journal(host);
    action
}

/// Counts the work and the memory of an instruction's journal entries, and returns whether the transaction may continue.
#[inline(never)]
fn account_for_journal(host: &mut Host<'_>) -> bool {
    let has_work_left = disk_reads::count(host);
    settle(host) && has_work_left
}

/// Counts the work (metered execution time) and memory for the code that a constructor returns, if that code will be
/// deployed.
fn count_deposit(host: &mut Host<'_>, result: &InterpreterResult) {
    let bytes = result.output.len();
    let is_paid = result.gas.remaining() >= host.cfg.gas_params.code_deposit_cost(bytes);
    if result.is_ok() && is_paid && bytes <= host.cfg.max_code_size() {
        host.chain.meter.count(bytes as u64 * prices::CODE_BYTE_WORK);
        host.chain.footprint.hold(bytes);
    }
}

/// Computes a new contract's address with the group's hash function, because revm would always use Keccak-256. Also
/// counts the work (metered execution time) for the initialisation code, and decides on the first manager.
///
/// `counts_from_zero` says that the creator is a contract whose first child gets the address of nonce 0, as in FISCO.
fn set_create_address(
    host: &mut Host<'_>,
    creation: &mut CreateInputs,
    counts_from_zero: bool,
) -> Result<(), TransactError> {
    let hash = host.chain.hash;
    let creator = creation.caller();
    let bytes = creation.init_code().len();
    host.chain.meter.count(prices::init_code_work(bytes));
    let address = match creation.scheme() {
        // The creator's nonce has not been incremented yet, even if it is the transaction's sender.
        CreateScheme::Create => {
            let info = &host.journal_mut().load_account(creator)?.data.info;
            // Only a contract whose constructor still runs has no code. Its nonce is one too high until `finish_creation`.
            let excess = u64::from(counts_from_zero && info.is_empty_code_hash());
            create_address(hash, &creator, info.nonce.saturating_sub(excess))
        }
        CreateScheme::Create2 { salt } => {
            host.chain.meter.count(prices::hash_work(bytes));
            create2_address(hash, &creator, &salt.into(), creation.init_code())
        }
        CreateScheme::Custom { address } => address,
    };
    let address = host.chain.next_contract.take().unwrap_or(address);
    let is_managed = system::signer_manages_creation(host, creator).map_err(TransactError::State)?;
    host.chain.creations.insert(address, is_managed);
    creation.set_scheme(CreateScheme::Custom { address });
    Ok(())
}

/// After a successful creation, sets the contract's code hash with the group's hash function, and records
/// its first manager (an account that may freeze it).
fn finish_creation(evm: &mut Machine<'_>, result: &FrameResult) -> Result<(), TransactError> {
    let FrameResult::Create(created) = result else {
        return Ok(());
    };
    let code = &created.result.output;
    if !created.result.is_ok() || code.is_empty() {
        return Ok(());
    }
    let Some(contract) = created.address else {
        return Ok(());
    };
    if let Some(account) = evm.ctx.journaled_state.inner.state.get_mut(&contract) {
        // revm used Keccak-256. No journal entry is needed, because reverting the creation also resets this hash.
        account.info.code_hash = code_hash(evm.ctx.chain.hash, code);
    }
    if evm.precompiles.rules.options().fisco_semantics {
        // A contract of FISCO starts with nonce 0. Until it has code, only Ethereum's nonce 1 keeps a second creation away
        // from its address, and keeps the account from being deleted without its storage.
        let mut account = evm.ctx.journal_mut().load_account_mut(contract)?.data;
        account.set_nonce(account.nonce().saturating_sub(1));
    }
    system::record_creation(&mut evm.ctx, contract).map_err(TransactError::State)
}
