//! JSON-RPC 2.0 over HTTP and WebSocket on one port: each group as an Ethereum chain, and FISCO's methods beside them.
//!
//! ```text
//! TCP ─▶ TLS? ─▶ server: connections, paths, CORS ─▶ transport: HTTP bodies, WebSocket messages, batches
//!                                                         │
//!                             batch ─▶ dispatch: table, admission, deadline, where it runs
//!                                       │                                    │
//!                    eth, fisco, administration: handlers              subscriptions
//!                                       └────────┬───────────────────────────┘
//!                                   backend: NodeBackend, GroupBackend (the shell implements them)
//! ```
//!
//! - `/group/<id>` is that group as an Ethereum chain, `/` the node's default group. FISCO's methods, which name their
//!   group in their parameters, are served at every path.
//! - A second port serves FISCO's channel protocol (`channel`). It shares the methods, the limits and each client's share of them.
//! - Administrative methods need the admin certificate of the node's own agency, or on a plain loopback port the [`AdminToken`].
//! - Invariant: nothing a client sends panics or grows without a bound; every bound is in [`Limits`].
//! - Invariant: a transaction, a receipt, code or events are read in `blocking` only, because a client chooses their size.
//! - Invariant: answers are never cut. An oversized answer becomes an error that states the limit.

mod adapter;
mod administration;
mod admission;
pub mod amop;
pub mod backend;
mod batch;
mod blocking;
mod channel;
mod client;
pub(crate) mod connection;
mod dispatch;
mod error;
mod eth;
mod fisco;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod http;
mod limits;
mod methods;
mod metrics;
mod request;
mod result_buffer;
mod session;
mod token;
mod types;
mod work;

pub use channel::ChannelConfig;
pub use client::{Client, ClientRefusal, ListenerTls};
pub use http::origins::Origins;
pub use http::server::{ServeConfig, ServeError, ServerHandle, serve};
pub use limits::Limits;
pub use methods::method_names;
pub use token::AdminToken;
