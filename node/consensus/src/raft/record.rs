//! Raft's records in the vote log.

use alloy_primitives::Bytes;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::DecodeError;

use crate::{Candidate, Record};

const KIND_TERM: u8 = 1;
const KIND_ACKNOWLEDGED: u8 = 2;

/// Raft's persistent election state: the current term, and the terms in which this node can no longer vote. The newest
/// such record is never pruned from the vote log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(super) struct Term {
    /// The node's current term. It acknowledges no block of a lower term.
    pub(super) current: u64,
    /// The highest term in which this node has used or given up its vote. It never repeats a vote, so the candidate
    /// need not be stored.
    pub(super) spent: u64,
    /// The last height of the latest period without voting (after a loss of the vote log) for which `spent` has been
    /// raised to cover the lost votes. It ensures that this happens once per period.
    pub(super) abstained: u64,
}

/// The block that this node acknowledged last at a height.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(super) struct Acknowledged {
    pub(super) term: u64,
    pub(super) candidate: Candidate,
}

/// A record that Raft writes to the vote log.
#[derive(Debug)]
pub(super) enum Stored {
    Term(Term),
    Acknowledged(Acknowledged),
}

impl Stored {
    pub(super) const fn height(&self) -> u64 {
        match self {
            Self::Term(_) => Record::LASTING,
            Self::Acknowledged(it) => it.candidate.height,
        }
    }

    pub(super) fn encode(&self) -> Bytes {
        let (kind, body) = match self {
            Self::Term(it) => (KIND_TERM, alloy_rlp::encode(it)),
            Self::Acknowledged(it) => (KIND_ACKNOWLEDGED, alloy_rlp::encode(it)),
        };
        [&[kind], &body[..]].concat().into()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let decoded = match bytes {
            [KIND_TERM, body @ ..] => alloy_rlp::decode_exact(body).map(Self::Term),
            [KIND_ACKNOWLEDGED, body @ ..] => alloy_rlp::decode_exact(body).map(Self::Acknowledged),
            _ => Err(alloy_rlp::Error::Custom("its kind is neither 1 nor 2")),
        };
        decoded.map_err(|error| DecodeError::malformed("a record of Raft", error))
    }

    #[allow(
        clippy::expect_used,
        reason = "skipping a record could break a promise, and the panic halts the group"
    )]
    pub(super) fn of(record: &Record) -> Self {
        Self::decode(&record.encode()).expect("`Protocol::decode_record` has validated it")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_of_an_unknown_kind_is_refused() {
        let mut bytes = Stored::Term(Term::default()).encode().to_vec();
        assert!(Stored::decode(&bytes).is_ok());
        bytes[0] = 3;
        for bytes in [&bytes[..], &[]] {
            let error = Stored::decode(bytes).unwrap_err().to_string();
            assert!(error.contains("its kind is neither 1 nor 2"), "{error}");
        }
    }
}
