//! Plans an agency's keys and certificates.
//!
//! A local agency first gets its keys, and then its certificate from the registrar.
//! If the registrar is in another namespace, the agency publishes a signing
//! request in its status and waits for `spec.certificate`.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Attestation, SignedGenesis, SignedRequests};
use althing_types::{Address, NodeId};

use super::external::{external, in_force, newest_account};
use super::{AgencyForm, ValidatedAgency, replacement};
use crate::exchange::attestation_record::AttestationOrder;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::certificate::{self, Certificate, DesiredCertificate};
use crate::kinds::consortium::PlannedConsortium;
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::name::{AgencyName, ConsortiumName};
use crate::pki::{Profile, Request, Role, inspect, request};
use crate::plan::{CertificateOrder, Identity, KeyOrder, KeyReplacement, RequestContent, RequestOrder, Step};

/// The keys, signing requests, certificates and attestations that the plan asks the operator's I/O layer to create.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Orders {
    pub replacements: Vec<KeyReplacement>,
    pub keys: Vec<KeyOrder>,
    pub requests: Vec<RequestOrder>,
    pub certificates: Vec<CertificateOrder>,
    /// Steps that store certificates which were issued outside this namespace, or a genesis that awaits its backup.
    pub kept: Vec<Step>,
    pub attestations: Vec<AttestationOrder>,
}

/// The result of planning an agency that has a certificate. The plans of nodes and groups build on it.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedAgency {
    pub name: AgencyName,
    pub consortium: ConsortiumName,
    pub certificate: Certificate,
    /// The governance account that belongs to `certificate`. While the agency replaces its governance key, its name stands
    /// for a newer one ([`super::governance_keys`]).
    pub governance_account: Address,
    /// Whether the agency is local, which means that its private keys are in this namespace.
    pub is_own: bool,
    /// The governance account's signature over an external agency's key, as the agency states it. `None` for a local
    /// agency.
    pub governance_proof: Option<String>,
    /// The newest accepted signature of an external agency over its public data. `None` for a local agency.
    pub attestation: Option<Attestation>,
    /// The genesis hashes that an external agency has signed, all verified. Empty for a local agency.
    pub genesis: Vec<SignedGenesis>,
    /// The roles and committee seats that an external agency has requested, all verified. Empty for a local agency.
    pub requests: Vec<SignedRequests>,
    /// A problem that is reported on the Agency but does not block its nodes. For example, the manifest
    /// was refused and the last accepted data applies.
    pub held: Option<PlanError>,
    /// What the certificate for the agency's next CA key waits for. The present key goes on signing meanwhile.
    pub replacement: Option<PlanError>,
}

