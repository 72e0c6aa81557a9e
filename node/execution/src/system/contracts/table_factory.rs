//! System contracts 0x1001 and 0x1010: FISCO's `TableFactory` and `KVTableFactory`, which create and open user tables.
//! Both access the same tables. The key-value factory reverts in cases where the other returns the zero address or
//! -50000.

use std::sync::Arc;

use alloy_sol_types::abi::token::PackedSeqToken as Text;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::TableFactory::*;
use althing_governance::fisco_abi::{DEPLOY_TABLE, KV_TABLE_FACTORY, TABLE_FACTORY};
use althing_types::Address;

use super::handles::new_handle;
use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{CALL_GAS, Call, Contract, Reply, selector};
use crate::system::codes::{NO_PERMISSION, encode_code};
use crate::system::user_table;
use crate::tables::prices::FIELD_BYTES;
use crate::tables::{Exception, Handle};

pub(super) const CONTRACT: Contract = Contract {
    address: TABLE_FACTORY,
    interfaces: &[TableFactoryCalls::SIGNATURES],
    gas: |_| CALL_GAS,
    run,
};

pub(super) const KV_CONTRACT: Contract = Contract {
    address: KV_TABLE_FACTORY,
    ..CONTRACT
};

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let is_kv = call.address == KV_TABLE_FACTORY;
    let output = match selector(input) {
        Some(openTableCall::SELECTOR) => {
            let (Text(name),) = arguments::<openTableCall>(input)?;
            match user_table::open(&mut call.storage(), name)? {
                Some(table) => {
                    let bytes = table.all_fields.len() * FIELD_BYTES;
                    let kind = if is_kv { Handle::KvTable } else { Handle::Table };
                    new_handle(call, kind(Arc::new(table)), bytes)?.abi_encode()
                }
                None if is_kv => return Err(Exception::NoTable(name.into()).into()),
                None => Address::ZERO.abi_encode(),
            }
        }
        Some(createTableCall::SELECTOR) => {
            let (Text(name), Text(key_field), Text(value_fields)) = arguments::<createTableCall>(input)?;
            let caller = call.caller;
            match user_table::create(&mut call.storage(), caller, name, key_field, value_fields)? {
                NO_PERMISSION if is_kv => {
                    return Err(Exception::TableNotWritable(DEPLOY_TABLE.as_bytes().into()).into());
                }
                code => encode_code(code),
            }
        }
        _ => vec![],
    };
    Ok(Reply::Output(output))
}
