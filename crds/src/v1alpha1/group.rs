//! Group: one ledger, with its genesis, the changes to vote for, and its local settings.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::agency::SignedRequests;
use super::agreed::{Agreed, MemberRole};
use super::common::Attestation;
use super::extension::GenesisExtension;
use super::genesis_account::GenesisAccount;
use super::link::{GroupRelayer, RelayerStatus};
use super::node::ServiceType;
use super::permissions::{GenesisPermissions, PermissionStatus};
use super::tolerance::{AgencyPowers, AgencyTolerance};

/// The CEL rule that makes `spec.genesis` immutable once the operator has recorded it. Only its hash may be added, and
/// absent optional fields must stay absent. Edits are allowed while the status reports `GenesisRecordDiffers`, so that
/// the spec can be changed back to the recorded genesis. A test checks that the rule lists every field.
const GENESIS_IS_IMMUTABLE: &str = "!has(oldSelf.status) || !has(oldSelf.status.genesisHash) \
    || (has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.reason == 'GenesisRecordDiffers')) \
    || self.spec.genesis == oldSelf.spec.genesis || (!has(oldSelf.spec.genesis.hash) && has(self.spec.genesis.hash) \
    && self.spec.genesis.hash == oldSelf.status.genesisHash \
    && self.spec.genesis.timestamp == oldSelf.spec.genesis.timestamp && self.spec.genesis.sealers == oldSelf.spec.genesis.sealers \
    && self.spec.genesis.consensus == oldSelf.spec.genesis.consensus && self.spec.genesis.state == oldSelf.spec.genesis.state \
    && self.spec.genesis.gasLimit == oldSelf.spec.genesis.gasLimit && self.spec.genesis.blockBytes == oldSelf.spec.genesis.blockBytes \
    && self.spec.genesis.evmHash == oldSelf.spec.genesis.evmHash \
    && (has(self.spec.genesis.fiscoSemantics) && self.spec.genesis.fiscoSemantics) \
    == (has(oldSelf.spec.genesis.fiscoSemantics) && oldSelf.spec.genesis.fiscoSemantics) \
    && (has(self.spec.genesis.privacyContracts) && self.spec.genesis.privacyContracts) \
    == (has(oldSelf.spec.genesis.privacyContracts) && oldSelf.spec.genesis.privacyContracts) \
    && has(self.spec.genesis.extensions) == has(oldSelf.spec.genesis.extensions) \
    && (!has(self.spec.genesis.extensions) || self.spec.genesis.extensions == oldSelf.spec.genesis.extensions) \
    && has(self.spec.genesis.protocolVersion) == has(oldSelf.spec.genesis.protocolVersion) \
    && (!has(self.spec.genesis.protocolVersion) || self.spec.genesis.protocolVersion == oldSelf.spec.genesis.protocolVersion) \
    && has(self.spec.genesis.snapshotInterval) == has(oldSelf.spec.genesis.snapshotInterval) \
    && (!has(self.spec.genesis.snapshotInterval) || self.spec.genesis.snapshotInterval == oldSelf.spec.genesis.snapshotInterval) \
    && has(self.spec.genesis.evmChainId) == has(oldSelf.spec.genesis.evmChainId) \
    && (!has(self.spec.genesis.evmChainId) || self.spec.genesis.evmChainId == oldSelf.spec.genesis.evmChainId) \
    && has(self.spec.genesis.accounts) == has(oldSelf.spec.genesis.accounts) \
    && (!has(self.spec.genesis.accounts) || self.spec.genesis.accounts == oldSelf.spec.genesis.accounts) \
    && has(self.spec.genesis.snapshot) == has(oldSelf.spec.genesis.snapshot) \
    && (!has(self.spec.genesis.snapshot) || self.spec.genesis.snapshot == oldSelf.spec.genesis.snapshot) \
    && has(self.spec.genesis.committee) == has(oldSelf.spec.genesis.committee) \
    && (!has(self.spec.genesis.committee) || self.spec.genesis.committee == oldSelf.spec.genesis.committee) \
    && has(self.spec.genesis.permissions) == has(oldSelf.spec.genesis.permissions) \
    && (!has(self.spec.genesis.permissions) || self.spec.genesis.permissions == oldSelf.spec.genesis.permissions) \
    && has(self.spec.genesis.predeploys) == has(oldSelf.spec.genesis.predeploys) \
    && (!has(self.spec.genesis.predeploys) || self.spec.genesis.predeploys == oldSelf.spec.genesis.predeploys))";

