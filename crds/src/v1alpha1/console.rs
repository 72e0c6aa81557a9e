//! The type of a Consortium's `spec.console`, which makes the operator run a web console that a team shares.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A read-only web console for the namespace, to which people sign in with OpenID Connect.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Console {
    /// The address at which people open the console, without a path. It must begin with `https://`, unless it is on a
    /// loopback address. Register it with the provider as a redirect URI, followed by `/sign-in`.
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
    /// Creates an Ingress for the host of `url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ingress: Option<ConsoleIngress>,
    /// Creates an HTTPRoute of the Gateway API for the host of `url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http_route: Option<ConsoleRoute>,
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
    /// its nodes and the forms that write manifests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 40)))]
    pub groups: Option<Vec<String>>,
}

/// The settings of the console's Ingress.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ConsoleIngress {
    /// The name of the IngressClass. Defaults to the cluster's default class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub class_name: Option<String>,
    /// The name of the Secret with the host's TLS certificate. Defaults to the ingress controller's own certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub tls_secret_name: Option<String>,
    /// The annotations of the Ingress, such as `cert-manager.io/cluster-issuer`, each at most 1,024 bytes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub annotations: BTreeMap<String, String>,
}

/// The Gateway to which the console's HTTPRoute attaches.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ConsoleRoute {
    /// The name of the Gateway.
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub gateway: String,
    /// The namespace of the Gateway. Defaults to that of the Consortium.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub namespace: Option<String>,
    /// The name of the Gateway's listener. Defaults to all that accept the host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub listener: Option<String>,
}
