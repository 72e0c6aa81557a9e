// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

import {FOREIGN, HOME, IHook, vm} from "./Interfaces.sol";
import {Model} from "./Model.sol";
import {CALLBACK, EARLY_CALLBACK, EVERYTHING, FEE, FEE_ON_TOP, NO_RETURN_VALUE, RETURNS_FALSE} from "./OddToken.sol";
import {User} from "./Users.sol";

/// The actions of honest users and agents, of the Safes, of the token's issuer, and of the clock.
abstract contract Honest is Model {
    function transfer(uint256 seed) external action(seed) {
        begin(roll(2), users[roll(3)]);
    }

    function relay(uint256 seed) external action(seed) {
        submit(pick(true));
    }

    function wait(uint256 seed) external action(seed) {
        time += roll(12 hours);
    }

    /// Gives the token other habits and another block list, tries a transfer in each direction with them, and sometimes rebases.
    function changeToken(uint256 seed) external action(seed) {
        uint256 habits = roll(128) & (NO_RETURN_VALUE | CALLBACK | EARLY_CALLBACK | EVERYTHING);
        if (roll(3) == 0) habits |= FEE;
        if (roll(8) == 0) habits |= FEE_ON_TOP;
        if (roll(12) == 0) habits |= RETURNS_FALSE;
        uint256 victim = roll(10);
        token.adopt(habits, victim < 3 ? address(users[victim]) : victim == 3 ? sides[FOREIGN].router : address(0));
        begin(FOREIGN, users[roll(3)]);
        if (begin(HOME, users[victim % 3])) submit(transfers[transfers.length - 1]);
        if (roll(4) != 0) return;
        uint256 percent = 98 + roll(4);
        token.rebase(sides[FOREIGN].router, percent);
        for (uint256 i = 0; i < users.length; i++) token.rebase(address(users[i]), percent);
        if (deficit() > 0) note("deficit after a rebase");
    }

    /// Lets a Safe make one of its decisions. It mostly resumes, so that the bridge is open for most of a run.
    function govern(uint256 seed) external action(seed) {
        uint256 side = roll(2);
        uint256 kind = roll(8);
        if (kind == 0) {
            pause(side);
        } else if (kind < 3) {
            beginEpoch(side);
        } else if (kind == 3) {
            uint256 maximum = someAmount();
            IHook.Limits memory limits = IHook.Limits(1, maximum, maximum * (1 + roll(3)));
            configure(side, limits, IHook.Fee(roll(100), roll(1001)), roll(4) == 0);
            reconfigured[side] = true;
        } else if (kind == 4) {
            decide(HOME, abi.encodeCall(IHook.collectFees, (address(users[0]))));
        } else {
            reopen();
            // The hook refuses deposits while the lock has a deficit, so the agencies replace what the token has taken.
            token.mint(sides[FOREIGN].router, takenByToken);
        }
    }

    /// Lets the Safes cancel a transfer, and refund it now or in a later action.
    function cancel(uint256 seed) external action(seed) {
        Transfer storage it = pick(roll(4) != 0);
        bool isPending = it.payments == 0 && !it.isCancelled;
        bool done = asSafe(1 - it.origin, abi.encodeCall(IHook.cancel, (it.nonce, it.recipient, it.amount)));
        expect(done == isPending, "a Safe must be able to cancel a transfer exactly if it is pending");
        if (isPending) it.isCancelled = true;
        if (it.isCancelled && roll(2) == 0 && refund(it)) note("refund");
    }

    /// The only way in which `probe` ends if the bridge works.
    error Works();

    /// Shows that the bridge can still serve its users, and reverts so that it changes nothing.
    ///
    /// It first removes the obstacles that the Safes and the token's issuer may set: a pause, changed settings, the token's habits
    /// and block list, and what the token took from the lock. It waits a day whenever the daily limit is too low, because any user
    /// can use that up. Then each transfer under way must be paid, and a new user's deposit and withdrawal must arrive.
    function probe() external {
        vm.warp(time);
        reopen();
        token.adopt(0, address(0));
        token.mint(sides[FOREIGN].router, takenByToken);
        // The deposit comes first, because the lock takes none later in a transaction in which it has paid.
        User user = new User();
        uint256 amount = firstLimits.maximum;
        fund(user, amount);
        cross(FOREIGN, user, amount);
        require(wrapped().balanceOf(address(user)) == amount, "a deposit has not arrived");
        for (uint256 i = 0; i < transfers.length; i++) {
            Transfer storage it = transfers[i];
            if (it.payments > 0) continue;
            if (it.isCancelled) require(refund(it), "a cancelled transfer cannot be refunded");
            else complete(it);
        }
        // The other half covers the fee.
        cross(HOME, user, amount / 2);
        require(token.balanceOf(address(user)) == amount / 2, "a withdrawal has not arrived");
        revert Works();
    }

    /// Sends `amount` from `user` to the same address on the other side, and delivers it.
    function cross(uint256 origin, User user, uint256 amount) internal {
        (uint256 room,) = hook(origin).left();
        if (room < amount) vm.warp(time += 1 days);
        require(send(origin, user, transferRemote(origin, address(user), amount)), "an honest transfer cannot leave");
        complete(transfers[transfers.length - 1]);
    }

    /// Lets an honest user begin a transfer, and returns whether the router accepted it.
    function begin(uint256 origin, User recipient) private returns (bool done) {
        done = send(origin, users[roll(2)], transferRemote(origin, address(recipient), someAmount()));
        if (origin == HOME) return done;
        if (done && token.habits() & NO_RETURN_VALUE != 0) note("deposit without a return value");
        if (!done && token.habits() & FEE != 0) note("deposit with a fee refused");
    }

    /// Lets an honest agent try to deliver a transfer.
    function submit(Transfer storage it) private {
        if (deliver(it, users[0], HONEST)) {
            note(it.origin == FOREIGN ? "deposit delivered" : "withdrawal delivered");
            if (epoch > 1) note("delivery in a later epoch");
        } else if (it.origin == HOME && it.payments == 0 && it.recipient == token.blocked()) {
            note("recipient on the block list");
        }
    }

    /// Begins an epoch on both sides while a signed transfer from `origin` is under way. Its old signatures must then be void.
    function beginEpoch(uint256 origin) private {
        begin(origin, users[0]);
        Transfer storage it = pick(true);
        bytes memory metadata = bytes.concat(checkpoint(it, epoch), signatures(digest(it, epoch), HONEST));
        resume();
        expect(!process(1 - it.origin, attacker, metadata, encode(it)), "signatures of an earlier epoch were accepted");
    }

    function complete(Transfer storage it) private {
        (, uint256 room) = hook(1 - it.origin).left();
        if (room < it.amount) vm.warp(time += 1 days);
        require(deliver(it, users[0], HONEST), "a signed transfer cannot be delivered");
    }

    /// Takes back the Safes' own pauses and changes of settings, and nothing else.
    function reopen() private {
        if (paused[FOREIGN] || paused[HOME]) resume();
        for (uint256 side = 0; side < 2; side++) {
            if (reconfigured[side]) configure(side, firstLimits, firstFees[side], false);
            reconfigured[side] = false;
        }
    }

    /// Lets the Safe or the honest agents pause `side`.
    function pause(uint256 side) private {
        bytes32 id = hook(side).stateId();
        if (paused[side] || roll(2) == 0) decide(side, abi.encodeCall(IHook.pause, (id, "")));
        else hook(side).pause(id, signatures(pauseDigest(side, id), HONEST));
        paused[side] = true;
    }

    function configure(uint256 side, IHook.Limits memory limits, IHook.Fee memory fee, bool restricted) private {
        address[] memory allowed = new address[](1);
        allowed[0] = address(users[roll(3)]);
        decide(side, abi.encodeCall(IHook.configure, (limits, fee, restricted, allowed, new address[](0))));
    }

    function decide(uint256 side, bytes memory data) private {
        require(asSafe(side, data), "the hook refuses a decision of its Safe");
    }
}
