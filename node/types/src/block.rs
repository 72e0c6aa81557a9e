//! Blocks and their encoding (spec/ledger.md 2). A block consists of an Ethereum header, a *section* with the fields
//! that this header lacks, and the transactions.

use std::sync::Arc;

use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable, RlpEncodableWrapper};

use crate::codec::{BLOCK_BYTES_MAX, BLOCK_TRANSACTIONS_MAX, bounded};
use crate::{
    B256, Bytes, DecodeError, HashFn, Header, NodeId, ProofRoots, SnapshotCommitment, Snapshots, Totals, Transaction,
};

/// The block fields that Ethereum's header lacks. Their hash is the header's `extraData`.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
pub struct Section {
    /// The protocol version this block was made under.
    pub protocol_version: u32,
    /// The block's time in milliseconds since 1970.
    pub unix_ms: u64,
    /// The proposer's nodeID; empty in block 0.
    pub proposer: Bytes,
    /// The [`crate::SealerSet::hash`] of the sealers that decide the next block.
    pub next_sealers: B256,
    /// Block 0 only: the hash of the canonical genesis document.
    pub genesis: Option<B256>,
    /// The roots of FISCO's Merkle trees over the transactions and receipts. Present in every block except block 0.
    pub proof_roots: Option<ProofRoots>,
    /// The chain's transaction counts so far. Present only at snapshot heights, because a node that joins from a
    /// snapshot lacks the earlier blocks and cannot count them.
    pub totals: Option<Totals>,
    /// The hashes of a recent state snapshot. Present only in the block that commits to that snapshot, a fixed number
    /// of blocks after it.
    pub snapshot: Option<SnapshotCommitment>,
    /// The schedule of snapshots. Present once a vote has changed the interval of the genesis.
    pub snapshot_schedule: Option<Snapshots>,
}

impl Section {
    /// Returns the hash of these additional block fields, which the Ethereum header stores in `extraData`.
    pub fn hash(&self, hash: HashFn) -> B256 {
        hash(&alloy_rlp::encode(self))
    }

    /// Returns the node that proposed the block, or `None` for block 0.
    pub fn proposer(&self) -> Option<NodeId> {
        <[u8; 64]>::try_from(&self.proposer[..]).ok().map(NodeId::new)
    }
}

/// A block as it is proposed, voted on, stored and synchronised. The sealers' signatures are not part of it; they are
/// in a separate commit certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    /// The Ethereum-style header, whose hash is the block hash.
    pub header: Header,
    /// The block fields that Ethereum's header lacks. The header's `extraData` is their hash.
    pub section: Section,
    /// The block's transactions, in execution order.
    pub transactions: Vec<Arc<Transaction>>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct Wire {
    header: Header,
    section: Section,
    transactions: Body,
}

/// The raw transactions of a block. The decoder limits their number as it reads, because an item of one byte on the
/// wire takes 32 bytes in memory.
#[derive(RlpEncodableWrapper)]
struct Body(Vec<Bytes>);

impl Decodable for Body {
    fn decode(bytes: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let mut items = alloy_rlp::Header::decode_bytes(bytes, true)?;
        let mut body = Vec::new();
        while !items.is_empty() {
            if body.len() == BLOCK_TRANSACTIONS_MAX as usize {
                return Err(alloy_rlp::Error::Custom("more transactions than any block has"));
            }
            body.push(Bytes::decode(&mut items)?);
        }
        Ok(Self(body))
    }
}

impl Block {
    /// Returns the block hash: the hash of the RLP-encoded header. With Keccak-256, Ethereum clients compute the same
    /// value.
    pub fn hash(&self, hash: HashFn) -> B256 {
        header_hash(&self.header, hash)
    }

    /// Returns the block's height.
    pub const fn height(&self) -> u64 {
        self.header.number
    }

    /// Encodes the block as RLP, for the network and for storage.
    pub fn encode(&self) -> Vec<u8> {
        let wire = Wire {
            header: self.header.clone(),
            section: self.section.clone(),
            transactions: Body(self.transactions.iter().map(|t| t.raw().clone()).collect()),
        };
        let mut out = Vec::with_capacity(wire.length());
        wire.encode(&mut out);
        out
    }

    /// Decodes a block and all its transactions. The caller must still check the transactions root of a block from a
    /// peer.
    ///
    /// # Errors
    ///
    /// Fails if the input is too long or malformed, or if the header's `extraData` is not the hash of the block's
    /// consensus metadata (`Section`).
    pub fn decode(bytes: &[u8], hash: HashFn) -> Result<Self, DecodeError> {
        bounded("a block", bytes, BLOCK_BYTES_MAX)?;
        let mut rest = bytes;
        let wire = Wire::decode(&mut rest).map_err(|e| DecodeError::malformed("a block", e))?;
        if !rest.is_empty() {
            return Err(DecodeError::malformed(
                "a block",
                format!("{} bytes follow it", rest.len()),
            ));
        }
        if wire.header.extra_data[..] != wire.section.hash(hash)[..] {
            return Err(DecodeError::malformed(
                "a block",
                "extraData is not the hash of the section",
            ));
        }
        let transactions = wire
            .transactions
            .0
            .into_iter()
            .map(|raw| Transaction::decode(raw, hash).map(Arc::new))
            .collect::<Result<_, _>>()?;
        Ok(Self {
            header: wire.header,
            section: wire.section,
            transactions,
        })
    }
}

/// Returns the block hash for `header`, by applying `hash` to its RLP encoding.
pub fn header_hash(header: &Header, hash: HashFn) -> B256 {
    hash(&alloy_rlp::encode(header))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn body_is_refused_when_it_has_more_items_than_any_block() {
        let decodes = |count: u32| Body::decode(&mut &alloy_rlp::encode(vec![1_u16; count as usize])[..]).is_ok();
        assert!(decodes(BLOCK_TRANSACTIONS_MAX) && !decodes(BLOCK_TRANSACTIONS_MAX + 1));
    }
}
