//! Notices that votes are missing from the vote log, and decides when the consensus restarts with an abstention (spec/ledger.md 3).
//! [`crate::sync::BlockSync`] determines its height.

use althing_consensus::Record;

/// The height of an abstention that is undetermined, and that of its record, which is no vote.
const OPEN: u64 = u64::MAX;

/// Proof that the vote log is outdated, as after restoring a backup. The host must restart the consensus with an undetermined abstention
/// before its next step, and tell sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostVotes {
    /// The height of the signature that peers hold.
    pub height: u64,
    /// The last height that the log accounts for.
    pub known: u64,
}

/// The end of an abstention, as sync has determined it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbstentionEnd {
    /// The last height at which the node must not vote; 0 if the group is new.
    pub through: u64,
    /// The number of [`LostVotes`] that sync had been told of. Sync runs on another thread, so its result can cross the next one.
    pub losses: u64,
}

/// Tracks which of a node's votes its vote log accounts for.
#[derive(Debug)]
pub struct Abstention {
    /// Whether the node waits for sync to determine the end of its abstention.
    is_open: bool,
    /// How often this process has found that votes were lost.
    losses: u64,
    /// An upper bound on the height of this node's recorded votes.
    voted_through: u64,
    /// The last height whose votes the log may have dropped.
    forgotten: u64,
    /// The abstention in the log as the process found it.
    found: u64,
    /// The greatest height that a recovery in that log decides; 0 for none.
    recovered: u64,
    /// A restart that waits until the decided block is written.
    deferred: Option<u64>,
}

impl Abstention {
    /// For a node that starts with this vote log and a ledger of this height.
    pub fn new(log: &[Record], height: u64) -> Self {
        let recovered = log.iter().filter_map(|record| match record {
            Record::Recovered(recovery) => Some(recovery.recovered_height()),
            _ => None,
        });
        Self {
            is_open: Self::is_open(log),
            losses: 0,
            voted_through: Self::reach(log).max(height),
            forgotten: Record::forgotten(log),
            found: Record::abstention(log).unwrap_or(OPEN),
            recovered: recovered.max().unwrap_or(0),
            deferred: None,
        }
    }

    /// The last height that a log accounts for.
    pub fn reach(log: &[Record]) -> u64 {
        let signed = Record::in_force(log.to_vec());
        let heights = signed.iter().map(Record::height).filter(|of| *of != Record::LASTING);
        heights.fold(Record::forgotten(log), u64::max)
    }

    /// The height through which a node abstains because its ledger, at `head`, is behind its vote log. None unless that is more than
    /// `through`, which defaults to the logged abstention. `installed` is the height that the installed recovery decides.
    ///
    /// Later votes stay binding, so that a group that needs them goes on. But if a recovery lies ahead, nothing shows in which domain they
    /// were signed, and the abstention covers them too.
    pub fn behind(&self, through: Option<u64>, head: u64, installed: Option<u64>) -> Option<u64> {
        let through = through.unwrap_or(self.found);
        let needed = match through.max(self.forgotten) {
            needed if needed <= head => return None,
            needed if self.recovered.max(installed.unwrap_or(0)) > head => needed.max(self.voted_through),
            needed => needed,
        };
        (needed > through).then_some(needed)
    }

    /// Called before the log drops the records up to a written block. The result, if any, must supersede its predecessor first.
    pub fn forgets(&mut self, written: u64) -> Option<Record> {
        // A node that does not vote writes nothing: only a vote syncs the log.
        let through = written.min(self.voted_through);
        (through > self.forgotten).then(|| {
            self.forgotten = through;
            Record::Forgotten { through }
        })
    }

    /// Notes that a recovery from this height has named the log's ticket: votes above it were of another domain, and signatures below it
    /// prove no further loss. The result must supersede its predecessor.
    pub const fn freed(&mut self, through: u64) -> Record {
        (self.voted_through, self.forgotten) = (through, through);
        self.is_open = false;
        Record::Forgotten { through }
    }

    /// Whether the height has yet to be determined. A new log is indistinguishable from a lost one, and the node may have crashed before
    /// sync resolved that.
    pub fn is_open(log: &[Record]) -> bool {
        Record::abstention(log).is_none_or(|through| through == OPEN)
    }

    /// Whether the log says only that the group was new. If such a node then gets a ledger from a snapshot, it must abstain again: it may
    /// have been wrong, and the snapshot skips the certificates in which its own signature would have shown that.
    pub fn rests_on_a_new_group(log: &[Record]) -> bool {
        Record::abstention(log) == Some(0) && Self::reach(log) == 0
    }

    /// Whether a disk with this log and a ledger of height `head` is older than the disk on which the node once had `seen_height`. Its log
    /// then lacks votes. A log that has outlasted its ledger shows by itself how far that ledger had come.
    pub fn is_old_copy(log: &[Record], head: u64, seen_height: u64) -> bool {
        head.max(Record::forgotten(log)).max(Self::reach(log).saturating_sub(1)) < seen_height
    }

