//! Implements FISCO's `Table`, `KVTable`, `Entry`, `Entries` and `Condition` objects. Each is a *handle*: a temporary
//! contract address that exists for one transaction.
//!
//! As in FISCO, a call of an unknown function succeeds and returns nothing.

use std::sync::Arc;

use alloy_primitives::{I256, hex};
use alloy_sol_types::abi::token::{PackedSeqToken as Text, WordToken as Word};
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi as abi;
use althing_types::{Address, B256, Bytes, U256};

use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{CALL_GAS, Call, Contract, Reply, selector};
use crate::system::codes::{NO_PERMISSION, encode_code};
use crate::system::user_table;
use crate::tables::prices::{FIELD_BYTES, HANDLE_BYTES, HANDLE_GAS, fields_gas, held_bytes};
use crate::tables::{Comparison, Condition, Exception, Fields, Handle, Schema, check_key, row, text};
use crate::values::READ_BYTE_GAS;

pub(in crate::system) const CONTRACT: Contract = Contract {
    // Unused, because each handle has its own address.
    address: Address::ZERO,
    interfaces: &[
        abi::Table::TableCalls::SIGNATURES,
        abi::KvTable::KvTableCalls::SIGNATURES,
        abi::Entry::EntryCalls::SIGNATURES,
        abi::Entries::EntriesCalls::SIGNATURES,
        abi::Condition::ConditionCalls::SIGNATURES,
    ],
    gas: |_| CALL_GAS,
    run,
};

type Output = Result<Vec<u8>, ContractError>;

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let output = match call.context.chain.handles.get(&call.address) {
        Some(Handle::Table(schema)) => table(&Arc::clone(schema), call, input),
        Some(Handle::KvTable(schema)) => kv_table(&Arc::clone(schema), call, input),
        Some(Handle::Entries(rows)) => entries(&Arc::clone(rows), call, input),
        Some(Handle::Entry(_)) => entry(call, input),
        Some(Handle::Condition(_)) => condition(call, input),
        None => return Ok(Reply::Unknown),
    };
    output.map(Reply::Output)
}

/// Registers a table object for this transaction, charges for it, and returns its temporary address. `bytes` is the
/// memory that its contents use.
pub(super) fn new_handle(call: &mut Call<'_, '_>, handle: Handle, bytes: usize) -> Result<Address, ContractError> {
    call.charge(HANDLE_GAS)?;
    call.storage().hold(HANDLE_BYTES + bytes)?;
    Ok(call.context.chain.handles.add(handle))
}

fn entry_at(call: &Call<'_, '_>, address: B256) -> Result<Arc<Fields>, Exception> {
    match call.context.chain.handles.get(&Address::from_word(address)) {
        Some(Handle::Entry(entry)) => Ok(Arc::clone(entry)),
        _ => Err(Exception::NoHandle("Entry")),
    }
}

fn condition_at(call: &Call<'_, '_>, address: B256) -> Result<Arc<Condition>, Exception> {
    match call.context.chain.handles.get(&Address::from_word(address)) {
        Some(Handle::Condition(condition)) => Ok(Arc::clone(condition)),
        _ => Err(Exception::NoHandle("Condition")),
    }
}

fn table(table: &Schema, call: &mut Call<'_, '_>, input: &[u8]) -> Output {
    use abi::Table::*;
    Ok(match selector(input) {
        Some(newEntryCall::SELECTOR) => new_handle(call, Handle::Entry(Arc::default()), 0)?.abi_encode(),
        Some(newConditionCall::SELECTOR) => new_handle(call, Handle::Condition(Condition::ALL.into()), 0)?.abi_encode(),
        Some(selectCall::SELECTOR) => {
            let (Text(key), Word(condition)) = arguments::<selectCall>(input)?;
            let condition = condition_at(call, condition)?;
            let rows = user_table::select(&mut call.storage(), table, key, &condition)?;
            new_handle(call, Handle::Entries(rows.into()), 0)?.abi_encode()
        }
        Some(insertCall::SELECTOR) => {
            let (Text(key), Word(entry)) = arguments::<insertCall>(input)?;
            let entry = entry_at(call, entry)?;
            encode_code(user_table::insert(&mut call.storage(), table, key, &entry)?)
        }
        Some(updateCall::SELECTOR) => {
            let (Text(key), Word(entry), Word(condition)) = arguments::<updateCall>(input)?;
            let entry = entry_at(call, entry)?;
            let condition = condition_at(call, condition)?;
            encode_code(user_table::update(&mut call.storage(), table, key, &entry, &condition)?)
        }
        Some(removeCall::SELECTOR) => {
            let (Text(key), Word(condition)) = arguments::<removeCall>(input)?;
            let condition = condition_at(call, condition)?;
            encode_code(user_table::remove(&mut call.storage(), table, key, &condition)?)
        }
        _ => vec![],
    })
}

