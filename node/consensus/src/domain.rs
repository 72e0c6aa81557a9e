//! The signing domain of a height: the genesis hash, combined with the digest of the last recovery up to that height (ADR 0016, ADR 0095).
//!
//! A sealer that voted on the branch that a recovery abandons can therefore vote at those heights again without signing twice in one domain,
//! and a certificate of one domain is invalid in the other. Messages under a recovery have an envelope with the digest, because an honest
//! peer may not have crossed it.

use alloy_primitives::{B256, Bytes};
use althing_crypto::HashFn;
use althing_types::recovery::RecoveredHeight;

/// Keeps the domain of a recovery apart from any genesis hash.
const DOMAIN: &[u8] = b"althing/recovery-domain/v1";
/// The first byte of an envelope; no protocol's message may begin with it.
const ENVELOPE: u8 = 0x10;
/// Bytes of an envelope: its kind and the digest.
const ENVELOPE_BYTES: usize = 33;

/// The signing domains of a ledger. The last recovery is enough, because no vote is cast below it. To verify an older certificate, give
/// the last recovery up to its height.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Domains {
    genesis: B256,
    recovered: Option<RecoveredHeight>,
}

impl From<B256> for Domains {
    /// For a ledger with this genesis hash and no recovery.
    fn from(genesis: B256) -> Self {
        Self {
            genesis,
            recovered: None,
        }
    }
}

impl Domains {
    pub const fn new(genesis: B256, recovered: Option<RecoveredHeight>) -> Self {
        Self { genesis, recovered }
    }

    #[must_use]
    pub const fn with(self, recovered: Option<RecoveredHeight>) -> Self {
        Self { recovered, ..self }
    }

    /// Follows sync to a block that was certified under `recovery`. A later recovery stays: the node has adopted it, or has started above
    /// this block.
    #[must_use]
    pub fn imported(self, height: u64, recovery: Option<RecoveredHeight>) -> Self {
        self.with(self.recovered.filter(|known| known.height > height).or(recovery))
    }

    pub const fn recovered(&self) -> Option<RecoveredHeight> {
        self.recovered
    }

    /// The digest of the recovery that a height is decided under.
    pub fn recovery_of(&self, height: u64) -> Option<B256> {
        let recovered = self.recovered.filter(|recovered| recovered.height <= height);
        recovered.map(|recovered| recovered.digest)
    }

    /// The signing domain of a height: the genesis hash, or a separate domain from a recovery on.
    pub fn at(&self, height: u64, hash: HashFn) -> B256 {
        match self.recovery_of(height) {
            None => self.genesis,
            Some(digest) => hash(&[DOMAIN, self.genesis.as_slice(), digest.as_slice()].concat()),
        }
    }

    /// Adds the envelope if `height` is decided under a recovery.
    pub fn wrap(&self, height: u64, message: Bytes) -> Bytes {
        match self.recovery_of(height) {
            None => message,
            Some(digest) => [&[ENVELOPE], digest.as_slice(), &message].concat().into(),
        }
    }
}

/// Returns the envelope's digest, if there is an envelope, and the message. Malformed bytes are passed on for the decoder to refuse.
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
