//! The simulator's blocks: as small as a block can be while everything that can be wrong with one can be wrong. Like a real one, a
//! block is a header, whose hash is its name, and the body that the header commits to.

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};
use althing_consensus::{BlockDecoder, BlockSummary, Candidate, Head};
use althing_crypto::HashFn;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    pub height: u64,
    /// The hash of the block before it.
    pub parent: B256,
    /// Its time.
    pub unix_ms: u64,
    /// The identity that made it.
    pub proposer: u8,
    /// Makes otherwise equal blocks differ.
    pub salt: u64,
    /// Stands for a wrong state root: execution finds out.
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

/// Stands for the root of the transactions.
fn root(transactions: &[u64]) -> u64 {
    let mix = |root: u64, transaction: &u64| root.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ transaction;
    transactions.iter().fold(1, mix)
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

    /// The bytes.
    pub fn encode(&self) -> Bytes {
        self.encode_with(self.transactions.clone())
    }

    /// The bytes of this block's header with these transactions below it.
    pub fn encode_with(&self, transactions: Vec<u64>) -> Bytes {
        let header = self.header();
        alloy_rlp::encode(WireBlock { header, transactions }).into()
    }

    /// The block of these bytes, if its transactions are those of its header.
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

    /// Its hash, which is its header's.
    pub fn hash(&self, hash: HashFn) -> B256 {
        self.header().hash(hash)
    }

    /// The candidate this block is.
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
    /// The planted mistake: the body is not compared with the header.
    pub skips_body_check: bool,
}

impl Reader {
    /// A reader without mistakes.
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