fn kv_table(table: &Schema, call: &mut Call<'_, '_>, input: &[u8]) -> Output {
    use abi::KvTable::*;
    Ok(match selector(input) {
        Some(newEntryCall::SELECTOR) => new_handle(call, Handle::Entry(Arc::default()), 0)?.abi_encode(),
        Some(getCall::SELECTOR) => {
            let (Text(key),) = arguments::<getCall>(input)?;
            match user_table::select(&mut call.storage(), table, key, &Condition::first(1))?.pop() {
                Some(row) => (true, new_handle(call, Handle::Entry(row.into()), 0)?).abi_encode_params(),
                None => (false, Address::ZERO).abi_encode_params(),
            }
        }
        Some(setCall::SELECTOR) => {
            let (Text(key), Word(entry)) = arguments::<setCall>(input)?;
            check_key(key)?;
            let entry = entry_at(call, entry)?;
            encode_code(
                match user_table::update(&mut call.storage(), table, key, &entry, &Condition::ALL)? {
                    NO_PERMISSION => return Err(Exception::TableNotWritable(table.name.as_bytes().into()).into()),
                    0 => user_table::insert(&mut call.storage(), table, key, &entry)?,
                    updated => updated,
                },
            )
        }
        _ => vec![],
    })
}

fn entries(rows: &[Fields], call: &mut Call<'_, '_>, input: &[u8]) -> Output {
    use abi::Entries::*;
    Ok(match selector(input) {
        Some(sizeCall::SELECTOR) => U256::from(rows.len()).abi_encode(),
        Some(getCall::SELECTOR) => {
            let (Word(index),) = arguments::<getCall>(input)?;
            let row = rows.get(unsigned(index).saturating_to::<usize>());
            let row = row.ok_or(Exception::NoEntry(rows.len()))?;
            call.charge(fields_gas(row.len()))?;
            new_handle(call, Handle::Entry(row.clone().into()), held_bytes(row))?.abi_encode()
        }
        _ => vec![],
    })
}

fn entry(call: &mut Call<'_, '_>, input: &[u8]) -> Output {
    use abi::Entry::*;
    let (name, value) = match selector(input) {
        Some(set_0Call::SELECTOR) => arguments::<set_0Call>(input).map(with_int)?,
        Some(set_1Call::SELECTOR) => arguments::<set_1Call>(input).map(with_uint)?,
        Some(set_2Call::SELECTOR) => arguments::<set_2Call>(input).map(with_string)?,
        Some(set_3Call::SELECTOR) => arguments::<set_3Call>(input).map(with_address)?,
        _ => return read_field(call, input),
    };
    call.storage().hold(FIELD_BYTES + name.len() + value.len())?;
    // The `Arc` has no other owner here, so `make_mut` does not copy.
    if let Some(Handle::Entry(entry)) = call.context.chain.handles.get_mut(&call.address) {
        Arc::make_mut(entry).insert(Bytes::copy_from_slice(name), value.into());
    }
    Ok(vec![])
}

