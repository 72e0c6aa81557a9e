//! The registry of system contracts. Dispatch, warm addresses, selectors and the placeholder code in block 0 are all
//! derived from its one list.

mod accounts;
pub(super) mod cns;
mod committee;
mod configuration;
mod consensus;
mod crud;
mod crypto;
mod dag_transfer;
#[cfg(test)]
pub(super) mod example;
pub(super) mod gateway;
pub(super) mod governance;
pub(super) mod handles;
mod lifecycle;
mod lists;
pub(super) mod parallel_config;
mod permission;
mod privacy;
mod seat_calls;
mod table_factory;

use althing_types::Address;
use althing_types::genesis::EvmOptions;

use super::addresses::RESERVED;
use super::call::{Contract, GenesisOption};

/// All system contracts, each with the first protocol version that has it and the genesis option that it requires.
/// Never add one to a released version, because that would change the blocks of existing groups.
const CONTRACTS: &[(u32, Option<GenesisOption>, Contract)] = &[
    (1, None, configuration::CONTRACT),
    (1, None, table_factory::CONTRACT),
    (1, None, crud::CONTRACT),
    (1, None, consensus::CONTRACT),
    (1, None, cns::CONTRACT),
    (1, None, permission::CONTRACT),
    (1, None, lifecycle::CONTRACT),
    (1, None, committee::CONTRACT),
    (1, None, table_factory::KV_CONTRACT),
    (1, None, crypto::CONTRACT),
    (1, None, governance::CONTRACT),
    (1, None, gateway::CONTRACT),
    (1, Some(privacy::OPTION), privacy::PAILLIER),
    (1, Some(privacy::OPTION), privacy::GROUP_SIGNATURE),
    (1, Some(privacy::OPTION), privacy::RING_SIGNATURE),
    (1, None, parallel_config::CONTRACT),
    (1, None, dag_transfer::CONTRACT),
    #[cfg(test)]
    (1000, None, example::CONTRACT),
];

/// The newest protocol version that adds a system contract.
pub(crate) const NEWEST_WITH_CONTRACT: u32 = {
    let mut newest = 1;
    let mut rows = CONTRACTS;
    while let [(since, ..), rest @ ..] = rows {
        if *since > newest {
            newest = *since;
        }
        rows = rest;
    }
    newest
};

/// Returns the address of each system contract of a protocol version, with either the contract or, if its genesis
/// option is off, the revert message.
fn rows(version: u32, options: EvmOptions) -> impl Iterator<Item = (Address, Result<&'static Contract, &'static str>)> {
    let rows = CONTRACTS.iter().filter(move |(since, ..)| *since <= version);
    rows.map(move |(_, option, contract)| match option {
        Some(option) if !(option.is_set)(options) => (contract.address, Err(option.refusal)),
        _ => (contract.address, Ok(contract)),
    })
}

pub(super) fn contracts(version: u32, options: EvmOptions) -> impl Iterator<Item = &'static Contract> {
    rows(version, options).filter_map(|(_, contract)| contract.ok())
}

/// Looks up the system contract at `address`. Returns `Some(Err(message))` if its genesis option is off, in which case
/// calls revert with that message.
pub(super) fn find(
    version: u32,
    options: EvmOptions,
    address: &Address,
) -> Option<Result<&'static Contract, &'static str>> {
    rows(version, options).find_map(|(at, contract)| (at == *address).then_some(contract))
}

/// Returns whether `address` is an enabled system contract. This is false for an address that is only reserved, or for
/// which [`is_refused`] is true.
pub(crate) fn is_contract(version: u32, options: EvmOptions, address: &Address) -> bool {
    matches!(find(version, options, address), Some(Ok(_)))
}

/// Returns whether `address` is a system contract whose genesis option is off, so that every call to it reverts.
pub(crate) fn is_refused(version: u32, options: EvmOptions, address: &Address) -> bool {
    matches!(find(version, options, address), Some(Err(_)))
}

/// Returns the addresses that have placeholder code: the enabled system contracts, and those reserved for FISCO's
/// unimplemented ones.
pub fn system_addresses(version: u32, options: EvmOptions) -> impl Iterator<Item = Address> {
    let own = contracts(version, options).map(|contract| contract.address);
    own.filter(|address| !RESERVED.contains(address)).chain(RESERVED)
}

/// Returns the addresses of the system contracts added after protocol version 1. A group created before then has no
/// placeholder code for them in block 0.
pub(crate) fn later_addresses(version: u32, options: EvmOptions) -> impl Iterator<Item = Address> {
    let all = contracts(version, options).map(|contract| contract.address);
    all.filter(move |address| version > 1 && !is_contract(1, options, address))
}

/// Returns the address and the signature of every function of a system contract, regardless of protocol version and
/// genesis options. The functions of table handles have the zero address.
pub fn system_functions() -> impl Iterator<Item = (Address, &'static str)> {
    let all = CONTRACTS.iter().map(|(.., contract)| contract);
    all.chain([&handles::CONTRACT]).flat_map(|contract| {
        let signatures = contract.interfaces.iter().copied().flatten();
        signatures.map(|signature| (contract.address, *signature))
    })
}
