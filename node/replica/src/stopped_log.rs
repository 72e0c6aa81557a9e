//! Completes the vote log at an orderly stop.
//!
//! The consensus task records each written block in the vote log, but it ends before the executor has written the last
//! one. The checkpoint file then names a block that the log does not. If the ledger were removed next, the log would
//! look like an old copy, and the sealer would abstain, which stalls a group that needs its vote.

use althing_ledger::store::Votes;
use althing_ledger::vote_log::VoteLogError;
use althing_replication::Abstention;

/// The vote log as the consensus task has left it at an orderly stop.
pub(crate) struct StoppedLog {
    pub(crate) vote_log: Votes,
    pub(crate) abstention: Abstention,
}

impl StoppedLog {
    /// Records durably that the ledger has been written through the height `head`.
    pub(crate) fn complete(mut self, head: u64) -> Result<(), VoteLogError> {
        // An external database holds the blocks as well as the votes, so the log cannot outlive its ledger there.
        if !self.vote_log.is_file() {
            return Ok(());
        }
        if let Some(record) = self.abstention.forgets_voted(head) {
            self.vote_log.supersede(record.height(), &record.encode())?;
        }
        // The consensus task may have appended this record itself, but it syncs only with a vote.
        self.vote_log.sync()
    }
}