/// One ledger, with its own genesis, members, consensus, state and storage.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "althing.dev",
    version = "v1alpha1",
    kind = "Group",
    plural = "ledgergroups",
    singular = "ledgergroup",
    shortname = "lgroup",
    category = "althing",
    namespaced,
    status = "GroupStatus",
    derive = "PartialEq",
    cel,
    doc = "One ledger, with its own genesis, members, consensus, state and storage.",
    validation = Rule::new("self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("metadata.name: 1 to 40 of a-z, 0-9 and '-', beginning with a letter, ending with a letter or digit"),
    validation = Rule::new(GENESIS_IS_IMMUTABLE).message("spec.genesis is immutable as a whole: it is recorded; only its own hash (status.genesisHash) may be added. To correct a group that never started, see docs/spec/manifests.md 3"),
    printcolumn(name = "Group ID", type_ = "integer", json_path = ".spec.groupId", description = "The group's number"),
    printcolumn(name = "Consensus", type_ = "string", json_path = ".spec.genesis.consensus.type", description = "The consensus protocol"),
    printcolumn(name = "Protocol", type_ = "integer", json_path = ".status.protocolVersion", description = "The protocol version in force on the chain"),
    printcolumn(name = "Faults tolerated", type_ = "integer", json_path = ".status.faultsTolerated", description = "The number of sealers that can fail without stopping the group"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status", description = "Whether the object is reconciled in this namespace"),
    printcolumn(name = "In sync", type_ = "string", json_path = ".status.conditions[?(@.type==\"InSync\")].status", description = "Whether the chain agrees with the manifests"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason", description = "The reason of the Ready condition"),
    printcolumn(name = "Genesis", type_ = "string", json_path = ".status.genesisHash", description = "The hash of the genesis document", priority = "1"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].message", description = "The message of the Ready condition", priority = "1"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp", description = "Time since creation")
)]
#[x_kube(
    validation = Rule::new("self.consortium == oldSelf.consortium").message("spec.consortium is immutable"),
    validation = Rule::new("self.groupId == oldSelf.groupId").message("spec.groupId is immutable: it is part of the genesis"),
    validation = Rule::new("!has(self.invitation) || has(self.genesis.hash)").message("spec.invitation requires spec.genesis.hash"),
)]
#[serde(rename_all = "camelCase")]
pub struct GroupSpec {
    /// The name of the Consortium in this namespace. Immutable.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub consortium: String,
    /// The group's number, 1 to 32767, unique in its consortium. Immutable.
    #[schemars(range(min = 1, max = 32767))]
    pub group_id: i32,
    /// The configuration of block 0. Once the operator has recorded it, it is immutable, except that `hash` may be added.
    pub genesis: GroupGenesis,
    /// The desired on-chain configuration: node roles, committee seats, system settings and permissions. The agencies
    /// of this namespace vote for each entry, which takes effect once the committee has passed it. Omitting an entry
    /// never casts or withdraws a vote, and removes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed: Option<Agreed>,
    /// The document that restarts a group after it has permanently lost its quorum, created by `althing recover` and
    /// signed by the governance committee. Nodes apply it if it names their latest block. Keep the newest one: a node
    /// that fetches the ledger needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 131_072))]
    pub recovery: Option<String>,
    /// What this namespace's agency confirmed with the members when it joined the running group. `althing accept` writes
    /// this field. It requires `genesis.hash`, and makes the manifests of the founders' Nodes and Agencies unnecessary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invitation: Option<GroupInvitation>,
    /// Settings that apply only to the nodes of this namespace. They need no vote and are not shared with other
    /// agencies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local: Option<GroupLocal>,
}

