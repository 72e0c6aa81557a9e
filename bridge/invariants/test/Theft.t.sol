// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

import {Entries} from "./Entries.sol";
import {FOREIGN, HOME, IHook, ISafe, Side, vm} from "./Interfaces.sol";

/// The actions of an attacker who has the keys of all agents, and of the owners who react.
contract Thief is Entries {
    uint256 private constant DEPOSITS = 60;
    /// The attacker uses this many nonces of each side, beginning with that of the transfer under way.
    uint256 private constant NONCES = 24;

    /// What the attacker's forged transfers have paid on each side.
    uint256[2] private stolen;
    /// When each side was first paused by its owners, or 0.
    uint256[2] private stoppedAt;
    uint256 private begunAt;
    uint256 private fullLock;
    uint256 private fullSupply;
    /// Whether the owners have replaced the agents and resumed the bridge.
    bool private isRecovered;
    bytes32[] private stolenKeys;

    /// Locks twenty times the daily limit, so that there is more to steal than a run allows.
    function prepare() external {
        for (uint256 i = 0; i < DEPOSITS; i++) {
            vm.warp(time += 1 days);
            require(send(FOREIGN, users[0], transferRemote(FOREIGN, address(users[0]), firstLimits.maximum)), "no deposit");
            require(deliver(transfers[i], users[0], HONEST), "no delivery");
        }
        vm.warp(time += 1 days);
        // These two stay under way during the theft.
        for (uint256 origin = 0; origin < 2; origin++) {
            require(send(origin, users[0], transferRemote(origin, address(users[1]), firstLimits.minimum)), "no transfer");
        }
        begunAt = time;
        fullLock = token.balanceOf(sides[FOREIGN].router);
        fullSupply = wrapped().totalSupply();
        stolenKeys = secrets;
    }

    /// Forges transfers of any size, in the present or a neighbouring epoch, under nonces that honest transfers will need.
    function steal(uint256 seed) external action(seed) {
        for (uint256 i = 0; i < 3; i++) {
            uint256 origin = roll(2);
            (, uint256 room) = hook(1 - origin).left();
            uint256[5] memory amounts = [1, room, room + 1, someAmount(), fullLock];
            uint32 nonce = departed[origin] - 1 + uint32(roll(NONCES));
            Transfer memory it = Transfer(origin, nonce, address(attacker), amounts[roll(5)], false, 0, 0);
            uint256 signedEpoch = roll(4) == 0 ? epoch + roll(3) - 1 : epoch;
            bytes memory metadata = bytes.concat(checkpoint(it, signedEpoch), signatures(digest(it, signedEpoch), HONEST, stolenKeys));
            // A message with a suffix has the form that `release` uses, to which no limit applies.
            bytes memory message = bytes.concat(encode(it), roll(8) == 0 ? abi.encode(0) : bytes(""));
            if (process(1 - origin, attacker, metadata, message)) {
                stolen[1 - origin] += it.amount;
                expect(stoppedAt[1 - origin] == 0, "a forged transfer was paid after the owners had paused the bridge");
                note(nonce < departed[origin] ? "theft with the nonce of a real transfer" : "theft");
            } else if (isRecovered) {
                note("stolen keys refused");
            }
        }
    }

    /// Uses the agents' keys for everything else: a transaction of a Safe, a forbidden call, and now and then a pause.
    function abuse(uint256 seed) external action(seed) {
        uint256 index = roll(2);
        Side storage side = sides[index];
        bytes memory data = abi.encodeCall(IHook.release, (address(attacker), fullLock));
        bytes32 hash = ISafe(side.safe).getTransactionHash(side.hook, 0, data, 0, 0, 0, 0, address(0), address(0), ISafe(side.safe).nonce());
        bytes memory signed = signatures(hash, HONEST, stolenKeys);
        address sender = vm.addr(uint256(stolenKeys[roll(5)]));
        expect(!callAs(sender, side.hook, data), "the hook obeyed an agent");
        data = abi.encodeCall(ISafe.execTransaction, (side.hook, 0, data, 0, 0, 0, 0, address(0), address(0), signed));
        expect(!callAs(sender, side.safe, data), "a Safe obeyed the agents");
        bytes32 id = hook(index).stateId();
        expect(!callAs(sender, side.hook, abi.encodeCall(IHook.resume, (id, epoch + 1))), "an agent resumed the bridge");
        if (!isRecovered && roll(6) != 0) return;
        bool wasPaused = hook(index).paused();
        if (callAs(sender, side.hook, abi.encodeCall(IHook.pause, (id, signatures(pauseDigest(index, id), HONEST, stolenKeys))))) {
            expect(!isRecovered && !wasPaused, "former agents paused the bridge, or agents voided a resumption");
            note("pause by the attacker");
        }
    }

    function wait(uint256 seed) external action(seed) {
        time += roll(12 hours);
    }

    /// Lets the owners take their next step, as docs/add-ons/bridge-emergency.md has them: pause a side, or replace the agents.
    function react(uint256 seed) external action(seed) {
        if (isRecovered || roll(2) == 0) return;
        uint256 side = roll(2);
        if (stoppedAt[side] != 0) side = 1 - side;
        if (stoppedAt[side] == 0) stop(side);
        else recover();
    }

    /// Reverts if the attacker has got more on a side than its daily limit and the refill until the owners paused it. The tokens'
    /// own balances decide, so that no path is overlooked.
    function requireBoundedLoss() external view {
        uint256[2] memory gained = [fullLock - token.balanceOf(sides[FOREIGN].router), wrapped().totalSupply() - fullSupply];
        for (uint256 side = 0; side < 2; side++) {
            uint256 elapsed = (stoppedAt[side] == 0 ? time : stoppedAt[side]) - begunAt;
            require(gained[side] == stolen[side], "tokens have moved without a delivery");
            require(gained[side] <= firstLimits.daily + firstLimits.daily * elapsed / 1 days, "the loss exceeds the daily limit");
        }
    }

    /// The only way in which `probe` ends if the bridge works.
    error Works();

    /// Lets the owners finish their reaction, and shows that honest transfers then arrive under every nonce that the attacker
    /// may have used. It reverts so that it changes nothing.
    function probe() external {
        vm.warp(time);
        for (uint256 side = 0; side < 2; side++) {
            if (stoppedAt[side] == 0) stop(side);
        }
        if (!isRecovered) recover();
        token.mint(sides[FOREIGN].router, stolen[FOREIGN] + stolen[HOME]);
        vm.warp(time += 1 days);
        for (uint256 origin = 0; origin < 2; origin++) {
            require(deliver(transfers[DEPOSITS + origin], users[0], HONEST), "a transfer that was under way is blocked");
            for (uint256 i = 1; i < NONCES; i++) {
                require(send(origin, users[0], transferRemote(origin, address(users[1]), firstLimits.minimum)), "an honest transfer cannot leave");
                require(deliver(transfers[transfers.length - 1], users[0], HONEST), "an honest transfer is blocked");
            }
        }
        revert Works();
    }

    function stop(uint256 side) private {
        require(asSafe(side, abi.encodeCall(IHook.pause, (hook(side).stateId(), ""))), "the owners cannot pause");
        stoppedAt[side] = time;
    }

    function recover() private {
        address[] memory validators = new address[](secrets.length);
        for (uint256 i = 0; i < secrets.length; i++) {
            secrets[i] = keccak256(abi.encode("new agent", i));
            validators[i] = signer(i);
        }
        bytes memory data = abi.encodeWithSignature("setValidatorsAndThreshold(address[],uint8)", validators, 3);
        for (uint256 side = 0; side < 2; side++) {
            require(callAs(sides[side].safe, sides[side].multisig, data), "the owners cannot replace the agents");
        }
        resume();
        isRecovered = true;
    }
}