/// Plans one agency, and adds the keys and certificates that it needs to `orders`. Fails with a `PlanError` until the
/// agency has a usable certificate.
///
/// The governance account is added to `accounts` as soon as it is known, even on failure, because a genesis needs no
/// certificate.
pub fn plan(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chains: &BTreeMap<ConsortiumName, Outcome<PlannedConsortium>>,
    accounts: &mut BTreeMap<AgencyName, Address>,
    orders: &mut Orders,
) -> Outcome<PlannedAgency> {
    match &agency.form {
        AgencyForm::Own { certificate: answer } => {
            let keys = own_keys(ctx, agency, orders)?;
            let newest = keys.newest_account.as_ref().ok().copied();
            let recorded = || {
                ctx.status_details(&ObjectRef::Agency(agency.name.clone()))?
                    .governance_account
            };
            accounts.insert(
                agency.name.clone(),
                newest.or_else(recorded).unwrap_or(keys.agency.account),
            );
            let chain = chain_of(agency, chains)?;
            let replacement =
                replacement::plan_next_key(ctx, agency, chain, keys.newest_account, answer.as_deref(), orders);
            let ignored = ctx.ignored_governance_number(&agency.name);
            let replacement = ctx.skipped_ca_number(&agency.name).or(ignored).or(replacement);
            let answer = replacement::answer_for(ctx, &keys.agency.identity, answer.as_deref());
            let (certificate, keyless) =
                match own_certificate(ctx, agency, chain, &keys.agency, answer.as_ref(), orders) {
                    Ok(certificate) => (certificate, None),
                    // A wrong or new key stops the agency from signing, but its nodes are still managed (ADR 0019).
                    Err(error) => match kept_certificate(ctx, agency, chain) {
                        Ok(kept) if !kept.has_key(ctx, &keys.agency.identity) => (kept, Some(error)),
                        _ => return Err(error),
                    },
                };
            let waits = answer
                .as_ref()
                .and_then(|answer| awaits_trust(ctx, chain, &certificate, answer));
            Ok(PlannedAgency {
                name: agency.name.clone(),
                consortium: agency.consortium.clone(),
                certificate,
                governance_account: keys.agency.account,
                is_own: true,
                governance_proof: None,
                attestation: None,
                genesis: vec![],
                requests: vec![],
                held: keyless.or(waits),
                replacement,
            })
        }
        AgencyForm::External(data) => {
            let planned = external(ctx, agency, chain_of(agency, chains)?, data, orders)?;
            accounts.insert(agency.name.clone(), newest_account(ctx, &planned));
            Ok(planned)
        }
        AgencyForm::Unreadable(error) => {
            let planned = in_force(ctx, agency, chain_of(agency, chains)?, error.clone())?;
            accounts.insert(agency.name.clone(), newest_account(ctx, &planned));
            Ok(planned)
        }
    }
}

fn chain_of<'a>(
    agency: &ValidatedAgency,
    chains: &'a BTreeMap<ConsortiumName, Outcome<PlannedConsortium>>,
) -> Outcome<&'a PlannedConsortium> {
    match chains.get(&agency.consortium) {
        Some(Ok(chain)) => Ok(chain),
        Some(Err(_)) => Err(PlanError::not_ready(
            "spec.consortium",
            "Consortium",
            &agency.consortium,
        )),
        None => Err(PlanError::missing(
            "spec.consortium",
            "Consortium",
            agency.consortium.as_str(),
            chains.keys(),
        )),
    }
}

/// One of a local agency's CA keys, and the governance account that its certificate names.
pub(super) struct CaKey {
    pub(super) identity: Identity,
    /// The public key, or why it is unavailable.
    pub(super) public_key: Outcome<NodeId>,
    pub(super) account: Address,
}

struct OwnKeys {
    agency: CaKey,
    /// The account of the newest governance key, or why that key cannot be used yet.
    newest_account: Outcome<Address>,
}

/// Returns the public keys of a local agency, and plans the creation of all missing keys in one pass.
fn own_keys(ctx: &Context<'_>, agency: &ValidatedAgency, orders: &mut Orders) -> Outcome<OwnKeys> {
    let details = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
    let recorded_key = details.and_then(|details| details.certificate.as_deref());
    let recorded_key = recorded_key
        .and_then(|pem| Certificate::read(pem).ok())
        .and_then(|c| c.info.public_key);
    let edition = || edition::of_consortium(ctx, agency.consortium.as_str());
    let name = || agency.name.clone();
    let identity = |identity: Identity, evidence: KeyEvidence<NodeId>, orders: &mut Orders| {
        key::identity(ctx, &identity, edition(), &evidence, &mut orders.keys)
    };
    let ca_identity = ctx.agency_ca(&agency.name);
    // For one plan after a replacement, the status still has the certificate of the previous key.
    let is_recorded = ctx.recorded_ca_number(&agency.name) == Some(ctx.ca_number(&agency.name));
    let certified = KeyEvidence {
        found: node_evidence(ctx, agency),
        recorded: match recorded_key {
            Some(key) if is_recorded && !ctx.is_rekeyed_elsewhere(&ca_identity) => Some(key),
            _ => None,
        },
    };
    let ca = identity(ca_identity.clone(), certified, orders);
    let is_there = |identity: Identity| {
        ctx.identity(&identity)
            .is_some_and(|found| found.key.public().is_some())
    };
    let has_others = [Identity::ClientAuthority, Identity::Sdk, Identity::Admin]
        .into_iter()
        .all(|kind| is_there(kind(name())));
    let is_replaced = ctx.next_agency_ca(&agency.name).is_some();
    if let (Err(error @ PlanError::Stalled(_)), false) = (&ca, has_others || is_replaced) {
        // Several keys were lost together. Do not regenerate the replaceable ones, so that a restored backup still
        // matches.
        return Err(error.clone());
    }
    let governance_key = ctx.governance_key(&agency.name);
    let evidence = governance_evidence(ctx, agency, &governance_key);
    let newest_account = key::account(ctx, &governance_key, edition(), &evidence, &mut orders.keys);
    // The present certificate serves until that of the new keys arrives, even if its governance key is lost.
    let certified = ctx.certified_account(&agency.name);
    let certified = certified.filter(|_| ctx.is_replacing_governance_key(&agency.name));
    // If several keys have problems, report that of the agency's main key.
    let first = |error| ca.clone().err().unwrap_or(error);
    let account = certified.map_or_else(|| newest_account.clone().map_err(first), Ok)?;
    Ok(OwnKeys {
        newest_account,
        agency: CaKey {
            identity: ca_identity,
            public_key: ca,
            account,
        },
    })
}