impl GroupSpec {
    /// Returns the role that the latest entry in `agreed` gives a Node.
    pub fn agreed_role(&self, node: &str) -> Option<MemberRole> {
        let members = self.agreed.iter().flat_map(Agreed::all_members);
        let entries = members.filter(|it| it.node == node);
        entries.max_by_key(|it| it.change).map(|it| it.role)
    }

    /// Returns a Node's role according to `agreed`, or else the genesis; `None` if neither names the Node.
    pub fn declared_role(&self, node: &str) -> Option<MemberRole> {
        let is_founder = self.genesis.sealers.iter().any(|it| it == node);
        self.agreed_role(node)
            .or_else(|| is_founder.then_some(MemberRole::Sealer))
    }

    /// Returns the settings of the group's client Service (`local.service`), if there are any.
    pub fn service(&self) -> Option<&GroupService> {
        self.local.as_ref()?.service.as_ref()
    }
}

/// The state of a running group at the time when an agency was invited to it.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GroupInvitation {
    /// The canonical genesis document that the members have recorded.
    #[schemars(length(min = 2, max = 524_288))]
    pub genesis: String,
    /// The first trusted block of this namespace's nodes, as the contents of a `group.N.checkpoint` file. It applies until
    /// they are in sync, and need not be removed afterwards.
    #[schemars(length(min = 2, max = 65536))]
    pub checkpoint: String,
    /// The names of the Agencies that had a node in the group. They count as its members until the chain's state is known.
    #[schemars(
        length(max = 256),
        inner(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))
    )]
    pub members: Vec<String>,
}

