//! System contract 0x1002: FISCO's CRUD interface, with which clients access user tables without deploying a contract.
//! Entries and conditions are passed as JSON.

use alloy_sol_types::abi::token::PackedSeqToken as Text;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::Crud::*;
use althing_governance::fisco_abi::{CRUD, DEPLOY_TABLE};

use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{CALL_GAS, Call, Contract, Reply, selector};
use crate::system::codes::{NO_TABLE, encode_code};
use crate::system::rows::Rows;
use crate::system::storage::Storage;
use crate::system::user_table;
use crate::tables::prices::PARSED_BYTE_GAS;
use crate::tables::{Schema, check_key, json};

pub(super) const CONTRACT: Contract = Contract {
    address: CRUD,
    interfaces: &[CrudCalls::SIGNATURES],
    gas: |_| CALL_GAS,
    run,
};

const UNKNOWN_FUNCTION: i32 = -50_101;
const UPDATE_OF_KEY: i32 = -51_503;

/// The reason why a CRUD function failed.
enum Failure {
    /// A FISCO error code, which is returned instead of the result even if the function normally returns a string.
    Code(i32),
    Error(ContractError),
}

impl<E: Into<ContractError>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Error(error.into())
    }
}

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    match answer(&mut call.storage(), input) {
        Ok(output) => Ok(Reply::Output(output)),
        Err(Failure::Code(code)) => Ok(Reply::Output(encode_code(code))),
        Err(Failure::Error(error)) => Err(error),
    }
}

fn answer(storage: &mut Storage<'_, '_>, input: &[u8]) -> Result<Vec<u8>, Failure> {
    Ok(match selector(input) {
        Some(insertCall::SELECTOR) => {
            let (Text(table), Text(key), Text(entry), _) = arguments::<insertCall>(input)?;
            check_key(key)?;
            let table = open(storage, table)?;
            let entry = parse(storage, entry, json::entry)?;
            encode_code(user_table::insert(storage, &table, key, &entry)?)
        }
        Some(updateCall::SELECTOR) => {
            let (Text(table), Text(key), Text(entry), Text(condition), _) = arguments::<updateCall>(input)?;
            let table = open(storage, table)?;
            let entry = parse(storage, entry, json::entry)?;
            if entry.contains_key(&table.key_field) {
                return Err(Failure::Code(UPDATE_OF_KEY));
            }
            let condition = parse(storage, condition, json::condition)?;
            encode_code(user_table::update(storage, &table, key, &entry, &condition)?)
        }
        Some(removeCall::SELECTOR) => {
            let (Text(table), Text(key), Text(condition), _) = arguments::<removeCall>(input)?;
            let table = open(storage, table)?;
            let condition = parse(storage, condition, json::condition)?;
            encode_code(user_table::remove(storage, &table, key, &condition)?)
        }
        Some(selectCall::SELECTOR) => {
            let (Text(table), Text(key), Text(condition), _) = arguments::<selectCall>(input)?;
            // FISCO's older clients read a table's description in this way.
            let rows = if table == DEPLOY_TABLE.as_bytes() {
                let condition = parse(storage, condition, json::condition)?;
                let selection = Rows::new(DEPLOY_TABLE, key).select(storage, &condition, b"table_name")?;
                selection.rows.into_values().collect()
            } else {
                let table = open(storage, table)?;
                let condition = parse(storage, condition, json::condition)?;
                user_table::select(storage, &table, key, &condition)?
            };
            user_table::print(storage, rows)?.abi_encode()
        }
        Some(descCall::SELECTOR) => {
            let (Text(table),) = arguments::<descCall>(input)?;
            let fields = user_table::open(storage, table)?.map(|table| (table.key_field, table.value_fields));
            fields.unwrap_or_default().abi_encode_params()
        }
        _ => return Err(Failure::Code(UNKNOWN_FUNCTION)),
    })
}

fn open(storage: &mut Storage<'_, '_>, table: &[u8]) -> Result<Schema, Failure> {
    user_table::open(storage, table)?.ok_or(Failure::Code(NO_TABLE))
}

fn parse<T>(storage: &mut Storage<'_, '_>, json: &[u8], parser: fn(&[u8]) -> Result<T, i32>) -> Result<T, Failure> {
    storage.charge(json.len() as u64 * PARSED_BYTE_GAS)?;
    parser(json).map_err(Failure::Code)
}
