//! Raft's rules for votes, even across crashes and lost disks (spec/safety.md 5).
//!
//! A node votes once in a term, and a term has one block at a height. At a height, no acknowledgement is below a term that the node has
//! voted in, no candidate conceals one, and no node elects a candidate with an older one. A leader has the votes of a majority, and
//! proposes the block that it has acknowledged.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_consensus::raft::{Body, Message};
use althing_types::NodeId;

use super::{Verdict, require};

/// What one node has sent at one height.
#[derive(Clone, Copy, Debug, Default)]
struct Sent {
    /// The last term with a vote.
    voted: u64,
    /// The last term with an acknowledgement, and its block.
    acknowledged: (u64, B256),
}

/// A request for votes.
#[derive(Clone, Copy, Debug)]
struct Candidacy {
    height: u64,
    acknowledged: u64,
    /// The number of sealers at that height.
    sealers: usize,
}

#[derive(Debug, Default)]
pub(crate) struct OneVoteATerm {
    /// The candidate, by term and voter.
    votes: BTreeMap<(u64, usize), NodeId>,
    /// By term and candidate.
    candidacies: BTreeMap<(u64, NodeId), Candidacy>,
    /// By height and term.
    blocks: BTreeMap<(u64, u64), B256>,
    /// By node and height.
    sent: BTreeMap<(usize, u64), Sent>,
}

impl OneVoteATerm {
    /// Checks a message that a node sent. `sealers` is the number of sealers at its height, if that is known.
    pub(crate) fn sent(&mut self, node: usize, message: &Message, sealers: Option<usize>) -> Verdict {
        let Message {
            sender, height, term, ..
        } = *message;
        let forbid = |is_broken: bool, what: &str| {
            let what = format_args!("height {height}, term {term}: {what}");
            require(!is_broken, "no double vote", what)
        };
        let sent = self.sent.entry((node, height)).or_default();
        let (last_term, last_block) = sent.acknowledged;
        let (candidate, block) = match &message.body {
            Body::PreVote { acknowledged } | Body::RequestVote { acknowledged } if *acknowledged < last_term => {
                return forbid(true, "it conceals its acknowledgement");
            }
            &Body::RequestVote { acknowledged } => {
                let candidacy = sealers.map(|sealers| Candidacy {
                    height,
                    acknowledged,
                    sealers,
                });
                self.candidacies.extend(candidacy.map(|it| ((term, sender), it)));
                (Some(sender), None)
            }
            Body::Vote { candidate } => {
                // Of two sealers, both are needed for a block.
                let is_behind = |it: &Candidacy| (it.height, it.acknowledged) < (height, last_term) && it.sealers > 2;
                forbid(
                    self.candidacies.get(&(term, *candidate)).is_some_and(is_behind),
                    "it votes for a candidate that is behind it",
                )?;
                (Some(*candidate), None)
            }
            Body::Propose(candidate) => {
                forbid(
                    last_term > 0 && candidate.hash != last_block,
                    "it proposes another block than it has acknowledged",
                )?;
                (None, Some(candidate.hash))
            }
            Body::Ack { block, .. } => {
                forbid(term < sent.voted, "it acknowledges after a vote in a later term")?;
                sent.acknowledged = sent.acknowledged.max((term, *block));
                (None, Some(*block))
            }
            Body::Heartbeat => {
                let votes = self.votes.range((term, 0)..=(term, usize::MAX));
                let count = votes.filter(|(_, candidate)| **candidate == sender).count();
                forbid(
                    self.candidacies
                        .get(&(term, sender))
                        .is_some_and(|it| 2 * count <= it.sealers),
                    "it leads without the votes of a majority",
                )?;
                (None, None)
            }
            Body::PreVote { .. } | Body::PreVoteGranted | Body::Follow { .. } => (None, None),
        };
        if let Some(candidate) = candidate {
            sent.voted = term.max(sent.voted);
            let first = *self.votes.entry((term, node)).or_insert(candidate);
            forbid(first != candidate, "it votes for two candidates")?;
        }
        let is_second = |block| *self.blocks.entry((height, term)).or_insert(block) != block;
        forbid(block.is_some_and(is_second), "the term has two blocks")
    }
}
