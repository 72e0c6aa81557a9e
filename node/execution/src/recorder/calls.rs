//! Implements geth's `callTracer` and `flatCallTracer`, using revm-inspectors to build the tree of calls.

use alloy_rpc_types_trace::geth::{CallConfig, CallFrame, FlatCallConfig, GethTrace};
use alloy_rpc_types_trace::parity::LocalizedTransactionTrace;
use althing_types::text::with_ellipsis;
use althing_types::{Address, U256};
use revm::Inspector;
use revm::bytecode::opcode::SELFDESTRUCT;
use revm::context::{JournalTr, TxEnv};
use revm::handler::FrameResult;
use revm::interpreter::interpreter_types::{InputsTr, Jumps};
use revm::interpreter::{FrameInput, InstructionResult, Interpreter, InterpreterResult};
use revm_inspectors::tracing::{TracingInspector, TracingInspectorConfig};

use super::room::{Room, hex};
use super::trace::FRAME_BYTES;
use crate::host::Host;
use crate::revert::{REASON_CHARS_MAX, decode_revert_reason};

/// The bytes that a log counts towards the trace size limit, excluding its data.
const EVENT_BYTES: usize = 448;
/// The most bytes that JSON takes for one character, which is a control character's escape sequence.
const ESCAPED_CHAR_BYTES: usize = 6;
/// The bytes that each level of a call's depth counts in a flat trace, where every call has its path from the top.
const PATH_STEP_BYTES: usize = 8;

/// The state of `callTracer` during one transaction.
pub(super) struct Calls {
    config: CallConfig,
    /// Whether the result is a list in Parity's format, instead of a tree.
    is_flat: bool,
    /// Whether inner calls of precompiled contracts are left out unless they send value, as is the default for a list.
    hides_precompiles: bool,
    inspector: TracingInspector,
    /// Records only the top call, and does so even after the size budget is exhausted.
    top_call: TracingInspector,
    /// The bytes that the top call alone counts towards the trace size limit.
    top_call_bytes: usize,
    open: Vec<FrameInput>,
    /// The number of logs in the EVM's journal that the tracer has already processed.
    events: usize,
    /// The contract, beneficiary and balance of the latest `SELFDESTRUCT`, captured before the instruction runs and
    /// possibly fails.
    bequest: (Address, Address, U256),
}

impl Calls {
    pub(super) fn new(config: CallConfig) -> Self {
        Self {
            config,
            is_flat: false,
            hides_precompiles: false,
            inspector: TracingInspector::new(TracingInspectorConfig::from_geth_call_config(&config)),
            top_call: TracingInspector::new(TracingInspectorConfig::from_geth_call_config(&CallConfig::default())),
            top_call_bytes: FRAME_BYTES,
            open: Vec::new(),
            events: 0,
            bequest: Default::default(),
        }
    }

    pub(super) fn flat(config: FlatCallConfig) -> Self {
        Self {
            is_flat: true,
            hides_precompiles: config.include_precompiles != Some(true),
            inspector: TracingInspector::new(TracingInspectorConfig::from_flat_call_config(&config)),
            ..Self::new(CallConfig::default())
        }
    }

    /// Returns whether the innermost call frame appears in the trace. A hidden frame does not count towards the size limit.
    fn is_shown(&self, host: &Host<'_>) -> bool {
        match self.open.as_slice() {
            [_] => true,
            _ if self.config.only_top_call == Some(true) => false,
            [.., FrameInput::Call(call)] if self.hides_precompiles && call.call_value().is_zero() => !host
                .journaled_state
                .precompile_addresses()
                .contains(&call.bytecode_address),
            _ => true,
        }
    }

    pub(super) fn begin(&mut self, host: &mut Host<'_>, input: &FrameInput, room: &mut Room) {
        self.open.push(input.clone());
        let data_bytes = match input {
            FrameInput::Call(call) => hex(call.input.len()),
            FrameInput::Create(creation) => hex(creation.init_code().len()),
            FrameInput::Empty => 0,
        };
        if self.open.len() == 1 {
            self.top_call_bytes += data_bytes;
            begin_frame(&mut self.top_call, host, input);
        }
        let path_bytes = if self.is_flat {
            self.open.len() * PATH_STEP_BYTES
        } else {
            0
        };
        // The recorder has charged the top frame in advance.
        let frame_bytes = if self.open.len() == 1 { 0 } else { FRAME_BYTES };
        if self.is_shown(host) && room.take(frame_bytes + path_bytes + data_bytes) {
            begin_frame(&mut self.inspector, host, input);
        }
    }

    pub(super) fn end(&mut self, host: &mut Host<'_>, result: &FrameResult, room: &mut Room) {
        // System contracts emit events without any instruction.
        self.take_events(host, room);
        let output_bytes = self.output_bytes(result.interpreter_result());
        let is_shown = self.is_shown(host) && room.take(output_bytes);
        let Some(input) = self.open.pop() else { return };
        if is_shown {
            end_frame(&mut self.inspector, host, &input, result);
        }
        if self.open.is_empty() {
            self.top_call_bytes += output_bytes;
            end_frame(&mut self.top_call, host, &input, result);
        }
    }

    /// Returns the bytes that the output of the innermost call frame counts towards the trace size limit.
    fn output_bytes(&self, result: &InterpreterResult) -> usize {
        let length = result.output.len();
        let repeated = match (self.is_flat, result.is_ok()) {
            // Parity's `trace_replay*` methods repeat the output of the top call.
            (true, _) if self.open.len() == 1 => hex(length),
            // The tree of calls repeats a revert reason as text.
            (false, false) => length.min(REASON_CHARS_MAX + 1) * ESCAPED_CHAR_BYTES,
            _ => 0,
        };
        hex(length) + repeated
    }

