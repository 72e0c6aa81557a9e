//! The two connections between a pair of nodes.

/// One of the two connections between a pair of nodes. They are separate so that large block transfers never delay a
/// consensus vote.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Lane {
    /// The connection for votes and proposals. When its queue is full, the oldest frame is dropped.
    Consensus,
    /// The connection for block sync and transaction gossip. When its queue is full, the new frame is dropped.
    Bulk,
}

impl Lane {
    /// Both connections to a peer, in the order in which they are opened.
    pub const ALL: [Self; 2] = [Self::Consensus, Self::Bulk];

    /// Returns the name of this connection type in metrics and logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Consensus => "consensus",
            Self::Bulk => "bulk",
        }
    }
}
