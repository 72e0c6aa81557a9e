//! Generates, parses and serialises private keys. Keys are generated from entropy that the caller supplies, read in the
//! formats that nodes accept, and written as PKCS#8 PEM. They are wiped when dropped and never printed.
//!
//! A key in an HSM is read from its reference. This module does no I/O, so the edge connects such a key to its signer.

use std::sync::Arc;

use althing_crypto::{AccountSignature, SigningKey};
use althing_key_files::{Curve, Error as FileError, Key, PASSPHRASE};
use althing_signer_types::{self as hsm, KeyReference};
use althing_types::genesis::Cryptography;
use althing_types::{Address, B256, NodeId};
use zeroize::Zeroizing;

use super::signer::CertificateSigner;
use crate::plan::{KeyKind, KeyPurpose, PublicKey};
use crate::suite;

/// The maximum number of attempts to generate a key. With a working entropy source, about one attempt in 256 is
/// rejected.
const DRAWS_MAX: usize = 64;

/// Why a key cannot be made or read. Never holds key material.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The entropy source gives no usable scalar.
    #[error("the entropy source gave no usable key in {DRAWS_MAX} draws")]
    Entropy,
    /// The input is not a private key, or its components are inconsistent.
    #[error("no usable private key: {0}")]
    Malformed(String),
    /// The key is encrypted and no passphrase was given. The caller should tell the user where to supply one.
    #[error("the key is encrypted, and no passphrase is given")]
    Locked,
    /// The key is encrypted, and its Secret has no passphrase.
    #[error("{}; put it into the Secret's entry {PASSPHRASE}", Self::Locked)]
    LockedInSecret,
    /// The key's algorithm or curve is not accepted for the intended purpose.
    #[error("found {found}; accepted: {accepted}")]
    Curve {
        found: String,
        /// The key types that either cryptographic edition accepts.
        accepted: String,
    },
}

/// Why a key has not signed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignError {
    /// Keys of this kind do not make the signature that was asked for.
    #[error("{0} cannot sign this: an account's key signs transactions, and a key with a certificate signs statements")]
    WrongKey(KeyKind),
    /// The key is in an HSM that cannot be used.
    #[error(transparent)]
    Unavailable(#[from] althing_crypto::SignError),
}

/// A private key in memory, where it is wiped when dropped, or in an HSM. It can be exported only through
/// [`PrivateKey::to_pem`].
pub struct PrivateKey {
    public: PublicKey,
    stored: Stored,
    /// The means to sign. It is `None` for a key in an HSM until [`PrivateKey::connect`] is called.
    signing_key: Option<Arc<dyn SigningKey>>,
}

/// The content of a key's file.
enum Stored {
    Secret(Zeroizing<[u8; 32]>),
    Reference(Box<KeyReference>),
}

impl std::fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PrivateKey({:?}, …)", self.kind())
    }
}

impl PrivateKey {
    /// Generates a key from `entropy`, and fails if the source yields no usable value. Like FISCO's tools, it rejects a
    /// scalar that begins with a zero byte, because some clients drop leading zeros.
    pub fn generate(kind: KeyKind, entropy: &mut dyn FnMut(&mut [u8])) -> Result<Self, KeyError> {
        for _ in 0..DRAWS_MAX {
            let mut scalar = Zeroizing::new([0; 32]);
            entropy(scalar.as_mut());
            if scalar.first() == Some(&0) {
                continue;
            }
            if let Ok(key) = Self::from_scalar(kind, scalar) {
                return Ok(key);
            }
        }
        Err(KeyError::Entropy)
    }

    fn from_scalar(kind: KeyKind, secret: Zeroizing<[u8; 32]>) -> Result<Self, althing_crypto::KeyError> {
        let cryptography = kind.cryptography();
        let suite = suite::of(cryptography);
        let (public, signing_key): (_, Arc<dyn SigningKey>) = match kind.purpose() {
            KeyPurpose::Identity => {
                let key = suite.node_key_of(&secret)?;
                (PublicKey::Identity(cryptography, NodeId::new(key.public_key())), key)
            }
            KeyPurpose::Account => {
                let key = suite.account_key_of(&secret)?;
                (PublicKey::Account(cryptography, key.address()), key)
            }
            KeyPurpose::Channel => {
                let key = suite.account_key_of(&secret)?;
                (PublicKey::Channel(NodeId::new(key.public_key())), key)
            }
        };
        Ok(Self {
            public,
            stored: Stored::Secret(secret),
            signing_key: Some(signing_key),
        })
    }

