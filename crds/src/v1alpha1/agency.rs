//! The Agency resource, which declares a member organisation of a consortium.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::access::{AccessRecord, ClientKeys};
use super::agreed::AgreedMember;
use super::common::{Attestation, PublicDataSource};
use super::hsm::Hsm;
use super::template::Template;
use super::tokens::AgencyTokens;

/// A CEL rule that makes the voting account of an agency managed elsewhere (`spec.external.governanceAccount`)
/// immutable once the operator has accepted it into the status. A value that was never accepted can still be corrected.
/// A replaced governance key comes with another certificate, and the operator checks that a person has confirmed it.
const ACCOUNT_IS_IMMUTABLE: &str = "!has(self.spec.external) || !has(oldSelf.spec.external) \
    || !has(oldSelf.spec.external.governanceAccount) || !has(oldSelf.status) || !has(oldSelf.status.governanceAccount) \
    || oldSelf.spec.external.governanceAccount.lowerAscii() != oldSelf.status.governanceAccount.lowerAscii() \
    || (has(self.spec.external.certificate) && (!has(oldSelf.spec.external.certificate) \
    || self.spec.external.certificate != oldSelf.spec.external.certificate)) \
    || (has(self.spec.external.governanceAccount) \
    && self.spec.external.governanceAccount.lowerAscii() == oldSelf.spec.external.governanceAccount.lowerAscii())";

