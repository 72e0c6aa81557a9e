// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {ERC7786Recipient} from "@openzeppelin/contracts/crosschain/ERC7786Recipient.sol";
import {IERC7786GatewaySource} from "@openzeppelin/contracts/interfaces/draft-IERC7786.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

/// A contract that exchanges messages with one counterpart in another group.
abstract contract Linked is ERC7786Recipient {
    address internal constant GATEWAY = address(0x1102);

    address private immutable deployer = msg.sender;
    /// The counterpart's chain id and address, in the format of ERC-7930. Check it before you rely on the contract.
    bytes public counterpart;

    /// Names the counterpart. The deployer does this once, when both contracts have their addresses.
    function pair(uint256 chainId, address account) external {
        require(msg.sender == deployer && counterpart.length == 0, "only the deployer pairs, and only once");
        counterpart = InteroperableAddress.formatEvmV1(chainId, account);
    }

    function _send(bytes memory payload) internal {
        IERC7786GatewaySource(GATEWAY).sendMessage(counterpart, payload, new bytes[](0));
    }

    // Anybody in any linked group can send to this contract, so the sender matters as much as the gateway.
    function _isAuthorizedGateway(address gateway, bytes calldata sender) internal view override returns (bool) {
        return gateway == GATEWAY && keccak256(sender) == keccak256(counterpart);
    }
}
