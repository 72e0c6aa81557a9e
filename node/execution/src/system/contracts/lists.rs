//! Althing's additions to system contract 0x1005. With them, administrators appointed by the committee maintain lists
//! of accounts that have the permissions `send` and `deploy`.

use alloy_primitives::U256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::Governance;
use althing_governance::abi::LISTED_MAX;
use althing_governance::abi::Lists::{addAccountsCall, isPermittedCall, listAccountsCall, removeAccountsCall};
use althing_types::Address;
use althing_types::permissions::{Grantee, Permission};

use crate::host::delegate_of;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Reply, selector};
use crate::system::permits::{self, List};
use crate::system::storage::{StorageReader, StorageWriter};

/// Runs a function on the account lists through which appointed administrators grant the permissions `send` and
/// `deploy`. Returns `None` if `input` calls none of these functions.
pub(super) fn run(
    governance: &Governance,
    call: &mut Call<'_, '_>,
    input: &[u8],
) -> Option<Result<Reply, ContractError>> {
    let output = match selector(input)? {
        addAccountsCall::SELECTOR => {
            addAccountsCall::abi_decode(input).map(|it| set(governance, call, &it.permission, &it.accounts, true))
        }
        removeAccountsCall::SELECTOR => {
            removeAccountsCall::abi_decode(input).map(|it| set(governance, call, &it.permission, &it.accounts, false))
        }
        listAccountsCall::SELECTOR => listAccountsCall::abi_decode(input).map(|it| list(call, &it)),
        isPermittedCall::SELECTOR => isPermittedCall::abi_decode(input).map(|it| is_permitted(call, &it)),
        _ => return None,
    };
    Some(output.map_or(Ok(Reply::Unknown), |output| output.map(Reply::Output)))
}

fn of_accounts(name: &str) -> Result<Permission, ContractError> {
    let found = name.parse().ok().filter(|permission| *permission != Permission::Read);
    found.ok_or_else(|| ContractError::Exception("only the permissions send and deploy have accounts".to_owned()))
}

/// Adds accounts to the calling administrator's list of accounts that have `permission`, or removes them, and returns
/// the ABI-encoded number of changes.
///
/// The direct caller is checked instead of the signer, so a contract can be an administrator, and contracts that an
/// administrator calls gain no rights.
fn set(
    governance: &Governance,
    call: &mut Call<'_, '_>,
    permission: &str,
    accounts: &[Address],
    is_listed: bool,
) -> Result<Vec<u8>, ContractError> {
    let permission = of_accounts(permission)?;
    let caller = call.caller;
    let grantees = governance.permissions().get(permission);
    if !grantees.entries().contains(&Grantee::Administrator(caller)) {
        return Err(ContractError::Exception(format!(
            "{caller:#x} is no administrator of permission {permission}; a vote of the committee can appoint it"
        )));
    }
    check_calling_code(call)?;
    let changed = List::of(permission, caller).set(&mut call.storage(), grantees, accounts, is_listed)?;
    Ok(U256::from(changed).abi_encode())
}

/// Fails if the call comes from code that somebody other than the administrator may have put at its address: a delegation
/// (EIP-7702), which never expires once it is signed, or code from the genesis or its snapshot.
fn check_calling_code(call: &mut Call<'_, '_>) -> Result<(), ContractError> {
    if call.is_transaction_to(call.address) {
        return Ok(());
    }
    let caller = call.caller;
    let (contract, slot) = permits::imported_code_slot(caller);
    if delegate_of(call.context, &caller).is_some() || !call.storage().read(contract, slot)?.is_zero() {
        return Err(ContractError::Exception(format!(
            "the code at {caller:#x} is a delegation or came with the genesis, so it cannot act as an administrator; send the \
             transaction to 0x1005 directly, or appoint a contract that was deployed in this group"
        )));
    }
    Ok(())
}

fn list(call: &mut Call<'_, '_>, asked: &listAccountsCall) -> Result<Vec<u8>, ContractError> {
    let table = List::of(of_accounts(&asked.permission)?, asked.administrator).table;
    let rows = table.page(&mut call.storage(), asked.skip, LISTED_MAX)?;
    Ok(rows.iter().map(|row| row.account).collect::<Vec<_>>().abi_encode())
}

fn is_permitted(call: &mut Call<'_, '_>, asked: &isPermittedCall) -> Result<Vec<u8>, ContractError> {
    let permission = of_accounts(&asked.permission)?;
    let storage = &mut call.storage();
    let mask = permits::mask(storage, permission)?;
    let height = storage.height();
    let may = match permission {
        Permission::Deploy => permits::may_deploy(storage, mask, asked.account, height)?,
        Permission::Send | Permission::Read => permits::may_send(storage, mask, asked.account, None)?,
    };
    Ok(may.abi_encode())
}
