//! The ABIs of the ledger's built-in system contracts. They are read from `system.txt`, because the `sol!` macro does
//! not keep the names of parameters.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use alloy_json_abi::JsonAbi;
use alloy_primitives::{Address, U256};
use althing_types::genesis::handle_number;

use super::Interface;

/// The number under which `system.txt` lists the ABI of all handles: the temporary contracts that represent an open table, an
/// entry or a condition for one transaction.
const HANDLES: u64 = 0x1_0001;

/// The ABIs of the system contracts, by address. In `system.txt`, each paragraph describes one contract: a line with
/// its address and name, followed by its functions and events.
static CONTRACTS: LazyLock<BTreeMap<Address, Interface>> = LazyLock::new(|| {
    let contract = |paragraph: &str| {
        let mut lines = paragraph.lines();
        let (number, name) = lines.next()?.split_once(' ')?;
        let address = at(u64::from_str_radix(number, 16).ok()?);
        Some((address, Interface::new(name, JsonAbi::parse(lines).ok()?)))
    };
    include_str!("system.txt").split("\n\n").filter_map(contract).collect()
});

fn at(number: u64) -> Address {
    Address::from_word(U256::from(number).into())
}

/// Returns the ABI of the system contract or table handle (a temporary contract that represents an open table, a row or
/// a query condition) at `address`, or `None` for any other address.
pub fn system_contract(address: Address) -> Option<&'static Interface> {
    match handle_number(&address) {
        Some(_) => CONTRACTS.get(&at(HANDLES)),
        None if address == at(HANDLES) => None,
        None => CONTRACTS.get(&address),
    }
}

/// Returns the address and ABI of every system contract, sorted by address.
pub fn system_contracts() -> impl Iterator<Item = (Address, &'static Interface)> {
    let contracts = CONTRACTS.range(..at(HANDLES));
    contracts.map(|(address, interface)| (*address, interface))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use althing_governance::abi::{FUNCTIONS, Lists};
    use althing_governance::fisco_abi::*;

    use super::*;

    #[test]
    fn the_file_has_the_functions_that_the_node_serves() {
        let handles = [
            Table::TableCalls::SIGNATURES,
            KvTable::KvTableCalls::SIGNATURES,
            Entry::EntryCalls::SIGNATURES,
            Entries::EntriesCalls::SIGNATURES,
            Condition::ConditionCalls::SIGNATURES,
        ];
        let served: [(u64, &[&[&str]]); 14] = [
            (0x1000, &[Configuration::ConfigurationCalls::SIGNATURES]),
            (0x1001, &[TableFactory::TableFactoryCalls::SIGNATURES]),
            (0x1002, &[Crud::CrudCalls::SIGNATURES]),
            (0x1003, &[Consensus::ConsensusCalls::SIGNATURES]),
            (0x1004, &[Cns::CnsCalls::SIGNATURES]),
            (
                0x1005,
                &[Permission::PermissionCalls::SIGNATURES, Lists::ListsCalls::SIGNATURES],
            ),
            (0x1006, &[ParallelConfig::ParallelConfigCalls::SIGNATURES]),
            (0x1007, &[LifeCycle::LifeCycleCalls::SIGNATURES]),
            (
                0x1008,
                &[
                    Committee::CommitteeCalls::SIGNATURES,
                    Accounts::AccountsCalls::SIGNATURES,
                ],
            ),
            (0x1010, &[TableFactory::TableFactoryCalls::SIGNATURES]),
            (0x1100, &[FUNCTIONS]),
            (0x1102, &[althing_link::abi::Gateway::GatewayCalls::SIGNATURES]),
            (0x5002, &[DagTransfer::DagTransferCalls::SIGNATURES]),
            (HANDLES, &handles),
        ];
        for (number, interfaces) in served {
            let address = if number == HANDLES {
                althing_types::genesis::handle_address(7)
            } else {
                at(number)
            };
            let functions = system_contract(address).unwrap().abi.functions();
            let listed: BTreeSet<_> = functions.map(|function| function.signature()).collect();
            assert_eq!(
                listed,
                interfaces.concat().into_iter().map(str::to_owned).collect(),
                "{number:#x}"
            );
        }
        assert_eq!(system_contracts().count(), 17);
    }
}
