//! System contract 0x1005: FISCO's lists of the accounts that may deploy contracts, or write to the name service, a
//! table or a contract (FISCO BCOS 2.x, `PermissionPrecompiled`). An empty list admits everyone.
//!
//! A contract's managers change its list. A call that changes any other list is a committee member's vote, which returns 0
//! if it was recorded, and 1 if the change passed.

use alloy_sol_types::{SolCall, SolValue};
use althing_governance::abi::Lists::ListsCalls;
use althing_governance::fisco_abi::Permission::*;
use althing_governance::{AccessRule, Governance};
use althing_types::Address;

use super::lists;
use crate::system::access_rules::AccessChange;
use crate::system::access_table::{Row, Table};
use crate::system::addresses::PERMISSION;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{DONE, NO_ADDRESS, NO_PERMISSION, NO_TABLE, encode_code};
use crate::system::governance_state;
use crate::system::managers;
use crate::system::storage::{AddressKind, Storage};
use crate::system::table_writers::{ROW_EXISTS, ROW_MISSING, VOTED, full_name};

pub(super) const CONTRACT: Contract = Contract {
    address: PERMISSION,
    interfaces: &[PermissionCalls::SIGNATURES, ListsCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| governance_state::update(call, |governance, call| run(governance, call, input)),
};

const NAME_TOO_LONG: i32 = -51_002;
const NO_CONTRACT: i32 = -51_003;

/// The maximum length of a table name that FISCO's permission functions accept, in bytes. It exceeds the limit for
/// creating a table.
const NAME_BYTES: usize = 62;
/// The maximum number of permitted writers of one contract.
const ROWS_OF_A_CONTRACT: u64 = crate::system::WriterList::Contract(Address::ZERO).len_max();

fn run(governance: &mut Governance, env: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    if let Some(reply) = lists::run(governance, env, input) {
        return reply;
    }
    let storage = &mut env.storage();
    let code = |code| Ok(Reply::Output(encode_code(code)));
    match selector(input) {
        Some(insertCall::SELECTOR) => match insertCall::abi_decode(input) {
            Ok(call) => vote_on_writer(governance, env, &call.table, &call.account, true),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(removeCall::SELECTOR) => match removeCall::abi_decode(input) {
            Ok(call) => vote_on_writer(governance, env, &call.table, &call.account, false),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(queryByNameCall::SELECTOR) => match queryByNameCall::abi_decode(input) {
            Ok(call) => Ok(Reply::Output(by_name(governance, storage, &call.table)?.abi_encode())),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(grantWriteCall::SELECTOR) => match grantWriteCall::abi_decode(input) {
            Ok(call) => code(grant_write(env, call.target, call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(revokeWriteCall::SELECTOR) => match revokeWriteCall::abi_decode(input) {
            Ok(call) => code(revoke_write(env, call.target, call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(queryPermissionCall::SELECTOR) => match queryPermissionCall::abi_decode(input) {
            Ok(call) => {
                let rows = Table::contract(call.target).rows(storage)?;
                Ok(Reply::Output(json(&format!("c_{:x}", call.target), &rows).abi_encode()))
            }
            Err(_) => Ok(Reply::Unknown),
        },
        _ => Ok(Reply::Unknown),
    }
}

/// Votes to add `account` to (`is_set`) or remove it from the writers of `table`.
fn vote_on_writer(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    table: &str,
    account: &str,
    is_set: bool,
) -> Result<Reply, ContractError> {
    let code = match account.parse().map(|account| AccessRule::writer(table, account)) {
        Ok(Some(rule)) => return AccessChange { rule, is_set }.vote(governance, env),
        Ok(None) if !is_set => ROW_MISSING,
        Ok(None) if table.len() > NAME_BYTES => NAME_TOO_LONG,
        Ok(None) => NO_TABLE,
        Err(_) => NO_ADDRESS,
    };
    Ok(Reply::Output(encode_code(code)))
}

fn by_name(governance: &Governance, storage: &mut Storage<'_, '_>, name: &str) -> Result<String, ContractError> {
    if VOTED.contains(&name) {
        let seats = governance.seats().keys();
        let rows: Vec<Row> = seats
            .map(|account| Row {
                account: *account,
                since: 0,
            })
            .collect();
        return Ok(json(name, &rows));
    }
    match full_name(name) {
        Some(name) => Ok(json(&name, &Table::named(&name).rows(storage)?)),
        None => Ok(json("", &[])),
    }
}

fn grant_write(env: &mut Call<'_, '_>, contract: Address, account: Address) -> Result<i32, ContractError> {
    let is_manager = managers::is_call_of_manager(env, contract)?;
    let storage = &mut env.storage();
    let table = Table::contract(contract);
    if table.has(storage, account)? {
        return Ok(ROW_EXISTS);
    }
    if storage.address_kind(contract)? != AddressKind::Contract {
        return Ok(NO_CONTRACT);
    }
    let is_full = table.len(storage)? >= ROWS_OF_A_CONTRACT;
    // A new contract can still be destroyed, and the next contract at its address would inherit the list.
    if !is_manager || is_full || storage.is_new(contract)? {
        return Ok(NO_PERMISSION);
    }
    table.insert(storage, account)?;
    Ok(DONE)
}

fn revoke_write(env: &mut Call<'_, '_>, contract: Address, account: Address) -> Result<i32, ContractError> {
    let is_manager = managers::is_call_of_manager(env, contract)?;
    let storage = &mut env.storage();
    let table = Table::contract(contract);
    if !table.has(storage, account)? {
        return Ok(ROW_MISSING);
    }
    if !is_manager {
        return Ok(NO_PERMISSION);
    }
    table.remove(storage, account)?;
    Ok(DONE)
}

/// Formats a table's list of permitted writers in FISCO's JSON.
fn json(table: &str, rows: &[Row]) -> String {
    let rows = rows.iter().map(|Row { account, since }| {
        format!(r#"{{"address":"{account:#x}","enable_num":"{since}","table_name":"{table}"}}"#)
    });
    format!("[{}]", rows.collect::<Vec<_>>().join(","))
}
