//! Determines which CA keys belong to which governance account, for the configuration of nodes (ADR 0100).
//!
//! The result does not depend on whether an Agency is ready, so that its nodes stay known while its certificate is
//! being replaced.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::AgencyKey;

use super::outcomes::Outcomes;
use crate::exchange::check::known_account;
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::name::AgencyName;
use crate::pki::{governance_proof, inspect};
use crate::plan::Identity;

/// The CA keys of the declared agencies, by the name of their Consortium.
pub(super) type AgencyKeys = BTreeMap<String, BTreeSet<AgencyKey>>;

impl Outcomes {
    /// Returns the CA keys of all declared agencies, each with its governance account.
    pub(super) fn agency_keys(&self, ctx: &Context<'_>) -> AgencyKeys {
        let mut all = AgencyKeys::new();
        for (name, agency) in &ctx.manifests.agencies {
            let keys = all.entry(agency.spec.consortium.clone()).or_default();
            if agency.spec.external.is_some() {
                keys.extend(self.proven_key(ctx, name));
            } else {
                keys.extend(self.local_key(ctx, name, &ctx.agency_ca(name)));
            }
        }
        all
    }

    /// Returns the key of a local agency's authority `issuer`.
    fn local_key(&self, ctx: &Context<'_>, name: &AgencyName, issuer: &Identity) -> Option<AgencyKey> {
        let certificate = inspect::first(ctx.identity(issuer)?.certificate.as_deref()?).ok()?;
        let Some(&account) = self.accounts.get(name) else {
            return self.proven_key(ctx, name);
        };
        Some(AgencyKey {
            account: certificate.governance_account.unwrap_or(account),
            key: certificate.key_hash,
        })
    }

    /// Returns the last accepted key of an agency, if its governance account has signed that key. The signature is
    /// verified here because a first signing request needs none, and because a status must not add trust.
    fn proven_key(&self, ctx: &Context<'_>, name: &AgencyName) -> Option<AgencyKey> {
        let (pem, account, proof) = if let Some(Ok(planned)) = self.agencies.get(name) {
            (
                &planned.certificate.pem,
                planned.governance_account,
                &planned.governance_proof,
            )
        } else {
            let last = ctx.status_details(&ObjectRef::Agency(name.clone()))?;
            (last.certificate.as_ref()?, known_account(last)?, &last.governance_proof)
        };
        let certificate = inspect::first(pem).ok()?;
        let signer = governance_proof::signer(proof.as_deref()?, &certificate.key()?)?;
        (signer == account).then_some(AgencyKey {
            account,
            key: certificate.key_hash,
        })
    }
}
