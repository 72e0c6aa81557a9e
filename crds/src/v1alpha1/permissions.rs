//! The permissions of a Group.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The forms of all three permissions. The operator checks which of them a permission takes.
const ENTRY: &str = "^(everybody|(account|administrator|factory)/0x[0-9a-fA-F]{40}|(agency|certificate/[-._@a-zA-Z0-9]{1,64})/[-._@a-zA-Z0-9]{1,64})$";

/// The permissions from block 0 on. Everybody has one that is not given, and an empty list admits nobody.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisPermissions {
    /// The clients that nodes answer: `agency/NAME`, `certificate/AGENCY/NAME` or `everybody`. A node's administrators always may read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub read: Option<Vec<String>>,
    /// The accounts that may send transactions: `account/0x…`, `administrator/0x…`, `agency/NAME` or `everybody`. An administrator, or an
    /// agency's governance account, keeps a list of further accounts on the chain. Seats always may vote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub send: Option<Vec<String>>,
    /// The accounts that may create contracts, written as for `send`; and as `factory/0x…` the contracts that may do so for any sender.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub deploy: Option<Vec<String>>,
}

/// The permissions of a group.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum PermissionName {
    /// To ask a node about the group.
    Read,
    /// To send transactions.
    Send,
    /// To create contracts.
    Deploy,
}

/// The entries that a permission should have.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedPermission {
    /// One of the three that a group has.
    pub permission: PermissionName,
    /// All of its entries, written as in `genesis.permissions`. They replace the earlier ones; the lists of remaining administrators stay.
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub allow: Vec<String>,
    /// The sequence number of this change: one more than the chain's count of changes to the same permission.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
}

/// The entries that a permission has on the chain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct PermissionStatus {
    /// One of the three that a group has.
    pub permission: PermissionName,
    /// Its entries, without the accounts on the lists of administrators.
    #[schemars(length(max = 128), inner(length(max = 141)))]
    pub allow: Vec<String>,
    /// The number of its last change; 0 for the genesis.
    pub change: i64,
}
