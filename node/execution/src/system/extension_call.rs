//! Runs a call to an extension, and gives it metered access to its own part of the state (ADR 0128).

use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};

use alloy_primitives::keccak256;
use alloy_sol_types::SolEvent;
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_types::text::shortened;
use althing_types::{Address, B256, U256};
use revm::context::{Block, ContextTr, Transaction};
use revm::interpreter::CallInputs;

use super::budget::{Budget, ContractError};
use super::call::CALL_GAS;
use super::events;
use super::storage::{Storage, StorageReader, StorageWriter};
use crate::evm_hash::selector;
use crate::host::Host;
use crate::prices;

/// The cost of a hash, apart from its input. It is the work of the opcode `KECCAK256`.
const HASH_GAS: u64 = 200;
/// The number of characters of a panic's message that an error quotes.
const PANIC_CHARS_MAX: usize = 200;
/// The revert message of a call that sends coins, which no extension could pay out again. It is part of the protocol.
const NOT_PAYABLE: &str = "an extension accepts no coins";

/// One version of an extension. Once a group has run it, its behaviour must never change, including its gas: nodes
/// execute old blocks with it. Add another version instead.
#[derive(Clone, Copy, Debug)]
pub struct Extension {
    /// The name by which a group switches it on: 1 to 32 lower-case letters, digits and hyphens, beginning with a letter.
    pub name: &'static str,
    /// The version, from 1.
    pub version: u32,
    /// The Solidity signatures of its functions, such as `add(uint256)`. A call with the SM3 selector of one of them
    /// reaches `run` with the Keccak-256 selector, so the same code serves contracts of FISCO's SM compiler.
    pub functions: &'static [&'static str],
    /// Executes a call with this input, and returns its output.
    pub run: fn(&mut Context<'_, '_>, &[u8]) -> Result<Vec<u8>, Failure>,
}

/// An extension at its address in a group.
#[derive(Debug)]
pub(crate) struct ActiveExtension {
    pub(crate) address: Address,
    extension: &'static Extension,
    /// The SM3 selector and the Keccak-256 selector of each function.
    selectors: Vec<([u8; 4], [u8; 4])>,
}

impl ActiveExtension {
    pub(crate) fn new(address: Address, extension: &'static Extension) -> Self {
        let [sm3, keccak] = [SmSuite.hash_fn(), StandardSuite.hash_fn()];
        let selectors = extension.functions.iter();
        let selectors = selectors.map(|signature| (selector(sm3, signature), selector(keccak, signature)));
        Self {
            address,
            extension,
            selectors: selectors.collect(),
        }
    }

    /// Replaces the SM3 selector of one of the extension's functions with its Keccak-256 selector.
    fn canonical<'i>(&self, input: &'i [u8]) -> Cow<'i, [u8]> {
        if let Some((found, arguments)) = input.split_first_chunk()
            && self.selectors.iter().all(|(_, keccak)| keccak != found)
            && let Some((_, keccak)) = self.selectors.iter().find(|(sm3, _)| sm3 == found)
        {
            return Cow::Owned([keccak, arguments].concat());
        }
        Cow::Borrowed(input)
    }

    /// Executes a call whose input has been paid for.
    pub(super) fn call(
        &self,
        host: &mut Host<'_>,
        inputs: &CallInputs,
        input: &[u8],
        budget: &mut Budget,
    ) -> Result<Vec<u8>, ContractError> {
        budget.charge(CALL_GAS)?;
        if inputs.transfers_value() {
            return Err(ContractError::Exception(NOT_PAYABLE.to_owned()));
        }
        let mut context = Context {
            storage: Storage {
                context: host,
                budget,
                is_static: inputs.is_static,
            },
            address: self.address,
            caller: inputs.caller,
            error: None,
        };
        let input = self.canonical(input);
        let outcome = catch_unwind(AssertUnwindSafe(|| (self.extension.run)(&mut context, &input)));
        // This comes first, so that an extension cannot escape a limit by ignoring the error, or by unwrapping it.
        if let Some(error) = context.error {
            return Err(error);
        }
        let result = outcome.map_err(|panic| {
            let formatted = panic.downcast_ref::<String>().map(String::as_str);
            let message = formatted.or_else(|| panic.downcast_ref::<&str>().copied());
            let message = shortened(message.unwrap_or("no message"), PANIC_CHARS_MAX);
            let Extension { name, version, .. } = self.extension;
            ContractError::Bug(format!("version {version} of the extension {name} panicked: {message}"))
        })?;
        let bytes = result.as_ref().map_or_else(|failure| failure.0.len(), Vec::len);
        context.storage.charge_done(prices::copy_work(bytes))?;
        result.map_err(|failure| ContractError::Exception(failure.0))
    }
}

