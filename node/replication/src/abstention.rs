//! Detects that votes are missing from this node's vote log, and decides when the consensus restarts (spec/ledger.md
//! 3).
//!
//! A node that has lost votes could contradict them, so it must *abstain*: cast no vote through the last height at
//! which it may have voted. It first restarts its consensus with an open-ended abstention. Once
//! [`crate::sync::BlockSync`] has determined the height, it restarts again with that height.

use althing_consensus::Record;

/// The placeholder height for a node that must not vote, because it may have lost votes, and does not know yet through
/// which height. The vote log also stores `Record::Abstain` under this pseudo-height, which tells it apart from votes.
const OPEN: u64 = u64::MAX;

/// Proof that this node's vote log is outdated, as after restoring a backup. Before the next consensus step, the node
/// must restart its consensus with voting suspended indefinitely, and tell block sync, which determines when voting may
/// resume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostVotes {
    /// The height at which peers hold a signature of this node that its vote log lacks.
    pub height: u64,
    /// The greatest height at which this node has voted according to its vote log.
    pub known: u64,
}

/// Block sync's conclusion about when a node that may have lost its vote records can safely vote again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbstentionEnd {
    /// The last height at which the node must not vote; 0 if the group is new.
    pub through: u64,
    /// The number of [`LostVotes`] that sync had been notified of when it determined this result. Sync runs on another
    /// thread, so the count is needed to discard a result that predates a further loss.
    pub losses: u64,
}

/// Tracks the heights that a node's vote log covers, to detect lost votes and decide when the node must stop voting.
#[derive(Clone, Debug)]
pub struct Abstention {
    /// Whether the node has stopped voting because it may have lost votes, and waits for block sync to determine when
    /// it may resume.
    is_open: bool,
    /// How often this process has found that votes were lost.
    losses: u64,
    /// An upper bound on the height of this node's recorded votes.
    voted_through: u64,
    /// The greatest height of this node's recorded votes. Unlike `voted_through`, it does not depend on the ledger.
    last_vote: u64,
    /// The last height whose votes the log may have dropped.
    forgotten: u64,
    /// The last height at which the node must not vote, according to the vote log at process start; `OPEN` if the log
    /// did not say.
    found: u64,
    /// The greatest height at which a recovery from quorum loss takes effect, among those in the vote log at process
    /// start; 0 if there was none.
    recovered: u64,
    /// The heights from which the recoveries in the vote log at process start restart the chain, unless they are abandoned.
    recovery_bases: Vec<u64>,
    /// The last height at which the node must not vote after a pending consensus restart. The restart waits until the
    /// decided block is written to the ledger.
    deferred: Option<u64>,
}

impl Abstention {
    /// Creates the tracker for a node that starts with this vote log and a ledger of this height.
    pub fn new(log: &[Record], height: u64) -> Self {
        let recovered = log.iter().filter_map(|record| match record {
            Record::Recovered(recovery) => Some(recovery.recovered_height()),
            _ => None,
        });
        Self {
            is_open: Self::is_open(log),
            losses: 0,
            voted_through: Self::reach(log).max(height),
            last_vote: Self::reach(log),
            forgotten: Record::forgotten(log),
            found: Record::abstention(log).unwrap_or(OPEN),
            recovered: recovered.max().unwrap_or(0),
            recovery_bases: Record::recovery_bases(log),
            deferred: None,
        }
    }

    /// Returns the greatest height at which `log` holds a binding vote or has pruned one.
    pub fn reach(log: &[Record]) -> u64 {
        let signed = Record::in_force(log.to_vec());
        let heights = signed.iter().map(Record::height).filter(|of| *of != Record::LASTING);
        heights.fold(Record::forgotten(log), u64::max)
    }

    /// Returns the height through which the node must not vote because its ledger, at `head`, is behind its vote log.
    ///
    /// Returns `None` unless that height exceeds `through`, the existing restriction, which defaults to the one in the
    /// log. `installed` is the height at which the installed quorum-recovery document takes effect.
    ///
    /// The result normally covers only the votes that were pruned from the log. Later votes stay binding, so that a
    /// group that needs them can make progress. If a recovery takes effect above `head`, however, it is unknown which
    /// branch they were signed for, so the result covers them too. It always covers the votes under a logged recovery
    /// that restarts the chain above `head`, because the consensus cannot restore those.
    pub fn behind(&self, through: Option<u64>, head: u64, installed: Option<u64>) -> Option<u64> {
        let through = through.unwrap_or(self.found);
        let is_unreached = |base: &u64| head < *base && *base < self.voted_through;
        let needed = match through.max(self.forgotten) {
            needed if self.recovery_bases.iter().any(is_unreached) => needed.max(self.voted_through),
            needed if needed <= head => return None,
            needed if self.recovered.max(installed.unwrap_or(0)) > head => needed.max(self.voted_through),
            needed => needed,
        };
        (needed > through).then_some(needed)
    }

