//! Replacements for the EVM instructions that must also check for cancellation, count operand-dependent work, or use the
//! group's hash function.
//!
//! Their gas costs are Ethereum's. If one exceeds a limit of the transaction, the interpreter loop in `frames` ends the
//! frame.

use std::sync::atomic::Ordering;

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Address, B256, U256};
use revm::bytecode::opcode::{
    EXTCODECOPY, EXTCODEHASH, EXTCODESIZE, JUMPDEST, KECCAK256, LOG0, LOG1, LOG2, LOG3, LOG4, SELFDESTRUCT, SSTORE,
};
use revm::context::ContextError;
use revm::context_interface::Host as _;
use revm::handler::instructions::EthInstructions;
use revm::interpreter::interpreter::EthInterpreter;
use revm::interpreter::{
    Instruction, InstructionContext, InstructionExecResult, InstructionResult, instructions as ethereum,
};
use revm::primitives::hardfork::SpecId;

use crate::host::{CANCELLED, Host, check_code};
use crate::prices::WordChange;
use crate::{prices, self_destruct};

type Context<'c, 'a> = InstructionContext<'c, Host<'a>, EthInterpreter>;

/// Returns the instruction table of the Ethereum fork `spec`, with this module's replacements installed.
pub(crate) fn instructions<'a>(spec: SpecId) -> EthInstructions<EthInterpreter, Host<'a>> {
    let mut all = EthInstructions::new_mainnet_with_spec(spec);
    let own = [
        (JUMPDEST, Instruction::new(jumpdest)),
        (SSTORE, Instruction::new(sstore)),
        (KECCAK256, Instruction::new(hash)),
        (EXTCODEHASH, Instruction::new(code_hash)),
        (EXTCODESIZE, Instruction::new(code_size)),
        (EXTCODECOPY, Instruction::new(code_copy)),
        (LOG0, Instruction::new(event::<0>)),
        (LOG1, Instruction::new(event::<1>)),
        (LOG2, Instruction::new(event::<2>)),
        (LOG3, Instruction::new(event::<3>)),
        (LOG4, Instruction::new(event::<4>)),
        (SELFDESTRUCT, Instruction::new(self_destruct::instruction)),
    ];
    for (opcode, instruction) in own {
        let gas = all.gas_table()[usize::from(opcode)];
        all.insert_instruction(opcode, instruction, gas);
    }
    all
}

/// Implements `JUMPDEST`, and aborts if the cancellation flag is set. Every loop passes through this instruction.
fn jumpdest<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    if context.host.chain.cancel.load(Ordering::Relaxed) {
        context.host.error = Err(ContextError::Custom(CANCELLED.to_owned()));
        return Err(InstructionResult::FatalExternalError);
    }
    Ok(())
}

/// Implements `SSTORE`, and counts the work (metered execution time) of the write in place of its gas.
fn sstore<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    let before = interpreter.gas.remaining();
    ethereum::host::sstore(InstructionContext {
        interpreter: &mut *interpreter,
        host: &mut *host,
    })?;
    if let Some(change) = WordChange::paid_with(before - interpreter.gas.remaining()) {
        host.chain.meter.discount(change.gas());
        host.chain.meter.count(WordChange::work(host.chain.state));
    }
    Ok(())
}

/// Implements `LOG0` to `LOG4`, and counts additional work (metered execution time) for large data.
fn event<'a, const TOPICS: usize>(context: Context<'_, 'a>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    // The data's length is the second stack item, below its offset.
    let bytes = interpreter.stack.peek(1).unwrap_or_default();
    ethereum::host::log::<TOPICS, _>(InstructionContext {
        interpreter,
        host: &mut *host,
    })?;
    host.chain.meter.count(prices::event_work(bytes.saturating_to()));
    Ok(())
}

/// Implements `EXTCODESIZE`. The temporary address of a FISCO table object (a built-in object that contracts call like
/// a contract) has size 1, because Solidity checks the size before each call.
fn code_size<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    let address = Address::from_word(interpreter.stack.peek(0).unwrap_or_default().into());
    let is_handle = host.chain.handles.get(&address).is_some();
    let context = InstructionContext {
        interpreter: &mut *interpreter,
        host,
    };
    loading_code(context, ethereum::host::extcodesize)?;
    if is_handle && let Some(size) = interpreter.stack.top() {
        *size = U256::ONE;
    }
    Ok(())
}

fn code_copy<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    loading_code(context, ethereum::host::extcodecopy)
}

/// Runs an `instruction` that loads another contract's code, and then checks the limit on loaded code.
fn loading_code<'a>(
    context: Context<'_, 'a>,
    instruction: impl FnOnce(Context<'_, 'a>) -> InstructionExecResult,
) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    instruction(InstructionContext {
        interpreter,
        host: &mut *host,
    })?;
    check_code(host);
    Ok(())
}

/// Implements `KECCAK256` (opcode 0x20) with the hash function that the group's genesis selects.
fn hash<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    let Some([offset, length]) = interpreter.stack.popn() else {
        return Err(InstructionResult::StackUnderflow);
    };
    let length = usize::try_from(length).map_err(|_| InstructionResult::InvalidOperandOOG)?;
    let cost = host.gas_params().keccak256_cost(length);
    if !interpreter.gas.record_regular_cost(cost) {
        return Err(InstructionResult::OutOfGas);
    }
    let found = match length {
        0 => (host.chain.hash)(&[]),
        _ => {
            let offset = usize::try_from(offset).map_err(|_| InstructionResult::InvalidOperandOOG)?;
            interpreter.resize_memory(host.gas_params(), offset, length)?;
            // Count the work before hashing, because gas alone would allow seconds of it.
            if !host.chain.meter.count(prices::hash_work(length)) {
                return Err(InstructionResult::OutOfGas);
            }
            (host.chain.hash)(&interpreter.memory.slice_len(offset, length))
        }
    };
    if interpreter.stack.push(found.into()) {
        Ok(())
    } else {
        Err(InstructionResult::StackOverflow)
    }
}

/// Implements `EXTCODEHASH`. The state stores Keccak's constant for an account without code, so that value is
/// translated to the group's own hash of empty input.
fn code_hash<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    ethereum::host::extcodehash(InstructionContext {
        interpreter: &mut *interpreter,
        host: &mut *host,
    })?;
    if let Some(top) = interpreter.stack.top()
        && B256::from(*top) == EMPTY_CODE_HASH
    {
        *top = U256::from_be_bytes((host.chain.hash)(&[]).0);
    }
    Ok(())
}