/// The failure of a call to an extension. All changes and events of the call are undone.
#[derive(Debug)]
pub struct Failure(String);

impl Failure {
    /// Reverts the call with Solidity's `Error(string)`. The caller keeps the remaining gas.
    ///
    /// Contracts can read `message`, so it must be the same in every build. Never pass on the text of a library's error.
    pub fn revert(message: impl Into<String>) -> Self {
        Self(message.into())
    }
}

/// All that an extension can see and change during one call.
///
/// A method fails if the gas or another limit is exhausted, or if it would change the state in a static call. The call
/// has then failed, whatever the extension returns, and the other methods fail too.
pub struct Context<'b, 'a> {
    storage: Storage<'b, 'a>,
    address: Address,
    caller: Address,
    /// The first error of a method.
    error: Option<ContractError>,
}

impl std::fmt::Debug for Context<'_, '_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Context").finish_non_exhaustive()
    }
}

impl<'b, 'a> Context<'b, 'a> {
    /// Returns the account or contract that calls, Solidity's `msg.sender`.
    pub const fn caller(&self) -> Address {
        self.caller
    }

    /// Returns the account that has signed the transaction, `tx.origin`. Any contract that this account calls acts with
    /// the same origin, so check permissions against [`Self::caller`] instead.
    pub fn origin(&self) -> Address {
        self.storage.context.tx().caller()
    }

    /// Returns the extension's own address in this group.
    pub const fn address(&self) -> Address {
        self.address
    }

    /// Returns the number of the block, `block.number`.
    pub fn block_number(&self) -> u64 {
        self.storage.height()
    }

    /// Returns the time of the block, `block.timestamp`: seconds since 1970, or milliseconds with `fiscoSemantics`.
    pub fn timestamp(&self) -> u64 {
        self.storage.context.block().timestamp().saturating_to()
    }

    /// Returns the chain id, `block.chainid`.
    pub const fn chain_id(&self) -> u64 {
        self.storage.context.cfg.chain_id
    }

    /// Pays for the extension's own computation. Call it before that computation, with at least one gas for each 7.5 ns.
    /// The amount also counts against the limit on a block's execution time.
    pub fn charge(&mut self, gas: u64) -> Result<(), Failure> {
        self.attempt(|storage| storage.charge(gas))
    }

    /// Returns the Keccak-256 hash of `bytes`, for example to derive a slot from a key, and charges for it.
    pub fn hash(&mut self, bytes: &[u8]) -> Result<B256, Failure> {
        self.charge(HASH_GAS.saturating_add(prices::copy_work(bytes.len())))?;
        Ok(keccak256(bytes))
    }

    /// Reads a slot of the extension's storage, and charges for it. A slot that was never written is 0.
    pub fn load(&mut self, slot: B256) -> Result<U256, Failure> {
        let address = self.address;
        self.attempt(|storage| storage.read(address, slot.into()))
    }

    /// Writes a slot of the extension's storage, and charges for it.
    pub fn store(&mut self, slot: B256, value: U256) -> Result<(), Failure> {
        let address = self.address;
        self.attempt(|storage| {
            storage.write(address, slot.into(), value)?;
            storage.hold(0)
        })
    }

    /// Emits an event from the extension's address, and charges for it.
    pub fn emit(&mut self, event: &impl SolEvent) -> Result<(), Failure> {
        let address = self.address;
        self.attempt(|storage| events::emit(storage, address, event))
    }

    /// Runs `operation` unless an earlier one has failed, and records its error.
    fn attempt<T>(
        &mut self,
        operation: impl FnOnce(&mut Storage<'b, 'a>) -> Result<T, ContractError>,
    ) -> Result<T, Failure> {
        if self.error.is_none() {
            match operation(&mut self.storage) {
                Ok(value) => return Ok(value),
                Err(error) => self.error = Some(error),
            }
        }
        Err(Failure::revert("the node has ended the call"))
    }
}