    /// Returns the key in an HSM that `reference` describes.
    pub fn in_hsm(reference: KeyReference) -> Self {
        let point = reference.public_key.0;
        let public = match reference.curve {
            hsm::Curve::P256 => PublicKey::Identity(Cryptography::Standard, NodeId::new(point)),
            hsm::Curve::Secp256k1 => PublicKey::Account(Cryptography::Standard, Address::from_raw_public_key(&point)),
        };
        Self {
            public,
            stored: Stored::Reference(Box::new(reference)),
            signing_key: None,
        }
    }

    /// Returns the reference of a key in an HSM, or `None` for a key in memory.
    pub const fn reference(&self) -> Option<&KeyReference> {
        match &self.stored {
            Stored::Secret(_) => None,
            Stored::Reference(reference) => Some(reference),
        }
    }

    /// Makes a key in an HSM able to sign, through the client that `client_of` creates for its reference. A key in memory
    /// is returned unchanged.
    #[must_use]
    pub fn connect(mut self, client_of: impl FnOnce(KeyReference) -> Arc<dyn SigningKey>) -> Self {
        if let Stored::Reference(reference) = &self.stored {
            self.signing_key = Some(client_of(KeyReference::clone(reference)));
        }
        self
    }

    /// Parses an unencrypted private key from PEM. See [`Self::read`] for the errors.
    pub fn from_pem(purpose: KeyPurpose, text: &str) -> Result<Self, KeyError> {
        Self::read(purpose, text.as_bytes(), None)
    }

    /// Parses a key file in any format that nodes accept. The curve determines the key's cryptographic edition, which
    /// the caller must compare with the consortium's.
    ///
    /// # Errors
    ///
    /// Fails if the file is malformed or cannot be decrypted, or the curve does not suit `purpose`.
    pub fn read(purpose: KeyPurpose, file: &[u8], passphrase: Option<&[u8]>) -> Result<Self, KeyError> {
        let [standard, sm] = [Cryptography::Standard, Cryptography::Sm].map(|edition| KeyKind::new(purpose, edition));
        let other = |found| KeyError::Curve {
            found,
            accepted: if standard == sm {
                standard.to_string()
            } else {
                format!("{standard}, or {sm} in a consortium whose cryptography is SM")
            },
        };
        if let Some(key) = KeyReference::read(file).map(Self::in_hsm) {
            let found = key.kind();
            if found != standard {
                return Err(other(format!("{found} in an HSM")));
            }
            return Ok(key);
        }
        let key = Key::read(file, passphrase).map_err(|error| match error {
            FileError::OtherKind(found) => other(found),
            FileError::PassphraseMissing => KeyError::Locked,
            error => KeyError::Malformed(error.to_string()),
        })?;
        let kind = [standard, sm].into_iter().find(|kind| curve(*kind) == key.curve());
        let kind = kind.ok_or_else(|| other(format!("a {} key", key.curve().name())))?;
        Self::from_scalar(kind, Zeroizing::new(*key.secret())).map_err(|error| KeyError::Malformed(error.to_string()))
    }

    /// Parses a key taken from a Kubernetes Secret, like [`Self::read`]. If a passphrase is missing, the error names
    /// the Secret's entry that should hold it.
    pub fn in_secret(purpose: KeyPurpose, file: &[u8], passphrase: Option<&[u8]>) -> Result<Self, KeyError> {
        Self::read(purpose, file, passphrase).map_err(|error| match error {
            KeyError::Locked => KeyError::LockedInSecret,
            error => error,
        })
    }

    /// Returns the text of the key's file: unencrypted PKCS#8 PEM, or the reference of a key in an HSM. Store it only where
    /// nobody but its owner can read it.
    pub fn to_pem(&self) -> Zeroizing<String> {
        match &self.stored {
            // This cannot fail: the scalar was validated when the key was created.
            Stored::Secret(secret) => Key::new(curve(self.kind()), &**secret)
                .map(|key| key.to_pem())
                .unwrap_or_default(),
            Stored::Reference(reference) => reference.to_text().into(),
        }
    }

    /// Returns the key's kind, which gives its purpose and curve.
    pub const fn kind(&self) -> KeyKind {
        self.public.kind()
    }

    /// Returns the corresponding public key, or the address for an account key.
    pub const fn public(&self) -> PublicKey {
        self.public
    }

