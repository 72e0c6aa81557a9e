// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

// The recipient gets a tenth less than the amount.
uint256 constant FEE = 1;
// The sender pays a hundredth more than the amount.
uint256 constant FEE_ON_TOP = 2;
uint256 constant NO_RETURN_VALUE = 4;
// As in ERC-777, the token calls the sender before it moves the amount, and the recipient afterwards.
uint256 constant CALLBACK = 8;
// The amount 2^256 - 1 means the sender's whole balance.
uint256 constant EVERYTHING = 16;
// A transfer moves nothing and returns false.
uint256 constant RETURNS_FALSE = 32;
// The token calls the recipient before it moves the amount.
uint256 constant EARLY_CALLBACK = 64;

/// The locked token. It can have any combination of the habits above, has a block list, and can rebase.
contract OddToken {
    mapping(address => uint256) public balanceOf;
    mapping(address => mapping(address => uint256)) public allowance;
    /// The sum of the amounts that each account has transferred.
    mapping(address => uint256) public sentBy;
    /// The sum that the token itself has removed from each account, by negative rebases and by fees on top of an amount.
    mapping(address => uint256) public takenFrom;
    uint256 public habits;
    /// The one account on the block list, or 0.
    address public blocked;

    function adopt(uint256 habits_, address blocked_) external {
        habits = habits_;
        blocked = blocked_;
    }

    function mint(address to, uint256 amount) external {
        balanceOf[to] += amount;
    }

    /// Changes the balance of `account` to `percent` of what it is.
    function rebase(address account, uint256 percent) external {
        uint256 before = balanceOf[account];
        balanceOf[account] = before * percent / 100;
        if (percent < 100) takenFrom[account] += before - balanceOf[account];
    }

    function approve(address spender, uint256 amount) external returns (bool) {
        allowance[msg.sender][spender] = amount;
        return true;
    }

    function transfer(address to, uint256 amount) external returns (bool) {
        return move(msg.sender, to, amount);
    }

    function transferFrom(address from, address to, uint256 amount) external returns (bool) {
        if (allowance[from][msg.sender] != type(uint256).max) allowance[from][msg.sender] -= amount;
        return move(from, to, amount);
    }

    function move(address from, address to, uint256 amount) private returns (bool) {
        require(from != blocked && to != blocked, "the account is on the block list");
        if (has(RETURNS_FALSE)) return false;
        if (has(CALLBACK)) notify(from);
        if (has(EARLY_CALLBACK)) notify(to);
        if (has(EVERYTHING) && amount == type(uint256).max) amount = balanceOf[from];
        uint256 onTop = has(FEE_ON_TOP) ? amount / 100 : 0;
        balanceOf[from] -= amount + onTop;
        balanceOf[to] += has(FEE) ? amount - amount / 10 : amount;
        sentBy[from] += amount;
        takenFrom[from] += onTop;
        if (has(CALLBACK)) notify(to);
        if (has(NO_RETURN_VALUE)) {
            assembly {
                stop()
            }
        }
        return true;
    }

    /// Calls `account`, and ignores a failure, because most accounts have no such function.
    function notify(address account) private returns (bool done) {
        (done,) = account.call(abi.encodeWithSignature("onTokenTransfer()"));
    }

    function has(uint256 habit) private view returns (bool) {
        return habits & habit != 0;
    }
}
