// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {Step} from "./Delivery.sol";
import {Linked} from "./Linked.sol";

/// Bank deposits in whole euros, and the sales that are paid with them, in the private group `deal`.
/// Its messages never contain the price.
contract Payment is ERC20("Bank deposit", "EUR"), Ownable(msg.sender), Linked {
    enum State { Unknown, Offered, Accepted, Committed, Paid, Cancelled }

    struct Sale {
        uint256 bill;
        address seller;
        address buyer;
        uint256 price;
        /// A random number. The other group sees hashes of some receipts, and could otherwise test guesses of the price.
        bytes32 salt;
    }

    uint256 public count;
    mapping(uint256 sale => Sale) public sales;
    mapping(uint256 sale => State) public states;

    event Offered(uint256 indexed sale, Sale terms);
    event Accepted(uint256 indexed sale, Sale terms);
    event Paid(uint256 indexed sale, Sale terms);
    event Cancelled(uint256 indexed sale, Sale terms);

    function decimals() public pure override returns (uint8) {
        return 0;
    }

    function credit(address customer, uint256 amount) external onlyOwner {
        _mint(customer, amount);
    }

    function offer(uint256 bill, address buyer, uint256 price, bytes32 salt) external {
        uint256 sale = ++count;
        sales[sale] = Sale(bill, msg.sender, buyer, price, salt);
        states[sale] = State.Offered;
        emit Offered(sale, sales[sale]);
    }

    /// Agrees to the price, which this contract holds until the sale is paid or cancelled.
    function accept(uint256 sale) external {
        Sale memory terms = sales[sale];
        require(msg.sender == terms.buyer && states[sale] == State.Offered, "there is no such offer to you");
        require(balanceOf(msg.sender) >= terms.price, "your balance is too low");
        states[sale] = State.Accepted;
        emit Accepted(sale, terms);
        _transfer(msg.sender, address(this), terms.price);
    }

    /// Either party may cancel a sale until its money is committed.
    function cancel(uint256 sale) external {
        Sale memory terms = sales[sale];
        require(msg.sender == terms.buyer || msg.sender == terms.seller, "this is not your sale");
        if (states[sale] == State.Accepted) _transfer(address(this), terms.buyer, terms.price);
        else require(states[sale] == State.Offered, "the sale can no longer be cancelled");
        states[sale] = State.Cancelled;
        emit Cancelled(sale, terms);
    }

    /// Commits the money for a locked bill, and later pays or refunds it, as Delivery has decided.
    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (Step step, uint256 sale, uint256 bill, address seller, address buyer) =
            abi.decode(payload, (Step, uint256, uint256, address, address));
        Sale memory terms = sales[sale];
        if (step == Step.Locked) {
            bool isAgreed = states[sale] == State.Accepted && terms.bill == bill && terms.seller == seller && terms.buyer == buyer;
            if (isAgreed) states[sale] = State.Committed;
            return _send(abi.encode(sale, bill, seller, buyer, isAgreed));
        }
        require(states[sale] == State.Committed, "the sale is not committed");
        states[sale] = step == Step.Delivered ? State.Paid : State.Cancelled;
        if (step == Step.Delivered) emit Paid(sale, terms);
        else emit Cancelled(sale, terms);
        _transfer(address(this), step == Step.Delivered ? terms.seller : terms.buyer, terms.price);
    }
}
