//! The messages with which two members find the first height at which their ledgers differ.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::codec::bounded;
use althing_types::{B256, Bytes, CommitCertificate, DecodeError, Header};

/// The number of parts into which each message of the fork search divides a range of heights. Six messages are enough
/// to search sixteen million blocks.
pub(super) const PARTS: u64 = 16;
/// The maximum size of a fork message in bytes, which is enough for a header and the signatures of 256 sealers.
const MESSAGE_BYTES_MAX: usize = 32 * 1024;

/// A reference to a block by its height and hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct BlockRef {
    pub(super) height: u64,
    pub(super) hash: B256,
}

/// The heights from `first` to `last`, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct HeightRange {
    pub(super) first: u64,
    pub(super) last: u64,
}

/// A block's header and commit certificate, without the transactions. The header links the certified hash to the
/// block's parent.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Certified {
    pub(super) header: Header,
    pub(super) certificate: CommitCertificate,
}

/// A message of the search for a fork (spec/ledger.md 3).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ForkMessage {
    /// A sample of the sender's block hashes in ascending order, from a height at which the two ledgers agree to one at
    /// which they differ.
    BlockRefs(Vec<BlockRef>),
    /// The sender's certified block at the first height at which the two ledgers differ, offered as proof of a fork.
    Claim(Box<Certified>),
    /// The sender's own conflicting block, in reply to a valid proof of a fork (`Claim`). It ends the exchange.
    Answer(Box<Certified>),
    /// Asks for a sample of the block hashes in a range, or for the conflicting block (a `Claim`) if the range is
    /// short. It reveals nothing about the sender's blocks, so a node sends it to peers that are not members on its own
    /// branch.
    Request(HeightRange),
}

impl ForkMessage {
    /// Encodes the message as one byte for its kind, followed by the RLP of its contents.
    pub(super) fn encode(&self) -> Bytes {
        let (kind, body) = match self {
            Self::BlockRefs(block_refs) => (0, alloy_rlp::encode(block_refs)),
            Self::Claim(block) => (1, alloy_rlp::encode(block)),
            Self::Answer(block) => (2, alloy_rlp::encode(block)),
            Self::Request(range) => (3, alloy_rlp::encode(range)),
        };
        [vec![kind], body].concat().into()
    }

    /// Decodes the bytes of a peer. Fails if they are malformed or longer than 32 KiB.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const WHAT: &str = "a message about a fork";
        bounded(WHAT, bytes, MESSAGE_BYTES_MAX)?;
        let message = match bytes.split_first() {
            Some((0, body)) => alloy_rlp::decode_exact(body).map(Self::BlockRefs),
            Some((1, body)) => alloy_rlp::decode_exact(body).map(Self::Claim),
            Some((2, body)) => alloy_rlp::decode_exact(body).map(Self::Answer),
            Some((3, body)) => alloy_rlp::decode_exact(body).map(Self::Request),
            _ => Err(alloy_rlp::Error::Custom("its kind is unknown")),
        };
        // Limit the number of hashes, because each costs a read of the ledger.
        let are_usable = |block_refs: &[BlockRef]| {
            block_refs.len() as u64 <= PARTS + 1 && block_refs.is_sorted_by(|a, b| a.height < b.height)
        };
        match message.map_err(|error| DecodeError::malformed(WHAT, error))? {
            Self::BlockRefs(block_refs) if !are_usable(&block_refs) => Err(DecodeError::malformed(
                WHAT,
                "its heights are too many, or do not ascend",
            )),
            message => Ok(message),
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::certificate::SealerSignature;
    use althing_types::codec::SEALERS_MAX;

    use super::*;

    #[test]
    fn block_refs_are_refused_when_too_many_or_unordered() {
        let decodes = |heights: Vec<u64>| {
            let hash = B256::ZERO;
            let block_refs = heights.into_iter().map(|height| BlockRef { height, hash });
            ForkMessage::decode(&ForkMessage::BlockRefs(block_refs.collect()).encode()).is_ok()
        };
        assert!(decodes((0..=PARTS).collect()));
        assert!(!decodes((0..=PARTS + 1).collect()) && !decodes(vec![2, 1]) && !decodes(vec![1, 1]));
    }

    #[test]
    fn certificate_of_the_largest_group_fits_a_message() {
        let signature = |sealer| SealerSignature {
            sealer,
            signature: vec![1; 64].into(),
        };
        let claim = ForkMessage::Claim(Box::new(Certified {
            header: Header::default(),
            certificate: CommitCertificate {
                height: u64::MAX,
                view: u64::MAX,
                block: B256::ZERO,
                signatures: (0..SEALERS_MAX as u64).map(signature).collect(),
            },
        }));
        assert_eq!(ForkMessage::decode(&claim.encode()), Ok(claim));
    }
}
