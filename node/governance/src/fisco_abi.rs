//! Addresses and interfaces of FISCO's contracts for governance, permissions and tables (FISCO BCOS 2.x). The node serves them, and the
//! console calls them without linking the EVM.

use alloy_primitives::{Address, address};
use alloy_sol_types::sol;

/// FISCO's system configuration.
pub const SYSTEM_CONFIG: Address = address!("0000000000000000000000000000000000001000");
/// FISCO's tables for contracts.
pub const TABLE_FACTORY: Address = address!("0000000000000000000000000000000000001001");
/// The same tables for clients, in JSON.
pub const CRUD: Address = address!("0000000000000000000000000000000000001002");
/// FISCO's contract name service.
pub const CNS: Address = address!("0000000000000000000000000000000000001004");
/// The same tables with one row for each key.
pub const KV_TABLE_FACTORY: Address = address!("0000000000000000000000000000000000001010");
/// FISCO's declarations of conflicts between calls.
pub const PARALLEL_CONFIG: Address = address!("0000000000000000000000000000000000001006");
/// FISCO's balances for benchmarks.
pub const DAG_TRANSFER: Address = address!("0000000000000000000000000000000000005002");
/// FISCO's list of sealers and observers.
pub const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
/// FISCO's write permissions.
pub const PERMISSION: Address = address!("0000000000000000000000000000000000001005");
/// FISCO's contract managers and frozen contracts.
pub const LIFE_CYCLE: Address = address!("0000000000000000000000000000000000001007");
/// FISCO's committee.
pub const CHAIN_GOVERNANCE: Address = address!("0000000000000000000000000000000000001008");

/// The table of accounts that may deploy contracts and create tables.
pub const DEPLOY_TABLE: &str = "_sys_tables_";
/// The table of accounts that may write to the name service.
pub const CNS_TABLE: &str = "_sys_cns_";

/// The weight of a seat that `grantCommitteeMember` creates.
pub const FIRST_WEIGHT: u32 = 1;

// docs/tables.md has the JSON, the codes and the exceptions. All addresses but those of `Cns` and of fields are handles.
sol! {
    /// At 0x1001 and 0x1010.
    interface TableFactory {
        function createTable(string table, string keyField, string valueFields) returns (int256);
        function openTable(string table) view returns (address);
    }

    /// A failed `select` returns a code of 32 bytes in place of its string. `options` is ignored.
    interface Crud {
        function insert(string table, string key, string entry, string options) returns (int256);
        function update(string table, string key, string entry, string condition, string options) returns (int256);
        function remove(string table, string key, string condition, string options) returns (int256);
        function select(string table, string key, string condition, string options) view returns (string);
        function desc(string table) view returns (string keyField, string valueFields);
    }

    interface Cns {
        function insert(string name, string version, string target, string abiJson) returns (int256);
        function selectByName(string name) view returns (string);
        function selectByNameAndVersion(string name, string version) view returns (string);
        function getContractAddress(string name, string version) view returns (address);
    }

    interface Table {
        function select(string key, address condition) view returns (address);
        function insert(string key, address entry) returns (int256);
        function update(string key, address entry, address condition) returns (int256);
        function remove(string key, address condition) returns (int256);
        function newEntry() view returns (address);
        function newCondition() view returns (address);
    }

    interface KvTable {
        function get(string key) view returns (bool found, address entry);
        function set(string key, address entry) returns (int256);
        function newEntry() view returns (address);
    }

    interface Entry {
        function getInt(string field) view returns (int256);
        function getUInt(string field) view returns (uint256);
        function getAddress(string field) view returns (address);
        function getBytes32(string field) view returns (bytes32);
        function getBytes64(string field) view returns (bytes32[2]);
        function getString(string field) view returns (string);
        function set(string field, int256 value);
        function set(string field, uint256 value);
        function set(string field, string value);
        function set(string field, address value);
    }

    interface Entries {
        function get(int256 index) view returns (address);
        function size() view returns (int256);
    }

    interface Condition {
        function EQ(string field, int256 value) view;
        function EQ(string field, string value) view;
        function EQ(string field, address value) view;
        function NE(string field, int256 value) view;
        function NE(string field, string value) view;
        function GT(string field, int256 value) view;
        function GE(string field, int256 value) view;
        function LT(string field, int256 value) view;
        function LE(string field, int256 value) view;
        function limit(int256 count) view;
        function limit(int256 offset, int256 count) view;
    }
}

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

// docs/parallel.md has the codes.
sol! {
    interface ParallelConfig {
        function registerParallelFunctionInternal(address target, string signature, uint256 criticalSize) returns (int256);
        function unregisterParallelFunctionInternal(address target, string signature) returns (int256);
    }

    interface DagTransfer {
        function userAdd(string user, uint256 balance) returns (int256);
        function userSave(string user, uint256 amount) returns (int256);
        function userDraw(string user, uint256 amount) returns (int256);
        function userTransfer(string from, string to, uint256 amount) returns (int256);
        function userBalance(string user) view returns (int256 code, uint256 balance);
    }
}
