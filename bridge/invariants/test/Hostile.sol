// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

import {Entries} from "./Entries.sol";
import {FOREIGN, HOME, IHook, ISafe, IToken, Side, vm, word} from "./Interfaces.sol";
import {EARLY_CALLBACK, EVERYTHING, FEE} from "./OddToken.sol";

/// The actions of the hostile user and of the two hostile signers, who work together.
abstract contract Hostile is Entries {
    uint256 private constant CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141;
    /// The number of callbacks in progress.
    uint256 private nesting;
    /// The amount that the attacker deposits in its next callback, or 0 for a random call.
    uint256 private nestedDeposit;

    function hostileTransfer(uint256 seed) external action(seed) {
        for (uint256 i = 0; i < 3; i++) sendOddly();
    }

    function hostileRelay(uint256 seed) external action(seed) {
        for (uint256 i = 0; i < 2; i++) replay();
    }

    function forgeDelivery(uint256 seed) external action(seed) {
        for (uint256 i = 0; i < 3; i++) forge();
    }

    /// Has a mailbox process a message to the attacker, who chooses the module that verifies it.
    function strayDelivery(uint256 seed) external action(seed) {
        Transfer memory it = pick(true);
        Side storage side = sides[1 - it.origin];
        address[4] memory modules = [address(attacker), side.hook, side.multisig, address(0)];
        address module = modules[roll(4)];
        attacker.chooseModule(module);
        // The message has the nonce and the signatures of a real transfer, and must not use them up.
        bytes memory message = abi.encodePacked(header(it.origin, it.nonce, address(attacker)), word(it.recipient), it.amount);
        bytes memory metadata = bytes.concat(checkpoint(it, epoch), signatures(digest(it, epoch), HONEST));
        if (!process(1 - it.origin, attacker, metadata, message)) return;
        expect(module == address(attacker), "the bridge verified a stranger's message");
        note("stray delivery");
    }

    /// Sends tokens to a contract of the bridge without a transfer. The amounts are small, because a surplus would hide a loss.
    function donate(uint256 seed) external action(seed) {
        uint256 side = roll(2);
        address to = roll(4) == 0 ? sides[side].hook : sides[side].router;
        attacker.act(side == FOREIGN ? address(token) : address(wrapped()), abi.encodeCall(IToken.transfer, (to, roll(100))));
    }

    /// Deposits while the lock still holds a withdrawal that it is paying, so that the withdrawal hides the token's fee.
    function depositDuringPayment(uint256 seed) external action(seed) {
        uint256 amount = someAmount();
        if (!send(HOME, attacker, transferRemote(HOME, address(attacker), amount))) return;
        (uint256 habits, address blocked) = (token.habits(), token.blocked());
        token.adopt(FEE | EARLY_CALLBACK, address(0));
        nestedDeposit = amount;
        deliver(transfers[transfers.length - 1], attacker, HONEST);
        nestedDeposit = 0;
        token.adopt(habits, blocked);
    }

    /// Has a Safe execute a transaction that only the minority of its owners has signed, and pauses with the minority of agents.
    function forgeDecision(uint256 seed) external action(seed) {
        uint256 index = roll(2);
        Side storage side = sides[index];
        bytes memory data = abi.encodeCall(IHook.release, (address(attacker), 1));
        bytes32 hash = ISafe(side.safe).getTransactionHash(side.hook, 0, data, 0, 0, 0, 0, address(0), address(0), ISafe(side.safe).nonce());
        require(callAs(vm.addr(uint256(ownerSecrets[1])), side.safe, abi.encodeCall(ISafe.approveHash, (hash))), "an owner cannot approve a hash");
        bytes memory signed = minoritySignatures(hash, ownerSecrets);
        data = abi.encodeCall(ISafe.execTransaction, (side.hook, 0, data, 0, 0, 0, 0, address(0), address(0), signed));
        expect(!callAs(vm.addr(uint256(ownerSecrets[3])), side.safe, data), "a Safe obeyed a minority");
        bytes32 id = hook(index).stateId();
        data = abi.encodeCall(IHook.pause, (id, minoritySignatures(pauseDigest(index, id), secrets)));
        expect(!callAs(signer(3), side.hook, data), "a minority paused the bridge");
    }

    /// Makes one more hostile call while a call of the bridge is in progress. Only the attacker's callbacks call this.
    function reenter(string calldata place) external {
        if (nestedDeposit > 0) {
            if (!send(FOREIGN, attacker, transferRemote(FOREIGN, address(attacker), nestedDeposit))) note("deposit during a payment refused");
            return;
        }
        if (nesting == 2) return;
        nesting++;
        note(place);
        uint256 kind = roll(4);
        if (kind == 0) forge();
        else if (kind == 1) replay();
        else sendOddly();
        nesting--;
    }

    /// Begins a transfer whose amount, recipient or hook may be unusual.
    function sendOddly() private {
        uint256 origin = roll(3) / 2;
        Side storage side = sides[origin];
        uint256[4] memory amounts = [type(uint256).max, type(uint256).max, 0, firstLimits.maximum + 1];
        uint256 amount = roll(3) == 0 ? amounts[roll(4)] : someAmount();
        address[4] memory recipients = [address(0), address(token), sides[1 - origin].router, sides[1 - origin].hook];
        address recipient = roll(8) == 0 ? recipients[roll(4)] : address(attacker);
        bytes memory data = transferRemote(origin, recipient, amount);
        if (origin == FOREIGN && roll(2) == 0) {
            address[4] memory hooks = [address(attacker), address(attacker), side.hook, address(0)];
            data = abi.encodeWithSignature(
                "transferRemote(uint32,bytes32,uint256,bytes,address)", sides[HOME].domain, recipient, amount, "", hooks[roll(4)]
            );
        }
        bool isAllowed = recipient == address(attacker) && amount > 0 && amount <= firstLimits.maximum;
        if (send(origin, attacker, data)) {
            expect(isAllowed, "a transfer left with a forbidden amount or recipient");
        } else if (origin == FOREIGN && amount == type(uint256).max && token.habits() & EVERYTHING != 0) {
            note("deposit of everything refused");
        }
    }

    /// Submits any real transfer, paid or not, with the signatures of the minority and of one honest signer.
    function replay() private {
        Transfer storage it = pick(roll(2) == 0);
        if (deliver(it, attacker, HOSTILE | (1 << (2 * roll(3))))) note("delivery by the attacker");
        else if (it.isCancelled) note("cancelled transfer refused");
        else if (it.payments > 0) note("replay refused");
    }

    /// Submits a message without a threshold of valid signatures, or one whose nonce is used.
    function forge() private {
        Transfer memory it = pick(roll(2) == 0);
        uint256 destination = 1 - it.origin;
        bytes memory metadata = bytes.concat(checkpoint(it, epoch), signatures(digest(it, epoch), HONEST));
        bytes memory suffix;
        uint256 kind = roll(10);
        if (kind == 0) {
            // The signatures are those of a real transfer with another amount.
            it.amount++;
        } else if (kind == 1) {
            // The transfer goes back to its own origin.
            destination = it.origin;
        } else if (kind == 2) {
            // The message has the form that `release` uses.
            it.nonce = 0;
            suffix = abi.encode(roll(3));
        } else if (kind < 6) {
            // The signatures are of the previous epoch.
            metadata = bytes.concat(checkpoint(it, epoch - roll(2)), signatures(digest(it, epoch - 1), HONEST));
        } else if (kind < 8 && it.payments > 0 && !it.isCancelled && it.deliveredIn == epoch) {
            // The origin has forked, and the honest signers have signed the other branch's transfer with this nonce.
            it.amount++;
            metadata = bytes.concat(checkpoint(it, epoch), signatures(digest(it, epoch), HONEST));
        } else {
            // The transfer is invented, and would take the nonce of the next real one.
            it = Transfer(it.origin, departed[it.origin], address(attacker), someAmount(), false, 0, 0);
            metadata = bytes.concat(checkpoint(it, epoch), minoritySignatures(digest(it, epoch), secrets));
        }
        expect(!process(destination, attacker, metadata, bytes.concat(encode(it), suffix)), "a forged message was delivered");
        note("forgery refused");
    }

    /// Returns the minority's two signatures, and mostly something in the place of a third.
    function minoritySignatures(bytes32 hash, bytes32[] memory keys) private returns (bytes memory) {
        bytes memory both = signatures(hash, HOSTILE, keys);
        bytes memory last = signature(hash, keys[3]);
        (bytes32 r, uint256 s) = abi.decode(last, (bytes32, uint256));
        bytes[6] memory thirds = [
            bytes(""),
            last,
            // The same signature in its other valid form.
            abi.encodePacked(r, CURVE_ORDER - s, 55 - uint8(last[64])),
            signature(hash, keccak256("outsider")),
            new bytes(65),
            // To a Safe, this claims that an honest owner has approved the hash.
            abi.encodePacked(word(vm.addr(uint256(keys[4]))), uint256(0), uint8(1))
        ];
        return bytes.concat(both, thirds[roll(6)]);
    }
}
