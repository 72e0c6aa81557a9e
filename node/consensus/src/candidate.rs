//! Proposed blocks, which the consensus treats as opaque bytes with a fixed hash.

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{RlpDecodable, RlpEncodable};

/// A proposed block that is not committed yet.
///
/// The leader has already executed it, so its header is complete, including the state root. Its hash therefore stays
/// the same when a later view proposes it again.
///
/// Only `bytes` is sent to peers; the other fields come from [`BlockDecoder::describe`].
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Candidate {
    pub height: u64,
    pub parent: B256,
    pub hash: B256,
    /// The block's time in milliseconds since 1970.
    pub unix_ms: u64,
    /// The encoded block.
    pub bytes: Bytes,
}

/// Metadata decoded from a block's bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockSummary {
    pub height: u64,
    pub parent: B256,
    /// The hash, recomputed from the bytes, never read from them.
    pub hash: B256,
    /// The block's time in milliseconds since 1970.
    pub unix_ms: u64,
}

/// Extracts the metadata of an encoded block. The host implements it, because this crate does not know the block
/// format.
pub trait BlockDecoder {
    /// Decodes untrusted bytes within the size limits and checks the body against the header. `None` if either fails.
    fn describe(&self, bytes: &Bytes) -> Option<BlockSummary>;
}

impl<F: Fn(&Bytes) -> Option<BlockSummary>> BlockDecoder for F {
    fn describe(&self, bytes: &Bytes) -> Option<BlockSummary> {
        self(bytes)
    }
}

impl Candidate {
    /// Creates a candidate by decoding the metadata of an encoded block. Returns `None` if the block is malformed.
    pub fn describe(bytes: Bytes, blocks: &dyn BlockDecoder) -> Option<Self> {
        let BlockSummary {
            height,
            parent,
            hash,
            unix_ms,
        } = blocks.describe(&bytes)?;
        Some(Self {
            height,
            parent,
            hash,
            unix_ms,
            bytes,
        })
    }
}
