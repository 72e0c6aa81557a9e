//! Bridge: an ERC-20 token of a foreign chain, and a wrapped token on a group.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const NAME: &str = "^[a-z]([-a-z0-9]*[a-z0-9])?$";
const SECRET: &str = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$";
const ADDRESS: &str = "^0x[0-9a-fA-F]{40}$";
/// 38 digits always fit the 128 bits that the contracts have.
const AMOUNT: &str = "^[1-9][0-9]{0,37}$";

/// The contracts have these values built in. `contracts` itself may change, so that a mistyped address can be corrected.
const DEPLOYED_IS_IMMUTABLE: &str = "!has(self.contracts) || !has(oldSelf.contracts) || (self.group == oldSelf.group \
    && self.token == oldSelf.token && has(self.foreign.group) == has(oldSelf.foreign.group) \
    && (!has(self.foreign.group) || self.foreign.group == oldSelf.foreign.group) \
    && (!has(self.foreign.chainId) || !has(oldSelf.foreign.chainId) || self.foreign.chainId == oldSelf.foreign.chainId))";

/// A token bridge between a foreign chain and a group, with one agent for each agency that signs.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[kube(
    group = "althing.dev",
    version = "v1alpha1",
    kind = "Bridge",
    plural = "bridges",
    shortname = "lbridge",
    category = "althing",
    namespaced,
    status = "BridgeStatus",
    derive = "PartialEq",
    cel,
    doc = "A token bridge between a foreign chain and a group, with one agent for each agency that signs.",
    validation = Rule::new("self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("metadata.name: 1 to 40 of a-z, 0-9 and '-', beginning with a letter, ending with a letter or digit"),
    printcolumn(name = "Group", type_ = "string", json_path = ".spec.group", description = "The group that has the wrapped token"),
    printcolumn(name = "Threshold", type_ = "integer", json_path = ".spec.threshold", description = "The signatures that a transfer needs"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status", description = "Whether the agents of this namespace sign and deliver"),
    printcolumn(name = "In sync", type_ = "string", json_path = ".status.conditions[?(@.type==\"InSync\")].status", description = "Whether the contracts agree with the manifest"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason", description = "The reason of the Ready condition"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].message", description = "The message of the Ready condition", priority = "1"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp", description = "Time since creation")
)]
#[x_kube(
    validation = Rule::new("self.threshold <= size(self.signers)").message("spec.threshold: at most the number of spec.signers"),
    validation = Rule::new("!has(self.foreign.group) || self.foreign.group != self.group")
        .message("spec.foreign.group: another group than spec.group"),
    validation = Rule::new(DEPLOYED_IS_IMMUTABLE)
        .message("spec.group, spec.token and the foreign chain are immutable while spec.contracts is set: the contracts were deployed for them"),
)]
#[serde(rename_all = "camelCase")]
pub struct BridgeSpec {
    /// The name of the Group in this namespace that has the wrapped token.
    #[schemars(length(min = 1, max = 40), regex(pattern = NAME))]
    pub group: String,
    /// The chain on which the token is locked.
    pub foreign: ForeignChain,
    /// The ERC-20 token.
    pub token: BridgeToken,
    /// The agencies that sign transfers and together own the contracts. A change takes effect when `threshold` of the present ones
    /// declare the same.
    #[schemars(length(min = 2, max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub signers: Vec<BridgeSigner>,
    /// The signatures that a transfer or a change needs. At least 2, so that no agency decides alone.
    #[schemars(range(min = 2, max = 32))]
    pub threshold: i32,
    /// Limits of the amounts. Without them, any amount passes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<BridgeLimits>,
    /// The accounts on the group that may receive deposits. Without the field all may, and an empty list admits none. Withdrawals are
    /// always open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024), inner(length(equal = 42), regex(pattern = ADDRESS)))]
    pub allow_list: Option<Vec<String>>,
    /// Asks that both sides refuse new transfers. It takes effect when `threshold` signers declare it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// The addresses that `althing bridge deploy` prints. No agent runs without them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contracts: Option<BridgeContracts>,
    /// After a recovery or restore of the group, agents stop until their agencies have compared both sides. To declare that done, raise
    /// this to the number that the condition `Ready` names. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000))]
    pub reconciled: Option<i64>,
}

impl BridgeSpec {
    /// The Secret with the foreign endpoints of an agency's agent; none if the foreign chain is a group.
    pub fn endpoints_secret(&self, agency: &str) -> Option<&String> {
        let shared = self.foreign.endpoints_secret_name.as_ref()?;
        let signer = self.signers.iter().find(|it| it.agency == agency);
        Some(
            signer
                .and_then(|it| it.endpoints_secret_name.as_ref())
                .unwrap_or(shared),
        )
    }
}

