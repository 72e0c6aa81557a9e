// The application of TableAsset.sol on a table with one row for each key.
pragma solidity >=0.4.24 <0.6.0;

import "./KVTable.sol";

// A table belongs to the group. An account that may write to it can change balances without this contract.
contract KVAsset {
    KVTableFactory constant tables = KVTableFactory(0x1010);

    address public issuer;
    string public table;

    event Opened(string account, address indexed owner);
    event Issued(string account, uint256 amount);
    event Transferred(string from, string to, uint256 amount);

    constructor(string memory name) public {
        issuer = msg.sender;
        table = name;
        require(tables.createTable(name, "account", "owner,balance") == 0, "the table exists");
    }

    // The sender becomes the account's owner.
    function open(string memory account) public {
        KVTable accounts = tables.openTable(table);
        (bool found, ) = accounts.get(account);
        require(!found, "the account exists");
        Entry row = accounts.newEntry();
        row.set("owner", msg.sender);
        row.set("balance", uint256(0));
        accounts.set(account, row);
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
        (bool found, Entry row) = tables.openTable(table).get(account);
        require(found, "no such account");
        return row;
    }

    function credit(string memory account, uint256 amount) private {
        uint256 balance = balanceOf(account) + amount;
        require(balance >= amount, "the balance would overflow");
        store(account, balance);
    }

    // `set` keeps the fields that the entry lacks.
    function store(string memory account, uint256 balance) private {
        KVTable accounts = tables.openTable(table);
        Entry change = accounts.newEntry();
        change.set("balance", balance);
        accounts.set(account, change);
    }
}
