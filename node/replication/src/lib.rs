//! The protocols that replicate a ledger alongside the consensus, such as transaction gossip and block sync. They are
//! pure state machines that work with every consensus protocol. Their *host* is the node or the simulator.
//!
//! ```text
//!  peers ◀─▶ Gossip ◀─▶ pool ──▶ PoolReport ──work──▶ consensus ──▶ ledger
//!                                                       ▲ restart     ▲ import
//!                                                   Abstention ◀──── BlockSync ◀─▶ peers
//! ```
//!
//! Invariant: nothing here uses a clock, randomness, a socket, a disk or a thread. A state machine takes an event and
//! the time, reads its node's state through a trait, and returns outputs for the host to carry out.
//!
//! # Modules
//!
//! Transactions:
//!
//! - `gossip` spreads pending transactions among the members of a group.
//! - `pool_report` tells the consensus when the pool needs a block.
//! - `compact` shrinks proposals by leaving out transactions that the receiver already has.
//!
//! Blocks and state:
//!
//! - `sync` fetches the blocks that a node lacks, and `import` checks that they extend its ledger.
//! - `snapshot` lets a new node download a recent state instead of executing all blocks.
//! - `trust` checks a ledger from any source against the node's genesis, checkpoint and installed recoveries.
//! - `retention` decides which old blocks are safe to prune.
//!
//! Protection against voting twice:
//!
//! - `abstention` stops a node from voting where it may have lost its earlier votes.
//! - `rollback_check` asks peers whether an external database has lost votes.
//! - `start_log` supplies the vote log records for each start of the consensus.
//!
//! Besides these, `bundles` spreads the agencies' signed public data, `turn_times` finds slow leaders, and `throttle`
//! provides rate limits.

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
mod turn_times;

pub use abstention::{Abstention, AbstentionEnd, LostVotes};
pub use pool_report::{PoolReport, PoolState, WAITING_REPORTED};
pub use start_log::StartLog;
pub use turn_times::TurnTimes;

/// The longest message that a link between peers carries (spec/ledger.md 6).
pub const MESSAGE_LIMIT_BYTES: usize = 8 << 20;
/// The size of a peer's send queue above which its link counts as congested.
const CONGESTED_BYTES: usize = 256 * 1024;
