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
        Tally tally = new Tally();
        tally.add(7);
        tally.transfer(address(0x5e11), 1);
        // Between two holders. It only overwrites words, so forge gives it little gas: any price above Ethereum's fails it.
        tally.transfer(address(0x5e11), 1);
    }
}
