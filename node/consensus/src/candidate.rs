//! Proposed blocks, which the consensus treats as opaque bytes with a fixed hash.

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{RlpDecodable, RlpEncodable};

/// An encoded block that its leader has already executed (its header is complete, state root included), so its hash is
/// fixed when it is proposed and stays when a later view proposes it again.
///
/// On the wire only `bytes` travel; the other fields come from [`BlockDecoder::describe`].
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

/// Implemented by the shell: the consensus never decodes a block itself.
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
    /// `None` if the bytes are not a well-formed block.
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
