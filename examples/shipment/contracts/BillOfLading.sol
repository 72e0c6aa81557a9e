// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {AccessControl} from "@openzeppelin/contracts/access/AccessControl.sol";
import {ERC721} from "@openzeppelin/contracts/token/ERC721/ERC721.sol";

/// Bills of lading, in the group `trade`. Whoever holds a bill may collect its goods.
contract BillOfLading is ERC721("Bill of lading", "BOL"), AccessControl {
    bytes32 public constant CARRIER_ROLE = keccak256("CARRIER_ROLE");

    uint256 public count;
    /// The SHA-256 of each bill's document. The document itself stays off the ledger.
    mapping(uint256 bill => bytes32) public documentHash;

    event Issued(uint256 indexed bill, address shipper, string goods, bytes32 documentHash);

    /// The deployer decides who is a carrier.
    constructor() {
        _grantRole(DEFAULT_ADMIN_ROLE, msg.sender);
    }

    function issue(address shipper, string calldata goods, bytes32 hash) external onlyRole(CARRIER_ROLE) {
        // Every company stores and shows this text.
        require(bytes(goods).length <= 200, "describe the goods in at most 200 bytes");
        uint256 bill = ++count;
        documentHash[bill] = hash;
        emit Issued(bill, shipper, goods, hash);
        _mint(shipper, bill);
    }

    function supportsInterface(bytes4 id) public view override(ERC721, AccessControl) returns (bool) {
        return super.supportsInterface(id);
    }
}
