//! Converts the accounts and slots of a group to the entries of a genesis snapshot.
//!
//! The committee, the members, the settings, the list of extensions and the group's permissions are left out, because the new genesis sets them.

use althing_governance::fisco_abi::{CRUD, DEPLOY_TABLE};
use althing_types::extension::ExtensionAddress;
use althing_types::genesis::check_address;
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, Bytes, StateError, StateReader, U256};

use super::entry::{Entry, is_copied_contract};
use super::progress::LOADER;
use super::source::SourceIds;
use crate::genesis::STUB;
use crate::system::WriterList;
use crate::tables::page::Page;

/// Returns the entries for an account of `state`: the account, and its list of writers. An account at a reserved address has none.
pub fn export_account(state: &dyn StateReader, address: Address, account: &Account) -> Result<Vec<Entry>, StateError> {
    let mut has_code = account.code_hash != EMPTY_CODE_HASH;
    // The placeholder code of an extension would keep the new group from switching it on at the same address.
    if has_code && ExtensionAddress::of(&address).is_some() {
        has_code = state.code(&account.code_hash)?[..] != STUB;
    }
    if check_address(&address, has_code || account.nonce != 0).is_err() {
        return Ok(Vec::new());
    }
    let mut entries = vec![Entry::Account {
        address,
        nonce: account.nonce,
        balance: account.balance,
        code: if has_code {
            state.code(&account.code_hash)?
        } else {
            Bytes::new()
        },
    }];
    if has_code {
        let accounts = WriterList::Contract(address).accounts(state)?;
        let contract = address;
        entries.extend((!accounts.is_empty()).then_some(Entry::ContractWriters { contract, accounts }));
    }
    Ok(entries)
}

/// Returns the entries for a slot of `state`. The slot that describes a table also gives that table's list of writers.
pub fn export_slot(
    state: &dyn StateReader,
    address: Address,
    slot: U256,
    value: U256,
) -> Result<Vec<Entry>, StateError> {
    if address == LOADER {
        return Ok(Vec::from_iter(SourceIds::of_slot(slot).map(Entry::Source)));
    }
    if address != CRUD {
        let is_copied = is_copied_contract(&address) || check_address(&address, true).is_ok();
        return Ok(Vec::from_iter(is_copied.then_some(Entry::Slot {
            address,
            slot,
            value,
        })));
    }
    let stored = state.code(&value.into())?;
    let description = Page::decode(&stored).filter(|page| page.table == DEPLOY_TABLE.as_bytes());
    let table = description.and_then(|page| str::from_utf8(page.key.strip_prefix(b"u_")?).ok());
    let mut entries = Vec::new();
    if let Some(table) = table {
        let accounts = WriterList::Table(table).accounts(state)?;
        let table = table.to_owned();
        entries.extend((!accounts.is_empty()).then_some(Entry::TableWriters { table, accounts }));
    }
    entries.push(Entry::Page(stored));
    Ok(entries)
}
