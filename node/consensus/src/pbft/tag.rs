//! Defines the bytes that a sealer signs for each PBFT message.

use alloy_primitives::B256;
use alloy_rlp::{Encodable, RlpEncodable};
use althing_crypto::HashFn;

/// The domain separator of PBFT's signatures. It prevents a signature made for another purpose from passing as a vote,
/// and the reverse.
pub(crate) const DOMAIN: &str = "althing/pbft/v1";

/// The kinds of message that a sealer signs, each at most once per height and view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Phase {
    /// The leader proposes a block (PRE-PREPARE of the PBFT paper).
    Propose = 0,
    /// A sealer has executed the proposal, and the result matches its header.
    Prepare = 1,
    /// A sealer has seen a quorum of PREPAREs.
    Commit = 2,
    /// A sealer gives up the views below this one (VIEW-CHANGE of the PBFT paper).
    RoundChange = 3,
}

impl Phase {
    /// Returns the name under which the phase appears in evidence of equivocation.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Propose => "propose",
            Self::Prepare => "prepare",
            Self::Commit => "commit",
            Self::RoundChange => "round_change",
        }
    }

    /// Returns the phase with this number in the wire format, or `None` if there is none.
    pub const fn from_number(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Propose),
            1 => Some(Self::Prepare),
            2 => Some(Self::Commit),
            3 => Some(Self::RoundChange),
            _ => None,
        }
    }
}

/// The fields that a sealer's signature on a PBFT message covers, besides the domain separator (spec/ledger.md 3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tag {
    /// The value that binds the signature to one chain and branch: [`crate::Domains::at`] of the height, normally the
    /// genesis hash.
    pub genesis: B256,
    pub height: u64,
    pub view: u64,
    pub phase: Phase,
    /// The block's hash; for a round change [`super::RoundChange::subject`].
    pub subject: B256,
}

#[derive(RlpEncodable)]
struct Signed<'a> {
    domain: &'a str,
    genesis: B256,
    height: u64,
    view: u64,
    phase: u8,
    subject: B256,
}

impl Tag {
    /// Returns the digest to sign: the hash of the RLP list of the domain separator and these fields.
    pub fn digest(&self, hash: HashFn) -> B256 {
        let Self {
            genesis,
            height,
            view,
            phase,
            subject,
        } = *self;
        let signed = Signed {
            domain: DOMAIN,
            genesis,
            height,
            view,
            phase: phase as u8,
            subject,
        };
        let mut bytes = Vec::with_capacity(128);
        signed.encode(&mut bytes);
        hash(&bytes)
    }
}
