//! The system contracts of each protocol version. Dispatch, warm addresses, selectors and the stubs of block 0 follow from this one list.

mod accounts;
mod cns;
mod committee;
mod configuration;
mod consensus;
mod crud;
mod crypto;
mod dag_transfer;
#[cfg(test)]
pub(super) mod example;
pub(super) mod governance;
pub(super) mod handles;
pub(super) mod lifecycle;
pub(super) mod parallel_config;
mod permission;
pub(super) mod privacy;
mod table_factory;

use althing_types::Address;
use althing_types::genesis::EvmOptions;

use super::addresses::RESERVED;
use super::call::Contract;

/// Each with the first protocol version that has it. A row in a released version would change the blocks of existing groups.
const CONTRACTS: &[(u32, Contract)] = &[
    (1, configuration::CONTRACT),
    (1, table_factory::CONTRACT),
    (1, crud::CONTRACT),
    (1, consensus::CONTRACT),
    (1, cns::CONTRACT),
    (1, permission::CONTRACT),
    (1, lifecycle::CONTRACT),
    (1, committee::CONTRACT),
    (1, table_factory::KV_CONTRACT),
    (1, crypto::CONTRACT),
    (1, governance::CONTRACT),
    (1, privacy::PAILLIER),
    (1, privacy::GROUP_SIGNATURE),
    (1, privacy::RING_SIGNATURE),
    (1, parallel_config::CONTRACT),
    (1, dag_transfer::CONTRACT),
    #[cfg(test)]
    (1000, example::CONTRACT),
];

/// The newest protocol version that this program can execute.
pub const PROTOCOL_VERSION_MAX: u32 = {
    let (mut newest, mut rows) = (1, CONTRACTS);
    while let [(since, _), rest @ ..] = rows {
        if *since > newest {
            newest = *since;
        }
        rows = rest;
    }
    newest
};

pub(super) fn contracts(version: u32) -> impl Iterator<Item = &'static Contract> {
    CONTRACTS
        .iter()
        .filter(move |(since, _)| *since <= version)
        .map(|(_, contract)| contract)
}

pub(super) fn find(version: u32, address: &Address) -> Option<&'static Contract> {
    contracts(version).find(|contract| contract.address == *address)
}

/// False for an address that is only reserved.
pub(crate) fn is_contract(version: u32, address: &Address) -> bool {
    find(version, address).is_some()
}

/// The addresses with a stub in block 0 of every group of a protocol version.
pub fn system_addresses(version: u32) -> impl Iterator<Item = Address> {
    stub_addresses(version, EvmOptions::default())
}

/// The addresses with a stub in block 0 of a group: its system contracts, and those that are reserved for FISCO's others.
pub(crate) fn stub_addresses(version: u32, options: EvmOptions) -> impl Iterator<Item = Address> {
    let own = contracts(version).map(|contract| contract.address);
    let own = own.filter(move |address| !privacy::is_off(options, address));
    own.filter(|address| !RESERVED.contains(address)).chain(RESERVED)
}

/// The signatures of all versions.
pub(super) fn functions() -> impl Iterator<Item = &'static str> {
    contracts(PROTOCOL_VERSION_MAX)
        .chain([&handles::CONTRACT])
        .flat_map(|contract| contract.interfaces)
        .copied()
        .flatten()
        .copied()
}
