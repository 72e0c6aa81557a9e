//! Prevents an external agency from claiming another agency's governance account or Node.
//!
//! An agency's signature proves that it made a statement, but not that the account or Node belongs to it. All code that
//! accepts data from external agencies uses this check.

use althing_crds::v1alpha1::{Agency, ExternalAgency};
use althing_types::Address;

use super::attestation::check_account;
use crate::health::status::ObjectRef;
use crate::kinds::{Context, Outcome, PlanError};
use crate::manifest::NamespaceManifests;
use crate::name::AgencyName;
use crate::pki::{inspect, request};

/// The governance accounts and Node names that an external agency claims to own.
#[derive(Clone, Debug)]
pub struct Claims<'a> {
    pub agency: &'a str,
    /// Governance accounts, each with the name of its Consortium.
    pub accounts: Vec<(&'a str, Address)>,
    pub nodes: Vec<&'a str>,
}

impl<'a> Claims<'a> {
    /// Creates the claim that the Node named `node` belongs to `agency`.
    pub fn of_node(agency: &'a str, node: &'a str) -> Self {
        Self {
            agency,
            accounts: vec![],
            nodes: vec![node],
        }
    }

    /// Fails if a claimed account or Node belongs to another agency in `known`. The manifests must include their
    /// statuses.
    pub fn check(&self, known: &NamespaceManifests) -> Outcome<()> {
        self.check_with(known, |_, agency| {
            agency.status.as_ref()?.governance_account.as_ref()?.parse().ok()
        })
    }

    /// Fails if a claimed account or Node belongs to another agency. Unlike `check`, this takes the established
    /// accounts from the observed statuses and keys in `ctx`.
    pub(crate) fn check_observed(&self, ctx: &Context<'_>) -> Outcome<()> {
        self.check_with(ctx.manifests, |name, _| {
            let recorded = ctx.status_details(&ObjectRef::Agency(name.clone()));
            let own = || ctx.stored_account(&ctx.governance_key(name));
            recorded.and_then(|it| it.governance_account).or_else(own)
        })
    }

    fn check_with(
        &self,
        known: &NamespaceManifests,
        established: impl Fn(&AgencyName, &Agency) -> Option<Address>,
    ) -> Outcome<()> {
        for node in &self.nodes {
            if let Some(other) = known.nodes.get(*node).filter(|it| it.spec.agency != self.agency) {
                let found = format!("{} for Node/{node}", self.agency);
                let accepted = format!("{}, which already has a Node of that name here", other.spec.agency);
                return Err(PlanError::field("spec.agency", found, &accepted));
            }
        }
        // An established agency keeps its account. If two new agencies claim one account, both are refused, because
        // either could be lying, unless the proof of the account shows which one is.
        let kept = known.agencies.get_key_value(self.agency);
        let kept = kept.and_then(|(name, agency)| established(name, agency));
        for (consortium, account) in self.accounts.iter().filter(|(_, it)| Some(*it) != kept) {
            let has_it = |name: &AgencyName, agency: &Agency| match established(name, agency) {
                Some(found) => found == *account,
                None => agency
                    .spec
                    .external
                    .iter()
                    .any(|it| accounts_in(it).contains(account) && !is_disproved(it)),
            };
            let other = known.agencies.iter().find(|(name, agency)| {
                name.as_str() != self.agency && agency.spec.consortium == *consortium && has_it(name, agency)
            });
            if let Some((other, _)) = other {
                let found = format!("{account:#x}, which Agency/{other} has");
                let accepted = format!(
                    "an account that only {} uses, because committee seats are identified by their accounts",
                    self.agency
                );
                return Err(PlanError::field("spec.external.governanceAccount", found, &accepted));
            }
        }
        Ok(())
    }
}

/// Returns the governance account of an external agency: the one that it states, or else the one in its certificate or
/// signing request. Whatever pins or verifies an account must use this, because `governanceAccount` is optional.
pub fn effective_account(external: &ExternalAgency) -> Option<Address> {
    accounts_in(external).first().copied()
}

/// Returns the governance accounts named in an agency's manifest field, certificate and signing request. For an honest
/// agency they are all equal, unless the request is for its next governance key.
fn accounts_in(external: &ExternalAgency) -> Vec<Address> {
    let stated = external.governance_account.as_deref().and_then(|it| it.parse().ok());
    let certificate = external.certificate.as_deref();
    let certified = certificate.and_then(|pem| inspect::first(pem).ok()?.governance_account);
    let asked = external.certificate_signing_request.as_deref();
    let asked = asked.and_then(|pem| Some(request::verify(pem).ok()?.governance_account));
    [stated, certified, asked].into_iter().flatten().collect()
}

/// Returns whether an agency has a certificate but no valid proof of its account. Such an agency is refused, and must
/// not keep out the account's true owner.
fn is_disproved(external: &ExternalAgency) -> bool {
    let certificate = external.certificate.as_deref().and_then(|pem| inspect::first(pem).ok());
    certificate.is_some_and(|it| check_account(external, it.governance_account, it.key()).is_err())
}
