//! Transactions as compact messages see them.

use alloy_rlp::Encodable;
use althing_types::{B256, Bytes, HashFn, Transaction};

/// A transaction that a short id names.
#[derive(Clone, Debug)]
pub struct Named {
    pub hash: B256,
    /// A block holds it as an RLP string.
    pub raw: Bytes,
    /// The bytes that the string takes on a line.
    pub bytes: usize,
}

impl Named {
    /// Reads a transaction of an answer, which may be any bytes.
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