    #[inline]
    pub(super) fn before(&mut self, interpreter: &Interpreter, host: &Host<'_>) {
        if interpreter.bytecode.opcode() == SELFDESTRUCT {
            let contract = interpreter.input.target_address();
            let heir = Address::from_word(interpreter.stack.peek(0).unwrap_or_default().into());
            let account = host.journaled_state.inner.state.get(&contract);
            self.bequest = (contract, heir, account.map_or(U256::ZERO, |it| it.info.balance));
        }
    }

    #[inline]
    pub(super) fn after(&mut self, host: &mut Host<'_>, end: Option<InstructionResult>, room: &mut Room) {
        if host.journaled_state.inner.logs.len() != self.events {
            self.take_events(host, room);
        }
        if end == Some(InstructionResult::SelfDestruct) && self.is_shown(host) && room.take(FRAME_BYTES) {
            let (contract, heir, balance) = self.bequest;
            Inspector::<Host<'_>>::selfdestruct(&mut self.inspector, contract, heir, balance);
        }
    }

    /// Adds newly emitted logs to the trace, if logs were requested. After a revert, the journal may have fewer logs
    /// than before.
    fn take_events(&mut self, host: &mut Host<'_>, room: &mut Room) {
        let all = &host.journaled_state.inner.logs;
        let seen = std::mem::replace(&mut self.events, all.len());
        if self.config.with_log == Some(true) && self.is_shown(host) && !room.is_exceeded() {
            let new = all.get(seen..).unwrap_or_default().to_vec();
            for event in new {
                if room.take(EVENT_BYTES + hex(event.data.data.len())) {
                    self.inspector.log(host, event);
                }
            }
        }
    }

    /// Returns a trace of only the top call, and the bytes that it counts. The arguments are those of [`Self::finish`].
    pub(super) fn take_top_call(
        &mut self,
        transaction: &TxEnv,
        gas_used: u64,
        excess: Option<String>,
    ) -> (GethTrace, usize) {
        let alone = Self {
            is_flat: self.is_flat,
            inspector: std::mem::take(&mut self.top_call),
            ..Self::new(CallConfig::default())
        };
        (alone.finish(transaction, gas_used, excess), self.top_call_bytes)
    }

    /// Returns the finished trace. `excess` is the error message to report if the transaction exceeded a resource limit.
    pub(super) fn finish(mut self, transaction: &TxEnv, gas_used: u64, excess: Option<String>) -> GethTrace {
        // A chunk of a genesis snapshot is loaded without a frame.
        if let Some(top) = self
            .inspector
            .traces_mut()
            .nodes_mut()
            .first_mut()
            .filter(|top| top.trace.status.is_none())
        {
            top.trace.caller = transaction.caller;
            top.trace.address = transaction.kind.into_to().unwrap_or_default();
            top.trace.success = true;
        }
        if self.is_flat {
            return self.list().into();
        }
        self.inspector.set_transaction_gas_limit(transaction.gas_limit);
        self.tree(gas_used, excess).into()
    }

    /// Lists the calls without their block and transaction, which the caller knows. As in Parity, the gas of the first call
    /// does not include the transaction's intrinsic gas.
    fn list(self) -> Vec<LocalizedTransactionTrace> {
        let traces = self.inspector.into_parity_builder().into_transaction_traces_iter();
        let unplaced = |trace| LocalizedTransactionTrace {
            trace,
            block_hash: None,
            block_number: None,
            transaction_hash: None,
            transaction_position: None,
        };
        traces.map(unplaced).collect()
    }

    fn tree(self, gas_used: u64, excess: Option<String>) -> CallFrame {
        let mut top = self.inspector.geth_builder().geth_call_traces(self.config, gas_used);
        top.error = excess.or(top.error);
        let has_failed = top.error.is_some();
        let mut frames = vec![&mut top];
        while let Some(frame) = frames.pop() {
            // The library keeps the events of a failed top call, although they were reverted.
            if has_failed {
                frame.logs.clear();
            }
            frame.revert_reason = frame
                .revert_reason
                .take()
                .map(|reason| with_ellipsis(&reason, REASON_CHARS_MAX));
            // The library knows only the selectors that Keccak-256 gives.
            if let (Some(_), None, Some(output)) = (&frame.error, &frame.revert_reason, &frame.output) {
                frame.revert_reason = decode_revert_reason(output).filter(|reason| !reason.is_empty());
            }
            frames.extend(&mut frame.calls);
        }
        top
    }
}

fn begin_frame(inspector: &mut TracingInspector, host: &mut Host<'_>, input: &FrameInput) {
    match input.clone() {
        FrameInput::Call(mut call) => {
            inspector.call(host, &mut call);
        }
        // The inspector derives the address with Keccak-256. The real address replaces it when the frame ends.
        FrameInput::Create(mut creation) => {
            inspector.create(host, &mut creation);
        }
        FrameInput::Empty => {}
    }
}

fn end_frame(inspector: &mut TracingInspector, host: &mut Host<'_>, input: &FrameInput, result: &FrameResult) {
    match (input, result) {
        (FrameInput::Call(call), FrameResult::Call(outcome)) => inspector.call_end(host, call, &mut outcome.clone()),
        (FrameInput::Create(creation), FrameResult::Create(outcome)) => {
            inspector.create_end(host, creation, &mut outcome.clone());
        }
        _ => {}
    }
}
