//! Block time, and the ages at which records expire.

/// The age at which a vote, or an approval that is not carried out, expires, in milliseconds of block time: seven days.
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
        // Not by blocks, as in FISCO: a busy group makes its 10,000 in 17 minutes, and people take days.
        now.unix_ms.saturating_sub(self.unix_ms) >= VOTE_MS
    }
}
