// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

/// An account of a user, with the same address on both sides.
contract User {
    /// Makes a call from this account. The gas is limited because some functions loop as often as an argument says.
    function act(address to, bytes calldata data) external returns (bool done, bytes memory answer) {
        return to.call{gas: 10_000_000}(data);
    }
}

interface IReentry {
    function reenter(string calldata place) external;
}

/// The hostile user. It can pose as a hook, a security module and a recipient of messages. Whenever it is called back, it lets
/// the handler make another hostile call.
contract Attacker is User {
    IReentry private immutable handler = IReentry(msg.sender);
    /// The module that a mailbox asks to verify a message to this contract.
    address public interchainSecurityModule;

    function chooseModule(address module) external {
        interchainSecurityModule = module;
    }

    function onTokenTransfer() external {
        handler.reenter("reentry from the token");
    }

    function postDispatch(bytes calldata, bytes calldata) external payable {
        handler.reenter("reentry from a hook");
    }

    function verify(bytes calldata, bytes calldata) external pure returns (bool) {
        return true;
    }

    function handle(uint32, bytes32, bytes calldata) external payable {
        handler.reenter("reentry from a stray delivery");
    }
}
