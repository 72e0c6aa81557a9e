//! The part of a node's [access policy](crate::access) that says whose bearer tokens it accepts on JSON-RPC, and what their
//! holders may do (docs/guides/tokens.md). The operator writes it from `spec.tokens` of the node's Agency.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::text::{is_unprintable, shortened};
use crate::{Address, GroupId, NodeId};

/// The maximum length in bytes of a token's subject and of its id. OpenID Connect has the same limit for subjects.
pub const NAME_BYTES_MAX: usize = 255;

/// The tokens that a node accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TokenPolicy {
    /// The name of the node's agency.
    pub agency: String,
    /// The agency's governance account. A token reads only the groups whose read permission names it.
    pub account: Address,
    /// The P-256 key that signs the tokens of `althing token create`. Without it, the node refuses such tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<NodeId>,
    /// The other issuers that the agency trusts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub issuers: Vec<Issuer>,
    /// The tokens that are refused although they have not expired.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub revoked: BTreeSet<Revocation>,
}

/// A service that issues JSON Web Tokens, such as an OpenID Connect provider or a Kubernetes API server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Issuer {
    /// The value of the claim `iss` in its tokens. Unless `keys` is set, the node fetches the keys from below this URL.
    pub url: String,
    /// The value that the claim `aud` must contain, or the `client_id` of an access token from Amazon Cognito.
    pub audience: String,
    /// The issuer's public keys, as the text of a JSON Web Key Set (RFC 7517).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<String>,
    /// The certificate authorities of the issuer's server, in PEM. `None` selects those of the operating system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_certificates: Option<String>,
    /// The rules that give rights to its tokens. A token gets the rights of all rules that match it.
    pub grants: Vec<Grant>,
}

/// A rule that gives rights to the tokens in which a claim has a certain value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Grant {
    /// The name of the claim. A dot either belongs to a name, or leads into a nested object.
    pub claim: String,
    /// The string that the claim must equal, or contain as an item.
    pub value: String,
    pub rights: Rights,
}

/// A role in some groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rights {
    pub role: Role,
    /// The groups in which the role applies. `None` means all groups, and an empty set means none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<BTreeSet<GroupId>>,
}

impl Rights {
    /// Returns the role that these rights give in `group`, if any.
    pub fn role_in(&self, group: GroupId) -> Option<Role> {
        let applies = self.groups.as_ref().is_none_or(|groups| groups.contains(&group));
        applies.then_some(self.role)
    }
}

/// Returns the groups in which any of `rights` applies, or `None` for all groups.
pub fn groups_of<'a>(mut rights: impl Iterator<Item = &'a Rights>) -> Option<BTreeSet<GroupId>> {
    rights.try_fold(BTreeSet::new(), |all, rights| Some(&all | rights.groups.as_ref()?))
}

/// What the holder of a token may do in a group. Each role includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// The holder may query the group and subscribe to it.
    Read,
    /// The holder may also submit transactions. Their signers still need the group's permission to send.
    Send,
}

/// An entry of the list of revoked tokens, written as `id/ID` or `subject/NAME`. It applies to all issuers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Revocation {
    /// The token with this value in the claim `jti`.
    Id(String),
    /// All tokens with this value in the claim `sub`, including future ones.
    Subject(String),
}

impl Revocation {
    /// Returns the day on which the token expires, in UTC, if the entry names a token that the agency has issued itself.
    /// The id of such a token is that day followed by 16 hex digits.
    pub fn last_day(&self) -> Option<Date> {
        let Self::Id(id) = self else { return None };
        let (day, nonce) = id.rsplit_once('-')?;
        let is_own = nonce.len() == 16 && u64::from_str_radix(nonce, 16).is_ok();
        if is_own { day.parse().ok() } else { None }
    }

    /// Returns whether no list needs the entry any more, because its token expired before yesterday. The day of margin
    /// covers nodes whose clocks are late.
    pub fn is_obsolete(&self, now: Timestamp) -> bool {
        let yesterday = now.to_zoned(TimeZone::UTC).date().yesterday().ok();
        self.last_day().is_some_and(|day| Some(day) < yesterday)
    }
}

/// The error for a text that is not a [`Revocation`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("found {0:?}; accepted: id/ID or subject/NAME")]
pub struct RevocationError(String);

impl FromStr for Revocation {
    type Err = RevocationError;

    fn from_str(text: &str) -> Result<Self, RevocationError> {
        match text.split_once('/').filter(|(_, name)| is_name(name)) {
            Some(("id", id)) => Ok(Self::Id(id.to_owned())),
            Some(("subject", subject)) => Ok(Self::Subject(subject.to_owned())),
            _ => Err(RevocationError(shortened(text, 80))),
        }
    }
}

impl TryFrom<String> for Revocation {
    type Error = RevocationError;

    fn try_from(text: String) -> Result<Self, RevocationError> {
        text.parse()
    }
}

impl fmt::Display for Revocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => write!(f, "id/{id}"),
            Self::Subject(subject) => write!(f, "subject/{subject}"),
        }
    }
}

impl From<Revocation> for String {
    fn from(revocation: Revocation) -> Self {
        revocation.to_string()
    }
}

/// Returns whether `text` is acceptable as a token's subject or id: not empty, printable, and short enough for a log line.
pub fn is_name(text: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&text.len()) && !text.contains(is_unprintable)
}

/// Returns whether keys may be fetched from `url`. It must use HTTPS, or HTTP to a loopback address.
pub fn is_secure_url(url: &str) -> bool {
    let Some((scheme, rest)) = url.split_once("://") else {
        return false;
    };
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let port = authority
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok());
    let host = port.map_or(authority, |(host, _)| host);
    let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    let is_loopback = host == "localhost" || address.is_ok_and(|address| address.is_loopback());
    !host.is_empty() && !authority.contains('@') && (scheme == "https" || (scheme == "http" && is_loopback))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_come_over_https_or_from_loopback() {
        for url in [
            "https://login.example/realms/a",
            "http://localhost:3000",
            "http://127.0.0.1/keys",
            "http://[::1]:80/keys",
        ] {
            assert!(is_secure_url(url), "{url}");
        }
        for url in [
            "http://login.example",
            "http://localhost.evil.example",
            "http://localhost:80@evil.example",
            "http://evil.example#@localhost",
            "https://",
            "file:///etc/passwd",
            "login.example",
        ] {
            assert!(!is_secure_url(url), "{url}");
        }
    }

    #[test]
    fn revocation_names_an_id_or_a_subject() {
        let subject = "subject/repo:bank/ledger";
        assert_eq!(subject.parse(), Ok(Revocation::Subject("repo:bank/ledger".to_owned())));
        assert_eq!(subject.parse::<Revocation>().unwrap().to_string(), subject);
        for text in ["id/", "abc", "token/abc", "id/a\nb"] {
            assert!(text.parse::<Revocation>().is_err(), "{text}");
        }
    }
}