/// The configuration of a group's block 0.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct GroupGenesis {
    /// The time of block 0.
    #[serde(deserialize_with = "super::timestamp::required")]
    pub timestamp: Time,
    /// The initial sealers (validators), as names of Nodes in this namespace. At least one is required.
    #[schemars(
        length(min = 1, max = 256),
        inner(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub sealers: Vec<String>,
    /// The initial version of the EVM rules, gas prices and system contracts. Defaults to 1. The image of every member
    /// must support it. To raise it later, use the key `protocol_version` in `spec.agreed.systemConfig`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65_535))]
    pub protocol_version: Option<i32>,
    /// The consensus protocol and its parameters.
    #[serde(default)]
    pub consensus: GenesisConsensus,
    /// How the state root is computed: as a chained digest of changes (`Storage`) or from the Ethereum trie (`MPT`).
    #[serde(default)]
    pub state: StateType,
    /// The number of blocks between two state snapshots. New nodes join by downloading a snapshot. Every node reads its
    /// whole state to take one. Defaults to 10000. The key `snapshot_interval` of the system configuration changes it later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 1_000_000))]
    pub snapshot_interval: Option<i64>,
    /// The chain id Ethereum clients see. Defaults to `chainId · 32768 + groupId`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub evm_chain_id: Option<i64>,
    /// The highest gas limit that a transaction may have. Governance votes, and the transactions by which nodes attest
    /// that they are running, may need 10,000,000.
    #[serde(default = "gas_limit")]
    #[schemars(range(min = 10_000_000, max = 9_007_199_254_740_991_i64))]
    pub gas_limit: i64,
    /// The maximum size of a block in bytes. Defaults to 4 MiB.
    #[serde(default = "block_bytes")]
    #[schemars(range(min = 65_536, max = 7_340_032))]
    pub block_bytes: i64,
    /// The hash function of the EVM: `Keccak256`, which Ethereum contracts expect, or `SM3`, which requires `SM`
    /// cryptography.
    #[serde(default)]
    pub evm_hash: EvmHash,
    /// Makes contracts behave as on FISCO BCOS 2.x: `block.timestamp` counts milliseconds, `selfdestruct` ends a contract of
    /// any age, and a new contract starts with nonce 0. Block headers and the Ethereum JSON-RPC API still use seconds.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fisco_semantics: bool,
    /// Adds the system contracts for Paillier addition, group signatures and ring signatures. They are not audited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub privacy_contracts: bool,
    /// The extensions that are switched on from block 0: system contracts that the nodes' image adds. The image of every
    /// member must have them. Use `spec.agreed.extensions` for later changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub extensions: Vec<GenesisExtension>,
    /// The initial committee: the agencies that vote on changes to the group. Without a committee, any account may
    /// propose changes, as in FISCO BCOS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub committee: Option<GenesisCommittee>,
    /// The initial access control: which clients may read, and which accounts may send transactions and deploy
    /// contracts. Without this field, everyone may do all three. With it, `read`, `send` and `deploy` are all required.
    /// Requires a committee. Use `spec.agreed.permissions` for later changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permissions: Option<GenesisPermissions>,
    /// Accounts with a balance, and contracts with their storage, in block 0; at most 192 KiB of JSON in all. `althing import accounts`
    /// writes this list from a file of geth, Besu or Parity.
    // An atomic list: with a key, the API server would repeat every address and storage key in `managedFields`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096))]
    pub accounts: Vec<GenesisAccount>,
    /// The state of another chain or group, of any size, with which this group begins. `althing state convert` and `althing state
    /// export` print this field. The group serves no client until the snapshot is loaded. Not allowed with `accounts`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<GenesisSnapshot>,
    /// The standard contracts to install in block 0 at their usual addresses: Multicall3, the deterministic CREATE2
    /// deployer, or the ERC-1820 registry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub predeploys: Vec<Predeploy>,
    /// The expected hash of the canonical genesis document, `0x` and 64 hex digits; may be added later, once. The group does not start if
    /// it differs. Required when external agencies have sealers, to confirm that all computed the same document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 66), regex(pattern = "^0x[0-9a-f]{64}$"))]
    pub hash: Option<String>,
}

/// The state with which a group begins, and the block of the source chain from which it was taken.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisSnapshot {
    /// The hash of the snapshot, `0x` and 64 hex digits.
    #[schemars(length(equal = 66), regex(pattern = "^0x[0-9a-f]{64}$"))]
    pub hash: String,
    /// The number of the source chain's last block. The group continues its numbers: the genesis block has the next one.
    /// It must be the block that the snapshot records. Without this field, the group begins at block 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100_000_000_000_i64))]
    pub source_block: Option<i64>,
    /// The hash of that block, `0x` and 64 hex digits. It becomes the parent hash of the genesis block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 66), regex(pattern = "^0x[0-9a-f]{64}$"))]
    pub source_block_hash: Option<String>,
    /// Declares that the source is stopped for good at every agency, and has no transaction after `sourceBlock`. A group with
    /// the source's `evmChainId` loads the snapshot only with this declaration, which no node can check.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub source_stopped: bool,
}

const fn gas_limit() -> i64 {
    300_000_000
}

const fn block_bytes() -> i64 {
    4 * 1024 * 1024
}

