//! System contract 0x1004: FISCO's contract name service, which maps a name and a version to an address and an ABI.
//!
//! The entries are rows of the table `_sys_cns_`, keyed by name. The contract's own storage holds each version's row
//! position, so a version is found without reading the ABIs of the others.

use alloy_sol_types::abi::token::PackedSeqToken as Text;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::Cns::*;
use althing_governance::fisco_abi::{CNS, CNS_TABLE};
use althing_types::U256;

use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{CALL_GAS, Call, Contract, Reply, selector};
use crate::system::codes::{DONE, NO_ADDRESS, NO_PERMISSION, encode_code};
use crate::system::rows::Rows;
use crate::system::storage::{Storage, StorageReader, StorageWriter, number_in, slot_of};
use crate::system::user_table;
use crate::tables::{Condition, Exception, Fields, check_value, row, text};

pub(super) const CONTRACT: Contract = Contract {
    address: CNS,
    interfaces: &[CnsCalls::SIGNATURES],
    gas: |_| CALL_GAS,
    run,
};

const VERSION_EXISTS: i32 = -51_200;
const VERSION_TOO_LONG: i32 = -51_201;

/// The maximum length of a contract's name, and of its version, in bytes.
pub(crate) const NAME_BYTES: usize = 128;

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let storage = &mut call.storage();
    let output = match selector(input) {
        Some(insertCall::SELECTOR) => {
            let (Text(name), Text(version), Text(address), Text(abi)) = arguments::<insertCall>(input)?;
            encode_code(insert(storage, name, version, address, abi)?)
        }
        Some(selectByNameCall::SELECTOR) => {
            let (Text(name),) = arguments::<selectByNameCall>(input)?;
            let selection = Rows::new(CNS_TABLE, name).select(storage, &Condition::ALL, b"name")?;
            user_table::print(storage, selection.rows.into_values())?.abi_encode()
        }
        Some(selectByNameAndVersionCall::SELECTOR) => {
            let (Text(name), Text(version)) = arguments::<selectByNameAndVersionCall>(input)?;
            let row = find(storage, name, version)?;
            user_table::print(storage, row)?.abi_encode()
        }
        Some(getContractAddressCall::SELECTOR) => {
            let (Text(name), Text(version)) = arguments::<getContractAddressCall>(input)?;
            let address = find(storage, name, version)?.and_then(|row| text::address(row::field(&row, b"address")));
            address.ok_or(Exception::NotRegistered)?.abi_encode()
        }
        _ => vec![],
    };
    Ok(Reply::Output(output))
}

/// Returns the storage slot in which the contract name service records which of the rows under `name` describes
/// `version`. The position is counted from 1.
pub(crate) fn version_slot(name: &[u8], version: &[u8]) -> U256 {
    slot_of(&[&(name.len() as u64).to_be_bytes(), name, version])
}

fn find(storage: &mut Storage<'_, '_>, name: &[u8], version: &[u8]) -> Result<Option<Fields>, ContractError> {
    if name.len().max(version.len()) > NAME_BYTES {
        return Ok(None);
    }
    match number_in(storage.read(CNS, version_slot(name, version))?, 0).checked_sub(1) {
        Some(place) => Rows::new(CNS_TABLE, name).first_of_page(storage, place),
        None => Ok(None),
    }
}

fn insert(
    storage: &mut Storage<'_, '_>,
    name: &[u8],
    version: &[u8],
    address: &[u8],
    abi: &[u8],
) -> Result<i32, ContractError> {
    if name.len() > NAME_BYTES {
        return Err(Exception::LongKey(NAME_BYTES).into());
    }
    check_value(abi)?;
    if version.len() > NAME_BYTES {
        return Ok(VERSION_TOO_LONG);
    }
    let slot = version_slot(name, version);
    if !storage.read(CNS, slot)?.is_zero() {
        return Ok(VERSION_EXISTS);
    }
    if text::address(address).is_none() {
        return Ok(NO_ADDRESS);
    }
    if !user_table::is_writable(storage, CNS_TABLE)? {
        return Ok(NO_PERMISSION);
    }
    let row = row::fields_of([("name", name), ("version", version), ("address", address), ("abi", abi)]);
    // With a page of its own, the row can be found by its place.
    let place = Rows::new(CNS_TABLE, name).append_page(storage, &row)?;
    storage.write(CNS, slot, U256::from(place.saturating_add(1)))?;
    Ok(DONE)
}
