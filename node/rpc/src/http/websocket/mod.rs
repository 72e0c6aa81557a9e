//! WebSocket messages reach the transport only when they have arrived whole.
//!
//! The transport allocates the length that a frame announces: 14 bytes of a client would take 16 MiB of this node. Here memory grows
//! with the bytes that arrive, and is charged to the client like that of HTTP bodies.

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
