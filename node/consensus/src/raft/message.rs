//! Raft's messages and their bytes: one kind byte, then RLP.
//!
//! Only an acknowledgement is signed, because it goes into the certificate. The others are never relayed, and the host compares their
//! sender with the peer that its connection has authenticated.

use alloy_primitives::{B256, B512, Bytes};
use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};
use althing_crypto::{HashFn, Suite};
use althing_types::codec::bounded;
use althing_types::{DecodeError, NodeId, SealerSet};

use crate::{BlockDecoder, BlockRole, Candidate, Domains, Limits, MessageRefusal, Slot, Unverified, Verified};

const DOMAIN: &str = "althing/raft/v1";
const WHAT: &str = "a message of Raft";
/// An upper bound on the encoded size of a message without its block.
const FIELDS_BYTES: usize = 512;

const PRE_VOTE: u8 = 1;
const PRE_VOTE_GRANTED: u8 = 2;
const REQUEST_VOTE: u8 = 3;
const VOTE: u8 = 4;
const HEARTBEAT: u8 = 5;
const FOLLOW: u8 = 6;
const PROPOSE: u8 = 7;
const ACK: u8 = 8;

/// A decoded Raft message, with the sender's position in the chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub sender: NodeId,
    /// The height that the sender is deciding.
    pub height: u64,
    /// The hash of the sender's last block, by which messages from another chain or branch are recognised.
    pub parent: B256,
    /// The sender's term or, in a pre-vote, the term of the intended election.
    pub term: u64,
    pub body: Body,
}

/// The kind of a Raft message and its specific fields. In requests for votes, `acknowledged` is the last term in which
/// the sender acknowledged a block of this height, or 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Asks whether the receiver would vote for the sender, before the sender raises its term.
    PreVote {
        acknowledged: u64,
    },
    /// Grants a pre-vote.
    PreVoteGranted,
    /// Asks the receiver to elect the sender as leader of the message's term.
    RequestVote {
        acknowledged: u64,
    },
    Vote {
        candidate: NodeId,
    },
    Heartbeat,
    /// Answers a heartbeat. `proposed` is the last term whose proposal the sender has at this height, or 0. `unix_ms` is its clock.
    Follow {
        proposed: u64,
        unix_ms: u64,
    },
    Propose(Candidate),
    Ack {
        block: B256,
        signature: [u8; 64],
    },
}

/// The RLP body of a Raft message. All kinds share these fields, and leave the unused ones zero or empty.
#[derive(RlpEncodable, RlpDecodable)]
struct Fields {
    sender: B512,
    height: u64,
    parent: B256,
    term: u64,
    earlier_term: u64,
    block: B256,
    payload: Bytes,
}

#[derive(RlpEncodable)]
struct Signed<'a> {
    domain: &'a str,
    genesis: B256,
    height: u64,
    term: u64,
    block: B256,
}

/// Returns the digest that a sealer signs to acknowledge a block. It covers the term, so that acknowledgements from two
/// terms cannot form one certificate.
pub(super) fn ack_digest(domains: Domains, hash: HashFn, Slot { height, view }: Slot, block: B256) -> B256 {
    hash(&alloy_rlp::encode(Signed {
        domain: DOMAIN,
        genesis: domains.at(height, hash),
        height,
        term: view,
        block,
    }))
}

impl Message {
    /// Encodes the message for the network as a kind byte followed by RLP.
    pub fn encode(&self) -> Bytes {
        let none = B256::ZERO;
        let empty = Bytes::new();
        let copy = Bytes::copy_from_slice;
        let (kind, earlier_term, block, payload) = match &self.body {
            Body::PreVote { acknowledged } => (PRE_VOTE, *acknowledged, none, empty),
            Body::PreVoteGranted => (PRE_VOTE_GRANTED, 0, none, empty),
            Body::RequestVote { acknowledged } => (REQUEST_VOTE, *acknowledged, none, empty),
            Body::Vote { candidate } => (VOTE, 0, none, copy(candidate.as_bytes())),
            Body::Heartbeat => (HEARTBEAT, 0, none, empty),
            Body::Follow { proposed, unix_ms } => (FOLLOW, *proposed, none, alloy_rlp::encode(unix_ms).into()),
            Body::Propose(candidate) => (PROPOSE, 0, candidate.hash, candidate.bytes.clone()),
            Body::Ack { block, signature } => (ACK, 0, *block, copy(signature)),
        };
        let fields = Fields {
            sender: B512::from(*self.sender.as_bytes()),
            height: self.height,
            parent: self.parent,
            term: self.term,
            earlier_term,
            block,
            payload,
        };
        let mut bytes = vec![kind];
        fields.encode(&mut bytes);
        bytes.into()
    }
}

