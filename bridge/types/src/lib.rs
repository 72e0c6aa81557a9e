//! The files and reports that the operator, the agent of a token bridge and the command line share (spec/bridge.md).

mod config;
pub mod metrics;
mod problem;
mod status;

use std::net::SocketAddr;

use alloy_primitives::Address;

pub use config::{
    Chain, ClientTls, Config, ConfigError, Endpoints, Finality, Founding, Limits, Settings, Signer, Timing,
};
pub use problem::{Cause, Problem};
pub use status::{ChainStatus, Change, Side, Sides, Stage, Status, Sums, Token, Transfer};

/// The agent's program.
pub const PROGRAM: &str = "althing-bridge";
/// The name of the file with a [`Config`].
pub const CONFIG_FILE: &str = "agent.json";
/// The agent's port in a pod. It serves `/livez`, `/metrics` and [`STATUS_PATH`] over plain HTTP.
pub const PORT: u16 = 9100;
/// Answers `GET` with a [`Status`].
pub const STATUS_PATH: &str = "/status";
/// No [`Status`] is longer, as JSON.
pub const STATUS_BYTES_MAX: usize = 1 << 20;

/// The arguments of [`PROGRAM`]. It logs to standard error, writes no file, and ends on SIGTERM.
pub fn arguments(config_file: &str, listen: SocketAddr) -> Vec<String> {
    ["--config", config_file, "--listen", &listen.to_string()]
        .map(str::to_owned)
        .into()
}

/// Whether `text`, which was read as `address`, is in mixed case and lacks the checksum of EIP-55. Tokens for such an address are lost.
pub fn is_mistyped(address: Address, text: &str) -> bool {
    let is_mixed = text.contains(|it| ('a'..='f').contains(&it)) && text.contains(|it| ('A'..='F').contains(&it));
    is_mixed && address.to_checksum(None) != text
}
