//! The tracers, and geth's options that select one.

use alloy_rpc_types_trace::geth::{CallConfig, GethDebugTracingOptions, GethDefaultTracingOptions, PreStateConfig};

/// The part of an unknown name that an error quotes: it may be a whole program.
const QUOTED_CHARS_MAX: usize = 40;

/// The kind of a trace, with its options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tracer {
    /// The struct logger: every instruction.
    Steps(GethDefaultTracingOptions),
    /// `callTracer`: the tree of calls.
    Calls(CallConfig),
    /// `4byteTracer`: how often each selector was called, by the size of the arguments.
    Selectors,
    /// `prestateTracer`: the accounts that were read, or how they changed.
    Prestate(PreStateConfig),
}

/// Why options select no tracer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TracerError {
    /// With the beginning of its name.
    #[error(
        "tracer {0:?} is not supported, nor is any in JavaScript; accepted: callTracer, prestateTracer, 4byteTracer, or none for the \
         struct logger"
    )]
    Unknown(String),
    /// With the decoder's message.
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
            "prestateTracer" => config.into_pre_state_config().map(Self::Prestate),
            "4byteTracer" => Ok(Self::Selectors),
            other => return Err(TracerError::Unknown(other.chars().take(QUOTED_CHARS_MAX).collect())),
        };
        tracer.map_err(|error| TracerError::Config(error.to_string()))
    }
}
