// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

import {FOREIGN, HOME, IHook, Side, vm, word} from "./Interfaces.sol";
import {Model} from "./Model.sol";

/// Hostile calls to the contracts' other entry points: a list of calls that must fail, and arbitrary calls to every function.
abstract contract Entries is Model {
    struct Call {
        address to;
        bytes data;
        /// The one account that may make this call, or 0 if none may.
        address allowed;
    }

    struct Entry {
        address to;
        bytes4 selector;
    }

    Call[] private forbidden;
    Entry[] private entries;

    constructor() {
        for (uint256 i = 0; i < 2; i++) {
            Side storage side = sides[i];
            listOwnersCalls(side, sides[1 - i]);
            listInitializers(side);
            listShortcuts(i);
            findEntries(side.router, side.router);
            findEntries(side.mailbox, side.mailbox);
            findEntries(side.hook, side.hook);
            findEntries(side.founder, side.founder);
            findEntries(side.multisig, side.multisigCode);
            findEntries(side.safe, side.safeCode);
        }
        Side storage home = sides[HOME];
        forbid(home.hook, abi.encodeCall(IHook.collectFees, (address(attacker))), home.safe);
        forbid(home.router, abi.encodeWithSignature("setFeeRecipient(address)", attacker), home.safe);
        forbid(home.router, abi.encodeWithSignature("setFeeHook(address)", attacker), home.safe);
    }

    /// Makes some of the forbidden calls, as the attacker, a hostile signer or a deployer.
    function callForbidden(uint256 seed) external action(seed) {
        address[4] memory senders = [address(attacker), signer(1), sides[FOREIGN].deployer, sides[HOME].deployer];
        for (uint256 i = 0; i < 12; i++) {
            Call storage it = forbidden[roll(forbidden.length)];
            expect(!callAs(senders[roll(4)], it.to, it.data), "a forbidden call succeeded");
        }
    }

    /// Calls some functions with arbitrary arguments. They may succeed, but the invariants must hold afterwards.
    function callAnything(uint256 seed) external action(seed) {
        for (uint256 i = 0; i < 12; i++) {
            Entry storage it = entries[roll(entries.length)];
            bytes memory data = abi.encodePacked(it.selector, someWord(), someWord(), someWord(), someWord(), new bytes(256));
            (bool done,) = attacker.act(it.to, data);
            if (done) note("arbitrary call accepted");
        }
    }

    /// The error with which `tryForbidden` undoes a call.
    error Tried(bool done);

    /// Makes the forbidden call with this index as the attacker and as the account that may make it, and reverts with the result
    /// `Tried(true)` if only the latter succeeds. That shows that a call fails for lack of permission, and is not misspelled.
    function tryForbidden(uint256 index) external {
        Call storage it = forbidden[index];
        vm.warp(time);
        // The hook accepts a dispatch from the lock only if the lock has received the amount.
        token.mint(sides[FOREIGN].router, firstLimits.minimum);
        bool isRefused = !callAs(address(attacker), it.to, it.data);
        revert Tried(isRefused && (it.allowed == address(0) || callAs(it.allowed, it.to, it.data)));
    }

    function forbiddenCount() external view returns (uint256) {
        return forbidden.length;
    }

    function listOwnersCalls(Side storage side, Side storage peer) private {
        address safe = side.safe;
        address[] memory accounts = new address[](1);
        accounts[0] = address(attacker);
        forbid(side.hook, abi.encodeCall(IHook.configure, (IHook.Limits(1, 1, 1), IHook.Fee(0, 0), true, accounts, accounts)), safe);
        bytes32 id = IHook(side.hook).stateId();
        forbid(side.hook, abi.encodeCall(IHook.pause, (id, "")), safe);
        forbid(side.hook, abi.encodeCall(IHook.resume, (id, type(uint64).max)), safe);
        forbid(side.hook, abi.encodeCall(IHook.cancel, (0, address(0), 0)), safe);
        forbid(side.hook, abi.encodeCall(IHook.release, (address(attacker), 1)), safe);
        forbid(side.hook, abi.encodeCall(IHook.refund, (0, address(users[0]), firstLimits.maximum, address(attacker))), address(0));
        forbid(side.router, abi.encodeWithSignature("setHook(address)", attacker), safe);
        forbid(side.router, abi.encodeWithSignature("setInterchainSecurityModule(address)", attacker), safe);
        forbid(side.router, abi.encodeWithSignature("enrollRemoteRouter(uint32,bytes32)", peer.domain, attacker), safe);
        forbid(side.router, abi.encodeWithSignature("unenrollRemoteRouter(uint32)", peer.domain), safe);
        forbid(side.router, abi.encodeWithSignature("setDestinationGas(uint32,uint256)", peer.domain, 1), safe);
        forbid(side.mailbox, abi.encodeWithSignature("setDefaultIsm(address)", attacker), safe);
        forbid(side.mailbox, abi.encodeWithSignature("setDefaultHook(address)", attacker), safe);
        forbid(side.mailbox, abi.encodeWithSignature("setRequiredHook(address)", attacker), safe);
        forbid(side.multisig, abi.encodeWithSignature("setValidatorsAndThreshold(address[],uint8)", accounts, 1), safe);
        forbid(side.multisigCode, abi.encodeWithSignature("setValidatorsAndThreshold(address[],uint8)", accounts, 1), address(0));
        address[3] memory owned = [side.router, side.mailbox, side.multisig];
        for (uint256 i = 0; i < owned.length; i++) {
            forbid(owned[i], abi.encodeWithSignature("transferOwnership(address)", attacker), safe);
            forbid(owned[i], abi.encodeWithSignature("renounceOwnership()"), safe);
        }
        forbid(safe, abi.encodeWithSignature("addOwnerWithThreshold(address,uint256)", attacker, 1), safe);
        forbid(safe, abi.encodeWithSignature("changeThreshold(uint256)", 1), safe);
        forbid(safe, abi.encodeWithSignature("enableModule(address)", attacker), safe);
        forbid(safe, abi.encodeWithSignature("setFallbackHandler(address)", attacker), safe);
        forbid(safe, abi.encodeWithSignature("setGuard(address)", 0), safe);
    }

    function listInitializers(Side storage side) private {
        address[] memory accounts = new address[](1);
        accounts[0] = address(attacker);
        bytes memory data = abi.encodeWithSignature("initialize(address,address[],uint8)", attacker, accounts, 1);
        forbid(side.multisig, data, address(0));
        forbid(side.multisigCode, data, address(0));
        data = abi.encodeWithSignature(
            "setup(address[],uint256,address,bytes,address,address,uint256,address)", accounts, 1, 0, "", 0, 0, 0, 0
        );
        forbid(side.safe, data, address(0));
        forbid(side.safeCode, data, address(0));
        data = abi.encodeWithSignature("initialize(address,address,address,address)", attacker, attacker, attacker, attacker);
        forbid(side.mailbox, data, address(0));
        forbid(side.router, abi.encodeWithSignature("initialize(address,address,address)", 0, 0, attacker), address(0));
        data = abi.encodeWithSignature("initialize(uint256,string,string,address,address,address)", 1, "", "", 0, 0, attacker);
        forbid(side.router, data, address(0));
        (, bytes memory transcript) = side.founder.staticcall(abi.encodeWithSignature("transcript()"));
        data = abi.encodeWithSignature("run(bytes32,(address,bytes,bytes)[],bool)", bytes32(transcript), new address[](0), false);
        forbid(side.founder, data, address(0));
    }

    /// Lists the calls that would move tokens or send a message without the usual path through router, mailbox and hook.
    function listShortcuts(uint256 index) private {
        Side storage side = sides[index];
        Side storage peer = sides[1 - index];
        bytes memory body = abi.encode(attacker, firstLimits.minimum);
        forbid(side.router, abi.encodeWithSignature("handle(uint32,bytes32,bytes)", peer.domain, peer.router, body), side.mailbox);
        forbid(side.mailbox, abi.encodeWithSignature("dispatch(uint32,bytes32,bytes)", peer.domain, peer.router, body), side.router);
        bytes memory data =
            abi.encodeWithSignature("dispatch(uint32,bytes32,bytes,bytes,address)", peer.domain, peer.router, body, "", attacker);
        forbid(side.mailbox, data, side.router);
        Transfer memory it = Transfer(index, 0, address(attacker), firstLimits.minimum, false, 0, 0);
        forbid(side.hook, abi.encodeWithSignature("postDispatch(bytes,bytes)", "", encode(it)), side.mailbox);
        // With valid signatures, a direct call would use up the nonce of a transfer without paying it.
        it = Transfer(1 - index, 1000, address(attacker), firstLimits.minimum, false, 0, 0);
        data = bytes.concat(checkpoint(it, 1), signatures(digest(it, 1), HONEST));
        forbid(side.hook, abi.encodeWithSignature("verify(bytes,bytes)", data, encode(it)), side.mailbox);
        data = abi.encodeWithSignature("execTransactionFromModule(address,uint256,bytes,uint8)", attacker, 0, "", 0);
        forbid(side.safe, data, address(0));
        // Later releases of Hyperlane's lock are also vaults (ERC-4626), and can rebalance.
        forbid(side.router, abi.encodeWithSignature("deposit(uint256,address)", 1, attacker), address(0));
        forbid(side.router, abi.encodeWithSignature("mint(uint256,address)", 1, attacker), address(0));
        forbid(side.router, abi.encodeWithSignature("withdraw(uint256,address,address)", 0, attacker, attacker), address(0));
        forbid(side.router, abi.encodeWithSignature("redeem(uint256,address,address)", 0, attacker, attacker), address(0));
        forbid(side.router, abi.encodeWithSignature("donate(uint256)", 1), address(0));
        forbid(side.router, abi.encodeWithSignature("rebalance(uint32,uint256,address)", peer.domain, 1, attacker), address(0));
    }

    function forbid(address to, bytes memory data, address allowed) private {
        forbidden.push(Call(to, data, allowed));
    }

    /// Adds the functions of the contract `to`, whose code is at `implementation`. Solidity's dispatcher pushes each selector
    /// with PUSH4, or with PUSH3 if its first byte is 0, and compares it in one of the next two instructions.
    function findEntries(address to, address implementation) private {
        bytes memory code = implementation.code;
        uint256 before = entries.length;
        for (uint256 at = 0; at < code.length; at++) {
            uint256 next;
            assembly {
                next := mload(add(add(code, 32), at))
            }
            uint256 opcode = next >> 248;
            if (opcode < 0x60 || opcode > 0x7f) continue;
            uint256 size = opcode - 0x5f;
            at += size;
            if (size != 3 && size != 4) continue;
            bytes4 selector = bytes4(uint32((next << 8) >> (256 - 8 * size)));
            bytes32 rest = bytes32(next << (8 * (1 + size)));
            // The opcodes are EQ, and DUP2 with EQ.
            if (rest[0] == 0x14 || bytes2(rest) == 0x8114) entries.push(Entry(to, selector));
        }
        require(entries.length > before, "no function was found in a contract");
    }

    /// Returns a value that may mean something as an argument: an address, a domain, an amount, or the offset of empty data.
    function someWord() private returns (bytes32) {
        Side storage side = sides[roll(2)];
        uint256[6] memory numbers = [0, 1, 128, side.domain, firstLimits.minimum, type(uint256).max];
        address[4] memory accounts = [address(attacker), address(users[0]), side.router, side.hook];
        return roll(5) < 3 ? bytes32(numbers[roll(6)]) : word(accounts[roll(4)]);
    }
}
