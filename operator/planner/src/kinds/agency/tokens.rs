//! Translates an Agency's `spec.tokens` into the policy by which its nodes accept bearer tokens.
//!
//! An invalid entry is left out and reported, and never holds back the rest. A typing error in one issuer therefore cannot
//! delay a revocation.

use althing_crds::v1alpha1::{AgencyTokens, ServiceAccountGrant, TokenIssuer, TokenRole};
use althing_types::tokens::{Grant, Issuer, Revocation, Rights, Role, TokenPolicy};
use althing_types::{Address, NodeId};

use crate::health::status::Reason;
use crate::kinds::issuer::{check_authorities, check_url, group_named};
use crate::kinds::{Context, Outcome, PlanError, console};
use crate::name::{AgencyName, Namespace};
use crate::plan::console::NAME as CONSOLE_ACCOUNT;

/// The maximum size of the issuers and grants in JSON. Each node's ConfigMap holds them beside the genesis files.
const ISSUERS_BYTES_MAX: usize = 64 << 10;

/// Returns the audience that a ServiceAccount's token needs at the nodes of `agency`. It names the agency, so that its
/// nodes cannot pass a token on to another agency in the cluster.
pub fn audience(namespace: &Namespace, agency: &AgencyName) -> String {
    format!("{}/{namespace}/{agency}", althing_crds::GROUP)
}

/// Returns the token policy of a local agency, and the first fault in its `spec.tokens`. `key` signs the agency's own
/// tokens, `account` is its governance account, and `revoked` has the revocations that are in force.
pub(super) fn policy(
    ctx: &Context<'_>,
    agency: &AgencyName,
    (account, key): (Address, Option<NodeId>),
    revoked: &[String],
) -> (TokenPolicy, Option<PlanError>) {
    let none = AgencyTokens::default();
    let spec = ctx
        .manifests
        .agencies
        .get(agency)
        .and_then(|it| it.spec.tokens.as_ref());
    let spec = spec.unwrap_or(&none);
    let mut translator = Translator { ctx, fault: None };
    for entry in &spec.revoked {
        let invalid = |error| PlanError::stalled(Reason::InvalidSpec, format!("spec.tokens.revoked: {error}"));
        translator.check(entry.parse::<Revocation>().map_err(invalid));
    }
    let revoked = revoked.iter().filter_map(|entry| entry.parse().ok()).collect();
    let mut issuers: Vec<Issuer> = spec.issuers.iter().filter_map(|it| translator.issuer(it)).collect();
    if serde_json::json!([spec.issuers, spec.service_accounts])
        .to_string()
        .len()
        > ISSUERS_BYTES_MAX
    {
        let accepted = format!("{} KiB of issuers and service accounts", ISSUERS_BYTES_MAX >> 10);
        translator.report(PlanError::field("spec.tokens", "more", &accepted));
        issuers.clear();
    } else {
        issuers.extend(translator.service_accounts(agency, &spec.service_accounts));
    }
    let policy = TokenPolicy {
        agency: agency.to_string(),
        account,
        key,
        issuers,
        revoked,
    };
    (policy, translator.fault)
}

/// Translates the entries of `spec.tokens`, and keeps the first fault.
struct Translator<'a> {
    ctx: &'a Context<'a>,
    fault: Option<PlanError>,
}

impl Translator<'_> {
    fn report(&mut self, fault: PlanError) {
        self.fault.get_or_insert(fault);
    }

    fn check<T>(&mut self, result: Result<T, PlanError>) -> Option<T> {
        result.map_err(|fault| self.report(fault)).ok()
    }

    fn issuer(&mut self, issuer: &TokenIssuer) -> Option<Issuer> {
        self.check(check_issuer(issuer))?;
        let grants = issuer.grants.iter().map(|grant| Grant {
            claim: grant.claim.clone(),
            value: grant.value.clone(),
            rights: self.rights(grant.role, grant.groups.as_deref()),
        });
        Some(Issuer {
            url: issuer.url.clone(),
            audience: issuer.audience.clone(),
            keys: issuer.keys.clone(),
            ca_certificates: issuer.ca_certificates.clone(),
            grants: grants.collect(),
        })
    }

    /// Returns the cluster's API server as an issuer, if the agency runs on a cluster and has ServiceAccounts to admit:
    /// those that it lists, and that of the namespace's shared web console.
    fn service_accounts(&mut self, agency: &AgencyName, accounts: &[ServiceAccountGrant]) -> Option<Issuer> {
        let cluster = self.ctx.observed.credentials.cluster_issuer.clone()?;
        let namespace = &self.ctx.manifests.namespace;
        let grant = |namespace: &str, name: &str, rights| Grant {
            claim: "sub".to_owned(),
            value: format!("system:serviceaccount:{namespace}:{name}"),
            rights,
        };
        let mut grants = vec![];
        for account in accounts {
            let rights = self.rights(account.role, account.groups.as_deref());
            grants.push(grant(&account.namespace, &account.name, rights));
        }
        let console = console::desired(self.ctx);
        grants.extend(console.map(|it| grant(namespace.as_str(), CONSOLE_ACCOUNT, it.config.rights())));
        if grants.is_empty() {
            return None;
        }
        let unavailable = |why| {
            let text = format!("the nodes cannot accept the tokens of ServiceAccounts: {why}");
            PlanError::pending(Reason::DependencyNotReady, text)
        };
        let cluster = self.check(cluster.map_err(unavailable))?;
        Some(Issuer {
            url: cluster.url,
            audience: audience(namespace, agency),
            keys: Some(cluster.keys),
            ca_certificates: None,
            grants,
        })
    }

    fn rights(&mut self, role: TokenRole, groups: Option<&[String]>) -> Rights {
        let ctx = self.ctx;
        let mut known = |name: &String| self.check(group_named(ctx, "spec.tokens", name));
        Rights {
            role: match role {
                TokenRole::Read => Role::Read,
                TokenRole::Send => Role::Send,
            },
            groups: groups.map(|names| names.iter().filter_map(&mut known).collect()),
        }
    }
}

fn check_issuer(issuer: &TokenIssuer) -> Outcome<()> {
    let field = |name| format!("spec.tokens.issuers[url={:?}].{name}", issuer.url);
    match &issuer.keys {
        Some(keys) => check_keys(&field("keys"), keys)?,
        None => check_url(&field("url"), &issuer.url)?,
    }
    check_authorities(&field("caCertificates"), issuer.ca_certificates.as_deref())
}

fn check_keys(field: &str, keys: &str) -> Outcome<()> {
    let set: serde_json::Value = serde_json::from_str(keys).unwrap_or_default();
    let is_public =
        |key: &serde_json::Value| key.get("kty").is_some() && key.get("d").or_else(|| key.get("k")).is_none();
    match set["keys"].as_array() {
        Some(keys) if !keys.is_empty() && keys.iter().all(is_public) => Ok(()),
        _ => Err(PlanError::field(
            field,
            "something else",
            "a JSON Web Key Set with only public keys",
        )),
    }
}
