//! Names the gauges of a node that `status` and `doctor` share.

pub use althing_operator::metrics::{Sample, named, sample};

/// The gauge that is 1 for each group that has halted on a node, or did not start.
pub const HALTED: &str = "althing_group_halted";
/// The gauge that is 1 for each group in which the node is a sealer but casts no consensus votes, because its record of
/// earlier votes may have been lost.
pub(crate) const ABSTAINING: &str = "althing_abstaining";
/// The gauge that counts the blocks by which a node lags behind the highest block that a peer has announced.
pub(crate) const BEHIND: &str = "althing_blocks_behind";
/// The gauge that holds the height at which a group has two different certified blocks, or 0 if it has not forked.
pub const FORK: &str = "althing_fork_height";
/// The gauge that is non-zero while a node refuses a quorum-recovery document, either in the file `group.N.recovery` or
/// in a peer's next block.
pub const RECOVERY_REFUSED: &str = "althing_recovery_refused";
