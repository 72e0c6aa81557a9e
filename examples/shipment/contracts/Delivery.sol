// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {BillOfLading} from "./BillOfLading.sol";
import {Linked} from "./Linked.sol";

/// What a message to Payment says about a bill.
enum Step { Locked, Delivered, Returned }

/// Holds a bill in the group `trade`, and hands it over when Payment, in the group `deal`, has committed the money.
/// This contract alone decides whether a sale happens, because no single company can stop its group.
contract Delivery is Linked {
    struct Lock {
        uint256 sale;
        address seller;
        address buyer;
    }

    BillOfLading public immutable bills;
    mapping(uint256 bill => Lock) public locks;

    event Locked(uint256 indexed bill, address seller, address buyer);
    event Delivered(uint256 indexed bill, address seller, address buyer, bytes32 documentHash);
    event Returned(uint256 indexed bill, address seller);

    constructor(BillOfLading bills_) {
        bills = bills_;
    }

    /// Locks the caller's bill, and asks Payment to commit the money of the sale with this number.
    function lock(uint256 sale, uint256 bill, address buyer) external {
        require(bills.ownerOf(bill) == msg.sender, "only the holder may sell a bill");
        locks[bill] = Lock(sale, msg.sender, buyer);
        emit Locked(bill, msg.sender, buyer);
        bills.transferFrom(msg.sender, address(this), bill);
        _send(abi.encode(Step.Locked, sale, bill, msg.sender, buyer));
    }

    /// Takes a bill back, for example because `deal` does not answer. A late answer then leads to a refund.
    function unlock(uint256 bill) external {
        require(msg.sender == locks[bill].seller, "you have not locked this bill");
        _release(bill, false);
    }

    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (uint256 sale, uint256 bill, address seller, address buyer, bool isCommitted) =
            abi.decode(payload, (uint256, uint256, address, address, bool));
        bool isLocked = locks[bill].sale == sale && locks[bill].seller == seller && locks[bill].buyer == buyer;
        if (isLocked) _release(bill, isCommitted);
        if (isCommitted) _send(abi.encode(isLocked ? Step.Delivered : Step.Returned, sale, bill, seller, buyer));
    }

    function _release(uint256 bill, bool isSold) private {
        Lock memory it = locks[bill];
        delete locks[bill];
        if (isSold) emit Delivered(bill, it.seller, it.buyer, bills.documentHash(bill));
        else emit Returned(bill, it.seller);
        bills.transferFrom(address(this), isSold ? it.buyer : it.seller, bill);
    }
}
