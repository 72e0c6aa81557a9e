//! Minimal blocks that can still have every defect of a real one. A block consists of a header, whose hash identifies it, and a body that
//! the header commits to.

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};
use althing_consensus::{BlockDecoder, BlockSummary, Candidate, Head};
use althing_crypto::HashFn;

use crate::transaction;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    pub height: u64,
    pub parent: B256,
    pub unix_ms: u64,
    /// The identity that made it.
    pub proposer: u8,
    /// Makes otherwise equal blocks differ.
    pub salt: u64,
    /// Models a wrong state root, which execution detects.
    pub corrupt: bool,
    /// The transactions, by number.
    pub transactions: Vec<u64>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct Header {
    height: u64,
    parent: B256,
    unix_ms: u64,
    proposer: u8,
    salt: u64,
    corrupt: bool,
    body: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct WireBlock {
    header: Header,
    transactions: Vec<u64>,
}

/// Models the transactions root.
fn root(transactions: &[u64]) -> u64 {
    let mix = |root: u64, transaction: &u64| root.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ transaction;
    transactions.iter().fold(1, mix)
}

/// The bytes of the transactions that an encoded block stands for.
pub(crate) fn content_bytes(block: &[u8]) -> usize {
    let transactions = alloy_rlp::decode_exact(block).map(|block: WireBlock| block.transactions);
    transactions.into_iter().flatten().map(transaction::bytes).sum()
}

impl Block {
    /// Block 0.
    pub fn genesis() -> Self {
        let transactions = Vec::new();
        Self {
            height: 0,
            parent: B256::ZERO,
            unix_ms: 0,
            proposer: 0,
            salt: 0,
            corrupt: false,
            transactions,
        }
    }

    fn header(&self) -> Header {
        Header {
            height: self.height,
            parent: self.parent,
            unix_ms: self.unix_ms,
            proposer: self.proposer,
            salt: self.salt,
            corrupt: self.corrupt,
            body: root(&self.transactions),
        }
    }

    pub fn encode(&self) -> Bytes {
        self.encode_with(self.transactions.clone())
    }

    /// Encodes this block's header with the given body.
    pub fn encode_with(&self, transactions: Vec<u64>) -> Bytes {
        let header = self.header();
        alloy_rlp::encode(WireBlock { header, transactions }).into()
    }

    /// `None` if the bytes are malformed or the body does not match the header.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let WireBlock { header, transactions } = alloy_rlp::decode_exact(bytes).ok()?;
        (root(&transactions) == header.body).then_some(Self {
            height: header.height,
            parent: header.parent,
            unix_ms: header.unix_ms,
            proposer: header.proposer,
            salt: header.salt,
            corrupt: header.corrupt,
            transactions,
        })
    }

    /// The hash of the header.
    pub fn hash(&self, hash: HashFn) -> B256 {
        self.header().hash(hash)
    }

    pub fn candidate(&self, hash: HashFn) -> Candidate {
        let Self {
            height,
            parent,
            unix_ms,
            ..
        } = *self;
        Candidate {
            height,
            parent,
            hash: self.hash(hash),
            unix_ms,
            bytes: self.encode(),
        }
    }

    /// The head a ledger has with this block on top.
    pub fn head(&self, hash: HashFn) -> Head {
        Head {
            height: self.height,
            hash: self.hash(hash),
            unix_ms: self.unix_ms,
        }
    }
}

impl Header {
    fn hash(&self, hash: HashFn) -> B256 {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        hash(&bytes)
    }
}

/// Describes block bytes as a node's shell does.
#[derive(Clone, Copy, Debug)]
pub struct Reader {
    /// The hash of the edition.
    pub hash: HashFn,
    /// An injected bug: the body is not compared with the header.
    pub skips_body_check: bool,
}

impl Reader {
    /// Without the injected bug.
    pub const fn new(hash: HashFn) -> Self {
        Self {
            hash,
            skips_body_check: false,
        }
    }
}

impl BlockDecoder for Reader {
    fn describe(&self, bytes: &Bytes) -> Option<BlockSummary> {
        let WireBlock { header, transactions } = alloy_rlp::decode_exact(bytes).ok()?;
        (self.skips_body_check || root(&transactions) == header.body).then(|| BlockSummary {
            height: header.height,
            parent: header.parent,
            hash: header.hash(self.hash),
            unix_ms: header.unix_ms,
        })
    }
}
