//! Keys and certificates, made from the system's randomness and the keys of this namespace.
//!
//! Invariant: a private key is in memory while it signs, and nowhere else but in its Secret.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_operator::edge::entropy::with_entropy;
use althing_operator::pki::{IssuerMaterial, PrivateKey, issue, request};
use althing_operator::plan::{
    AttestationOrder, CertificateOrder, Identity, KeyOrder, Observed, PublicKey, RequestOrder,
};
use tokio::sync::Mutex;
use zeroize::Zeroizing;

use super::{WriteError, Writer};
use crate::secrets::{self, KeyLocation};

/// Why there is no public key to certify.
#[derive(Debug, thiserror::Error)]
enum SubjectError {
    #[error(transparent)]
    Request(#[from] request::RequestError),
    #[error("the key of {0} is not there")]
    NoKey(Identity),
}

/// Signs for one namespace during one round of writes.
#[derive(Debug)]
pub(super) struct Signer<'a> {
    writer: &'a Writer,
    namespace: &'a str,
    observed: &'a Observed,
    locations: &'a BTreeMap<Identity, KeyLocation>,
    keys: Mutex<BTreeMap<Identity, Arc<PrivateKey>>>,
}

impl<'a> Signer<'a> {
    pub(super) fn new(
        writer: &'a Writer,
        namespace: &'a str,
        observed: &'a Observed,
        locations: &'a BTreeMap<Identity, KeyLocation>,
    ) -> Self {
        Self {
            writer,
            namespace,
            observed,
            locations,
            keys: Mutex::default(),
        }
    }

    /// The private key of an identity, read once per round.
    async fn key(&self, what: &str, identity: &Identity) -> Result<Arc<PrivateKey>, WriteError> {
        let mut keys = self.keys.lock().await;
        if let Some(key) = keys.get(identity) {
            return Ok(Arc::clone(key));
        }
        let missing = |why: String| WriteError::Missing {
            what: what.to_owned(),
            why,
        };
        let location = self.locations.get(identity);
        let name = &location
            .ok_or_else(|| missing(format!("the key of {identity} is not this namespace's")))?
            .secret;
        let secret = self.writer.secret(self.namespace, name).await?;
        let secret = secret.ok_or_else(|| missing(format!("Secret {name} is gone")))?;
        let key = secrets::private_key(identity, &secret).map_err(|why| missing(format!("Secret {name}: {why}")))?;
        let key = Arc::new(key);
        keys.insert(identity.clone(), Arc::clone(&key));
        Ok(key)
    }

    /// Issues a certificate, in PEM.
    pub(super) async fn issue(&self, order: &CertificateOrder) -> Result<String, WriteError> {
        let what = format!("issue the certificate of {} by {}", order.subject, order.issuer);
        let failed = |why: String| WriteError::Missing {
            what: what.clone(),
            why,
        };
        let key = self.key(&what, &order.issuer).await?;
        let subject = self.subject(order).map_err(|error| failed(error.to_string()))?;
        let above = if order.subject == order.issuer {
            None
        } else {
            let found = self
                .observed
                .identities
                .get(&order.issuer)
                .and_then(|found| found.certificate.clone());
            Some(found.ok_or_else(|| failed(format!("there is no certificate of {}", order.issuer)))?)
        };
        let issuer = IssuerMaterial {
            key: &key,
            certificate: above.as_deref(),
        };
        let issued = with_entropy(|entropy| issue(order, &subject, &issuer, entropy));
        let issued = issued.map_err(|error| failed(error.to_string()))?;
        issued.map_err(|error| failed(error.to_string()))
    }

    /// The public key that is certified: of a request from elsewhere, else of the subject's own key.
    fn subject(&self, order: &CertificateOrder) -> Result<PublicKey, SubjectError> {
        match &order.request {
            Some(pem) => {
                let request = request::verify(pem)?;
                Ok(request.key())
            }
            None => {
                let found = self.observed.identities.get(&order.subject);
                let key = found.and_then(|found| found.key.public());
                key.copied().ok_or_else(|| SubjectError::NoKey(order.subject.clone()))
            }
        }
    }

    /// Signs what an agency gives away; the record of it.
    pub(super) async fn attest(&self, order: &AttestationOrder) -> Result<String, WriteError> {
        let what = format!("attest for {}", order.signer);
        let key = self.key(&what, &order.signer).await?;
        let record = order.sign(&key).map_err(|error| WriteError::Missing {
            what,
            why: error.to_string(),
        })?;
        Ok(record.to_text())
    }

    /// Makes a certificate signing request.
    pub(super) async fn request(&self, order: &RequestOrder) -> Result<String, WriteError> {
        let what = format!("make the certificate request of {}", order.identity);
        let key = self.key(&what, &order.identity).await?;
        request::make(order, &key).map_err(|error| WriteError::Missing {
            what,
            why: error.to_string(),
        })
    }
}

/// Generates the ordered private key, in PEM.
pub(super) fn new_key(order: &KeyOrder) -> Result<Zeroizing<String>, WriteError> {
    let failed = |why| WriteError::Missing {
        what: format!("make the key of {}", order.identity),
        why,
    };
    let key = with_entropy(|entropy| PrivateKey::generate(order.kind, entropy));
    let key = key.map_err(|error| failed(error.to_string()))?;
    key.map(|key| key.to_pem()).map_err(|error| failed(error.to_string()))
}
