//! The client side of JSON-RPC, HTTP and TLS, shared by the node, the operator, the bridge and the command lines.
//!
//! - [`jsonrpc`] builds requests and batches, and reads their responses.
//! - [`http`] sends a request and reads a response of bounded size, either by URL or over a stream that is already open.
//! - [`tls`] builds the TLS configuration of a client.
//!
//! Servers are not trusted. The caller chooses the limits, and decides whether to retry or to ask another server.

pub mod http;
pub mod tls;

pub use althing_jsonrpc as jsonrpc;