/// The chain on which the token is locked: one behind endpoints, or another group.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("has(self.endpointsSecretName) != has(self.group)").message("exactly one of endpointsSecretName and group must be given"),
    validation = Rule::new("has(self.group) || has(self.chainId)").message("endpointsSecretName needs chainId, against which every endpoint is checked"),
)]
#[serde(rename_all = "camelCase")]
pub struct ForeignChain {
    /// The chain id that every endpoint must report. With `group`, it defaults to that group's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub chain_id: Option<i64>,
    /// The Secret whose key `urls` holds the addresses of JSON-RPC endpoints, one on each line. On Kubernetes it needs the label
    /// `althing.dev/endpoints-of`, whose value is the name of the Bridge. `althing up` reads it from the manifests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = SECRET))]
    pub endpoints_secret_name: Option<String>,
    /// The name of another Group in this namespace, in which every local signer has a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 40), regex(pattern = NAME))]
    pub group: Option<String>,
    /// When a block counts as final. Defaults to the tag `finalized`; a group's blocks are final at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finality: Option<BridgeFinality>,
}

/// When a block of the foreign chain counts as final. A deposit that is taken back later is a loss for all holders of the wrapped token.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Copy, Debug, Default, PartialEq, Eq)]
#[x_kube(validation = Rule::new("has(self.tag) != has(self.depth)").message("exactly one of tag and depth must be given"))]
pub struct BridgeFinality {
    /// Up to the block that the endpoints give for this tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tag: Option<FinalityTag>,
    /// Once this many blocks have followed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100_000))]
    pub depth: Option<i32>,
}

/// A block tag of Ethereum's JSON-RPC API.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum FinalityTag {
    /// The newest block that the chain's consensus has made final.
    Finalized,
    /// The newest block that stays while most validators are honest.
    Safe,
}

/// The ERC-20 token.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeToken {
    /// Its address on the foreign chain: `0x` and 40 hex digits, in quotation marks.
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub address: String,
}

/// An agency that signs.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeSigner {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = NAME))]
    pub agency: String,
    /// The account of its agent, from `status.signers` of that agency's own Bridge. Needed for an external agency; for a local one, it
    /// must be that of its key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub account: Option<String>,
    /// For a local agency: a Secret that replaces `foreign.endpointsSecretName`, so that the agents do not all believe one provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = SECRET))]
    pub endpoints_secret_name: Option<String>,
}

/// Limits of the amounts, in the token's smallest unit, as decimal digits in quotation marks.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeLimits {
    /// The smallest deposit or withdrawal, so that dust does not use up the agents' gas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub minimum: Option<String>,
    /// The largest deposit or withdrawal. At most `daily`, to which it defaults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub maximum: Option<String>,
    /// The most that may begin, and be delivered, in a day in each direction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub daily: Option<String>,
}

/// One address on each side, from which those of all contracts are derived.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeContracts {
    /// On the foreign chain: `0x` and 40 hex digits, in quotation marks.
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub foreign: String,
    /// On the group, likewise.
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub home: String,
    /// The first owners whom this agency trusts. Agents refuse contracts that began with a lower threshold or another account.
    /// Defaults to `signers` and `threshold`, so it is needed before a first signer is replaced or the threshold is raised.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founding: Option<BridgeFounding>,
}

/// The first owners of the contracts. A threshold of them could have kept a hidden way to all tokens.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeFounding {
    /// The threshold at the deployment.
    #[schemars(range(min = 2, max = 32))]
    pub threshold: i32,
    /// The signers' accounts at the deployment.
    #[schemars(length(min = 2, max = 32), inner(length(equal = 42), regex(pattern = ADDRESS)))]
    pub accounts: Vec<String>,
}

/// The observed state of a bridge. Heights, sums and transfers change too often for it: `althing bridge status` shows them.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeStatus {
    /// The generation this status was computed from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The condition types are Ready, Reconciling, Stalled, InSync; Disturbed while an agent works and reports a fault of others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// The signers whose accounts are known, and the local ones that were removed from the spec and not yet from the contracts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub signers: Vec<BridgeSignerStatus>,
}

/// One signer and, for a local agency, the state of its agent.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeSignerStatus {
    /// The name of the Agency in this namespace.
    #[schemars(length(max = 40))]
    pub agency: String,
    /// The account with which its agent signs, and pays for gas on both chains.
    #[schemars(length(max = 42))]
    pub account: String,
    /// For a local agency: `Done` while its agent works, else a reason as in conditions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub reason: Option<String>,
    /// The obstacle of its agent, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2048))]
    pub message: Option<String>,
}
