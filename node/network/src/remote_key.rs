//! Lets rustls sign handshakes with a key that is outside this process, such as one in a hardware security module (HSM).

use std::sync::Arc;
use std::time::Duration;

use althing_crypto::SigningKey;
use p256::ecdsa::Signature;
use p256::pkcs8::EncodePublicKey;
use parking_lot::Mutex;
use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::sign::Signer;
use rustls::{Error, SignatureAlgorithm, SignatureScheme};
use tokio::sync::Semaphore;

const SCHEME: SignatureScheme = SignatureScheme::ECDSA_NISTP256_SHA256;
/// How long a handshake waits for its turn to sign.
const TURN_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of handshakes that wait for their turn or sign. Each occupies a thread.
const WAITING_MAX: usize = 32;

/// A P-256 key that signs one handshake at a time.
///
/// A server signs before it learns who the client is. Without the limit, strangers could keep the HSM too busy for votes.
#[derive(Clone, Debug)]
pub(crate) struct HandshakeKey {
    key: Arc<dyn SigningKey>,
    turn: Arc<Mutex<()>>,
    places: Arc<Semaphore>,
}

impl HandshakeKey {
    pub(crate) fn new(key: &Arc<dyn SigningKey>) -> Self {
        Self {
            key: Arc::clone(key),
            turn: Arc::default(),
            places: Arc::new(Semaphore::new(WAITING_MAX)),
        }
    }
}

impl rustls::sign::SigningKey for HandshakeKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered
            .contains(&SCHEME)
            .then(|| Box::new(self.clone()) as Box<dyn Signer>)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        let point = [&[4], &self.key.public_key()[..]].concat();
        let info = p256::PublicKey::from_sec1_bytes(&point).ok()?.to_public_key_der();
        Some(info.ok()?.into_vec().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for HandshakeKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let busy = || Error::General("too many handshakes wait for the HSM".to_owned());
        let _place = self.places.try_acquire().map_err(|_| busy())?;
        // rustls calls this on a thread of the runtime, whose other connections must not wait for the HSM.
        let signature = tokio::task::block_in_place(|| {
            let _turn = self.turn.try_lock_for(TURN_TIMEOUT).ok_or_else(busy)?;
            self.key
                .try_sign(message)
                .map_err(|error| Error::General(error.to_string()))
        })?;
        let signature = Signature::from_slice(&signature).map_err(|error| Error::General(error.to_string()))?;
        Ok(signature.to_der().as_bytes().to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        SCHEME
    }
}
