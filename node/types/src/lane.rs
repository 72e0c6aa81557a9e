//! The two connections between a pair of nodes.

/// One of the two connections of a pair of nodes, so that megabytes of sync never stand before a vote.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Lane {
    /// Votes and proposals. A full queue drops its oldest frame.
    Consensus,
    /// Sync and gossip. A full queue drops the new frame.
    Bulk,
}

impl Lane {
    /// Both lanes, in the order they are dialled.
    pub const ALL: [Self; 2] = [Self::Consensus, Self::Bulk];

    /// The name of this lane in metrics and logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Consensus => "consensus",
            Self::Bulk => "bulk",
        }
    }
}
