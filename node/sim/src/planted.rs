//! Bugs of the core, planted around it: a wrapper alters what goes in and what comes out, so a node has no switch for them.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_consensus::pbft::{
    Message, Phase, Proposal, RoundChange, SignedBy, Tag, Vote, encode_message, message_in, verify_message,
};
use althing_consensus::{Consensus, ConsensusStatus, Input, Now, Output, Slot, To, raft};
use althing_crypto::{HashFn, NodeKey};
use althing_types::NodeId;

use crate::PlantedBug;
use crate::suite::ToySuite;

/// The signature of a statement that the wrapper has made up.
const BLANK: [u8; 64] = [0; 64];

/// The core with the bug, if it is one of the core's; the others are in the disk, the suite and the block reader.
pub(crate) fn plant(
    bug: Option<PlantedBug>,
    core: Box<dyn Consensus>,
    key: Arc<dyn NodeKey>,
    hash: HashFn,
    genesis: B256,
) -> Box<dyn Consensus> {
    match bug {
        Some(
            bug @ (PlantedBug::QuorumTooSmall
            | PlantedBug::StaleView
            | PlantedBug::SecondProposal
            | PlantedBug::UnjustifiedView),
        ) => Box::new(Planted {
            bug,
            core,
            key,
            hash,
            genesis,
        }),
        Some(PlantedBug::SecondVoteInTerm) => Box::new(VotesForAll {
            core,
            own: NodeId::new(key.public_key()),
        }),
        _ => core,
    }
}

/// A core of Raft that forgets whom it has voted for.
#[derive(Debug)]
struct VotesForAll {
    core: Box<dyn Consensus>,
    own: NodeId,
}

impl Consensus for VotesForAll {
    fn step(&mut self, now: Now, input: Input) -> Vec<Output> {
        let status = self.core.status();
        let request = match &input {
            Input::Message(verified) => raft::message_in(verified),
            _ => None,
        };
        let mut outputs = self.core.step(now, input);
        if let Some(
            request @ raft::Message {
                body: raft::Body::Stand { .. },
                sender: candidate,
                ..
            },
        ) = request
            && (request.height, request.term) == (status.height, status.view)
            && status.sealing
            && status.abstaining_through.is_none()
        {
            let vote = raft::Message {
                sender: self.own,
                body: raft::Body::Vote { candidate },
                ..request
            };
            outputs.push(Output::Send {
                to: To::One(candidate),
                message: vote.encode(),
                after: None,
            });
        }
        outputs
    }

    fn status(&self) -> ConsensusStatus {
        self.core.status()
    }
}

#[derive(Debug)]
struct Planted {
    bug: PlantedBug,
    core: Box<dyn Consensus>,
    key: Arc<dyn NodeKey>,
    hash: HashFn,
    genesis: B256,
}

impl Planted {
    fn own(&self) -> NodeId {
        NodeId::new(self.key.public_key())
    }

    /// Passes a message to the core without looking at its signatures.
    fn feed(&mut self, now: Now, message: Message) -> Vec<Output> {
        let credulous = ToySuite {
            accepts_any_signature: true,
        };
        let verified = verify_message(message, &credulous, self.genesis);
        verified.map_or_else(|_| Vec::new(), |verified| self.core.step(now, Input::Message(verified)))
    }

    /// Counts a COMMIT for one more sealer, always the same.
    fn count_one_more(&mut self, now: Now, vote: Vote, status: &ConsensusStatus) -> Vec<Output> {
        let mut outputs = self.feed(now, Message::Vote(vote));
        if let Some(sealer) = status.sealers.as_slice().iter().find(|sealer| **sealer != self.own()) {
            let by = blank(*sealer);
            outputs.extend(self.feed(now, Message::Vote(Vote { by, ..vote })));
        }
        outputs
    }

    /// Replaces the justification with round changes of all sealers, none of which claims a lock.
    fn justify(&mut self, now: Now, mut proposal: Box<Proposal>, status: &ConsensusStatus) -> Vec<Output> {
        let slot = proposal.slot();
        let change = |sealer: &NodeId| RoundChange {
            slot,
            claim: None,
            by: blank(*sealer),
        };
        proposal.round_changes = status.sealers.as_slice().iter().map(change).collect();
        proposal.certificate = None;
        self.feed(now, Message::Proposal(proposal))
    }

    /// The PREPARE that the core would not send.
    fn prepare(&self, proposal: &Proposal) -> Output {
        let (slot @ Slot { height, view }, phase, block) = (proposal.slot(), Phase::Prepare, proposal.candidate.hash);
        let tag = Tag {
            genesis: self.genesis,
            height,
            view,
            phase,
            subject: block,
        };
        let by = SignedBy {
            sealer: self.own(),
            signature: self.key.sign(&tag.digest(self.hash)),
        };
        Output::Send {
            to: To::All,
            message: encode_message(&Message::Vote(Vote { slot, phase, block, by })),
            after: None,
        }
    }
}

impl Consensus for Planted {
    fn step(&mut self, now: Now, input: Input) -> Vec<Output> {
        let status = self.core.status();
        let message = match &input {
            Input::Message(verified) => message_in(verified).filter(|message| message.slot().height == status.height),
            _ => None,
        };
        let votes = status.sealing && status.abstaining_through.is_none();
        let outputs = match (self.bug, message) {
            (PlantedBug::QuorumTooSmall, Some(Message::Vote(vote))) if vote.phase == Phase::Commit => {
                self.count_one_more(now, vote, &status)
            }
            (PlantedBug::UnjustifiedView, Some(Message::Proposal(proposal))) if proposal.view > 0 => {
                self.justify(now, proposal, &status)
            }
            (PlantedBug::StaleView, Some(Message::Proposal(proposal))) if votes && proposal.view < status.view => {
                vec![self.prepare(&proposal)]
            }
            (PlantedBug::SecondProposal, Some(Message::Proposal(proposal))) if votes => {
                let mut outputs = self.core.step(now, input);
                let is_second = outputs.iter().any(|it| matches!(it, Output::Evidence(_)));
                outputs.extend(is_second.then(|| self.prepare(&proposal)));
                outputs
            }
            _ => self.core.step(now, input),
        };
        outputs.into_iter().filter_map(without_blanks).collect()
    }

    fn status(&self) -> ConsensusStatus {
        self.core.status()
    }
}

const fn blank(sealer: NodeId) -> SignedBy {
    SignedBy {
        sealer,
        signature: BLANK,
    }
}

/// Removes the traces of made-up statements, or the simulator would find those instead of the bug.
fn without_blanks(mut output: Output) -> Option<Output> {
    match &mut output {
        Output::Evidence(evidence) if evidence.first.signature == BLANK || evidence.second.signature == BLANK => {
            return None;
        }
        Output::Commit { certificate, .. } => certificate.signatures.retain(|it| it.signature[..] != BLANK),
        _ => {}
    }
    Some(output)
}
