//! Creates certificates, signing requests and attestations (signatures over public data for other agencies) with the
//! private keys in the state directory.

use std::sync::Arc;

use althing_signer_client::RemoteKey;

use super::apply::private_key;
use super::{Layout, LocalError, durable, keys};
use althing_planner::exchange::attestation_record::AttestationOrder;
use althing_planner::name::Namespace;
use althing_planner::pki::{IssuerMaterial, PrivateKey, issue as issue_certificate, request as pki_request};
use althing_planner::plan::{CertificateOrder, Identity, PublicKey, RequestOrder};

fn failed(what: &str, why: impl ToString) -> LocalError {
    LocalError::Certificate {
        what: what.to_owned(),
        why: why.to_string(),
    }
}

/// Returns the error for a failure to sign with `keys`, which blames their HSM if that has had a fault.
fn not_signed<'a>(what: &str, keys: impl IntoIterator<Item = &'a PrivateKey>, why: impl ToString) -> LocalError {
    match keys.into_iter().find_map(PrivateKey::fault) {
        Some(fault) => LocalError::Signer {
            what: what.to_owned(),
            why: fault.to_string(),
        },
        None => failed(what, why),
    }
}

/// Reads the key of `identity`. If it is in an HSM, it signs through the signer that its reference names.
pub(super) fn key(layout: &Layout, namespace: &Namespace, identity: &Identity) -> Result<PrivateKey, LocalError> {
    let pem = private_key(layout, namespace, identity)?;
    let key = PrivateKey::read(identity.purpose(), &pem, None).map_err(|error| LocalError::Malformed {
        path: layout.key(namespace, identity),
        why: error.to_string(),
    })?;
    Ok(key.connect(|reference| Arc::new(RemoteKey::new(reference))))
}

/// Creates a certificate signing request with the identity's stored key, and returns it in PEM.
pub(super) fn request(layout: &Layout, namespace: &Namespace, order: &RequestOrder) -> Result<String, LocalError> {
    let what = format!("make the certificate request of {}", order.identity);
    let governance = order
        .governance_signer()
        .map(|it| key(layout, namespace, it))
        .transpose()?;
    let key = key(layout, namespace, &order.identity)?;
    let request = pki_request::make(order, &key, governance.as_ref());
    request.map_err(|error| not_signed(&what, std::iter::once(&key).chain(&governance), error))
}

/// Signs the public data in `order` for other agencies with the signer's stored key. Returns the record of all such
/// signatures by that key, as JSON.
pub(super) fn attest(layout: &Layout, namespace: &Namespace, order: &AttestationOrder) -> Result<String, LocalError> {
    let what = format!("attest for {}", order.signer);
    let governance = order
        .governance_signer()
        .map(|it| key(layout, namespace, &it))
        .transpose()?;
    let key = key(layout, namespace, &order.signer)?;
    let record = order
        .sign(&key, governance.as_ref())
        .map_err(|error| not_signed(&what, governance.iter().chain([&key]), error))?;
    Ok(record.to_text())
}

/// Issues a certificate with the issuer's stored key, and returns it in PEM.
pub(super) fn issue(layout: &Layout, namespace: &Namespace, order: &CertificateOrder) -> Result<String, LocalError> {
    let what = format!("issue the certificate of {} by {}", order.subject, order.issuer);
    let issuer_key = key(layout, namespace, &order.issuer)?;
    let subject = subject(layout, namespace, order).map_err(|error| match error {
        SubjectError::Local(error) => error,
        SubjectError::Request(why) => failed(&what, why),
    })?;
    let issuer_certificate = if order.subject == order.issuer {
        None
    } else {
        let path = layout.certificate(namespace, &order.issuer);
        let certificate = durable::read_text(&path)?;
        Some(certificate.ok_or_else(|| failed(&what, format!("{} is missing", path.display())))?)
    };
    let issuer = IssuerMaterial {
        key: &issuer_key,
        certificate: issuer_certificate.as_deref(),
    };
    keys::with_entropy(&what, |entropy| issue_certificate(order, &subject, &issuer, entropy))?
        .map_err(|error| not_signed(&what, [&issuer_key], error))
}

enum SubjectError {
    Local(LocalError),
    Request(String),
}

/// Returns the public key to certify: that of the order's signing request if there is one, and otherwise that of the
/// subject's stored key.
fn subject(layout: &Layout, namespace: &Namespace, order: &CertificateOrder) -> Result<PublicKey, SubjectError> {
    match &order.request {
        Some(pem) => {
            let request = pki_request::verify(pem).map_err(|error| SubjectError::Request(error.to_string()))?;
            Ok(request.key())
        }
        None => key(layout, namespace, &order.subject)
            .map(|key| key.public())
            .map_err(SubjectError::Local),
    }
}
