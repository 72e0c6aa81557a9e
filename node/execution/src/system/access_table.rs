//! The lists of accounts that may write to a table or a contract (FISCO's `_sys_table_access_`). An empty list admits
//! everyone. The lists are in the storage of the system contract 0x1005:
//!
//! ```text
//! H = hash of the table's name        H         how many rows, first block in which they apply
//!                                     H + 1 + n the n-th row: its account, first block in which it applies
//!                                     hash(H, account) the position of the account's row, from 1, and that block again
//! ```
//!
//! A check reads two slots, whatever the length of the list.

use althing_types::{Address, U256};

use super::addresses::PERMISSION;
use super::budget::ContractError;
use super::storage::{Storage, StorageReader, StorageWriter, account_in, number_in, slot_of};

/// The slot that counts the contracts with a list of permitted writers. While it is zero, a permission check reads
/// nothing else.
const CONTRACTS: U256 = U256::ZERO;

/// A list of permitted accounts, such as the writers of a table or contract, identified by the slot of its header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Table {
    pub(super) head: U256,
    is_contract: bool,
}

/// An account's entry in a list of permitted accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) account: Address,
    /// The height of the first block in which the account's permission applies.
    pub(super) since: u64,
}

struct Head {
    rows: u64,
    since: u64,
}

impl Table {
    /// Returns the list of permitted writers for a system table, or for a user's table given its stored name.
    pub(super) fn named(name: &str) -> Self {
        Self {
            head: slot_of(&[name.as_bytes()]),
            is_contract: false,
        }
    }

    /// Returns the list of accounts that may write to a contract's storage.
    pub(super) fn contract(address: Address) -> Self {
        Self::contract_at(slot_of(&[b"c_", address.as_slice()]))
    }

    /// Returns a contract's list of permitted writers, given the previously computed slot of its header.
    pub(super) const fn contract_at(head: U256) -> Self {
        Self {
            head,
            is_contract: true,
        }
    }

    fn row(self, index: u64) -> U256 {
        self.head.wrapping_add(U256::from(index)).wrapping_add(U256::from(1))
    }

    /// Returns the slot that holds the position of `account` in this list.
    pub(super) fn index_slot(self, account: Address) -> U256 {
        slot_of(&[&self.head.to_be_bytes::<32>(), account.as_slice()])
    }

    fn head<W: StorageReader>(self, storage: &mut W) -> Result<Head, W::Error> {
        let word = storage.read(PERMISSION, self.head)?;
        Ok(Head {
            rows: number_in(word, 0),
            since: number_in(word, 1),
        })
    }

    /// Returns whether everyone may write at `height`, because the list is empty or not yet in effect.
    pub(super) fn is_open<W: StorageReader>(self, storage: &mut W, height: u64) -> Result<bool, W::Error> {
        let head = self.head(storage)?;
        Ok(head.rows == 0 || head.since > height)
    }

    /// Returns whether `account` may write at `height`, which it may if it is listed or the list is empty. An entry
    /// takes effect in the block after it was added.
    pub(super) fn admits<W: StorageReader>(
        self,
        storage: &mut W,
        account: Address,
        height: u64,
    ) -> Result<bool, W::Error> {
        self.admits_at(storage, self.index_slot(account), height)
    }

    /// Returns whether the account whose [`Self::index_slot`] is `place` may write at `height`. It may if its entry in
    /// this list of writers has taken effect, or if the list is empty or not yet in effect.
    pub(super) fn admits_at<W: StorageReader>(
        self,
        storage: &mut W,
        place: U256,
        height: u64,
    ) -> Result<bool, W::Error> {
        if self.is_open(storage, height)? {
            return Ok(true);
        }
        let place = storage.read(PERMISSION, place)?;
        Ok(!place.is_zero() && number_in(place, 1) <= height)
    }

