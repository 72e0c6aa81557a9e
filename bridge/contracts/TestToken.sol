// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

/// A token for tests. Anybody can mint it, and give it the habits of odd tokens.
contract TestToken {
    enum Habit {
        Plain,
        TakesFee,
        ReturnsFalse,
        ReturnsNothing
    }

    string public constant name = "Test token";
    string public constant symbol = "TEST";
    uint8 public constant decimals = 9;
    uint256 public totalSupply;
    mapping(address => uint256) public balanceOf;
    mapping(address => mapping(address => uint256)) public allowance;
    Habit private habit;

    event Transfer(address indexed from, address indexed to, uint256 amount);

    function adopt(Habit habit_) external {
        habit = habit_;
    }

    function mint(address to, uint256 amount) external {
        totalSupply += amount;
        balanceOf[to] += amount;
        emit Transfer(address(0), to, amount);
    }

    /// Makes a call `times` times in one transaction, from this contract's own funds.
    function repeat(address to, bytes calldata data, uint256 times) external {
        allowance[address(this)][to] = type(uint256).max;
        for (uint256 i = 0; i < times; i++) {
            (bool done, ) = to.call(data);
            require(done);
        }
    }

    function approve(address spender, uint256 amount) external returns (bool) {
        allowance[msg.sender][spender] = amount;
        return true;
    }

    function transfer(address to, uint256 amount) external returns (bool) {
        return move(msg.sender, to, amount);
    }

    function transferFrom(address from, address to, uint256 amount) external returns (bool) {
        allowance[from][msg.sender] -= amount;
        return move(from, to, amount);
    }

    function move(address from, address to, uint256 amount) private returns (bool) {
        if (habit == Habit.ReturnsFalse) return false;
        balanceOf[from] -= amount;
        balanceOf[to] += habit == Habit.TakesFee ? amount - amount / 100 : amount;
        emit Transfer(from, to, amount);
        if (habit == Habit.ReturnsNothing) {
            assembly {
                stop()
            }
        }
        return true;
    }
}

/// A stranger's contract that names itself as its security module, so that Hyperlane's mailbox delivers any message to it.
contract Stray {
    uint32 private nonce;

    function deliver(address mailbox, uint32 domain, uint256 times) external {
        for (uint256 i = 0; i < times; i++) {
            bytes memory message = abi.encodePacked(uint8(3), nonce++, uint32(0), bytes32(0), domain, uint256(uint160(address(this))));
            (bool done, ) = mailbox.call(abi.encodeWithSignature("process(bytes,bytes)", "", message));
            require(done);
        }
    }

    function interchainSecurityModule() external view returns (address) {
        return address(this);
    }

    function verify(bytes calldata, bytes calldata) external pure returns (bool) {
        return true;
    }

    function handle(uint32, bytes32, bytes calldata) external payable {}
}
