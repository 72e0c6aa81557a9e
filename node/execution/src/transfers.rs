//! Transfers of value as events, for a simulation with `traceTransfers`. They go into the journal like any event, so that they keep their
//! order and are undone with their call frame.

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

/// The token that the events seem to come from (ERC-7528).
pub(crate) const EMITTER: Address = Address::repeat_byte(0xee);

/// Makes a machine record transfers.
pub(crate) fn trace<'a>(host: &mut Host<'a>, instructions: &mut EthInstructions<EthInterpreter, Host<'a>>) {
    host.chain.traces_transfers = true;
    let gas = instructions.gas_table()[usize::from(SELFDESTRUCT)];
    instructions.insert_instruction(SELFDESTRUCT, Instruction::new(self_destruct), gas);
}

/// The event for a frame that is about to begin.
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

/// Records that event once the frame has begun. A frame that has failed already has undone its part of the journal, and would not undo this.
pub(crate) fn record(host: &mut Host<'_>, event: Option<Log>, result: Option<&FrameResult>) {
    if let Some(event) = event
        && result.is_none_or(|result| result.interpreter_result().is_ok())
    {
        host.journaled_state.log(event);
    }
}

/// `SELFDESTRUCT` hands on the whole balance. If it fails, its frame undoes the event.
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

/// ERC-20's event, with the topic that a token of this group has.
fn event(host: &Host<'_>, from: Address, to: Address, value: U256) -> Option<Log> {
    (!value.is_zero()).then(|| {
        let name = (host.chain.hash)(b"Transfer(address,address,uint256)");
        let topics = vec![name, from.into_word(), to.into_word()];
        Log::new_unchecked(EMITTER, topics, value.to_be_bytes::<32>().into())
    })
}
