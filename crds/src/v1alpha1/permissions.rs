//! The types for a Group's read, send and deploy permissions, as they appear in its genesis, its votes and its status.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The pattern of an entry in any permission list. The operator checks which forms are valid for a given permission.
const ENTRY: &str = "^(everybody|(account|administrator|factory)/0x[0-9a-fA-F]{40}|(agency|certificate/[-._@a-zA-Z0-9]{1,64})/[-._@a-zA-Z0-9]{1,64})$";

/// The initial permissions of a group. All three are required: `[everybody]` grants one to everyone, and an empty list
/// grants it to nobody.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisPermissions {
    /// The clients that may query the group, each as `agency/NAME`, `certificate/AGENCY/NAME` or `everybody`. An agency's
    /// governance account (`0x…`) may replace its name. A node's administrators may always read.
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub read: Vec<String>,
    /// The accounts that may send transactions, each as `account/0x…`, `administrator/0x…`, `agency/NAME` or
    /// `everybody`. An administrator, or an agency's governance account, can allow further
    /// accounts in its own list on the chain. Committee members may always vote.
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub send: Vec<String>,
    /// The accounts that may deploy contracts, in the same format as `send`. An entry
    /// `factory/0x…` names a contract that may create contracts for any sender.
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub deploy: Vec<String>,
}

/// The actions that a group's access control can restrict: reading, sending transactions and deploying contracts.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum PermissionName {
    /// The permission to query a node about the group.
    Read,
    /// The permission to send transactions.
    Send,
    /// The permission to deploy contracts.
    Deploy,
}

/// The desired list of those who hold a group's read, send or deploy permission.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedPermission {
    /// The permission to change: `Read` (query the group), `Send` (send transactions) or `Deploy` (create contracts).
    pub permission: PermissionName,
    /// The complete list of those who get the permission, in the format of `spec.genesis.permissions`. It replaces the
    /// previous list. An `administrator/0x…` entry that stays on it keeps the further accounts that it has allowed on
    /// the chain.
    #[schemars(length(max = 128), inner(length(max = 141), regex(pattern = ENTRY)))]
    pub allow: Vec<String>,
    /// The number of this change: the count of changes that the chain has applied to this permission, plus one. The
    /// first change has the number 1.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
}

/// The current holders of a group's read, send or deploy permission, as read from the chain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct PermissionStatus {
    /// The name of the permission: `Read` (query the group), `Send` (send transactions) or `Deploy` (create contracts).
    pub permission: PermissionName,
    /// The holders of the permission. Administrators among them can allow further accounts on the chain, which are not
    /// listed here.
    #[schemars(length(max = 128), inner(length(max = 141)))]
    pub allow: Vec<String>,
    /// The number of the last change to this permission, or 0 if it is unchanged since the genesis.
    pub change: i64,
}
