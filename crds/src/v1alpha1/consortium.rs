//! Consortium: the chain id, cryptography and root certificate that all member organisations share.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::ConsortiumBackup;
use super::console::Console;
use super::hsm::Hsm;
use super::template::Template;

/// The message that refuses a direct switch between `spec.registrar.managed` and `spec.registrar.secretName`.
pub const REGISTRAR_MOVE_STEPS: &str = "spec.registrar: the chain key moves between managed and secretName by a rollover. \
    First give both fields, then wait until the Consortium is InSync, then remove the old field (docs/guides/keys.md)";

/// The identity of a chain: its id, its cryptography, and the root certificate that all nodes trust.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "althing.dev",
    version = "v1alpha1",
    kind = "Consortium",
    plural = "consortiums",
    shortname = "csm",
    category = "althing",
    namespaced,
    status = "ConsortiumStatus",
    derive = "PartialEq",
    cel,
    doc = "The identity of a chain: its id, its cryptography, and the root certificate that all nodes trust.",
    validation = Rule::new("self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("metadata.name: 1 to 40 of a-z, 0-9 and '-', beginning with a letter, ending with a letter or digit"),
    printcolumn(name = "Chain ID", type_ = "integer", json_path = ".spec.chainId", description = "The chain id"),
    printcolumn(name = "Cryptography", type_ = "string", json_path = ".spec.cryptography", description = "The cryptographic edition"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status", description = "Whether the object is reconciled in this namespace"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason", description = "The reason of the Ready condition"),
    printcolumn(name = "Image", type_ = "string", json_path = ".spec.image", description = "The image for the local nodes", priority = "1"),
    printcolumn(name = "Expires", type_ = "string", json_path = ".status.certificateNotAfter", description = "The expiry of the chain certificate", priority = "1"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].message", description = "The message of the Ready condition", priority = "1"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp", description = "Time since creation")
)]
#[x_kube(
    validation = Rule::new("self.chainId == oldSelf.chainId").message("spec.chainId is immutable: it is part of every genesis"),
    validation = Rule::new("self.cryptography == oldSelf.cryptography").message("spec.cryptography is immutable: every key and hash depends on it"),
    validation = Rule::new("!has(self.registrar) || !has(oldSelf.registrar) || (has(self.registrar.managed) && has(oldSelf.registrar.managed)) || (has(self.registrar.secretName) && has(oldSelf.registrar.secretName))")
        .message(REGISTRAR_MOVE_STEPS),
    validation = Rule::new("!has(self.registrar) || !has(self.registrar.managed) || !has(oldSelf.registrar) || !has(oldSelf.registrar.managed) || (self.registrar.managed.keys.exists(k, k in oldSelf.registrar.managed.keys) && self.registrar.managed.keys.max() >= oldSelf.registrar.managed.keys.max())")
        .message("spec.registrar.managed.keys: a chain key rolls over in two changes, first the next number beside the old one, then without the old one"),
    validation = Rule::new("!has(oldSelf.revocations) || has(self.revocations)")
        .message("spec.revocations: the list cannot be removed"),
    validation = Rule::new("!has(self.revocations) || has(self.registrar) || has(self.revocations.signature)")
        .message("spec.revocations.signature is required where the registrar is elsewhere: give the file of the registrar's command revoke to revoke --list"),
    validation = Rule::new("has(self.registrar) || (has(self.trust) && self.trust.certificates.size() > 0)")
        .message("spec.registrar (the chain key is kept here) or spec.trust.certificates (it is kept elsewhere) must be given"),
)]
#[serde(rename_all = "camelCase")]
pub struct ConsortiumSpec {
    /// The chain id, 1 to 274877906942, so that `chainId · 32768 + groupId` stays below 2^53 for every group. Immutable.
    #[schemars(range(min = 1, max = 274_877_906_942_i64))]
    pub chain_id: i64,
    /// The set of cryptographic algorithms: `Standard` (P-256, secp256k1, Keccak-256) or `SM` (the Chinese standards
    /// SM2, SM3 and SM4). With `SM`, clients still use standard TLS.
    /// Immutable.
    #[serde(default)]
    pub cryptography: Cryptography,
    /// The consortium's root CA, which signs the certificates of agencies. Set it only in the namespace that holds the
    /// chain key (the root CA's private key).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registrar: Option<Registrar>,
    /// The chain certificates (root CA certificates) that this namespace trusts. A certificate that the operator
    /// generates for `registrar.managed` is trusted without being listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<Trust>,
    /// The new CA keys and governance keys of other agencies that a person here has confirmed. `bundle import` and `vote --phrase` write
    /// the entries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub confirmed_keys: Vec<KeyConfirmation>,
    /// The list of revoked agencies and keys, signed by the consortium's root CA. Entries cannot be removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocations: Option<Revocations>,
    /// The `sequence` of a revocation list whose sealers this namespace's nodes disconnect at once, before a vote has
    /// removed them. A group that loses its quorum stops, so first read the cost in the condition `InSync`. Entries that
    /// later lists add are not forced. Removing the field reconnects the sealers that are not voted out yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub force_revocations: Option<i64>,
    /// The default container image of the nodes in this namespace. An Agency or a Node can override it. Ignored by
    /// `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Stops all nodes of the consortium in this namespace and keeps their keys and data, as if each Node had
    /// `spec.suspend` set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspend: bool,
    /// Backs up the namespace's keys before they are used, and the ledgers of its nodes on a schedule. A namespace
    /// without keys that finds a backup in the target waits for `kubectl althing namespace restore`. Only on Kubernetes, and
    /// only if the namespace has no other Consortium.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<ConsortiumBackup>,
    /// Metadata and scheduling settings of the objects created for the consortium and its agencies, groups and nodes. A
    /// change causes a rolling restart. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<Template>,
    /// Runs a read-only web console for the whole namespace, to which people sign in with OpenID Connect. Only one
    /// Consortium of a namespace may have it. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<Console>,
    /// The hardware security module in which new chain keys of `registrar.managed` are generated. Existing keys stay where
    /// they are, and each Agency has its own field. Not available with the cryptography `SM`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hsm: Option<Hsm>,
}

