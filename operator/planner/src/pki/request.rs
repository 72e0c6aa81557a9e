//! Creates and verifies certificate signing requests. An agency needs one when the consortium's root key is held by a
//! registrar in another namespace.
//!
//! The request carries the agency's governance account, so that the registrar's signature covers it and the account in
//! a bundle cannot be swapped (spec/governance.md 3). It also carries that account's signature over the requested key,
//! because members vote to give the account rights before any certificate exists.

use althing_crypto::verify_signed;
use althing_types::genesis::Cryptography;
use althing_types::{Address, NodeId};
use x509_cert::builder::Builder;
use x509_cert::der::pem;
use x509_cert::request::RequestBuilder;
use x509_parser::certification_request::X509CertificationRequest;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::prelude::FromDer;

use super::governance_proof;
use super::inspect::{identity_of, sha256_hex};
use super::key::PrivateKey;
use super::profile::{Profile, Role};
use super::signer::DerSignature;
use super::x509::{Contents, name, to_pem};
use crate::plan::{PublicKey, RequestContent, RequestOrder};

/// The maximum size of a certificate signing request in PEM, in bytes.
pub const REQUEST_BYTES_MAX: usize = 16 * 1024;
/// The label of a signing request's PEM block.
const LABEL: &str = "CERTIFICATE REQUEST";
/// The start of the subject alternative name that holds the [governance proof](governance_proof) in hex.
const PROOF_URI: &str = "urn:althing:governance-proof:";

/// The reason why a certificate signing request cannot be created or is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The request cannot be created, because this kind of key cannot sign it or a name cannot be encoded.
    #[error("the request cannot be made: {0}")]
    Make(String),
    /// The input is too large or is not a certificate signing request in PEM.
    #[error("not a certificate signing request in PEM: {0}")]
    Malformed(String),
    /// The request is not signed by the key that it contains.
    #[error("the request is not signed by the key it names")]
    Signature,
    /// The governance account that the request names has not signed the request's key.
    #[error(
        "the request names the governance account {0:#x}, but lacks that account's signature, so the account may be somebody else's"
    )]
    UnprovenAccount(Address),
    /// The request's common name, key or governance account is missing, repeated or unsupported.
    #[error("the request's {field} is {found}; accepted: {accepted}")]
    Content {
        /// The name of the invalid part of the request.
        field: &'static str,
        found: String,
        accepted: &'static str,
    },
}

/// The contents of an agency's certificate signing request whose signature has been verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The subject's common name, which names the agency.
    pub common_name: String,
    /// The agency's public key.
    pub public_key: NodeId,
    /// The cryptographic edition of the key: standard for P-256, SM for SM2.
    pub cryptography: Cryptography,
    /// The account with which the agency votes. It has signed `public_key`.
    pub governance_account: Address,
    /// The SHA-256 hash of the request's DER encoding, as 64 hex digits. The registrar (the consortium's root CA)
    /// approves the request by listing it in `spec.registrar.admit`.
    pub fingerprint: String,
}

impl Request {
    /// Returns the agency's public key, tagged with its cryptographic edition.
    pub const fn key(&self) -> PublicKey {
        PublicKey::Identity(self.cryptography, self.public_key)
    }
}

/// Creates a certificate signing request signed by the agency's `key`, and returns it in PEM. `governance` is the key of
/// [`RequestOrder::governance_signer`].
///
/// # Errors
///
/// Fails if a key is missing, of the wrong kind or in an HSM that cannot be used, or if a name cannot be encoded.
pub fn make(order: &RequestOrder, key: &PrivateKey, governance: Option<&PrivateKey>) -> Result<String, RequestError> {
    if let RequestContent::Published(published) = &order.content {
        return Ok(published.clone());
    }
    let failed = |why: &str| RequestError::Make(why.to_owned());
    let governance = governance.ok_or_else(|| failed("the governance key is missing"))?;
    let account = governance.public().account();
    let account = account.ok_or_else(|| failed("the governance key is not an account's"))?;
    let proof = governance_proof::sign(governance, &key.public()).map_err(|error| failed(&error.to_string()))?;
    encode(order, key, account, &proof)
}

/// Encodes and signs a request that names `account`, with `proof` as that account's signature.
pub(super) fn encode(
    order: &RequestOrder,
    key: &PrivateKey,
    account: Address,
    proof: &str,
) -> Result<String, RequestError> {
    let signer = key
        .signer()
        .ok_or_else(|| RequestError::Make("the key is an account's and signs no requests".to_owned()))?;
    let profile = Profile {
        role: Role::Agency,
        organization: order.organization.clone(),
        governance_account: Some(account),
    };
    let contents = Contents {
        profile: &profile,
        dns_names: &[],
    };
    let make = || {
        let mut request = RequestBuilder::new(name(&profile, &order.common_name)?)?;
        request.add_extension(contents.usage()?)?;
        request.add_extension(contents.names_with_uri(&format!("{PROOF_URI}{proof}"))?)?;
        request.add_extension(contents.constraints()?)?;
        let request = request.build::<_, DerSignature>(&signer)?;
        to_pem(&request).map_err(x509_cert::builder::Error::from)
    };
    make().map_err(|error| RequestError::Make(error.to_string()))
}