/// The invariants that hold even if the keys of all agents are stolen (docs/spec/bridge.md 2).
contract Theft {
    struct Target {
        address handler;
        bytes4[] selectors;
    }

    Thief private thief;

    function setUp() external {
        thief = new Thief();
        thief.prepare();
    }

    /// Until the owners pause a side, the attacker gets there at most the daily limit and its refill.
    function invariant_lossIsBounded() external view {
        thief.requireBoundedLoss();
    }

    /// The agents' keys do nothing but deliver and pause, and nothing at all once the owners have replaced them.
    function invariant_stolenKeysDoNothingElse() external view {
        string memory violation = thief.violation();
        require(bytes(violation).length == 0, violation);
    }

    /// After the owners have replaced the agents, no honest transfer is blocked by a nonce that the attacker has used.
    function invariant_bridgeRecovers() external {
        try thief.probe() {
            revert("the probe must revert");
        } catch Error(string memory reason) {
            revert(reason);
        } catch (bytes memory error) {
            require(bytes4(error) == Thief.Works.selector, "the probe failed without a reason");
        }
    }

    function afterInvariant() external {
        vm.writeLine("outcomes.txt", thief.outcomes());
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(thief);
    }

    /// Tells Foundry the actions. One that is listed twice is chosen twice as often.
    function targetSelectors() external view returns (Target[] memory targets) {
        bytes4[8] memory actions = [
            Thief.steal.selector,
            Thief.steal.selector,
            Thief.steal.selector,
            Thief.abuse.selector,
            Thief.wait.selector,
            Thief.wait.selector,
            Thief.react.selector,
            Entries.callForbidden.selector
        ];
        targets = new Target[](1);
        targets[0] = Target(address(thief), new bytes4[](actions.length));
        for (uint256 i = 0; i < actions.length; i++) targets[0].selectors[i] = actions[i];
    }
}
