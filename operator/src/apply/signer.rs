//! Generates private keys, and signs certificates, certificate signing requests, attestations (statements of public data
//! for other agencies) and governance calls with the keys of one namespace.
//!
//! Invariants:
//!
//! - A signing key stays in memory only while one plan is applied, and is stored nowhere but in its Secret.
//! - A key in an HSM is used through a pod of its own signer. The address in its reference is ignored, because a tenant
//!   can write any there.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_planner::edge::entropy::with_entropy;
use althing_planner::exchange::attestation_record::AttestationOrder;
use althing_planner::governance::{GovernanceTransaction, sign_transactions};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::SignerName;
use althing_planner::pki::{self, IssuerMaterial, PrivateKey, issue, request};
use althing_planner::plan::signer::ObservedSigner;
use althing_planner::plan::{CertificateOrder, HsmKeyOrder, Identity, KeyOrder, Observed, PublicKey, RequestOrder};
use althing_planner::transaction::SignedTransaction;
use althing_signer_client::RemoteKey;
use althing_signer_types::{KeyReference, PORT, SignerKey};
use tokio::sync::Mutex;
use zeroize::Zeroizing;

use super::{WriteError, Writer};
use crate::names;
use crate::secrets::{self, KeyLocation};

/// The time above which a failure to obtain a key counts as slow.
const SLOW: Duration = Duration::from_secs(1);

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
pub(crate) struct Signer<'a> {
    writer: &'a Writer,
    manifests: &'a NamespaceManifests,
    observed: &'a Observed,
    locations: &'a BTreeMap<Identity, KeyLocation>,
    keys: Mutex<BTreeMap<Identity, Arc<PrivateKey>>>,
    /// The signers that have taken long to fail. They are not asked for further keys, so that other agencies do not wait.
    slow_failures: Mutex<BTreeMap<SignerName, String>>,
}

impl<'a> Signer<'a> {
    pub(crate) fn new(
        writer: &'a Writer,
        manifests: &'a NamespaceManifests,
        observed: &'a Observed,
        locations: &'a BTreeMap<Identity, KeyLocation>,
    ) -> Self {
        Self {
            writer,
            manifests,
            observed,
            locations,
            keys: Mutex::default(),
            slow_failures: Mutex::default(),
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
            .ok_or_else(|| missing(format!("the key of {identity} is not kept in this namespace")))?
            .secret;
        let secret = self.writer.secret(self.manifests.namespace.as_str(), name).await?;
        let secret = secret.ok_or_else(|| missing(format!("Secret {name} is gone")))?;
        let key = secrets::private_key(identity, &secret).map_err(|why| missing(format!("Secret {name}: {why}")))?;
        let key = if key.reference().is_some() {
            let signer = self.manifests.signer_of(identity);
            let signer = signer.ok_or_else(|| missing(format!("the key of {identity} cannot be in an HSM")))?;
            let signer_address = self.address(what, &signer)?;
            key.connect(|reference| {
                Arc::new(RemoteKey::new(KeyReference {
                    signer_address,
                    ..reference
                }))
            })
        } else {
            key
        };
        let key = Arc::new(key);
        keys.insert(identity.clone(), Arc::clone(&key));
        Ok(key)
    }

    /// Returns the address of a running pod of `signer`.
    fn address(&self, what: &str, signer: &SignerName) -> Result<String, WriteError> {
        match self.observed.services.signers.get(signer) {
            Some(ObservedSigner::Running { address, .. }) => Ok(SocketAddr::new(*address, PORT).to_string()),
            _ => Err(WriteError::Signer {
                what: what.to_owned(),
                why: format!("no pod of the signer {} runs", names::signer(signer)),
            }),
        }
    }

    /// Finds or generates a key in an HSM, and returns it after it has signed.
    pub(super) async fn obtain(&self, order: &KeyOrder, hsm: &HsmKeyOrder) -> Result<PrivateKey, WriteError> {
        let what = format!("obtain the key of {} from the HSM", order.identity);
        let signer = self.key(&what, &Identity::Signer(hsm.signer.clone())).await?;
        let address = self.address(&what, &hsm.signer)?;
        if let Some(why) = self.slow_failures.lock().await.get(&hsm.signer).cloned() {
            return Err(WriteError::Signer { what, why });
        }
        let (kind, order) = (order.kind, hsm.clone());
        let find = move || {
            let signer = SignerKey::read(signer.to_pem().as_bytes())?;
            let found = pki::hsm::obtain(&order, kind, |uri, curve, new_for| {
                Ok(KeyReference {
                    signer_address: format!("{}:{PORT}", names::signer(&order.signer)),
                    ..RemoteKey::find(&address, &signer, uri, curve, new_for)?
                        .reference()
                        .clone()
                })
            });
            found.map_err(anyhow::Error::msg)
        };
        let started = Instant::now();
        let found = blocking(find).await;
        if let (Err(why), true) = (&found, started.elapsed() > SLOW) {
            self.slow_failures.lock().await.insert(hsm.signer.clone(), why.clone());
        }
        found.map_err(|why| WriteError::Signer { what, why })
    }

    /// Signs the governance calls of one account.
    pub(crate) async fn governance_transactions(
        &self,
        identity: &Identity,
        transactions: &[GovernanceTransaction],
    ) -> Result<Vec<SignedTransaction>, WriteError> {
        let what = format!("sign for {identity}");
        let key = self.key(&what, identity).await?;
        let (transactions, used) = (transactions.to_vec(), Arc::clone(&key));
        sign_with(what, &[&key], move || Ok(sign_transactions(&transactions, &used)?)).await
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
                .keys
                .identities
                .get(&order.issuer)
                .and_then(|found| found.certificate.clone());
            Some(found.ok_or_else(|| failed(format!("there is no certificate of {}", order.issuer)))?)
        };
        let (order, used) = (order.clone(), Arc::clone(&key));
        let work = move || {
            let issuer = IssuerMaterial {
                key: &used,
                certificate: above.as_deref(),
            };
            Ok(with_entropy(|entropy| issue(&order, &subject, &issuer, entropy))??)
        };
        sign_with(what, &[&key], work).await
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
                let found = self.observed.keys.identities.get(&order.subject);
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
        let keys: Vec<_> = std::iter::once(&key).chain(&governance).collect();
        let (order, used, of_account) = (order.clone(), Arc::clone(&key), governance.clone());
        sign_with(what, &keys, move || {
            Ok(order.sign(&used, of_account.as_deref())?.to_text())
        })
        .await
    }

