//! Plans who may use a local agency's nodes: the keys and certificates of its clients, and the nodes' access policy.
//!
//! Nothing here waits for the Consortium, for the agency's CA certificate or for an HSM. A revocation therefore reaches the
//! nodes whatever else is waiting (ADR 0122).

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{AccessRecord, AgencySpec};
use althing_types::access::AccessPolicy;
use althing_types::status::NodeStatus;
use althing_types::{Address, AgencyKeyHash, B256};

use super::plan::Orders;
use super::{revoked, tokens};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::certificate::{self, Certificate, DesiredCertificate};
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::name::{AgencyName, NodeName};
use crate::pki::{Profile, Role, inspect};
use crate::plan::{Identity, KeyReplacement, KeyState};

/// The result of planning the access to one local agency's nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedAccess {
    /// The certificate of the agency's client authority ([`crate::clients`]), or the reason why there is none.
    pub authority: Outcome<Certificate>,
    /// The credentials that the agency's nodes accept. `None` until the agency has a governance account.
    pub policy: Option<AccessPolicy>,
    /// The record of keys and revocations, on which the next plan builds.
    pub record: AccessRecord,
    /// The first problem, which is reported on the Agency.
    pub fault: Option<PlanError>,
}

/// Plans the client keys and certificates of a local agency, and the replacement of its revoked keys.
///
/// `account` is the agency's governance account. A missing key that has not been revoked is generated only if
/// `may_generate` is set.
pub fn plan(
    ctx: &Context<'_>,
    (name, spec): (&AgencyName, &AgencySpec),
    account: Option<Address>,
    may_generate: bool,
    orders: &mut Orders,
) -> PlannedAccess {
    let status = ctx.status_details(&ObjectRef::Agency(name.clone()));
    let account = account.or_else(|| status?.governance_account);
    let account = account.map(|newest| ctx.reading_account(name, newest));
    let mut before = revoked::combined(
        ctx.observed.records.access.get(name),
        status.and_then(|it| it.access.as_ref()),
    );
    let [authority, sdk, admin] =
        [Identity::ClientAuthority, Identity::Sdk, Identity::Admin].map(|kind| kind(name.clone()));
    let mut identities = vec![authority.clone(), sdk.clone(), admin.clone()];
    identities.extend(ctx.manifests.signers_beside(name).map(Identity::Signer));
    let stored = |identity: &Identity| ctx.identity(identity)?.key.public().copied();
    let hash = |identity: &Identity| Some(inspect::key_hash(&stored(identity)?.point()?).to_string());
    let found = identities.iter().map(|identity| (identity.to_string(), hash(identity)));
    let stored_hashes = identities
        .iter()
        .chain(keys_of_client_ports(ctx, name))
        .filter_map(hash);
    // Without an account the record is not stored, so a lock-out would never get past its first plan.
    let is_new_lock_out = account.is_some() && revoked::lock_out(&mut before, spec, &Vec::from_iter(stored_hashes));
    let record = revoked::next_record(&before, spec, found.collect(), ctx.now);

    let is_revoked = |identity: &Identity| hash(identity).is_some_and(|hash| record.revoked_keys.contains(&hash));
    // The record must be stored first. Otherwise the next plan would begin the lock-out again, and revoke the new keys.
    for identity in identities.iter().filter(|it| is_revoked(it) && !is_new_lock_out) {
        orders.replacements.extend(stored(identity).map(|old| KeyReplacement {
            identity: identity.clone(),
            old,
        }));
    }
    let mut certify = |subject: &Identity, role: Role, issuer: Option<&Outcome<Certificate>>| {
        if is_revoked(subject) {
            return Err(being_replaced(subject));
        }
        // No backup can bring a revoked key back, so there is nothing to wait for.
        let recorded = record.keys.get(&subject.to_string());
        let was_revoked = recorded.is_some_and(|hash| record.revoked_keys.contains(hash));
        if !(may_generate || was_revoked) && ctx.identity(subject).is_none_or(|it| it.key == KeyState::Missing) {
            let text = format!("the key of {subject} is not generated while Agency {name} is stalled");
            return Err(PlanError::pending(Reason::DependencyNotReady, text));
        }
        let edition = edition::of_consortium(ctx, &spec.consortium);
        let public_key = key::identity(ctx, subject, edition, &KeyEvidence::default(), &mut orders.keys)?;
        let desired = DesiredCertificate {
            subject: subject.clone(),
            public_key,
            issuer: authority.clone(),
            issuer_certificate: issuer.map(Result::as_ref).transpose().map_err(Clone::clone)?,
            profile: Profile {
                role,
                organization: spec.consortium.clone(),
                governance_account: None,
            },
            common_name: match issuer {
                None => name.to_string(),
                Some(_) => format!("{name}-{}", role.as_str()),
            },
            dns_names: vec![],
            validity: role.validity(),
            request: None,
        };
        certificate::ensure(ctx, &desired, &mut orders.certificates)
    };
    let root = certify(&authority, Role::ClientAuthority, None);
    let leaves =
        [(&sdk, Role::Sdk), (&admin, Role::Admin)].map(|(subject, role)| certify(subject, role, Some(&root)).err());

    // The certificate has the key too, so that a Secret which is missing for a while invalidates no token.
    let certified = ctx
        .identity(&admin)
        .and_then(|it| inspect::first(it.certificate.as_deref()?).ok()?.public_key);
    let current = accepted(&record, &admin, &[]);
    let mut candidates = stored(&admin)
        .and_then(|key| key.node_id())
        .into_iter()
        .chain(certified);
    let token_key = candidates.find(|key| current.contains(&inspect::key_hash(key)));
    let (tokens, token_fault) = account
        .map(|account| tokens::policy(ctx, name, (account, token_key), &record.revoked_tokens))
        .unzip();
    let listed = spec.client_keys.clone().unwrap_or_default();
    let policy = tokens.map(|tokens| AccessPolicy {
        administrators: accepted(&record, &admin, &listed.administrators),
        applications: accepted(&record, &sdk, &listed.applications),
        tokens,
    });
    let faults = root.clone().err().into_iter().chain(leaves.into_iter().flatten());
    PlannedAccess {
        fault: faults
            .chain(revoked::fault(&record, spec))
            .chain(token_fault.flatten())
            .next(),
        authority: root,
        policy,
        record,
    }
}

