// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

/// The cheatcodes of Foundry that these tests use.
interface Vm {
    function addr(uint256 secret) external pure returns (address);
    function sign(uint256 secret, bytes32 digest) external pure returns (uint8 v, bytes32 r, bytes32 s);
    function prank(address sender) external;
    function warp(uint256 time) external;
    function etch(address account, bytes calldata code) external;
    function readFile(string calldata path) external view returns (string memory);
    function writeLine(string calldata path, string calldata line) external;
    function parseJsonUint(string calldata json, string calldata key) external pure returns (uint256);
    function parseJsonAddress(string calldata json, string calldata key) external pure returns (address);
    function parseJsonBytesArray(string calldata json, string calldata key) external pure returns (bytes[] memory);
    function parseJsonBytes32Array(string calldata json, string calldata key) external pure returns (bytes32[] memory);
}

Vm constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code")))));

/// The functions of bridge/contracts/Hook.sol that the tests call.
interface IHook {
    struct Limits {
        uint256 minimum;
        uint256 maximum;
        uint256 daily;
    }

    struct Fee {
        uint256 flat;
        uint256 basisPoints;
    }

    struct Departure {
        address recipient;
        uint64 blockNumber;
        uint128 amount;
    }

    function configure(Limits calldata, Fee calldata, bool restricted, address[] calldata add, address[] calldata remove) external;
    function pause(bytes32 stateId, bytes calldata signatures) external;
    function resume(bytes32 stateId, uint64 epoch) external;
    function cancel(uint32 nonce, address recipient, uint256 amount) external;
    function refund(uint32 nonce, address recipient, uint256 amount, address payee) external;
    function release(address recipient, uint256 amount) external;
    function collectFees(address recipient) external;
    function stateId() external view returns (bytes32);
    function paused() external view returns (bool);
    function limits() external view returns (Limits memory);
    function fee() external view returns (Fee memory);
    function left() external view returns (uint256 toLeave, uint256 toArrive);
    function counts() external view returns (uint32 departed, uint64 arrived, uint64 blockNumber);
    function readDepartures(uint256 first, uint256 count) external view returns (Departure[] memory);
}

interface IMailbox {
    function nonce() external view returns (uint32);
    function process(bytes calldata metadata, bytes calldata message) external;
}

interface ISafe {
    function nonce() external view returns (uint256);
    function approveHash(bytes32 hash) external;
    function getTransactionHash(address, uint256, bytes calldata, uint8, uint256, uint256, uint256, address, address, uint256 nonce)
        external
        view
        returns (bytes32);
    function execTransaction(address, uint256, bytes calldata, uint8, uint256, uint256, uint256, address, address, bytes calldata)
        external
        returns (bool);
}

interface IToken {
    function totalSupply() external view returns (uint256);
    function balanceOf(address account) external view returns (uint256);
    function approve(address spender, uint256 amount) external returns (bool);
    function transfer(address to, uint256 amount) external returns (bool);
}

/// The addresses of one side of the bridge.
struct Side {
    uint32 domain;
    address deployer;
    address founder;
    address safeCode;
    address safe;
    address multisigCode;
    address multisig;
    address mailbox;
    address hook;
    address router;
}

// The indexes of the sides. The side opposite to `side` is `1 - side`.
uint256 constant FOREIGN = 0;
uint256 constant HOME = 1;

function word(address account) pure returns (bytes32) {
    return bytes32(uint256(uint160(account)));
}
