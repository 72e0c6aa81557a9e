//! A summary of commits, logged once a minute. Single blocks are logged at debug level only: at one per second they would fill a megabyte
//! an hour.

use std::time::Duration;

const PAUSE: Duration = Duration::from_secs(60);

/// Counts committed blocks for the summary that is logged once a minute.
#[derive(Debug, Default)]
pub(super) struct Progress {
    logged_at: Option<Duration>,
    since: CommitCounts,
}

/// The numbers of blocks and transactions committed since the last summary was logged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct CommitCounts {
    pub(super) blocks: u64,
    pub(super) transactions: usize,
}

impl Progress {
    /// Counts a block and returns the summary if one is due. The first block is reported at once.
    pub(super) fn committed(&mut self, transactions: usize, now: Duration) -> Option<CommitCounts> {
        self.since.blocks += 1;
        self.since.transactions += transactions;
        if self
            .logged_at
            .is_some_and(|logged_at| now.saturating_sub(logged_at) < PAUSE)
        {
            return None;
        }
        self.logged_at = Some(now);
        Some(std::mem::take(&mut self.since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_is_logged_once_a_minute() {
        let mut progress = Progress::default();
        let start = Duration::ZERO;
        let mut at = |seconds, transactions| progress.committed(transactions, start + Duration::from_secs(seconds));
        let logged_at = |blocks, transactions| Some(CommitCounts { blocks, transactions });
        assert_eq!(at(0, 7), logged_at(1, 7));
        assert_eq!(at(1, 2), None);
        assert_eq!(at(59, 3), None);
        assert_eq!(at(60, 0), logged_at(3, 5));
        assert_eq!(at(61, 1), None);
    }
}
