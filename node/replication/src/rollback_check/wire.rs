//! The wire format of the rollback check. Its messages use the same network module as the consensus, so that a vote
//! sequence arrives before its vote.

use alloy_primitives::B512;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_consensus::VoteSequence;
use althing_types::{B256, Bytes, DecodeError};

use super::Signer;

const SEQUENCE: u8 = 0x14;
const ASK: u8 = 0x15;
const SEEN: u8 = 0x16;
/// The domain separator that distinguishes a vote sequence (running vote count) from everything else that a node's key
/// signs.
const DOMAIN: &[u8] = b"althing/mark/v1";

/// A sealer's signed statement of how far its vote log has come. Peers keep it, and return it after the sealer
/// restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct SignedVoteSequence {
    pub sequence: VoteSequence,
    /// The digest of the quorum-recovery document under which the node votes; zero if the group never had one.
    pub recovery: B256,
    pub signature: B512,
}

/// A message of the check by which a sealer detects that its vote log was rolled back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Message {
    /// Announces the position that the sender's vote log has reached.
    VoteSequence(SignedVoteSequence),
    Ask,
    /// Answers `Ask` with the last vote sequence (running vote count) that the sender received from the asking node, if
    /// any.
    Seen(Option<SignedVoteSequence>),
}

impl Message {
    /// Encodes the message as a kind byte, followed by the RLP of its vote sequence (running vote count) if it has one.
    pub fn encode(&self) -> Bytes {
        let (kind, sequence) = match self {
            Self::VoteSequence(sequence) => (SEQUENCE, Some(sequence)),
            Self::Ask => (ASK, None),
            Self::Seen(sequence) => (SEEN, sequence.as_ref()),
        };
        let body = sequence.map(alloy_rlp::encode).unwrap_or_default();
        [&[kind], &body[..]].concat().into()
    }

    /// Decodes a message of the vote log rollback check. Returns `None` if the kind byte belongs to another protocol,
    /// and fails if the body is malformed.
    pub fn decode(bytes: &[u8]) -> Result<Option<Self>, DecodeError> {
        const WHAT: &str = "a message about a vote sequence";
        let sequence = |body: &[u8]| alloy_rlp::decode_exact(body).map_err(|error| DecodeError::malformed(WHAT, error));
        Ok(Some(match bytes {
            [SEQUENCE, body @ ..] => Self::VoteSequence(sequence(body)?),
            [ASK] => Self::Ask,
            [ASK, ..] => return Err(DecodeError::malformed(WHAT, "bytes follow a question")),
            [SEEN] => Self::Seen(None),
            [SEEN, body @ ..] => Self::Seen(Some(sequence(body)?)),
            _ => return Ok(None),
        }))
    }
}

pub(super) fn digest(signer: &Signer, recovery: B256, VoteSequence { height, count }: VoteSequence) -> B256 {
    let height = height.to_be_bytes();
    let count = count.to_be_bytes();
    (signer.suite.hash_fn())(&[DOMAIN, signer.genesis.as_slice(), recovery.as_slice(), &height, &count].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_read_back_and_refuse_trailing_bytes() {
        let sequence = SignedVoteSequence {
            sequence: VoteSequence { height: 7, count: 19 },
            recovery: B256::repeat_byte(2),
            signature: B512::repeat_byte(3),
        };
        for message in [
            Message::VoteSequence(sequence),
            Message::Ask,
            Message::Seen(None),
            Message::Seen(Some(sequence)),
        ] {
            let bytes = message.encode();
            assert_eq!(Message::decode(&bytes), Ok(Some(message)));
            assert!(Message::decode(&[&bytes[..], &[0]].concat()).is_err());
        }
        assert_eq!(Message::decode(&[0x11, 0]), Ok(None));
    }
}
