//! The ledger node, `althing-node`. It runs a replica (the crate `althing-replica`) for each of its groups, and
//! connects them to the peer network, the RPC server and the disk.
//!
//! ```text
//! program ─▶ app ─▶ supervisor ◀── files (config.ini, conf/)
//!                       │ starts
//!                       ▼
//! clients ─▶ backend ─▶ group (one for each ledger) ◀─▶ peers
//!                       ├─▶ backup
//!                       └─▶ metrics ─▶ admin
//! ```
//!
//! # Modules
//!
//! - `program` parses the arguments, and `app` starts and stops the node. `commands` has the subcommands that do one
//!   job and exit, and the read-only node of a rehearsal. `release` lists the protocols and formats that the program supports.
//! - [`extension`] is the interface for a user's own system contracts, which a `main` of its own passes to [`program::main`].
//! - `files` reads the node's configuration, keys and certificates.
//! - `supervisor` starts and stops groups, reloads changed files, and reopens groups after a temporary fault.
//! - `group` runs one group's replica. Its documentation describes the threads.
//! - `backend` implements the traits through which `althing-rpc` reaches the groups.
//! - `tls` authenticates clients by certificate or admin token, and configures TLS to S3 and Vault.
//! - `relay` carries the messages that belong to no group: those between applications (AMOP), and agencies' signed
//!   bundles.
//! - `backup` backs up and restores ledgers (ADR 0095), and `encryption` manages the key for encryption at rest (ADR
//!   0096).
//! - `admin` serves `/livez`, `/readyz`, `/metrics` and `/status`, and `metrics` defines the metrics.
//! - `os` has clocks, logging, durable file writes and resource limits.
//!
//! # Invariants
//!
//! - The failure of one group affects no other group.
//! - Nothing is acknowledged to a client before it is durable.
//! - The consensus receives the time as an input, and never reads a clock.

pub mod admin;
pub mod app;
pub mod backend;
mod backup;
mod commands;
pub mod encryption;
pub mod files;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod group;
pub mod metrics;
pub mod os;
pub mod program;
#[cfg(test)]
mod recorded_frames_tests;
pub mod relay;
pub mod release;
pub mod supervisor;
mod tls;

pub use althing_execution::extension;

/// The version of this program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
