// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

contract Tally {
    uint256 public total;

    event Added(uint256 amount);

    function add(uint256 amount) external {
        total += amount;
        emit Added(amount);
    }
}
