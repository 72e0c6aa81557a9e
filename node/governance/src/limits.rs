//! The limits of the governance state (docs/reference/limits.md).

/// Bounds on the state. Every call pays for reading all of it, so they are chosen such that a vote fits the lowest
/// `tx_gas_limit` when all are reached at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GovernanceLimits;

impl GovernanceLimits {
    /// The maximum number of members of a group, counting sealers and observers.
    pub const MEMBERS: usize = 1_024;
    /// The maximum number of committee seats, which is the same as in a genesis.
    pub const SEATS: usize = 256;
    /// The maximum number of proposals for which one account has votes that are open or were recently withdrawn.
    pub const VOTES_OF_AN_ACCOUNT: usize = 16;
    /// The maximum number of changes in a proposal.
    pub const CHANGES: usize = 128;
    /// The maximum length of a proposal's title, in bytes.
    pub const TITLE_BYTES: usize = 80;
    /// The number of passed proposals whose id and title the state keeps.
    pub const PASSED: usize = 16;
    /// Maximum number of operator accounts (permitted contract deployers).
    pub const OPERATORS: usize = 256;
    /// The maximum number of change counters (the sequence numbers that prevent replayed votes) for accounts'
    /// permission to deploy and their frozen status. These counters are never deleted.
    pub const ACCOUNTS: usize = 4_096;
    /// The maximum number of nodes and seats that votes have ever changed, beyond which no new one is admitted. Their
    /// change counters are never deleted either.
    pub const NODES_AND_SEATS: usize = 2_048;
    /// The maximum number of links, including closed ones.
    pub const LINKS: usize = 32;
    /// The maximum length of the reason in a node-restart lease request, in bytes.
    pub const REASON_BYTES: usize = 128;
    /// The maximum size of the encoded governance state, in bytes. It fits everything else at its limit.
    pub const BYTES: usize = 2 << 20;

    /// Returns how many bytes the open proposals with a vote of one account may have together, in a committee with this
    /// many seats. The share shrinks as the committee grows, so that a minority cannot make every call expensive.
    pub fn proposal_bytes(seats: usize) -> usize {
        ((64 << 10) / seats.max(1)).clamp(2 << 10, 16 << 10)
    }
}
