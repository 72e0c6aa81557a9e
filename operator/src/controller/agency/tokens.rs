//! Translates an Agency's `spec.tokens` into the policy by which its nodes accept bearer tokens.
//!
//! An invalid entry is left out and reported, and never holds back the rest. A typing error in one issuer therefore cannot
//! delay a revocation.

use althing_crds::v1alpha1::{AgencyTokens, ServiceAccountGrant, TokenIssuer, TokenRole};
use althing_types::tokens::{Grant, Issuer, Rights, Role, TokenPolicy, is_secure_url};
use althing_types::{Address, GroupId, NodeId};

use crate::controller::{Context, Hold};
use crate::name::AgencyName;
use crate::status::Reason;

/// The maximum size of the issuers and grants in JSON. Each node's ConfigMap holds them beside the genesis files.
const ISSUERS_BYTES_MAX: usize = 64 << 10;

/// Returns the token policy of a local agency, and the first fault in its `spec.tokens`. `key` signs the agency's own
/// tokens, and `account` is its governance account.
pub(super) fn policy(
    ctx: &Context<'_>,
    agency: &AgencyName,
    account: Address,
    key: Option<NodeId>,
) -> (TokenPolicy, Option<Hold>) {
    let none = AgencyTokens::default();
    let spec = ctx
        .manifests
        .agencies
        .get(agency)
        .and_then(|it| it.spec.tokens.as_ref());
    let spec = spec.unwrap_or(&none);
    let mut translator = Translator { ctx, fault: None };
    let revoked = spec.revoked.iter().filter_map(|entry| {
        let invalid = |error| Hold::stalled(Reason::InvalidSpec, format!("spec.tokens.revoked: {error}"));
        translator.check(entry.parse().map_err(invalid))
    });
    let revoked = revoked.collect();
    let mut issuers: Vec<Issuer> = spec.issuers.iter().filter_map(|it| translator.issuer(it)).collect();
    if serde_json::json!([spec.issuers, spec.service_accounts])
        .to_string()
        .len()
        > ISSUERS_BYTES_MAX
    {
        let accepted = format!("{} KiB of issuers and service accounts", ISSUERS_BYTES_MAX >> 10);
        translator.report(Hold::field("spec.tokens", "more", &accepted));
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
    fault: Option<Hold>,
}

impl Translator<'_> {
    fn report(&mut self, fault: Hold) {
        self.fault.get_or_insert(fault);
    }

    fn check<T>(&mut self, result: Result<T, Hold>) -> Option<T> {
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

    /// Returns the cluster's API server as an issuer, if the agency lists ServiceAccounts and runs on a cluster.
    fn service_accounts(&mut self, agency: &AgencyName, accounts: &[ServiceAccountGrant]) -> Option<Issuer> {
        let cluster = self
            .ctx
            .observed
            .cluster_issuer
            .clone()
            .filter(|_| !accounts.is_empty())?;
        let unavailable = |why| {
            Hold::pending(
                Reason::DependencyNotReady,
                format!("spec.tokens.serviceAccounts: {why}"),
            )
        };
        let cluster = self.check(cluster.map_err(unavailable))?;
        let grants = accounts.iter().map(|account| Grant {
            claim: "sub".to_owned(),
            value: format!("system:serviceaccount:{}:{}", account.namespace, account.name),
            rights: self.rights(account.role, account.groups.as_deref()),
        });
        let grants = grants.collect();
        Some(Issuer {
            url: cluster.url,
            // The audience names the agency, so that its nodes cannot pass a token on to another agency in the cluster.
            audience: format!("{}/{}/{agency}", althing_crds::GROUP, self.ctx.manifests.namespace),
            keys: Some(cluster.keys),
            ca_certificates: None,
            grants,
        })
    }

    fn rights(&mut self, role: TokenRole, groups: Option<&[String]>) -> Rights {
        let manifests = self.ctx.manifests;
        let id_of = |name: &String| {
            let group = manifests.groups.get(name.as_str());
            let id = group.and_then(|it| GroupId::try_from(u32::try_from(it.spec.group_id).ok()?).ok());
            id.ok_or_else(|| {
                Hold::field(
                    "spec.tokens",
                    format!("the group {name:?}"),
                    "the names of Groups in this namespace",
                )
            })
        };
        Rights {
            role: match role {
                TokenRole::Read => Role::Read,
                TokenRole::Send => Role::Send,
            },
            groups: groups.map(|names| names.iter().filter_map(|name| self.check(id_of(name))).collect()),
        }
    }
}

fn check_issuer(issuer: &TokenIssuer) -> Result<(), Hold> {
    let field = |name| format!("spec.tokens.issuers[url={:?}].{name}", issuer.url);
    if let Some(keys) = &issuer.keys {
        let set: serde_json::Value = serde_json::from_str(keys).unwrap_or_default();
        let is_public =
            |key: &serde_json::Value| key.get("kty").is_some() && key.get("d").or_else(|| key.get("k")).is_none();
        if !set["keys"]
            .as_array()
            .is_some_and(|keys| !keys.is_empty() && keys.iter().all(is_public))
        {
            return Err(Hold::field(
                &field("keys"),
                "something else",
                "a JSON Web Key Set with only public keys",
            ));
        }
    } else if !is_secure_url(&issuer.url) {
        return Err(Hold::field(
            &field("url"),
            "no such URL",
            "a URL with https://, or with http:// on a loopback address",
        ));
    }
    let authorities = issuer.ca_certificates.as_deref();
    if authorities.is_some_and(|pem| !althing_key_files::certificates(pem.as_bytes()).is_ok_and(|it| !it.is_empty())) {
        return Err(Hold::field(
            &field("caCertificates"),
            "something else",
            "certificates in PEM",
        ));
    }
    Ok(())
}
