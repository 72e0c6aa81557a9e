//! Reads the system contracts' lists for permission checks, without changing the state.

use alloy_sol_types::SolCall;
use althing_governance::abi::{aliveCall, recoverCall};
use althing_types::permissions::Permission;
use althing_types::{Address, StateError, StateReader, U256};
use revm::context::TxEnv;

use super::access_table::{self, Table};
use super::account_index;
use super::addresses::GOVERNANCE;
use super::managers;
use super::permits;
use super::selectors::canonical_selector;
use super::storage::UnmeteredStorage;
use crate::denial::DenialReason;
use crate::host::Host;
use crate::prices;

/// Returns whether a transaction submits a node's signed proof that it is running (`alive`), or the signed document
/// that restarts a group after a lost quorum (`recover`). These are authorised by the signatures in their input rather
/// than by their sender, so they must not transfer any of the sender's coins.
pub(crate) fn is_authorised_by_content(transaction: &TxEnv) -> bool {
    let called = canonical_selector(&transaction.data);
    let carries_signatures =
        called.is_some_and(|selector| [aliveCall::SELECTOR, recoverCall::SELECTOR].contains(&selector));
    transaction.kind.to() == Some(&GOVERNANCE) && carries_signatures && transaction.value.is_zero()
}

/// Returns whether a transaction is of a kind that nodes send from accounts without the permission `send`. It must
/// transfer no value, and be one of these:
///
/// - a node's signed proof that it is running, which names a recent block;
/// - an empty transaction to the sender itself, which makes an idle group produce such a block;
/// - the signed document that restarts a group after a lost quorum.
pub(crate) fn is_of_a_node(transaction: &TxEnv) -> bool {
    let is_empty = transaction.kind.to() == Some(&transaction.caller) && transaction.data.is_empty();
    (is_empty && transaction.value.is_zero()) || is_authorised_by_content(transaction)
}

/// Returns whether the group restricts which accounts may send transactions.
pub(crate) fn is_sending_closed(host: &mut Host<'_>) -> Result<bool, StateError> {
    Ok(!permits::mask(&mut UnmeteredStorage(host), Permission::Send)?.is_zero())
}

/// Returns whether `account` may send a transaction to `to`, or to any address if `to` is `None`.
pub(crate) fn may_send(host: &mut Host<'_>, account: Address, to: Option<Address>) -> Result<bool, StateError> {
    let storage = &mut UnmeteredStorage(host);
    let mask = permits::mask(storage, Permission::Send)?;
    permits::may_send(storage, mask, account, to)
}

/// Reads the bit mask of the permission `send`, for use with [`may_send_in`]. It is zero if everyone may send.
pub(crate) fn send_mask_in(mut state: &dyn StateReader) -> Result<U256, StateError> {
    permits::mask(&mut state, Permission::Send)
}

/// Returns whether `account` may send a transaction to `to`. Unlike [`may_send`], it reads a given state and needs no
/// running EVM.
pub(crate) fn may_send_in(
    mut state: &dyn StateReader,
    mask: U256,
    account: Address,
    to: Option<Address>,
) -> Result<bool, StateError> {
    permits::may_send(&mut state, mask, account, to)
}

/// Returns whether the governance committee has frozen `account`, so that its transactions are denied.
pub(crate) fn is_account_frozen(host: &mut Host<'_>, account: Address) -> Result<bool, StateError> {
    account_index::is_frozen(&mut UnmeteredStorage(host), account)
}

/// Like [`is_account_frozen`], but reads a given state and needs no running EVM.
pub(crate) fn is_account_frozen_in(mut state: &dyn StateReader, account: Address) -> Result<bool, StateError> {
    account_index::is_frozen(&mut state, account)
}

/// Returns whether `contract` is frozen, so that calls to it are denied.
pub(crate) fn is_contract_frozen(host: &mut Host<'_>, contract: Address) -> Result<bool, StateError> {
    if !managers::any_frozen(&mut UnmeteredStorage(host))? {
        return Ok(false);
    }
    let known = host.chain.slots.records.entry(contract);
    let slot = *known.or_insert_with(|| managers::record_slot(contract));
    managers::is_frozen_at(&mut UnmeteredStorage(host), slot)
}

