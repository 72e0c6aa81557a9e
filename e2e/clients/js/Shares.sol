// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {ERC20} from "@openzeppelin/contracts-5/token/ERC20/ERC20.sol";
import {EIP712} from "@openzeppelin/contracts-5/utils/cryptography/EIP712.sol";
import {ERC20Votes} from "@openzeppelin/contracts-5/token/ERC20/extensions/ERC20Votes.sol";

// A token that records votes by block number, for the test that moves a chain over JSON-RPC.
// It uses OpenZeppelin 5, which refuses a transfer in an earlier block than the last record. Version 4 does not check that.
contract Shares is ERC20Votes {
    constructor(address owner) ERC20("Shares", "SHR") EIP712("Shares", "1") {
        _mint(owner, type(uint64).max);
    }

    // Stands in for `delegate`, because the test's holder has no coins to pay the source's fees.
    function delegateToSelf(address holder) external {
        _delegate(holder, holder);
    }
}
