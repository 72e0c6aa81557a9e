//! Bridge: an ERC-20 token of a foreign chain, and a wrapped token on a group.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const NAME: &str = "^[a-z]([-a-z0-9]*[a-z0-9])?$";
const SECRET: &str = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$";
const ADDRESS: &str = "^0x[0-9a-fA-F]{40}$";
/// The pattern of a token amount. A number of 38 digits always fits into the 128 bits that the contracts use.
const AMOUNT: &str = "^[1-9][0-9]{0,37}$";

/// A CEL rule that makes the group, the token and the foreign chain immutable after deployment, because the contracts
/// have them built in. `contracts` itself may change, so that a mistyped address can be corrected.
const DEPLOYED_IS_IMMUTABLE: &str = "!has(self.contracts) || !has(oldSelf.contracts) || (self.group == oldSelf.group \
    && self.token == oldSelf.token && self.foreign.chainId == oldSelf.foreign.chainId)";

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
    validation = Rule::new("2 * self.threshold > size(self.signers)").message("spec.threshold: more than half of spec.signers"),
    validation = Rule::new(DEPLOYED_IS_IMMUTABLE)
        .message("spec.group, spec.token and the foreign chain are immutable while spec.contracts is set: the contracts were deployed for them"),
)]
#[serde(rename_all = "camelCase")]
pub struct BridgeSpec {
    /// The name of the Group in this namespace that has the wrapped token. No agency may be able to fork it or to decide
    /// its votes alone, which takes PBFT or Aura and at least four agencies.
    #[schemars(length(min = 1, max = 40), regex(pattern = NAME))]
    pub group: String,
    /// The other chain of the bridge, on which the original token is locked.
    pub foreign: ForeignChain,
    /// The original ERC-20 token on the foreign chain.
    pub token: BridgeToken,
    /// The agencies that sign for the bridge. Each runs one agent, which signs transfers, and has one of the owners' keys.
    /// A change of this or another setting takes effect when the owners have signed `althing bridge propose change`.
    #[schemars(length(min = 2, max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub signers: Vec<BridgeSigner>,
    /// The number of agents that must sign a transfer or a pause, and of owners that must sign a proposal. It must be at
    /// least 2, and more than half of the signers.
    #[schemars(range(min = 2, max = 32))]
    pub threshold: i32,
    /// Limits on transferred amounts, each in the token's smallest unit as a quoted decimal number.
    pub limits: BridgeLimits,
    /// The price of a withdrawal, which its sender pays in wrapped tokens on top of the amount. Defaults to 0.1%.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withdrawal_fee: Option<BridgeFee>,
    /// The number of deliveries a day for which each agent of this namespace pays gas. Further transfers are still signed,
    /// and anybody can deliver them. Defaults to 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000))]
    pub paid_deliveries_per_day: Option<i32>,
    /// The accounts on the group's chain that may receive wrapped tokens for a deposit on the foreign chain. If unset,
    /// every account may; an empty list allows none. The list does not restrict withdrawals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024), inner(length(equal = 42), regex(pattern = ADDRESS)))]
    pub allow_list: Option<Vec<String>>,
    /// Makes the agents of this namespace sign a pause, after which both chains refuse transfers. It takes effect when
    /// `threshold` signers have set it. Removing it resumes nothing: only the owners can do that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// The addresses of the deployed contracts, as printed by `althing bridge deploy`. No bridge agent runs
    /// until they are set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contracts: Option<BridgeContracts>,
    /// Allows the deletion of a deployed Bridge, and the removal of `contracts`. Either stops the agents of this
    /// namespace, after which nobody may be able to withdraw.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_delete: bool,
}

impl BridgeSpec {
    /// Returns the name of the Secret with the JSON-RPC endpoints through which an agency's bridge agent
    /// reaches the foreign chain.
    pub fn endpoints_secret(&self, agency: &str) -> &str {
        let signer = self.signers.iter().find(|it| it.agency == agency);
        let own = signer.and_then(|it| it.endpoints_secret_name.as_deref());
        own.unwrap_or(&self.foreign.endpoints_secret_name)
    }
}

/// The chain on which the original token is locked. To move tokens between two groups, use a link (`spec.agreed.links` of a
/// Group).
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ForeignChain {
    /// The chain id that every JSON-RPC endpoint of the foreign chain must report.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub chain_id: i64,
    /// The Secret whose key `urls` holds the addresses of JSON-RPC endpoints, one on each line. On Kubernetes it needs the label
    /// `althing.dev/secret-of` with the value `bridge.NAME`. `althing up` reads it from the manifests.
    #[schemars(length(min = 1, max = 253), regex(pattern = SECRET))]
    pub endpoints_secret_name: String,
    /// The rule by which a block of the foreign chain counts as final. Defaults to the tag `Finalized`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finality: Option<BridgeFinality>,
}

