//! Records value transfers as synthetic ERC-20 logs, for a simulation with `traceTransfers`. They are journaled like
//! real logs, so they keep their order and are undone with their call frame.

use althing_types::{Address, Log, U256};
use revm::bytecode::opcode::SELFDESTRUCT;
use revm::context::JournalTr;
use revm::handler::FrameResult;
use revm::handler::instructions::EthInstructions;
use revm::interpreter::interpreter::EthInterpreter;
use revm::interpreter::interpreter_action::FrameInput;
use revm::interpreter::interpreter_types::InputsTr;
use revm::interpreter::{
    CreateScheme, Instruction, InstructionContext, InstructionExecResult, instructions as ethereum,
};

use crate::host::Host;

/// The pseudo-address of the native currency (ERC-7528), which appears as the emitter of synthetic transfer logs.
pub(crate) const EMITTER: Address = Address::repeat_byte(0xee);

/// Enables the recording of value transfers as logs on an EVM instance.
pub(crate) fn trace<'a>(host: &mut Host<'a>, instructions: &mut EthInstructions<EthInterpreter, Host<'a>>) {
    host.chain.traces_transfers = true;
    let gas = instructions.gas_table()[usize::from(SELFDESTRUCT)];
    instructions.insert_instruction(SELFDESTRUCT, Instruction::new(self_destruct), gas);
}

/// Returns the transfer log for a call or creation that is about to start, or `None` if it moves no value or transfers
/// are not traced.
pub(crate) fn of_frame(host: &Host<'_>, frame: &FrameInput) -> Option<Log> {
    if !host.chain.traces_transfers {
        return None;
    }
    match frame {
        FrameInput::Call(call) => event(host, call.caller, call.target_address, call.transfer_value()?),
        FrameInput::Create(creation) => match creation.scheme() {
            CreateScheme::Custom { address } => event(host, creation.caller(), address, creation.value()),
            _ => None,
        },
        FrameInput::Empty => None,
    }
}

/// Adds a transfer log to the journal after its call frame has started. It is skipped if the frame has already failed,
/// because nothing would undo it any more.
pub(crate) fn record(host: &mut Host<'_>, event: Option<Log>, result: Option<&FrameResult>) {
    if let Some(event) = event
        && result.is_none_or(|result| result.interpreter_result().is_ok())
    {
        host.journaled_state.log(event);
    }
}

/// Implements `SELFDESTRUCT`, and logs the transfer of the contract's whole balance. If the instruction fails, the log
/// is undone with its frame.
fn self_destruct<'a>(context: InstructionContext<'_, Host<'a>, EthInterpreter>) -> InstructionExecResult {
    let interpreter = context.interpreter;
    let host = context.host;
    let from = interpreter.input.target_address();
    let to = Address::from_word(interpreter.stack.peek(0).unwrap_or_default().into());
    let account = host.journaled_state.inner.state.get(&from);
    let event = account.and_then(|account| event(host, from, to, account.info.balance));
    record(host, event, None);
    ethereum::host::selfdestruct(InstructionContext { interpreter, host })
}

/// Builds an ERC-20 `Transfer` log, with the signature hashed by the group's hash function. Returns `None` if `value`
/// is zero.
fn event(host: &Host<'_>, from: Address, to: Address, value: U256) -> Option<Log> {
    (!value.is_zero()).then(|| {
        let name = (host.chain.hash)(b"Transfer(address,address,uint256)");
        let topics = vec![name, from.into_word(), to.into_word()];
        Log::new_unchecked(EMITTER, topics, value.to_be_bytes::<32>().into())
    })
}
