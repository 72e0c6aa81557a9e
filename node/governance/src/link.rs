//! Links to other groups as subjects of votes (spec/links.md 1).
//!
//! A vote sets what this group believes about the peer. The gateway contract copies that setting when it passes, and keeps
//! everything that relayers change afterwards.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::{hex, keccak256};
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_types::{B256, FaultModel};

/// The beginning of a peer's text form.
const PREFIX: &str = "v1.";
/// The longest time for which a link trusts the peer's sealers without news of them, in days.
pub const TRUST_DAYS_MAX: u32 = 365;
/// The highest generation of a link.
const GENERATION_MAX: u32 = 1_000_000;
/// The most that one vote raises a link's generation by. A link that has used up its generations can never be repaired.
const GENERATION_STEP_MAX: u32 = 100;

/// What a group publishes about itself so that another can link to it: its identity, and a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, RlpEncodable, RlpDecodable)]
pub struct LinkPeer {
    /// The peer's EVM chain id, by which applications address it.
    pub chain_id: u64,
    pub genesis: B256,
    /// Whether the peer uses the SM edition of cryptography.
    pub is_sm: bool,
    /// The height of the checkpoint's block.
    pub height: u64,
    /// The hash of the sealers after that block.
    pub sealers: B256,
    /// The digest of the last recovery up to that block, or zero.
    pub recovery: B256,
    /// The peer's own statement for the voters. Nothing on a chain says which company owns a key.
    pub sole_power: SolePower,
}

/// The worst that one company of a group can do on its own. Each power includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SolePower {
    Nothing = 0,
    /// It can keep the group from making blocks.
    Stop = 1,
    /// It can have two different blocks certified at one height.
    Fork = 2,
    /// It can have any block certified, because it has a quorum of the sealers or can choose them.
    Forge = 3,
}

impl Encodable for SolePower {
    fn encode(&self, out: &mut dyn alloy_rlp::BufMut) {
        (*self as u8).encode(out);
    }
}

impl Decodable for SolePower {
    fn decode(bytes: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let all = [Self::Nothing, Self::Stop, Self::Fork, Self::Forge];
        let found = all.get(usize::from(u8::decode(bytes)?));
        found.copied().ok_or(alloy_rlp::Error::Custom("an unknown power"))
    }
}

impl LinkPeer {
    /// Returns whether both name the same sealers of the same group at the same block.
    pub fn has_same_checkpoint(&self, other: &Self) -> bool {
        let sole_power = self.sole_power;
        *self == Self { sole_power, ..*other }
    }

    /// Returns 32 hex digits that identify the offer, for people to compare.
    pub fn fingerprint(&self) -> String {
        hex::encode(&keccak256(alloy_rlp::encode(self))[..16])
    }
}

impl fmt::Display for LinkPeer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}", hex::encode(alloy_rlp::encode(self)))
    }
}

impl FromStr for LinkPeer {
    type Err = LinkError;

    fn from_str(text: &str) -> Result<Self, LinkError> {
        let bytes = text.strip_prefix(PREFIX).and_then(|digits| hex::decode(digits).ok());
        let peer = bytes.and_then(|bytes| alloy_rlp::decode_exact::<Self>(bytes).ok());
        peer.filter(|peer| peer.to_string() == text).ok_or(LinkError::Peer)
    }
}

/// One end of a link, as a committee has voted it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, RlpEncodable, RlpDecodable)]
pub struct LinkSetting {
    pub peer: LinkPeer,
    /// For how many days after the peer's newest announcement its sealers are believed. 0 closes the link.
    pub trust_days: u32,
    /// A number that both ends must share. A higher one abandons all messages, and counts from the first again.
    pub generation: u32,
}

/// The reason why a link cannot be voted on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    #[error("the offer is not a text that `link offer` has printed for this chain id; copy all of it")]
    Peer,
    #[error("a link is trusted for at most {TRUST_DAYS_MAX} days, and its generation is from 1 to {GENERATION_MAX}")]
    Range,
    #[error("one vote raises the generation of a link by at most {GENERATION_STEP_MAX}")]
    GenerationStep,
    #[error("a vote that closes a link must keep its offer and its generation; use `link close`")]
    Close,
    #[error("a group with Raft can have no links, because one of its sealers could forge any message")]
    Raft,
    #[error("a group cannot link to itself")]
    Itself,
    #[error("the generation of a link never falls, and it must rise if the peer has another genesis")]
    Generation,
    #[error("the link has a newer offer already; ask the peer for its present one, or close the link first to go back")]
    OldOffer,
}

impl LinkSetting {
    pub const fn is_open(&self) -> bool {
        self.trust_days > 0
    }

    /// Checks that this may replace the setting `old` in a group with this `genesis` hash and `fault_model`.
    pub(crate) fn check(&self, old: Option<&Self>, genesis: B256, fault_model: FaultModel) -> Result<(), LinkError> {
        // Messages of a generation that was left could otherwise be executed a second time.
        let is_replay = |old: &Self| {
            self.generation < old.generation
                || (self.generation == old.generation && self.peer.genesis != old.peer.genesis)
        };
        if fault_model != FaultModel::Byzantine {
            Err(LinkError::Raft)
        } else if self.trust_days > TRUST_DAYS_MAX || !(1..=GENERATION_MAX).contains(&self.generation) {
            Err(LinkError::Range)
        } else if self.peer.genesis == genesis {
            Err(LinkError::Itself)
        } else if !self.is_open() && old.is_some_and(|old| (old.peer, old.generation) != (self.peer, self.generation)) {
            // Voters are shown no offer for a link that is to be closed.
            Err(LinkError::Close)
        } else if self.generation > old.map_or(0, |old| old.generation) + GENERATION_STEP_MAX {
            Err(LinkError::GenerationStep)
        } else if old.is_some_and(is_replay) {
            Err(LinkError::Generation)
        } else if old.is_some_and(|old| {
            old.is_open() && old.peer.genesis == self.peer.genesis && old.peer.height > self.peer.height
        }) {
            Err(LinkError::OldOffer)
        } else {
            Ok(())
        }
    }
}
