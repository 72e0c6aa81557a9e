// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";

// Declared here, because forge-std comes by git and not from a registry.
interface Cheats {
    function startBroadcast() external;
}

contract Wheat is ERC20("Wheat", "WHT"), Ownable {
    function mint(address farmer, uint256 sacks) external onlyOwner {
        _mint(farmer, sacks);
    }
}

contract Harvest {
    address constant BUYER = address(0x5e11);

    function run() external {
        Cheats(address(uint160(uint256(keccak256("hevm cheat code"))))).startBroadcast();
        Wheat wheat = new Wheat();
        // Each first call writes new words. Each second one overwrites them, and forge gives it much less gas.
        wheat.mint(msg.sender, 100);
        wheat.mint(msg.sender, 200);
        wheat.transfer(BUYER, 10);
        wheat.transfer(BUYER, 20);
        wheat.transferOwnership(BUYER);
    }
}
