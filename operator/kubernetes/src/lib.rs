//! The Kubernetes edge: a plan becomes objects of the API server.
//!
//! ```text
//! watch ─▶ cache ─▶ observe ─▶ plan_namespace ─▶ lower ─▶ diff ─▶ apply ─▶ status
//!  io       │        pure       althing-operator   pure     pure     io       io
//! nodes ─▶ node_client ┘                                             └─▶ back into the cache
//! ```
//!
//! One driver works through namespaces, because a namespace is a trust domain: everything a decision needs (whose seat, which
//! quorum, whose turn) is in it, and nothing outside of it may matter.

pub mod admin;
pub mod apply;
pub mod cache;
pub mod child;
pub mod cli;
pub mod diff;
pub mod driver;
pub mod events;
mod json;
pub mod leader;
pub mod lower;
pub mod metrics;
pub mod names;
pub mod namespace_claim;
pub mod node_client;
pub mod observe;
pub mod placement;
mod program;
pub mod queue;
mod response;
mod run;
pub mod secret_cache;
pub mod secrets;
pub mod settings;
#[cfg(test)]
mod testing;
pub mod tls_provider;

pub use program::main;
pub use run::run;