    /// Notes a new record of this height, and returns whether it is a vote.
    pub fn persisted(&mut self, height: u64) -> bool {
        if height < Record::FORGOTTEN {
            self.voted_through = self.voted_through.max(height);
        }
        height != OPEN
    }

    /// Notes the greatest height at which an imported certificate or a verified message holds this node's signature. `is_writing` says
    /// that a decided block is not in the ledger yet.
    pub fn cited(&mut self, signed: Option<u64>, is_writing: bool) -> Option<LostVotes> {
        let height = signed.filter(|height| *height > self.voted_through)?;
        self.lost(is_writing);
        let known = std::mem::replace(&mut self.voted_through, height);
        Some(LostVotes { height, known })
    }

    /// Notes that the consensus restarts because votes are lost.
    pub fn lost(&mut self, is_writing: bool) {
        self.is_open = true;
        self.losses += 1;
        // Voting must stop at once. A consensus that restarts below the decided block would find that block invalid, so it restarts again.
        self.deferred = is_writing.then_some(OPEN);
    }

    /// Takes the end of the abstention from sync, and returns its height if the consensus is to restart now. The end is ignored if a
    /// recovery has already let the node vote, or if further votes were found lost in the meantime.
    pub fn determined(&mut self, end: AbstentionEnd, is_writing: bool) -> Option<u64> {
        if !self.is_open || end.losses != self.losses {
            return None;
        }
        self.is_open = false;
        self.restart_with(end.through, is_writing)
    }

    /// Requests a restart of the consensus with an abstention through this height, and returns the height if the restart is due now. A
    /// consensus that restarted before the decided block is written would stay behind the ledger.
    pub fn restart_with(&mut self, through: u64, is_writing: bool) -> Option<u64> {
        self.deferred = Some(through);
        self.written(is_writing)
    }

    /// Called after each written block. Returns the height to restart with, if a restart has waited for it.
    pub fn written(&mut self, is_writing: bool) -> Option<u64> {
        self.deferred.take_if(|_| !is_writing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const END: AbstentionEnd = AbstentionEnd { through: 5, losses: 0 };

    #[test]
    fn end_is_ignored_when_a_loss_or_a_recovery_has_overtaken_it() {
        let mut abstention = Abstention::new(&[], 3);
        abstention.cited(Some(6), false);
        assert_eq!(abstention.determined(END, false), None);
        let later = AbstentionEnd { through: 9, losses: 1 };
        assert_eq!(abstention.determined(later, false), Some(9));

        let mut recovered = Abstention::new(&[], 3);
        recovered.freed(3);
        assert_eq!(recovered.determined(END, false), None);
    }

    #[test]
    fn only_a_signature_above_log_and_ledger_proves_a_loss() {
        let mut abstention = Abstention::new(&[Record::Abstain { through: 0 }], 3);
        assert!(abstention.persisted(4) && !abstention.persisted(OPEN));
        let found = [None, Some(4), Some(6), Some(6)].map(|signed| abstention.cited(signed, false));
        assert_eq!(found, [None, None, Some(LostVotes { height: 6, known: 4 }), None]);
    }

    #[test]
    fn ledger_behind_the_log_abstains_where_votes_are_dropped() {
        let mut log = vec![Record::Abstain { through: 0 }];
        let mut running = Abstention::new(&log, 0);
        assert_eq!(running.forgets(6), None, "it has not voted");
        running.persisted(8);
        log.extend(running.forgets(7));
        let height = 8;
        let bytes = vec![].into();
        log.push(Record::Signed { height, bytes });
        let mut restored = Abstention::new(&log, 3);
        assert_eq!(restored.cited(Some(8), false), None);
        assert_eq!(restored.forgets(4), None);
        assert_eq!([6, 7].map(|head| restored.behind(None, head, None)), [Some(7), None]);
        let recovered = [3, 4].map(|installed| restored.behind(None, 3, Some(installed)));
        assert_eq!(recovered, [Some(7), Some(8)]);
        assert_eq!(restored.behind(Some(OPEN), 3, Some(4)), None);
        log.push(restored.freed(3));
        assert_eq!(Abstention::new(&log, 3).behind(None, 3, Some(4)), None);
    }

    #[test]
    fn restart_waits_for_the_decided_block() {
        let mut abstention = Abstention::new(&[], 3);
        assert_eq!(abstention.determined(END, true), None);
        assert_eq!(
            [true, false, false].map(|it| abstention.written(it)),
            [None, Some(5), None]
        );
    }

    #[test]
    fn height_that_waits_is_void_when_votes_are_found_lost() {
        for (is_writing, restart) in [(true, Some(OPEN)), (false, None)] {
            let mut abstention = Abstention::new(&[], 3);
            abstention.determined(END, true);
            abstention.cited(Some(6), is_writing);
            assert_eq!(abstention.written(false), restart);
        }
    }
}
