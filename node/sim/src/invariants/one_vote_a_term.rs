//! No double vote in Raft, even across crashes and lost disks: a node votes once in a term, and a term has one block at a height. At a
//! height, no acknowledgement is below a term that the node has voted in, and no candidate conceals one (spec/safety.md 5).

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_consensus::raft::{Body, Message};
use althing_types::NodeId;

use super::{Verdict, Violation};

#[derive(Debug, Default)]
pub(crate) struct OneVoteATerm {
    /// The candidate, by voter and term.
    votes: BTreeMap<(usize, u64), NodeId>,
    /// By height and term.
    blocks: BTreeMap<(u64, u64), B256>,
    /// The last term with a vote, and the last with an acknowledgement; by node and height.
    terms: BTreeMap<(usize, u64), (u64, u64)>,
}

impl OneVoteATerm {
    /// Checks a message that a node sent.
    pub(crate) fn sent(&mut self, node: usize, message: &Message) -> Verdict {
        let Message {
            sender, height, term, ..
        } = *message;
        let broken = |what: String| {
            let what = format!("height {height}, term {term}: {what}");
            Err(Violation {
                invariant: "no double vote",
                what,
            })
        };
        let (voted, acknowledged) = self.terms.entry((node, height)).or_default();
        let (candidate, block) = match &message.body {
            Body::RequestVote { acknowledged: claimed } if claimed < acknowledged => {
                return broken(format!("it conceals its acknowledgement of term {acknowledged}"));
            }
            Body::Ack { .. } if term < *voted => {
                return broken(format!("it acknowledges after a vote in term {voted}"));
            }
            Body::RequestVote { .. } => (Some(sender), None),
            Body::Vote { candidate } => (Some(*candidate), None),
            Body::Propose(candidate) => (None, Some(candidate.hash)),
            Body::Ack { block, .. } => {
                *acknowledged = term.max(*acknowledged);
                (None, Some(*block))
            }
            Body::PreVote { .. } | Body::PreVoteGranted | Body::Heartbeat | Body::Follow { .. } => (None, None),
        };
        if let Some(candidate) = candidate {
            *voted = term.max(*voted);
            if let Some(first) = self
                .votes
                .insert((node, term), candidate)
                .filter(|first| *first != candidate)
            {
                return broken(format!("it votes for {} and then {}", first.short(), candidate.short()));
            }
        }
        if let Some(block) = block
            && let Some(first) = self
                .blocks
                .insert((height, term), block)
                .filter(|first| *first != block)
        {
            return broken(format!("the term has {first} and {block}"));
        }
        Ok(())
    }
}