    /// Returns the means to sign with this key.
    ///
    /// # Errors
    ///
    /// Fails if the key has another purpose, or is in an HSM and is not connected.
    pub fn signing_key(&self, purpose: KeyPurpose) -> Result<&Arc<dyn SigningKey>, SignError> {
        if self.kind().purpose() != purpose {
            return Err(SignError::WrongKey(self.kind()));
        }
        let unconnected =
            || althing_crypto::SignError("the key is in an HSM, which this command cannot use".to_owned());
        Ok(self.signing_key.as_ref().ok_or_else(unconnected)?)
    }

    /// Returns the reason why the last attempt to sign has failed, if the key is in an HSM.
    pub fn fault(&self) -> Option<althing_crypto::SignError> {
        self.signing_key.as_ref()?.fault()
    }

    /// Signs `digest` with an identity key (P-256 or SM2), and returns `r` followed by `s`.
    ///
    /// # Errors
    ///
    /// Fails for any other kind of key, and if the key's HSM cannot be used.
    pub fn sign(&self, digest: &B256) -> Result<[u8; 64], SignError> {
        Ok(self.signing_key(KeyPurpose::Identity)?.try_sign(digest.as_slice())?)
    }

    /// Signs `digest` with a ledger account key.
    ///
    /// # Errors
    ///
    /// Fails for any other kind of key, and if the key's HSM cannot be used.
    pub fn sign_account(&self, digest: &B256) -> Result<AccountSignature, SignError> {
        let key = self.signing_key(KeyPurpose::Account)?;
        Ok(suite::of(self.kind().cryptography()).sign_account(key.as_ref(), digest)?)
    }

    /// Returns a signer for certificates, signing requests and revocation lists, or `None` if the key cannot sign them.
    pub(super) fn signer(&self) -> Option<CertificateSigner<'_>> {
        CertificateSigner::new(self.signing_key(KeyPurpose::Identity).ok()?.as_ref(), &self.public)
    }
}

impl KeyKind {
    /// Returns the curve on which an HSM keeps such a key, or `None` if none can.
    pub const fn hsm_curve(self) -> Option<hsm::Curve> {
        match self {
            Self::P256 => Some(hsm::Curve::P256),
            Self::Secp256k1 => Some(hsm::Curve::Secp256k1),
            Self::Sm2 | Self::Sm2Account | Self::Secp256k1Channel => None,
        }
    }
}

const fn curve(kind: KeyKind) -> Curve {
    match kind {
        KeyKind::P256 => Curve::P256,
        KeyKind::Sm2 | KeyKind::Sm2Account => Curve::Sm2,
        KeyKind::Secp256k1 | KeyKind::Secp256k1Channel => Curve::Secp256k1,
    }
}

#[cfg(test)]
mod tests {
    use p256::pkcs8::LineEnding;
    use p256::pkcs8::der::pem;

    use super::*;
    use crate::pki::testing::entropy;

    const KINDS: [KeyKind; 5] = [
        KeyKind::P256,
        KeyKind::Secp256k1,
        KeyKind::Sm2,
        KeyKind::Sm2Account,
        KeyKind::Secp256k1Channel,
    ];

    fn key(kind: KeyKind, seed: u64) -> PrivateKey {
        PrivateKey::generate(kind, &mut entropy(seed)).unwrap()
    }

    #[test]
    fn a_key_survives_its_pem_and_says_itself_which_edition_s_it_is() {
        for kind in KINDS {
            let key = key(kind, 1);
            let again = PrivateKey::from_pem(kind.purpose(), &key.to_pem()).unwrap();
            assert_eq!(key.public(), again.public());
            assert_eq!((again.kind(), again.public().kind()), (kind, kind));
            assert!(key.to_pem().starts_with("-----BEGIN PRIVATE KEY-----"));
        }
    }

    #[test]
    fn a_node_key_is_read_by_the_node_and_gives_the_same_node_id() {
        for kind in [KeyKind::P256, KeyKind::Sm2] {
            let key = key(kind, 2);
            let node = suite::of(kind.cryptography()).node_key(&key.to_pem()).unwrap();
            assert_eq!(key.public().node_id(), Some(NodeId::new(node.public_key())));
            let digest = B256::repeat_byte(5);
            assert_eq!(key.sign(&digest), Ok(node.sign(&digest)));
            assert_eq!(key.sign_account(&digest), Err(SignError::WrongKey(kind)));
        }
    }