/// A member organisation: holds an agency certificate, issues its own node and sdk certificates, owns one governance account.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "althing.dev",
    version = "v1alpha1",
    kind = "Agency",
    plural = "agencies",
    shortname = "agcy",
    category = "althing",
    namespaced,
    status = "AgencyStatus",
    derive = "PartialEq",
    cel,
    doc = "A member organisation: holds an agency certificate, issues its own node and sdk certificates, owns one governance account.",
    validation = Rule::new("self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("metadata.name: 1 to 40 of a-z, 0-9 and '-', beginning with a letter, ending with a letter or digit"),
    validation = Rule::new(ACCOUNT_IS_IMMUTABLE)
        .message("spec.external.governanceAccount is written once: it changes only with the certificate, when the agency replaces its governance key"),
    printcolumn(name = "Consortium", type_ = "string", json_path = ".spec.consortium", description = "The consortium of the agency"),
    printcolumn(name = "Account", type_ = "string", json_path = ".status.governanceAccount", description = "The governance account of the agency"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status", description = "Whether the object is reconciled in this namespace"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason", description = "The reason of the Ready condition"),
    printcolumn(name = "Image", type_ = "string", json_path = ".spec.image", description = "The image for the nodes of the agency", priority = "1"),
    printcolumn(name = "Expires", type_ = "string", json_path = ".status.certificateNotAfter", description = "The earliest expiry of the agency's certificates", priority = "1"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].message", description = "The message of the Ready condition", priority = "1"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp", description = "Time since creation")
)]
#[x_kube(
    validation = Rule::new("self.consortium == oldSelf.consortium").message("spec.consortium is immutable"),
    validation = Rule::new("has(self.external) == has(oldSelf.external)")
        .message("spec.external: an agency cannot change between local and external"),
    validation = Rule::new("!has(self.external) || (!has(self.certificate) && !has(self.approval))")
        .message("spec.external excludes spec.certificate and spec.approval: they apply only to a local agency"),
    validation = Rule::new("!has(self.external) || !(has(self.image) || has(self.suspend))").message("spec.external excludes spec.image and spec.suspend: they apply only to a local agency"),
    validation = Rule::new("!has(self.external) || !has(self.template)").message("spec.external excludes spec.template: another company does not choose this cluster's metadata"),
    validation = Rule::new("!has(self.external) || !(has(self.clientKeys) || has(self.revokedKeys) || has(self.lockOut))")
        .message("spec.external excludes spec.clientKeys, spec.revokedKeys and spec.lockOut: they apply only to a local agency"),
    validation = Rule::new("!has(self.external) || !has(self.tokens)").message("spec.external excludes spec.tokens: it applies only to a local agency"),
    validation = Rule::new("!has(self.external) || !has(self.caKey)").message("spec.external excludes spec.caKey: confirm a partner's new key with bundle import --new-key"),
    validation = Rule::new("!has(self.external) || !has(self.governanceKey)").message("spec.external excludes spec.governanceKey: confirm a partner's new key with vote --phrase"),
    validation = Rule::new("!has(self.external) || !has(self.hsm)").message("spec.external excludes spec.hsm: the agency has no keys here"),
)]
#[serde(rename_all = "camelCase")]
pub struct AgencySpec {
    /// The name of the Consortium in this namespace. Immutable.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub consortium: String,
    /// The agency's CA certificate in PEM, which the registrar (the holder of the consortium's root key) issued for
    /// `status.certificateSigningRequest`. Set it only for an agency that is managed in this namespace while the
    /// registrar is elsewhere.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub certificate: Option<String>,
    /// The number of the agency's CA key. Defaults to 1. Raising it to `status.unusedCaKey` generates a new key, which replaces the present one
    /// as soon as the registrar has certified it. Lowering it has no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 999))]
    pub ca_key: Option<i64>,
    /// The number of the agency's governance key. Defaults to 1. The command `replace-key` raises it to `status.unusedCaKey`, which generates a new
    /// governance key and a new CA key. The agency's seats and rights then wait for a vote in each group. Lowering it has no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 999))]
    pub governance_key: Option<i64>,
    /// The public data of an agency that is managed outside this namespace, usually imported from the file of manifests
    /// (bundle) that it exports. If this field is set, the operator generates no keys for the agency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalAgency>,
    /// Selects the changes that the agency votes for automatically. Defaults to `Manifest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    /// The default container image of the agency's nodes. It overrides the Consortium's image, and a Node can override
    /// it. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Stops all nodes of the agency and keeps their keys and data, as if each Node had `spec.suspend` set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspend: bool,
    /// Metadata and scheduling settings of the objects created for the agency and its nodes. They override the
    /// Consortium's template. A change causes a rolling restart. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<Template>,
    /// Further client keys that the agency's nodes accept, such as an old key during an overlap, or the keys of
    /// certificates that the agency issues itself. A change needs no restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_keys: Option<ClientKeys>,
    /// The hashes of keys that must never be used again, as in `status.access.keys`. The nodes refuse such a key, and if
    /// the operator has generated it, the operator replaces it. Removing an entry does not readmit its key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512), inner(length(equal = 64), regex(pattern = "^[0-9a-f]{64}$")))]
    pub revoked_keys: Vec<String>,
    /// The name of the last lock-out of an intruder, which the command `lock-out` sets to the time. A new value revokes
    /// and replaces all keys between the agency's nodes and their clients, and those of the signers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub lock_out: Option<String>,
    /// The bearer tokens that the agency's nodes accept on JSON-RPC, besides those from `althing token create`. A change
    /// needs no restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tokens: Option<AgencyTokens>,
    /// The hardware security module in which new keys are generated: those of the agency's CA, governance account, nodes
    /// and bridge agents. Existing keys stay where they are. Not available with the cryptography `SM`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hsm: Option<Hsm>,
}

/// Selects the governance changes for which the operator casts the agency's vote. With `Manifest`, the default, it
/// votes for every change that the manifests declare. With `Manual`, a person must also approve each change by its id.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Approval {
    /// Vote for the changes that the agency's manifests declare.
    Manifest,
    /// Vote only for changes that a person has approved by id.
    Manual,
}

