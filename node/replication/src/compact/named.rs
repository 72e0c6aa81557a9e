//! The representation of a transaction that a compact message replaces with a short id.

use alloy_rlp::Encodable;
use althing_types::{B256, Bytes, HashFn, Transaction};

/// A transaction that a compact message refers to by a short id, with its full hash and its bytes.
#[derive(Clone, Debug)]
pub struct Named {
    pub hash: B256,
    /// The encoded transaction, which a block contains as an RLP string.
    pub raw: Bytes,
    /// The size of the transaction on the network, including its RLP string header.
    pub bytes: usize,
}

impl Named {
    /// Hashes and measures a transaction that a peer has sent on request. The bytes are not validated.
    pub(super) fn new(raw: &[u8], hash_fn: HashFn) -> Self {
        Self {
            hash: hash_fn(raw),
            raw: Bytes::copy_from_slice(raw),
            bytes: raw.length(),
        }
    }
}

impl From<&Transaction> for Named {
    fn from(transaction: &Transaction) -> Self {
        Self {
            hash: transaction.hash(),
            raw: transaction.raw().clone(),
            bytes: transaction.raw().length(),
        }
    }
}
