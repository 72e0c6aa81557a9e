//! The sender's side: makes messages compact, and keeps their transactions for receivers that lack some.

use std::collections::{BTreeMap, VecDeque};

use alloy_rlp::Encodable;
use althing_consensus::{BlockRole, MessageRefusal, To};
use althing_types::{B256, Bytes, HashFn, NodeId};

use super::named::Named;
use super::wire::{Answer, Compact, ID_BYTES, Message, Request, digest};
use crate::CONGESTED_BYTES;

/// A smaller saving, of a packet or so, is not worth the risk of a round trip.
pub const SAVING_MIN: usize = 2_048;
/// The group may be this many blocks ahead of a member that still asks.
const KEPT: usize = 3;
/// Answers to one peer for each time that it was sent a message: what it lacks, and the rest after a collision.
const ANSWERS_MAX: u8 = 2;

/// The block in a message.
#[derive(Debug)]
pub struct Enclosed<'a> {
    pub role: BlockRole,
    pub height: u64,
    pub hash: B256,
    pub bytes: &'a [u8],
    /// Its last transactions, which are to be left out.
    pub named: Vec<Named>,
}

impl Enclosed<'_> {
    /// Names only the transactions that the receivers are expected to have.
    pub fn keep_shared(&mut self, is_pooled: impl Fn(&B256) -> bool) {
        // Gossip has not spread what the sender's pool lacks, such as the transaction of a recovery, which comes first. But the next
        // leader has probably seen a block proposed that is handed to it.
        if self.role == BlockRole::Proposal
            && let Some(last) = self.named.iter().rposition(|it| !is_pooled(&it.hash))
        {
            self.named.drain(..=last);
        }
    }
}

/// The last compact messages that this node sent, oldest first.
#[derive(Debug, Default)]
pub struct Offers(VecDeque<Offer>);

#[derive(Debug)]
struct Offer {
    digest: B256,
    transactions: Vec<Named>,
    answers: BTreeMap<NodeId, u8>,
}

impl Offers {
    /// The compact form of `message`, if that is worth it.
    pub fn compact(&mut self, to: To, message: &[u8], block: &Enclosed<'_>, hash_fn: HashFn) -> Option<Bytes> {
        let named = &block.named;
        let bytes: usize = named.iter().map(|it| it.bytes).sum();
        if bytes < SAVING_MIN + ID_BYTES * named.len() {
            return None;
        }
        // A block's encoding ends with its transactions.
        let length = block.bytes.len();
        let end = length + message.windows(length).position(|window| window == block.bytes)?;
        let start = end.checked_sub(named.iter().map(|it| it.raw.length()).sum())?;
        let hashes = || named.iter().map(|it| it.hash);
        let compact = Compact {
            is_handover: block.role == BlockRole::Handover,
            height: block.height,
            block: block.hash,
            digest: digest(hashes(), hash_fn),
            bytes,
            before: Bytes::copy_from_slice(&message[..start]),
            ids: hashes().flat_map(|hash| hash.0.into_iter().take(ID_BYTES)).collect(),
            after: Bytes::copy_from_slice(&message[end..]),
        };
        let known = self.0.iter().position(|offer| offer.digest == compact.digest);
        let mut offer = known.and_then(|index| self.0.remove(index)).unwrap_or_else(|| Offer {
            digest: compact.digest,
            transactions: named.clone(),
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

    /// Fails if the message is forgotten, or the peer has had its answers. `queued_bytes` wait for the line to the peer, as for gossip.
    ///
    /// `None` for a large answer behind a long queue, which probably holds the same transactions: a second copy would delay both. Only
    /// in the first round, so that a queue that never ends costs one round, and not the block.
    pub fn answer(
        &mut self,
        peer: NodeId,
        request: Request,
        failed_rounds: u64,
        queued_bytes: usize,
    ) -> Result<Option<Bytes>, MessageRefusal> {
        let offer = self.0.iter_mut().find(|offer| offer.digest == request.digest);
        let offer = offer.ok_or(MessageRefusal::BlockBudget)?;
        let answers = offer.answers.entry(peer).or_default();
        if *answers == ANSWERS_MAX {
            return Err(MessageRefusal::BlockBudget);
        }
        *answers += 1;
        let wanted = || {
            request
                .positions(offer.transactions.len())
                .map(|it| &offer.transactions[it])
        };
        if failed_rounds == 0 && queued_bytes.min(wanted().map(|it| it.bytes).sum()) > CONGESTED_BYTES {
            return Ok(None);
        }
        let mut transactions = Vec::new();
        wanted().for_each(|it| it.raw.encode(&mut transactions));
        let transactions = transactions.into();
        Ok(Some(Message::Answer(Answer { request, transactions }).encode()))
    }
}
