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

    /// Makes a call twice in one transaction, from this contract's own funds.
    function twice(address to, bytes calldata data) external {
        allowance[address(this)][to] = type(uint256).max;
        for (uint256 i; i < 2; i++) {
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
