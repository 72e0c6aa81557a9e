//! The rules around a consensus, as pure state machines that the node and the simulator share. They suit every protocol.
//!
//! ```text
//!  peers ◀─▶ Gossip ◀─▶ pool ──▶ PoolReport ──work──▶ consensus ──▶ ledger
//!                                                       ▲ restart     ▲ import
//!                                                   Abstention ◀──── BlockSync ◀─▶ peers
//! ```
//!
//! Invariant: nothing here uses a clock, randomness, a socket, a disk or a thread. A machine takes an event and the time, reads its node
//! through a trait, and returns outputs for the host to carry out.

mod abstention;
pub mod bundles;
pub mod compact;
pub mod gossip;
pub mod import;
mod pool_report;
pub mod retention;
pub mod rollback_check;
pub mod snapshot;
mod start_log;
pub mod sync;
pub mod throttle;
pub mod trust;

pub use abstention::{Abstention, AbstentionEnd, LostVotes};
pub use pool_report::{PoolReport, PoolState, WAITING_REPORTED};
pub use start_log::StartLog;

/// The longest message that a link between peers carries (spec/ledger.md 6).
pub const MESSAGE_LIMIT_BYTES: usize = 8 << 20;
/// A queue to a peer that holds more than this is not drained in a moment.
const CONGESTED_BYTES: usize = 256 * 1024;
