// Transfers an asset between named accounts, which are rows of a table. docs/add-ons/fisco-console.md runs it.
pragma solidity >=0.4.24 <0.6.0;

import "./Table.sol";

// A table belongs to the group. An account that may write to it can change balances without this contract.
contract TableAsset {
    TableFactory constant tables = TableFactory(0x1001);

    address public issuer;
    string public table;

    event Opened(string account, address indexed owner);
    event Issued(string account, uint256 amount);
    event Transferred(string from, string to, uint256 amount);

    constructor(string memory name) public {
        issuer = msg.sender;
        table = name;
        require(tables.createTable(name, "account", "owner,balance") == 0, "the table exists or may not be created");
    }

    // The sender becomes the account's owner.
    function open(string memory account) public {
        Table accounts = tables.openTable(table);
        require(accounts.select(account, accounts.newCondition()).size() == 0, "the account exists");
        Entry row = accounts.newEntry();
        row.set("owner", msg.sender);
        row.set("balance", uint256(0));
        require(accounts.insert(account, row) == 1, "the sender may not write to the table");
        emit Opened(account, msg.sender);
    }

    function issue(string memory account, uint256 amount) public {
        require(msg.sender == issuer, "only the issuer may issue");
        credit(account, amount);
        emit Issued(account, amount);
    }

    function transfer(string memory from, string memory to, uint256 amount) public returns (uint256 left) {
        Entry row = find(from);
        require(row.getAddress("owner") == msg.sender, "only the owner may transfer");
        uint256 balance = row.getUInt("balance");
        require(balance >= amount, "the balance is too low");
        store(from, balance - amount);
        credit(to, amount);
        emit Transferred(from, to, amount);
        return balanceOf(from);
    }

    function balanceOf(string memory account) public view returns (uint256) {
        return find(account).getUInt("balance");
    }

    function find(string memory account) private view returns (Entry) {
        Table accounts = tables.openTable(table);
        Entries rows = accounts.select(account, accounts.newCondition());
        require(rows.size() == 1, "no such account");
        return rows.get(0);
    }

    function credit(string memory account, uint256 amount) private {
        uint256 balance = balanceOf(account) + amount;
        require(balance >= amount, "the balance would overflow");
        store(account, balance);
    }

    function store(string memory account, uint256 balance) private {
        Table accounts = tables.openTable(table);
        Entry change = accounts.newEntry();
        change.set("balance", balance);
        // A refused write returns a code and does not revert.
        require(accounts.update(account, change, accounts.newCondition()) == 1, "the sender may not write to the table");
    }
}
