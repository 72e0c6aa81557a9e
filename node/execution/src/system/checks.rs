//! Reads the system contracts' lists for permission checks, without side effects.

use alloy_sol_types::SolCall;
use althing_governance::abi::{aliveCall, recoverCall};
use althing_types::permissions::Permission;
use althing_types::{Address, StateError, StateReader, U256};
use revm::context::TxEnv;

use super::access_table::{self, Table};
use super::account_index;
use super::addresses::GOVERNANCE;
use super::budget::ContractError;
use super::contracts::lifecycle;
use super::permits;
use super::selectors::canonical_selector;
use super::storage::{Storage, UnmeteredReader};
use crate::denial::DenialReason;
use crate::host::Host;

/// Whether a transaction is authorised by the signatures in its input: proofs of life, recoveries.
pub(crate) fn is_authorised_by_content(transaction: &TxEnv) -> bool {
    let called = canonical_selector(&transaction.data);
    let carries_signatures =
        called.is_some_and(|selector| [aliveCall::SELECTOR, recoverCall::SELECTOR].contains(&selector));
    transaction.kind.to() == Some(&GOVERNANCE) && carries_signatures
}

/// Whether a transaction is of the kinds that nodes send from accounts that no list knows. One to its own sender, without input and value,
/// only causes a block that a proof of life can be about.
pub(crate) fn is_of_a_node(transaction: &TxEnv) -> bool {
    let is_empty = transaction.kind.to() == Some(&transaction.caller) && transaction.data.is_empty();
    transaction.value.is_zero() && (is_empty || is_authorised_by_content(transaction))
}

/// Whether the permission send admits less than everybody.
pub(crate) fn is_sending_closed(host: &mut Host<'_>) -> Result<bool, StateError> {
    Ok(!permits::mask(&mut UnmeteredReader(host), Permission::Send)?.is_zero())
}

/// Whether an account may send a transaction to this address; without one, whether it may send any.
pub(crate) fn may_send(host: &mut Host<'_>, account: Address, to: Option<Address>) -> Result<bool, StateError> {
    let storage = &mut UnmeteredReader(host);
    let mask = permits::mask(storage, Permission::Send)?;
    permits::may_send(storage, mask, account, to)
}

/// The word that [`may_send_in`] needs; zero while everybody may send.
pub(crate) fn send_mask_in(mut state: &dyn StateReader) -> Result<U256, StateError> {
    permits::mask(&mut state, Permission::Send)
}

/// [`may_send`] outside of execution.
pub(crate) fn may_send_in(
    mut state: &dyn StateReader,
    mask: U256,
    account: Address,
    to: Option<Address>,
) -> Result<bool, StateError> {
    permits::may_send(&mut state, mask, account, to)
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

/// Returns the rule by which an account may not create contracts, if any.
pub(crate) fn check_deployer(
    host: &mut Host<'_>,
    account: Address,
    height: u64,
) -> Result<Option<DenialReason>, StateError> {
    let storage = &mut UnmeteredReader(host);
    let mask = permits::mask(storage, Permission::Deploy)?;
    let reason = if mask.is_zero() {
        DenialReason::Deployment(account)
    } else {
        DenialReason::Unlisted(Permission::Deploy, account)
    };
    Ok((!permits::may_deploy(storage, mask, account, height)?).then_some(reason))
}

/// Whether a contract may create contracts for any signer.
pub(crate) fn is_factory(host: &mut Host<'_>, contract: Address) -> Result<bool, StateError> {
    permits::is_factory(&mut UnmeteredReader(host), contract)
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
