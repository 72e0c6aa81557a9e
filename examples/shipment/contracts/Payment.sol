// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {Linked} from "./Linked.sol";

/// Bank deposits in whole euros, and the sales that are paid with them, in the private group `deal`.
/// This contract alone decides whether a sale happens. Its messages never contain the price.
contract Payment is ERC20("Bank deposit", "EUR"), Ownable(msg.sender), Linked {
    enum State { Unknown, Offered, Accepted, Paid, Cancelled }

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

    /// Either party may cancel a sale until it is paid.
    function cancel(uint256 sale) external {
        Sale memory terms = sales[sale];
        require(msg.sender == terms.buyer || msg.sender == terms.seller, "this is not your sale");
        if (states[sale] == State.Accepted) _transfer(address(this), terms.buyer, terms.price);
        else require(states[sale] == State.Offered, "the sale is closed");
        states[sale] = State.Cancelled;
        emit Cancelled(sale, terms);
    }

    /// Pays for a locked bill if its sale is accepted. A mismatch must not revert, or the bill would stay locked.
    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (uint256 sale, uint256 bill, address seller, address buyer, uint256 deadline) =
            abi.decode(payload, (uint256, uint256, address, address, uint256));
        Sale memory terms = sales[sale];
        bool isAgreed = states[sale] == State.Accepted && terms.bill == bill && terms.seller == seller && terms.buyer == buyer;
        bool isPaid = isAgreed && block.timestamp <= deadline;
        if (isPaid) {
            states[sale] = State.Paid;
            emit Paid(sale, terms);
            _transfer(address(this), seller, terms.price);
        }
        _send(abi.encode(bill, deadline, isPaid));
    }
}
