//! The options and errors of the `debug_trace*` methods.

pub use alloy_rpc_types_trace::geth::{GethDebugTracingOptions, GethTrace};
use althing_types::B256;

use super::{BackendError, CallFailure};

/// The choice of tracer for a `debug_trace*` request, and the size limit of its result.
#[derive(Clone, Debug)]
pub struct TraceOptions {
    /// The tracing options as the client sent them. The RPC server enforces their `timeout`, so the backend need not.
    pub geth: GethDebugTracingOptions,
    /// The size limit for all traces of the request in JSON, in bytes.
    pub bytes_max: usize,
}

/// The trace of one committed transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionTrace {
    /// The transaction's hash.
    pub hash: B256,
    /// The tracer's result. If the trace is incomplete, this is the top call for the tracers that record calls, and
    /// `None` for the others.
    pub result: Option<GethTrace>,
    /// False if the trace was too large for [`TraceOptions::bytes_max`].
    pub is_complete: bool,
}

/// The reason why a trace could not be produced. A transaction or call that fails during execution still has a trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceError {
    /// The options do not select a supported tracer. Holds the reason.
    Tracer(String),
    /// A call's trace would exceed [`TraceOptions::bytes_max`], or a block's traces would even if all were incomplete.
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
