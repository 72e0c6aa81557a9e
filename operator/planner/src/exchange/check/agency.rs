//! Parses and verifies the public data of an external agency: the contents of an Agency's `spec.external`.

use althing_crds::v1alpha1::ExternalAgency;
use althing_types::Address;

use super::{Checker, Source, encoding};
use crate::exchange::attestation::{self, Baseline, FIELD, Statement};
use crate::exchange::claims::{Claims, effective_account};
use crate::exchange::confirmed_keys::{ConfirmedKeys, accepted_key, under_key};
use crate::health::status::{ObjectRef, StatusDetails};
use crate::kinds::certificate::Certificate;
use crate::kinds::{Outcome, PlanError, edition};
use crate::name::AgencyName;
use crate::pki::{Request, inspect, request};
use crate::plan::PublicKey;

const CERTIFICATE: &str = "spec.external.certificate";
const REQUEST: &str = "spec.external.certificateSigningRequest";
const ACCOUNT: &str = "spec.external.governanceAccount";

/// The parsed public data of an external agency. It has a certificate, a signing request or both.
#[derive(Clone, Debug, PartialEq)]
pub struct AgencyData {
    pub certificate: Option<Certificate>,
    /// The signing request, parsed and in PEM. Beside a certificate, it may be for the agency's next key.
    pub request: Option<(Request, String)>,
    /// The governance account, on which the certificate, the stated account and a request for the same key agree.
    pub account: Address,
    /// The key that signs for the agency: that of the certificate, or else of the request.
    pub key: PublicKey,
}

impl AgencyData {
    /// Parses `external`, without verifying its attestations.
    ///
    /// # Errors
    ///
    /// Fails if a field is not in its canonical encoding, or if the fields name different accounts or none.
    pub fn parse(external: &ExternalAgency) -> Outcome<Self> {
        let certificate = external.certificate.as_deref();
        let certificate = certificate
            .map(|pem| encoding::certificate(CERTIFICATE, pem))
            .transpose()?;
        let request = external.certificate_signing_request.as_ref();
        let request = request.map(|pem| encoding::signing_request(REQUEST, pem).map(|it| (it, pem.clone())));
        let request = request.transpose()?;
        let stated = external.governance_account.as_deref();
        let stated = stated.map(|text| encoding::value::<Address>(ACCOUNT, text, "0x and 40 hex digits"));
        let stated = stated.transpose()?;
        if let Some(proof) = &external.governance_proof {
            encoding::signature("spec.external.governanceProof", proof)?;
        }
        let key = match (&certificate, &request) {
            (Some(Certificate { info, .. }), _) => info.key().ok_or_else(|| {
                let found = format!("a certificate for {}", info.describe_key());
                PlanError::field(CERTIFICATE, found, "one for a P-256 or SM2 key")
            })?,
            (None, Some((request, _))) => request.key(),
            (None, None) => {
                let accepted = "certificate or certificateSigningRequest";
                return Err(PlanError::field("spec.external", "neither", accepted));
            }
        };
        let certified = certificate.as_ref().and_then(|it| it.info.governance_account);
        // The request for the agency's next CA key may name its next governance account.
        let of_key = request.as_ref().filter(|(request, _)| request.key() == key);
        let requested = of_key.map(|(request, _)| request.governance_account);
        Ok(Self {
            account: agreed_account(certified, requested, stated)?,
            certificate,
            request,
            key,
        })
    }

    /// Returns the data of an agency that was accepted earlier with this certificate and account. Returns `None` if the
    /// certified key cannot sign.
    pub fn certified(certificate: Certificate, account: Address) -> Option<Self> {
        Some(Self {
            key: certificate.info.key()?,
            certificate: Some(certificate),
            request: None,
            account,
        })
    }

    /// Returns the data with `certificate` in the place of the one that the agency has sent. A registrar plans with the
    /// certificate that it has issued last, which the agency may not have yet.
    pub(crate) fn with_certificate(&self, certificate: Certificate) -> Self {
        Self {
            key: certificate.info.key().unwrap_or(self.key),
            certificate: Some(certificate),
            ..self.clone()
        }
    }
}

/// Returns the one account that an agency's certificate, signing request and manifest field name.
fn agreed_account(certified: Option<Address>, requested: Option<Address>, stated: Option<Address>) -> Outcome<Address> {
    let source = if certified.is_some() {
        "certificate"
    } else {
        "signing request"
    };
    let account = certified.or(requested).or(stated);
    let account = account.ok_or_else(|| PlanError::field(ACCOUNT, "nothing", "0x and 40 hex digits"))?;
    for (field, found) in [(REQUEST, requested), (ACCOUNT, stated)] {
        if let Some(other) = found.filter(|it| *it != account) {
            let accepted = format!("{account:#x}, which the agency's {source} names");
            return Err(PlanError::field(field, format!("{other:#x}"), &accepted));
        }
    }
    Ok(account)
}