    /// Creates a certificate signing request for the order's identity, signed with that identity's key.
    pub(super) async fn request(&self, order: &RequestOrder) -> Result<String, WriteError> {
        let what = format!("make the certificate request of {}", order.identity);
        let key = self.key(&what, &order.identity).await?;
        let governance = match order.governance_signer() {
            Some(identity) => Some(self.key(&what, identity).await?),
            None => None,
        };
        let keys: Vec<_> = std::iter::once(&key).chain(&governance).collect();
        let (order, used, of_account) = (order.clone(), Arc::clone(&key), governance.clone());
        sign_with(what, &keys, move || {
            Ok(request::make(&order, &used, of_account.as_deref())?)
        })
        .await
    }
}

/// Runs `work`, which signs with `keys`, and blames their HSM for a failure if it has had one.
///
/// A key that has already failed for this plan is not tried again, so a signer that hangs costs the plan one timeout.
async fn sign_with<T: Send + 'static>(
    what: String,
    keys: &[&Arc<PrivateKey>],
    work: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
) -> Result<T, WriteError> {
    let fault = || keys.iter().find_map(|key| key.fault()).map(|fault| fault.to_string());
    let result = match fault() {
        Some(fault) => Err(fault),
        None => blocking(work).await,
    };
    result.map_err(|why| match fault() {
        Some(why) => WriteError::Signer { what, why },
        None => WriteError::Missing { what, why },
    })
}

/// Runs `work` on a thread that may wait for a signer, and returns its error as text.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> anyhow::Result<T> + Send + 'static) -> Result<T, String> {
    let result = tokio::task::spawn_blocking(work).await;
    result
        .map_err(|error| error.to_string())?
        .map_err(|error| error.to_string())
}

/// Generates a private key for `identity`, in PEM.
pub(super) fn new_key(
    identity: &Identity,
    kind: althing_planner::plan::KeyKind,
) -> Result<Zeroizing<String>, WriteError> {
    let failed = |why| WriteError::Missing {
        what: format!("make the key of {identity}"),
        why,
    };
    let key = with_entropy(|entropy| PrivateKey::generate(kind, entropy));
    let key = key.map_err(|error| failed(error.to_string()))?;
    key.map(|key| key.to_pem()).map_err(|error| failed(error.to_string()))
}