    /// Returns whether `account` is on this list of permitted accounts, even if it was added in this block and so is
    /// permitted only from the next.
    pub(super) fn has<W: StorageReader>(self, storage: &mut W, account: Address) -> Result<bool, W::Error> {
        Ok(!storage.read(PERMISSION, self.index_slot(account))?.is_zero())
    }

    /// Returns the number of listed accounts.
    pub(super) fn len<W: StorageReader>(self, storage: &mut W) -> Result<u64, W::Error> {
        Ok(self.head(storage)?.rows)
    }

    pub(super) fn rows<W: StorageReader>(self, storage: &mut W) -> Result<Vec<Row>, W::Error> {
        self.page(storage, 0, u64::MAX)
    }

    /// Returns up to `count` entries of the list, after skipping the first `skip`.
    pub(super) fn page<W: StorageReader>(self, storage: &mut W, skip: u64, count: u64) -> Result<Vec<Row>, W::Error> {
        let mut rows = vec![];
        for index in skip..self.len(storage)?.min(skip.saturating_add(count)) {
            let word = storage.read(PERMISSION, self.row(index))?;
            rows.push(row_in(word));
        }
        Ok(rows)
    }

    /// Adds `account` to the list, with effect from the next block. It must not be listed already.
    pub(super) fn insert<W: StorageWriter>(self, storage: &mut W, account: Address) -> Result<(), W::Error> {
        let head = self.head(storage)?;
        let since = storage.height().saturating_add(1);
        if head.rows == 0 && self.is_contract {
            let contracts = storage.read(PERMISSION, CONTRACTS)?;
            storage.write(PERMISSION, CONTRACTS, contracts.saturating_add(U256::from(1)))?;
        }
        let first = if head.rows == 0 { since } else { head.since };
        storage.write(PERMISSION, self.head, numbers(head.rows + 1, first))?;
        let row = Row { account, since };
        storage.write(PERMISSION, self.row(head.rows), word_of(row))?;
        storage.write(PERMISSION, self.index_slot(account), numbers(head.rows + 1, since))
    }

    /// Removes `account` from the list with immediate effect. The last entry moves into its position.
    pub(super) fn remove(self, storage: &mut Storage<'_, '_>, account: Address) -> Result<(), ContractError> {
        let head = self.head(storage)?;
        let place = number_in(storage.read(PERMISSION, self.index_slot(account))?, 0);
        let (Some(index), Some(last)) = (place.checked_sub(1), head.rows.checked_sub(1)) else {
            return Ok(());
        };
        if index != last {
            let moved = storage.read(PERMISSION, self.row(last))?;
            storage.write(PERMISSION, self.row(index), moved)?;
            let moved = row_in(moved);
            storage.write(PERMISSION, self.index_slot(moved.account), numbers(place, moved.since))?;
        }
        storage.write(PERMISSION, self.row(last), U256::ZERO)?;
        storage.write(PERMISSION, self.index_slot(account), U256::ZERO)?;
        if last > 0 {
            return storage.write(PERMISSION, self.head, numbers(last, head.since));
        }
        storage.write(PERMISSION, self.head, U256::ZERO)?;
        if self.is_contract {
            let contracts = storage.read(PERMISSION, CONTRACTS)?;
            storage.write(PERMISSION, CONTRACTS, contracts.saturating_sub(U256::from(1)))?;
        }
        Ok(())
    }
}

/// Returns whether any contract has a list of permitted writers.
pub(super) fn any_contract<W: StorageReader>(storage: &mut W) -> Result<bool, W::Error> {
    Ok(!storage.read(PERMISSION, CONTRACTS)?.is_zero())
}

/// Packs two numbers into the lowest two 64-bit limbs of a storage word.
fn numbers(low: u64, next: u64) -> U256 {
    U256::from_limbs([low, next, 0, 0])
}

fn word_of(row: Row) -> U256 {
    U256::from_be_bytes(row.account.into_word().0) | (U256::from(row.since) << 192)
}

fn row_in(word: U256) -> Row {
    Row {
        account: account_in(word),
        since: number_in(word, 3),
    }
}
