//! Routes the EVM's calls to system contracts, extensions, table handles and Ethereum's precompiles, and converts their results for
//! revm.

use alloy_primitives::map::{AddressMap, AddressSet};
use althing_governance::SystemConfig;
use althing_types::{Address, Bytes};
use revm::context::ContextError;
use revm::handler::{EthPrecompiles, PrecompileProvider};
use revm::interpreter::{CallInputs, Gas, InstructionResult, InterpreterResult};
use revm::primitives::hardfork::SpecId;

use super::budget::{Budget, ContractError};
use super::call::{Call, Contract, Reply};
use super::contracts;
use super::extension_call::ActiveExtension;
use super::selectors::canonical;
use crate::evm_hash::error_output;
use crate::host::Host;
use crate::receipt::status;
use crate::{Rules, precompiles, prices};

/// The work (metered execution time) counted for formatting and encoding a system contract's revert message.
const EXCEPTION_WORK: u64 = 600;
/// The work (metered execution time) counted for calling a system contract that the group's genesis does not enable.
const REFUSAL_WORK: u64 = 500;

/// The code that serves a call.
enum Callee<'a> {
    BuiltIn(&'static Contract),
    Extension(&'a ActiveExtension),
}

/// The provider of all built-in contracts for revm: Ethereum's precompiles and the system contracts.
pub(crate) struct Contracts {
    ethereum: EthPrecompiles,
    addresses: AddressSet,
    pub(crate) rules: Rules,
    in_force: SystemConfig,
    /// Whether the first transaction of a block is running.
    pub(crate) is_first_transaction: bool,
    /// The precompiles that a simulation has relocated. Maps an address to the original address of the precompile that
    /// runs there, or to `None` if the account's own code runs instead.
    pub(crate) moved: AddressMap<Option<Address>>,
}

impl Contracts {
    pub(crate) fn new(rules: &Rules, in_force: SystemConfig) -> Self {
        let ethereum = EthPrecompiles::new(rules.spec());
        let mut addresses = ethereum.warm_addresses().clone();
        addresses.extend(contracts::contracts(rules.version(), rules.options()).map(|contract| contract.address));
        addresses.extend(rules.extension_addresses());
        Self {
            ethereum,
            addresses,
            rules: rules.clone(),
            in_force,
            is_first_transaction: false,
            moved: AddressMap::default(),
        }
    }

    fn call(
        &self,
        callee: Callee<'_>,
        context: &mut Host<'_>,
        inputs: &CallInputs,
        budget: &mut Budget,
    ) -> Result<Vec<u8>, ContractError> {
        // DELEGATECALL and CALLCODE would run it on the storage of the caller.
        if inputs.target_address != inputs.bytecode_address {
            return Err(ContractError::Halt(InstructionResult::PrecompileError));
        }
        // Charge before copying the input, so that a call without gas cannot make a node copy megabytes.
        budget.charge(prices::copy_work(inputs.input.len()))?;
        let input = inputs.input.bytes(context);
        let contract = match callee {
            Callee::BuiltIn(contract) => contract,
            Callee::Extension(extension) => return extension.call(context, inputs, &input, budget),
        };
        let input = &*canonical(&input);
        budget.charge((contract.gas)(input))?;
        let mut call = Call {
            context,
            budget,
            is_static: inputs.is_static,
            has_value: inputs.transfers_value(),
            caller: inputs.caller,
            address: inputs.bytecode_address,
            suite: &**self.rules.suite(),
            ticks_per_second: self.rules.ticks_per_second(),
            in_force: &self.in_force,
            is_first_transaction: self.is_first_transaction,
        };
        match (contract.run)(&mut call, input)? {
            Reply::Output(output) | Reply::GovernanceChanged(output) => Ok(output),
            Reply::Unknown => Err(ContractError::Halt(InstructionResult::PrecompileError)),
        }
    }
}

impl<'a> PrecompileProvider<Host<'a>> for Contracts {
    type Output = InterpreterResult;

    fn set_spec(&mut self, spec: SpecId) -> bool {
        PrecompileProvider::<Host<'a>>::set_spec(&mut self.ethereum, spec)
    }

    fn run(&mut self, context: &mut Host<'a>, inputs: &CallInputs) -> Result<Option<InterpreterResult>, String> {
        if let Some(original) = self.moved.get(&inputs.bytecode_address) {
            return precompiles::run_moved(&mut self.ethereum, context, inputs, *original);
        }
        let handle = context.chain.handles.get(&inputs.bytecode_address);
        let of_handle = handle.map(|_| Ok(&contracts::handles::CONTRACT));
        let listed = contracts::find(context.chain.version, self.rules.options(), &inputs.bytecode_address);
        let callee = match listed.or(of_handle) {
            None if let Some(extension) = self.rules.extension(&inputs.bytecode_address) => {
                Callee::Extension(extension)
            }
            None => return precompiles::run(&mut self.ethereum, context, inputs),
            Some(Ok(contract)) => Callee::BuiltIn(contract),
            Some(Err(refusal)) => {
                context.chain.meter.count(REFUSAL_WORK);
                let output = error_output(refusal, context.chain.hash);
                let gas = Gas::new(inputs.gas_limit);
                return Ok(Some(InterpreterResult::new(InstructionResult::Revert, output, gas)));
            }
        };
        let mut budget = Budget::new(inputs.gas_limit, context.chain.meter.left());
        let outcome = self.call(callee, context, inputs, &mut budget);
        context.chain.meter.count(budget.work_used);
        crate::footprint::settle(context);
        let mut gas = Gas::new(inputs.gas_limit);
        gas.set_remaining(budget.gas_left);
        let (result, output) = match outcome {
            Ok(output) => (InstructionResult::Return, output.into()),
            Err(ContractError::Halt(result)) => {
                // A halt that a list of writers causes is turned into a revert, which keeps its gas.
                if context.chain.write_denial(result).is_none() {
                    gas.spend_all();
                }
                (result, Bytes::new())
            }
            Err(ContractError::Exception(message)) => {
                context.chain.meter.count(EXCEPTION_WORK);
                // A system contract makes no calls, so a transaction to it has no other frame.
                if context.tx.kind.to() == Some(&inputs.bytecode_address) {
                    context.chain.revert_status = status::PRECOMPILED_ERROR;
                }
                (InstructionResult::Revert, error_output(&message, context.chain.hash))
            }
            Err(ContractError::Revert(output)) => (InstructionResult::Revert, output),
            Err(ContractError::Bug(message)) => {
                context.error = Err(ContextError::Custom(message));
                (InstructionResult::FatalExternalError, Bytes::new())
            }
            Err(ContractError::State(error)) => {
                context.error = Err(ContextError::Db(error.into()));
                (InstructionResult::FatalExternalError, Bytes::new())
            }
        };
        Ok(Some(InterpreterResult::new(result, output, gas)))
    }

    fn warm_addresses(&self) -> &AddressSet {
        &self.addresses
    }
}
