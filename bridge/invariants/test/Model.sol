// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

import {FOREIGN, HOME, IHook, IMailbox, IToken, Side, vm, word} from "./Interfaces.sol";
import {OddToken} from "./OddToken.sol";
import {Attacker, User} from "./Users.sol";

/// Deploys both sides of a bridge in one EVM, and keeps the tests' own record of its transfers ("ghost" state).
///
/// It also plays the five signers, of whom three must sign. The honest ones sign only what a hook lists as a departure.
abstract contract Model {
    struct Transfer {
        uint256 origin;
        uint32 nonce;
        address recipient;
        uint256 amount;
        bool isCancelled;
        /// How often the transfer was delivered or refunded.
        uint256 payments;
        /// The epoch of the delivery, if there was one.
        uint64 deliveredIn;
    }

    /// Sets of signers, with one bit for each index in `secrets`.
    uint256 internal constant HONEST = 0x15;
    uint256 internal constant HOSTILE = 0x0a;

    Side[2] internal sides;
    /// The signers' keys, in the order of their addresses.
    bytes32[] internal secrets;
    /// The keys of the Safes' owners, in the order of their addresses.
    bytes32[] internal ownerSecrets;
    OddToken internal token;
    Attacker internal attacker = new Attacker();
    /// Two honest users, and then the attacker.
    User[3] internal users = [new User(), new User(), User(attacker)];

    Transfer[] internal transfers;
    uint32[2] internal departed;
    mapping(bytes32 id => bool) internal isDeparture;
    uint64 internal epoch = 1;
    /// The state id with which each epoch began, on each side. It is 0 for an epoch that has not begun.
    mapping(uint256 epoch => bytes32)[2] private epochIds;
    bool[2] internal paused;
    /// Whether the Safe has replaced the settings of the deployment.
    bool[2] internal reconfigured;
    IHook.Limits internal firstLimits;
    IHook.Fee[2] internal firstFees;
    /// The part of the lock's present deficit that the token itself has caused. It shrinks with the deficit, so that an old
    /// loss does not excuse a new one.
    uint256 public takenByToken;
    uint256 private takenSoFar;
    uint256 internal time = 1_700_000_000;

    /// The first thing that happened although it must not, or the empty string.
    string public violation;
    /// The kinds of things that have happened in this run, one on each line.
    string public outcomes;
    mapping(string => bool) private isNoted;
    uint256 private entropy;

    constructor() {
        vm.warp(time);
        string memory json = vm.readFile("deployment.json");
        secrets = vm.parseJsonBytes32Array(json, ".secrets");
        ownerSecrets = vm.parseJsonBytes32Array(json, ".ownerSecrets");
        token = OddToken(vm.parseJsonAddress(json, ".token"));
        vm.etch(address(token), type(OddToken).runtimeCode);
        deploy(FOREIGN, json, ".foreign.");
        deploy(HOME, json, ".home.");
        firstLimits = hook(FOREIGN).limits();
        for (uint256 i = 0; i < users.length; i++) fund(users[i], 1000 * firstLimits.daily);
    }

    /// Wraps an action of the fuzzer. All its choices follow from `seed`.
    modifier action(uint256 seed) {
        entropy = seed;
        vm.warp(time);
        _;
        readDepartures();
        uint256 taken = token.takenFrom(sides[FOREIGN].router);
        uint256 excused = takenByToken + taken - takenSoFar;
        uint256 missing = deficit();
        takenByToken = missing < excused ? missing : excused;
        takenSoFar = taken;
    }

    /// Returns by how much the lock's balance is below the wrapped supply plus the transfers under way.
    function deficit() public view returns (uint256) {
        uint256 owed = wrapped().totalSupply();
        for (uint256 i = 0; i < transfers.length; i++) {
            if (transfers[i].payments == 0) owed += transfers[i].amount;
        }
        uint256 held = token.balanceOf(sides[FOREIGN].router);
        return held < owed ? owed - held : 0;
    }

    /// Reverts if a transfer was paid twice, or if the tokens show any other payments than one for each paid transfer.
    function requireSinglePayments() external view {
        uint256[2] memory paidOn;
        uint256 burned;
        for (uint256 i = 0; i < transfers.length; i++) {
            Transfer storage it = transfers[i];
            require(it.payments <= 1, "a transfer was paid twice");
            if (it.payments == 1) paidOn[it.isCancelled ? it.origin : 1 - it.origin] += it.amount;
            if (it.origin == HOME) burned += it.amount;
        }
        require(token.sentBy(sides[FOREIGN].router) == paidOn[FOREIGN], "the lock's payments are not those of the transfers");
        require(wrapped().totalSupply() + burned == paidOn[HOME], "the wrapped supply is not that of the transfers");
    }

    function deploy(uint256 index, string memory json, string memory path) private {
        Side storage side = sides[index];
        side.domain = uint32(vm.parseJsonUint(json, string.concat(path, "domain")));
        side.deployer = vm.parseJsonAddress(json, string.concat(path, "deployer"));
        side.founder = vm.parseJsonAddress(json, string.concat(path, "founder"));
        side.safeCode = vm.parseJsonAddress(json, string.concat(path, "safeCode"));
        side.safe = vm.parseJsonAddress(json, string.concat(path, "safe"));
        side.multisigCode = vm.parseJsonAddress(json, string.concat(path, "multisigCode"));
        side.multisig = vm.parseJsonAddress(json, string.concat(path, "multisig"));
        side.mailbox = vm.parseJsonAddress(json, string.concat(path, "mailbox"));
        side.hook = vm.parseJsonAddress(json, string.concat(path, "hook"));
        side.router = vm.parseJsonAddress(json, string.concat(path, "router"));
        bytes[] memory transactions = vm.parseJsonBytesArray(json, string.concat(path, "transactions"));
        bytes memory code = transactions[0];
        vm.prank(side.deployer);
        assembly {
            pop(create(0, add(code, 32), mload(code)))
        }
        require(side.founder.code.length > 0, "the founder is not at its address");
        for (uint256 i = 1; i < transactions.length; i++) {
            require(callAs(side.deployer, side.founder, transactions[i]), "a transaction of the deployment failed");
        }
        require(asSafe(index, abi.encodeCall(IHook.resume, (0, epoch))), "the new contracts could not be resumed");
        firstFees[index] = hook(index).fee();
        epochIds[index][epoch] = hook(index).stateId();
    }

    function fund(User user, uint256 amount) internal {
        token.mint(address(user), amount);
        user.act(address(token), abi.encodeCall(IToken.approve, (sides[FOREIGN].router, type(uint256).max)));
    }

    // Transfers

    /// Adds the hooks' new departures to `transfers`, as an agent would read them.
    function readDepartures() internal {
        for (uint256 side = 0; side < 2; side++) {
            (uint32 count,,) = hook(side).counts();
            expect(count == IMailbox(sides[side].mailbox).nonce(), "a mailbox has sent a message that its hook does not list");
            while (departed[side] < count) {
                IHook.Departure memory it = hook(side).readDepartures(departed[side], 1)[0];
                transfers.push(Transfer(side, departed[side]++, it.recipient, it.amount, false, 0, 0));
                isDeparture[keccak256(encode(transfers[transfers.length - 1]))] = true;
            }
        }
    }

    /// Lets `user` begin a transfer with the call `data` to the router, and returns whether the router accepted it.
    function send(uint256 origin, User user, bytes memory data) internal returns (bool) {
        (bool done, bytes memory id) = user.act(sides[origin].router, data);
        if (!done) return false;
        readDepartures();
        expect(isDeparture[bytes32(id)], "a hook lists another transfer than its mailbox has sent");
        expect(!paused[origin], "a transfer left a paused side");
        return true;
    }

    function transferRemote(uint256 origin, address recipient, uint256 amount) internal view returns (bytes memory) {
        return abi.encodeWithSignature("transferRemote(uint32,bytes32,uint256)", sides[1 - origin].domain, recipient, amount);
    }

    /// Lets `user` submit a transfer with valid signatures of `signers`, and returns whether it was paid.
    function deliver(Transfer storage it, User user, uint256 signers) internal returns (bool) {
        bytes memory metadata = bytes.concat(checkpoint(it, epoch), signatures(digest(it, epoch), signers));
        if (!process(1 - it.origin, user, metadata, encode(it))) return false;
        it.payments++;
        it.deliveredIn = epoch;
        expect(!it.isCancelled, "a cancelled transfer was delivered");
        expect(!paused[1 - it.origin], "a transfer arrived on a paused side");
        return true;
    }

    /// Lets the origin's Safe pay out a cancelled transfer. The amount goes to its recipient.
    function refund(Transfer storage it) internal returns (bool done) {
        done = asSafe(it.origin, abi.encodeCall(IHook.refund, (it.nonce, it.recipient, it.amount, it.recipient)));
        if (done) it.payments++;
    }

    function process(uint256 side, User user, bytes memory metadata, bytes memory message) internal returns (bool done) {
        (done,) = user.act(sides[side].mailbox, abi.encodeCall(IMailbox.process, (metadata, message)));
    }

    /// Returns Hyperlane's message for a transfer.
    function encode(Transfer memory it) internal view returns (bytes memory) {
        return abi.encodePacked(header(it.origin, it.nonce, sides[1 - it.origin].router), word(it.recipient), it.amount);
    }

    /// Returns the start of a message from the router of `origin` to the contract `receiver` on the other side.
    function header(uint256 origin, uint32 nonce, address receiver) internal view returns (bytes memory) {
        Side storage from = sides[origin];
        return abi.encodePacked(uint8(3), nonce, from.domain, word(from.router), sides[1 - origin].domain, word(receiver));
    }

    // Signatures

    /// Returns the part of a delivery's metadata that comes before the signatures.
    function checkpoint(Transfer memory it, uint256 epoch_) internal view returns (bytes memory) {
        return abi.encodePacked(word(sides[it.origin].mailbox), epochIds[1 - it.origin][epoch_], it.nonce);
    }

    function digest(Transfer memory it, uint256 epoch_) internal view returns (bytes32) {
        bytes32 domain = keccak256(abi.encodePacked(sides[it.origin].domain, word(sides[it.origin].mailbox), "HYPERLANE"));
        bytes32 signed = keccak256(abi.encodePacked(domain, epochIds[1 - it.origin][epoch_], it.nonce, keccak256(encode(it))));
        return keccak256(abi.encodePacked("\x19Ethereum Signed Message:\n32", signed));
    }

    /// Returns what the agents sign to pause `side` in the state `stateId`.
    function pauseDigest(uint256 side, bytes32 stateId) internal view returns (bytes32) {
        bytes32 domainType = keccak256("EIP712Domain(uint256 chainId,address verifyingContract)");
        bytes32 domain = keccak256(abi.encode(domainType, block.chainid, sides[side].hook));
        return keccak256(abi.encodePacked("\x19\x01", domain, keccak256(abi.encode(keccak256("Pause(bytes32 stateId)"), stateId))));
    }

    function signatures(bytes32 hash, uint256 signers) internal view returns (bytes memory) {
        return signatures(hash, signers, secrets);
    }

    function signatures(bytes32 hash, uint256 signers, bytes32[] memory keys) internal pure returns (bytes memory all) {
        for (uint256 i = 0; i < keys.length; i++) {
            if ((signers >> i) & 1 == 1) all = bytes.concat(all, signature(hash, keys[i]));
        }
    }

    function signature(bytes32 hash, bytes32 secret) internal pure returns (bytes memory) {
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(uint256(secret), hash);
        return abi.encodePacked(r, s, v);
    }

    function signer(uint256 index) internal view returns (address) {
        return vm.addr(uint256(secrets[index]));
    }

    // Helpers

    function hook(uint256 side) internal view returns (IHook) {
        return IHook(sides[side].hook);
    }

    function wrapped() internal view returns (IToken) {
        return IToken(sides[HOME].router);
    }

    function asSafe(uint256 side, bytes memory data) internal returns (bool) {
        return callAs(sides[side].safe, sides[side].hook, data);
    }

    /// Lets the Safes resume both sides in the next epoch.
    function resume() internal {
        epoch++;
        for (uint256 side = 0; side < 2; side++) {
            require(asSafe(side, abi.encodeCall(IHook.resume, (hook(side).stateId(), epoch))), "a Safe cannot resume");
            paused[side] = false;
            epochIds[side][epoch] = hook(side).stateId();
        }
    }

    function callAs(address sender, address to, bytes memory data) internal returns (bool done) {
        vm.prank(sender);
        (done,) = to.call(data);
    }

    /// Records a violation unless `holds`. A revert would not do, because a caller further up may catch it.
    function expect(bool holds, string memory otherwise) internal {
        if (!holds && bytes(violation).length == 0) violation = otherwise;
    }

    function note(string memory outcome) internal {
        if (isNoted[outcome]) return;
        isNoted[outcome] = true;
        outcomes = string.concat(outcomes, outcome, "\n");
    }

    /// Returns the next pseudo-random number below `bound`.
    function roll(uint256 bound) internal returns (uint256) {
        entropy = uint256(keccak256(abi.encode(entropy)));
        return entropy % bound;
    }

    /// Returns a transfer at random, and with `unpaid` one that is not yet paid if there is any.
    function pick(bool unpaid) internal returns (Transfer storage it) {
        uint256 first = roll(transfers.length);
        for (uint256 i = 0; i < transfers.length; i++) {
            it = transfers[(first + i) % transfers.length];
            if (!unpaid || it.payments == 0) return it;
        }
        return transfers[first];
    }

    /// Returns an amount that the first limits allow. The two extremes are frequent.
    function someAmount() internal returns (uint256) {
        uint256 kind = roll(8);
        if (kind < 2) return kind == 0 ? firstLimits.minimum : firstLimits.maximum;
        return firstLimits.minimum + roll(firstLimits.maximum / 2);
    }
}
