//! The type of a Consortium's `spec.console`, which makes the operator run a web console that a team shares.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A read-only web console for the namespace, to which people sign in with OpenID Connect.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Console {
    /// The address at which people open the console, without a path. It must begin with `https://`, unless it is on a
    /// loopback address. Register it with the provider as a redirect URI, followed by `/sign-in`. Route its host to port 80
    /// of the Service `althing-console`, with an Ingress or HTTPRoute of your own.
    #[schemars(
        length(max = 300),
        regex(pattern = "^https?://[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?/?$")
    )]
    pub url: String,
    /// The OpenID Connect provider at which people sign in.
    pub provider: ConsoleProvider,
    /// The rules that decide which groups a person sees. A person sees the groups of all rules that match their ID token,
    /// and cannot sign in if none does.
    #[schemars(length(min = 1, max = 64))]
    pub grants: Vec<ConsoleGrant>,
    /// The address at which wallets reach the nodes' JSON-RPC from outside the cluster, without `/group/ID`. The console
    /// only shows it, and offers it to wallets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 300), regex(pattern = "^https?://[^\\s@?#]+$"))]
    pub rpc_url: Option<String>,
}

/// An OpenID Connect provider, and the console's registration there.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ConsoleProvider {
    /// The provider's issuer URL, exactly as in the claim `iss` of its tokens. It must begin with `https://`.
    #[schemars(length(min = 1, max = 300))]
    pub url: String,
    /// The client id under which the console is registered.
    #[schemars(length(min = 1, max = 255))]
    pub client_id: String,
    /// The name of a Secret with the key `client-secret`, if the console is registered as a confidential client. The Secret
    /// needs the label `althing.dev/secret-of: consortium.NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub client_secret_name: Option<String>,
    /// The certificate authorities of the provider's server, in PEM. Defaults to the public ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub ca_certificates: Option<String>,
    /// The scopes to request besides `openid`, such as `profile` and `groups`. They must make the provider put the claims
    /// of `grants` into the ID token.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 128), regex(pattern = "^[!#-\\[\\]-~]+$")))]
    pub scopes: Vec<String>,
}

/// A rule that shows groups to the people in whose ID token a claim has a certain value.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ConsoleGrant {
    /// The name of the claim, such as `groups` or `sub`. Dots lead into nested claims, as in `realm_access.roles`,
    /// and may also be part of a name.
    #[schemars(length(min = 1, max = 128))]
    pub claim: String,
    /// The string that the claim must equal, or contain as an item of a list.
    #[schemars(length(min = 1, max = 255))]
    pub value: String,
    /// The names of the Groups to show. Without this field, a person sees the whole namespace, including the problems of
    /// its nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 40)))]
    pub groups: Option<Vec<String>>,
}
