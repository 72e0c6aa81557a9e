//! The one shape of a system contract and of a call to it.

use althing_crypto::Suite;
use althing_governance::{BlockTime, Governance, GovernanceRefusal, SystemConfig};
use althing_types::genesis::EvmOptions;
use althing_types::{Address, B256, NodeId, StateError};
use revm::context::{Block, ContextTr, Transaction};

use super::addresses::GOVERNANCE;
use super::budget::{Budget, ContractError};
use super::storage::{AddressKind, Storage, address_kind};
use crate::host::Host;

/// The base price, as gas and as work, of a contract that pays for each word and value that it uses.
pub(super) const CALL_GAS: u64 = 400;

pub(super) struct Contract {
    pub address: Address,
    /// The signatures of its functions, from which their SM3 selectors are computed.
    pub interfaces: &'static [&'static [&'static str]],
    /// The gas and work that are charged for an input before `run`, beside that for copying it.
    pub gas: fn(&[u8]) -> u64,
    /// The input begins with the Keccak-256 selector in both editions.
    pub run: fn(&mut Call<'_, '_>, &[u8]) -> Result<Reply, ContractError>,
}

/// An option of the genesis without which a group lacks a contract. Its address then has no stub and is cold, and a call reverts:
/// as an empty account it would succeed, which a caller could take for an answer.
pub(super) struct GenesisOption {
    pub is_set: fn(EvmOptions) -> bool,
    /// The message of that revert. Contracts can read it, so it is part of the protocol version.
    pub refusal: &'static str,
}

pub(super) enum Reply {
    /// The output of a call that leaves the governance value as it is.
    Output(Vec<u8>),
    /// An output that makes `governance_state::update` write the governance value.
    GovernanceChanged(Vec<u8>),
    /// An unknown function or malformed arguments: the frame ends as an exception.
    Unknown,
}

pub(super) struct Call<'b, 'a> {
    pub context: &'b mut Host<'a>,
    pub budget: &'b mut Budget,
    pub is_static: bool,
    /// `msg.sender`: the account or contract that calls.
    pub(super) caller: Address,
    /// The address that is called, for a contract that answers at several.
    pub(super) address: Address,
    pub suite: &'b dyn Suite,
    /// The units of the block environment's time in a second.
    pub(super) ticks_per_second: u64,
    /// The limits of the current block.
    pub in_force: &'b SystemConfig,
    pub is_first_transaction: bool,
}

impl<'a> Call<'_, 'a> {
    /// Charges gas and as much work. To be called before the work that it pays for.
    pub(super) fn charge(&mut self, cost: u64) -> Result<(), ContractError> {
        self.budget.charge(cost)
    }

    /// Charges each read and write, and refuses writes in a static call.
    pub(super) fn storage(&mut self) -> Storage<'_, 'a> {
        Storage {
            context: self.context,
            budget: Some(self.budget),
            is_static: self.is_static,
        }
    }

    /// In whole seconds, whatever contracts see.
    pub(super) fn now(&self) -> BlockTime {
        let block = self.context.block();
        BlockTime {
            height: block.number().saturating_to(),
            unix_ms: (block.timestamp().saturating_to::<u64>() / self.ticks_per_second).saturating_mul(1_000),
        }
    }

    /// The signer of the transaction, also when a contract calls. Any code that the signer runs can use a right that is checked against
    /// it, so a new contract should authorise `caller` instead.
    pub(super) fn signer(&self) -> Address {
        self.context.tx().caller()
    }

    /// The account whose seat, if it has one, counts in this call: the signer, and only where it is the caller too (ADR 0068).
    /// Without a committee every account decides, so a contract in between gains nothing and is let through.
    pub(super) fn voter(&self, governance: &Governance) -> Result<Address, GovernanceRefusal> {
        if self.caller == self.signer() || governance.seats().is_empty() {
            Ok(self.signer())
        } else {
            Err(GovernanceRefusal::NoSeat(self.caller))
        }
    }

    /// The hash of an earlier block, and its time in milliseconds since 1970.
    pub(super) fn ancestor(&mut self, height: u64) -> Result<Option<(B256, u64)>, StateError> {
        self.context.db_mut().ancestor(height)
    }

    pub(super) fn is_signed(&self, node: &NodeId, digest: &B256, signature: &[u8]) -> bool {
        self.suite.verify_node(node.as_bytes(), digest, signature).is_ok()
    }

    /// With the hash of the edition, which may differ from that of the EVM.
    pub(super) fn hash(&self, bytes: &[u8]) -> B256 {
        (self.suite.hash_fn())(bytes)
    }

    /// Whether the first transaction of the block calls the governance contract directly.
    pub(super) fn is_first_call_of_block(&self) -> bool {
        // A system contract makes no calls, so a transaction to it has no other frame.
        self.is_first_transaction && self.context.tx().kind().to() == Some(&GOVERNANCE)
    }

    pub(super) fn address_kind(&mut self, address: Address) -> Result<AddressKind, StateError> {
        address_kind(self.context, address)
    }
}

pub(super) fn selector(input: &[u8]) -> Option<[u8; 4]> {
    input.first_chunk().copied()
}
