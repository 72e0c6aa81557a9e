//! The operations on FISCO's user tables, shared by table handles and the CRUD contract 0x1002. A write returns the
//! number of affected rows, or FISCO's code for a missing permission.

use althing_governance::fisco_abi::{DEPLOY_TABLE, TABLE_FACTORY};
use althing_types::permissions::Permission;
use althing_types::{Address, Bytes, StateError, U256};

use super::access_table::Table;
use super::budget::ContractError;
use super::codes::{DONE, NO_PERMISSION};
use super::permits;
use super::rows::Rows;
use super::storage::{Storage, StorageReader, StorageWriter, UnmeteredStorage, account_in, slot_of};
use crate::host::{Host, delegate_of};
use crate::tables::prices::{CREATION_GAS, PRINTED_BYTE_GAS, fields_gas};
use crate::tables::{Condition, Exception, Fields, Schema, check_key, json, stored_name};

const TABLE_EXISTS: i32 = -50_001;

impl From<Exception> for ContractError {
    fn from(exception: Exception) -> Self {
        Self::Exception(exception.to_string())
    }
}

/// Returns whether the transaction's signer may write to `table`, which is given by its stored name. Every account
/// through which the call came must be a writer too, except for the [`exempt_contract`] (ADR 0068).
pub(super) fn is_writable(storage: &mut Storage<'_, '_>, table: &str) -> Result<bool, ContractError> {
    let signer = storage.signer();
    let height = storage.height();
    let list = Table::named(table);
    if !list.admits(storage, signer, height)? {
        return Ok(false);
    }
    if list.is_open(&mut UnmeteredStorage(storage.context), height)? {
        return Ok(true);
    }
    let exempt = exempt_contract(storage.context, table)?;
    let mut depth = 1;
    while let Some(caller) = storage.context.chain.callers.get(depth).copied() {
        depth += 1;
        // The list is read first, so that every step of the loop is paid for.
        if !list.admits(storage, caller, height)? && Some(caller) != exempt {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the contract that need not be on the list of `table`: the one that the transaction deploys, or the table's
/// creator if the transaction calls it with input. With a plain payment, the signer does not choose to run any code.
fn exempt_contract(host: &mut Host<'_>, table: &str) -> Result<Option<Address>, StateError> {
    let Some(to) = host.tx.kind.to().copied() else {
        return Ok(host.chain.callers.get(1).copied());
    };
    let creator = UnmeteredStorage(host).read(TABLE_FACTORY, creator_slot(table))?;
    let is_creator = !creator.is_zero() && account_in(creator) == to;
    Ok((is_creator && !host.tx.data.is_empty()).then_some(to))
}

/// Returns the slot of 0x1001 that holds the contract that created `table`. It cannot collide with the slots of
/// [`Rows`], because a table's name has no `/`.
pub(crate) fn creator_slot(table: &str) -> U256 {
    slot_of(&[table.as_bytes()])
}

/// Records `caller` as the creator of `table` if it is a contract. A delegated account does not count, because it can
/// change its code at any time. [`CREATION_GAS`] covers this write, and a static call has failed before it.
fn record_creator(storage: &mut Storage<'_, '_>, table: &str, caller: Address) -> Result<(), ContractError> {
    if caller == storage.signer() || delegate_of(storage.context, &caller).is_some() {
        return Ok(());
    }
    let creator = U256::from_be_bytes(caller.into_word().0);
    Ok(UnmeteredStorage(storage.context).write(TABLE_FACTORY, creator_slot(table), creator)?)
}

/// Creates a user table. Returns 0 on success, or a FISCO error code if the table exists or the signer may not deploy.
pub(super) fn create(
    storage: &mut Storage<'_, '_>,
    caller: Address,
    name: &[u8],
    key_field: &[u8],
    value_fields: &[u8],
) -> Result<i32, ContractError> {
    storage.charge(CREATION_GAS)?;
    let name = stored_name(name)?;
    let row = Schema::row_of(&name, key_field, value_fields)?;
    let rows = Rows::new(DEPLOY_TABLE, name.as_bytes());
    if rows.first_of_page(storage, 0)?.is_some() {
        return Ok(TABLE_EXISTS);
    }
    let mask = permits::mask(&mut UnmeteredStorage(storage.context), Permission::Deploy)?;
    let signer = storage.signer();
    let height = storage.height();
    if !permits::may_deploy(storage, mask, signer, height)? {
        return Ok(NO_PERMISSION);
    }
    rows.append_page(storage, &row)?;
    record_creator(storage, &name, caller)?;
    Ok(0)
}

pub(super) fn open(storage: &mut Storage<'_, '_>, name: &[u8]) -> Result<Option<Schema>, ContractError> {
    let Ok(name) = stored_name(name) else {
        return Ok(None);
    };
    let Some(row) = Rows::new(DEPLOY_TABLE, name.as_bytes()).first_of_page(storage, 0)? else {
        return Ok(None);
    };
    let table = Schema::of_row(name, &row);
    storage.charge_done(fields_gas(table.all_fields.len()))?;
    Ok(Some(table))
}

pub(super) fn select(
    storage: &mut Storage<'_, '_>,
    table: &Schema,
    key: &[u8],
    condition: &Condition,
) -> Result<Vec<Fields>, ContractError> {
    let selection = Rows::new(&table.name, key).select(storage, condition, &table.key_field)?;
    Ok(selection.rows.into_values().collect())
}

pub(super) fn insert(
    storage: &mut Storage<'_, '_>,
    table: &Schema,
    key: &[u8],
    entry: &Fields,
) -> Result<i32, ContractError> {
    check_key(key)?;
    if !may_write_entry(storage, table, entry)? {
        return Ok(NO_PERMISSION);
    }
    let mut row = entry.clone();
    row.insert(table.key_field.clone(), Bytes::copy_from_slice(key));
    Rows::new(&table.name, key).append(storage, &row)?;
    Ok(DONE)
}

/// Sets the fields of `entry`, except the key field, in every matching row. Returns the number of rows, or FISCO's code
/// for a missing permission.
pub(super) fn update(
    storage: &mut Storage<'_, '_>,
    table: &Schema,
    key: &[u8],
    entry: &Fields,
    condition: &Condition,
) -> Result<i32, ContractError> {
    if !may_write_entry(storage, table, entry)? {
        return Ok(NO_PERMISSION);
    }
    let rows = Rows::new(&table.name, key);
    let mut selection = rows.select(storage, condition, &table.key_field)?;
    for row in selection.rows.values_mut() {
        storage.charge(fields_gas(entry.len()))?;
        let fields = entry.iter().filter(|(name, _)| **name != table.key_field);
        row.extend(fields.map(|(name, value)| (name.clone(), value.clone())));
    }
    rows.update(storage, &selection)?;
    Ok(count(selection.rows.len()))
}

pub(super) fn remove(
    storage: &mut Storage<'_, '_>,
    table: &Schema,
    key: &[u8],
    condition: &Condition,
) -> Result<i32, ContractError> {
    if !is_writable(storage, &table.name)? {
        return Ok(NO_PERMISSION);
    }
    let rows = Rows::new(&table.name, key);
    let selection = rows.select(storage, condition, &table.key_field)?;
    rows.remove(storage, &selection)?;
    Ok(count(selection.rows.len()))
}

/// Formats rows as a JSON array, and charges for their size.
pub(super) fn print(
    storage: &mut Storage<'_, '_>,
    rows: impl IntoIterator<Item = Fields>,
) -> Result<String, ContractError> {
    let mut objects = Vec::new();
    for row in rows {
        let object = json::object(&row);
        storage.charge_done(fields_gas(row.len()) + object.len() as u64 * PRINTED_BYTE_GAS)?;
        objects.push(object);
    }
    Ok(format!("[{}]", objects.join(",")))
}

/// Returns whether the signer may write to `table`, and fails if `entry` does not fit its schema. The permission is
/// checked first, as in FISCO.
fn may_write_entry(storage: &mut Storage<'_, '_>, table: &Schema, entry: &Fields) -> Result<bool, ContractError> {
    if !is_writable(storage, &table.name)? {
        return Ok(false);
    }
    storage.charge(fields_gas(entry.len()))?;
    table.check(entry)?;
    Ok(true)
}

/// Converts a number of rows to FISCO's result type. The memory limit keeps it far below `i32::MAX`.
fn count(rows: usize) -> i32 {
    i32::try_from(rows).unwrap_or(i32::MAX)
}
