//! A template for new built-in system contracts (docs/contributing/extending.md), which stores one number per account. It is compiled only
//! into this crate's tests.

use alloy_primitives::{Address, address};
use alloy_sol_types::{SolInterface, SolValue, sol};

use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply};
use crate::system::storage::{StorageReader, StorageWriter, slot_of};

sol! {
    interface Example {
        function set(uint256 value);
        function get(address account) view returns (uint256);
    }
}

use Example::ExampleCalls;

const ADDRESS: Address = address!("0000000000000000000000000000000000001fff");

pub(in crate::system) const CONTRACT: Contract = Contract {
    address: ADDRESS,
    interfaces: &[ExampleCalls::SIGNATURES],
    gas: |_| 500,
    run,
};

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let slot = |account: Address| slot_of(&[account.as_slice()]);
    let output = match ExampleCalls::abi_decode(input) {
        Ok(ExampleCalls::set(set)) => {
            let caller = call.caller;
            call.storage().write(ADDRESS, slot(caller), set.value)?;
            vec![]
        }
        Ok(ExampleCalls::get(get)) => call.storage().read(ADDRESS, slot(get.account))?.abi_encode(),
        Err(_) => return Ok(Reply::Unknown),
    };
    Ok(Reply::Output(output))
}
