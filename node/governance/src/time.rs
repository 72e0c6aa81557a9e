//! Block time, and the ages at which records expire.

/// The age at which a vote, or an approved promotion that is not carried out, expires, in milliseconds of block time:
/// seven days.
pub const VOTE_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// How long a blocked role change or a requested node-restart lease waits for liveness attestations, in milliseconds of
/// block time.
pub const WAIT_MS_MAX: u64 = 600_000;

/// The height and time of the block in which a governance call executes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockTime {
    pub height: u64,
    /// The block's time, in milliseconds since 1970.
    pub unix_ms: u64,
}

impl BlockTime {
    /// Returns whether a vote or an approval that was recorded in this block has expired at `now`.
    pub(crate) const fn is_expired(self, now: Self) -> bool {
        // Expiry goes by time, whereas FISCO counts 10,000 blocks. A busy group makes that many in 17 minutes, and
        // people take days to vote.
        now.unix_ms.saturating_sub(self.unix_ms) >= VOTE_MS
    }
}