/// The public data of an agency that is managed outside this namespace.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[x_kube(cel, validation = Rule::new("has(self.certificate) || has(self.certificateSigningRequest)").message("certificate or certificateSigningRequest must be given"))]
#[serde(rename_all = "camelCase")]
pub struct ExternalAgency {
    /// The agency certificate in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub certificate: Option<String>,
    /// The agency's certificate signing request in PEM, until it has a certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub certificate_signing_request: Option<String>,
    /// The account with which the agency votes on the chain, as `0x` and 40 hex digits. Once accepted, it changes only to
    /// an account in `spec.confirmedKeys` of the Consortium.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 42), regex(pattern = "^0x[0-9a-fA-F]{40}$"))]
    pub governance_account: Option<String>,
    /// The governance account's signature over the agency's CA key, which proves that the account is the
    /// agency's. Required with `attestation`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096))]
    pub governance_proof: Option<String>,
    /// Digests of the certificates that all of the agency's nodes trust and present. A rollover of the chain (root)
    /// certificate uses them to decide when it can proceed.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// The signature with which the agency vouches for the data in `external`. Required with `certificate`; a signing
    /// request is confirmed by its fingerprint instead.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
    /// The genesis documents that the agency computed for the groups it shares with this namespace, each with its own signature.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub genesis: Vec<SignedGenesis>,
    /// The agency's signed requests for node roles or a seat on the governance committee, in groups where it cannot
    /// vote itself. A committee member votes for a request only if its own Group manifest declares the same change.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub requests: Vec<SignedRequests>,
}

/// Digests of the root CA certificates that all running nodes of an agency trust, and of the agency certificate that
/// they present.
///
/// It is serialised as an opaque string (module `opaque`), whose format includes the names and order of these fields.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(remote = "Self", rename_all = "camelCase")]
pub struct AgencyTrust {
    /// SHA-256 over the set of root CA certificates that the agency's nodes trust, `0x` and 64 hex digits.
    pub certificates: String,
    /// SHA-256 of the agency certificate (DER) that issued the nodes' certificates, `0x` and 64 hex digits.
    pub issuer: String,
    /// The opaque string from which this value was read, if it could not be decoded. The other fields are then empty.
    #[serde(skip)]
    pub undecoded: Option<String>,
}

/// An agency's requests to one group: roles for its nodes, or a committee seat for itself.
///
/// It is serialised as an opaque string (module `opaque`), whose format includes the names and order of these fields.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(remote = "Self", rename_all = "camelCase")]
pub struct SignedRequests {
    /// The name of the Group.
    pub group: String,
    /// The requested roles of the agency's nodes, in the format of `spec.agreed.members`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<AgreedMember>,
    /// The seat that the agency requests on the group's governance committee.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat: Option<RequestedSeat>,
    /// The agency's signature over these requests.
    pub attestation: Attestation,
}

/// The committee seat that an agency requests.
#[derive(Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct RequestedSeat {
    /// Voting weight of the requested committee seat.
    pub weight: i32,
    /// The number of this change: the count of changes that the chain has applied to this seat, plus one. The first
    /// change has the number 1.
    pub change: i64,
}

/// The genesis of one group as an agency computed it.
///
/// It is serialised as an opaque string (module `opaque`), whose format includes the names and order of these fields.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(remote = "Self", rename_all = "camelCase")]
pub struct SignedGenesis {
    /// The name of the Group.
    pub group: String,
    /// The hash of the canonical genesis document, as `0x` and 64 hex digits.
    pub hash: String,
    /// The canonical genesis document, used to report which field differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub document: Option<String>,
    /// A block that the agency's nodes have, in the JSON format of the file `group.N.checkpoint`. A new member derives
    /// its first trusted checkpoint from such blocks, and accepts only a ledger that contains that checkpoint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
    /// The agency's signature over the group's name, the hash and the checkpoint.
    pub attestation: Attestation,
}

impl SignedGenesis {
    /// The maximum size of `document`. An export omits a longer one, which is safe because agencies compare the hash.
    pub const DOCUMENT_BYTES_MAX: usize = 65_536;
}

