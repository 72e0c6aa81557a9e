// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {Tally} from "../contracts/Tally.sol";

// Declared here, because forge-std comes by git and not from a registry.
interface Cheats {
    function startBroadcast() external;
}

contract Deploy {
    function run() external {
        Cheats(address(uint160(uint256(keccak256("hevm cheat code"))))).startBroadcast();
        new Tally().add(7);
    }
}
