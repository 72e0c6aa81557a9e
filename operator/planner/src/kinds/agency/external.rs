//! Plans an external agency, whose keys are in another namespace.
//!
//! The manifest contains only public data, which is accepted if the agency's key has signed it. If a new version is
//! refused, the last accepted data stays in force. In the registrar's namespace, this module also issues the
//! certificates of admitted agencies.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::ExternalAgency;
use althing_types::Address;

use super::plan::{
    Orders, PlannedAgency, agency_profile, check_not_evading_revocation, check_under_chain, kept_certificate,
    within_dates,
};
use super::{ValidatedAgency, replacement};
use crate::exchange::attestation::{self, Baseline, Statement};
use crate::exchange::claims::{Claims, check_account_unchanged};
use crate::exchange::confirmed_keys::{ConfirmedKeys, accepted_key, under_key};
use crate::health::status::{ObjectRef, Reason, StatusDetails};
use crate::kinds::certificate::{self, Certificate, DesiredCertificate};
use crate::kinds::consortium::PlannedConsortium;
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::name::AgencyName;
use crate::pki::{Request, Role};
use crate::plan::Identity;

/// The parsed certificate, signing request and governance account from an Agency's `spec.external`.
#[derive(Clone, Copy)]
pub(super) struct ExternalForm<'a> {
    pub(super) certificate: Option<&'a Certificate>,
    pub(super) request: Option<&'a (Request, String)>,
    pub(super) governance_account: Option<Address>,
}

/// Verifies an external agency's certificate, or issues one for its admitted signing request, and adds its governance
/// account to `accounts`.
///
/// The registrar (the consortium's root CA) keeps issuing for an admitted request even if the manifest has a
/// certificate, so that renewals appear in the status for the agency to import.
pub(super) fn external(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    form: ExternalForm<'_>,
    accounts: &mut BTreeMap<AgencyName, Address>,
    orders: &mut Orders,
) -> Outcome<PlannedAgency> {
    // Check the account before anything is issued, because a certificate would vouch for it.
    let certified = form.certificate.and_then(|it| it.info.governance_account);
    let asked = form.request.map(|(request, _)| request.governance_account);
    let claimed = [form.governance_account, certified, asked].into_iter().flatten();
    let claims = Claims {
        agency: agency.name.as_str(),
        accounts: claimed.map(|it| (agency.consortium.as_str(), it)).collect(),
        nodes: vec![],
    };
    if let Err(error) = claims.check_observed(ctx) {
        let planned = in_force(ctx, agency, chain, error)?;
        accounts.insert(agency.name.clone(), planned.governance_account);
        return Ok(planned);
    }
    let is_admitted = |request: &Request| {
        let admitted = chain.consortium.admitted.get(&agency.name);
        chain.issuer.is_some() && admitted == Some(&request.fingerprint)
    };
    let confirmed = replacement::certify_confirmed_key(ctx, agency, chain, form, orders);
    let refusal = confirmed.clone().and_then(Result::err);
    let certificate = match (form.certificate, form.request, confirmed) {
        // The manifest may still describe the old key, by its signing request alone.
        (None, request, Some(issued)) => {
            let known = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
            let requested = request.map(|(request, _)| request.public_key);
            let is_replaced = |key| ConfirmedKeys::of(ctx.manifests, agency.name.as_str()).is_replaced(&key);
            let old = known.and_then(known_certificate);
            let old = old.filter(|it| it.info.public_key == requested && requested.is_some_and(is_replaced));
            old.map_or(issued, Ok)?
        }
        (Some(declared), _, Some(Ok(issued))) if issued.info.key() == declared.info.key() => issued,
        (declared, Some((request, pem)), None) if declared.is_none() || is_admitted(request) => {
            match sign_request(ctx, agency, chain, request, pem, orders) {
                // A reverted manifest may have the request of a key that has been replaced since.
                Err(PlanError::Stalled(cause)) if cause.reason == Reason::KeyMismatch => {
                    let planned = in_force(ctx, agency, chain, PlanError::Stalled(cause))?;
                    accounts.insert(agency.name.clone(), planned.governance_account);
                    return Ok(planned);
                }
                issued => issued?,
            }
        }
        (Some(certificate), _, _) => {
            check_under_chain("spec.external.certificate", certificate, chain)?;
            within_dates(ctx, "spec.external.certificate", certificate)?
        }
        (None, _, None) => {
            return Err(PlanError::field(
                "spec.external",
                "neither",
                "certificate or certificateSigningRequest",
            ));
        }
    };
    let planned = match accepted(ctx, agency, certificate, form.governance_account) {
        Ok(planned) => PlannedAgency {
            replacement: refusal,
            ..planned
        },
        Err(error) => in_force(ctx, agency, chain, error)?,
    };
    accounts.insert(agency.name.clone(), planned.governance_account);
    Ok(planned)
}

