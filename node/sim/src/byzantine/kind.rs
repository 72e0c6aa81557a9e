//! The Byzantine behaviours that a plan can assign.

use crate::random::Random;

/// A Byzantine behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LiarKind {
    /// Withholds its messages from some or all peers.
    Silent,
    /// Proposes different blocks to different peers, and votes for several.
    Equivocator,
    /// Two nodes run one identity, each connected to some of the peers.
    Twins,
    /// Signs for others, jumps to huge views, proposes without justification, replays, sends garbage.
    Forger,
    /// Lets one node decide and forges a new view for the others.
    Usurper,
    /// Votes for any block that it receives, and ignores its locks.
    Amnesiac,
    /// Announces false heights, and answers sync with forged blocks or not at all.
    LyingSync,
    /// Denies its newest blocks, and relays their certificates to chosen peers.
    Withholder,
    /// Proposes blocks that fail to execute, have a future timestamp, or have a wrong parent.
    BadBlocks,
    /// Sends one node another body under the header that all others get.
    BodySwapper,
}

impl LiarKind {
    pub fn draw(random: &mut Random) -> Self {
        const ALL: [LiarKind; 14] = [
            LiarKind::Silent,
            LiarKind::Equivocator,
            LiarKind::Equivocator,
            LiarKind::Twins,
            LiarKind::Forger,
            LiarKind::Forger,
            LiarKind::Usurper,
            LiarKind::Usurper,
            LiarKind::Amnesiac,
            LiarKind::LyingSync,
            LiarKind::Withholder,
            LiarKind::Withholder,
            LiarKind::BadBlocks,
            LiarKind::BodySwapper,
        ];
        ALL.get(random.index(ALL.len())).copied().unwrap_or(LiarKind::Silent)
    }
}
