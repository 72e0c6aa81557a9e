//! The sender's side: makes messages compact, and keeps their transactions for receivers that lack some.

use std::collections::{BTreeMap, VecDeque};

use alloy_rlp::Encodable;
use althing_consensus::{BlockRole, MessageRefusal, To};
use althing_types::{B256, Bytes, HashFn, NodeId};

use super::named::Named;
use super::wire::{Answer, Compact, ID_BYTES, Message, Request, digest};
use crate::CONGESTED_BYTES;

/// The minimum number of bytes that the compact form of a message must save. A smaller saving, of a packet or so, is
/// not worth the risk of an extra round trip.
pub const SAVING_MIN: usize = 2_048;
/// The number of recent compact-block messages whose transactions the sender keeps. A member that is up to this many
/// blocks behind can still request them.
const KEPT: usize = 3;
/// The maximum number of requests answered for each compact message sent to a peer: one for the transactions that it
/// lacks, and one for the rest after a collision of short ids.
const ANSWERS_MAX: u8 = 2;

/// Describes the block inside a consensus message that is to be sent in compact form.
#[derive(Debug)]
pub struct Enclosed<'a> {
    pub role: BlockRole,
    pub height: u64,
    pub hash: B256,
    pub bytes: &'a [u8],
    /// The trailing transactions of the block, which are to be replaced with short ids.
    pub named: Vec<Named>,
}

impl Enclosed<'_> {
    /// Reduces `named` to the trailing transactions that receivers should already have from gossip. The others are then
    /// sent in full.
    pub fn keep_shared(&mut self, is_pooled: impl Fn(&B256) -> bool) {
        // Gossip has not spread a transaction that the sender's pool lacks, such as that of a recovery, which comes
        // first in its block. A block that is handed to the next leader is exempt, because that leader has probably
        // seen its proposal.
        if self.role == BlockRole::Proposal
            && let Some(last) = self.named.iter().rposition(|it| !is_pooled(&it.hash))
        {
            self.named.drain(..=last);
        }
    }
}

/// The transactions of the last few compact-block messages that this node sent, oldest first. They are kept for
/// receivers that request missing ones.
#[derive(Debug, Default)]
pub struct Offers(VecDeque<Offer>);

#[derive(Debug)]
struct Offer {
    digest: B256,
    transactions: Vec<Named>,
    answers: BTreeMap<NodeId, u8>,
}

impl Offers {
    /// Returns `message` with the transactions in `block.named` replaced by short ids, and keeps them for later
    /// requests. Returns `None` if that would save too little, or `message` does not contain the block.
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

    /// Returns the encoded answer to a peer's request for transactions of a compact-block message. `queued_bytes` is
    /// the size of the send queue to that peer.
    ///
    /// Returns `None` for a large answer behind a long queue, which probably holds the same transactions: a second copy
    /// would delay both. This applies only in a height's first consensus round, so that a queue that never drains costs
    /// one round, and not the block.
    ///
    /// # Errors
    ///
    /// Fails if the message is no longer kept, or the peer has used up its requests for it.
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
