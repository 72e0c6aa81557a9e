// The application of TableAsset.sol in the contract's own storage, with FISCO's declaration of conflicts.
pragma solidity >=0.4.24 <0.6.0;

import "./ParallelContract.sol";

// There is no total supply, which every `issue` would have to write.
contract ParallelAsset is ParallelContract {
    address public issuer;
    mapping(string => address) owners;
    mapping(string => uint256) balances;

    event Opened(string account, address indexed owner);
    event Issued(string account, uint256 amount);
    event Transferred(string from, string to, uint256 amount);

    constructor() public {
        issuer = msg.sender;
    }

    function enableParallel() public {
        registerParallelFunction("open(string)", 1);
        registerParallelFunction("issue(string,uint256)", 1);
        registerParallelFunction("transfer(string,string,uint256)", 2);
    }

    function disableParallel() public {
        unregisterParallelFunction("open(string)");
        unregisterParallelFunction("issue(string,uint256)");
        unregisterParallelFunction("transfer(string,string,uint256)");
    }

    // The sender becomes the account's owner.
    function open(string memory account) public {
        require(owners[account] == address(0), "the account exists");
        owners[account] = msg.sender;
        emit Opened(account, msg.sender);
    }

    function issue(string memory account, uint256 amount) public {
        require(msg.sender == issuer, "only the issuer may issue");
        credit(account, amount);
        emit Issued(account, amount);
    }

    function transfer(string memory from, string memory to, uint256 amount) public returns (uint256 left) {
        require(owners[from] == msg.sender, "only the owner may transfer");
        require(balances[from] >= amount, "the balance is too low");
        balances[from] -= amount;
        credit(to, amount);
        emit Transferred(from, to, amount);
        return balances[from];
    }

    function balanceOf(string memory account) public view returns (uint256) {
        require(owners[account] != address(0), "no such account");
        return balances[account];
    }

    function credit(string memory account, uint256 amount) private {
        uint256 balance = balanceOf(account) + amount;
        require(balance >= amount, "the balance would overflow");
        balances[account] = balance;
    }
}
