//! The finished trace of a transaction, and the shorter forms that replace it when it is too large.

use alloy_rpc_types_trace::geth::GethTrace;
use alloy_rpc_types_trace::parity::{Action, TraceOutput};
use althing_types::Bytes;

/// The bytes that every trace counts besides its content: the transaction's hash, an error, and the JSON around them.
pub(super) const TRACE_BYTES: usize = 512;
/// The bytes that a call frame counts, excluding its input and output. The flat form, which repeats the block and the
/// transaction in each frame, is the longest.
pub(super) const FRAME_BYTES: usize = 768;

/// The trace of one transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trace {
    /// The tracer's result. If the trace is incomplete, this is the top call for the tracers that record calls, and
    /// `None` for the others. A top call that is itself too large has no input and no output.
    pub result: Option<GethTrace>,
    /// Whether everything that the tracer records is there.
    pub is_complete: bool,
    /// An upper bound on the size of the trace in JSON, in bytes.
    pub(super) bytes: usize,
    /// The top call and the bytes that it counts. It replaces a complete trace that turns out to be too large.
    pub(super) top_call: Option<(GethTrace, usize)>,
}

impl Trace {
    /// Creates an incomplete trace from the top call, if the tracer records calls, and the bytes that the call counts.
    pub(super) fn incomplete(top_call: Option<(GethTrace, usize)>) -> Self {
        let (result, bytes) = top_call.unzip();
        Self {
            result,
            is_complete: false,
            bytes: TRACE_BYTES + bytes.unwrap_or(0),
            top_call: None,
        }
    }

    /// Returns an upper bound on the size of the trace in JSON, in bytes.
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Reduces a complete trace to its top call, and a top call to one without input and output. Returns false if
    /// nothing is left to remove.
    pub(crate) fn shorten(&mut self) -> bool {
        if self.is_complete {
            *self = Self::incomplete(self.top_call.take());
            return true;
        }
        let shortest = TRACE_BYTES + FRAME_BYTES;
        if self.bytes <= shortest {
            return false;
        }
        let Some(top_call) = &mut self.result else {
            return false;
        };
        remove_data(top_call);
        self.bytes = shortest;
        true
    }
}

/// Removes the input and the output from a top call.
fn remove_data(top_call: &mut GethTrace) {
    match top_call {
        GethTrace::CallTracer(frame) => {
            frame.input = Bytes::new();
            frame.output = None;
            frame.revert_reason = None;
        }
        GethTrace::FlatCallTracer(calls) => {
            for call in calls {
                match &mut call.trace.action {
                    Action::Call(action) => action.input = Bytes::new(),
                    Action::Create(action) => action.init = Bytes::new(),
                    Action::Selfdestruct(_) | Action::Reward(_) => {}
                }
                match &mut call.trace.result {
                    Some(TraceOutput::Call(result)) => result.output = Bytes::new(),
                    Some(TraceOutput::Create(result)) => result.code = Bytes::new(),
                    None => {}
                }
            }
        }
        _ => {}
    }
}
