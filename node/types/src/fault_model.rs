//! The faults that a consensus protocol tolerates, and the quorum that follows from them (spec/ledger.md 1).

/// The kind of sealer failure that a consensus protocol tolerates, which determines its quorum.
/// [`crate::genesis::ConsensusKind::fault_model`] returns the model of each protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FaultModel {
    /// A faulty sealer may send arbitrary messages. This is the default, because its quorum is never smaller than that
    /// of `Crash`.
    #[default]
    Byzantine,
    /// A faulty sealer may stop, but never sends false messages.
    Crash,
}

impl FaultModel {
    /// Returns how many of n `sealers` may be faulty: `⌊(n−1)/3⌋` for Byzantine faults, and `⌊(n−1)/2⌋` for crashes.
    pub const fn faults_tolerated(self, sealers: usize) -> usize {
        match self {
            Self::Byzantine => sealers.saturating_sub(1) / 3,
            Self::Crash => sealers.saturating_sub(1) / 2,
        }
    }

    /// Returns how many of the `sealers` may send false messages without breaking the protocol. This is 0 in the crash
    /// model.
    pub const fn liars_tolerated(self, sealers: usize) -> usize {
        match self {
            Self::Byzantine => self.faults_tolerated(sealers),
            Self::Crash => 0,
        }
    }

    /// Returns whether `party` alone can fork a group whose sealers have these `owners`. `None` stands for an unknown
    /// owner, whose sealers count for every party.
    pub fn can_fork<O: PartialEq>(self, party: &Option<O>, owners: &[Option<O>]) -> bool {
        let own = owners.iter().filter(|owner| owner.is_none() || *owner == party);
        // Two quorums may overlap in more than f + 1 sealers. Nodes believe what f + 1 sealers say about heights and
        // rounds, though, so no guarantee holds beyond f.
        own.count() > self.liars_tolerated(owners.len())
    }

    /// Returns how many of the `sealers` must agree on a block. The result is 1 for an empty set, which can therefore
    /// never decide.
    pub const fn quorum(self, sealers: usize) -> usize {
        match sealers {
            0 => 1,
            _ => sealers - self.faults_tolerated(sealers),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::FaultModel::{Byzantine, Crash};

    #[test]
    fn quorums_match_the_specification() {
        let sealers = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
        assert_eq!(sealers.map(|n| Byzantine.quorum(n)), [1, 1, 2, 3, 3, 4, 5, 5, 6, 7, 7]);
        assert_eq!(sealers.map(|n| Crash.quorum(n)), [1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6]);
    }

    #[test]
    fn two_quorums_of_one_set_share_an_honest_sealer() {
        for n in 1..200 {
            assert!(2 * Byzantine.quorum(n) > n + Byzantine.faults_tolerated(n), "{n}");
            assert!(2 * Crash.quorum(n) > n, "{n}");
        }
    }
}
