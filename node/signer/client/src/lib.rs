//! Signs with a key in a hardware security module (HSM), by asking the signer that has access to it (ADR 0108).
//!
//! All calls block, for at most a few seconds. The signer is not trusted to be correct: every signature is verified
//! before it is returned.
//!
//! # Modules
//!
//! - `connection` speaks the protocol with one replica of the signer.
//! - `remote_key` signs over a pool of connections, and creates the references to keys.
//! - `monitored_key` adds what a long-running program needs: it notices faults and recoveries without being asked to sign.

mod connection;
mod monitored_key;
mod remote_key;

pub use monitored_key::MonitoredKey;
pub use remote_key::{RemoteKey, probe};
