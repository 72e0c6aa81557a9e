//! Records one transaction for a tracer, from within the loops that also run blocks (`frames`).
//!
//! A recorder changes nothing that the transaction can see. It pays for everything from a [`Room`] before it keeps it, and ends the
//! transaction when that is used up.

mod calls;
mod prestate;
mod room;
mod steps;
mod tracer;

use alloy_rpc_types_trace::geth::{FourByteFrame, GethTrace};
use althing_types::{StateError, StateReader};
use revm::Inspector;
use revm::handler::FrameResult;
use revm::interpreter::{FrameInput, InstructionResult, Interpreter};
use revm_inspectors::tracing::FourByteInspector;

use calls::Calls;
use prestate::Prestate;
pub(crate) use room::Room;
pub use room::TraceTooLong;
use steps::Steps;
pub use tracer::{Tracer, TracerError};

use crate::host::Host;
use crate::work::Excess;

/// Bytes of one selector with its size and count.
const SELECTOR_BYTES: usize = 128;

/// Is told of each instruction. The loop is compiled once for each implementation, so `()` costs blocks nothing.
pub(crate) trait StepObserver {
    #[inline(always)]
    fn before_step(&mut self, _interpreter: &Interpreter, _host: &mut Host<'_>) {}

    /// `end` is why the frame stops here, if it does.
    #[inline(always)]
    fn after_step(&mut self, _interpreter: &Interpreter, _host: &mut Host<'_>, _end: Option<InstructionResult>) {}
}

impl StepObserver for () {}

pub(crate) struct Recorder {
    record: Record,
    room: Room,
}

enum Record {
    Steps(Steps),
    Calls(Box<Calls>),
    Selectors(FourByteInspector),
    Prestate(Prestate),
}

impl Recorder {
    /// For the transaction that the host runs next.
    pub(crate) fn new(tracer: Tracer, room: Room, host: &Host<'_>) -> Box<Self> {
        let record = match tracer {
            Tracer::Steps(options) => Record::Steps(Steps::new(options)),
            Tracer::Calls(config) => Record::Calls(Box::new(Calls::new(config))),
            Tracer::Selectors => Record::Selectors(FourByteInspector::default()),
            Tracer::Prestate(config) => Record::Prestate(Prestate::new(config, host)),
        };
        Box::new(Self { record, room })
    }

    /// A call or a creation is about to be checked against the rights.
    pub(crate) fn begin(&mut self, host: &mut Host<'_>, input: &FrameInput) {
        match (&mut self.record, input) {
            (Record::Calls(calls), _) => calls.begin(host, input, &mut self.room),
            (Record::Selectors(selectors), FrameInput::Call(call)) => {
                let known = selectors.inner().len();
                selectors.call(host, &mut call.clone());
                self.room.take((selectors.inner().len() - known) * SELECTOR_BYTES);
            }
            _ => {}
        }
        self.stop_when_full(host);
    }

    /// The innermost open frame has ended.
    pub(crate) fn end(&mut self, host: &mut Host<'_>, result: &FrameResult) {
        match &mut self.record {
            Record::Steps(steps) => steps.end(result.interpreter_result()),
            Record::Calls(calls) => calls.end(host, result, &mut self.room),
            Record::Selectors(_) | Record::Prestate(_) => {}
        }
        self.stop_when_full(host);
    }

    fn stop_when_full(&self, host: &mut Host<'_>) {
        if self.room.is_exceeded() {
            host.chain.meter.exceed(Excess::Trace);
        }
    }

    pub(crate) const fn is_full(&self) -> bool {
        self.room.is_exceeded()
    }

    /// The trace of the transaction that the host has just run over `state`, and the room that is left.
    pub(crate) fn finish(
        self,
        host: &Host<'_>,
        state: &dyn StateReader,
        gas_used: u64,
    ) -> Result<Result<(GethTrace, Room), TraceTooLong>, StateError> {
        let Self { record, mut room } = self;
        if room.is_exceeded() {
            return Ok(Err(TraceTooLong));
        }
        let excess = host.chain.meter.excess().map(|excess| excess.to_string());
        let trace = match record {
            Record::Steps(steps) => steps.finish(gas_used, excess, &mut room).into(),
            Record::Calls(calls) => calls.finish(host.tx.gas_limit, gas_used, excess).into(),
            Record::Selectors(selectors) => FourByteFrame::from(selectors).into(),
            Record::Prestate(prestate) => prestate.finish(host, state, &mut room)?.into(),
        };
        Ok(room
            .take(size_of::<GethTrace>())
            .then_some((trace, room))
            .ok_or(TraceTooLong))
    }
}

impl StepObserver for Recorder {
    #[inline]
    fn before_step(&mut self, interpreter: &Interpreter, host: &mut Host<'_>) {
        match &mut self.record {
            Record::Steps(steps) => steps.before(interpreter, &mut self.room),
            Record::Calls(calls) => calls.before(interpreter, host),
            Record::Selectors(_) | Record::Prestate(_) => {}
        }
    }

    #[inline]
    fn after_step(&mut self, interpreter: &Interpreter, host: &mut Host<'_>, end: Option<InstructionResult>) {
        match &mut self.record {
            Record::Steps(steps) => steps.after(interpreter, end, &mut self.room),
            Record::Calls(calls) => calls.after(host, end, &mut self.room),
            Record::Selectors(_) | Record::Prestate(_) => {}
        }
        self.stop_when_full(host);
    }
}