fn read_field(call: &mut Call<'_, '_>, input: &[u8]) -> Output {
    use abi::Entry::*;
    type Reader = fn(&[u8], &[u8]) -> Result<Vec<u8>, Exception>;
    let read: Reader = match selector(input) {
        Some(getIntCall::SELECTOR | getUIntCall::SELECTOR) => |name, value| {
            let number = text::integer(value).ok_or_else(|| Exception::NoInteger(name.into()))?;
            Ok(number.abi_encode())
        },
        Some(getAddressCall::SELECTOR) => |name, value| {
            let address = text::address_or_zero(value).ok_or_else(|| Exception::NoAddress(name.into()))?;
            Ok(address.abi_encode())
        },
        Some(getBytes32Call::SELECTOR) => |_, value| Ok(text::padded(value, 32)),
        Some(getBytes64Call::SELECTOR) => |_, value| Ok(text::padded(value, 64)),
        Some(getStringCall::SELECTOR) => |_, value| Ok(value.abi_encode()),
        _ => return Ok(vec![]),
    };
    let (Text(name),) = arguments::<getStringCall>(input)?;
    let entry = entry_at(call, call.address.into_word())?;
    let value = row::field(&entry, name);
    call.charge(value.len() as u64 * READ_BYTE_GAS)?;
    Ok(read(name, value)?)
}

fn condition(call: &mut Call<'_, '_>, input: &[u8]) -> Output {
    use Comparison::*;
    use abi::Condition::*;
    let (comparison, (name, value)) = match selector(input) {
        Some(EQ_0Call::SELECTOR) => (Eq, with_int(arguments::<EQ_0Call>(input)?)),
        Some(EQ_1Call::SELECTOR) => (Eq, with_string(arguments::<EQ_1Call>(input)?)),
        Some(EQ_2Call::SELECTOR) => (Eq, with_address(arguments::<EQ_2Call>(input)?)),
        Some(NE_0Call::SELECTOR) => (Ne, with_int(arguments::<NE_0Call>(input)?)),
        Some(NE_1Call::SELECTOR) => (Ne, with_string(arguments::<NE_1Call>(input)?)),
        Some(GTCall::SELECTOR) => (Gt, with_int(arguments::<GTCall>(input)?)),
        Some(GECall::SELECTOR) => (Ge, with_int(arguments::<GECall>(input)?)),
        Some(LTCall::SELECTOR) => (Lt, with_int(arguments::<LTCall>(input)?)),
        Some(LECall::SELECTOR) => (Le, with_int(arguments::<LECall>(input)?)),
        Some(limit_0Call::SELECTOR) => {
            let (Word(count),) = arguments::<limit_0Call>(input)?;
            return change_condition(call, |condition| condition.limit(Some(0), natural(count)));
        }
        Some(limit_1Call::SELECTOR) => {
            let (Word(offset), Word(count)) = arguments::<limit_1Call>(input)?;
            return change_condition(call, |condition| condition.limit(natural(offset), natural(count)));
        }
        _ => return Ok(vec![]),
    };
    call.storage().hold(HANDLE_BYTES + name.len() + value.len())?;
    change_condition(call, |condition| condition.compare(name, comparison, &value))
}

fn change_condition(call: &mut Call<'_, '_>, change: impl FnOnce(&mut Condition)) -> Output {
    if let Some(Handle::Condition(condition)) = call.context.chain.handles.get_mut(&call.address) {
        change(Arc::make_mut(condition));
    }
    Ok(vec![])
}

const fn unsigned(word: B256) -> U256 {
    U256::from_be_bytes(word.0)
}

/// Converts an ABI `int256` to a `u64`, saturating. Returns `None` if it is negative.
fn natural(word: B256) -> Option<u64> {
    (!unsigned(word).bit(255)).then(|| unsigned(word).saturating_to())
}

/// The name of a field, and a value as text.
type Named<'i> = (&'i [u8], Vec<u8>);

fn with_int((Text(name), Word(value)): (Text<'_>, Word)) -> Named<'_> {
    (name, I256::from_raw(unsigned(value)).to_string().into())
}

fn with_uint((Text(name), Word(value)): (Text<'_>, Word)) -> Named<'_> {
    (name, unsigned(value).to_string().into())
}

fn with_address((Text(name), Word(value)): (Text<'_>, Word)) -> Named<'_> {
    (name, hex::encode(Address::from_word(value)).into())
}

fn with_string<'i>((Text(name), Text(value)): (Text<'i>, Text<'_>)) -> Named<'i> {
    (name, value.to_vec())
}
