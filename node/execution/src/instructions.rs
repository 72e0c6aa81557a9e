//! The instructions that are other ones than Ethereum's.

use std::sync::atomic::Ordering;

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{B256, U256};
use revm::bytecode::opcode::{EXTCODEHASH, JUMPDEST, KECCAK256, LOG0, LOG1, LOG2, LOG3, LOG4, SSTORE, TSTORE};
use revm::context::ContextError;
use revm::context_interface::Host as _;
use revm::context_interface::cfg::gas;
use revm::handler::instructions::EthInstructions;
use revm::interpreter::interpreter::EthInterpreter;
use revm::interpreter::interpreter_types::{InputsTr, LoopControl};
use revm::interpreter::{
    Instruction, InstructionContext, InstructionExecResult, InstructionResult, InterpreterAction,
    instructions as ethereum,
};
use revm::primitives::hardfork::SpecId;

use crate::host::{CANCELLED, Host};
use crate::{prices, rights};

/// Gas of `JUMPDEST`, as Ethereum charges it.
const JUMPDEST_GAS: u16 = 1;
/// Ethereum's static gas for `TSTORE` and for an event; the event instruction charges for topics and data itself.
const TRANSIENT_GAS: u16 = gas::WARM_STORAGE_READ_COST as u16;
const EVENT_GAS: u16 = gas::LOG as u16;
/// The static gas of `EXTCODEHASH`, excluding the surcharge for a cold account.
const CODE_HASH_GAS: u16 = gas::WARM_STORAGE_READ_COST as u16;

type Context<'c, 'a> = InstructionContext<'c, Host<'a>, EthInterpreter>;

/// Ethereum's instructions under a specification, with ours in their places.
pub(crate) fn instructions<'a>(spec: SpecId) -> EthInstructions<EthInterpreter, Host<'a>> {
    let mut all = EthInstructions::new_mainnet_with_spec(spec);
    all.insert_instruction(JUMPDEST, Instruction::new(jumpdest), JUMPDEST_GAS);
    all.insert_instruction(SSTORE, Instruction::new(sstore), prices::WRITE_CHECK_GAS);
    all.insert_instruction(TSTORE, Instruction::new(tstore), TRANSIENT_GAS);
    all.insert_instruction(KECCAK256, Instruction::new(hash), prices::HASH_GAS);
    all.insert_instruction(EXTCODEHASH, Instruction::new(code_hash), CODE_HASH_GAS);
    all.insert_instruction(LOG0, Instruction::new(event::<0>), EVENT_GAS);
    all.insert_instruction(LOG1, Instruction::new(event::<1>), EVENT_GAS);
    all.insert_instruction(LOG2, Instruction::new(event::<2>), EVENT_GAS);
    all.insert_instruction(LOG3, Instruction::new(event::<3>), EVENT_GAS);
    all.insert_instruction(LOG4, Instruction::new(event::<4>), EVENT_GAS);
    for (opcodes, gas) in prices::INSTRUCTIONS {
        for opcode in opcodes {
            all.insert_gas(*opcode, gas);
        }
    }
    all
}

/// `JUMPDEST`, where every loop passes: stops when the flag is up.
fn jumpdest<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    if context.host.chain.cancel.load(Ordering::Relaxed) {
        context.host.error = Err(ContextError::Custom(CANCELLED.to_owned()));
        return Err(InstructionResult::FatalExternalError);
    }
    Ok(())
}

/// `SSTORE` with a write permission check. The call frame reverts if permission is denied.
fn sstore<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let (interpreter, host) = (context.interpreter, context.host);
    count_write(host)?;
    let contract = interpreter.input.target_address();
    match rights::check_write(host, contract) {
        Ok(None) => ethereum::host::sstore(InstructionContext { interpreter, host }),
        Ok(Some(denied)) => {
            if interpreter.input.depth() == 0 {
                host.chain.denied = Some(denied);
            }
            let output = host.chain.output_of(denied);
            let action = InterpreterAction::new_return(InstructionResult::Revert, output, interpreter.gas);
            interpreter.bytecode.set_action(action);
            Err(InstructionResult::Revert)
        }
        Err(error) => {
            host.error = Err(ContextError::Db(error.into()));
            Err(InstructionResult::FatalExternalError)
        }
    }
}

/// `TSTORE`, which is remembered until the transaction ends.
fn tstore<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    count_write(context.host)?;
    ethereum::host::tstore(context)
}

/// A transaction that writes more words than it may has no gas left.
fn count_write(host: &mut Host<'_>) -> InstructionExecResult {
    host.chain.writes += 1;
    if host.chain.writes > prices::WRITES_MAX {
        Err(InstructionResult::OutOfGas)
    } else {
        Ok(())
    }
}

/// An event, `LOG0` to `LOG4`: large ones cost more.
fn event<'a, const TOPICS: usize>(context: Context<'_, 'a>) -> InstructionExecResult {
    // Below its offset.
    let bytes = context.interpreter.stack.peek(1).unwrap_or_default();
    let extra = prices::large_event_gas(usize::try_from(bytes).unwrap_or(usize::MAX));
    if !context.interpreter.gas.record_regular_cost(extra) {
        return Err(InstructionResult::OutOfGas);
    }
    ethereum::host::log::<TOPICS, _>(context)
}

/// Opcode 0x20, `KECCAK256` by its name: the hash of a piece of memory, by the hash of the group's EVM.
fn hash<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let (interpreter, host) = (context.interpreter, context.host);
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
            (host.chain.hash)(&interpreter.memory.slice_len(offset, length))
        }
    };
    if interpreter.stack.push(found.into()) {
        Ok(())
    } else {
        Err(InstructionResult::StackOverflow)
    }
}

/// `EXTCODEHASH`. An account without code has Keccak's constant in the state, whatever the hash of the group's EVM.
fn code_hash<'a>(context: Context<'_, 'a>) -> InstructionExecResult {
    let (interpreter, host) = (context.interpreter, context.host);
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
