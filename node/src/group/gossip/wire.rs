//! The messages of gossip: transactions, and lists of their hashes.

use alloy_rlp::{Decodable, Header, RlpDecodable, RlpEncodable};
use althing_types::codec::{TRANSACTION_BYTES_MAX, bounded};
use althing_types::{B256, Bytes, DecodeError, RecoveredTransaction};

use crate::group::txpool::Origin;

/// Bytes of transactions in one frame.
const FRAME_BYTES: usize = 256 * 1024;
/// Bytes a frame of transactions may have: the last one may go over [`FRAME_BYTES`].
const FRAME_BYTES_MAX: usize = FRAME_BYTES + TRANSACTION_BYTES_MAX + 1024;
/// Transactions in one frame at most. Their signatures take some 15 ms, for which the frames of other peers wait.
const FRAME_TRANSACTIONS_MAX: usize = 256;
/// Bytes that RLP puts around one transaction at most: its own header, and the number and two list headers of its client.
const WRAPPING_BYTES: usize = 24;
/// Hashes in one message. Repeated every 2 s, they take 130 kbit/s for each peer.
pub(super) const HASHES_MAX: usize = 1_024;

/// The first byte of a list of hashes. Transactions are an RLP list, and so begin with 0xc0 or more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    /// The sender's pool has them.
    Announcement = 0,
    /// The sender's pool lacks them.
    Request = 1,
}

impl Purpose {
    /// `None` for a frame of transactions.
    pub(crate) fn of(payload: &[u8]) -> Option<Self> {
        [Self::Announcement, Self::Request]
            .into_iter()
            .find(|purpose| payload.first() == Some(&(*purpose as u8)))
    }
}

pub(super) fn encode_hashes(purpose: Purpose, hashes: &[B256]) -> Bytes {
    let hashes = hashes.iter().flat_map(|hash| hash.0);
    [purpose as u8].into_iter().chain(hashes).collect()
}

pub(crate) fn decode_hashes(payload: &[u8]) -> Result<Vec<B256>, DecodeError> {
    const WHAT: &str = "a list of transaction hashes";
    bounded(WHAT, payload, 1 + 32 * HASHES_MAX)?;
    match payload.get(1..).unwrap_or_default().as_chunks::<32>() {
        (hashes, []) => Ok(hashes.iter().map(B256::from).collect()),
        (_, rest) => Err(DecodeError::malformed(WHAT, format!("{} bytes follow it", rest.len()))),
    }
}

/// One client's transactions in a gossip frame.
#[derive(RlpEncodable, RlpDecodable)]
pub(crate) struct ClientBatch {
    pub(super) client: u64,
    pub(super) transactions: Vec<Bytes>,
}

pub(crate) fn encode(transactions: &[(Origin, RecoveredTransaction)]) -> Bytes {
    let clients = transactions.chunk_by(|(one, _), (other, _)| one == other);
    let of_client = |all: &[(Origin, RecoveredTransaction)]| ClientBatch {
        client: all.first().map_or(0, |(origin, _)| origin.number()),
        transactions: all
            .iter()
            .map(|(_, recovered)| recovered.transaction.raw().clone())
            .collect(),
    };
    alloy_rlp::encode(clients.map(of_client).collect::<Vec<_>>()).into()
}

/// Decodes a frame, rejecting oversized input and trailing bytes. The pool validates the transactions.
pub(crate) fn decode(payload: &[u8]) -> Result<Vec<ClientBatch>, DecodeError> {
    bounded("a frame of transactions", payload, FRAME_BYTES_MAX)?;
    let read = check_count(payload).and_then(|()| alloy_rlp::decode_exact(payload));
    read.map_err(|e| DecodeError::malformed("a frame of transactions", e))
}

/// Counts the transactions of a frame before anything is allocated for them. A client without any counts as one.
fn check_count(mut payload: &[u8]) -> alloy_rlp::Result<()> {
    let (mut clients, mut count) = (Header::decode_bytes(&mut payload, true)?, 0);
    while !clients.is_empty() {
        let mut fields = Header::decode_bytes(&mut clients, true)?;
        u64::decode(&mut fields)?;
        let mut transactions = Header::decode_bytes(&mut fields, true)?;
        count += usize::from(transactions.is_empty());
        while !transactions.is_empty() && count <= FRAME_TRANSACTIONS_MAX {
            Header::decode_bytes(&mut transactions, false)?;
            count += 1;
        }
        if count > FRAME_TRANSACTIONS_MAX {
            return Err(alloy_rlp::Error::Custom("more transactions than a frame has"));
        }
    }
    Ok(())
}

/// Splits by encoded bytes and by number: peers cut off the sender of a frame that is too long.
pub(crate) fn frames(transactions: Vec<(Origin, RecoveredTransaction)>) -> Vec<Vec<(Origin, RecoveredTransaction)>> {
    let mut frames = Vec::new();
    let mut frame = Vec::new();
    let mut bytes = 0;
    for (origin, recovered) in transactions {
        bytes += recovered.transaction.raw().len() + WRAPPING_BYTES;
        frame.push((origin, recovered));
        if bytes >= FRAME_BYTES || frame.len() == FRAME_TRANSACTIONS_MAX {
            frames.push(std::mem::take(&mut frame));
            bytes = 0;
        }
    }
    if !frame.is_empty() {
        frames.push(frame);
    }
    frames
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_refused_when_too_many_or_cut_short() {
        let hashes = [B256::repeat_byte(7); HASHES_MAX + 1];
        let most = encode_hashes(Purpose::Request, &hashes[1..]);
        assert_eq!(Purpose::of(&most), Some(Purpose::Request));
        assert_eq!(decode_hashes(&most).unwrap(), hashes[1..]);
        assert!(decode_hashes(&most[..most.len() - 1]).is_err());
        assert!(decode_hashes(&encode_hashes(Purpose::Request, &hashes)).is_err());
        assert_eq!(Purpose::of(&encode(&[])), None);
    }
}
