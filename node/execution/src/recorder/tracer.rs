//! The tracers, and geth's options that select one.

use alloy_rpc_types_trace::geth::{
    CallConfig, FlatCallConfig, GethDebugTracingOptions, GethDefaultTracingOptions, PreStateConfig,
};
use althing_types::text::shortened;

/// The maximum number of characters of an unknown tracer's name that an error quotes. The name may be a whole
/// JavaScript program.
const QUOTED_CHARS_MAX: usize = 40;

/// The kind of a trace, with its options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tracer {
    /// The struct logger: every instruction.
    Steps(GethDefaultTracingOptions),
    /// `callTracer`: the tree of calls.
    Calls(CallConfig),
    /// `flatCallTracer`: the calls as a list, in Parity's format.
    FlatCalls(FlatCallConfig),
    /// `4byteTracer`: how often each selector was called, by the size of the arguments.
    Selectors,
    /// `prestateTracer`: the accounts that were read, or how they changed.
    Prestate(PreStateConfig),
}

/// The reason why a request's tracing options are rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TracerError {
    /// The requested tracer is not supported. Holds the beginning of its name.
    #[error(
        "tracer {0:?} is not supported, nor is any in JavaScript; accepted: callTracer, flatCallTracer, prestateTracer, 4byteTracer, or none for the \
         struct logger"
    )]
    Unknown(String),
    /// The `tracerConfig` is invalid. Holds the decoder's error message.
    #[error("tracerConfig: {0}")]
    Config(String),
}

impl TryFrom<&GethDebugTracingOptions> for Tracer {
    type Error = TracerError;

    fn try_from(options: &GethDebugTracingOptions) -> Result<Self, TracerError> {
        let config = options.tracer_config.clone();
        let tracer = match options.tracer.as_ref().map_or("", |tracer| tracer.as_str()) {
            "" => Ok(Self::Steps(options.config)),
            "callTracer" => config.into_call_config().map(Self::Calls),
            "flatCallTracer" => config.into_flat_call_config().map(Self::FlatCalls),
            "prestateTracer" => config.into_pre_state_config().map(Self::Prestate),
            "4byteTracer" => Ok(Self::Selectors),
            other => return Err(TracerError::Unknown(shortened(other, QUOTED_CHARS_MAX))),
        };
        tracer.map_err(|error| TracerError::Config(error.to_string()))
    }
}
