// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {BillOfLading} from "./BillOfLading.sol";
import {Linked} from "./Linked.sol";

/// Holds a bill in the group `trade` until Payment, in the group `deal`, answers whether it was paid for.
/// There is no timeout, because a late answer could then leave the seller with both the bill and the money.
contract Delivery is Linked {
    BillOfLading public immutable bills;

    event Locked(uint256 indexed bill, address seller, address buyer);
    event Delivered(uint256 indexed bill, address seller, address buyer, bytes32 documentHash);
    event Returned(uint256 indexed bill, address seller);

    constructor(BillOfLading bills_) {
        bills = bills_;
    }

    /// Locks the caller's bill, and asks Payment to settle the sale with this number.
    function lock(uint256 sale, uint256 bill, address buyer) external {
        require(bills.ownerOf(bill) == msg.sender, "only the holder may sell a bill");
        emit Locked(bill, msg.sender, buyer);
        bills.transferFrom(msg.sender, address(this), bill);
        _send(abi.encode(sale, bill, msg.sender, buyer));
    }

    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (uint256 bill, address seller, address buyer, bool isPaid) = abi.decode(payload, (uint256, address, address, bool));
        if (isPaid) emit Delivered(bill, seller, buyer, bills.documentHash(bill));
        else emit Returned(bill, seller);
        bills.transferFrom(address(this), isPaid ? buyer : seller, bill);
    }
}
