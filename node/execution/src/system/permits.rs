//! Stores the permissions `send` and `deploy` as bit sets in contract 0x1005, so that a check reads two slots however
//! many accounts are permitted (ADR 0076).
//!
//! A permission is granted by a vote, or by an administrator who puts the account on its list. Each administrator is
//! assigned one bit, called its *column*.
//!
//! ```text
//! word of an account      bit 0: a vote names it   bit 1: see SPECIAL   bit n: it is on the list of the administrator with column n
//! mask of a permission    0 if unrestricted; else bit 0 and the columns of the current administrators
//! ```
//!
//! An account has a restricted permission if its word and the mask share a bit. Dismissing an administrator therefore
//! revokes its whole list with one write.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::Governance;
use althing_governance::fisco_abi::DEPLOY_TABLE;
use althing_types::permissions::{Grantee, Grantees, Permission, Permissions};
use althing_types::{Address, U256};

use super::access_table::Table;
use super::addresses::{CHAIN_GOVERNANCE, CONSENSUS, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG};
use super::budget::ContractError;
use super::storage::{Storage, StorageReader, StorageWriter, slot_of};

/// The permissions that are granted to accounts and checked during execution.
const OF_ACCOUNTS: [Permission; 2] = [Permission::Send, Permission::Deploy];

const VOTED: u8 = 1;
/// A flag in an account's permission bits. For `send`, it lets the account always call the [`GOVERNING`] contracts. For
/// `deploy`, it marks a contract that may create contracts for any signer.
const SPECIAL: u8 = 2;
/// The positions in an account's permission bits that can be assigned to the permission's administrators, one each. A
/// set bit means that this administrator has granted the permission to the account.
const COLUMNS: std::ops::Range<usize> = 2..256;

/// The system contracts that governance committee members and administrators may call even without the permission
/// `send`.
const GOVERNING: [Address; 6] = [
    GOVERNANCE,
    SYSTEM_CONFIG,
    CONSENSUS,
    PERMISSION,
    LIFE_CYCLE,
    CHAIN_GOVERNANCE,
];

/// Returns the slot of a permission's bit mask, which is 1 or 2. Slot 0 belongs to `access_table`.
fn mask_slot(permission: Permission) -> U256 {
    U256::from(permission as u8)
}

fn account_slot(permission: Permission, account: Address) -> U256 {
    slot_of(&[b"may", &[permission as u8], account.as_slice()])
}

fn column_slot(permission: Permission, administrator: Address) -> U256 {
    slot_of(&[b"column", &[permission as u8], administrator.as_slice()])
}

/// Returns the contract and the slot that mark `account` as having got its code from the genesis or its snapshot. Such code
/// never acts as an administrator, because its supplier could have put it at the address of somebody else's key.
pub(crate) fn imported_code_slot(account: Address) -> (Address, U256) {
    (PERMISSION, slot_of(&[b"imported", account.as_slice()]))
}

/// Reads the mask of the account bits that currently grant `permission`. It is zero if everyone has the permission.
pub(super) fn mask<W: StorageReader>(storage: &mut W, permission: Permission) -> Result<U256, W::Error> {
    storage.read(PERMISSION, mask_slot(permission))
}

fn has_bits<W: StorageReader>(
    storage: &mut W,
    permission: Permission,
    account: Address,
    bits: U256,
) -> Result<bool, W::Error> {
    Ok(!(storage.read(PERMISSION, account_slot(permission, account))? & bits).is_zero())
}

/// Returns whether `account` may send a transaction to `to`, given the [`mask`] of the permission `send`.
pub(super) fn may_send<W: StorageReader>(
    storage: &mut W,
    mask: U256,
    account: Address,
    to: Option<Address>,
) -> Result<bool, W::Error> {
    let governs = to.is_some_and(|to| GOVERNING.contains(&to));
    let bits = if governs { mask | U256::from(SPECIAL) } else { mask };
    Ok(mask.is_zero() || has_bits(storage, Permission::Send, account, bits)?)
}

/// Returns whether `account` may deploy contracts, given the `mask` of the account bits that grant the permission
/// `deploy`. A zero mask means that no vote restricts it, and FISCO's list of deployers decides instead. Otherwise that
/// list is ignored.
pub(super) fn may_deploy<W: StorageReader>(
    storage: &mut W,
    mask: U256,
    account: Address,
    height: u64,
) -> Result<bool, W::Error> {
    if mask.is_zero() {
        Table::named(DEPLOY_TABLE).admits(storage, account, height)
    } else {
        has_bits(storage, Permission::Deploy, account, mask)
    }
}

pub(super) fn is_factory<W: StorageReader>(storage: &mut W, contract: Address) -> Result<bool, W::Error> {
    has_bits(storage, Permission::Deploy, contract, U256::from(SPECIAL))
}

/// The permissions and per-account permission bits that result from governance votes, as opposed to those that
/// appointed administrators grant.
#[derive(PartialEq, Eq)]
pub(super) struct VotedPermits {
    permissions: Permissions,
    bits: BTreeMap<(Permission, Address), u8>,
}

