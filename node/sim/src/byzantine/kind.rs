//! The Byzantine behaviours that a plan can assign.

use crate::random::Random;

/// A Byzantine behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LiarKind {
    /// Says nothing, or nothing to some.
    Silent,
    /// Proposes different blocks to different peers, and votes for several.
    Equivocator,
    /// Two nodes run one identity, each known to a part of the others.
    Twins,
    /// Signs for others, jumps to huge views, proposes without justification, replays, sends garbage.
    Forger,
    /// Lets one node decide and forges a new view for the others.
    Usurper,
    /// Votes for whatever it hears of, and forgets its locks.
    Amnesiac,
    /// Claims heights it has not, and answers sync with forged blocks.
    LyingSync,
    /// Proposes blocks that do not execute, come from the future, or stand on another parent.
    BadBlocks,
    /// Sends one node another body under the header that all others get.
    BodySwapper,
}

impl LiarKind {
    /// A random kind.
    pub fn draw(random: &mut Random) -> Self {
        const ALL: [LiarKind; 12] = [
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
            LiarKind::BadBlocks,
            LiarKind::BodySwapper,
        ];
        ALL.get(random.index(ALL.len())).copied().unwrap_or(LiarKind::Silent)
    }
}