    /// Prepares for pruning the vote log through the block at height `written`. If votes would be dropped, returns a
    /// `Record::Forgotten`, which the caller must store in place of the previous one before it prunes.
    pub fn forgets(&mut self, written: u64) -> Option<Record> {
        // A node that does not vote writes no such record, because only a vote syncs the log to disk.
        let through = written.min(self.voted_through);
        (through > self.forgotten).then(|| {
            self.forgotten = through;
            Record::Forgotten { through }
        })
    }

    /// Like [`Self::forgets`], for a node that starts or has stopped with its ledger at height `head`. The record ends at
    /// the node's last vote, because an administrator may be about to remove a ledger whose further blocks are false.
    pub fn forgets_voted(&mut self, head: u64) -> Option<Record> {
        self.forgets(head.min(self.last_vote))
    }

    /// Lets a node that lost votes vote again, because a quorum-recovery document restarts the chain from the block at
    /// height `through` and lists this vote log's random identifier (its incarnation).
    ///
    /// Lost votes above that height belong to the abandoned branch, and signatures below it prove no further loss. The
    /// caller must store the returned record in place of the previous `Record::Forgotten`.
    pub const fn freed(&mut self, through: u64) -> Record {
        self.voted_through = through;
        self.forgotten = through;
        self.is_open = false;
        Record::Forgotten { through }
    }

    /// Returns whether the vote log leaves it undetermined from which height the node may vote. That is so for a new
    /// log, which is indistinguishable from a lost one, and after a crash before block sync determined the height.
    pub fn is_open(log: &[Record]) -> bool {
        Record::abstention(log).is_none_or(|through| through == OPEN)
    }

    /// Returns whether the vote log holds no votes, only the conclusion that the group was new, so that the node could
    /// not have lost any.
    ///
    /// If such a node then gets a ledger from a snapshot, it must suspend voting again. The conclusion may have been
    /// wrong, and the snapshot skips the commit certificates in which its own signature would have shown that.
    pub fn rests_on_a_new_group(log: &[Record], genesis_height: u64) -> bool {
        Record::abstention(log) == Some(0) && Self::reach(log) <= genesis_height
    }

    /// Returns whether the disk has been rolled back: neither its ledger, at `head`, nor its vote log reaches
    /// `seen_height`, a height that the node is known to have had. The log then lacks votes. If only the ledger was
    /// lost, the log still shows how far it had come.
    pub fn is_old_copy(log: &[Record], head: u64, seen_height: u64) -> bool {
        head.max(Record::forgotten(log)).max(Self::reach(log).saturating_sub(1)) < seen_height
    }

    /// Tracks a record that was just written to the vote log under `height`. Returns whether it counts as a vote, which
    /// `Record::Abstain` and `Record::Recovered` do not.
    pub fn persisted(&mut self, height: u64) -> bool {
        if height < Record::FORGOTTEN {
            self.voted_through = self.voted_through.max(height);
            self.last_vote = self.last_vote.max(height);
        }
        height != OPEN
    }

    /// Checks whether peers hold a signature of this node above the heights that its vote log covers, and if so
    /// suspends voting and returns the proof that votes were lost.
    ///
    /// `signed` is the greatest height of this node's signatures in an imported certificate or a verified message.
    /// `is_writing` means that a decided block is not in the ledger yet.
    pub fn cited(&mut self, signed: Option<u64>, is_writing: bool) -> Option<LostVotes> {
        let height = signed.filter(|height| *height > self.voted_through)?;
        self.lost(is_writing);
        let known = std::mem::replace(&mut self.voted_through, height);
        Some(LostVotes { height, known })
    }

    /// Suspends voting indefinitely because votes are missing from the vote log. The caller restarts the consensus.
    /// `is_writing` means that a decided block is not in the ledger yet, in which case a second restart follows that
    /// write.
    pub fn lost(&mut self, is_writing: bool) {
        self.is_open = true;
        self.losses += 1;
        // Voting must stop at once. A consensus that restarts below the decided block would find that block invalid, so it restarts again.
        self.deferred = is_writing.then_some(OPEN);
    }

    /// Takes the last height at which this node must not vote, as block sync has determined it, and returns it if the
    /// consensus is to restart now. It is ignored if a quorum-recovery document has already let the node vote, or if
    /// further votes were found lost in the meantime.
    pub fn determined(&mut self, end: AbstentionEnd, is_writing: bool) -> Option<u64> {
        if !self.is_open || end.losses != self.losses {
            return None;
        }
        self.is_open = false;
        self.restart_with(end.through, is_writing)
    }