/// Returns the evidence that `key`, the agency's newest governance key, has existed.
fn governance_evidence(ctx: &Context<'_>, agency: &ValidatedAgency, key: &Identity) -> KeyEvidence<Address> {
    let name = &agency.name;
    let status = ctx.status_details(&ObjectRef::Agency(name.clone()));
    let status = status.filter(|it| Identity::voting_key(name, it.governance_key) == *key);
    // Without a status, only the certificate shows that the stored key is not the agency's newest.
    let may_be_outdated = ctx.ca_number(name) > 1 && !ctx.is_replacing_governance_key(name);
    let certified = || ctx.certified_account(name).filter(|_| may_be_outdated);
    KeyEvidence {
        found: seat_evidence(ctx, agency).filter(|_| matches!(key, Identity::Governance(_))),
        recorded: status.and_then(|it| it.governance_account).or_else(certified),
    }
}

/// Describes a node that has a certificate from this agency, which proves that the agency's key has existed. Returns
/// `None` if there is no such node.
fn node_evidence(ctx: &Context<'_>, agency: &ValidatedAgency) -> Option<String> {
    let nodes = ctx
        .manifests
        .nodes
        .iter()
        .filter(|(_, node)| node.spec.agency == agency.name.as_str());
    let mut certified = nodes.filter(|(name, _)| {
        ctx.identity(&Identity::Node((*name).clone()))
            .is_some_and(|observed| observed.certificate.is_some())
    });
    certified
        .next()
        .map(|(name, _)| format!("Node {name} has a certificate that this key signed"))
}

/// Describes a recorded genesis that gives this agency a committee seat, which proves that its governance key has
/// existed. Returns `None` if there is no such genesis.
fn seat_evidence(ctx: &Context<'_>, agency: &ValidatedAgency) -> Option<String> {
    let groups = ctx
        .manifests
        .groups
        .iter()
        .filter(|(name, _)| ctx.observed.groups.genesis.contains_key(*name));
    let mut seated = groups.filter(|(_, group)| {
        let seats = group
            .spec
            .genesis
            .committee
            .iter()
            .flat_map(|committee| &committee.seats);
        seats.into_iter().any(|seat| seat.agency == agency.name.as_str())
    });
    seated
        .next()
        .map(|(name, _)| format!("the genesis of Group {name} names its account"))
}