/// The observed state of an agency.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct AgencyStatus {
    /// The `metadata.generation` from which the operator computed this status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The conditions of the agency. Their types are Ready, Reconciling, Stalled, CertificatesValid, InSync and
    /// Suspended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// For an agency that is managed elsewhere, the highest accepted sequence number of the signed data about each of
    /// its Nodes. An entry is kept after its Node is deleted, so that older data cannot be replayed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 256))]
    pub node_sequences: BTreeMap<String, i64>,
    /// For an agency that is managed elsewhere, the names of the groups in which one of its nodes takes part.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub groups: Vec<String>,
    /// With `spec.hsm`, where each key is, by its name: a PKCS#11 URI, or `file` for a key in a Secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 256))]
    pub keys: BTreeMap<String, String>,
    /// The number of the CA key that `certificate` certifies, for an agency that is managed in this namespace. It is
    /// omitted for the first key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_key: Option<i64>,
    /// The number of the CA key that is to replace the present one, while it waits for its certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_ca_key: Option<i64>,
    /// The value of `spec.caKey` or `spec.governanceKey` that generates a new key: the lowest later number under which no key is stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unused_ca_key: Option<i64>,
    /// The certificate signing request for the agency's newest CA key, in PEM. If another organisation holds the
    /// consortium's root key, send the request to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16384))]
    pub certificate_signing_request: Option<String>,
    /// SHA-256 of the certificate signing request (DER), 64 hex digits. The holder of the consortium's root key
    /// approves the request by listing this value in `spec.registrar.admit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub csr_fingerprint: Option<String>,
    /// The agency certificate in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16384))]
    pub certificate: Option<String>,
    /// The PEM certificate of the agency's CA for clients. Clients verify the agency's nodes against it, and it issues the
    /// certificates of applications and administrators. Set only for an agency that is managed in this namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16384))]
    pub client_authority: Option<String>,
    /// The keys that the agency uses with its clients, and the keys and tokens that it has revoked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<AccessRecord>,
    /// The digest of the access policy that the agency's nodes should enforce. Each node reports the digest of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 66))]
    pub access_digest: Option<String>,
    /// The account with which the agency votes on the chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 42))]
    pub governance_account: Option<String>,
    /// The number of the key of `governanceAccount`, for an agency that is managed in this namespace. It is omitted for the
    /// first key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_key: Option<i64>,
    /// The accounts of the agency's replaced governance keys, from the oldest to the newest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(length(max = 42)))]
    pub former_accounts: Vec<String>,
    /// For an agency that is managed elsewhere, signing requests and certificates in PEM that claim a new governance key for it.
    /// They may be forged, and count only when a person has confirmed one by its phrase.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4), inner(length(max = 16384)))]
    pub announced_keys: Vec<String>,
    /// The governance account's signature over the agency's CA key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096))]
    pub governance_proof: Option<String>,
    /// The SHA-256 hash of the public key in `certificate`, 64 hex digits. Nodes and revocation lists identify the
    /// agency's certificates by it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub key_hash: Option<String>,
    /// The expiry time of the agency certificate or of the agency's CA for clients (`clientAuthority`),
    /// whichever is earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<Time>,
    /// For an agency that is managed in this namespace: digests of the certificates that all of its running nodes trust
    /// and present.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// The agency's signature over its public data. For an agency that is managed elsewhere, the latest signature that
    /// the operator has accepted.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
    /// The sequence number of the agency's newest bundle, the signed certificates and addresses that nodes gossip to
    /// each other. For an agency that is managed in this namespace, this is the newest bundle signed here; for any
    /// other, the newest received from peers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bundle: Option<i64>,
    /// For an agency that is managed elsewhere, its offers to open a private group with an agency of this namespace.
    /// `althing approvals` shows them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub offers: Vec<super::ReceivedOffer>,
    /// Whether the newest public data of an agency that is managed elsewhere came from its manifest or by gossip. For
    /// an agency of this namespace, it is `Peers` if a certificate newer than `spec.certificate` arrived by gossip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<PublicDataSource>,
    /// An external agency's signed requests for node roles or a committee seat, as received by gossip. While `source`
    /// is `Peers`, they replace `spec.external.requests`.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub requests: Vec<SignedRequests>,
}