impl VotedPermits {
    pub(super) fn of(governance: &Governance) -> Self {
        let permissions = governance.permissions().clone();
        let mut bits = BTreeMap::new();
        let mut set = |permission, account: &Address, bit| *bits.entry((permission, *account)).or_insert(0) |= bit;
        let is_closed = |permission| !permissions.get(permission).is_open();
        for permission in OF_ACCOUNTS {
            for grantee in permissions.get(permission).entries() {
                match grantee {
                    Grantee::Account(account) => set(permission, account, VOTED),
                    Grantee::Administrator(account) => {
                        set(permission, account, VOTED);
                        set(Permission::Send, account, SPECIAL);
                    }
                    Grantee::Factory(contract) => set(Permission::Deploy, contract, SPECIAL),
                    Grantee::Everybody | Grantee::Agency(_) | Grantee::Certificate { .. } => {}
                }
            }
        }
        if is_closed(Permission::Send) {
            for seat in governance.seats().keys() {
                set(Permission::Send, seat, SPECIAL);
            }
        }
        if is_closed(Permission::Deploy) {
            for operator in governance.operators().keys() {
                set(Permission::Deploy, operator, VOTED);
            }
        }
        Self { permissions, bits }
    }

    /// Returns the storage slots that hold the initial `send` and `deploy` permissions in block 0.
    pub(super) fn genesis_storage(&self) -> Vec<((Address, U256), U256)> {
        let closed = OF_ACCOUNTS.into_iter();
        let closed = closed.filter(|permission| !self.permissions.get(*permission).is_open());
        let masks = closed.map(|permission| (mask_slot(permission), VOTED));
        let accounts = self.bits.iter();
        let accounts = accounts.map(|((permission, account), bits)| (account_slot(*permission, *account), *bits));
        let words = masks.chain(accounts);
        words
            .map(|(slot, bits)| ((PERMISSION, slot), U256::from(bits)))
            .collect()
    }

    /// Updates the stored permission bits and masks from `self` to `now`, writing only those that differ.
    pub(super) fn write_changes(&self, storage: &mut Storage<'_, '_>, now: &Self) -> Result<(), ContractError> {
        if self == now {
            return Ok(());
        }
        for key in self.bits.keys().chain(now.bits.keys()).collect::<BTreeSet<_>>() {
            let bits = now.bits.get(key);
            if bits != self.bits.get(key) {
                let slot = account_slot(key.0, key.1);
                let listed = storage.read(PERMISSION, slot)? & !U256::from(VOTED | SPECIAL);
                storage.write(PERMISSION, slot, listed | U256::from(bits.copied().unwrap_or(0)))?;
            }
        }
        for permission in OF_ACCOUNTS {
            let grantees = now.permissions.get(permission);
            if grantees != self.permissions.get(permission) {
                write_mask(storage, permission, grantees)?;
            }
        }
        Ok(())
    }
}

fn write_mask(storage: &mut Storage<'_, '_>, permission: Permission, grantees: &Grantees) -> Result<(), ContractError> {
    let mut mask = U256::ZERO;
    if !grantees.is_open() {
        mask = U256::from(VOTED);
        for grantee in grantees.entries() {
            if let Grantee::Administrator(account) = grantee {
                mask |= storage.read(PERMISSION, column_slot(permission, *account))?;
            }
        }
    }
    storage.write(PERMISSION, mask_slot(permission), mask)
}

/// The accounts to which one administrator has given a permission.
pub(super) struct List {
    permission: Permission,
    administrator: Address,
    /// The listed accounts in a form that can be enumerated. Permission checks use a bit set stored for each account
    /// instead.
    pub(super) table: Table,
}

impl List {
    pub(super) fn of(permission: Permission, administrator: Address) -> Self {
        Self {
            permission,
            administrator,
            table: Table::named(&format!("{permission}/{administrator:x}")),
        }
    }

    /// Adds accounts to the list if `is_listed` is true, and otherwise removes them. Returns the number of accounts
    /// that changed. The administrator must be among `grantees`.
    pub(super) fn set(
        &self,
        storage: &mut Storage<'_, '_>,
        grantees: &Grantees,
        accounts: &[Address],
        is_listed: bool,
    ) -> Result<usize, ContractError> {
        let column = self.column(storage, grantees)?;
        let mut changed = 0;
        for account in accounts {
            let slot = account_slot(self.permission, *account);
            let word = storage.read(PERMISSION, slot)?;
            match ((word & column).is_zero(), is_listed) {
                (true, true) => self.table.insert(storage, *account)?,
                (false, false) => self.table.remove(storage, *account)?,
                (true, false) | (false, true) => continue,
            }
            storage.write(PERMISSION, slot, word ^ column)?;
            changed += 1;
        }
        Ok(changed)
    }

    /// Returns the bit that marks accounts on this administrator's list, and assigns one on first use. A bit is never
    /// reassigned, because accounts may still carry it.
    fn column(&self, storage: &mut Storage<'_, '_>, grantees: &Grantees) -> Result<U256, ContractError> {
        let slot = column_slot(self.permission, self.administrator);
        let known = storage.read(PERMISSION, slot)?;
        if !known.is_zero() {
            return Ok(known);
        }
        let counter = slot_of(&[b"columns", &[self.permission as u8]]);
        let taken: usize = storage.read(PERMISSION, counter)?.saturating_to();
        let Some(number) = COLUMNS.clone().nth(taken) else {
            return Err(ContractError::Exception(format!(
                "permission {} has had {} administrators with a list, and can have no other",
                self.permission,
                COLUMNS.len()
            )));
        };
        let column = U256::from(1) << number;
        storage.write(PERMISSION, counter, U256::from(taken + 1))?;
        storage.write(PERMISSION, slot, column)?;
        write_mask(storage, self.permission, grantees)?;
        Ok(column)
    }
}
