//! Decides whether a token is accepted, and with which rights. The caller supplies the policy, the keys and the time.

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_types::text::shortened;
use althing_types::tokens::{Grant, Revocation, Rights, Role, TokenPolicy, groups_of, is_name};
use althing_types::{Address, GroupId};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::{SignedDuration, Timestamp};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, AlgorithmFamily, Validation};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Map, Value};

use crate::agency_token::{self, RIGHTS_CLAIM};
use crate::keys::KeySet;
use crate::refusal::{Reason, Refusal};
use crate::signatures;

/// The maximum length of a token. Providers that list a person's groups in it need several kilobytes.
pub(crate) const TOKEN_BYTES_MAX: usize = 16 << 10;
/// How far an issuer's clock may be ahead of the node's. It applies to the start of a token's validity, never to its end.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_secs(60);
/// The claims that are lists of words separated by spaces (RFC 8693, 4.2).
const SCOPE_CLAIMS: [&str; 2] = ["scope", "scp"];
/// The claims that can hold a user's login name, the most suitable first.
const USER_NAME_CLAIMS: [&str; 5] = ["preferred_username", "username", "cognito:username", "upn", "email"];

type Claims = Map<String, Value>;

/// The holder of a valid token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bearer {
    /// The token's issuer (claim `iss`).
    pub issuer: Arc<str>,
    /// The name that the issuer has for the holder (claim `sub`).
    pub subject: Arc<str>,
    /// The token's id (claim `jti`), if it has one that can be revoked.
    pub id: Option<Box<str>>,
    /// The user name or email address that the token gives for the holder. It only helps people to find the subject, because
    /// users can often change it.
    pub user_name: Option<Box<str>>,
    /// The time at which the token expires.
    pub expires: Timestamp,
    /// The governance account of the agency that trusts the issuer. The holder never gets more than that agency has.
    pub account: Address,
    rights: Vec<Rights>,
}

impl Bearer {
    /// Returns the highest role that the token gives in `group`, if any.
    pub fn role_in(&self, group: GroupId) -> Option<Role> {
        self.rights.iter().filter_map(|rights| rights.role_in(group)).max()
    }

    /// Returns the groups in which the token gives a role, or `None` for all groups.
    pub fn groups(&self) -> Option<BTreeSet<GroupId>> {
        groups_of(self.rights.iter())
    }
}

/// Returns whether a credential is meant as a JSON Web Token, whose first part encodes the text `{"`. Any other, such
/// as the password of a proxy, is not for this crate.
pub fn looks_like_token(credential: &str) -> bool {
    credential.starts_with("ey") && credential.contains('.')
}

/// Identifies an issuer within a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The node's own agency.
    Agency,
    /// The entry of [`TokenPolicy::issuers`] at this index.
    Listed(usize),
}

/// A token that names a trusted issuer, and whose signature has not been checked yet.
pub(crate) struct Unverified<'a> {
    token: &'a str,
    policy: &'a TokenPolicy,
    pub(crate) source: Source,
    issuer: String,
    audience: &'a str,
    grants: &'a [Grant],
    algorithm: Algorithm,
    key_id: Option<String>,
}

