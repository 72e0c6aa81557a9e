//! Generates private keys, and signs certificates, certificate signing requests and attestations (statements of public
//! data for other agencies) with the keys of one namespace.
//!
//! Invariant: a signing key stays in memory only while one plan is applied, and is stored nowhere but in its Secret.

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

/// Signs with the private keys of one namespace. It reads them from their Secrets on demand, and lives only while one
/// plan is applied.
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

    /// Returns the private key of `identity`, reading its Secret on first use. `what` names the operation in error
    /// messages.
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

    /// Issues the ordered certificate and returns it in PEM format.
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

    /// Returns the public key to certify. It comes from the order's certificate signing request if there is one, and
    /// otherwise from the subject's key in this namespace.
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

    /// Signs the public data that an agency or the consortium's root CA shares with other agencies. Returns the text of
    /// the record that stores the signatures.
    pub(super) async fn attest(&self, order: &AttestationOrder) -> Result<String, WriteError> {
        let what = format!("attest for {}", order.signer);
        let key = self.key(&what, &order.signer).await?;
        let governance = match order.governance_signer() {
            Some(identity) => Some(self.key(&what, &identity).await?),
            None => None,
        };
        let record = order
            .sign(&key, governance.as_deref())
            .map_err(|error| WriteError::Missing {
                what,
                why: error.to_string(),
            })?;
        Ok(record.to_text())
    }

    /// Creates a certificate signing request for the order's identity, signed with that identity's key.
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
