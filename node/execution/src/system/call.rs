//! The interface that every system contract implements (`Contract`), and the context that it receives with each call
//! (`Call`).

use althing_crypto::Suite;
use althing_governance::{BlockTime, Governance, GovernanceRefusal, SystemConfig};
use althing_types::genesis::EvmOptions;
use althing_types::{Address, B256, NodeId, StateError};
use revm::context::{Block, ContextTr, Transaction};

use super::addresses::GOVERNANCE;
use super::budget::{Budget, ContractError};
use super::storage::{AddressKind, Storage, address_kind};
use crate::host::Host;

/// The base cost, as both gas and work (metered execution time), of calling a system contract that charges separately
/// for each storage access.
pub(super) const CALL_GAS: u64 = 400;

/// The definition of a system contract: its address, ABI, base cost and implementation.
pub(super) struct Contract {
    pub address: Address,
    /// The signatures of the contract's functions, from which their SM3 selectors are computed.
    pub interfaces: &'static [&'static [&'static str]],
    /// Returns the cost, as both gas and work (metered execution time), that is charged for an input before `run`.
    /// Copying the input is charged separately.
    pub gas: fn(&[u8]) -> u64,
    /// Executes a call. The input's selector has already been converted to its Keccak-256 form.
    pub run: fn(&mut Call<'_, '_>, &[u8]) -> Result<Reply, ContractError>,
}

/// A genesis option that a system contract requires.
///
/// In a group without the option, the address has no placeholder code and is cold, and calls to it revert. A call to an
/// empty account would succeed, which a caller could mistake for a result.
pub(super) struct GenesisOption {
    pub is_set: fn(EvmOptions) -> bool,
    /// The revert message in a group without the option. Contracts can read it, so its wording is part of the protocol.
    pub refusal: &'static str,
}

/// The result of a system contract's function.
pub(super) enum Reply {
    /// The return data of a call that did not change the governance state.
    Output(Vec<u8>),
    /// The return data of a call that changed the governance state, which `governance_state::update` then stores.
    GovernanceChanged(Vec<u8>),
    /// The function is unknown or its arguments are malformed, so the call halts exceptionally.
    Unknown,
}

/// The context of one call to a system contract.
pub(super) struct Call<'b, 'a> {
    pub context: &'b mut Host<'a>,
    pub budget: &'b mut Budget,
    pub is_static: bool,
    /// Whether the call transfers coins.
    pub(super) has_value: bool,
    /// `msg.sender`: the account or contract that calls.
    pub(super) caller: Address,
    /// The called address, which matters for a contract that serves several addresses.
    pub(super) address: Address,
    pub suite: &'b dyn Suite,
    /// The number of `TIMESTAMP` units per second: 1, or 1,000 with millisecond timestamps.
    pub(super) ticks_per_second: u64,
    /// The system configuration that applies to the current block.
    pub in_force: &'b SystemConfig,
    pub is_first_transaction: bool,
}

impl<'a> Call<'_, 'a> {
    /// Charges `cost` as both gas and work (metered execution time). Call this before the operation that it pays for.
    pub(super) fn charge(&mut self, cost: u64) -> Result<(), ContractError> {
        self.budget.charge(cost)
    }

    /// Returns access to contract storage that charges for each read and write, and rejects writes in a static call.
    pub(super) fn storage(&mut self) -> Storage<'_, 'a> {
        Storage {
            context: self.context,
            budget: self.budget,
            is_static: self.is_static,
        }
    }

    /// Returns the current block's height and time. The time is rounded down to a whole second, even if contracts see
    /// milliseconds.
    pub(super) fn now(&self) -> BlockTime {
        let block = self.context.block();
        BlockTime {
            height: block.number().saturating_to(),
            unix_ms: (block.timestamp().saturating_to::<u64>() / self.ticks_per_second).saturating_mul(1_000),
        }
    }

    /// Returns the transaction's signer (`tx.origin`). Any contract that the signer calls can use a permission that is
    /// checked against it, so a new system contract should authorise `caller` instead.
    pub(super) fn signer(&self) -> Address {
        self.context.tx().caller()
    }

    /// Returns the account that acts as a governance committee member in this call: the transaction's signer. Fails if
    /// the call came through other code (ADR 0068), except in a group without a committee, where any account may decide.
    pub(super) fn voter(&self, governance: &Governance) -> Result<Address, GovernanceRefusal> {
        // Comparing the caller with the signer would admit code to which the signer has delegated (EIP-7702).
        if self.is_transaction_to(self.address) || governance.seats().is_empty() {
            Ok(self.signer())
        } else {
            Err(GovernanceRefusal::NoSeat(self.caller))
        }
    }

    /// Returns the hash and the time (in milliseconds since 1970) of an earlier block, if it exists.
    pub(super) fn ancestor(&mut self, height: u64) -> Result<Option<(B256, u64)>, StateError> {
        self.context.db_mut().ancestor(height)
    }

    pub(super) fn is_signed(&self, node: &NodeId, digest: &B256, signature: &[u8]) -> bool {
        self.suite.verify_node(node.as_bytes(), digest, signature).is_ok()
    }

    /// Returns whether the running transaction is the first of its block and calls the governance contract directly.
    pub(super) fn is_first_call_of_block(&self) -> bool {
        // A system contract makes no calls, so a transaction to it has no other frame.
        self.is_first_transaction && self.is_transaction_to(GOVERNANCE)
    }

    /// Returns whether the running transaction is addressed to `contract`.
    pub(super) fn is_transaction_to(&self, contract: Address) -> bool {
        self.context.tx().kind().to() == Some(&contract)
    }

    pub(super) fn address_kind(&mut self, address: Address) -> Result<AddressKind, StateError> {
        address_kind(self.context, address)
    }
}

pub(super) fn selector(input: &[u8]) -> Option<[u8; 4]> {
    input.first_chunk().copied()
}
