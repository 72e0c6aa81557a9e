//! Requests for read-only execution: calls, their overrides and simulations.
//!
//! The RPC layer parses these types from JSON, and the execution crate runs them.

use std::collections::BTreeMap;

use alloy_consensus::TxType;
use alloy_eips::eip2930::AccessList;
use alloy_eips::eip7702::SignedAuthorization;

use crate::{Address, B256, Bytes, U256};

/// The parameters of a call. The default is sent from the zero address with no recipient, so it creates an empty contract.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallRequest {
    /// The sender. Any address is accepted, even a contract or an account that does not exist.
    pub from: Address,
    /// The recipient, or `None` to create a contract.
    pub to: Option<Address>,
    /// The gas limit, or `None` for the maximum allowed.
    pub gas: Option<u64>,
    /// The value to transfer, which the sender's balance must cover.
    pub value: U256,
    /// The call data, or the initialisation code of a new contract.
    pub input: Bytes,
    /// Whether the request came through FISCO's `call` method, which fails if input is sent to an address without code.
    pub is_fisco: bool,
    /// Addresses and slots that are warm from the start (EIP-2930).
    pub access_list: AccessList,
    /// The EIP-7702 authorisations to apply before the call runs.
    pub authorizations: Vec<SignedAuthorization>,
}

/// Account state to substitute for the duration of a call.
pub type StateOverrides = BTreeMap<Address, AccountOverride>;

/// Overrides for one account; `None` keeps the stored value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccountOverride {
    pub balance: Option<U256>,
    pub nonce: Option<u64>,
    pub code: Option<Bytes>,
    pub storage: StorageOverride,
}

/// The way in which a call overrides an account's storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum StorageOverride {
    /// The storage is left unchanged.
    #[default]
    Keep,
    /// These slots replace the whole storage, so all others are zero (`state`).
    Replace(BTreeMap<U256, U256>),
    /// These slots are overridden, and all others keep their values (`stateDiff`).
    Patch(BTreeMap<U256, U256>),
}

/// Overrides for the block environment; `None` keeps the block's value. The base fee is always 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockOverrides {
    /// The block height, which `NUMBER` returns.
    pub number: Option<u64>,
    /// The block time in seconds since 1970, even in groups whose contracts see milliseconds.
    pub timestamp: Option<u64>,
    /// The block's gas limit, which `GASLIMIT` returns.
    pub gas_limit: Option<u64>,
    /// The value of `COINBASE`.
    pub beneficiary: Option<Address>,
    /// The value of `PREVRANDAO`.
    pub prevrandao: Option<B256>,
}

/// The answer to `eth_createAccessList`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessListOutcome {
    /// The accessed accounts and slots, in ascending order.
    pub access_list: AccessList,
    /// The gas the call uses with this list.
    pub gas_used: u64,
    /// Why the call fails with this list, if it does.
    pub error: Option<String>,
}

/// The parameters of an `eth_simulateV1` request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Simulation {
    pub blocks: Vec<BlockPlan>,
    /// Whether calls must satisfy the rules of real transactions on nonces, fees and metered execution time. A contract
    /// may still be the sender.
    pub validation: bool,
    /// Whether each value transfer is reported as a synthetic ERC-20 `Transfer` log.
    pub trace_transfers: bool,
}

/// The overrides and calls of one block to simulate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockPlan {
    /// Account overrides, which are applied before the block's first call and persist in later blocks.
    pub state: StateOverrides,
    /// Overrides of this block's fields. If `gas_limit` is set, the calls share that gas as on Ethereum; otherwise each
    /// gets a transaction's limit.
    pub block: BlockOverrides,
    /// The value of `BASEFEE` and `GASPRICE`. It is not charged.
    pub base_fee: u64,
    /// The value of `BLOBBASEFEE`.
    pub blob_base_fee: Option<u64>,
    /// Relocates Ethereum's precompiled contracts for this block. Maps each original address to the new one.
    pub moves: BTreeMap<Address, Address>,
    pub calls: Vec<PlannedCall>,
}

/// A call to simulate, with the additional fields needed to represent it as a transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlannedCall {
    pub request: CallRequest,
    /// The transaction's nonce, or `None` for the sender's next nonce.
    pub nonce: Option<u64>,
    /// The transaction type, which must support the request's access list and authorisations.
    pub kind: TxType,
    /// The maximum fee per gas, in wei.
    pub max_fee: u128,
    /// The maximum priority fee per gas, in wei.
    pub tip: u128,
}
