//! Signing of the recovery document for a group that has permanently lost its quorum (spec/governance.md 5).

use std::collections::BTreeSet;

use althing_crypto::AccountSignature;
use althing_governance::RecoveryRefusal;
use althing_types::genesis::Cryptography;
use althing_types::recovery::AccountSignatureBytes;
use althing_types::{Address, B256, Recovery};

use crate::pki::{PrivateKey, SignError};
use crate::suite;

/// Returns the digest of a quorum-recovery document under the edition's hash function. Committee members sign this
/// digest, and it also identifies the recovery.
pub fn digest(recovery: &Recovery, cryptography: Cryptography) -> B256 {
    recovery.digest(suite::of(cryptography).hash_fn())
}

/// Signs a quorum-recovery document with an account key, and adds the signature to it. Nothing is added
/// if the account has signed it already.
///
/// # Errors
///
/// Fails if `key` is not an account key, or its HSM cannot be used.
pub fn sign(key: &PrivateKey, recovery: &mut Recovery) -> Result<(), SignError> {
    let cryptography = key.kind().cryptography();
    let signed = signers(recovery, cryptography).unwrap_or_default();
    if key.public().account().is_some_and(|account| signed.contains(&account)) {
        return Ok(());
    }
    let bytes = key.sign_account(&digest(recovery, cryptography))?.to_bytes();
    let signature = AccountSignatureBytes::try_from(bytes.as_slice()).map_err(|_| SignError::WrongKey(key.kind()))?;
    recovery.add_signatures([signature]);
    Ok(())
}

/// Returns the accounts that have signed a quorum-recovery document.
///
/// # Errors
///
/// Fails if no account can be recovered from one of the signatures.
pub fn signers(recovery: &Recovery, cryptography: Cryptography) -> Result<BTreeSet<Address>, RecoveryRefusal> {
    let suite = suite::of(cryptography);
    let digest = digest(recovery, cryptography);
    let signer = |(index, bytes): (usize, &AccountSignatureBytes)| {
        let signature = AccountSignature::from_bytes(bytes);
        let signer = signature.and_then(|signature| suite.recover_account(&digest, &signature));
        signer.map_err(|_| RecoveryRefusal::Signature(index))
    };
    recovery.signatures.iter().enumerate().map(signer).collect()
}

#[cfg(test)]
mod tests {
    use althing_types::{GroupId, NodeId, SealerSet};

    use super::*;
    use crate::pki::testing::entropy;
    use crate::plan::{KeyKind, KeyPurpose};

    const EDITIONS: [Cryptography; 2] = [Cryptography::Standard, Cryptography::Sm];

    fn recovery() -> Recovery {
        Recovery {
            genesis: B256::repeat_byte(1),
            group: GroupId::try_from(1).unwrap(),
            height: 7,
            block: B256::repeat_byte(2),
            replaces: None,
            incarnations: vec![],
            earlier: vec![],
            sealers: SealerSet::new(vec![NodeId::new([1; 64])]),
            signatures: vec![],
        }
    }

    fn key(edition: Cryptography, seed: u64) -> PrivateKey {
        PrivateKey::generate(KeyKind::new(KeyPurpose::Account, edition), &mut entropy(seed)).unwrap()
    }

    #[test]
    fn signers_come_from_signatures_and_signing_is_idempotent() {
        for edition in EDITIONS {
            let account = |key: &PrivateKey| key.public().account().unwrap();
            let one = key(edition, 1);
            let other = key(edition, 2);
            let mut recovery = recovery();
            for key in [&one, &other, &one] {
                sign(key, &mut recovery).unwrap();
            }
            assert_eq!(signers(&recovery, edition), Ok([account(&one), account(&other)].into()));
            let mut bytes = recovery.signatures[0].to_vec();
            bytes.fill(7);
            recovery.signatures[0] = bytes.as_slice().try_into().unwrap();
            assert!(matches!(
                signers(&recovery, edition),
                Err(RecoveryRefusal::Signature(_))
            ));
        }
    }

    #[test]
    fn signature_of_the_other_edition_does_not_count() {
        for (edition, other) in [(EDITIONS[0], EDITIONS[1]), (EDITIONS[1], EDITIONS[0])] {
            let mut recovery = recovery();
            sign(&key(other, 1), &mut recovery).unwrap();
            assert_eq!(signers(&recovery, edition), Err(RecoveryRefusal::Signature(0)));
        }
    }

    #[test]
    fn a_node_s_key_signs_no_recovery() {
        for kind in [KeyKind::P256, KeyKind::Sm2] {
            let key = PrivateKey::generate(kind, &mut entropy(3)).unwrap();
            assert_eq!(sign(&key, &mut recovery()), Err(SignError::WrongKey(kind)));
        }
    }
}
