// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {BillOfLading} from "./BillOfLading.sol";
import {Linked} from "./Linked.sol";

/// Holds a bill in the group `trade` until Payment, in the group `deal`, answers whether it was paid for.
/// A lock never ends by itself, because a late answer could then leave the seller with both the bill and the money.
contract Delivery is Linked {
    struct Lock {
        address seller;
        address buyer;
        /// Payment pays only until this time.
        uint256 deadline;
    }

    BillOfLading public immutable bills;
    /// A company that reads `deal` and is no party to its sales.
    address public immutable arbiter;
    mapping(uint256 bill => Lock) public locks;

    event Locked(uint256 indexed bill, address seller, address buyer);
    event Delivered(uint256 indexed bill, address seller, address buyer, bytes32 documentHash);
    event Returned(uint256 indexed bill, address seller);

    constructor(BillOfLading bills_, address arbiter_) {
        bills = bills_;
        arbiter = arbiter_;
    }

    /// Locks the caller's bill, and asks Payment to settle the sale with this number.
    function lock(uint256 sale, uint256 bill, address buyer) external {
        require(bills.ownerOf(bill) == msg.sender, "only the holder may sell a bill");
        locks[bill] = Lock(msg.sender, buyer, block.timestamp + 1 days);
        emit Locked(bill, msg.sender, buyer);
        bills.transferFrom(msg.sender, address(this), bill);
        _send(abi.encode(sale, bill, msg.sender, buyer, locks[bill].deadline));
    }

    /// Answers in the place of `deal`, which either party can stop. By this time, that group makes no new payment.
    function arbitrate(uint256 bill, bool isPaid) external {
        uint256 deadline = locks[bill].deadline;
        require(msg.sender == arbiter && deadline != 0, "only the arbiter decides, and only about a locked bill");
        require(block.timestamp > deadline + 1 days, "it is too early");
        _release(bill, isPaid);
    }

    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (uint256 bill, uint256 deadline, bool isPaid) = abi.decode(payload, (uint256, uint256, bool));
        // If the arbiter has answered, the bill is free, or locked again with a later deadline.
        if (locks[bill].deadline == deadline) _release(bill, isPaid);
    }

    function _release(uint256 bill, bool isPaid) private {
        Lock memory it = locks[bill];
        delete locks[bill];
        if (isPaid) emit Delivered(bill, it.seller, it.buyer, bills.documentHash(bill));
        else emit Returned(bill, it.seller);
        bills.transferFrom(address(this), isPaid ? it.buyer : it.seller, bill);
    }
}
