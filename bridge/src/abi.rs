//! Solidity interfaces of the bridge's contracts, limited to the functions and events that this crate uses.
//!
//! The sources of `Hook`, `Founder` and `Trial` are in `bridge/contracts`. The other interfaces belong to ERC-20,
//! Hyperlane and Safe.

#![allow(clippy::too_many_arguments, reason = "Safe's functions have ten")]

use alloy_primitives::{Address, Bytes};
use alloy_sol_types::{SolCall, sol};
use serde::{Deserialize, Serialize};

sol! {
    #![sol(all_derives)]

    interface Erc20 {
        function name() returns (string);
        function symbol() returns (string);
        function decimals() returns (uint8);
        function totalSupply() returns (uint256);
        function balanceOf(address account) returns (uint256);
        function allowance(address owner, address spender) returns (uint256);
        function approve(address spender, uint256 amount) returns (bool);
        function transfer(address to, uint256 amount) returns (bool);
    }

    interface Mailbox {
        event Dispatch(address indexed sender, uint32 indexed destination, bytes32 indexed recipient, bytes message);
        event DispatchId(bytes32 indexed messageId);

        function initialize(address owner, address defaultIsm, address defaultHook, address requiredHook);
        function process(bytes metadata, bytes message);
        function delivered(bytes32 id) returns (bool);
        function requiredHook() returns (address);
        function defaultHook() returns (address);
    }

    /// Hyperlane's token router, which sends and receives transfers. On the foreign chain it holds the locked tokens,
    /// and on the bridged group's chain it is the wrapped token.
    interface Router {
        function transferRemote(uint32 destination, bytes32 recipient, uint256 amount) returns (bytes32);
        function enrollRemoteRouter(uint32 domain, bytes32 router);
        function domains() returns (uint32[]);
        function routers(uint32 domain) returns (bytes32);
        function hook() returns (address);
        function interchainSecurityModule() returns (address);
    }

    interface Lock {
        function initialize(address hook, address ism, address owner);
    }

    interface WrappedToken {
        function initialize(uint256 supply, string name, string symbol, address hook, address ism, address owner);
        function setFeeRecipient(address recipient);
        function feeRecipient() returns (address);
        function feeHook() returns (address);
    }

    interface Multisig {
        function initialize(address owner, address[] validators, uint8 threshold);
        function setValidatorsAndThreshold(address[] validators, uint8 threshold);
        function validatorsAndThreshold(bytes message) returns (address[] validators, uint8 threshold);
        function pendingOwner() returns (address);
    }

    interface Ownable {
        function owner() returns (address);
        function transferOwnership(address owner);
    }

    interface Safe {
        function setup(address[] owners, uint256 threshold, address to, bytes data, address fallbackHandler,
            address paymentToken, uint256 payment, address paymentReceiver);
        function execTransaction(address to, uint256 value, bytes data, uint8 operation, uint256 safeTxGas,
            uint256 baseGas, uint256 gasPrice, address gasToken, address refundReceiver, bytes signatures) returns (bool);
        function nonce() returns (uint256);
        function getOwners() returns (address[]);
        function getThreshold() returns (uint256);
        function getModulesPaginated(address start, uint256 pageSize) returns (address[] modules, address next);
        function addOwnerWithThreshold(address owner, uint256 threshold);
        function removeOwner(address previous, address owner, uint256 threshold);
        function changeThreshold(uint256 threshold);
        /// Executes a packed list of calls. The function belongs to `MultiSendCallOnly`, which a Safe runs by a
        /// delegate call.
        function multiSend(bytes transactions);
    }

    /// The message that the owners of a Safe sign (EIP-712).
    struct SafeTx {
        address to;
        uint256 value;
        bytes data;
        uint8 operation;
        uint256 safeTxGas;
        uint256 baseGas;
        uint256 gasPrice;
        address gasToken;
        address refundReceiver;
        uint256 nonce;
    }

    /// The message that agents sign to pause one side of the bridge (EIP-712).
    struct Pause {
        bytes32 stateId;
    }

    interface Hook {
        struct Limits {
            uint256 minimum;
            uint256 maximum;
            uint256 daily;
        }

        struct Fee {
            uint256 flat;
            uint256 basisPoints;
        }

        /// The record of a transfer that has left this chain.
        struct Departure {
            address recipient;
            uint64 blockNumber;
            uint128 amount;
        }

        /// The record of a transfer that was delivered on this chain, or cancelled there.
        struct Arrival {
            bytes32 id;
            uint64 blockNumber;
            bool isCancelled;
        }

        /// A signature that an agent publishes for the other agents. `kind` is 0 for a deposit, 1 for a withdrawal and 2 for
        /// a pause. `subject` is the transfer's id or the digest of the pause.
        struct Entry {
            bytes32 subject;
            uint8 kind;
            uint32 nonce;
            uint64 epoch;
            bytes32 r;
            bytes32 s;
            uint8 v;
        }

        event Signed(address indexed signer, bytes32 indexed subject, uint8 kind, uint32 nonce, uint64 epoch,
            bytes32 r, bytes32 s, uint8 v);

        function publish(Entry[] entries);
        function configure(Limits limits, Fee fee, bool restricted, address[] add, address[] remove);
        function pause(bytes32 stateId, bytes signatures);
        function resume(bytes32 stateId, uint64 epoch);
        function cancel(uint32 nonce, address recipient, uint256 amount);
        function refund(uint32 nonce, address recipient, uint256 amount, address payee);
        function release(address recipient, uint256 amount);
        function collectFees(address recipient);
        /// Checks a transfer without making it, and reverts with the reason if this hook contract, which enforces the
        /// bridge's limits, would refuse it now.
        function check(bytes32 recipient, uint256 amount);
        function limits() returns (Limits);
        function left() returns (uint256 toLeave, uint256 toArrive);
        function allowList() returns (bool restricted, address[] accounts);
        function paused() returns (bool);
        function stateId() returns (bytes32);
        function refundAddresses(uint256 nonce) returns (address);
        function fee() returns (Fee);
        function epoch() returns (uint64);
        function epochBegan() returns (uint64);
        function cancelled(bytes32 id) returns (bool);
        function counts() returns (uint32 departed, uint64 arrived, uint64 blockNumber);
        function readDepartures(uint256 first, uint256 count) returns (Departure[]);
        function readArrivals(uint256 first, uint256 count) returns (Arrival[]);
    }

    interface Founder {
        struct Step {
            address to;
            bytes code;
            bytes data;
        }

        function run(bytes32 previous, Step[] steps, bool seal);
        function creator() returns (address);
        function deployer() returns (address);
        function charter() returns (bytes);
        function transcript() returns (bytes32);
        function isSealed() returns (bool);
        function codeHash(address made) returns (bytes32);
    }

    /// The parameters with which a bridge was deployed. The `Founder` contract on each chain stores them.
    struct Charter {
        uint64 foreignChainId;
        uint64 homeChainId;
        address token;
        string name;
        string symbol;
        uint8 decimals;
        address[] validators;
        address[] owners;
        uint8 threshold;
        Hook.Limits limits;
        Hook.Fee withdrawalFee;
        bool restricted;
        address[] allowed;
    }

    interface Trial {
        function move(address token, address to, uint256 amount) returns (uint256 sent, uint256 received, uint256 blockNumber);
    }
}

/// A contract call that transfers no native currency: the target address and the call data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Call {
    pub to: Address,
    pub data: Bytes,
}

impl Call {
    /// Creates a call of the contract at `to` by ABI-encoding `function`.
    pub fn new(to: Address, function: &impl SolCall) -> Self {
        let data = function.abi_encode().into();
        Self { to, data }
    }
}
