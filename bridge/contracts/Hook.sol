// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

interface IMailbox {
    function localDomain() external view returns (uint32);
    function delivered(bytes32 id) external view returns (bool);
    function process(bytes calldata metadata, bytes calldata message) external;
}

interface IRouter {
    function domains() external view returns (uint32[] memory);
    function routers(uint32 domain) external view returns (bytes32);
}

interface IMultisig {
    function verify(bytes calldata metadata, bytes calldata message) external view returns (bool);
    function validatorsAndThreshold(bytes calldata message) external view returns (address[] memory, uint8);
}

interface IToken {
    function balanceOf(address account) external view returns (uint256);
    function transfer(address to, uint256 amount) external returns (bool);
}

/// Enforces the rules of one side of a bridge, and records its transfers (docs/spec/bridge.md).
///
/// The mailbox calls it as a hook for each transfer that leaves, and as the security module for each that arrives. Hyperlane's
/// module checks the signatures, and Hyperlane's router holds or mints the tokens. This contract holds only the withdrawal fees.
// slither-disable-next-line missing-inheritance
contract Hook {
    /// Amounts in the token's smallest unit, with 0 < minimum <= maximum <= daily < 2^128.
    struct Limits {
        uint256 minimum;
        uint256 maximum;
        uint256 daily;
    }

    /// The price of a withdrawal, which its sender pays on top of the amount.
    struct Fee {
        uint256 flat;
        uint256 basisPoints;
    }

    /// The part of the daily limit that was in use at `time`. It drains evenly, by the whole limit in a day. `used` is the
    /// amount multiplied by the seconds of a day, so that frequent updates lose nothing to rounding.
    struct Flow {
        uint192 used;
        uint64 time;
    }

    /// A transfer that has left. Its nonce is its index in `departures`.
    struct Departure {
        address recipient;
        uint64 blockNumber;
        uint128 amount;
    }

    /// A transfer that was delivered here, or that the Safe has cancelled or refunded here.
    struct Arrival {
        bytes32 id;
        uint64 blockNumber;
        bool isCancelled;
    }

    /// A signature that an agent publishes for the other agents.
    struct Entry {
        bytes32 subject;
        uint8 kind;
        uint32 nonce;
        uint64 epoch;
        bytes32 r;
        bytes32 s;
        uint8 v;
    }

    /// Hyperlane's description of a fee.
    struct Quote {
        address token;
        uint256 amount;
    }

    /// Hyperlane's tools ask a contract for its kind. These are their pausable hook, and their module with signatures of a message's id.
    uint8 public constant hookType = 7;
    uint8 public constant moduleType = 5;

    /// A transfer's message has the nonce at byte 1, the sending router at 9, the receiving router at 45, the recipient at 77
    /// and the amount at 109.
    uint256 private constant MESSAGE_BYTES = 141;
    uint8 private constant MESSAGE_VERSION = 3;
    uint256 private constant BASIS_POINTS_MAX = 1000;
    /// The offset of the refund address in Hyperlane's metadata for hooks. The router puts the sender of a transfer there,
    /// unless the sender supplies metadata of its own.
    uint256 private constant REFUND_ADDRESS_OFFSET = 66;
    bytes32 private constant DOMAIN_TYPE = keccak256("EIP712Domain(uint256 chainId,address verifyingContract)");
    bytes32 private constant PAUSE_TYPE = keccak256("Pause(bytes32 stateId)");
    uint256 private constant SIGNATURE_BYTES = 65;
    /// The slot of transient storage that is 1 once the lock has begun a payment in the present transaction.
    uint256 private constant HAS_PAID_SLOT = 0;

    /// The owners' Safe. No key of an agent is among its owners.
    address public immutable owner;
    address private immutable mailbox;
    address private immutable multisig;
    address private immutable router;
    /// The locked token, or 0 on the side of the wrapped token.
    address private immutable token;
    uint256 private immutable chainId = block.chainid;

    Limits public limits;
    Fee public fee;
    /// The number of the present epoch. Each resumption begins a new one, in which each nonce can arrive once.
    uint64 public epoch;
    /// The number of the block in which the present epoch began.
    uint64 public epochBegan = uint64(block.number);
    /// A new bridge is paused, so that it takes no deposit under settings that only its deployer has chosen.
    bool public paused = true;
    bool private restricted;
    /// An unpredictable id of the last pause or resumption. The signatures for the next one, and those of transfers, name it,
    /// so that none can be collected in advance or used after a pause.
    bytes32 public stateId;
    address[] private allowed;
    /// The index of an account in `allowed`, plus 1.
    mapping(address => uint256) private position;
    /// The addresses that cannot receive a transfer.
    mapping(address => bool) private closed;

    Flow private leaving;
    Flow private arriving;
    /// The amount that the lock must hold for the deposits so far.
    uint256 private locked;

    Departure[] private departures;
    /// The account to which each departure should be refunded, by nonce.
    mapping(uint256 => address) public refundAddresses;
    Arrival[] private arrivals;
    /// One bit for each nonce that has arrived, by epoch and then by the nonce divided by 256.
    mapping(uint64 => mapping(uint256 => uint256)) private usedNonces;
    /// The ids of the transfers that must never be delivered.
    mapping(bytes32 => bool) public cancelled;
    /// The id of the message with which `release` is paying, during that call.
    bytes32 private releasing;
    uint256 private releases;

    event Signed(address indexed signer, bytes32 indexed subject, uint8 kind, uint32 nonce, uint64 epoch, bytes32 r, bytes32 s, uint8 v);
    event Configured(Limits limits, Fee fee, bool restricted, address[] added, address[] removed);
    event PauseSet(bool paused);
    event EpochBegan(uint64 epoch);
    event Cancelled(bytes32 indexed id);
    event Released(address indexed recipient, uint256 amount);

    modifier onlySafe() {
        require(msg.sender == owner, "only the owners' Safe may do this");
        _;
    }

    // slither-disable-start missing-zero-check
    constructor(
        address owner_,
        address mailbox_,
        address multisig_,
        address router_,
        address token_,
        address[] memory closed_,
        Limits memory limits_,
        Fee memory fee_,
        bool restricted_,
        address[] memory allowed_
    ) {
        owner = owner_;
        mailbox = mailbox_;
        multisig = multisig_;
        router = router_;
        token = token_;
        for (uint256 i = 0; i < closed_.length; i++) closed[closed_[i]] = true;
        set(limits_, fee_, restricted_, allowed_, new address[](0));
    }
    // slither-disable-end missing-zero-check

    // What the Safe decides

    function configure(Limits calldata limits_, Fee calldata fee_, bool restricted_, address[] calldata add, address[] calldata remove)
        external
        onlySafe
    {
        set(limits_, fee_, restricted_, add, remove);
    }

    /// Opens this side in a new epoch, which voids all earlier signatures of transfers and frees all nonces.
    function resume(bytes32 stateId_, uint64 epoch_) external onlySafe {
        require(epoch_ > epoch, "a new epoch must have a higher number");
        epoch = epoch_;
        epochBegan = uint64(block.number);
        emit EpochBegan(epoch_);
        setPaused(stateId_, false);
    }

    /// Makes sure that a transfer from the other side is never delivered here, so that its origin can refund it.
    function cancel(uint32 nonce, address recipient, uint256 amount) external onlySafe {
        bytes32 id = keccak256(arrivingMessage(nonce, recipient, amount));
        require(!IMailbox(mailbox).delivered(id) && !cancelled[id], "the transfer is already delivered or cancelled");
        recordCancellation(id);
    }

    /// Pays the transfer that left here with `nonce` back to `payee`, once. `recipient` and `amount` must be those of that transfer,
    /// so that the owners sign what they were shown. The record keeps agents from signing the transfer again if its destination
    /// loses the cancellation.
    function refund(uint32 nonce, address recipient, uint256 amount, address payee) external onlySafe {
        require(nonce < departures.length, "no transfer has this nonce");
        Departure memory it = departures[nonce];
        require(it.recipient == recipient && it.amount == amount, "the transfer with this nonce has another recipient or amount");
        (uint32 domain, bytes32 peer) = otherSide();
        bytes memory header = abi.encodePacked(MESSAGE_VERSION, nonce, IMailbox(mailbox).localDomain(), word(router), domain, peer);
        bytes32 id = keccak256(abi.encodePacked(header, word(recipient), amount));
        require(!cancelled[id], "the transfer is already refunded");
        recordCancellation(id);
        release(payee, amount);
    }

    /// Pays locked tokens, or mints wrapped ones, without a transfer. Neither a pause nor a limit applies.
    function release(address recipient, uint256 amount) public onlySafe {
        requireRecipient(word(recipient));
        // The router ignores the counter. It makes the message unique, and longer than that of any transfer.
        bytes memory message = abi.encodePacked(arrivingMessage(0, recipient, amount), releases++);
        // The mailbox delivers an id only once, so this value needs no reset.
        releasing = keccak256(message);
        unlock(amount);
        emit Released(recipient, amount);
        IMailbox(mailbox).process("", message);
    }

    /// Pays the withdrawal fees, which are wrapped tokens, to `recipient`.
    function collectFees(address recipient) external onlySafe {
        require(token == address(0), "the fees are on the side of the wrapped token");
        requireRecipient(word(recipient));
        require(IToken(router).transfer(recipient, IToken(router).balanceOf(address(this))), "the fees could not be paid");
    }

    // What the mailbox and the router call

    /// Checks and records a transfer that leaves.
    function postDispatch(bytes calldata metadata, bytes calldata message) external {
        requireTransfer(message, 9);
        uint256 nonce = uint32(bytes4(message[1:5]));
        // A mailbox calls two hooks, and this contract is both.
        if (nonce < departures.length) return;
        require(nonce == departures.length, "the hook has missed a transfer");
        bytes32 recipient = bytes32(message[77:109]);
        uint256 amount = uint256(bytes32(message[109:141]));
        check(recipient, amount);
        use(leaving, amount);
        departures.push(Departure(address(uint160(uint256(recipient))), uint64(block.number), uint128(amount)));
        if (metadata.length >= REFUND_ADDRESS_OFFSET + 20) {
            refundAddresses[nonce] = address(bytes20(metadata[REFUND_ADDRESS_OFFSET:]));
        }
        if (token == address(0)) return;
        // A token may call a recipient before it moves the payment. The amount that is about to leave would then pass for a
        // surplus, and hide a deposit that has arrived short.
        require(!hasPaid(), "the lock takes no deposit in a transaction in which it has paid");
        // A token can begin to take a fee at any time.
        // slither-disable-next-line events-maths
        locked += amount;
        require(IToken(token).balanceOf(router) >= locked, "the lock would not cover its deposits");
    }

    /// Checks and records a transfer that arrives. Bytes 32 to 64 of the metadata are the signed `stateId`. Hyperlane has a Merkle
    /// root there, which its module does not examine.
    // slither-disable-next-line timestamp
    function verify(bytes calldata metadata, bytes calldata message) external returns (bool) {
        bytes32 id = keccak256(message);
        if (msg.sender == mailbox && message.length > MESSAGE_BYTES && id == releasing) return true;
        requireTransfer(message, 45);
        requireOpen();
        require(bytes32(metadata[32:64]) == stateId, "the signatures are of another epoch");
        require(IMultisig(multisig).verify(metadata, message), "the signatures do not suffice");
        require(!cancelled[id], "the owners have cancelled this transfer");
        useNonce(uint32(bytes4(message[1:5])));
        uint256 amount = uint256(bytes32(message[109:141]));
        require(amount <= limits.daily, "the amount is above the whole daily limit; the owners must raise that");
        require(amount <= room(arriving), "the daily limit is used up; deliver this later");
        use(arriving, amount);
        unlock(amount);
        arrivals.push(Arrival(id, uint64(block.number), false));
        return true;
    }

    /// Tells the wrapped token's router the fee for a withdrawal, which the router then mints to this contract.
    function quoteTransferRemote(uint32, bytes32, uint256 amount) external view returns (Quote[] memory quotes) {
        quotes = new Quote[](1);
        quotes[0] = Quote(router, feeFor(amount));
    }

    function validatorsAndThreshold(bytes calldata message) external view returns (address[] memory, uint8) {
        return IMultisig(multisig).validatorsAndThreshold(message);
    }

    function quoteDispatch(bytes calldata, bytes calldata) external pure returns (uint256) {
        return 0;
    }

    function supportsMetadata(bytes calldata) external pure returns (bool) {
        return true;
    }

    // What agents and users call

    /// Pauses this side until the Safe resumes it. The Safe needs no signatures. Anybody else needs those of a threshold of the
    /// present validators, in the order of their list.
    function pause(bytes32 stateId_, bytes calldata signatures) external {
        if (msg.sender != owner) {
            // A second pause would change the id, and so void the owners' signatures for a resumption.
            require(!paused, "the bridge is paused");
            bytes32 domain = keccak256(abi.encode(DOMAIN_TYPE, chainId, address(this)));
            requireValidators(keccak256(abi.encodePacked("\x19\x01", domain, keccak256(abi.encode(PAUSE_TYPE, stateId_)))), signatures);
        }
        setPaused(stateId_, true);
    }

    /// Publishes signatures as events. Anybody may do so: readers select by `signer`, and check each signature.
    function publish(Entry[] calldata entries) external {
        for (uint256 i = 0; i < entries.length; i++) {
            Entry memory it = entries[i];
            emit Signed(msg.sender, it.subject, it.kind, it.nonce, it.epoch, it.r, it.s, it.v);
        }
    }

    /// Reverts with the reason for which this transfer would be refused now.
    // slither-disable-next-line timestamp
    function check(bytes32 recipient, uint256 amount) public view {
        requireOpen();
        requireRecipient(recipient);
        require(!restricted || position[address(uint160(uint256(recipient)))] != 0, "the recipient is not on the allow-list");
        require(amount <= limits.maximum, "the amount is above the limit for a transfer");
        // The fee counts towards the minimum, so that the smallest deposit can be withdrawn again.
        require(amount > 0 && amount + feeFor(amount) >= limits.minimum, "the amount is below the minimum");
        require(amount <= room(leaving), "the amount is above what is left of the daily limit");
    }

    /// Returns the amounts that may leave and arrive now.
    function left() external view returns (uint256 toLeave, uint256 toArrive) {
        return (room(leaving), room(arriving));
    }

    /// Returns the lengths of the two records, and the block number that the records would get now.
    function counts() external view returns (uint32 departed, uint64 arrived, uint64 blockNumber) {
        return (uint32(departures.length), uint64(arrivals.length), uint64(block.number));
    }

    /// Returns `count` departures, beginning with the nonce `first`. Reverts if there are fewer.
    function readDepartures(uint256 first, uint256 count) external view returns (Departure[] memory page) {
        page = new Departure[](count);
        for (uint256 i = 0; i < count; i++) page[i] = departures[first + i];
    }

    /// Returns `count` arrivals, beginning with the index `first`. Reverts if there are fewer.
    function readArrivals(uint256 first, uint256 count) external view returns (Arrival[] memory page) {
        page = new Arrival[](count);
        for (uint256 i = 0; i < count; i++) page[i] = arrivals[first + i];
    }

    function allowList() external view returns (bool isRestricted, address[] memory accounts) {
        return (restricted, allowed);
    }

    function set(Limits memory limits_, Fee memory fee_, bool restricted_, address[] memory add, address[] memory remove) private {
        require(
            0 < limits_.minimum && limits_.minimum <= limits_.maximum && limits_.maximum <= limits_.daily
                && limits_.daily <= type(uint128).max,
            "the limits must be 0 < minimum <= maximum <= daily < 2^128"
        );
        require(fee_.flat <= type(uint128).max && fee_.basisPoints <= BASIS_POINTS_MAX, "the fee is too high");
        changeRate(leaving, limits_.daily);
        changeRate(arriving, limits_.daily);
        limits = limits_;
        fee = fee_;
        restricted = restricted_;
        for (uint256 i = 0; i < add.length; i++) {
            if (position[add[i]] != 0) continue;
            allowed.push(add[i]);
            position[add[i]] = allowed.length;
        }
        for (uint256 i = 0; i < remove.length; i++) {
            uint256 at = position[remove[i]];
            if (at == 0) continue;
            address last = allowed[allowed.length - 1];
            allowed[at - 1] = last;
            position[last] = at;
            allowed.pop();
            delete position[remove[i]];
        }
        emit Configured(limits_, fee_, restricted_, add, remove);
    }

    // slither-disable-next-line timestamp,incorrect-equality
    function setPaused(bytes32 stateId_, bool paused_) private {
        require(stateId_ == stateId, "the bridge was paused or resumed after this was signed");
        // The block also makes the id differ from one that the chain has lost.
        stateId = keccak256(abi.encode(stateId_, blockhash(block.number - 1), block.timestamp));
        paused = paused_;
        emit PauseSet(paused_);
    }

    /// Reverts unless a threshold of the validators has signed `hash`. Each validator is compared once, so none counts twice.
    function requireValidators(bytes32 hash, bytes calldata signatures) private view {
        (address[] memory validators, uint8 threshold) = IMultisig(multisig).validatorsAndThreshold("");
        require(signatures.length == threshold * SIGNATURE_BYTES, "the signatures do not suffice");
        uint256 found = 0;
        for (uint256 i = 0; i < validators.length && found < threshold; i++) {
            bytes calldata next = signatures[found * SIGNATURE_BYTES:];
            address signer = ecrecover(hash, uint8(next[64]), bytes32(next[:32]), bytes32(next[32:64]));
            if (signer != address(0) && signer == validators[i]) found++;
        }
        require(found == threshold, "the signatures do not suffice");
    }

    function recordCancellation(bytes32 id) private {
        cancelled[id] = true;
        arrivals.push(Arrival(id, uint64(block.number), true));
        emit Cancelled(id);
    }

    /// Returns the domain and the router of the other side.
    function otherSide() private view returns (uint32 domain, bytes32 peer) {
        domain = IRouter(router).domains()[0];
        peer = IRouter(router).routers(domain);
    }

    /// Returns Hyperlane's message for a transfer from the other side.
    function arrivingMessage(uint32 nonce, address recipient, uint256 amount) private view returns (bytes memory) {
        (uint32 domain, bytes32 peer) = otherSide();
        bytes memory header = abi.encodePacked(MESSAGE_VERSION, nonce, domain, peer, IMailbox(mailbox).localDomain(), word(router));
        return abi.encodePacked(header, word(recipient), amount);
    }

    function feeFor(uint256 amount) private view returns (uint256) {
        return fee.flat + (amount * fee.basisPoints + 9999) / 10_000;
    }

    /// Reverts unless the mailbox is passing on a transfer that has this side's router at the byte `offset`.
    function requireTransfer(bytes calldata message, uint256 offset) private view {
        require(
            msg.sender == mailbox && message.length == MESSAGE_BYTES && bytes32(message[offset:offset + 32]) == word(router),
            "this mailbox carries only the bridge's transfers"
        );
    }

    function requireRecipient(bytes32 recipient) private view {
        require(recipient != 0 && uint256(recipient) >> 160 == 0, "the recipient is address 0, or no address");
        require(!closed[address(uint160(uint256(recipient)))], "the recipient is the token or a contract of the bridge");
    }

    function requireOpen() private view {
        require(block.chainid == chainId, "this chain is a fork of the bridge's chain");
        require(!paused, "the bridge is paused");
    }

    /// Accepts each nonce once in an epoch. The mailbox refuses only the same message, so both branches of a forked origin could be paid.
    function useNonce(uint32 nonce) private {
        uint256 bit = 1 << (nonce % 256);
        uint256 bits = usedNonces[epoch][nonce / 256];
        require(bits & bit == 0, "another transfer with this nonce has arrived in this epoch");
        usedNonces[epoch][nonce / 256] = bits | bit;
    }

    /// Notes that `amount` leaves the lock. After lost blocks, more can leave than this contract has seen enter.
    function unlock(uint256 amount) private {
        if (token == address(0)) return;
        locked -= amount < locked ? amount : locked;
        // slither-disable-next-line assembly
        assembly ("memory-safe") {
            tstore(HAS_PAID_SLOT, 1)
        }
    }

    function hasPaid() private view returns (bool result) {
        // slither-disable-next-line assembly
        assembly ("memory-safe") {
            result := tload(HAS_PAID_SLOT)
        }
    }

    function use(Flow storage flow, uint256 amount) private {
        flow.used = uint192(inUse(flow) + amount * 1 days);
        flow.time = clock();
    }

    /// Drains the time so far at the old rate. A lower limit is then at most wholly in use, and so is free again after a day.
    // slither-disable-next-line timestamp
    function changeRate(Flow storage flow, uint256 daily) private {
        uint256 used = inUse(flow);
        flow.used = uint192(used < daily * 1 days ? used : daily * 1 days);
        flow.time = clock();
    }

    function room(Flow storage flow) private view returns (uint256) {
        return (limits.daily * 1 days - inUse(flow)) / 1 days;
    }

    // slither-disable-next-line timestamp
    function inUse(Flow storage flow) private view returns (uint256) {
        uint256 drained = limits.daily * (clock() - flow.time);
        return drained < flow.used ? flow.used - drained : 0;
    }

    /// Returns the time in seconds. A group for FISCO's contracts counts milliseconds, and 10^11 seconds are in the year 5138.
    // slither-disable-next-line timestamp
    function clock() private view returns (uint64) {
        return uint64(block.timestamp < 1e11 ? block.timestamp : block.timestamp / 1000);
    }

    function word(address account) private pure returns (bytes32) {
        return bytes32(uint256(uint160(account)));
    }
}