/// Returns the reason why `account` may not deploy contracts at `height`, or `None` if it may.
pub(crate) fn check_deployer(
    host: &mut Host<'_>,
    account: Address,
    height: u64,
) -> Result<Option<DenialReason>, StateError> {
    let storage = &mut UnmeteredStorage(host);
    let mask = permits::mask(storage, Permission::Deploy)?;
    let reason = if mask.is_zero() {
        DenialReason::Deployment(account)
    } else {
        DenialReason::Unlisted(Permission::Deploy, account)
    };
    Ok((!permits::may_deploy(storage, mask, account, height)?).then_some(reason))
}

/// Returns whether `contract` is a registered factory, which may create contracts for any signer.
pub(crate) fn is_factory(host: &mut Host<'_>, contract: Address) -> Result<bool, StateError> {
    permits::is_factory(&mut UnmeteredStorage(host), contract)
}

/// Returns whether any contract has a list of permitted writers.
pub(crate) fn any_write_rules(host: &mut Host<'_>) -> Result<bool, StateError> {
    access_table::any_contract(&mut UnmeteredStorage(host))
}

/// Returns the reason why the frame that is starting may not change state through `contract` at `height`, if any.
///
/// The signer and every account in between must be writers. If only the last caller were checked, foreign code could
/// take a detour through a listed contract.
pub(crate) fn check_writers(
    host: &mut Host<'_>,
    contract: Address,
    height: u64,
) -> Result<Option<DenialReason>, StateError> {
    let account = host.tx.caller;
    let (list, slot) = locate_writer(host, contract, account);
    if list.is_open(&mut UnmeteredStorage(host), height)? {
        return Ok(None);
    }
    if !list.admits_at(&mut UnmeteredStorage(host), slot, height)? {
        return Ok(Some(DenialReason::Write { account, contract }));
    }
    let mut depth = 1;
    while let Some(caller) = host.chain.callers.get(depth).copied() {
        depth += 1;
        let (_, slot) = locate_writer(host, contract, caller);
        if caller != contract && !list.admits_at(&mut UnmeteredStorage(host), slot, height)? {
            return Ok(Some(DenialReason::WriteThrough { caller, contract }));
        }
    }
    Ok(None)
}

/// Returns the list of writers of `contract` and the index slot of `account` in it, and counts the work (metered
/// execution time) of checking that account.
fn locate_writer(host: &mut Host<'_>, contract: Address, account: Address) -> (Table, U256) {
    host.chain.meter.count(prices::WRITER_CHECK_WORK);
    let (head, slot) = *host.chain.slots.rows.entry((contract, account)).or_insert_with(|| {
        host.chain.meter.count(prices::COLD_WRITER_CHECK_WORK);
        let table = Table::contract(contract);
        (table.head, table.index_slot(account))
    });
    (Table::contract_at(head), slot)
}

/// Returns whether the signer becomes the manager of a contract that `creator` is about to create.
///
/// Anyone can be the first to call a public factory, and others may depend on the new contract or have funded its
/// address. The same holds for whatever the new contract creates in turn.
pub(crate) fn signer_manages_creation(host: &mut Host<'_>, creator: Address) -> Result<bool, StateError> {
    let signer = host.tx.caller;
    let account = host.journaled_state.inner.state.get(&creator);
    if let Some(account) = account
        && account.is_created_locally()
        && let Some(is_managed) = host.chain.creations.get(&creator)
    {
        return Ok(*is_managed);
    }
    if creator == signer {
        return Ok(true);
    }
    let managers = managers::list(&mut UnmeteredStorage(host), creator)?;
    host.chain
        .meter
        .count(managers.len() as u64 * prices::MANAGER_CHECK_WORK);
    Ok(managers.contains(&signer))
}

/// Records a new contract and its first manager (an account that may freeze it), if it has one. The cost of
/// the creation already covers this write.
pub(crate) fn record_creation(host: &mut Host<'_>, contract: Address) -> Result<(), StateError> {
    let manager = (host.chain.creations.get(&contract) == Some(&true)).then_some(host.tx.caller);
    managers::record_creation(&mut UnmeteredStorage(host), contract, manager)
}