/// Builds the planning result of an agency from another namespace, after verifying its signatures over its public data.
/// `stated` is the governance account in the manifest, which must match the one in the certificate if both are present.
fn accepted(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    certificate: Certificate,
    stated: Option<Address>,
) -> Outcome<PlannedAgency> {
    let governance_account = match (certificate.info.governance_account, stated) {
        (Some(signed), Some(stated)) if signed != stated => {
            let found = format!("{stated:#x}");
            let accepted = format!("{signed:#x}, which the agency's certificate names");
            return Err(PlanError::field("spec.external.governanceAccount", found, &accepted));
        }
        (Some(account), _) | (None, Some(account)) => account,
        (None, None) => {
            return Err(PlanError::field(
                "spec.external.governanceAccount",
                "nothing",
                "0x and 40 hex digits",
            ));
        }
    };
    let object = ctx.manifests.agencies.get(&agency.name);
    let external = object.and_then(|object| object.spec.external.as_ref());
    if let Some(external) = external {
        check_attested(ctx, agency, external, &certificate)?;
    }
    Ok(PlannedAgency {
        name: agency.name.clone(),
        consortium: agency.consortium.clone(),
        certificate,
        governance_account,
        is_own: false,
        governance_proof: external.and_then(|external| external.governance_proof.clone()),
        attestation: external.and_then(|external| external.attestation.clone()),
        genesis: external.map(|external| external.genesis.clone()).unwrap_or_default(),
        requests: external.map(|external| external.requests.clone()).unwrap_or_default(),
        held: None,
        replacement: None,
    })
}

/// Verifies all attestations (signatures over public data) in an Agency's `spec.external`, and that the agency's key
/// is the last accepted one or its confirmed successor.
fn check_attested(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    external: &ExternalAgency,
    certificate: &Certificate,
) -> Outcome<()> {
    let known = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
    let key = certificate.info.key();
    let confirmed = ConfirmedKeys::of(ctx.manifests, agency.name.as_str());
    confirmed.check(known.and_then(accepted_key), certificate.info.public_key)?;
    // A first signing request needs no attestation, because the registrar has confirmed its fingerprint.
    let newest = under_key(known, certificate.info.public_key).and_then(|details| details.attestation.as_ref());
    if newest.is_some() {
        confirmed.check_signer(certificate.info.public_key, external.attestation.as_ref(), newest)?;
    }
    let is_first = external.certificate.is_none() && external.attestation.is_none() && newest.is_none();
    if !is_first {
        let before = Baseline { key, newest };
        let statement = Statement::agency(agency.name.as_str(), agency.consortium.as_str(), external);
        attestation::check(attestation::FIELD, external.attestation.as_ref(), &statement, before)?;
        attestation::check_account(external, certificate.info.governance_account, key)?;
    }
    check_account_unchanged(known.and_then(known_account), external)?;
    attestation::check_genesis(&external.genesis, key)?;
    let owner = |node: &str| Some(ctx.manifests.nodes.get(node)?.spec.agency.as_str());
    attestation::check_requests(agency.name.as_str(), &external.requests, key, owner)
}

