//! Plans the shared web console from a Consortium's `spec.console`.
//!
//! A mistake never keeps an older list of grants in force, because an edit may be meant to lock somebody out. An unknown
//! group is left out of its grant, and any other mistake stops the console. Neither affects a node.

use althing_crds::v1alpha1;
use althing_types::tokens::{Grant, Issuer, Rights, Role};

use super::issuer::{check_authorities, check_url, group_named};
use super::{Context, Outcome, PlanError};
use crate::health::status::{ObjectRef, Reason};
use crate::manifest::NamespaceManifests;
use crate::name::ConsortiumName;
use crate::plan::UserSecret;
use crate::plan::console::{Config, Console};

/// Returns the namespace's `spec.console` and the Consortium that has it. If there are several, the first by name counts.
pub fn declared(manifests: &NamespaceManifests) -> Option<(&ConsortiumName, &v1alpha1::Console)> {
    let mut consortiums = manifests.consortiums.iter();
    consortiums.find_map(|(name, it)| Some((name, it.spec.console.as_ref()?)))
}

/// Returns the console that should run, if any.
pub(crate) fn desired(ctx: &Context<'_>) -> Option<Console> {
    // Only a cluster has an issuer of ServiceAccount tokens. On a single machine, the field is ignored.
    ctx.observed.credentials.cluster_issuer.as_ref()?;
    let (consortium, spec) = declared(ctx.manifests)?;
    plan(ctx, consortium, spec).ok()
}

/// Returns the first mistake in `spec.console` of `consortium`, for its status.
pub(crate) fn fault(ctx: &Context<'_>, consortium: &ConsortiumName) -> Option<PlanError> {
    ctx.observed.credentials.cluster_issuer.as_ref()?;
    let spec = ctx.manifests.consortiums.get(consortium)?.spec.console.as_ref()?;
    let (first, _) = declared(ctx.manifests)?;
    if first != consortium {
        let found = format!("a second console beside that of Consortium {first}");
        return Some(PlanError::field("spec.console", found, "one for each namespace"));
    }
    let mut groups = spec.grants.iter().flat_map(|grant| grant.groups.iter().flatten());
    let unknown_group = groups.find_map(|name| group_named(ctx, "spec.console.grants", name).err());
    plan(ctx, consortium, spec).err().or(unknown_group)
}

fn plan(ctx: &Context<'_>, consortium: &ConsortiumName, spec: &v1alpha1::Console) -> Outcome<Console> {
    let provider = &spec.provider;
    check_url("spec.console.url", &spec.url)?;
    check_url("spec.console.provider.url", &provider.url)?;
    check_authorities(
        "spec.console.provider.caCertificates",
        provider.ca_certificates.as_deref(),
    )?;
    let client_secret = provider.client_secret_name.as_deref().map(UserSecret::client_secret);
    if let Some(secret) = &client_secret {
        let user = (ObjectRef::Consortium(consortium.clone()), secret.clone());
        if let Some(fault) = ctx.observed.credentials.secret_faults.get(&user) {
            let text = format!("{}: {fault}", secret.field);
            return Err(PlanError::pending(Reason::ReferenceMissing, text));
        }
    }
    let local = ctx.manifests.agencies.iter();
    let local = local.filter(|(_, agency)| agency.spec.external.is_none());
    Ok(Console {
        consortium: consortium.clone(),
        config: Config {
            url: spec.url.trim_end_matches('/').to_owned(),
            provider: Issuer {
                url: provider.url.clone(),
                audience: provider.client_id.clone(),
                keys: None,
                ca_certificates: provider.ca_certificates.clone(),
                grants: spec.grants.iter().map(|it| grant(ctx, it)).collect(),
            },
            scopes: provider.scopes.clone(),
            rpc_url: spec.rpc_url.as_ref().map(|url| url.trim_end_matches('/').to_owned()),
        },
        client_secret,
        agencies: local.map(|(name, _)| name.clone()).collect(),
    })
}

fn grant(ctx: &Context<'_>, grant: &v1alpha1::ConsoleGrant) -> Grant {
    let known = |name: &String| group_named(ctx, "spec.console.grants", name).ok();
    Grant {
        claim: grant.claim.clone(),
        value: grant.value.clone(),
        rights: Rights {
            role: Role::Read,
            groups: (grant.groups.as_ref()).map(|names| names.iter().filter_map(known).collect()),
        },
    }
}
