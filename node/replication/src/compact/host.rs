//! Transactions as compact messages see them. The simulator has its own, which stand for larger ones.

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

pub trait CompactHost {
    /// The edition's hash.
    fn hash(&self, bytes: &[u8]) -> B256;

    /// Reads a transaction of an answer, which may be any bytes.
    fn named(&self, raw: &[u8]) -> Named {
        Named {
            hash: self.hash(raw),
            raw: Bytes::copy_from_slice(raw),
            bytes: raw.length(),
        }
    }
}

impl CompactHost for HashFn {
    fn hash(&self, bytes: &[u8]) -> B256 {
        self(bytes)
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
