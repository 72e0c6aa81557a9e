// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {BillOfLading} from "../contracts/BillOfLading.sol";
import {Delivery} from "../contracts/Delivery.sol";
import {Linked} from "../contracts/Linked.sol";
import {Payment} from "../contracts/Payment.sol";

/// The cheatcodes of Foundry that these tests use. In your own project, you can import them from forge-std.
interface Vm {
    function etch(address account, bytes calldata code) external;
    function expectRevert() external;
    function prank(address sender) external;
}

/// Stands in for the link. It keeps the last message, and delivers it on request.
contract Gateway {
    bytes public payload;

    function sendMessage(bytes calldata, bytes calldata payload_, bytes[] calldata) external returns (bytes32) {
        payload = payload_;
        return 0;
    }

    function relay(Linked to) external {
        to.receiveMessage(0, to.counterpart(), payload);
    }
}

/// The test contract is the carrier, the issuer of the money and the exporter. Each test begins with an accepted sale.
contract ShipmentTest {
    Vm constant vm = Vm(0x7109709ECfa91a80626fF3989D68f67F5b1DD12D);
    Gateway constant gateway = Gateway(address(0x1102));
    address constant IMPORTER = address(0xA);
    address constant STRANGER = address(0xB);

    BillOfLading bills = new BillOfLading();
    Delivery delivery = new Delivery(bills);
    Payment payment = new Payment();

    function setUp() public {
        vm.etch(address(gateway), type(Gateway).runtimeCode);
        delivery.pair(2, address(payment));
        payment.pair(1, address(delivery));
        bills.grantRole(bills.CARRIER_ROLE(), address(this));
        bills.setApprovalForAll(address(delivery), true);
        bills.issue(address(this), "Coffee", sha256("document"));
        payment.credit(IMPORTER, 100);
        payment.offer(1, IMPORTER, 70, "salt");
        vm.prank(IMPORTER);
        payment.accept(1);
    }

    function settleWith(address buyer) private {
        delivery.lock(1, 1, buyer);
        gateway.relay(payment);
        gateway.relay(delivery);
        if (payment.states(1) == Payment.State.Committed) gateway.relay(payment);
    }

    function test_BillAndMoneyChangeHandsForGood() public {
        settleWith(IMPORTER);
        assert(bills.ownerOf(1) == IMPORTER && payment.balanceOf(address(this)) == 70);
        vm.expectRevert();
        payment.cancel(1);
    }

    function test_CancelledSaleReturnsBillAndMoney() public {
        payment.cancel(1);
        settleWith(IMPORTER);
        assert(bills.ownerOf(1) == address(this) && payment.balanceOf(IMPORTER) == 100);
    }

    function test_BillForAnotherBuyerIsNotPaidFor() public {
        settleWith(STRANGER);
        assert(bills.ownerOf(1) == address(this) && payment.balanceOf(address(this)) == 0);
    }

    function test_SellerWhoTakesTheBillBackIsNotPaid() public {
        delivery.lock(1, 1, IMPORTER);
        gateway.relay(payment);
        vm.expectRevert();
        vm.prank(IMPORTER);
        payment.cancel(1);
        delivery.unlock(1);
        gateway.relay(delivery);
        gateway.relay(payment);
        assert(bills.ownerOf(1) == address(this) && payment.balanceOf(IMPORTER) == 100);
    }

    function test_OnlyCarriersIssue() public {
        vm.expectRevert();
        vm.prank(STRANGER);
        bills.issue(STRANGER, "Gold", 0);
    }

    function test_OnlyPaymentReleasesABill() public {
        delivery.lock(1, 1, IMPORTER);
        vm.expectRevert();
        vm.prank(address(gateway));
        delivery.receiveMessage(0, "another sender", abi.encode(1, 1, address(this), IMPORTER, true));
    }
}
