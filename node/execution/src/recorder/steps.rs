//! The struct logger. That of revm-inspectors is not used: it copies memory and storage into each step only when the run is over, beyond
//! any limit, and its `refund` and `error` are not geth's.

use std::collections::BTreeMap;

use alloy_primitives::hex::encode_prefixed;
use alloy_primitives::map::AddressMap;
use alloy_rpc_types_trace::geth::{DefaultFrame, GethDefaultTracingOptions, StructLog};
use althing_types::{B256, Bytes, U256};
use revm::bytecode::opcode::{OpCode, SLOAD, SSTORE};
use revm::interpreter::interpreter_types::{InputsTr, Jumps, ReturnData};
use revm::interpreter::{InstructionResult, Interpreter, InterpreterResult};
use revm_inspectors::tracing::types::CallTraceNode;

use super::room::{Room, hex};

/// Bytes of a word of memory, and of a slot with its value.
const MEMORY_WORD_BYTES: usize = 104;
const SLOT_BYTES: usize = 140;

#[derive(Default)]
pub(super) struct Steps {
    options: GethDefaultTracingOptions,
    logs: Vec<StructLog>,
    /// Whether the last of them is the latest instruction.
    is_current: bool,
    /// The refund of each open frame. It is negative in one that takes back what an outer one earned.
    refunds: Vec<i64>,
    /// The slot that the instruction reads or writes, and the word that it writes.
    access: Option<(B256, Option<B256>)>,
    storage: AddressMap<BTreeMap<B256, B256>>,
    /// Those of the frame that ended last, which in the end is the outermost.
    has_failed: bool,
    output: Bytes,
}

impl Steps {
    pub(super) fn new(options: GethDefaultTracingOptions) -> Self {
        Self {
            options,
            ..Self::default()
        }
    }

    pub(super) fn before(&mut self, interpreter: &Interpreter, room: &mut Room) {
        let options = &self.options;
        self.is_current = false;
        if options
            .limit
            .is_some_and(|limit| limit != 0 && self.logs.len() as u64 >= limit)
        {
            return;
        }
        let memory = interpreter.memory.context_memory();
        let memory = Some(&*memory).filter(|it| options.is_memory_enabled() && !it.is_empty());
        let stack = Some(interpreter.stack.data()).filter(|_| options.is_stack_enabled());
        let returned = Some(interpreter.return_data.buffer());
        let returned = returned.filter(|it| options.is_return_data_enabled() && !it.is_empty());
        let bytes = size_of::<StructLog>()
            + stack.map_or(0, |it| it.iter().map(stack_word_bytes).sum())
            + memory.map_or(0, |it| it.len() / 32 * MEMORY_WORD_BYTES)
            + returned.map_or(0, |it| hex(it.len()));
        if !room.take(bytes) {
            return;
        }
        let opcode = interpreter.bytecode.opcode();
        let depth = interpreter.input.depth();
        let word = |below| interpreter.stack.peek(below).ok().map(B256::from);
        self.access = match opcode {
            SLOAD | SSTORE if options.is_storage_enabled() => {
                word(0).map(|slot| (slot, word(1).filter(|_| opcode == SSTORE)))
            }
            _ => None,
        };
        self.refunds.resize(depth, 0);
        self.refunds.push(interpreter.gas.refunded());
        let refund = u64::try_from(self.refunds.iter().sum::<i64>()).ok();
        self.logs.push(StructLog {
            pc: interpreter.bytecode.pc() as u64,
            op: match OpCode::new(opcode) {
                Some(known) => known.as_str().into(),
                None => format!("opcode {opcode:#x} not defined").into(),
            },
            gas: interpreter.gas.remaining(),
            depth: depth as u64 + 1,
            stack: stack.cloned(),
            memory: memory.map(|it| it.chunks(32).map(encode_prefixed).collect()),
            return_data: returned.cloned(),
            refund_counter: refund.filter(|refund| *refund > 0),
            ..StructLog::default()
        });
        self.is_current = true;
    }

    pub(super) fn after(&mut self, interpreter: &Interpreter, end: Option<InstructionResult>, room: &mut Room) {
        let Some(log) = self.logs.last_mut().filter(|_| self.is_current) else {
            return;
        };
        log.gas_cost = match end {
            Some(InstructionResult::OutOfGas) => log.gas,
            _ => log.gas.saturating_sub(interpreter.gas.remaining()),
        };
        log.error = end.filter(|end| end.is_halt()).and_then(geth_words);
        if let (Some((slot, written)), None) = (self.access, end) {
            let known = self.storage.entry(interpreter.input.target_address()).or_default();
            let read = || interpreter.stack.peek(0).unwrap_or_default().into();
            known.insert(slot, written.unwrap_or_else(read));
            log.storage = room.take(known.len() * SLOT_BYTES).then(|| known.clone());
        }
    }

    pub(super) fn end(&mut self, result: &InterpreterResult) {
        self.has_failed = !result.is_ok();
        self.output = if result.result.is_halt() {
            Bytes::new()
        } else {
            result.output.clone()
        };
    }

    /// `excess` is the message of the limit that ended the transaction.
    pub(super) fn finish(mut self, gas_used: u64, excess: Option<String>, room: &mut Room) -> DefaultFrame {
        if let (Some(last), Some(_), true) = (self.logs.last_mut(), &excess, self.is_current) {
            last.error = excess;
        }
        room.take(hex(self.output.len()));
        self.logs.shrink_to_fit();
        DefaultFrame {
            failed: self.has_failed,
            gas: gas_used,
            return_value: self.output,
            struct_logs: self.logs,
            ..DefaultFrame::default()
        }
    }
}

/// JSON has a word without leading zeros, between `"0x` and `",`.
fn stack_word_bytes(word: &U256) -> usize {
    size_of::<U256>().max(5 + word.bit_len().div_ceil(4))
}

/// The error as the call tracer has it. The library gives its words only for a whole frame.
fn geth_words(end: InstructionResult) -> Option<String> {
    let mut frame = CallTraceNode::default();
    frame.trace.status = Some(end);
    frame.geth_empty_call_frame(false).error
}
