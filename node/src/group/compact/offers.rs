//! The sender's side: makes messages compact, and keeps their transactions for receivers that lack some.

use std::collections::{BTreeMap, VecDeque};

use alloy_rlp::Encodable;
use althing_consensus::{BlockRole, To};
use althing_crypto::HashFn;
use althing_types::{B256, Block, Bytes, NodeId};

use super::wire::{Answer, Compact, ID_BYTES, Message, Request, digest};

/// A smaller saving, of a packet or so, is not worth the risk of a round trip.
pub(crate) const SAVING_MIN: usize = 2_048;
/// The group may be this many blocks ahead of a member that still asks.
const KEPT: usize = 3;
/// Answers to one peer for each time that it was sent a message: what it lacks, and the rest after a collision.
const ANSWERS_MAX: u8 = 2;

/// The block in a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Carried<'a> {
    pub(crate) role: BlockRole,
    pub(crate) hash: B256,
    pub(crate) bytes: &'a [u8],
    pub(crate) block: &'a Block,
    /// How many of its last transactions the receivers are expected to have.
    pub(crate) shared: usize,
}

/// The last compact messages that this node sent, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Offers(VecDeque<Offer>);

#[derive(Debug)]
struct Offer {
    digest: B256,
    transactions: Vec<Bytes>,
    answers: BTreeMap<NodeId, u8>,
}

impl Offers {
    /// The compact form of `message`, if that is worth it.
    pub(crate) fn compact(&mut self, to: To, message: &[u8], carried: Carried<'_>, hash: HashFn) -> Option<Bytes> {
        let all = &carried.block.transactions;
        let named = &all[all.len().saturating_sub(carried.shared)..];
        let bytes: usize = named.iter().map(|it| it.raw().length()).sum();
        if bytes < SAVING_MIN + ID_BYTES * named.len() {
            return None;
        }
        // A block's encoding ends with its transactions.
        let length = carried.bytes.len();
        let end = length + message.windows(length).position(|window| window == carried.bytes)?;
        let hashes = || named.iter().map(|it| it.hash());
        let compact = Compact {
            is_handover: carried.role == BlockRole::Handover,
            height: carried.block.height(),
            block: carried.hash,
            digest: digest(hashes(), hash),
            bytes,
            before: Bytes::copy_from_slice(&message[..end.checked_sub(bytes)?]),
            ids: hashes().flat_map(|hash| hash.0.into_iter().take(ID_BYTES)).collect(),
            after: Bytes::copy_from_slice(&message[end..]),
        };
        let known = self.0.iter().position(|offer| offer.digest == compact.digest);
        let mut offer = known.and_then(|index| self.0.remove(index)).unwrap_or_else(|| Offer {
            digest: compact.digest,
            transactions: named.iter().map(|it| it.raw().clone()).collect(),
            answers: BTreeMap::new(),
        });
        match to {
            To::All => offer.answers.clear(),
            To::One(peer) => drop(offer.answers.remove(&peer)),
        }
        if self.0.len() == KEPT {
            self.0.pop_front();
        }
        self.0.push_back(offer);
        Some(Message::Compact(compact).encode())
    }

    /// `None` if the message is forgotten, or the peer has had its answers.
    pub(crate) fn answer(&mut self, peer: NodeId, request: Request) -> Option<Bytes> {
        let offer = self.0.iter_mut().find(|offer| offer.digest == request.digest)?;
        let answers = offer.answers.entry(peer).or_default();
        if *answers == ANSWERS_MAX {
            return None;
        }
        *answers += 1;
        let mut transactions = Vec::new();
        for position in request.positions(offer.transactions.len()) {
            offer.transactions[position].encode(&mut transactions);
        }
        let transactions = transactions.into();
        Some(Message::Answer(Answer { request, transactions }).encode())
    }
}
