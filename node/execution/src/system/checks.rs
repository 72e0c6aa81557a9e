//! Reads the system contracts' lists for permission checks, without side effects.

use alloy_sol_types::SolCall;
use althing_governance::abi::{aliveCall, recoverCall};
use althing_governance::fisco_abi::DEPLOY_TABLE;
use althing_types::{Address, StateError};
use revm::context::TxEnv;

use super::access_table::{self, Table};
use super::account_index;
use super::addresses::GOVERNANCE;
use super::budget::ContractError;
use super::contracts::lifecycle;
use super::selectors::canonical_selector;
use super::storage::{Storage, UnmeteredReader};
use crate::host::Host;

/// Whether a transaction is authorised by the signatures in its input: proofs of life, recoveries.
pub(crate) fn is_authorised_by_content(transaction: &TxEnv) -> bool {
    let called = canonical_selector(&transaction.data);
    let carries_signatures =
        called.is_some_and(|selector| [aliveCall::SELECTOR, recoverCall::SELECTOR].contains(&selector));
    transaction.kind.to() == Some(&GOVERNANCE) && carries_signatures
}

/// Whether transactions of an account do nothing.
pub(crate) fn is_account_frozen(host: &mut Host<'_>, account: Address) -> Result<bool, StateError> {
    account_index::is_frozen(&mut UnmeteredReader(host), account)
}

/// Whether a contract is not to be called.
pub(crate) fn is_contract_frozen(host: &mut Host<'_>, contract: Address) -> Result<bool, StateError> {
    if !lifecycle::any_frozen(&mut UnmeteredReader(host))? {
        return Ok(false);
    }
    let known = host.chain.slots.records.entry(contract);
    let slot = *known.or_insert_with(|| lifecycle::record_slot(contract));
    lifecycle::is_frozen_at(&mut UnmeteredReader(host), slot)
}

/// Whether an account may create contracts.
pub(crate) fn may_deploy(host: &mut Host<'_>, account: Address, height: u64) -> Result<bool, StateError> {
    Table::named(DEPLOY_TABLE).admits(&mut UnmeteredReader(host), account, height)
}

/// Whether any contract restricts its writers.
pub(crate) fn any_write_rules(host: &mut Host<'_>) -> Result<bool, StateError> {
    access_table::any_contract(&mut UnmeteredReader(host))
}

/// Whether an account may write to a contract.
pub(crate) fn may_write(
    host: &mut Host<'_>,
    contract: Address,
    account: Address,
    height: u64,
) -> Result<bool, StateError> {
    let (head, slot) = *host.chain.slots.rows.entry((contract, account)).or_insert_with(|| {
        let table = Table::contract(contract);
        (table.head, table.index_slot(account))
    });
    Table::contract_at(head).admits_at(&mut UnmeteredReader(host), slot, height)
}

/// Makes the signer the first manager of a contract. It is a part of what the creation was paid for.
pub(crate) fn record_creation(host: &mut Host<'_>, contract: Address) -> Result<(), StateError> {
    let mut storage = Storage {
        context: host,
        budget: None,
        is_static: false,
    };
    match lifecycle::record_creation(&mut storage, contract) {
        Ok(()) => Ok(()),
        Err(ContractError::State(error)) => Err(error),
        Err(ContractError::Halt(result)) => Err(StateError(format!("a creation cannot be recorded: {result:?}"))),
        Err(ContractError::Exception(why)) => Err(StateError(format!("a creation cannot be recorded: {why}"))),
    }
}
