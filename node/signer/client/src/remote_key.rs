//! A key in an HSM, which signs over a pool of connections to its signer.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use alloy_primitives::{B256, B512};
use althing_crypto::{SignError, SigningKey, StandardSuite};
use althing_signer_types::protocol::{Failure, Open, PROBE};
use althing_signer_types::{Curve, KeyReference, KeyUri, SignerKey};
use parking_lot::Mutex;
use ring::digest::{SHA256, digest};
use ring::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};

use crate::connection::{Connection, resolve};

/// The default time limit for one signature, including new connections.
const SIGN_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for finding or generating a key.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of connections that one call tries. Each new one may lead to another replica of the signer.
const ATTEMPTS_MAX: usize = 8;
/// The number of connections that are kept for later calls.
const IDLE_MAX: usize = 8;

/// Tests that a key can sign.
///
/// # Errors
///
/// Fails with the key's reason if it cannot.
pub fn probe(key: &dyn SigningKey) -> Result<(), SignError> {
    key.try_sign(PROBE).map(drop)
}

/// A key in an HSM. It connects to its signer when it first signs.
#[derive(Debug)]
pub struct RemoteKey {
    reference: KeyReference,
    timeout: Duration,
    /// The signer's addresses. They are looked up again only after a failure, because a lookup has no time limit.
    addresses: Mutex<Vec<SocketAddr>>,
    idle: Mutex<Vec<Connection>>,
    /// The error of the last attempt to sign, if that has failed.
    fault: Mutex<Option<SignError>>,
}

impl RemoteKey {
    /// Creates the key that `reference` describes.
    pub fn new(reference: KeyReference) -> Self {
        Self::with_timeout(reference, SIGN_TIMEOUT)
    }

    /// Creates the key that `reference` describes, with another time limit for each signature.
    pub fn with_timeout(reference: KeyReference, timeout: Duration) -> Self {
        Self {
            reference,
            timeout,
            addresses: Mutex::default(),
            idle: Mutex::default(),
            fault: Mutex::default(),
        }
    }

    /// Finds the key `uri` through the signer at `address`, whose key is `signer`, and tests that it signs. With
    /// `new_for`, the key must be a new one, and is generated for the object that this text identifies. Repeating such a
    /// call with the same arguments returns the same key.
    ///
    /// # Errors
    ///
    /// Fails if the signer or its token cannot be used, or the token has no key, or several, with this URI and curve.
    pub fn find(
        address: &str,
        signer: &SignerKey,
        uri: &KeyUri,
        curve: Curve,
        new_for: Option<&str>,
    ) -> Result<Self, SignError> {
        let open = Open {
            uri: uri.clone(),
            curve,
            new_id: new_for.map(|owner| signer.new_id(uri, owner)),
            credential: signer.credential(uri, new_for.is_some()),
        };
        // There is only one attempt, so that two replicas never generate the key at the same time.
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        let connection = resolve(address).and_then(|found| Connection::open(&found, &signer.public_key(), deadline));
        let public_key = connection.and_then(|mut connection| connection.ask(&open, deadline));
        let key = Self::new(KeyReference {
            public_key: public_key.map_err(|failure| explained(uri, &failure))?,
            pkcs11_uri: open.uri,
            curve,
            signer_address: address.to_owned(),
            signer_key: signer.public_key(),
            credential: signer.credential(uri, false),
        });
        probe(&key).map(|()| key)
    }

    /// Returns the reference from which this key was created, or that [`Self::find`] has made.
    pub const fn reference(&self) -> &KeyReference {
        &self.reference
    }

    fn connect(&self, deadline: Instant) -> Result<Connection, Failure> {
        let reference = &self.reference;
        let open = Open {
            uri: reference.pkcs11_uri.clone(),
            curve: reference.curve,
            new_id: None,
            credential: reference.credential,
        };
        let mut addresses = self.addresses.lock().clone();
        if addresses.is_empty() {
            addresses = resolve(&reference.signer_address)?;
            self.addresses.lock().clone_from(&addresses);
        }
        let mut connection = Connection::open(&addresses, &reference.signer_key, deadline)?;
        if connection.ask(&open, deadline)? != reference.public_key {
            let text = "the token has another key under this name; restore the original key in the HSM";
            return Err(Failure::Refused(text.to_owned()));
        }
        Ok(connection)
    }

    /// Asks for a signature of `message` on one connection, and verifies it.
    fn attempt(&self, message: &[u8], deadline: Instant) -> Result<[u8; 64], Failure> {
        let signed_digest = match self.reference.curve {
            Curve::P256 => B256::from_slice(digest(&SHA256, message).as_ref()),
            Curve::Secp256k1 => B256::try_from(message)
                .map_err(|_| Failure::Refused("a secp256k1 key signs only digests of 32 bytes".to_owned()))?,
        };
        let kept = self.idle.lock().pop();
        let mut connection = kept.map_or_else(|| self.connect(deadline), Ok)?;
        // The other connections are probably broken too, for example after a restart of the signer.
        let answer = connection.ask(&signed_digest, deadline);
        let signature = answer.inspect_err(|_| self.idle.lock().clear())?;
        if !self.is_signature(message, &signed_digest, signature) {
            return Err(Failure::Unavailable(
                "the HSM has returned a wrong signature".to_owned(),
            ));
        }
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_MAX {
            idle.push(connection);
        }
        Ok(signature.0)
    }

    fn is_signature(&self, message: &[u8], signed_digest: &B256, signature: B512) -> bool {
        let public_key = self.reference.public_key;
        match self.reference.curve {
            Curve::P256 => {
                let point = [&[4], public_key.as_slice()].concat();
                let verifier = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point);
                verifier.verify(message, signature.as_slice()).is_ok()
            }
            Curve::Secp256k1 => StandardSuite::recoverable(&public_key.0, signed_digest, &signature.0).is_some(),
        }
    }
}

impl SigningKey for RemoteKey {
    fn public_key(&self) -> [u8; 64] {
        self.reference.public_key.0
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        let deadline = Instant::now() + self.timeout;
        let mut result = self.attempt(message, deadline);
        for _ in 1..ATTEMPTS_MAX {
            if matches!(result, Err(Failure::Unavailable(_))) && Instant::now() < deadline {
                result = self.attempt(message, deadline);
            }
        }
        if result.is_err() {
            self.addresses.lock().clear();
        }
        let result = result.map_err(|failure| explained(&self.reference.pkcs11_uri, &failure));
        *self.fault.lock() = result.as_ref().err().cloned();
        result
    }

    fn fault(&self) -> Option<SignError> {
        self.fault.lock().clone()
    }
}

fn explained(uri: &KeyUri, failure: &Failure) -> SignError {
    SignError(format!("the key {uri} cannot be used: {failure}"))
}
