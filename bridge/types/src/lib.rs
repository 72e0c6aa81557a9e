//! Types that the token bridge's agent shares with the operator and the command line (spec/bridge.md).
//!
//! - `config` defines the configuration file that the operator writes and the agent reads.
//! - `status` defines the agent's response to `GET /status`.
//! - `problem` defines the faults that a status can report.
//! - `metrics` names the agent's Prometheus metrics.

mod config;
pub mod metrics;
mod problem;
mod status;

use std::net::SocketAddr;

use alloy_primitives::Address;
use althing_types::genesis::check_spelling;

pub use config::{
    Chain, ClientTls, Config, ConfigError, Endpoints, Fee, Finality, Founding, KnownOwners, Limits, Settings, Signer,
    Timing, is_majority,
};
pub use problem::{Cause, Problem};
pub use status::{ChainStatus, Side, Sides, Stage, Status, Sums, Token, Transfer};

/// The name of the bridge agent's executable.
pub const PROGRAM: &str = "althing-bridge";
/// The name of the file with a [`Config`].
pub const CONFIG_FILE: &str = "agent.json";
/// The bridge agent's port in a pod. It serves `/livez`, `/metrics` and [`STATUS_PATH`] over plain HTTP.
pub const PORT: u16 = 9100;
/// The HTTP path at which the bridge agent serves its [`Status`].
pub const STATUS_PATH: &str = "/status";
/// The maximum size of a [`Status`] encoded as JSON, in bytes.
pub const STATUS_BYTES_MAX: usize = 1 << 20;

/// Returns the command-line arguments for starting [`PROGRAM`]. The bridge agent logs to standard error, writes no
/// files and exits on SIGTERM.
pub fn arguments(config_file: &str, listen: SocketAddr) -> Vec<String> {
    ["--config", config_file, "--listen", &listen.to_string()]
        .map(str::to_owned)
        .into()
}

/// Returns whether `text`, which was parsed as `address`, is in mixed case but fails the EIP-55 checksum. That
/// indicates a typing error, and tokens sent to such an address would be lost.
pub fn is_mistyped(address: Address, text: &str) -> bool {
    check_spelling(text, &address).is_err()
}
