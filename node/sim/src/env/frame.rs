//! A message between two replicas.

use althing_consensus::{BlockSummary, Limits, open_envelope, pbft, raft};
use althing_crypto::HashFn;
use althing_replica::env::Module;
use althing_replication::compact;
use althing_types::codec::BLOCK_BYTES_MAX;
use althing_types::{B256, Block, Bytes, Lane};

/// An encoded message, with the module that it is for and the lane on which it travels.
#[derive(Clone, Debug)]
pub(crate) struct Frame {
    pub(crate) lane: Lane,
    pub(crate) module: Module,
    pub(crate) bytes: Bytes,
}

impl Frame {
    /// Decodes a message of PBFT or Aura without verifying it. Returns `None` for any other frame, and for a compact message.
    pub(crate) fn pbft(&self, hash: HashFn) -> Option<pbft::Message> {
        pbft::decode_message(&self.consensus_message()?, LIMITS, &|bytes: &Bytes| {
            summarise(bytes, hash)
        })
        .ok()
    }

    /// Decodes a message of Raft, like [`Self::pbft`].
    pub(crate) fn raft(&self, hash: HashFn) -> Option<raft::Message> {
        raft::decode_message(&self.consensus_message()?, LIMITS, &|bytes: &Bytes| {
            summarise(bytes, hash)
        })
        .ok()
    }

    /// Returns the hash of the block that a compact message names, or `None` for any other frame.
    pub(crate) fn compact_block(&self) -> Option<B256> {
        match (self.module, compact::Message::decode(&self.bytes)) {
            (Module::Consensus, Ok(Some(compact::Message::Compact(compact)))) => Some(compact.block),
            _ => None,
        }
    }

    fn consensus_message(&self) -> Option<Bytes> {
        (self.module == Module::Consensus).then(|| open_envelope(&self.bytes).1)
    }
}

const LIMITS: Limits = Limits {
    block_bytes: BLOCK_BYTES_MAX,
};

fn summarise(bytes: &Bytes, hash: HashFn) -> Option<BlockSummary> {
    let block = Block::decode(bytes, hash).ok()?;
    Some(BlockSummary {
        height: block.height(),
        parent: block.header.parent_hash,
        hash: block.hash(hash),
        unix_ms: block.section.unix_ms,
    })
}