/// The rule by which a block of the bridge's foreign chain counts as final. If a reorganisation undoes a deposit after
/// that, all holders of the wrapped token bear the loss.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Copy, Debug, Default, PartialEq, Eq)]
#[x_kube(validation = Rule::new("has(self.tag) != has(self.depth)").message("exactly one of tag and depth must be given"))]
pub struct BridgeFinality {
    /// Treats all blocks up to the one with this JSON-RPC block tag as final.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tag: Option<FinalityTag>,
    /// Treats a block as final once this many blocks have followed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100_000))]
    pub depth: Option<i32>,
}

/// The JSON-RPC block tag, `Finalized` or `Safe`, up to which blocks count as final.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum FinalityTag {
    /// The newest block that the chain's consensus has made final.
    Finalized,
    /// The newest block that will not be reorganised as long as most validators are honest.
    Safe,
}

/// The original ERC-20 token, which the bridge locks on the foreign chain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeToken {
    /// The address of the token contract on the foreign chain, as a quoted string of `0x` and 40 hex digits.
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub address: String,
}

/// An agency that signs the bridge's transfers.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeSigner {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = NAME))]
    pub agency: String,
    /// The account of the agency's bridge agent, from `status.signers` of that agency's own Bridge. Required
    /// for an agency that is managed elsewhere. If set for an agency of this namespace, it must match the agent's key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub account: Option<String>,
    /// The agency's account among the owners of the contracts, who sign every change and resumption. A threshold of these
    /// keys can take all tokens, so keep the key offline or in an HSM. No agent runs until every signer has an owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub owner: Option<String>,
    /// The name of a Secret that overrides `foreign.endpointsSecretName` for this agency, if it is managed in this
    /// namespace. Use it so that the bridge agents do not all trust the same JSON-RPC provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = SECRET))]
    pub endpoints_secret_name: Option<String>,
}

/// Limits on the amounts that a bridge transfers, each in the token's smallest unit as a quoted decimal number.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeLimits {
    /// The smallest deposit or withdrawal, in the token's smallest unit. It keeps tiny transfers from using up the gas
    /// of the bridge agents.
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub minimum: String,
    /// The largest deposit or withdrawal, in the token's smallest unit. It defaults to `daily` and must not exceed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub maximum: Option<String>,
    /// The largest total amount that may be sent, and that may be delivered, per day in each direction, in the token's
    /// smallest unit. It bounds the loss from false signatures.
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub daily: String,
}

/// The price of a withdrawal. The owners' Safe on the group collects it.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeFee {
    /// The part that every withdrawal pays, in the token's smallest unit as a quoted decimal number. Choose about the price
    /// of the gas for a delivery. Defaults to none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 38), regex(pattern = AMOUNT))]
    pub flat: Option<String>,
    /// The part that grows with the amount, in hundredths of a percent. It cannot be 0, because a holder could then use up
    /// the daily limit at no cost. Defaults to 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub basis_points: Option<i32>,
}

/// The bridge's address on each chain, from which the addresses of all its contracts are derived.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeContracts {
    /// The bridge's address on the foreign chain, as a quoted string of `0x` and 40 hex digits.
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub foreign: String,
    /// The bridge's address on the group, as a quoted string of `0x` and 40 hex digits.
    #[schemars(length(equal = 42), regex(pattern = ADDRESS))]
    pub home: String,
    /// The initial owners of the bridge's contracts that this agency trusts. Bridge agents refuse contracts
    /// that were deployed with a lower threshold or with any other owner. It defaults to the owners in `signers` and to
    /// `threshold`, so set it before you replace an initial owner or raise the threshold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founding: Option<BridgeFounding>,
}

/// The initial owners of the contracts. They must be trusted, because a threshold of them could have installed a back
/// door to all tokens.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeFounding {
    /// The signature threshold with which the contracts were deployed.
    #[schemars(range(min = 2, max = 32))]
    pub threshold: i32,
    /// The owners' accounts with which the contracts were deployed.
    #[schemars(length(min = 2, max = 32), inner(length(equal = 42), regex(pattern = ADDRESS)))]
    pub accounts: Vec<String>,
}

/// The observed state of a bridge. Block heights, balances and transfers change too often to be listed here; `althing
/// bridge status` shows them.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct BridgeStatus {
    /// The `metadata.generation` from which the operator computed this status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The conditions of the bridge. Their types are Ready, Reconciling, Stalled and InSync. Disturbed is present while
    /// a bridge agent is working but reports a fault outside itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// The bridge's signing agencies whose accounts are known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub signers: Vec<BridgeSignerStatus>,
}

/// An agency that signs a bridge's transfers and, if it is managed in this namespace, the state of its bridge agent.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeSignerStatus {
    /// The name of the Agency in this namespace.
    #[schemars(length(max = 40))]
    pub agency: String,
    /// The account with which the agency's bridge agent signs transfers and pays for gas on both chains.
    #[schemars(length(max = 42))]
    pub account: String,
    /// The state of the agency's bridge agent, if it belongs to this namespace: `Done` while it works,
    /// otherwise a condition reason that names the problem.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub reason: Option<String>,
    /// A description of the problem of the bridge agent, and how to fix it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2048))]
    pub message: Option<String>,
}