    #[test]
    fn a_key_as_openssl_writes_it_for_sec1_is_read_too() {
        for (kind, label) in [(KeyKind::P256, "EC PRIVATE KEY"), (KeyKind::Sm2, "SM2 PRIVATE KEY")] {
            let key = key(kind, 7);
            let (_, der) = pem::decode_vec(key.to_pem().as_bytes()).unwrap();
            // The inner key of PKCS#8 without a curve says too little.
            let inner = p256::pkcs8::PrivateKeyInfoRef::try_from(der.as_slice()).unwrap();
            let alone = pem::encode_string(label, LineEnding::LF, inner.private_key.as_bytes()).unwrap();
            let refused = PrivateKey::from_pem(kind.purpose(), &alone).unwrap_err().to_string();
            assert_eq!(refused, "no usable private key: it does not say its curve");
        }
    }

    #[test]
    fn rule_3_a_private_key_is_never_printed() {
        for kind in KINDS {
            let key = key(kind, 3);
            assert_eq!(format!("{key:?}"), format!("PrivateKey({kind:?}, …)"));
            let pem = key.to_pem();
            let error = PrivateKey::from_pem(kind.purpose(), &pem.replace("PRIVATE", "SECRET"))
                .unwrap_err()
                .to_string();
            assert!(!pem.lines().any(|line| error.contains(line)), "{error}");
        }
    }

    #[test]
    fn the_account_of_a_known_key_is_the_known_address() {
        // EIP-155's example key, 32 times 0x46.
        let key = PrivateKey::generate(KeyKind::Secp256k1, &mut |bytes| bytes.fill(0x46)).unwrap();
        let expected: Address = "0x9d8A62f656a8d1615C1294fd71e9CFb3E4855A4F".parse().unwrap();
        assert_eq!(key.public().account(), Some(expected));
    }

    #[test]
    fn an_sm_account_is_the_end_of_sm3_over_its_point() {
        // GB/T 32918.5's example key; its public key is printed there, SM3 over it is OpenSSL's.
        let scalar = alloy_primitives::hex!("3945208F7B2144B13F36E38AC6D39F95889393692860B51A42FB81EF4DF7C5B8");
        let of = |kind| PrivateKey::generate(kind, &mut |bytes| bytes.copy_from_slice(&scalar)).unwrap();
        let point = "09f9df311e5421a150dd7d161e4bc5c672179fad1833fc076bb08ff356f35020\
                     ccea490ce26775a52dc6ea718cc1aa600aed05fbf35e084a6632f6072da9ad13";
        let id = of(KeyKind::Sm2).public().node_id().unwrap();
        assert_eq!(id.to_string(), point);
        let expected: Address = "0x2119e1ecc071c2f3d915245c8d9c5a2cb131a89d".parse().unwrap();
        assert_eq!(of(KeyKind::Sm2Account).public().account(), Some(expected));
    }

    #[test]
    fn a_key_of_another_purpose_is_refused_with_what_would_be_right() {
        let identity = PrivateKey::from_pem(KeyPurpose::Identity, &key(KeyKind::Secp256k1, 4).to_pem()).unwrap_err();
        assert_eq!(
            identity.to_string(),
            "found a secp256k1 key; accepted: a P-256 key, or an SM2 key in a consortium whose cryptography is SM"
        );
        let account = PrivateKey::from_pem(KeyPurpose::Account, &key(KeyKind::P256, 4).to_pem()).unwrap_err();
        assert_eq!(
            account.to_string(),
            "found a P-256 key; accepted: a secp256k1 key, or an SM2 key in a consortium whose cryptography is SM"
        );
    }

    #[test]
    fn a_broken_key_is_refused() {
        for kind in KINDS {
            let pem = key(kind, 5).to_pem();
            let purpose = kind.purpose();
            assert!(PrivateKey::from_pem(purpose, "").is_err());
            assert!(PrivateKey::from_pem(purpose, &"a".repeat(1 << 20)).is_err());
            let (_, der) = pem::decode_vec(pem.as_bytes()).unwrap();
            for position in 0..der.len() {
                let mut wrong = der.clone();
                wrong[position] ^= 1;
                let wrong = pem::encode_string("PRIVATE KEY", LineEnding::LF, &wrong).unwrap();
                assert!(
                    PrivateKey::from_pem(purpose, &wrong).is_err(),
                    "{kind:?}, byte {position}"
                );
            }
        }
    }

    #[test]
    fn entropy_without_a_usable_key_is_an_error_and_no_endless_loop() {
        for kind in KINDS {
            for byte in [0, 0xff] {
                let made = PrivateKey::generate(kind, &mut |bytes| bytes.fill(byte));
                assert_eq!(made.err(), Some(KeyError::Entropy), "{kind:?}");
            }
        }
    }
}
