//! Addresses and interfaces of FISCO's contracts for governance and permissions (FISCO BCOS 2.x). The node serves them, and the console
//! calls them without linking the EVM.

use alloy_primitives::{Address, address};
use alloy_sol_types::sol;

/// FISCO's system configuration.
pub const SYSTEM_CONFIG: Address = address!("0000000000000000000000000000000000001000");
/// FISCO's list of sealers and observers.
pub const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
/// FISCO's write permissions.
pub const PERMISSION: Address = address!("0000000000000000000000000000000000001005");
/// FISCO's contract managers and frozen contracts.
pub const LIFE_CYCLE: Address = address!("0000000000000000000000000000000000001007");
/// FISCO's committee.
pub const CHAIN_GOVERNANCE: Address = address!("0000000000000000000000000000000000001008");

/// The table of accounts that may deploy contracts.
pub const DEPLOY_TABLE: &str = "_sys_tables_";
/// The table of accounts that may write to the name service.
pub const CNS_TABLE: &str = "_sys_cns_";

/// The weight of a seat that `grantCommitteeMember` creates.
pub const FIRST_WEIGHT: u32 = 1;

sol! {
    interface Configuration {
        function setValueByKey(string key, string value) returns (int256);
        function getValueByKey(string key) view returns (string, int256);
    }

    interface Consensus {
        function addSealer(string node) returns (int256);
        function addObserver(string node) returns (int256);
        function remove(string node) returns (int256);
    }

    interface Permission {
        function insert(string table, string account) returns (int256);
        function remove(string table, string account) returns (int256);
        function queryByName(string table) view returns (string);
        function grantWrite(address target, address account) returns (int256);
        function revokeWrite(address target, address account) returns (int256);
        function queryPermission(address target) view returns (string);
    }

    interface LifeCycle {
        function freeze(address target) returns (int256);
        function unfreeze(address target) returns (int256);
        function grantManager(address target, address account) returns (int256);
        function revokeManager(address target, address account) returns (int256);
        function getStatus(address target) view returns (int256 code, string status);
        function listManager(address target) view returns (int256 code, address[] managers);
    }

    interface Committee {
        function grantCommitteeMember(address user) returns (int256);
        function revokeCommitteeMember(address user) returns (int256);
        function updateCommitteeMemberWeight(address user, int256 weight) returns (int256);
        function updateThreshold(int256 threshold) returns (int256);
        function listCommitteeMembers() view returns (string);
        function queryCommitteeMemberWeight(address user) view returns (bool found, int256 weight);
        function queryThreshold() view returns (int256);
        function queryVotesOfMember(address user) view returns (string);
        function queryVotesOfThreshold() view returns (string);
    }

    /// Also at 0x1008.
    interface Accounts {
        function grantOperator(address user) returns (int256);
        function revokeOperator(address user) returns (int256);
        function listOperators() view returns (string);
        function freezeAccount(address account) returns (int256);
        function unfreezeAccount(address account) returns (int256);
        function getAccountStatus(address account) view returns (string);
    }
}
