//! Addresses and interfaces of FISCO's contracts for governance, permissions and tables (FISCO BCOS 2.x). The node serves them, and the
//! console calls them without linking the EVM.

use alloy_primitives::{Address, address};
use alloy_sol_types::sol;

/// The address of FISCO's contract that reads and sets the system configuration.
pub const SYSTEM_CONFIG: Address = address!("0000000000000000000000000000000000001000");
/// The address of FISCO's contract through which other contracts create and open tables.
pub const TABLE_FACTORY: Address = address!("0000000000000000000000000000000000001001");
/// The address of FISCO's contract through which clients read and write table rows as JSON.
pub const CRUD: Address = address!("0000000000000000000000000000000000001002");
/// The address of FISCO's contract name service.
pub const CNS: Address = address!("0000000000000000000000000000000000001004");
/// The address of FISCO's contract that creates and opens key-value tables, which have one row for each key.
pub const KV_TABLE_FACTORY: Address = address!("0000000000000000000000000000000000001010");
/// The address of FISCO's contract for declaring which calls conflict in parallel execution.
pub const PARALLEL_CONFIG: Address = address!("0000000000000000000000000000000000001006");
/// The address of FISCO's benchmark contract, which transfers balances between named users.
pub const DAG_TRANSFER: Address = address!("0000000000000000000000000000000000005002");
/// The address of FISCO's contract that adds and removes sealers and observers.
pub const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
/// The address of FISCO's contract that manages write permissions on tables and contracts.
pub const PERMISSION: Address = address!("0000000000000000000000000000000000001005");
/// The address of FISCO's contract that freezes contracts and appoints their managers.
pub const LIFE_CYCLE: Address = address!("0000000000000000000000000000000000001007");
/// The address of FISCO's contract that manages the committee, operator accounts (permitted contract deployers) and
/// frozen accounts.
pub const CHAIN_GOVERNANCE: Address = address!("0000000000000000000000000000000000001008");

/// The name of the system table whose write permission lets an account deploy contracts and create tables.
pub const DEPLOY_TABLE: &str = "_sys_tables_";
/// The name of the system table whose write permission lets an account write to the contract name service.
pub const CNS_TABLE: &str = "_sys_cns_";
/// The maximum length of a table's name, in bytes.
pub const TABLE_NAME_BYTES: usize = 48;

/// Returns whether `name` consists of the characters that names of tables and fields may contain.
pub fn has_only_name_characters(name: &[u8]) -> bool {
    name.iter()
        .all(|byte| byte.is_ascii_alphanumeric() || b"$_@".contains(byte))
}

/// The voting weight of a committee seat that `grantCommitteeMember` creates.
pub const FIRST_WEIGHT: u32 = 1;

// spec/ledger.md 12 describes the JSON, the result codes and the exceptions. Every `address` here is a temporary handle,
// except in `Cns` and in the values of fields.
sol! {
    /// Creates and opens tables. It is served at 0x1001, and at 0x1010 for key-value tables.
    interface TableFactory {
        function createTable(string table, string keyField, string valueFields) returns (int256);
        function openTable(string table) view returns (address);
    }

    /// Reads and writes table rows, with entries and conditions given as JSON. A failed `select` returns a 32-byte
    /// error code instead of its string. `options` is ignored.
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

    /// Appoints operator accounts (permitted contract deployers) and freezes accounts. It shares the address 0x1008
    /// with `Committee`.
    interface Accounts {
        function grantOperator(address user) returns (int256);
        function revokeOperator(address user) returns (int256);
        function listOperators() view returns (string);
        function freezeAccount(address account) returns (int256);
        function unfreezeAccount(address account) returns (int256);
        function getAccountStatus(address account) view returns (string);
    }
}

// docs/spec/ledger.md has the codes, under "Parallel execution".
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