impl<'a> Unverified<'a> {
    /// Parses a token, and finds the entry of `policy` for its issuer and audience.
    pub(crate) fn parse(token: &'a str, policy: &'a TokenPolicy) -> Result<Self, Reason> {
        #[derive(Deserialize)]
        struct Header {
            alg: String,
            kid: Option<String>,
            crit: Option<IgnoredAny>,
        }
        if token.len() > TOKEN_BYTES_MAX {
            return Err(Reason::TooLong(TOKEN_BYTES_MAX));
        }
        let mut parts = token.split('.');
        let header: Header = decode_part(parts.next())?;
        let claims: Claims = decode_part(parts.next())?;
        let algorithm = header.alg.parse::<Algorithm>().ok();
        let algorithm = algorithm.filter(|it| it.family() != AlgorithmFamily::Hmac);
        let algorithm = algorithm.ok_or(Reason::Algorithm)?;
        // RFC 7515 demands the refusal of critical extensions that are not understood, and none is.
        if header.crit.is_some() {
            return Err(Reason::Malformed);
        }
        let issuer = claims.get("iss").and_then(Value::as_str);
        let issuer = issuer.ok_or(Reason::Claim("iss"))?.to_owned();
        let (source, audience, grants) = if issuer == agency_token::issuer_of(&policy.agency) {
            (Source::Agency, agency_token::AUDIENCE, [].as_slice())
        } else {
            // An issuer may be listed several times, with different audiences.
            let listed = policy.issuers.iter().enumerate().filter(|(_, it)| it.url == issuer);
            let best = listed.min_by_key(|(_, it)| !is_for(&claims, &it.audience));
            let (index, listed) = best.ok_or_else(|| Reason::Issuer(shortened(&issuer, 120)))?;
            (
                Source::Listed(index),
                listed.audience.as_str(),
                listed.grants.as_slice(),
            )
        };
        Ok(Self {
            token,
            policy,
            source,
            issuer,
            audience,
            grants,
            algorithm,
            key_id: header.kid,
        })
    }

    /// Checks the signature with the issuer's `keys`, and then the claims.
    pub(crate) fn verify(&self, keys: &KeySet, now: Timestamp) -> Result<Bearer, Refusal> {
        let claims = self.signed_claims(keys)?;
        if !is_for(&claims, self.audience) {
            return Err(Reason::Audience(self.audience.to_owned()).into());
        }
        let subject = name_in(&claims, "sub").ok_or(Reason::Claim("sub"))?;
        self.bearer(&claims, subject, now).map_err(|reason| Refusal {
            reason,
            subject: Some(subject.to_owned()),
        })
    }

    fn signed_claims(&self, keys: &KeySet) -> Result<Claims, Reason> {
        signatures::install();
        let key = keys.select(self.key_id.as_deref(), self.algorithm)?;
        let mut validation = Validation::new(self.algorithm);
        validation.set_issuer(&[&self.issuer]);
        validation.set_required_spec_claims(&["iss"]);
        // The library knows only the claim `aud`, so `verify` checks the audience.
        validation.validate_aud = false;
        // The library would read the system's clock, so `bearer` checks the times.
        validation.validate_exp = false;
        validation.validate_nbf = false;
        let decoded = jsonwebtoken::decode(self.token, key, &validation);
        decoded.map(|it| it.claims).map_err(|error| match error.kind() {
            ErrorKind::InvalidSignature => Reason::Signature,
            ErrorKind::InvalidAlgorithm => Reason::Algorithm,
            _ => Reason::Malformed,
        })
    }

    fn bearer(&self, claims: &Claims, subject: &str, now: Timestamp) -> Result<Bearer, Reason> {
        let expires = time(claims, "exp")?.ok_or(Reason::Claim("exp"))?;
        if now >= expires {
            return Err(Reason::Expired);
        }
        if time(claims, "nbf")?.is_some_and(|start| start.duration_since(now) > CLOCK_SKEW) {
            return Err(Reason::NotYetValid);
        }
        // Such a token is meant to be useless without a proof of its key (RFC 7800), and the node checks no proofs.
        if claims.contains_key("cnf") {
            return Err(Reason::BoundToKey);
        }
        let id = name_in(claims, "jti");
        let names = id.map(|id| Revocation::Id(id.to_owned())).into_iter();
        let mut names = names.chain([Revocation::Subject(subject.to_owned())]);
        if names.any(|name| self.policy.revoked.contains(&name)) {
            return Err(Reason::Revoked);
        }
        let user_name = USER_NAME_CLAIMS.iter().find_map(|claim| name_in(claims, claim));
        Ok(Bearer {
            issuer: self.issuer.as_str().into(),
            subject: subject.into(),
            id: id.map(Into::into),
            user_name: user_name.map(Into::into),
            expires,
            account: self.policy.account,
            rights: self.rights(claims)?,
        })
    }