/// The consensus protocol and its parameters.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[x_kube(
    cel,
    validation = Rule::new("self.type != 'Aura' || has(self.stepDuration)").message("Aura needs stepDuration, such as 2s: its blocks are made by the clock"),
    validation = Rule::new("self.type == 'Aura' || !has(self.stepDuration)").message("only Aura has a stepDuration: remove it, or set type: Aura"),
    validation = Rule::new("self.type != 'Aura' || !has(self.heartbeat)").message("Aura makes a block in every step: remove heartbeat")
)]
#[serde(rename_all = "camelCase")]
pub struct GenesisConsensus {
    /// The consensus protocol. `PBFT` tolerates failed or malicious sealers (validators) as long as they are fewer than
    /// a third. `Aura` has the same tolerance and produces blocks at a fixed interval. `Raft` tolerates the crash of
    /// any minority, but no malicious sealer.
    #[serde(default, rename = "type")]
    pub kind: ConsensusType,
    /// The maximum number of transactions in a block.
    #[serde(default = "max_transactions")]
    #[schemars(range(min = 1, max = 100_000))]
    pub max_transactions: i32,
    /// The timeout of the first consensus round for a block, such as `3s`; from 100 ms to 60 s.
    #[serde(default = "timeout")]
    #[schemars(length(min = 2, max = 16), transform = super::schemas::duration)]
    pub timeout: String,
    /// The idle time after which an empty block is produced, such as `10s`. If unset, blocks are produced only when
    /// there are transactions. Not allowed with Aura.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 16), transform = super::schemas::duration)]
    pub heartbeat: Option<String>,
    /// The time between two blocks with Aura, such as `2s`; from 100 ms to 10 s. Required with Aura, and not allowed
    /// otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 16), transform = super::schemas::duration)]
    pub step_duration: Option<String>,
}

const fn max_transactions() -> i32 {
    1000
}

fn timeout() -> String {
    "3s".to_owned()
}

impl Default for GenesisConsensus {
    fn default() -> Self {
        Self {
            kind: ConsensusType::default(),
            max_transactions: max_transactions(),
            timeout: timeout(),
            heartbeat: None,
            step_duration: None,
        }
    }
}

/// The consensus protocols.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConsensusType {
    /// Practical Byzantine fault tolerance: fewer than a third of the sealers may be faulty or malicious.
    #[default]
    PBFT,
    /// Crash fault tolerance: any minority of the sealers may fail, but none may be malicious.
    Raft,
    /// Authority round: the sealers take turns to produce one block in each fixed time slot (step). Quorum and finality
    /// are the same as in PBFT.
    Aura,
}

/// How the state root is computed: as a chained digest of changes (`Storage`) or from the Ethereum trie (`MPT`).
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StateType {
    /// The state root is a hash chain over the state changes of each block.
    #[default]
    Storage,
    /// The state root is that of Ethereum's Merkle Patricia trie, which enables `eth_getProof`.
    MPT,
}

/// The hash function that the EVM uses.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EvmHash {
    /// Keccak-256, as Ethereum's contracts expect.
    #[default]
    Keccak256,
    /// The Chinese standard hash function SM3. It requires a consortium with `SM` cryptography.
    SM3,
}

/// Contracts a genesis may put into block 0.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Predeploy {
    /// Multicall3 at 0xcA11bde05977b3631167028862bE2a173976CA11.
    Multicall3,
    /// The deterministic CREATE2 deployer at 0x4e59b44847b379578588920cA78FbF26c0B4956C.
    Create2,
    /// The registry of ERC-1820 at 0x1820a4B7618BdE71Dce8cdc73aAB6C95905faD24.
    Erc1820,
}

/// A group's initial governance committee: the agencies that vote on changes, and the threshold at which a vote passes.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisCommittee {
    /// The agencies on the committee, each with its voting weight.
    #[schemars(length(min = 1, max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub seats: Vec<GenesisSeat>,
    /// A change passes when its votes exceed this percentage of the total weight; at least 50.
    #[serde(default = "threshold")]
    #[schemars(range(min = 50, max = 99))]
    pub threshold: i32,
}

const fn threshold() -> i32 {
    50
}

/// The committee seat of one agency.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisSeat {
    /// The name of the Agency in this namespace.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The voting weight of the seat.
    #[serde(default = "weight")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub weight: i32,
}

const fn weight() -> i32 {
    1
}

