// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.27;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Linked} from "./Linked.sol";

// Delivery against payment. Delivery holds the asset in one group, and Payment decides the deal in the other.
//
// Only Payment looks at a clock, and it decides each deal once. A slow relayer can therefore make a deal lapse, but cannot
// leave one party with both the asset and the money. Only an arbiter whom both parties have accepted could.

/// The part of a deal that the group of the payment learns. Its addresses are those of that group.
struct Terms {
    address payer;
    address payee;
    uint256 price;
    /// The last second since 1970 in which the payer can pay.
    uint256 deadline;
}

enum State {
    Unknown,
    Open,
    Settled,
    Lapsed
}

/// Holds the seller's asset until the other group has decided.
contract Delivery is Linked {
    using SafeERC20 for IERC20;

    struct Deal {
        State state;
        address seller;
        address buyer;
        address arbiter;
        uint256 amount;
        uint256 deadline;
        bool isArbiterAccepted;
    }

    /// How long after its deadline a deal's arbiter must wait for the other group.
    uint256 public constant ARBITRATION_DELAY = 30 days;

    /// An ordinary ERC-20 token, which takes no fee on transfers.
    IERC20 public immutable asset;
    mapping(bytes32 id => Deal) public deals;

    event Offered(bytes32 indexed id, address indexed seller, address indexed buyer, uint256 amount);
    event Decided(bytes32 indexed id, State state);

    constructor(IERC20 asset_) {
        asset = asset_;
    }

    /// Locks `amount` of the caller's asset for `buyer`, and sends the terms to the other group.
    ///
    /// `salt` makes the deal's id unique; choose it at random, so that the id does not reveal the seller. `arbiter` may be
    /// zero, and the asset then stays locked if the other group never answers.
    function offer(bytes32 salt, address buyer, uint256 amount, address arbiter, Terms calldata terms) external returns (bytes32 id) {
        id = keccak256(abi.encode(msg.sender, salt));
        require(deals[id].state == State.Unknown, "this salt has been used");
        require(buyer != address(0), "the buyer cannot be the zero address");
        deals[id] = Deal(State.Open, msg.sender, buyer, arbiter, amount, terms.deadline, false);
        emit Offered(id, msg.sender, buyer, amount);
        asset.safeTransferFrom(msg.sender, address(this), amount);
        _send(abi.encode(id, terms));
    }

    /// Agrees to the arbiter that the seller has named, who could be the seller under another address.
    function acceptArbiter(bytes32 id) external {
        require(msg.sender == deals[id].buyer, "only the buyer may accept the arbiter");
        deals[id].isArbiterAccepted = true;
    }

    /// Decides a deal about which the other group has stayed silent. The arbiter must find out whether it was paid.
    function arbitrate(bytes32 id, bool isPaid) external {
        require(msg.sender == deals[id].arbiter && deals[id].isArbiterAccepted, "only the accepted arbiter may decide");
        require(block.timestamp > deals[id].deadline + ARBITRATION_DELAY, "it is too early");
        _release(id, isPaid);
    }

    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (bytes32 id, bool isPaid) = abi.decode(payload, (bytes32, bool));
        _release(id, isPaid);
    }

    function _release(bytes32 id, bool isPaid) private {
        Deal storage deal = deals[id];
        require(deal.state == State.Open, "the deal is not open");
        deal.state = isPaid ? State.Settled : State.Lapsed;
        emit Decided(id, deal.state);
        asset.safeTransfer(isPaid ? deal.buyer : deal.seller, deal.amount);
    }
}

/// Takes the payer's money before the deadline, or lets the deal lapse after it.
contract Payment is Linked {
    using SafeERC20 for IERC20;

    IERC20 public immutable currency;
    mapping(bytes32 id => State) public states;
    mapping(bytes32 id => Terms) public terms;

    event Offered(bytes32 indexed id, address indexed payer, uint256 price, uint256 deadline);
    event Decided(bytes32 indexed id, State state);

    constructor(IERC20 currency_) {
        currency = currency_;
    }

    /// Pays for a deal. Check its buyer and amount in Delivery's `deals` first.
    function pay(bytes32 id) external {
        Terms storage deal = terms[id];
        require(msg.sender == deal.payer, "only the payer may pay");
        require(block.timestamp <= deal.deadline, "the deadline has passed");
        _decide(id, State.Settled);
        currency.safeTransferFrom(msg.sender, deal.payee, deal.price);
    }

    /// Returns an unpaid deal's asset to its seller. Anybody may call this after the deadline, and the payer at any time.
    function lapse(bytes32 id) external {
        require(block.timestamp > terms[id].deadline || msg.sender == terms[id].payer, "the deadline has not passed");
        _decide(id, State.Lapsed);
    }

    function _decide(bytes32 id, State state) private {
        require(states[id] == State.Open, "the deal is not open");
        states[id] = state;
        emit Decided(id, state);
        _send(abi.encode(id, state == State.Settled));
    }

    function _processMessage(address, bytes32, bytes calldata, bytes calldata payload) internal override {
        (bytes32 id, Terms memory offered) = abi.decode(payload, (bytes32, Terms));
        require(states[id] == State.Unknown, "the deal is known");
        states[id] = State.Open;
        terms[id] = offered;
        emit Offered(id, offered.payer, offered.price, offered.deadline);
    }
}