    /// Returns the rights that the agency has written into its own token, or that its grants give to another one.
    fn rights(&self, claims: &Claims) -> Result<Vec<Rights>, Reason> {
        if self.source == Source::Agency {
            let rights = claims.get(RIGHTS_CLAIM).and_then(|it| Rights::deserialize(it).ok());
            return Ok(vec![rights.ok_or(Reason::Claim(RIGHTS_CLAIM))?]);
        }
        let matching = self.grants.iter().filter(|grant| matches(grant, claims));
        let rights: Vec<Rights> = matching.map(|grant| grant.rights.clone()).collect();
        if !rights.is_empty() {
            return Ok(rights);
        }
        let lacks_all = self
            .grants
            .iter()
            .all(|grant| claim_at(&grant.claim, claims).is_none_or(Value::is_null));
        let absent = if lacks_all {
            self.grants.first().map(|grant| grant.claim.clone())
        } else {
            None
        };
        Err(Reason::NoGrant { absent })
    }
}

/// Returns the entry that revokes `token`, or `None` if it is malformed or has no id. The token is not verified.
pub fn revocation_of(token: &str) -> Option<Revocation> {
    let claims: Claims = decode_part(token.split('.').nth(1)).ok()?;
    Some(Revocation::Id(name_in(&claims, "jti")?.to_owned()))
}

pub(crate) fn decode_part<T: DeserializeOwned>(part: Option<&str>) -> Result<T, Reason> {
    let json = part.and_then(|part| URL_SAFE_NO_PAD.decode(part).ok());
    json.and_then(|json| serde_json::from_slice(&json).ok())
        .ok_or(Reason::Malformed)
}

/// Reads a claim with a time in seconds since 1970, which may have a fraction. Returns `None` if the claim is absent.
fn time(claims: &Claims, name: &'static str) -> Result<Option<Timestamp>, Reason> {
    let parse = |value: &Value| Timestamp::from_second(value.as_f64()? as i64).ok();
    let claim = claims.get(name);
    claim.map(|value| parse(value).ok_or(Reason::Claim(name))).transpose()
}

/// Returns the value of a claim, if it is a text that is fit for a log line.
fn name_in<'a>(claims: &'a Claims, claim: &str) -> Option<&'a str> {
    claims.get(claim)?.as_str().filter(|text| is_name(text))
}

/// Returns whether a token is meant for `audience`.
///
/// The access tokens of Amazon Cognito have no `aud`, and name their application in `client_id`. Other providers also set
/// `client_id`, in tokens for any service, so it counts only together with Cognito's own claim `token_use`.
fn is_for(claims: &Claims, audience: &str) -> bool {
    let has = |claim: &str, value: &str| claims.get(claim).is_some_and(|found| found == value);
    match claims.get("aud") {
        Some(audiences) => has_item(audiences, audience),
        None => has("token_use", "access") && has("client_id", audience),
    }
}

/// Returns the value of the claim at `path`. Each dot either belongs to a name or leads into a nested object, as in
/// `resource_access.ledger.example.com.roles`. If several readings fit, the one with the longest outer name wins.
fn claim_at<'a>(path: &str, claims: &'a Claims) -> Option<&'a Value> {
    let below = |(dot, _): (usize, &str)| claim_at(&path[dot + 1..], claims.get(&path[..dot])?.as_object()?);
    claims.get(path).or_else(|| path.rmatch_indices('.').find_map(below))
}

fn matches(grant: &Grant, claims: &Claims) -> bool {
    match claim_at(&grant.claim, claims) {
        Some(Value::String(words)) if SCOPE_CLAIMS.contains(&grant.claim.as_str()) => {
            words.split(' ').any(|word| word == grant.value)
        }
        claim => claim.is_some_and(|claim| has_item(claim, &grant.value)),
    }
}

/// Returns whether a claim is the string `wanted`, or a list that contains it.
fn has_item(claim: &Value, wanted: &str) -> bool {
    claim == wanted
        || claim
            .as_array()
            .is_some_and(|items| items.iter().any(|item| item == wanted))
}
