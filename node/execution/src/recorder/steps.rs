//! Implements geth's struct logger, which records every instruction.
//!
//! The one in revm-inspectors is not used. It copies memory and storage into each step only after the run, where no
//! size limit applies, and its `refund` and `error` fields differ from geth's.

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

/// The bytes that one word of EVM memory counts towards the trace size limit. `SLOT_BYTES` is the equivalent for a
/// storage slot.
const MEMORY_WORD_BYTES: usize = 104;
const SLOT_BYTES: usize = 140;

/// The state of the struct logger, which records every instruction of a transaction.
#[derive(Default)]
pub(super) struct Steps {
    options: GethDefaultTracingOptions,
    logs: Vec<StructLog>,
    /// Whether the last entry of `logs` describes the latest instruction. It does not once a limit has stopped the
    /// recording.
    is_current: bool,
    /// The gas refund of each open call frame. It is negative if a frame cancels a refund that an outer frame earned.
    refunds: Vec<i64>,
    /// The storage slot that the current instruction accesses, and the new value if it is a write.
    access: Option<(B256, Option<B256>)>,
    storage: AddressMap<BTreeMap<B256, B256>>,
    /// Whether the most recently ended call frame failed. After the transaction, this and `output` describe the
    /// top-level frame.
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
        let stack = if options.is_stack_enabled() {
            Some(interpreter.stack.data())
        } else {
            None
        };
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
                let stored = if opcode == SSTORE { word(1) } else { None };
                word(0).map(|slot| (slot, stored))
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
        if !self.is_current {
            return;
        }
        let Some(log) = self.logs.last_mut() else {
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

    /// Returns the finished instruction trace. `excess` is the error message to report if the transaction exceeded a
    /// resource limit.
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

/// Returns the bytes that a stack item counts towards the trace size limit. In JSON it has no leading zeros, and is
/// enclosed by `"0x` and `",`.
fn stack_word_bytes(word: &U256) -> usize {
    size_of::<U256>().max(5 + word.bit_len().div_ceil(4))
}

/// Returns geth's error message for a failed instruction. revm-inspectors provides these messages only for call frames,
/// so a dummy frame is built.
fn geth_words(end: InstructionResult) -> Option<String> {
    let mut frame = CallTraceNode::default();
    frame.trace.status = Some(end);
    frame.geth_empty_call_frame(false).error
}
