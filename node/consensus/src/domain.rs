//! Signing domains, which bind a consensus signature to one chain and one branch of it.
//!
//! The domain of a height is the genesis hash, combined with the digest of the last recovery up to that height (ADR
//! 0016, ADR 0095). A *recovery* is a document that restarts a group from a given block after it has lost its quorum. A
//! sealer that voted on the abandoned branch can therefore vote at those heights again without signing twice in one
//! domain, and a certificate of one domain is invalid in the other.
//!
//! After a recovery, messages are wrapped in an *envelope* that names its digest. An honest peer may not have applied
//! the recovery yet, and would otherwise take the signatures for forgeries.

use alloy_primitives::{B256, Bytes};
use althing_crypto::HashFn;
use althing_types::recovery::RecoveredHeight;

/// The hash prefix for deriving the signing domain (the chain identifier that consensus signatures cover) of a group
/// that was restarted after losing its quorum. It keeps that domain from equalling a genesis hash, which is the domain
/// before any such restart.
const DOMAIN: &[u8] = b"althing/recovery-domain/v1";
/// The first byte of a consensus message that is prefixed with the digest of a quorum-recovery document. No PBFT or
/// Raft message may itself begin with this byte.
const ENVELOPE: u8 = 0x10;
/// The length of the prefix that consensus messages carry once a group has been restarted after losing its quorum: one
/// kind byte and the digest of the recovery document.
const ENVELOPE_BYTES: usize = 33;

/// Computes each height's signing domain: the value that consensus signatures cover to bind them to one chain and
/// branch. It derives from the genesis hash and the last recovery (a restart of the group after it lost its quorum).
///
/// The last recovery is enough for voting, because no vote is cast below it. To verify an older certificate, supply the
/// last recovery up to the certificate's height.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Domains {
    genesis: B256,
    recovered: Option<RecoveredHeight>,
}

impl From<B256> for Domains {
    /// Creates the signing domains of a ledger that has this genesis hash and was never restarted after a loss of
    /// quorum.
    fn from(genesis: B256) -> Self {
        Self {
            genesis,
            recovered: None,
        }
    }
}

impl Domains {
    /// Creates the signing domains of a ledger from its genesis hash and its last recovery from quorum loss, if any.
    pub const fn new(genesis: B256, recovered: Option<RecoveredHeight>) -> Self {
        Self { genesis, recovered }
    }

    /// Returns a copy of these signing domains with `recovered` as the last recovery (a restart of the group after it
    /// lost its quorum).
    #[must_use]
    pub const fn with(self, recovered: Option<RecoveredHeight>) -> Self {
        Self { recovered, ..self }
    }

    /// Returns the signing domains to use after block sync has imported the block at `height`, which was certified
    /// under `recovery`. A known quorum-recovery document above `height` is kept, because the node has already adopted
    /// it or has started above this block.
    #[must_use]
    pub fn imported(self, height: u64, recovery: Option<RecoveredHeight>) -> Self {
        self.with(self.recovered.filter(|known| known.height > height).or(recovery))
    }

    /// Returns the height and digest of the last quorum-recovery document, if there was one.
    pub const fn recovered(&self) -> Option<RecoveredHeight> {
        self.recovered
    }

    /// Returns the digest of the latest recovery document, which restarted the group after it lost its quorum. Returns
    /// `None` if there is none, or it takes effect above `height`.
    pub fn recovery_of(&self, height: u64) -> Option<B256> {
        let recovered = self.recovered.filter(|recovered| recovered.height <= height);
        recovered.map(|recovered| recovered.digest)
    }

    /// Returns the value that signatures at `height` must cover: the genesis hash or, once the group has been restarted
    /// after losing its quorum, a hash of the genesis hash and the digest of the recovery document.
    pub fn at(&self, height: u64, hash: HashFn) -> B256 {
        match self.recovery_of(height) {
            None => self.genesis,
            Some(digest) => hash(&[DOMAIN, self.genesis.as_slice(), digest.as_slice()].concat()),
        }
    }

    /// Prefixes an outgoing message with the digest of the quorum-recovery document that applies at `height`. Returns
    /// the message unchanged if none applies.
    pub fn wrap(&self, height: u64, message: Bytes) -> Bytes {
        match self.recovery_of(height) {
            None => message,
            Some(digest) => [&[ENVELOPE], digest.as_slice(), &message].concat().into(),
        }
    }
}

/// Splits received bytes into the quorum-recovery digest that `Domains::wrap` prefixed, if any, and the consensus
/// message. Malformed bytes are returned unchanged, for the decoder to refuse.
pub fn open_envelope(bytes: &Bytes) -> (Option<B256>, Bytes) {
    match bytes.split_at_checked(ENVELOPE_BYTES) {
        Some(([ENVELOPE, digest @ ..], _)) => (Some(B256::from_slice(digest)), bytes.slice(ENVELOPE_BYTES..)),
        _ => (None, bytes.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(bytes: &[u8]) -> B256 {
        alloy_primitives::keccak256(bytes)
    }

    const DIGEST: B256 = B256::repeat_byte(7);

    fn recovered() -> Domains {
        let recovered = RecoveredHeight {
            height: 5,
            digest: DIGEST,
        };
        Domains::new(B256::repeat_byte(1), Some(recovered))
    }

    #[test]
    fn domain_of_a_recovery_lasts_from_its_height_on() {
        let plain = Domains::from(B256::repeat_byte(1));
        let recovered = recovered();
        assert_eq!(recovered.at(4, hash), plain.at(4, hash));
        for height in [5, 6, u64::MAX] {
            assert_ne!(recovered.at(height, hash), plain.at(height, hash));
        }
        assert_eq!(
            recovered.imported(4, None),
            recovered,
            "an import that is reported late"
        );
        assert_ne!(recovered.at(5, hash), DIGEST);
    }

    #[test]
    fn message_names_the_recovery_from_its_height_on() {
        let message = Bytes::from_static(&[2, 9]);
        let wrapped = recovered().wrap(6, message.clone());
        assert_eq!(open_envelope(&wrapped), (Some(DIGEST), message.clone()));
        assert_eq!(recovered().wrap(4, message.clone()), message);
        assert_eq!(open_envelope(&message), (None, message));
        let short = wrapped.slice(..32);
        assert_eq!(
            open_envelope(&short),
            (None, short),
            "an envelope without a whole digest is none"
        );
    }
}
