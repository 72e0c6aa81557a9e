// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

interface Others {
    function verify(bytes calldata metadata, bytes calldata message) external view returns (bool);
    function validatorsAndThreshold(bytes calldata message) external view returns (address[] memory, uint8);
    function balanceOf(address account) external view returns (uint256);
    function totalAssets() external view returns (uint256);
}

/// Refuses transfers of one side of a bridge: as the mailbox's hook those that leave, and as the security module those that arrive.
/// It holds no tokens, and leaves the signatures to Hyperlane's module.
contract Hook {
    struct Limits {
        uint256 minimum;
        uint256 maximum;
        uint256 daily;
    }

    /// The part of `daily` that was in use at a time. It drains evenly, all of `daily` in a day.
    struct Flow {
        uint256 used;
        uint256 time;
    }

    struct Entry {
        bytes32 subject;
        uint8 kind;
        uint32 nonce;
        uint64 era;
        bytes32 r;
        bytes32 s;
        uint8 v;
    }

    /// Hyperlane's tools ask a contract for its kind. These are their pausable hook, and their module with signatures of a message's id.
    uint8 public constant hookType = 7;
    uint8 public constant moduleType = 5;

    address public immutable owner;
    address private immutable mailbox;
    address private immutable multisig;
    address private immutable router;
    /// The locked token, or 0 on the side of the twin.
    address private immutable token;
    uint256 private immutable chainId = block.chainid;

    Limits public limits;
    /// Signatures count only in their era. The agencies begin a new one after the group has lost blocks.
    uint64 public era;
    bool public paused;
    bool private restricted;
    address[] private allowed;
    /// The index in `allowed`, plus 1.
    mapping(address => uint256) private place;
    mapping(address => bool) private closed;

    Flow private leaving;
    Flow private arriving;
    /// The highest `maximum` so far.
    uint256 private largest;
    uint256 private locked;
    bytes32 private lastLeft;

    event Signed(address indexed signer, bytes32 indexed subject, uint8 kind, uint32 nonce, uint64 era, bytes32 r, bytes32 s, uint8 v);
    event EraBegan(uint64 era);
    event Configured(Limits limits, bool paused, bool restricted, address[] added, address[] removed);

    constructor(
        address owner_,
        address mailbox_,
        address multisig_,
        address router_,
        address token_,
        address[] memory closed_,
        Limits memory limits_,
        bool restricted_,
        address[] memory allowed_
    ) {
        (owner, mailbox, multisig, router, token) = (owner_, mailbox_, multisig_, router_, token_);
        for (uint256 i; i < closed_.length; i++) closed[closed_[i]] = true;
        set(limits_, false, restricted_, allowed_, new address[](0));
    }

    function configure(Limits calldata limits_, bool paused_, bool restricted_, address[] calldata add, address[] calldata remove) external {
        require(msg.sender == owner, "only the agencies' Safe configures the bridge");
        set(limits_, paused_, restricted_, add, remove);
    }

    function setEra(uint64 era_) external {
        require(msg.sender == owner && era_ > era, "only the agencies' Safe begins a later era");
        era = era_;
        emit EraBegan(era_);
    }

    /// Anybody may publish. Readers select by `signer`, and check each signature.
    function publish(Entry[] calldata entries) external {
        for (uint256 i; i < entries.length; i++) {
            Entry memory it = entries[i];
            emit Signed(msg.sender, it.subject, it.kind, it.nonce, it.era, it.r, it.s, it.v);
        }
    }

    /// Reverts with the reason for which this transfer would be refused now.
    function check(bytes32 recipient, uint256 amount) public view {
        address to = address(uint160(uint256(recipient)));
        requireOpen();
        require(to != address(0) && uint256(recipient) >> 160 == 0, "the recipient is address 0, or no address");
        require(!closed[to], "the recipient is the token or a contract of the bridge");
        require(!restricted || place[to] != 0, "the recipient is not on the allow-list");
        require(amount >= limits.minimum, "the amount is below the minimum");
        require(amount <= limits.maximum, "the amount is above the limit for a transfer");
        require(amount <= room(leaving), "the amount is above what is left of the daily limit");
    }

    /// A message has its sender at byte 9, its recipient at 45, and at 77 its body: an account and an amount.
    function postDispatch(bytes calldata, bytes calldata message) external {
        require(msg.sender == mailbox && bytes32(message[9:41]) == word(router), "this mailbox carries only the bridge's transfers");
        // A mailbox calls two hooks, and this is both.
        bytes32 id = keccak256(message);
        if (id == lastLeft) return;
        lastLeft = id;
        uint256 amount = uint256(bytes32(message[109:141]));
        check(bytes32(message[77:109]), amount);
        use(leaving, amount);
        if (token == address(0)) return;
        // A token can begin to take a fee at any time. The lock is also a vault, whose assets back nothing.
        locked += amount;
        require(Others(token).balanceOf(router) >= locked + Others(router).totalAssets(), "the lock has received less than the amount");
    }

    /// Bytes 32 to 64 of the metadata are signed. Hyperlane has a Merkle root there, which its module does not examine.
    function verify(bytes calldata metadata, bytes calldata message) external returns (bool) {
        require(msg.sender == mailbox && bytes32(message[45:77]) == word(router), "this mailbox carries only the bridge's transfers");
        require(uint256(bytes32(metadata[32:64])) == era, "the signatures are of another era");
        require(Others(multisig).verify(metadata, message), "the signatures do not suffice");
        requireOpen();
        uint256 amount = uint256(bytes32(message[109:141]));
        // A transfer that left before the limits were lowered passes alone, or it would wait for ever.
        bool alone = amount <= largest && inUse(arriving) == 0;
        require(amount <= room(arriving) || alone, "the daily limit is used up; deliver this later");
        use(arriving, amount);
        if (token != address(0)) locked -= amount < locked ? amount : locked;
        return true;
    }

    /// The amounts that may leave and arrive now.
    function left() external view returns (uint256 toLeave, uint256 toArrive) {
        return (room(leaving), room(arriving));
    }

    function allowList() external view returns (bool isRestricted, address[] memory accounts) {
        return (restricted, allowed);
    }

    function validatorsAndThreshold(bytes calldata message) external view returns (address[] memory, uint8) {
        return Others(multisig).validatorsAndThreshold(message);
    }

    function quoteDispatch(bytes calldata, bytes calldata) external pure returns (uint256) {
        return 0;
    }

    function supportsMetadata(bytes calldata) external pure returns (bool) {
        return true;
    }

    function set(Limits memory limits_, bool paused_, bool restricted_, address[] memory add, address[] memory remove) private {
        // The time so far drains at the old rate.
        use(leaving, 0);
        use(arriving, 0);
        (limits, paused, restricted) = (limits_, paused_, restricted_);
        if (limits_.maximum > largest) largest = limits_.maximum;
        for (uint256 i; i < add.length; i++) {
            if (place[add[i]] != 0) continue;
            allowed.push(add[i]);
            place[add[i]] = allowed.length;
        }
        for (uint256 i; i < remove.length; i++) {
            uint256 at = place[remove[i]];
            if (at == 0) continue;
            address last = allowed[allowed.length - 1];
            (allowed[at - 1], place[last]) = (last, at);
            allowed.pop();
            delete place[remove[i]];
        }
        emit Configured(limits_, paused_, restricted_, add, remove);
    }

    function requireOpen() private view {
        require(block.chainid == chainId, "this chain is a fork of the bridge's chain");
        require(!paused, "the bridge is paused");
    }

    function use(Flow storage flow, uint256 amount) private {
        (flow.used, flow.time) = (inUse(flow) + amount, clock());
    }

    function room(Flow storage flow) private view returns (uint256) {
        uint256 used = inUse(flow);
        return used < limits.daily ? limits.daily - used : 0;
    }

    function inUse(Flow storage flow) private view returns (uint256) {
        uint256 elapsed = clock() - flow.time;
        if (elapsed >= 1 days) return 0;
        // In two parts, because `daily` may fill 256 bits.
        uint256 drained = (limits.daily / 1 days) * elapsed + ((limits.daily % 1 days) * elapsed) / 1 days;
        return drained < flow.used ? flow.used - drained : 0;
    }

    /// Seconds. A group for FISCO's contracts counts milliseconds, and 10^11 seconds are in the year 5138.
    function clock() private view returns (uint256) {
        return block.timestamp < 1e11 ? block.timestamp : block.timestamp / 1000;
    }

    function word(address account) private pure returns (bytes32) {
        return bytes32(uint256(uint160(account)));
    }
}
