//! The type of an Agency's `spec.tokens`, which says whose bearer tokens its nodes accept on JSON-RPC.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The bearer tokens that an agency's nodes accept, besides those from `althing token create`. A change needs no restart.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgencyTokens {
    /// The OpenID Connect providers whose tokens the nodes accept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub issuers: Vec<TokenIssuer>,
    /// The ServiceAccounts of this cluster whose projected tokens the nodes accept. The audience of such a token must be
    /// `althing.dev/NAMESPACE/AGENCY`, with the namespace and the name of this Agency. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub service_accounts: Vec<ServiceAccountGrant>,
    /// The tokens that the nodes refuse, of any issuer: `id/ID` for one token, or `subject/NAME` for all tokens of a subject.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 263), regex(pattern = "^(id|subject)/.+$")))]
    pub revoked: Vec<String>,
    /// An entry that is removed from `revoked` stays in force until this number is raised by one, so that reverting the manifest
    /// readmits nobody. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000))]
    pub sequence: Option<i64>,
}

/// A provider of JSON Web Tokens.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct TokenIssuer {
    /// The provider's issuer URL, exactly as in the claim `iss` of its tokens. It must begin with `https://`, unless it is
    /// on a loopback address or `keys` is set.
    #[schemars(length(min = 1, max = 300))]
    pub url: String,
    /// The value that a token must have in its claim `aud`. Use one that the provider gives out for no other service.
    /// For the access tokens of Amazon Cognito, which have no `aud`, it is the id of the app client.
    #[schemars(length(min = 1, max = 255))]
    pub audience: String,
    /// The certificate authorities of the provider's server, in PEM. Defaults to the public ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub ca_certificates: Option<String>,
    /// The provider's public keys as a JSON Web Key Set, for a provider that the nodes cannot reach. By default, they fetch
    /// the keys by OpenID Connect discovery.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 16, max = 16384))]
    pub keys: Option<String>,
    /// The rules that give rights to tokens. A token gets the rights of all rules that match it, and is refused if none does.
    #[schemars(length(min = 1, max = 64))]
    pub grants: Vec<ClaimGrant>,
}

/// A rule that gives a role to the tokens in which a claim has a certain value.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ClaimGrant {
    /// The name of the claim, such as `sub`, `groups` or `scope`. Dots lead into nested claims, as in `realm_access.roles`,
    /// and may also be part of a name.
    #[schemars(length(min = 1, max = 128))]
    pub claim: String,
    /// The string that the claim must equal, or contain as an item of a list.
    #[schemars(length(min = 1, max = 255))]
    pub value: String,
    /// The role that matching tokens get.
    pub role: TokenRole,
    /// The names of the Groups in which the role applies. Defaults to all that the agency may read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 40)))]
    pub groups: Option<Vec<String>>,
}

/// A rule that gives a role to the pods of one ServiceAccount.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ServiceAccountGrant {
    /// The namespace of the ServiceAccount.
    #[schemars(length(min = 1, max = 63), regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub namespace: String,
    /// The name of the ServiceAccount.
    #[schemars(length(min = 1, max = 160), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub name: String,
    /// The role that its tokens get.
    pub role: TokenRole,
    /// The names of the Groups in which the role applies. Defaults to all that the agency may read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 40)))]
    pub groups: Option<Vec<String>>,
}

/// What the holder of a token may do: `Read` permits queries and subscriptions, and `Send` also permits transactions.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenRole {
    /// The holder may query a group and subscribe to it.
    Read,
    /// The holder may also submit transactions.
    Send,
}
