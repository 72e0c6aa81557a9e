//! Traces: what is asked, and why there is none.

pub use alloy_rpc_types_trace::geth::{GethDebugTracingOptions, GethTrace};

use super::{BackendError, CallFailure};

/// The tracer and its bound.
#[derive(Clone, Debug)]
pub struct TraceOptions {
    /// As the client gave them. The listener sees to `timeout`.
    pub geth: GethDebugTracingOptions,
    /// Recording ends when the traces of the request take about so many bytes.
    pub bytes_max: usize,
}

/// Why there is no trace. A transaction or a call that fails has one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceError {
    /// The options select no tracer, for this reason.
    Tracer(String),
    /// It takes more than [`TraceOptions::bytes_max`].
    TooLong,
    /// The call could not begin.
    Call(CallFailure),
    Backend(BackendError),
}

impl From<BackendError> for TraceError {
    fn from(error: BackendError) -> Self {
        Self::Backend(error)
    }
}