/// The settings of a group that apply only to this namespace and need no vote.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GroupLocal {
    /// Settings for the group's configuration file (`group.N.ini`) on every node of this namespace, as `section.key:
    /// value`, such as `tx_pool.limit: "150000"`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub settings: BTreeMap<String, String>,
    /// The end of a maintenance window. Until this time, the operator may restart nodes of this namespace even if the
    /// group then loses its quorum and produces no blocks during the restart.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "super::timestamp::optional"
    )]
    pub pause_until: Option<Time>,
    /// Lets a group that tolerates no fault pause while the operator restarts one of its sealers, without a maintenance
    /// window. All other sealers must be live. It has no effect on a group that tolerates a fault, and does not cover
    /// suspending or removing a node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pause_for_restarts: bool,
    /// Offers the group to its other founders, who see it in `althing approvals` until they accept it. `althing
    /// open-group` writes this field, which has no effect once the group has started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offer: bool,
    /// What single agencies may be able to do to the group without a warning from `doctor`, in the format of
    /// `status.tolerance.alone`. `doctor` warns again when an agency gains a power that is not listed for it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub accepted_powers: Vec<AgencyPowers>,
    /// The agencies that are meant to be only partly in the group, such as one that runs a node but may not read. `doctor`
    /// reports every other such agency.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 256),
        inner(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))
    )]
    pub partial_members: Vec<String>,
    /// Declares that the group needs no archive node, although it has had one. It resets `status.hadArchiveNode`, which
    /// ends the warning from `doctor`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_no_archive: bool,
    /// Allows the deletion of this manifest although the group has a genesis. Its nodes then keep running the group, and
    /// the operator no longer changes them. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_delete: bool,
    /// Creates the Service `GROUP-rpc`, which gives JSON-RPC clients and FISCO BCOS SDKs a single address for the nodes
    /// that serve the group. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<GroupService>,
    /// The relayers to run for the group's links to other groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["chainId".to_string()]))]
    pub relayers: Vec<GroupRelayer>,
    /// A trusted block that every node's ledger must contain, given as the contents of a `group.N.checkpoint` file. It
    /// replaces the checkpoint of every node in this namespace, even a newer one. Remove the field once the nodes are
    /// in sync, so that the operator refreshes their checkpoints again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 65536))]
    pub checkpoint: Option<String>,
}

/// The settings of the Service that gives clients one address for a group's nodes. A client that may connect can also
/// reach the other groups of those nodes, subject to each group's permissions.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GroupService {
    /// The type of the Service. Defaults to `ClusterIP`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "ClusterIP"))]
    pub type_: Option<ServiceType>,
    /// Annotations of this Service only, such as the settings of a load balancer. They override those of
    /// `spec.template`. A change restarts no node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub annotations: BTreeMap<String, String>,
    /// Additional DNS names or IPv4 addresses of the Service, which are added to the nodes' certificates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 4),
        inner(
            length(min = 1, max = 253),
            regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
        )
    )]
    pub dns_names: Vec<String>,
    /// Other namespaces from which pods with the label `althing.dev/client: "true"` may connect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 63), regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
    )]
    pub client_namespaces: Vec<String>,
    /// Networks outside the cluster from which clients may connect, such as `192.0.2.0/24`. They are also the source
    /// ranges of a load balancer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(
            length(max = 43),
            regex(
                pattern = "^(((25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])\\.){3}(25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])/(3[0-2]|[12]?[0-9])|[0-9a-f]*:[0-9a-f:]+/[0-9]{1,3})$"
            )
        )
    )]
    pub client_networks: Vec<String>,
}