/// Returns the certificate of one of a local agency's CA keys, and plans whatever is needed to obtain it.
pub(super) fn own_certificate(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    ca: &CaKey,
    answer: Option<&Certificate>,
    orders: &mut Orders,
) -> Outcome<Certificate> {
    let subject = ca.identity.clone();
    let public_key = ca.public_key.clone()?;
    let Some(issuer) = &chain.issuer else {
        return match chain.consortium.registrar {
            Some(_) => kept_certificate(ctx, agency, chain),
            None => certificate_from_elsewhere(ctx, agency, chain, ca, answer, orders),
        };
    };
    check_not_evading_revocation(ctx, &subject, public_key, ca.account, chain)?;
    let desired = DesiredCertificate {
        subject,
        public_key,
        issuer: issuer.clone(),
        issuer_certificate: Some(&chain.issuing),
        profile: agency_profile(agency, ca.account),
        common_name: agency.name.to_string(),
        dns_names: vec![],
        validity: Role::Agency.validity(),
        request: None,
    };
    certificate::ensure(ctx, &desired, &mut orders.certificates)
}

/// Fails if `key` is a new key of a revoked account. Namespaces that lack the revocation list would accept its
/// certificate. The present key is still certified, because the agency's sealers may be waiting to be voted out.
pub(super) fn check_not_evading_revocation(
    ctx: &Context<'_>,
    subject: &Identity,
    key: NodeId,
    account: Address,
    chain: &PlannedConsortium,
) -> Outcome<()> {
    if !chain.consortium.revocations.accounts.contains(&account) {
        return Ok(());
    }
    let stored = ctx
        .identity(subject)
        .and_then(|it| inspect::first(it.certificate.as_deref()?).ok());
    if stored.is_some_and(|it| it.public_key == Some(key)) {
        return Ok(());
    }
    let text = format!(
        "the agency's account {account:#x} is in spec.revocations.accounts of Consortium {}, so its new key gets no certificate. To \
         return, the company must join as a new agency",
        chain.consortium.name
    );
    Err(PlanError::stalled(Reason::KeyMismatch, text))
}

/// Returns the agency's stored certificate, if it is still trusted and valid. This is the fallback while no new one can
/// be issued, for example when the issuing root CA key is gone and its successor does not sign yet.
pub(super) fn kept_certificate(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
) -> Outcome<Certificate> {
    let found = ctx.identity(&ctx.agency_ca(&agency.name));
    let found = found
        .and_then(|found| found.certificate.as_deref())
        .and_then(|pem| Certificate::read(pem).ok());
    let found = found.ok_or_else(|| {
        let text = format!(
            "the certificate waits for Consortium {}: {}",
            chain.consortium.name,
            chain.waiting.join("; ")
        );
        PlanError::pending(Reason::RolloverWaits, text)
    })?;
    check_under_chain("the agency's certificate", &found, chain)?;
    within_dates(ctx, "the agency's certificate", &found)
}

pub(super) fn agency_profile(agency: &ValidatedAgency, account: Address) -> Profile {
    Profile {
        role: Role::Agency,
        organization: agency.consortium.to_string(),
        governance_account: Some(account),
    }
}

