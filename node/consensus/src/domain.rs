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

/// The prefix that is hashed into the signing domain of a recovery, so that the domain cannot equal a genesis hash.
const DOMAIN: &[u8] = b"althing/recovery-domain/v1";
/// The first byte of a message that is prefixed with a recovery digest. No protocol's own message may begin with it.
const ENVELOPE: u8 = 0x10;
/// The length of the envelope that precedes a message after a recovery: one kind byte and the recovery's digest.
const ENVELOPE_BYTES: usize = 33;

/// Computes the signing domain of each height from the genesis hash and the last recovery.
///
/// The last recovery is enough for voting, because no vote is cast below it. To verify an older certificate, supply the
/// last recovery up to the certificate's height.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Domains {
    genesis: B256,
    recovered: Option<RecoveredHeight>,
}

impl From<B256> for Domains {
    /// Creates the signing domains of a ledger that has this genesis hash and was never recovered.
    fn from(genesis: B256) -> Self {
        Self {
            genesis,
            recovered: None,
        }
    }
}

impl Domains {
    /// Creates the signing domains of a ledger from its genesis hash and its last recovery, if any.
    pub const fn new(genesis: B256, recovered: Option<RecoveredHeight>) -> Self {
        Self { genesis, recovered }
    }

    /// Returns a copy whose last recovery is replaced by `recovered`.
    #[must_use]
    pub const fn with(self, recovered: Option<RecoveredHeight>) -> Self {
        Self { recovered, ..self }
    }

    /// Returns the signing domains to use after block sync has imported the block at `height`, which was certified
    /// under `recovery`. A known recovery above `height` is kept, because the node has already adopted it or has
    /// started above this block.
    #[must_use]
    pub fn imported(self, height: u64, recovery: Option<RecoveredHeight>) -> Self {
        self.with(self.recovered.filter(|known| known.height > height).or(recovery))
    }

    /// Returns the height and digest of the last recovery, if there was one.
    pub const fn recovered(&self) -> Option<RecoveredHeight> {
        self.recovered
    }

    /// Returns the digest of the last recovery if it applies at `height`, that is, if it took effect at or below that
    /// height.
    pub fn recovery_of(&self, height: u64) -> Option<B256> {
        let recovered = self.recovered.filter(|recovered| recovered.height <= height);
        recovered.map(|recovered| recovered.digest)
    }

    /// Returns the value that signatures at `height` must cover: the genesis hash or, from a recovery on, a hash of the
    /// genesis hash and the recovery's digest.
    pub fn at(&self, height: u64, hash: HashFn) -> B256 {
        match self.recovery_of(height) {
            None => self.genesis,
            Some(digest) => hash(&[DOMAIN, self.genesis.as_slice(), digest.as_slice()].concat()),
        }
    }

    /// Prefixes an outgoing message with the digest of the recovery that applies at `height`. Returns the message
    /// unchanged if none applies.
    pub fn wrap(&self, height: u64, message: Bytes) -> Bytes {
        match self.recovery_of(height) {
            None => message,
            Some(digest) => [&[ENVELOPE], digest.as_slice(), &message].concat().into(),
        }
    }
}

/// Splits received bytes into the recovery digest that `Domains::wrap` prefixed, if any, and the consensus message.
/// Malformed bytes are returned unchanged, for the decoder to refuse.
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
