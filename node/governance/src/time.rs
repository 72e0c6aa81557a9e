//! Block time, and the ages at which records expire.

/// Blocks after which a vote, or an approval that is not carried out, is too old.
pub const VOTE_BLOCKS: u64 = 10_000;
/// The same bound in milliseconds of block time: seven days.
pub const VOTE_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// How long a blocked step or a requested lease waits for proofs of life, in milliseconds of block time.
pub const WAIT_MS_MAX: u64 = 600_000;

/// The block in which a call executes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockTime {
    pub height: u64,
    /// Its time, milliseconds since 1970.
    pub unix_ms: u64,
}

impl BlockTime {
    /// Whether a vote or an approval of this block is too old at `now`.
    pub(crate) const fn is_expired(self, now: Self) -> bool {
        // An idle group makes no blocks, so a count of blocks alone would keep a vote open indefinitely.
        now.height.saturating_sub(self.height) >= VOTE_BLOCKS || now.unix_ms.saturating_sub(self.unix_ms) >= VOTE_MS
    }
}
