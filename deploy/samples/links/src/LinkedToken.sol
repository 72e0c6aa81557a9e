// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {Linked} from "./Linked.sol";

/// A token that exists in two groups. It is burnt in the one that it leaves, and minted in the other.
///
/// The daily limit bounds what a dishonest quorum of the other group can mint here. A transfer beyond it fails, and relayers
/// try it again until a later day has room. Deploy both contracts with the same limit, or a large transfer could wait for ever.
contract LinkedToken is ERC20, Linked {
    uint256 public immutable dailyLimit;
    /// The amount that has arrived on each day since 1970, in UTC.
    mapping(uint256 day => uint256) public arrived;

    constructor(string memory symbol_, uint256 supply, uint256 dailyLimit_) ERC20(symbol_, symbol_) {
        dailyLimit = dailyLimit_;
        _mint(msg.sender, supply);
    }

    /// Moves the caller's tokens to the account `to` of the other group.
    function move(address to, uint256 amount) external {
        require(to != address(0), "tokens cannot move to the zero address");
        require(amount <= dailyLimit, "the amount exceeds the daily limit");
        _burn(msg.sender, amount);
        _send(abi.encode(to, amount));
    }

    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (address to, uint256 amount) = abi.decode(payload, (address, uint256));
        uint256 today = block.timestamp / 1 days;
        arrived[today] += amount;
        require(arrived[today] <= dailyLimit, "today's limit is reached");
        _mint(to, amount);
    }
}