/// The observed state of a group.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct GroupStatus {
    /// The `metadata.generation` from which the operator computed this status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The conditions of the group. Their types are Ready, Reconciling, Stalled, QuorumAtRisk, InSync and Suspended.
    /// VotedOut is present while `votedOut` is not empty, Forked during a fork, and WellKnownKey if the private key of
    /// a genesis account is publicly known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// The hash of the canonical genesis document, `0x` and 64 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 66))]
    pub genesis_hash: Option<String>,
    /// The nodeIDs (public keys) of the sealers, the validators that propose and vote on blocks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub sealers: Vec<String>,
    /// The nodeIDs (public keys) of the observers, which replicate the ledger without voting on blocks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub observers: Vec<String>,
    /// The Nodes managed in this namespace that the group has removed although `spec.agreed.members` does not give them
    /// the role Free (not a member).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub voted_out: Vec<String>,
    /// The agencies that voted for the removals in `votedOut`. An agency without a manifest here is listed by its account.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub voted_out_by: Vec<String>,
    /// Whether the group has ever had an archive node, which keeps all historical states. Setting
    /// `spec.local.allowNoArchive` resets it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_archive_node: bool,
    /// The accounts of the relayers in `spec.local.relayers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub relayers: Vec<RelayerStatus>,
    /// The number of recoveries from a lost quorum that the chain has recorded. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recoveries: Option<i32>,
    /// The number of sealers that can fail without stopping the group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults_tolerated: Option<i32>,
    /// The protocol version in force on the chain. Absent until a node of this namespace has reported the state of the
    /// chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocol_version: Option<i32>,
    /// Which agencies can alone stop the group, fork it, make its blocks, decide a vote or block one. Absent until a
    /// node of this namespace has reported the state of the chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerance: Option<AgencyTolerance>,
    /// The current permissions on the chain. Absent if the group never had any, in which case everyone may read, send
    /// transactions and deploy contracts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["permission".to_string()]))]
    pub permissions: Vec<PermissionStatus>,
    /// Proposed changes that have not taken effect yet. The changes of one proposal have the same `id`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub changes: Vec<ChangeStatus>,
    /// The signatures over the genesis hash by the agencies that are managed in this namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub attestations: Vec<GenesisAttestation>,
    /// The signed requests for node roles or a committee seat by this namespace's agencies that cannot vote themselves.
    /// Other namespaces import them into `spec.external.requests` of the Agency.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["agency".to_string()]))]
    pub requests: Vec<AgencyRequests>,
}

/// The signed requests for node roles or a committee seat that one agency of this namespace makes to a group.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgencyRequests {
    /// The name of the Agency in this namespace.
    #[schemars(length(max = 40))]
    pub agency: String,
    /// The requested roles and seat, signed by the agency.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    pub requests: SignedRequests,
}

/// The signature over a group's genesis hash by an agency that is managed in this namespace.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisAttestation {
    /// The name of the Agency in this namespace.
    #[schemars(length(max = 40))]
    pub agency: String,
    /// The checkpoint (a trusted block that the ledger must contain) that the agency offers to new members, in the JSON
    /// format of `group.N.checkpoint`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 49152))]
    pub checkpoint: Option<String>,
    /// The agency's signature over the genesis hash and the checkpoint.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    pub attestation: Attestation,
}

/// The progress of the vote on a proposed change to a group's on-chain configuration.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ChangeStatus {
    /// The id of the proposal to which the change belongs.
    #[schemars(length(max = 66))]
    pub id: String,
    /// The title of that proposal, if it has one that matches its changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 80))]
    pub title: Option<String>,
    /// The nodeID, seat, configuration key or permission to be changed.
    #[schemars(length(max = 160))]
    pub subject: String,
    /// The current value on the chain.
    #[schemars(length(max = 64))]
    pub from: String,
    /// The proposed value.
    #[schemars(length(max = 64))]
    pub to: String,
    /// The total weight of the votes in favour.
    pub votes: i64,
    /// The weight required for the change to pass.
    pub needed: i64,
    /// The current stage of the change.
    #[schemars(length(max = 32))]
    pub state: String,
    /// The reason why the change cannot proceed yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub blocked_by: Option<String>,
}
