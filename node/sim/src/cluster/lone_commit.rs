//! Lets a single node commit a block, and then isolates it.
//!
//! The other nodes must decide the same block in a later view, although they do not know of the commit. PBFT's locks and Raft's
//! election restriction exist for this case, which random losses and partitions rarely produce.

use althing_consensus::{pbft, raft};
use althing_replica::env::Module;

use super::event::Event;
use super::transport::ConsensusMessage;
use super::{Cluster, Phase};
use crate::env::frame::Frame;
use crate::swarm::Fault;

/// A temporary filter on consensus messages.
#[derive(Clone, Copy)]
pub(super) struct LoneCommit {
    /// The only node that receives the deciding votes.
    committer: usize,
    /// A node that receives no consensus message, so that it may lead the next view without knowing the block.
    uninformed: usize,
    until_ms: u64,
}

impl Cluster {
    pub(super) fn begin_lone_commit(&mut self, victim: usize) {
        // Raft holds an election only if it loses its leader, which is usually the author of the last block.
        let author = self
            .best_head()
            .and_then(|head| self.plan.identity(&head.block.section.proposer()?));
        let committer = match author {
            Some(author) if self.random.per_mille(700) => author,
            _ => victim,
        };
        let uninformed = self.random.index(self.nodes.len());
        self.say(format_args!(
            "only node {committer} receives deciding votes, and node {uninformed} no consensus messages"
        ));
        self.lone_commit = Some(LoneCommit {
            committer,
            uninformed,
            until_ms: self.clock.now_ms() + 3_000,
        });
        self.clock.after(0, Event::Submit);
    }

    fn active_lone_commit(&self) -> Option<LoneCommit> {
        self.lone_commit
            .filter(|it| self.phase == Phase::Faults && self.clock.now_ms() < it.until_ms)
    }

    /// Whether the filter drops this message.
    pub(super) fn is_withheld(&self, to: usize, frame: &Frame) -> bool {
        let Some(filter) = self.active_lone_commit() else {
            return false;
        };
        if to == filter.committer || frame.module != Module::Consensus {
            return false;
        }
        let is_deciding = match self.decode(frame) {
            Some(ConsensusMessage::Pbft(pbft::Message::Vote(vote))) => vote.phase == pbft::Phase::Commit,
            Some(ConsensusMessage::Pbft(pbft::Message::Committed(_))) => true,
            Some(ConsensusMessage::Raft(message)) => matches!(message.body, raft::Body::Ack { .. }),
            _ => false,
        };
        is_deciding || to == filter.uninformed
    }

    /// Isolates a node that has just been the first to commit a block, if the filter was waiting for that.
    pub(super) fn isolate_lone_committer(&mut self, n: usize) {
        let Some(filter) = self.active_lone_commit().filter(|it| it.committer == n) else {
            return;
        };
        self.say(format_args!("node {n} is isolated"));
        self.reached.faults.insert(Fault::LoneCommit);
        self.network.isolate(n);
        // The filter stays for a moment, for the votes of slower nodes.
        self.lone_commit = Some(LoneCommit {
            until_ms: self.clock.now_ms() + 200,
            ..filter
        });
        self.clock.after(self.random.below(800), Event::UpdateLinks);
        self.clock
            .after(self.random.between(2_000, 12_000), Event::EndPartition);
    }
}
