//! The node's JSON-RPC 2.0 server. It serves Ethereum's and FISCO's methods over HTTP and WebSocket on one port, and
//! over FISCO's SDK protocol, the *channel*, on a second. Both ports share the same methods and limits.
//!
//! ```text
//! http ─▶ jsonrpsee ─▶ http::adapter ─────────┐
//!                                             ├─▶ dispatch, batch ─▶ eth, fisco, administration ─▶ backend
//! channel ─┬──────────────────────────────────┘
//!          └─▶ amop ◀─▶ peers
//! ```
//!
//! The path `/group/<id>` or `/group/<name>` serves that group as an Ethereum chain, and `/` serves the node's default group. FISCO's
//! methods take the group as a parameter, and work at every path. Administrative methods need the admin certificate of
//! the node's agency or, on a loopback port without TLS, the [`AdminToken`].
//!
//! # Modules
//!
//! - Transports: `http` serves HTTP and WebSocket connections, and connects the jsonrpsee library to the dispatcher.
//!   `channel` is FISCO's protocol, and `amop` routes its messages between applications.
//! - Access control: `client`, `http::bearer` and `token` authenticate a client by a certificate, a bearer token and the
//!   admin token. `admission` authorises each call, and `audit` writes the audit log.
//! - Dispatch: `methods` is the table of methods, and `work` defines the kinds of handlers. `dispatch` and `batch` run
//!   them, with `blocking` for expensive ones. `session` is a handler's context.
//! - Handlers: `eth`, `fisco` and `administration`. `types` parses their parameters, and `response_writer` and `error`
//!   produce their responses.
//! - `backend` has the traits through which handlers reach the node.
//! - `limits` bounds what each client can use, and `metrics` counts requests and connections.
//!
//! # Invariants
//!
//! - No input from a client causes a panic or unbounded growth. The configurable bounds are in [`Limits`].
//! - Transactions, receipts, code and logs are read only through `blocking`, because clients control their size.
//! - Results, errors and notifications of unbounded size are serialised only by `response_writer`. They count towards
//!   the node's one budget, `limits::response_budget`, until they are sent.
//! - Responses are never truncated silently. An oversized response becomes an error that states the limit, and an
//!   incomplete trace carries such an error.

mod administration;
mod admission;
pub mod amop;
pub mod audit;
pub mod backend;
mod batch;
mod blocking;
mod channel;
mod client;
mod dispatch;
mod error;
mod eth;
mod fisco;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod http;
mod limits;
#[cfg(test)]
mod longest;
mod methods;
mod metrics;
mod proof_trees;
mod response_writer;
mod session;
mod token;
mod types;
mod work;

pub use channel::ChannelConfig;
pub use client::{Client, ClientRefusal, ListenerTls};
pub use http::origins::Origins;
pub use http::server::{LocalPort, ServeConfig, ServeError, ServerHandle, serve};
pub use limits::Limits;
pub use methods::method_names;
pub use token::AdminToken;