fn known_certificate(known: &StatusDetails) -> Option<Certificate> {
    Certificate::read(known.certificate.as_deref()?).ok()
}

/// Returns the last accepted governance account. The one in the certificate comes first, because it is signed.
fn known_account(known: &StatusDetails) -> Option<Address> {
    known_certificate(known)?
        .info
        .governance_account
        .or(known.governance_account)
}

/// Returns the last accepted data of an agency from another namespace, whose manifest was refused for the reason
/// `error`. A Git revert or a swapped account thus removes neither the agency's vote nor its nodes. Fails with `error`
/// if nothing was accepted before.
pub(super) fn in_force(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    error: PlanError,
) -> Outcome<PlannedAgency> {
    let known = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
    let certificate = known.and_then(known_certificate);
    let account = known.and_then(known_account);
    let (Some(certificate), Some(governance_account)) = (certificate, account) else {
        return Err(error);
    };
    check_under_chain("status.certificate", &certificate, chain)?;
    Ok(PlannedAgency {
        name: agency.name.clone(),
        consortium: agency.consortium.clone(),
        certificate,
        governance_account,
        is_own: false,
        governance_proof: known.and_then(|details| details.governance_proof.clone()),
        attestation: known.and_then(|details| details.attestation.clone()),
        genesis: vec![],
        requests: vec![],
        held: Some(error),
        replacement: None,
    })
}

/// Returns the certificate issued for an external agency's signing request, and adds it to the plan when needed. Waits
/// until `spec.registrar.admit` lists the request's fingerprint.
fn sign_request(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    request: &Request,
    pem: &str,
    orders: &mut Orders,
) -> Outcome<Certificate> {
    match chain.consortium.admitted.get(&agency.name) {
        // Without the chain key, `certify` keeps the stored certificate or says why there is none.
        _ if chain.issuer.is_none() => {}
        Some(fingerprint) if *fingerprint == request.fingerprint => {}
        admitted => {
            let found = admitted.map_or_else(
                || "nobody".to_owned(),
                |fingerprint| format!("fingerprint {fingerprint}"),
            );
            let text = format!(
                "spec.registrar.admit of Consortium {} admits {found}; the request of {} has fingerprint {}: confirm it over another channel, then admit it",
                chain.consortium.name, agency.name, request.fingerprint
            );
            return Err(PlanError::pending(Reason::AwaitingCertificate, text));
        }
    }
    certify(ctx, agency, chain, request, pem, orders)
}

/// Returns the certificate for a signing request that a person has approved, and adds it to the plan when needed.
pub(super) fn certify(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    request: &Request,
    pem: &str,
    orders: &mut Orders,
) -> Outcome<Certificate> {
    let Some(issuer) = &chain.issuer else {
        if chain.consortium.registrar.is_some() {
            return kept_certificate(ctx, agency, chain);
        }
        let text = "spec.external has a request and no certificate yet; only the registrar can issue one";
        return Err(PlanError::pending(Reason::AwaitingCertificate, text));
    };
    if request.common_name != agency.name.as_str() {
        let found = format!("a request of {:?}", request.common_name);
        let accepted = format!("one of {}", agency.name);
        return Err(PlanError::field(
            "spec.external.certificateSigningRequest",
            found,
            &accepted,
        ));
    }
    let field = "spec.external.certificateSigningRequest";
    edition::check_request(field, request, chain.consortium.cryptography)?;
    let subject = Identity::AgencyCa(agency.name.clone());
    check_not_evading_revocation(ctx, &subject, request.public_key, request.governance_account, chain)?;
    let desired = DesiredCertificate {
        subject,
        public_key: request.public_key,
        issuer: issuer.clone(),
        issuer_certificate: Some(&chain.issuing),
        profile: agency_profile(agency, request.governance_account),
        common_name: request.common_name.clone(),
        dns_names: vec![],
        validity: Role::Agency.validity(),
        request: Some(pem.to_owned()),
    };
    certificate::ensure(ctx, &desired, &mut orders.certificates)
}
