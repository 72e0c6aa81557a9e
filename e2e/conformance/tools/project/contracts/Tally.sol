// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

contract Tally {
    uint256 public total;
    mapping(address => uint256) public shares;

    event Added(uint256 amount);

    function add(uint256 amount) external {
        total += amount;
        shares[msg.sender] += amount;
        emit Added(amount);
    }

    function transfer(address to, uint256 amount) external {
        shares[msg.sender] -= amount;
        shares[to] += amount;
    }
}
