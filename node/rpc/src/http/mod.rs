//! The HTTP and WebSocket server. It accepts connections, reads requests within their limits, and writes the responses.

mod adapter;
mod bearer;
pub(crate) mod body;
pub(crate) mod connection;
pub(crate) mod error;
pub(crate) mod origins;
pub(crate) mod path;
mod request;
pub(crate) mod server;
pub(crate) mod transport;
pub(crate) mod websocket;
