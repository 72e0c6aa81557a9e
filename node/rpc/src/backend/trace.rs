//! The options and errors of the `debug_trace*` methods.

pub use alloy_rpc_types_trace::geth::{GethDebugTracingOptions, GethTrace};

use super::{BackendError, CallFailure};

/// The choice of tracer for a `debug_trace*` request, and the size limit of its result.
#[derive(Clone, Debug)]
pub struct TraceOptions {
    /// The tracing options as the client sent them. The RPC server enforces their `timeout`, so the backend need not.
    pub geth: GethDebugTracingOptions,
    /// The approximate size limit for all traces of the request, in bytes. Recording stops when it is reached.
    pub bytes_max: usize,
}

/// The reason why a trace could not be produced. A transaction or call that fails during execution still has a trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceError {
    /// The options do not select a supported tracer. Holds the reason.
    Tracer(String),
    /// The trace would exceed [`TraceOptions::bytes_max`].
    TooLong,
    /// The call was rejected before execution started.
    Call(CallFailure),
    Backend(BackendError),
}

impl From<BackendError> for TraceError {
    fn from(error: BackendError) -> Self {
        Self::Backend(error)
    }
}