/// Parses a certificate signing request from PEM and verifies its signature.
///
/// # Errors
///
/// Fails unless the request is well formed, is signed by its own P-256 or SM2 key, and has exactly one common name and
/// one governance account, which has signed that key.
pub fn verify(text: &str) -> Result<Request, RequestError> {
    if text.len() > REQUEST_BYTES_MAX {
        return Err(RequestError::Malformed(format!(
            "{} bytes, at most {REQUEST_BYTES_MAX}",
            text.len()
        )));
    }
    let malformed = |e: &dyn std::fmt::Display| RequestError::Malformed(e.to_string());
    let (_, pem) = x509_parser::pem::parse_x509_pem(text.as_bytes()).map_err(|e| malformed(&e))?;
    if pem.label != LABEL {
        return Err(RequestError::Malformed("found another kind of block".to_owned()));
    }
    let (rest, request) = X509CertificationRequest::from_der(&pem.contents).map_err(|e| malformed(&e))?;
    if !rest.is_empty() {
        return Err(RequestError::Malformed(format!("{} bytes follow it", rest.len())));
    }
    let key = &request.certification_request_info.subject_pki;
    verify_signed(&pem.contents, key.raw).map_err(|_| RequestError::Signature)?;
    let subject = &request.certification_request_info.subject;
    let mut names = subject.iter_common_name().filter_map(|name| name.as_str().ok());
    let (Some(common_name), None) = (names.next(), names.next()) else {
        let found = subject.to_string();
        return Err(RequestError::Content {
            field: "subject",
            found,
            accepted: "exactly one common name",
        });
    };
    let (cryptography, public_key) = identity_of(key.raw).ok_or_else(|| RequestError::Content {
        field: "key",
        found: format!("{} bytes", key.subject_public_key.data.len()),
        accepted: "an uncompressed point of P-256 or of SM2",
    })?;
    let governance_account = governance_account(&request)?;
    let proof = alternative_names(&request).find_map(|name| match name {
        GeneralName::URI(uri) => uri.strip_prefix(PROOF_URI),
        _ => None,
    });
    let signer = proof.and_then(|it| governance_proof::signer(it, &PublicKey::Identity(cryptography, public_key)));
    if signer != Some(governance_account) {
        return Err(RequestError::UnprovenAccount(governance_account));
    }
    Ok(Request {
        common_name: common_name.to_owned(),
        public_key,
        cryptography,
        governance_account,
        fingerprint: sha256_hex(&pem.contents),
    })
}

/// Encodes the first PEM block of `text` again as [`make`] writes it, without any text around it. Returns `None` if there
/// is no such block.
pub fn canonical(text: &str) -> Option<String> {
    let (_, block) = x509_parser::pem::parse_x509_pem(text.as_bytes()).ok()?;
    pem::encode_string(LABEL, pem::LineEnding::LF, &block.contents).ok()
}

fn alternative_names<'a>(request: &'a X509CertificationRequest<'_>) -> impl Iterator<Item = &'a GeneralName<'a>> {
    let names = request
        .requested_extensions()
        .into_iter()
        .flatten()
        .filter_map(|extension| match extension {
            ParsedExtension::SubjectAlternativeName(names) => Some(names.general_names.iter()),
            _ => None,
        });
    names.flatten()
}

fn governance_account(request: &X509CertificationRequest<'_>) -> Result<Address, RequestError> {
    let mut accounts = alternative_names(request).filter_map(account_of);
    match (accounts.next(), accounts.next()) {
        (Some(account), None) => Ok(account),
        (first, _) => Err(RequestError::Content {
            field: "governance account",
            found: if first.is_some() { "given twice" } else { "absent" }.to_owned(),
            accepted: "one alternative name urn:althing:governance:0x…",
        }),
    }
}

/// Extracts the governance account from a subject alternative name of the form `urn:althing:governance:0x…`. Returns
/// `None` for any other name.
pub(super) fn account_of(name: &GeneralName<'_>) -> Option<Address> {
    match name {
        GeneralName::URI(uri) => uri.strip_prefix(althing_types::GOVERNANCE_URI)?.parse().ok(),
        _ => None,
    }
}
