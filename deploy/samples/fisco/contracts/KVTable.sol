// The interfaces of FISCO's tables with one row for each key, for Solidity 0.4.24 to 0.5. docs/spec/ledger.md 12 states their exact behaviour.
pragma solidity >=0.4.24 <0.6.0;

import "./Table.sol";

// At address(0x1010).
contract KVTableFactory {
    // 0 for a new table, -50001 if it exists. Reverts without permission.
    function createTable(string memory table, string memory keyField, string memory valueFields) public returns (int256);
    // Reverts if there is no such table.
    function openTable(string memory table) public view returns (KVTable);
}

// A handle: it ends with the transaction, so do not keep one in storage.
contract KVTable {
    function newEntry() public view returns (Entry);
    function get(string memory key) public view returns (bool found, Entry entry);
    // Inserts the row, or changes the fields that the entry has. Returns 1, and reverts without permission.
    function set(string memory key, Entry entry) public returns (int256);
}
