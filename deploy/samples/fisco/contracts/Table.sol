// The interfaces of FISCO's tables, for Solidity 0.4.24 to 0.5. docs/spec/ledger.md 12 states their exact behaviour.
pragma solidity >=0.4.24 <0.6.0;

// Applications written for FISCO expect both kinds of tables in this file.
import "./KVTable.sol";

// At address(0x1001).
contract TableFactory {
    // 0 for a new table, -50001 if it exists, -50000 without permission. `valueFields` is a list such as "name,price".
    function createTable(string memory table, string memory keyField, string memory valueFields) public returns (int256);
    // The zero address if there is no such table.
    function openTable(string memory table) public view returns (Table);
}

// This contract and those below are handles: they end with the transaction, so do not keep one in storage.
contract Table {
    function newEntry() public view returns (Entry);
    function newCondition() public view returns (Condition);
    function select(string memory key, Condition condition) public view returns (Entries);

    // Each returns the number of rows, or -50000 without permission.
    function insert(string memory key, Entry entry) public returns (int256);
    function update(string memory key, Entry entry, Condition condition) public returns (int256);
    function remove(string memory key, Condition condition) public returns (int256);
}

// The fields of one row. Changing an entry does not change the table.
contract Entry {
    function getString(string memory field) public view returns (string memory);
    function getInt(string memory field) public view returns (int256);
    function getUInt(string memory field) public view returns (uint256);
    function getAddress(string memory field) public view returns (address);
    function getBytes32(string memory field) public view returns (bytes32);
    function getBytes64(string memory field) public view returns (bytes32[2] memory);

    function set(string memory field, string memory value) public;
    function set(string memory field, int256 value) public;
    function set(string memory field, uint256 value) public;
    function set(string memory field, address value) public;
}

// Rows in the order of their insertion.
contract Entries {
    function size() public view returns (int256);
    function get(int256 index) public view returns (Entry);
}

// One range for each field. A row must lie in all of them.
contract Condition {
    function EQ(string memory field, string memory value) public view;
    function EQ(string memory field, int256 value) public view;
    function EQ(string memory field, address value) public view;
    function NE(string memory field, string memory value) public view;
    function NE(string memory field, int256 value) public view;

    // These compare integers of 64 bits.
    function GT(string memory field, int256 value) public view;
    function GE(string memory field, int256 value) public view;
    function LT(string memory field, int256 value) public view;
    function LE(string memory field, int256 value) public view;

    function limit(int256 count) public view;
    function limit(int256 offset, int256 count) public view;
}