impl Checker<'_> {
    /// Parses and verifies the public data of the agency `name`. `roots` are the trusted chain certificates in PEM; a
    /// command line that knows none yet leaves that check to the operator.
    ///
    /// # Errors
    ///
    /// Fails if the data is malformed, claims another agency's account, has a certificate that does not hold, changes the
    /// agency's key or account without a confirmation, or has an attestation that is invalid or older than the accepted one.
    pub fn agency(
        &self,
        name: &AgencyName,
        consortium: &str,
        external: &ExternalAgency,
        roots: &[&str],
    ) -> Outcome<AgencyData> {
        let data = AgencyData::parse(external)?;
        self.check_claim(name, consortium, data.account)?;
        self.verify_agency(name, consortium, (external, &data), roots)?;
        Ok(data)
    }

    /// Checks that no other agency has the governance `account`. This is the first part of [`Self::agency`].
    pub fn check_claim(&self, name: &AgencyName, consortium: &str, account: Address) -> Outcome<()> {
        let claims = Claims {
            agency: name.as_str(),
            accounts: vec![(consortium, account)],
            nodes: vec![],
        };
        match self.source {
            Source::Plan(ctx) => claims.check_observed(&ctx),
            Source::Import(file) => claims.check(self.manifests).and_then(|()| claims.check(file)),
        }
    }

    /// Verifies the certificate and the signatures. This is the second part of [`Self::agency`]; a registrar issues the
    /// certificate between the two.
    pub(crate) fn verify_agency(
        &self,
        name: &AgencyName,
        consortium: &str,
        (external, data): (&ExternalAgency, &AgencyData),
        roots: &[&str],
    ) -> Outcome<()> {
        if let Some(certificate) = &data.certificate {
            self.check_certificate(consortium, certificate, roots)?;
        }
        if let Some((request, _)) = &data.request {
            self.check_request(name, consortium, request)?;
        }
        let key = Some(data.key);
        let point = data.key.node_id();
        let status = self.status(&ObjectRef::Agency(name.clone()));
        let status = status.as_deref();
        let written = self
            .manifests
            .agencies
            .get(name)
            .and_then(|it| it.spec.external.as_ref());
        let confirmed = ConfirmedKeys::of(self.manifests, name.as_str());
        confirmed.check(status.and_then(accepted_key), point)?;
        let accepted = under_key(status, point).and_then(|it| it.attestation.as_ref());
        let kept = self.kept(accepted, written.and_then(|it| it.attestation.as_ref()));
        confirmed.check_signer(point, external.attestation.as_ref(), kept)?;
        let stored = self.stored.and_then(|it| it.public_data.attestation.as_ref());
        let newest = accepted.into_iter().chain(stored).max_by_key(|it| it.sequence);
        // A first signing request needs no attestation, because the registrar confirms its fingerprint.
        if external.certificate.is_some() || external.attestation.is_some() || newest.is_some() {
            let statement = signed_statement(name.as_str(), consortium, external);
            attestation::check(
                FIELD,
                external.attestation.as_ref(),
                &statement,
                Baseline { key, newest },
            )?;
            attestation::check_account(external, Some(data.account), key)?;
        }
        confirmed.check_account(status.and_then(known_account), data.account)?;
        // A mere applicant may apply again with new keys, which then need their own phrase.
        let written = written.filter(|it| *it != external && (it.certificate.is_some() || pinned_key(it) == key));
        confirmed.check_account(written.and_then(effective_account), data.account)?;
        attestation::check_genesis(&external.genesis, key)?;
        attestation::check_requests(name.as_str(), &external.requests, key, |node| self.owner(node))
    }

    fn check_certificate(&self, consortium: &str, certificate: &Certificate, roots: &[&str]) -> Outcome<()> {
        if let Some(edition) = self.manifests.edition(consortium) {
            edition::check_certificate(CERTIFICATE, &certificate.info, edition)?;
        }
        if !roots.is_empty() {
            certificate.check_authority_under(CERTIFICATE, consortium, roots)?;
        }
        certificate.check_dates(CERTIFICATE, self.now)
    }

    fn check_request(&self, name: &AgencyName, consortium: &str, request: &Request) -> Outcome<()> {
        check_subject(name, request)?;
        let edition = self.manifests.edition(consortium);
        edition.map_or(Ok(()), |edition| edition::check_request(REQUEST, request, edition))
    }
}

/// Checks that a signing request asks for a certificate in the name of the agency.
pub(crate) fn check_subject(name: &AgencyName, request: &Request) -> Outcome<()> {
    if request.common_name != name.as_str() {
        let found = format!("a request of {:?}", encoding::quoted(&request.common_name));
        return Err(PlanError::field(REQUEST, found, &format!("one of {name}")));
    }
    Ok(())
}

/// Returns the statement that the attestation in `external` is about.
///
/// An applicant attests its data before it has a certificate. Its attestation stays valid when the registrar adds the
/// certificate for the same key, because the chain key's signature authenticates that addition.
pub fn signed_statement<'a>(name: &'a str, consortium: &'a str, external: &'a ExternalAgency) -> Statement<'a> {
    let complete = Statement::agency(name, consortium, external);
    let as_applicant = || {
        let key = inspect::first(external.certificate.as_deref()?).ok()?.key()?;
        let statement = complete.clone().without_certificate();
        let pem = external.certificate_signing_request.as_deref()?;
        let is_applicants = external.trust.is_none()
            && statement.is_attested_by(&key, external.attestation.as_ref()?)
            && request::verify(pem).ok()?.key() == key;
        is_applicants.then_some(statement)
    };
    as_applicant().unwrap_or(complete)
}

/// Returns the public key that a user has approved for an external agency: the key of the certificate in its manifest,
/// or else of its signing request.
pub fn pinned_key(external: &ExternalAgency) -> Option<PublicKey> {
    match (&external.certificate, &external.certificate_signing_request) {
        (Some(pem), _) => inspect::first(pem).ok()?.key(),
        (None, pem) => Some(request::verify(pem.as_deref()?).ok()?.key()),
    }
}

/// Returns the last accepted governance account in an Agency's status. The one in the certificate comes first, because
/// it is signed.
pub fn known_account(status: &StatusDetails) -> Option<Address> {
    let certified = inspect::first(status.certificate.as_deref()?).ok()?.governance_account;
    certified.or(status.governance_account)
}
