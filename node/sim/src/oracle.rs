//! A global view of the run, and the invariants checked against it.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_consensus::pbft::Message;
use althing_consensus::{Evidence, Refusal, raft};
use althing_types::NodeId;

use crate::counts::Counts;
use crate::invariants::{
    Agreement, CertificateQuorum, Commitment, NoDoubleVote, NoFalseAccusation, OneVoteATerm, Schedule, Validity,
    Verdict, Violation,
};
use crate::plan::Plan;
use crate::suite::Crypto;
use crate::transaction;

/// All invariants but progress, which is judged after the network has healed.
#[derive(Debug)]
pub struct Oracle {
    agreement: Agreement,
    validity: Validity,
    no_double_vote: NoDoubleVote,
    one_vote_a_term: OneVoteATerm,
    certificate_quorum: CertificateQuorum,
    no_false_accusation: NoFalseAccusation,
    pub(crate) schedule: Schedule,
    /// Which set of sealers follows each height.
    epochs: BTreeMap<u64, usize>,
    /// The first violation of an invariant.
    pub violation: Option<Violation>,
    /// Shows that runs exercise the intended faults.
    pub counts: Counts,
}

impl Oracle {
    pub fn new(plan: &Plan, crypto: &Crypto, genesis: B256) -> Self {
        Self {
            agreement: Agreement::default(),
            validity: Validity::new(genesis),
            no_double_vote: NoDoubleVote::default(),
            one_vote_a_term: OneVoteATerm::default(),
            certificate_quorum: CertificateQuorum::new(crypto, genesis),
            no_false_accusation: NoFalseAccusation::new(plan),
            schedule: Schedule::default(),
            epochs: BTreeMap::from([(0, 0)]),
            violation: None,
            counts: Counts::default(),
        }
    }

    fn note(&mut self, verdict: Verdict) {
        if let Err(violation) = verdict {
            self.violation.get_or_insert(violation);
        }
    }

    /// Checks a message that an honest node sent.
    pub fn sent(&mut self, node: usize, message: &Message, plan: &Plan) {
        let Some(sender) = message.sender() else { return };
        let verdict = match plan.ids.get(node) {
            Some(own) if *own == sender => self.no_double_vote.sent(node, message),
            // A node's shell refuses messages whose signer is not the sender.
            _ => Err(Violation {
                invariant: "no relay",
                what: format!("node {node} relayed a message of {}", sender.short()),
            }),
        };
        self.note(verdict);
    }

    /// Checks a message of Raft.
    pub fn sent_raft(&mut self, node: usize, message: &raft::Message) {
        let verdict = self.one_vote_a_term.sent(node, message);
        self.note(verdict);
    }

    /// Records that a node lost its votes and resumed voting because a quorum had not begun. Those votes cannot have decided a block, so
    /// the node counts as one of the faults at height 1 and its signing history is reset.
    pub fn begins_anew(&mut self, node: usize, plan: &Plan) {
        self.no_double_vote.begins_anew(node);
        if let Some(id) = plan.ids.get(node) {
            self.no_false_accusation.begins_anew(*id);
        }
    }

    /// A transaction was handed to the nodes.
    pub fn submitted(&mut self, transaction: u64) {
        self.validity.submitted(transaction);
    }

    /// An honest node wrote a block.
    pub fn committed(&mut self, commitment: Commitment<'_>, plan: &Plan) {
        self.counts.written += 1;
        self.counts.later_views += u64::from(commitment.certificate.view > 0);
        let bytes: usize = commitment
            .block
            .transactions
            .iter()
            .map(|it| transaction::bytes(*it))
            .sum();
        self.counts.large_blocks += u64::from(bytes >= 1 << 20);
        self.counts.largest_blocks += u64::from(bytes >= 4 << 20);
        let height = commitment.block.height;
        let before = height
            .checked_sub(1)
            .and_then(|parent| self.epochs.get(&parent).copied());
        let before = before.unwrap_or_default();
        let after = plan.epoch_after(before, commitment.block);
        let known = self.epochs.insert(height, after).is_some();
        self.counts.membership_changes += u64::from(!known && after != before);
        let sealers = plan.sealers(before);
        for verdict in [
            self.certificate_quorum.committed(&commitment, &sealers, plan.protocol),
            self.agreement.committed(&commitment),
            self.validity.committed(&commitment, plan),
            self.schedule.committed(&commitment, &sealers, plan),
        ] {
            self.note(verdict);
        }
    }

    /// An honest node reported an equivocation.
    pub fn accused(&mut self, by: usize, evidence: &Evidence) {
        self.counts.evidence += 1;
        let verdict = self.no_false_accusation.evidence(by, evidence);
        self.note(verdict);
    }

    /// An honest node refused another's message.
    pub fn refused(&mut self, by: usize, sender: NodeId, reason: Refusal) {
        self.counts.refused += 1;
        let verdict = self.no_false_accusation.refused(by, sender, reason);
        self.note(verdict);
    }

    /// An honest node disconnected a peer for its sync or gossip.
    pub fn punished(&mut self, by: usize, peer: NodeId) {
        let verdict = self.no_false_accusation.check(by, peer, "of a bad block or message");
        self.note(verdict);
    }

    /// An honest node found its signature above its recorded votes, which only a lost log explains.
    pub fn found_votes_lost(&mut self, node: usize, height: u64, has_lost_log: bool) {
        self.counts.lost_votes += 1;
        if !has_lost_log {
            self.note(Err(Violation {
                invariant: "no false accusation",
                what: format!("node {node} misses its vote at height {height} in a log that it never lost"),
            }));
        }
    }

    /// An honest node built a message that no link carries.
    pub fn oversized(&mut self, node: usize, bytes: usize) {
        self.note(Err(Violation {
            invariant: "frame limit",
            what: format!("node {node} sends a message of {bytes} bytes"),
        }));
    }

    /// An honest node halted, which no simulated fault justifies.
    pub fn halted(&mut self, node: usize, height: u64, reason: &str) {
        let what = format!("node {node} halted at height {height}: {reason}");
        self.note(Err(Violation {
            invariant: "agreement",
            what,
        }));
    }
}
