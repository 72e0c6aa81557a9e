//! The faults that a consensus protocol tolerates, and the quorum that follows from them (spec/ledger.md 1).

/// [`crate::genesis::ConsensusKind::fault_model`] gives that of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FaultModel {
    /// A faulty sealer may send anything. It is the default because its quorum is never the smaller one.
    #[default]
    Byzantine,
    /// A faulty sealer only stops.
    Crash,
}

impl FaultModel {
    /// `⌊(n−1)/3⌋` of n sealers for Byzantine faults, `⌊(n−1)/2⌋` for crashes.
    pub const fn faults_tolerated(self, sealers: usize) -> usize {
        match self {
            Self::Byzantine => sealers.saturating_sub(1) / 3,
            Self::Crash => sealers.saturating_sub(1) / 2,
        }
    }

    /// How many of those faulty sealers may send false messages.
    pub const fn liars_tolerated(self, sealers: usize) -> usize {
        match self {
            Self::Byzantine => self.faults_tolerated(sealers),
            Self::Crash => 0,
        }
    }

    /// The number of sealers that must agree. It is 1 for an empty set, which therefore decides nothing.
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
