//! The client for nodes: fetches `althing_status` and chain state and submits transactions, with the agency's admin certificate.
//!
//! It connects to pod addresses and verifies the names in certificates, so that it depends neither on DNS nor on ready endpoints. A node
//! that does not answer has no report, and counts as down when the restart of another is decided.

mod agents;
mod client;
mod limits;
mod reports;

pub use agents::{AgentAnswer, AgentAnswers, ask_agents};
pub use client::{
    AdminCredentials, CredentialsError, RequestError, RpcAddress, TlsConfigCache, exchange_bundles, fetch_chain,
    fetch_removals, fetch_report, send, tls_over,
};
pub use limits::GroupCounts;
pub(crate) use limits::PARSED_BYTES_MAX;
pub use reports::{PollRate, PollResult, ReportCache};
