//! Records the trace of one transaction, through hooks in the loop that also executes blocks (`frames`).
//!
//! Recording is invisible to the transaction. Everything recorded is first charged to a size budget, the [`Room`], and
//! recording stops when that is exhausted. The transaction runs on, because later ones depend on its effects.

mod calls;
mod prestate;
mod room;
mod steps;
mod trace;
mod tracer;

use alloy_rpc_types_trace::geth::FourByteFrame;
use althing_types::StateError;
use revm::Inspector;
use revm::handler::FrameResult;
use revm::interpreter::{FrameInput, InstructionResult, Interpreter};
use revm_inspectors::tracing::FourByteInspector;

use calls::Calls;
use prestate::Prestate;
use room::Room;
pub use room::TraceTooLong;
use steps::Steps;
pub use trace::Trace;
use trace::{FRAME_BYTES, TRACE_BYTES};
pub use tracer::{Tracer, TracerError};

use crate::host::Host;

/// The bytes that one entry of `4byteTracer` counts towards the trace size limit.
const SELECTOR_BYTES: usize = 128;

/// Hooks that run before and after each EVM instruction. The interpreter loop is compiled separately for each
/// implementation, so the no-op `()` adds no cost to blocks.
pub(crate) trait StepObserver {
    #[inline(always)]
    fn before_step(&mut self, _interpreter: &Interpreter, _host: &mut Host<'_>) {}

    /// Called after each instruction. `_end` is the reason why the frame stops at this instruction, if it does.
    #[inline(always)]
    fn after_step(&mut self, _interpreter: &Interpreter, _host: &mut Host<'_>, _end: Option<InstructionResult>) {}
}

impl StepObserver for () {}

/// Collects the trace of one transaction within a size budget.
pub(crate) struct Recorder {
    record: Record,
    bytes_max: usize,
    room: Room,
}

enum Record {
    Steps(Steps),
    Calls(Box<Calls>),
    Selectors(FourByteInspector),
    Prestate(Prestate),
}

impl Recorder {
    /// Creates a recorder for the next transaction, with a size budget of `bytes_max`.
    pub(crate) fn new(tracer: Tracer, bytes_max: usize) -> Box<Self> {
        let record = match tracer {
            Tracer::Steps(options) => Record::Steps(Steps::new(options)),
            Tracer::Calls(config) => Record::Calls(Box::new(Calls::new(config))),
            Tracer::FlatCalls(config) => Record::Calls(Box::new(Calls::flat(config))),
            Tracer::Selectors => Record::Selectors(FourByteInspector::default()),
            Tracer::Prestate(config) => Record::Prestate(Prestate::new(config)),
        };
        let mut room = Room::new(bytes_max);
        room.take(TRACE_BYTES);
        if matches!(record, Record::Calls(_)) {
            // Every transaction shows a top call, even one that runs without a frame.
            room.take(FRAME_BYTES);
        }
        Box::new(Self {
            record,
            bytes_max,
            room,
        })
    }

    /// Records the start of a call or creation, before its permissions are checked.
    pub(crate) fn begin(&mut self, host: &mut Host<'_>, input: &FrameInput) {
        match (&mut self.record, input) {
            (Record::Calls(calls), _) => calls.begin(host, input, &mut self.room),
            (Record::Selectors(selectors), FrameInput::Call(call)) if !self.room.is_exceeded() => {
                let known = selectors.inner().len();
                selectors.call(host, &mut call.clone());
                self.room.take((selectors.inner().len() - known) * SELECTOR_BYTES);
            }
            _ => {}
        }
    }

    /// Records the end of the innermost call frame.
    pub(crate) fn end(&mut self, host: &mut Host<'_>, result: &FrameResult) {
        match &mut self.record {
            Record::Steps(steps) => steps.end(result.interpreter_result()),
            Record::Calls(calls) => calls.end(host, result, &mut self.room),
            Record::Selectors(_) | Record::Prestate(_) => {}
        }
    }

    /// Returns the trace of the transaction that has just run on `host`. It is incomplete if the size budget was
    /// exceeded.
    pub(crate) fn finish(self, host: &Host<'_>, gas_used: u64) -> Result<Trace, StateError> {
        let Self {
            mut record,
            bytes_max,
            mut room,
        } = self;
        let excess = host.chain.meter.excess().map(|excess| excess.to_string());
        let top_call = match &mut record {
            Record::Calls(calls) => Some(calls.take_top_call(&host.tx, gas_used, excess.clone())),
            _ => None,
        };
        if room.is_exceeded() {
            return Ok(Trace::incomplete(top_call));
        }
        let result = match record {
            Record::Steps(steps) => steps.finish(gas_used, excess, &mut room).into(),
            Record::Calls(calls) => calls.finish(&host.tx, gas_used, excess),
            Record::Selectors(selectors) => FourByteFrame::from(selectors).into(),
            Record::Prestate(prestate) => prestate.finish(host, &mut room)?.into(),
        };
        let Some(left) = room.left() else {
            return Ok(Trace::incomplete(top_call));
        };
        Ok(Trace {
            result: Some(result),
            is_complete: true,
            bytes: bytes_max - left,
            top_call,
        })
    }
}

impl StepObserver for Recorder {
    #[inline]
    fn before_step(&mut self, interpreter: &Interpreter, host: &mut Host<'_>) {
        if self.room.is_exceeded() {
            return;
        }
        match &mut self.record {
            Record::Steps(steps) => steps.before(interpreter, &mut self.room),
            Record::Calls(calls) => calls.before(interpreter, host),
            Record::Selectors(_) | Record::Prestate(_) => {}
        }
    }

    #[inline]
    fn after_step(&mut self, interpreter: &Interpreter, host: &mut Host<'_>, end: Option<InstructionResult>) {
        if self.room.is_exceeded() {
            return;
        }
        match &mut self.record {
            Record::Steps(steps) => steps.after(interpreter, end, &mut self.room),
            Record::Calls(calls) => calls.after(host, end, &mut self.room),
            Record::Selectors(_) | Record::Prestate(_) => {}
        }
    }
}
