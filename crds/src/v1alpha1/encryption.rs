//! The type of a Node's `spec.encryption`, which names the provider of the key that wraps the node's data key.

use kube_derive::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The provider of the key that wraps (encrypts) a node's data key. Set exactly one of `secretName` and `vault`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("has(self.secretName) != has(self.vault)")
        .message("spec.encryption: set exactly one of secretName and vault"),
)]
#[serde(rename_all = "camelCase")]
pub struct NodeEncryption {
    /// The name of a Secret with the wrapping key in `key` (64 hex digits) and, during a rotation, the old one in
    /// `previous`. On Kubernetes it needs the label `althing.dev/secret-of` with the value `node.NAME` or `agency.NAME`.
    /// `althing up` reads it from the manifests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: Option<String>,
    /// A key in Vault's transit engine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault: Option<Box<VaultKey>>,
    /// The provider from before a change. The node uses it only to unwrap its data key, which it then wraps with the
    /// new provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<KeyProvider>,
}

impl NodeEncryption {
    /// Returns the current provider, followed by the previous one if there is one.
    pub fn providers(&self) -> Vec<KeyProvider> {
        let current = KeyProvider {
            secret_name: self.secret_name.clone(),
            vault: self.vault.clone(),
        };
        std::iter::once(current).chain(self.previous.clone()).collect()
    }
}

/// One provider of a wrapping key. Set exactly one of `secretName` and `vault`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("has(self.secretName) != has(self.vault)")
        .message("spec.encryption.previous: set exactly one of secretName and vault"),
)]
#[serde(rename_all = "camelCase")]
pub struct KeyProvider {
    /// The name of a Secret with the wrapping key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: Option<String>,
    /// A key in Vault's transit engine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault: Option<Box<VaultKey>>,
}

/// A key in Vault's transit engine.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct VaultKey {
    /// The URL of the active server, without a path, such as `https://vault.example.org:8200`. With `http://`, the token
    /// and the data key travel unencrypted.
    #[schemars(
        length(min = 8, max = 300),
        regex(pattern = "^https?://(\\[[0-9a-f:.]+\\]|[a-z0-9.-]+)(:[0-9]{1,5})?$")
    )]
    pub address: String,
    /// The name of the transit key.
    #[schemars(length(min = 1, max = 128), regex(pattern = "^[A-Za-z0-9_][-A-Za-z0-9_.]*$"))]
    pub key: String,
    /// The path of the transit engine, which may begin with a Vault namespace. Defaults to `transit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 128), regex(pattern = "^[-A-Za-z0-9_]+(/[-A-Za-z0-9_]+)*$"))]
    pub path: Option<String>,
    /// The name of a Secret whose key `ca.crt` verifies the server, instead of the system's certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub ca_secret_name: Option<String>,
    /// How the node authenticates to Vault.
    pub auth: VaultAuth,
}

impl VaultKey {
    /// Returns the URL of the transit key.
    pub fn url(&self) -> String {
        let path = self.path.as_deref().unwrap_or("transit");
        format!("{}/v1/{path}/keys/{}", self.address, self.key)
    }
}

/// How a node authenticates to Vault. Set exactly one of `tokenSecretName` and `kubernetes`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("has(self.tokenSecretName) != has(self.kubernetes)")
        .message("spec.encryption: set exactly one of tokenSecretName and kubernetes in vault.auth"),
)]
#[serde(rename_all = "camelCase")]
pub struct VaultAuth {
    /// The name of a Secret with a Vault token in `token`, and in `address` the only server to which the node may send
    /// it. On Kubernetes it needs the label `althing.dev/secret-of` with the value `node.NAME` or `agency.NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub token_secret_name: Option<String>,
    /// Logs in with a token of the pod's ServiceAccount, whose audience is `vault:` followed by `address`. Refused by
    /// `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kubernetes: Option<VaultKubernetesAuth>,
}

/// A login by Vault's Kubernetes authentication method.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
pub struct VaultKubernetesAuth {
    /// The Vault role to log in as.
    #[schemars(length(min = 1, max = 128), regex(pattern = "^[A-Za-z0-9_][-A-Za-z0-9_.]*$"))]
    pub role: String,
    /// The path of the method, which may begin with a Vault namespace. Defaults to `auth/kubernetes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 128), regex(pattern = "^[-A-Za-z0-9_]+(/[-A-Za-z0-9_]+)*$"))]
    pub path: Option<String>,
}