/// Lists the stored keys for the client ports of the agency's nodes.
fn keys_of_client_ports<'a>(ctx: &Context<'a>, agency: &'a AgencyName) -> impl Iterator<Item = &'a Identity> {
    let manifests = ctx.manifests;
    ctx.observed.keys.identities.keys().filter(move |identity| {
        matches!(identity, Identity::Listener(node) | Identity::Channel(node)
            if manifests.agency_name_of(node.as_str()) == Some(agency.as_str()))
    })
}

/// Returns those of an agency's `running` nodes that have not reported the access policy with this `digest`. Each node comes
/// with its report, or with `None` if it has not answered.
pub fn unconfirmed_nodes<'a>(
    digest: B256,
    running: impl Iterator<Item = (&'a NodeName, Option<&'a NodeStatus>)>,
) -> Vec<&'a NodeName> {
    let behind = running.filter(|(_, report)| report.and_then(|it| it.access_digest) != Some(digest));
    behind.map(|(node, _)| node).collect()
}

/// Returns the reason why something waits for the successor of the key of `identity`.
pub(crate) fn being_replaced(identity: &Identity) -> PlanError {
    PlanError::pending(Reason::Progressing, format!("the key of {identity} is being replaced"))
}

/// Returns the hashes of the key of `generated` and of the `listed` keys, without those that are revoked.
fn accepted(record: &AccessRecord, generated: &Identity, listed: &[String]) -> BTreeSet<AgencyKeyHash> {
    let all = record.keys.get(&generated.to_string()).into_iter().chain(listed);
    let current = all.filter(|hash| !record.revoked_keys.contains(hash));
    current.filter_map(|hash| hash.parse().ok()).collect()
}