/// An untrusted message whose block is not decoded yet.
pub(super) struct Wire {
    kind: u8,
    fields: Fields,
}

fn malformed(why: impl std::fmt::Display) -> MessageRefusal {
    MessageRefusal::Malformed(DecodeError::malformed(WHAT, why).into())
}

impl Wire {
    pub(super) fn read(bytes: &[u8], limits: Limits) -> Result<Self, MessageRefusal> {
        let (kind, body) = bytes.split_first().ok_or_else(|| malformed("it is empty"))?;
        let block_bytes = if *kind == PROPOSE { limits.block_bytes } else { 0 };
        bounded(WHAT, bytes, block_bytes + FIELDS_BYTES).map_err(|error| MessageRefusal::Malformed(error.into()))?;
        let fields = alloy_rlp::decode_exact(body).map_err(malformed)?;
        Ok(Self { kind: *kind, fields })
    }

    fn describe(self, blocks: &dyn BlockDecoder) -> Result<Message, MessageRefusal> {
        let Fields {
            sender,
            height,
            parent,
            term,
            earlier_term,
            block,
            payload,
        } = self.fields;
        let sixty_four = || <[u8; 64]>::try_from(&payload[..]).map_err(|_| malformed("its payload must have 64 bytes"));
        let body = match self.kind {
            PRE_VOTE => Body::PreVote {
                acknowledged: earlier_term,
            },
            PRE_VOTE_GRANTED => Body::PreVoteGranted,
            REQUEST_VOTE => Body::RequestVote {
                acknowledged: earlier_term,
            },
            VOTE => Body::Vote {
                candidate: NodeId::new(sixty_four()?),
            },
            HEARTBEAT => Body::Heartbeat,
            FOLLOW => Body::Follow {
                proposed: earlier_term,
                unix_ms: alloy_rlp::decode_exact(&payload).map_err(malformed)?,
            },
            PROPOSE => Candidate::describe(payload, blocks)
                .filter(|it| (it.height, it.parent, it.hash) == (height, parent, block))
                .map(Body::Propose)
                .ok_or_else(|| malformed("its block does not have the hash that the message states"))?,
            ACK => Body::Ack {
                block,
                signature: sixty_four()?,
            },
            kind => return Err(malformed(format!("its kind is {kind}, accepted are 1 to 8"))),
        };
        Ok(Message {
            sender: NodeId::new(sender.0),
            height,
            parent,
            term,
            body,
        })
    }
}

impl Unverified for Wire {
    fn signer(&self) -> Option<NodeId> {
        Some(NodeId::new(self.fields.sender.0))
    }

    fn foreign_signatures(&self, _: &SealerSet) -> usize {
        0
    }

    fn height_signed_by(&self, _: &NodeId) -> Option<u64> {
        None
    }

    fn block_role(&self) -> Option<BlockRole> {
        (self.kind == PROPOSE).then_some(BlockRole::Proposal)
    }

    fn block(&self) -> Option<(B256, &Bytes)> {
        (self.kind == PROPOSE).then_some((self.fields.block, &self.fields.payload))
    }

    fn verify(
        self: Box<Self>,
        recovery: Option<B256>,
        blocks: &dyn BlockDecoder,
        suite: &dyn Suite,
        domains: Domains,
    ) -> Result<Verified, MessageRefusal> {
        let message = self.describe(blocks)?;
        let height = message.height;
        let view = message.term;
        if domains.recovery_of(height) != recovery {
            return Err(MessageRefusal::OtherRecovery);
        }
        if let Body::Ack { block, signature } = &message.body {
            let digest = ack_digest(domains, suite.hash_fn(), Slot { height, view }, *block);
            suite
                .verify_node(message.sender.as_bytes(), &digest, signature)
                .map_err(|_| MessageRefusal::Invalid {
                    name: "signature",
                    error: format!("the acknowledgement of height {height} term {view} is not signed by its sender")
                        .into(),
                })?;
        }
        Ok(Verified::new(message))
    }
}

/// Decodes a message and its block without verifying a signature. Fails if either is malformed, or the message exceeds
/// `limits`.
pub fn decode_message(bytes: &[u8], limits: Limits, blocks: &dyn BlockDecoder) -> Result<Message, MessageRefusal> {
    Wire::read(bytes, limits)?.describe(blocks)
}
