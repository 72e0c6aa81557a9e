//! Checks that a node has each vote on its disk before it sends it, and knows it after a restart (spec/safety.md 5).
//!
//! A vote that is forgotten becomes a double vote only if the power fails at one moment, and a rival then asks at another.

use althing_consensus::{Slot, pbft, raft};
use althing_types::FaultModel;

use super::event::Event;
use super::transport::ConsensusMessage;
use super::{Cluster, Phase};
use crate::env::disk::SyncedBytes;
use crate::invariants::require;
use crate::swarm::{Fault, Feature};

/// Returns the round of a message that binds its sender, and bytes that its record in the vote log contains. The record of
/// a vote in an election has none that are distinctive.
fn binding(message: &ConsensusMessage) -> Option<(Slot, Option<&[u8]>)> {
    match message {
        ConsensusMessage::Pbft(message) => {
            let by = match message {
                pbft::Message::Proposal(it) => &it.by,
                pbft::Message::Vote(it) => &it.by,
                pbft::Message::RoundChange(it) => &it.change.by,
                pbft::Message::Committed(_) => return None,
            };
            Some((message.slot(), Some(&by.signature)))
        }
        ConsensusMessage::Raft(message) => {
            let (height, view) = (message.height, message.term);
            match &message.body {
                raft::Body::Ack { block, .. } => Some((Slot { height, view }, Some(block.as_slice()))),
                raft::Body::RequestVote { .. } | raft::Body::Vote { .. } => Some((Slot { height, view }, None)),
                _ => None,
            }
        }
    }
}

impl Cluster {
    /// Checks a message of an honest node against the part of its vote log that was synced when it was sent.
    pub(super) fn check_recorded(&mut self, n: usize, message: &ConsensusMessage, vote_log: Option<&SyncedBytes>) {
        let Some((slot, recorded)) = binding(message) else {
            return;
        };
        let is_on_disk = |log: &SyncedBytes| match recorded {
            Some(bytes) => self.plan.has(Feature::Encryption) || log.contains(bytes),
            None => log.is_whole,
        };
        // The votes of a written block are pruned.
        let is_needed = (self.nodes[n].replica()).is_some_and(|it| it.ledger().head().height < slot.height);
        let verdict = require(
            self.has_connection(n) || !is_needed || vote_log.is_some_and(is_on_disk),
            "durability",
            format_args!("it sends a vote of {slot:?} that is not on its disk"),
        );
        self.judge(format_args!("node {n}"), verdict);
        let is_new_round = self.nodes[n].record.last_vote < Some(slot);
        self.nodes[n].record.last_vote = self.nodes[n].record.last_vote.max(Some(slot));
        // A vote in a later view, or in an election, has more to contradict.
        let is_rare = recorded.is_none() || (!is_new_round && slot.view > 0);
        if self.phase == Phase::Faults
            && self.plan.selected.faults.contains(&Fault::PowerFailureAfterVote)
            && self.random.per_mille(if is_rare { 100 } else { 15 })
        {
            self.clock.after(0, Event::CutPowerAfterVote(n));
        }
    }

    pub(super) fn cut_power_after_vote(&mut self, n: usize) {
        if self.nodes[n].process.is_some() {
            self.reached.faults.insert(Fault::PowerFailureAfterVote);
            self.cut_power(n);
        }
    }

    /// Checks that a node's consensus is not in an earlier view or term than its last vote.
    pub(super) fn check_view(&mut self, n: usize) {
        let node = &self.nodes[n];
        let (Some(vote), Some(replica)) = (node.record.last_vote, node.replica()) else {
            return;
        };
        let status = replica.consensus();
        let is_raft = self.plan.fault_model() == FaultModel::Crash;
        let is_bound = (status.height == vote.height || (is_raft && status.height > vote.height))
            && status.sealing
            && replica.halted().is_none()
            && !node.abstains_at(status.height)
            && node.record.vouched.is_empty()
            && node.is_honest();
        let verdict = require(
            !is_bound || status.view >= vote.view,
            "durability",
            format_args!("it has voted in {vote:?}, and is back in view {}", status.view),
        );
        self.judge(format_args!("node {n}"), verdict);
    }
}