    /// Requests a restart of the consensus with voting suspended through the height `through`, and returns that height
    /// if the restart is due now. While a decided block is still being written (`is_writing`), the restart is deferred,
    /// because the consensus would otherwise start behind the ledger.
    pub fn restart_with(&mut self, through: u64, is_writing: bool) -> Option<u64> {
        self.deferred = Some(through);
        self.written(is_writing)
    }

    /// If a consensus restart was deferred and no decided block is still waiting to be written, returns the height
    /// through which the restarted consensus must not vote. The node calls it after writing each block.
    pub fn written(&mut self, is_writing: bool) -> Option<u64> {
        self.deferred.take_if(|_| !is_writing)
    }
}

#[cfg(test)]
mod tests {
    use althing_types::{B256, GroupId, NodeId, Recovery, SealerSet};

    use super::*;

    const END: AbstentionEnd = AbstentionEnd { through: 5, losses: 0 };

    fn vote(height: u64) -> Record {
        Record::Signed {
            height,
            bytes: vec![].into(),
        }
    }

    fn recovered(height: u64) -> Record {
        Record::Recovered(Box::new(Recovery {
            genesis: B256::ZERO,
            group: GroupId::try_from(1).unwrap(),
            height,
            block: B256::ZERO,
            replaces: None,
            incarnations: vec![],
            earlier: vec![],
            sealers: SealerSet::new(vec![NodeId::new([1; 64])]),
            signatures: vec![],
        }))
    }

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
    fn start_and_stop_forget_only_heights_that_were_voted_on_and_written() {
        let mut abstention = Abstention::new(&[Record::Abstain { through: 0 }], 9);
        assert_eq!(abstention.forgets_voted(9), None);
        abstention.persisted(11);
        assert_eq!(abstention.forgets_voted(10), Some(Record::Forgotten { through: 10 }));
        assert_eq!(abstention.forgets_voted(12), Some(Record::Forgotten { through: 11 }));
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

    /// The node was an observer until the recovery, so its log has pruned no vote that would show the loss of the ledger.
    #[test]
    fn votes_under_a_recovery_above_the_ledger_are_covered() {
        let behind = |log: &[Record], head| Abstention::new(log, head).behind(None, head, None);
        let mut log = vec![Record::Abstain { through: 0 }, recovered(6)];
        assert_eq!(behind(&log, 0), None, "it has not voted");
        log.push(vote(7));
        assert_eq!([0, 5, 6].map(|head| behind(&log, head)), [Some(7), Some(7), None]);
        log.extend([recovered(4), vote(5)]);
        assert_eq!(behind(&log, 4), None, "the later recovery has voided the vote");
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

    #[test]
    fn vote_on_the_base_of_a_recovery_stays_binding_and_needs_no_abstention() {
        let log = [Record::Abstain { through: 0 }, vote(6), recovered(6)];
        assert_eq!(Abstention::new(&log, 5).behind(None, 5, None), None);
    }

    #[test]
    fn records_under_a_pseudo_height_do_not_hide_a_loss() {
        for pseudo_height in [Record::FORGOTTEN, Record::SEQUENCE, Record::LASTING] {
            let mut abstention = Abstention::new(&[Record::Abstain { through: 0 }], 3);
            abstention.persisted(pseudo_height);
            assert_eq!(
                abstention.cited(Some(6), false),
                Some(LostVotes { height: 6, known: 3 })
            );
        }
    }

    #[test]
    fn log_rests_on_a_new_group_only_until_its_first_vote() {
        let new_group = || Record::Abstain { through: 0 };
        assert!(Abstention::rests_on_a_new_group(&[new_group()], 0));
        for log in [
            vec![],
            vec![Record::Abstain { through: 4 }],
            vec![new_group(), vote(1)],
            vec![new_group(), Record::Forgotten { through: 1 }],
        ] {
            assert!(!Abstention::rests_on_a_new_group(&log, 0), "{log:?}");
        }
    }

    #[test]
    fn disk_is_an_old_copy_if_neither_ledger_nor_log_reaches_the_seen_height() {
        // Each disk has reached block 7. A vote at height 8 shows that the node had its parent.
        for (log, head) in [
            (vec![], 7),
            (vec![Record::Forgotten { through: 7 }], 0),
            (vec![vote(8)], 0),
        ] {
            let is_old = [6, 7, 8].map(|seen_height| Abstention::is_old_copy(&log, head, seen_height));
            assert_eq!(is_old, [false, false, true], "{log:?}");
        }
    }
}
