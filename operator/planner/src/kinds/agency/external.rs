//! Plans an external agency, whose keys are in another namespace.
//!
//! The manifest contains only public data, which is accepted if the agency's key has signed it. If a new version is
//! refused, the last accepted data stays in force. In the registrar's namespace, this module also issues the
//! certificates of admitted agencies.

use althing_types::Address;

use super::plan::{
    Orders, PlannedAgency, agency_profile, check_not_evading_revocation, check_under_chain, kept_certificate,
};
use super::{ValidatedAgency, replacement};
use crate::exchange::check::{AgencyData, Checker, check_subject, known_account};
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::health::status::{ObjectRef, Reason, StatusDetails};
use crate::kinds::certificate::{self, Certificate, DesiredCertificate};
use crate::kinds::consortium::PlannedConsortium;
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::pki::{Request, Role};
use crate::plan::Identity;

/// Verifies an external agency's public data, and issues a certificate for its admitted signing request.
///
/// The registrar (the consortium's root CA) keeps issuing for an admitted request even if the manifest has a
/// certificate, so that renewals appear in the status for the agency to import.
pub(super) fn external(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    data: &AgencyData,
    orders: &mut Orders,
) -> Outcome<PlannedAgency> {
    // Check the account before anything is issued, because a certificate would vouch for it.
    if let Err(error) = Checker::for_plan(ctx).check_claim(&agency.name, agency.consortium.as_str(), data.account) {
        return in_force(ctx, agency, chain, error);
    }
    let is_admitted = |request: &Request| {
        let admitted = chain.consortium.admitted.get(&agency.name);
        chain.issuer.is_some() && admitted == Some(&request.fingerprint)
    };
    let confirmed = replacement::certify_confirmed_key(ctx, agency, chain, data, orders);
    let refusal = confirmed.clone().and_then(Result::err);
    let certificate = match (&data.certificate, &data.request, confirmed) {
        // The manifest may still describe the old key, by its signing request alone.
        (None, request, Some(issued)) => {
            let known = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
            let requested = request.as_ref().map(|(request, _)| request.public_key);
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
                    let text = format!(
                        "spec.external has a signing request for another key than the one that {} has been certified for. If it has \
                         replaced its key and your manifests were reverted, restore spec.confirmedKeys of the Consortium",
                        agency.name
                    );
                    return in_force(ctx, agency, chain, PlanError::stalled(Reason::KeyMismatch, text));
                }
                issued => issued?,
            }
        }
        (declared, _, _) => declared.clone().ok_or_else(awaits_certificate)?,
    };
    match accepted(ctx, agency, chain, data, certificate) {
        Ok(planned) => Ok(PlannedAgency {
            replacement: refusal,
            ..planned
        }),
        Err(error) => in_force(ctx, agency, chain, error),
    }
}

/// Builds the planning result of an agency from another namespace, after verifying `certificate` and the agency's
/// signatures over its public data.
fn accepted(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    data: &AgencyData,
    certificate: Certificate,
) -> Outcome<PlannedAgency> {
    let object = ctx.manifests.agencies.get(&agency.name);
    let external = object.and_then(|object| object.spec.external.as_ref());
    if let Some(external) = external {
        let certified = data.with_certificate(certificate.clone());
        let consortium = agency.consortium.as_str();
        Checker::for_plan(ctx).verify_agency(&agency.name, consortium, (external, &certified), &chain.roots())?;
    }
    Ok(PlannedAgency {
        name: agency.name.clone(),
        consortium: agency.consortium.clone(),
        certificate,
        governance_account: data.account,
        is_own: false,
        governance_proof: external.and_then(|external| external.governance_proof.clone()),
        attestation: external.and_then(|external| external.attestation.clone()),
        genesis: external.map(|external| external.genesis.clone()).unwrap_or_default(),
        requests: external.map(|external| external.requests.clone()).unwrap_or_default(),
        held: None,
        replacement: None,
    })
}

/// Returns the account that an external agency's name stands for: the newest that a person has confirmed, unless that
/// belongs to another agency.
pub(super) fn newest_account(ctx: &Context<'_>, agency: &PlannedAgency) -> Address {
    let certified = agency.governance_account;
    let newest = ConfirmedKeys::of(ctx.manifests, agency.name.as_str()).newest_account(certified);
    let claim = || Checker::for_plan(ctx).check_claim(&agency.name, agency.consortium.as_str(), newest);
    if newest == certified || claim().is_ok() {
        newest
    } else {
        certified
    }
}

fn awaits_certificate() -> PlanError {
    let text = "spec.external has a request and no certificate yet; only the registrar can issue one";
    PlanError::pending(Reason::AwaitingCertificate, text)
}

fn known_certificate(known: &StatusDetails) -> Option<Certificate> {
    Certificate::read(known.certificate.as_deref()?).ok()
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
        return Err(awaits_certificate());
    };
    check_subject(&agency.name, request)?;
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
