// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

import {Entries} from "./Entries.sol";
import {Honest} from "./Honest.sol";
import {Hostile} from "./Hostile.sol";
import {FOREIGN, vm} from "./Interfaces.sol";

/// The contract whose actions the fuzzer calls in random order.
contract Handler is Honest, Hostile {
    /// Gives each user wrapped tokens, so that a run can begin with a withdrawal.
    function prepare() external {
        for (uint256 i = 0; i < users.length; i++) cross(FOREIGN, users[i], firstLimits.maximum);
        // These deposits have used up the daily limit.
        vm.warp(time += 1 days);
    }
}

/// The invariants of a bridge's contracts (docs/spec/bridge.md). Foundry checks each after every action of the handler.
contract Invariants {
    struct Target {
        address handler;
        bytes4[] selectors;
    }

    Handler private handler;

    function setUp() external {
        handler = new Handler();
        handler.prepare();
    }

    /// The lock holds at least the wrapped supply plus the transfers under way. No contract can prevent the token from taking
    /// balance out of the lock, by a negative rebase or a fee on top of a payment, so exactly that amount is excused.
    function invariant_lockCoversSupply() external view {
        require(handler.deficit() <= handler.takenByToken(), "the lock does not cover the supply");
    }

    /// A transfer is delivered or refunded at most once, and nothing else is paid or minted.
    function invariant_transferIsPaidAtMostOnce() external view {
        handler.requireSinglePayments();
    }

    /// No caller outside the Safe can block the others for longer than the daily limit takes to refill. `Honest.probe` has the
    /// exact conditions.
    function invariant_nobodyBlocksOthers() external {
        try handler.probe() {
            revert("the probe must revert");
        } catch Error(string memory reason) {
            revert(reason);
        } catch (bytes memory error) {
            require(bytes4(error) == Honest.Works.selector, "the probe failed without a reason");
        }
    }

    /// Every call that the bridge must refuse has failed, even if its success would have broken no other invariant.
    function invariant_forbiddenCallsFail() external view {
        string memory violation = handler.violation();
        require(bytes(violation).length == 0, violation);
    }

    /// Each of the listed calls fails for the attacker, and succeeds for the account that may make it.
    function test_forbiddenCallsNeedPermission() external {
        for (uint256 i = 0; i < handler.forbiddenCount(); i++) {
            (, bytes memory error) = address(handler).call(abi.encodeCall(Entries.tryForbidden, (i)));
            if (keccak256(error) != keccak256(abi.encodeWithSelector(Entries.Tried.selector, true))) revert WrongResult(i);
        }
    }

    error WrongResult(uint256 indexOfCall);

    /// Records what happened in a run. The caller of forge checks that the runs together have reached each expected outcome.
    function afterInvariant() external {
        vm.writeLine("outcomes.txt", handler.outcomes());
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    /// Tells Foundry the actions. One that is listed twice is chosen twice as often.
    function targetSelectors() external view returns (Target[] memory targets) {
        bytes4[17] memory actions = [
            Honest.transfer.selector,
            Honest.relay.selector,
            Honest.relay.selector,
            Honest.wait.selector,
            Honest.changeToken.selector,
            Honest.changeToken.selector,
            Honest.govern.selector,
            Honest.cancel.selector,
            Hostile.hostileTransfer.selector,
            Hostile.hostileRelay.selector,
            Hostile.forgeDelivery.selector,
            Hostile.forgeDecision.selector,
            Hostile.strayDelivery.selector,
            Hostile.donate.selector,
            Hostile.depositDuringPayment.selector,
            Entries.callForbidden.selector,
            Entries.callAnything.selector
        ];
        targets = new Target[](1);
        targets[0] = Target(address(handler), new bytes4[](actions.length));
        for (uint256 i = 0; i < actions.length; i++) targets[0].selectors[i] = actions[i];
    }
}
