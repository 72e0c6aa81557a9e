//! The rules for changing the list of writers of a user table, of `_sys_tables_` (who may deploy) or of `_sys_cns_` (who
//! may register names). `access_table` stores the lists.

use althing_governance::Governance;
use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_types::{Address, StateError, StateReader};

use super::access_table::Table;
use super::budget::ContractError;
use super::codes::{NO_PERMISSION, NO_TABLE};
use super::storage::{Storage, UnmeteredStorage};
use crate::host::Host;
use crate::tables::stored_name;

/// FISCO's system tables for which write access cannot be granted, because only governance committee votes change their
/// contents.
pub(super) const VOTED: [&str; 3] = ["_sys_table_access_", "_sys_consensus_", "_sys_config_"];
/// The system tables whose lists of writers include every operator account (a deployer appointed by vote), and to which
/// governance committee members cannot be added.
const OF_OPERATORS: [&str; 2] = [DEPLOY_TABLE, CNS_TABLE];

pub(super) const ROW_EXISTS: i32 = -51_000;
pub(super) const ROW_MISSING: i32 = -51_001;
const NEEDS_ANOTHER_VOTE: i32 = -51_004;
const SEAT_IS_NO_OPERATOR: i32 = -52_005;

/// The length up to which a table's list of writers can be extended. Operators are added even to a full list.
pub(super) const WRITERS_MAX: u64 = 768;

/// Returns the name under which a table is stored, or `None` if the name is invalid. The table need not exist yet, so
/// that it can be restricted from its creation on.
pub(super) fn full_name(table: &str) -> Option<String> {
    if OF_OPERATORS.contains(&table) {
        Some(table.to_owned())
    } else {
        stored_name(table.as_bytes()).ok()
    }
}

/// Returns FISCO's error code if `account` cannot be added to (`is_writer`) or removed from the writers of `table`.
/// `others` is the number of writers that the other changes of the same proposal add, less those that they remove.
pub(super) fn check(
    governance: &Governance,
    storage: &mut Storage<'_, '_>,
    table: &str,
    account: Address,
    is_writer: bool,
    others: i64,
) -> Result<Option<i32>, ContractError> {
    if VOTED.contains(&table) {
        return Ok(Some(NEEDS_ANOTHER_VOTE));
    }
    let Some(list) = list(table) else {
        return Ok(Some(NO_TABLE));
    };
    let is_of_operators = OF_OPERATORS.contains(&table);
    Ok(match (list.has(storage, account)?, is_writer) {
        (_, true) if is_of_operators && governance.seats().contains_key(&account) => Some(SEAT_IS_NO_OPERATOR),
        (true, true) => Some(ROW_EXISTS),
        (false, true) => (list.len(storage)?.saturating_add_signed(others) >= WRITERS_MAX).then_some(NO_PERMISSION),
        (false, false) => Some(ROW_MISSING),
        // An operator keeps its rows until `revokeOperator` passes.
        (true, false) => {
            (is_of_operators && governance.operators().contains_key(&account)).then_some(NEEDS_ANOTHER_VOTE)
        }
    })
}

/// Adds or removes a writer, after [`check`] has accepted the change.
pub(super) fn set(
    storage: &mut Storage<'_, '_>,
    table: &str,
    account: Address,
    is_writer: bool,
) -> Result<(), ContractError> {
    match list(table) {
        Some(list) if is_writer => list.insert(storage, account),
        Some(list) => list.remove(storage, account),
        None => Ok(()),
    }
}

fn list(table: &str) -> Option<Table> {
    full_name(table).map(|name| Table::named(&name))
}

/// The list of writers of a contract or of a user's table, as a genesis snapshot has it: without the blocks from which its
/// entries apply, which mean nothing on another chain.
#[derive(Clone, Copy, Debug)]
pub(crate) enum WriterList<'a> {
    Contract(Address),
    /// The table's name, without the prefix `u_`.
    Table(&'a str),
}

impl WriterList<'_> {
    /// Returns the maximum number of accounts in the list.
    pub(crate) const fn len_max(self) -> u64 {
        match self {
            Self::Contract(_) => 64,
            Self::Table(_) => WRITERS_MAX,
        }
    }

    fn stored(self) -> Table {
        match self {
            Self::Contract(contract) => Table::contract(contract),
            Self::Table(name) => Table::named(&format!("u_{name}")),
        }
    }

    pub(crate) fn accounts(self, mut state: &dyn StateReader) -> Result<Vec<Address>, StateError> {
        Ok(self.stored().rows(&mut state)?.iter().map(|row| row.account).collect())
    }

    /// Adds `accounts` to the list, with effect from the next block.
    pub(crate) fn add(self, host: &mut Host<'_>, accounts: &[Address]) -> Result<(), StateError> {
        let list = self.stored();
        let storage = &mut UnmeteredStorage(host);
        for account in accounts {
            if !list.has(storage, *account)? {
                list.insert(storage, *account)?;
            }
        }
        Ok(())
    }
}