/// The set of cryptographic algorithms that a consortium uses.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cryptography {
    /// P-256 identities, secp256k1 accounts, Keccak-256.
    #[default]
    Standard,
    /// The Chinese national standards: SM2 signatures, SM3 hashes and SM4 encryption.
    SM,
}

/// The settings of the consortium's root CA (the registrar): where its key comes from, and which agencies it issues
/// certificates to.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[x_kube(cel, validation = Rule::new("has(self.managed) || has(self.secretName)").message("at least one of managed and secretName must be given"))]
#[serde(rename_all = "camelCase")]
pub struct Registrar {
    /// Makes the operator generate the key and certificate of the consortium's root CA. To move to your own key, add
    /// `secretName`, whose key signs once every node trusts it, and then remove this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<ManagedRegistrar>,
    /// The name of a Secret in this namespace with your own key and certificate for the consortium's root CA, as
    /// `tls.key` and `tls.crt`. Replacing the pair, or naming another Secret, starts a rollover of the root
    /// certificate. If the key is encrypted, the Secret must also hold `passphrase`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: Option<String>,
    /// The agencies managed outside this namespace whose certificate signing requests the consortium's root CA approves
    /// and signs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub admit: Vec<Admission>,
}

/// The settings of a consortium's root CA whose key the operator generates.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ManagedRegistrar {
    /// The validity period of a root CA certificate, such as `87600h` (ten years).
    #[serde(default = "chain_validity")]
    #[schemars(length(min = 2, max = 32), transform = super::schemas::duration)]
    pub validity: String,
    /// The numbers of the trusted chain keys (root CA keys), in ascending order; initially `[1]`. To rotate the key,
    /// first set `[1, 2]`: the operator generates a second key and signs with it once every node trusts it. Then set
    /// `[2]`: the first key is distrusted once no node presents a certificate issued under it. Keys are never deleted.
    #[serde(default = "first_key")]
    #[schemars(length(min = 1, max = 8), inner(range(min = 1, max = 999)))]
    #[x_kube(validation = Rule::new("self.isSorted() && self.all(k, self.exists_one(other, other == k))").message("keys: ascending, each once"))]
    pub keys: Vec<i64>,
}

fn chain_validity() -> String {
    "87600h".to_owned()
}

fn first_key() -> Vec<i64> {
    vec![1]
}

/// The approval of one agency's certificate signing request. Confirm its fingerprint with the agency out of band.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Admission {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// SHA-256 of the agency's certificate signing request (DER), 64 hex digits.
    #[schemars(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$"))]
    pub csr_fingerprint: String,
}

/// The confirmation that another agency has replaced its CA key, and possibly its governance key. Compare the new key's hash, or
/// the new phrase, with the agency by telephone.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct KeyConfirmation {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The hashes of the agency's CA keys from the oldest to the newest, 64 hex digits each. The last key may replace any
    /// of the others.
    #[schemars(
        length(min = 1, max = 64),
        inner(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$"))
    )]
    pub key_hashes: Vec<String>,
    /// If the agency has replaced its governance key, its accounts from the oldest to the newest. The agency's name stands
    /// for the last one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(equal = 42), regex(pattern = "^0x[0-9a-fA-F]{40}$")))]
    pub governance_accounts: Vec<String>,
    /// The certificate signing request for the last key, in PEM. The registrar signs it if `spec.registrar.admit` names
    /// the agency. Other namespaces do not need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub certificate_signing_request: Option<String>,
}

