//! Block synchronisation messages: heights, and blocks with their certificates.

use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_types::codec::{BLOCK_BYTES_MAX, bounded};
use althing_types::{AvailableRange, B256, Bytes, CommitCertificate, DecodeError};

/// The maximum number of blocks in one request.
pub(super) const BLOCKS_PER_REQUEST: u64 = 32;
/// The maximum size of the blocks in one answer, unless its only block is larger. It is small so that answers complete
/// even on a slow link.
const ANSWER_BYTES: usize = 1 << 20;
/// The maximum size of a sync message, which fits one block of the largest size and its certificate.
pub(super) const MESSAGE_BYTES_MAX: usize = BLOCK_BYTES_MAX + 64 * 1024;

/// A node's periodic announcement of its last block, and of its ability to vote and to serve blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
pub struct Status {
    /// The height of the sender's last block.
    pub height: u64,
    pub hash: B256,
    /// Whether the sender has ever voted or has a block above the genesis block. If that is true of no node, no votes can have been
    /// lost.
    pub begun: bool,
    /// The sender's wall clock, in milliseconds since 1970.
    pub unix_ms: u64,
    /// The last height at which the sender does not vote; 0 if it has no such restriction, which follows a possible
    /// loss of its vote log. It is `u64::MAX` while that height is undetermined, or while the sender's ledger is below
    /// its trusted checkpoint.
    pub abstains_through: u64,
    /// Whether the sender's key can sign, as far as the sender knows. A sealer that cannot sign counts as down.
    pub can_sign: bool,
    pub available: AvailableRange,
    /// The number of hops from the sender to a quorum of sealers: 1 if it is connected to one, and otherwise, for an
    /// observer, one more than that of the member that relays its transactions. It is `None` if the sender is cut off,
    /// behind or halted.
    pub distance: Option<u8>,
}

impl Status {
    /// Returns whether the announcing node can serve the block at `height`.
    pub const fn has_block(&self, height: u64) -> bool {
        self.available.oldest.body <= height && height <= self.height
    }
}

/// A request for consecutive blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Request {
    /// The height of the first requested block.
    pub from: u64,
    /// The number of requested blocks, at most 32.
    pub count: u64,
}

/// A block with its commit certificate, as sent to a node that is catching up.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct SyncedBlock {
    /// The encoded block.
    pub block: Bytes,
    pub certificate: CommitCertificate,
}

/// Takes the blocks of one answer: the first, and then as many as fit. The one that does not fit must be left out, or two large
/// blocks would exceed the frame and could never be fetched.
pub(super) fn one_answer(blocks: impl Iterator<Item = SyncedBlock>) -> Vec<SyncedBlock> {
    let mut answer = Vec::new();
    let mut bytes = 0;
    for synced in blocks {
        bytes += synced.length();
        if bytes <= ANSWER_BYTES || answer.is_empty() {
            answer.push(synced);
        }
        if bytes >= ANSWER_BYTES {
            break;
        }
    }
    answer
}

/// A message of the block sync protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SyncMessage {
    Status(Status),
    Request(Request),
    /// The requested blocks, ascending and without gaps.
    Blocks(Vec<SyncedBlock>),
}

impl SyncMessage {
    /// Encodes the message as a kind byte followed by RLP.
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::new();
        match self {
            Self::Status(status) => {
                out.push(0);
                status.encode(&mut out);
            }
            Self::Request(request) => {
                out.push(1);
                request.encode(&mut out);
            }
            Self::Blocks(blocks) => {
                out.push(2);
                blocks.encode(&mut out);
            }
        }
        out.into()
    }

    /// Returns whether an encoded message carries blocks. It reads only the kind byte, so that large unrequested blocks
    /// can be dropped without decoding.
    pub fn is_blocks(bytes: &[u8]) -> bool {
        bytes.first() == Some(&2)
    }

    /// Decodes a peer's sync message. Fails if it is too large, is malformed or has trailing bytes.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const WHAT: &str = "a sync message";
        bounded(WHAT, bytes, MESSAGE_BYTES_MAX)?;
        let (kind, mut rest) = bytes
            .split_first()
            .ok_or_else(|| DecodeError::malformed(WHAT, "it is empty"))?;
        let malformed = |e: alloy_rlp::Error| DecodeError::malformed(WHAT, e);
        let message = match kind {
            0 => Self::Status(Status::decode(&mut rest).map_err(malformed)?),
            1 => Self::Request(Request::decode(&mut rest).map_err(malformed)?),
            2 => Self::Blocks(Vec::decode(&mut rest).map_err(malformed)?),
            other => return Err(DecodeError::malformed(WHAT, format!("kind {other}"))),
        };
        match rest.len() {
            0 => Ok(message),
            left => Err(DecodeError::malformed(WHAT, format!("{left} bytes follow it"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::certificate::SealerSignature;
    use althing_types::codec::SEALERS_MAX;

    use super::*;

    fn check(message: SyncMessage) {
        assert_eq!(SyncMessage::decode(&message.encode()), Ok(message));
    }

    #[test]
    fn a_message_reads_as_it_was_written() {
        check(SyncMessage::Status(Status {
            height: 7,
            hash: B256::repeat_byte(1),
            begun: true,
            unix_ms: 5,
            abstains_through: 9,
            can_sign: true,
            available: AvailableRange::default(),
            distance: Some(1),
        }));
        check(SyncMessage::Request(Request { from: 1, count: 32 }));
        let certificate = CommitCertificate {
            height: 1,
            view: 0,
            block: B256::ZERO,
            signatures: vec![],
        };
        check(SyncMessage::Blocks(vec![SyncedBlock {
            block: Bytes::from_static(b"block"),
            certificate,
        }]));
    }

    #[test]
    fn answer_fits_a_frame_whatever_the_sizes_of_its_blocks() {
        let signature = SealerSignature {
            sealer: 255,
            signature: [0xff; 64].into(),
        };
        let block = |bytes: &usize| SyncedBlock {
            block: vec![0; *bytes].into(),
            certificate: CommitCertificate {
                height: u64::MAX,
                view: u64::MAX,
                block: B256::ZERO,
                signatures: vec![signature.clone(); SEALERS_MAX],
            },
        };
        for (sizes, taken) in [
            (&[BLOCK_BYTES_MAX; 2][..], 1),
            (&[(4 << 20) - 100; 2], 1),
            (&[1_000, BLOCK_BYTES_MAX, 1_000], 1),
            (&[1_000; 32], 32),
        ] {
            let answer = one_answer(sizes.iter().map(block));
            assert_eq!(answer.len(), taken, "{sizes:?}");
            let message = SyncMessage::Blocks(answer);
            assert!(message.encode().len() <= crate::MESSAGE_LIMIT_BYTES);
            assert!(SyncMessage::decode(&message.encode()).is_ok());
        }
    }

    #[test]
    fn a_malformed_message_is_refused() {
        for bytes in [&[][..], &[9], &[0], &[1, 0xc0], &[2, 0xff, 0xff], &[1, 0xc2, 1, 1, 0]] {
            assert!(SyncMessage::decode(bytes).is_err(), "{bytes:?}");
        }
    }
}
