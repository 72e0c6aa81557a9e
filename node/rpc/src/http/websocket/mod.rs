//! Buffers WebSocket messages, and passes them to jsonrpsee only when they are complete.
//!
//! jsonrpsee allocates the length that a frame announces, so a 14-byte header could take 16 MiB of the node's memory.
//! Here, buffers grow only as bytes arrive, and count towards the same per-client limit as HTTP bodies.

mod closing;
mod frames;
mod handshake;
mod over_long;
mod stream;

pub(crate) use closing::Closing;
#[cfg(feature = "fuzzing")]
pub(crate) use frames::Frames;
pub(crate) use handshake::Handshake;
pub(crate) use over_long::OVER_LONG;
pub(crate) use stream::WholeMessages;