/// Obtains a local agency's certificate from a registrar (the consortium's root CA) in another namespace. Plans the
/// creation of a signing request, then verifies and stores `answer`, the certificate in `spec.certificate`.
fn certificate_from_elsewhere(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    ca: &CaKey,
    answer: Option<&Certificate>,
    orders: &mut Orders,
) -> Outcome<Certificate> {
    let identity = ca.identity.clone();
    let key = ca.public_key.clone()?;
    let made = ctx.identity(&identity).and_then(|observed| observed.request.as_deref());
    let fits = |request: &Request| request.public_key == key && request.governance_account == ca.account;
    let is_fitting = |pem: &&str| request::verify(pem).is_ok_and(|request| fits(&request));
    // Partners accept only canonical PEM, and a stored request may have been edited.
    let made = made.filter(is_fitting);
    if made.is_none_or(|pem| request::canonical(pem).is_some_and(|it| it.trim() != pem.trim())) {
        let status = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
        let published = status.and_then(|it| it.certificate_signing_request.as_deref());
        let published = made.or_else(|| published.filter(is_fitting));
        // The governance key of a CA key that is being replaced may be lost. That CA key has its certificate already.
        let signer = || {
            ctx.governance_key_of(&agency.name, ca.account)
                .map(RequestContent::SignedBy)
        };
        let content = published.and_then(request::canonical).map(RequestContent::Published);
        orders
            .requests
            .extend(content.or_else(signer).map(|content| RequestOrder {
                identity: identity.clone(),
                common_name: agency.name.to_string(),
                organization: agency.consortium.to_string(),
                content,
            }));
    }
    let Some(answer) = answer else {
        if identity != ctx.agency_ca(&agency.name) {
            return Err(replacement::awaits_registrar(ctx, &agency.name, &key));
        }
        let text = "its certificate is not signed yet. If you ran `join`, send the application file to the agency that invited you, and \
            run `accept` on the welcome file that you get back. Otherwise have the registrar sign status.certificateSigningRequest, and \
            put the result into spec.certificate";
        return Err(PlanError::pending(Reason::AwaitingCertificate, text));
    };
    let field = "spec.certificate";
    check_under_chain(field, answer, chain)?;
    if answer.info.public_key != Some(key) && ctx.is_rekeyed_elsewhere(&identity) {
        return Err(replacement::awaits_registrar(ctx, &agency.name, &key));
    }
    if answer.info.public_key != Some(key) {
        return Err(PlanError::field(
            field,
            "a certificate for another key",
            "the answer to status.certificateSigningRequest",
        ));
    }
    // A certificate authority may omit the account. The agency's signature over its bundle then vouches for it.
    let named = answer.info.governance_account;
    if named.is_some_and(|account| account != ca.account) {
        return Err(PlanError::field(
            field,
            "another governance account",
            "the answer to status.certificateSigningRequest",
        ));
    }
    let kept = ctx
        .identity(&identity)
        .and_then(|observed| observed.certificate.as_deref())
        .and_then(|pem| Certificate::read(pem).ok());
    if let Some(kept) = kept
        .as_ref()
        .filter(|kept| awaits_trust(ctx, chain, kept, answer).is_some())
    {
        return Ok(kept.clone());
    }
    // Compared by fingerprint, because the text around a PEM block may differ.
    if kept.is_none_or(|kept| kept.info.fingerprint != answer.info.fingerprint) {
        orders.kept.push(Step::StoreCertificate {
            subject: identity,
            certificate: answer.pem.clone(),
        });
        return Err(PlanError::pending(
            Reason::Progressing,
            "the agency's certificate is being stored",
        ));
    }
    within_dates(ctx, field, answer)
}

/// Returns a reason to keep the still valid certificate `present` instead of switching to `answer`, if `answer` was
/// issued under another root CA certificate that some nodes do not trust yet. Those nodes would refuse this agency's
/// nodes at their next connection.
pub(super) fn awaits_trust(
    ctx: &Context<'_>,
    chain: &PlannedConsortium,
    present: &Certificate,
    answer: &Certificate,
) -> Option<PlanError> {
    let untrusting = chain.untrusting.as_ref()?;
    let issuer = |it: &Certificate| {
        chain
            .trusted
            .iter()
            .position(|root| inspect::verify_issued_by(&it.pem, &root.pem).is_ok())
    };
    (issuer(present)? != issuer(answer)? && present.info.is_valid_at(ctx.now)).then(|| {
        let text = format!(
            "spec.certificate is signed by another chain certificate than the current agency certificate, and is not used until all nodes \
             trust that chain certificate: {untrusting}"
        );
        PlanError::pending(Reason::RolloverWaits, text)
    })
}

pub(super) fn within_dates(ctx: &Context<'_>, field: &str, certificate: &Certificate) -> Outcome<Certificate> {
    certificate.check_dates(field, ctx.now)?;
    Ok(certificate.clone())
}

pub(super) fn check_under_chain(field: &str, certificate: &Certificate, chain: &PlannedConsortium) -> Outcome<()> {
    edition::check_certificate(field, &certificate.info, chain.consortium.cryptography)?;
    certificate.check_authority_under(field, chain.consortium.name.as_str(), &chain.roots())
}
