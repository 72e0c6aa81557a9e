//! System contract 0x1005: FISCO's lists of the accounts that may deploy contracts, or write to the name service, a
//! table or a contract (FISCO BCOS 2.x, `PermissionPrecompiled`). An empty list admits everyone.

use alloy_sol_types::{SolCall, SolValue};
use althing_governance::abi::Lists::ListsCalls;
use althing_governance::fisco_abi::Permission::*;
use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_governance::{Governance, GovernanceLimits};
use althing_types::Address;

use super::{lifecycle, lists};
use crate::system::access_table::{Row, Table};
use crate::system::addresses::PERMISSION;
use crate::system::budget::ContractError;
use crate::system::call::{Contract, Reply, selector};
use crate::system::codes::{DONE, NO_ADDRESS, NO_PERMISSION, NO_TABLE, encode_code};
use crate::system::governance_state;
use crate::system::storage::{AddressKind, Storage};
use crate::tables::stored_name;

pub(super) const CONTRACT: Contract = Contract {
    address: PERMISSION,
    interfaces: &[PermissionCalls::SIGNATURES, ListsCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| {
        let governance = governance_state::load(call)?;
        if let Some(reply) = lists::run(&governance, call, input) {
            return reply;
        }
        let may_decide = call
            .voter(&governance)
            .is_ok_and(|account| governance.may_decide(&account));
        run(&governance, may_decide, &mut call.storage(), input)
    },
};

/// FISCO's system tables for which write access cannot be granted, because only governance committee votes change their
/// contents.
const VOTED: [&str; 3] = ["_sys_table_access_", "_sys_consensus_", "_sys_config_"];

const ROW_EXISTS: i32 = -51_000;
const ROW_MISSING: i32 = -51_001;
const NAME_TOO_LONG: i32 = -51_002;
const NO_CONTRACT: i32 = -51_003;
const ONLY_BY_VOTE: i32 = -51_004;
const SEAT_IS_NO_OPERATOR: i32 = -52_005;

/// The system tables whose lists of writers include every operator account (a deployer appointed by vote), and to which
/// governance committee members cannot be added.
const OF_OPERATORS: [&str; 2] = [DEPLOY_TABLE, CNS_TABLE];

/// The maximum length of a table name that FISCO's permission functions accept, in bytes. It exceeds the limit for
/// creating a table.
const NAME_BYTES: usize = 62;
/// The length up to which a single governance committee member can extend a table's list of permitted writers.
const ROWS_BY_SEATS: u64 = 768;
/// The maximum number of permitted writers of one contract.
const ROWS_OF_A_CONTRACT: u64 = 64;

fn run(
    governance: &Governance,
    may_decide: bool,
    storage: &mut Storage<'_, '_>,
    input: &[u8],
) -> Result<Reply, ContractError> {
    let code = |code| Ok(Reply::Output(encode_code(code)));
    match selector(input) {
        Some(insertCall::SELECTOR) => match insertCall::abi_decode(input) {
            Ok(call) => code(insert(governance, may_decide, storage, &call.table, &call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(removeCall::SELECTOR) => match removeCall::abi_decode(input) {
            Ok(call) => code(remove(governance, may_decide, storage, &call.table, &call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(queryByNameCall::SELECTOR) => match queryByNameCall::abi_decode(input) {
            Ok(call) => Ok(Reply::Output(by_name(governance, storage, &call.table)?.abi_encode())),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(grantWriteCall::SELECTOR) => match grantWriteCall::abi_decode(input) {
            Ok(call) => code(grant_write(storage, call.target, call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(revokeWriteCall::SELECTOR) => match revokeWriteCall::abi_decode(input) {
            Ok(call) => code(revoke_write(storage, call.target, call.account)?),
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

/// Parses the arguments of `insert` or `remove` into a table's list of writers and an account. Returns a FISCO error
/// code if either is invalid, or if only votes control the table.
fn parse_row(table: &str, account: &str) -> Result<(Table, Address), i32> {
    if VOTED.contains(&table) {
        return Err(ONLY_BY_VOTE);
    }
    let name = full_name(table).ok_or(if table.len() > NAME_BYTES {
        NAME_TOO_LONG
    } else {
        NO_TABLE
    })?;
    let account = account.parse().map_err(|_| NO_ADDRESS)?;
    Ok((Table::named(&name), account))
}

/// Returns the name under which a table is stored, or `None` if the name is invalid. The table need not exist yet, so
/// that it can be restricted from its creation on.
fn full_name(table: &str) -> Option<String> {
    if OF_OPERATORS.contains(&table) {
        Some(table.to_owned())
    } else {
        stored_name(table.as_bytes()).ok()
    }
}

fn insert(
    governance: &Governance,
    may_decide: bool,
    storage: &mut Storage<'_, '_>,
    table: &str,
    account: &str,
) -> Result<i32, ContractError> {
    let is_of_operators = OF_OPERATORS.contains(&table);
    let (table, account) = match parse_row(table, account) {
        Ok(row) => row,
        Err(code) => return Ok(code),
    };
    if is_of_operators && governance.seats().contains_key(&account) {
        return Ok(SEAT_IS_NO_OPERATOR);
    }
    if table.has(storage, account)? {
        return Ok(ROW_EXISTS);
    }
    let is_full = table.len(storage)? >= ROWS_BY_SEATS;
    if !may_decide || is_full {
        return Ok(NO_PERMISSION);
    }
    table.insert(storage, account)?;
    Ok(DONE)
}

fn remove(
    governance: &Governance,
    may_decide: bool,
    storage: &mut Storage<'_, '_>,
    table: &str,
    account: &str,
) -> Result<i32, ContractError> {
    let is_of_operators = OF_OPERATORS.contains(&table);
    let (table, account) = match parse_row(table, account) {
        Ok(row) => row,
        Err(NO_TABLE | NAME_TOO_LONG) => return Ok(ROW_MISSING),
        Err(code) => return Ok(code),
    };
    if !table.has(storage, account)? {
        return Ok(ROW_MISSING);
    }
    if !may_decide {
        return Ok(NO_PERMISSION);
    }
    // A single seat cannot undo the result of a vote.
    if is_of_operators && governance.operators().contains_key(&account) {
        return Ok(ONLY_BY_VOTE);
    }
    table.remove(storage, account)?;
    Ok(DONE)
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

fn grant_write(storage: &mut Storage<'_, '_>, contract: Address, account: Address) -> Result<i32, ContractError> {
    let table = Table::contract(contract);
    if table.has(storage, account)? {
        return Ok(ROW_EXISTS);
    }
    if storage.address_kind(contract)? != AddressKind::Contract {
        return Ok(NO_CONTRACT);
    }
    let is_full = table.len(storage)? >= ROWS_OF_A_CONTRACT;
    let signer = storage.signer();
    if !lifecycle::is_manager(storage, contract, signer)? || is_full {
        return Ok(NO_PERMISSION);
    }
    table.insert(storage, account)?;
    Ok(DONE)
}

fn revoke_write(storage: &mut Storage<'_, '_>, contract: Address, account: Address) -> Result<i32, ContractError> {
    let table = Table::contract(contract);
    if !table.has(storage, account)? {
        return Ok(ROW_MISSING);
    }
    let signer = storage.signer();
    if !lifecycle::is_manager(storage, contract, signer)? {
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

/// Asserts that all operator accounts (deployers appointed by vote), plus the entries that governance committee members
/// can add, fit into a list of 1,024 writers.
const _: () = assert!(GovernanceLimits::OPERATORS as u64 + ROWS_BY_SEATS <= 1_024);