/// The consortium's root CA certificates that a namespace trusts.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct Trust {
    /// The trusted root CA certificates in PEM, in addition to that of `spec.registrar`. There are several during a
    /// rollover. Nodes trust only the first certificate of each entry.
    #[serde(default)]
    #[schemars(length(max = 8), inner(length(min = 64, max = 16384)))]
    pub certificates: Vec<String>,
    /// The SHA-256 fingerprint (DER) of the root CA certificate that currently issues agency certificates, as 64 hex
    /// digits. Required if several certificates are trusted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$"))]
    pub issuing: Option<String>,
    /// The agencies that a rollover of the root CA certificate does not wait for, each until a deadline. Add one if its
    /// nodes do not report which certificates they trust, or do not adopt the new one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub waivers: Vec<TrustWaiver>,
}

/// Lets a rollover of the root CA certificate proceed before one agency has adopted the new certificate. That agency's
/// nodes may be disconnected as a result.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct TrustWaiver {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The time from which a rollover of the root CA certificate waits for the agency again.
    #[serde(deserialize_with = "super::timestamp::required")]
    pub until: Time,
}

/// The list of agencies and keys that the consortium's root CA has revoked.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Revocations {
    /// The version of the list. Increase it with every change.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub sequence: i64,
    /// Revoked nodeIDs, 128 hex digits each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024), inner(length(equal = 128), regex(pattern = "^[0-9a-f]{128}$")))]
    pub node_ids: Vec<String>,
    /// Revoked agencies, by governance account (`status.governanceAccount` of the Agency), `0x` and 40 hex digits each.
    /// An entry covers all nodes of the agency, under every CA key that it has ever had.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(equal = 42), regex(pattern = "^0x[0-9a-fA-F]{40}$")))]
    pub accounts: Vec<String>,
    /// The hashes of revoked CA keys (`status.keyHash` of the Agency), 64 hex digits each. An entry covers
    /// one key and the certificates issued under it. To expel an agency, use `accounts`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$")))]
    pub key_hashes: Vec<String>,
    /// The root CA's signature over the revocation list: its values r and s, as 128 hex digits. Omit it in the
    /// namespace that holds the root CA's key, where the operator signs the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 128), regex(pattern = "^[0-9a-f]{128}$"))]
    pub signature: Option<String>,
}

/// The revocation list that is in force in a namespace. A later list must keep all its entries.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AcceptedRevocations {
    /// The version of the list.
    pub sequence: i64,
    /// The entries that apply to everyone. They never wait again, even if a revoked node is later voted in as a sealer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1536), inner(length(max = 128)))]
    pub enforced: Vec<String>,
    /// The entries that disconnect sealers only if they are also in `forced`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1536), inner(length(max = 128)))]
    pub waiting: Vec<String>,
    /// The version of the list that `spec.forceRevocations` has forced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forced_sequence: Option<i64>,
    /// The waiting entries that were in that list. They disconnect sealers until `spec.forceRevocations` is removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1536), inner(length(max = 128)))]
    pub forced: Vec<String>,
}

/// The state of the backups of a namespace's keys and records.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct KeyBackupStatus {
    /// The image of the pods that transfer the backups.
    #[schemars(length(max = 1024))]
    pub image: String,
    /// The name of the last confirmed backup, in the target's folder `keys/`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub name: Option<String>,
    /// The time at which that backup was taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Time>,
}

/// The observed state of a consortium.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct ConsortiumStatus {
    /// The `metadata.generation` from which the operator computed this status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The conditions of the consortium. Their types are Ready, Reconciling, Stalled, CertificatesValid, InSync,
    /// RenewalNeeded, Suspended and KeysBackedUp.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// The chain certificate (root CA certificate) that currently issues agency certificates, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 8192))]
    pub certificate: Option<String>,
    /// The SHA-256 fingerprint (DER) of `certificate`, 64 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub fingerprint: Option<String>,
    /// All trusted root CA certificates in PEM, the issuing one first.
    /// Other namespaces copy the entries into `spec.trust.certificates`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 16384)))]
    pub trusted: Vec<String>,
    /// The signed revocation list, which other namespaces copy into `spec.revocations`. Set in the namespace that holds
    /// the root CA's key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocations: Option<Revocations>,
    /// The revocation list that is in force in this namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_revocations: Option<AcceptedRevocations>,
    /// The agencies whose signed public data arrived by gossip but that have no Agency manifest in this namespace.
    /// Their data is not used.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(max = 40)))]
    pub unknown_agencies: Vec<String>,
    /// The backups of the namespace's keys and records. Set if `spec.backup` is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_backup: Option<KeyBackupStatus>,
    /// With `spec.hsm`, where each key is, by its name: a PKCS#11 URI, or `file` for a key in a Secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 256))]
    pub keys: BTreeMap<String, String>,
    /// The expiry time of the consortium's root CA certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<Time>,
}
