//! Stores the rows of FISCO's tables (ADR 0064). A key can have several rows, which are numbered in insertion order; a
//! row's number is called its *place*.
//!
//! ```text
//! B = hash of table, "/", key     at 0x1002   B + n      the hash of the row at place n
//!                                 at 0x1001   B          the place after the last row
//!                                             B + 1 + n  where place n begins a run of removed rows: the place after that run
//! ```
//!
//! No slot is shared between keys, so costs do not depend on the size of a table, and writes under different keys do
//! not conflict.

use std::collections::BTreeMap;

use althing_governance::fisco_abi::{CRUD, TABLE_FACTORY};
use althing_types::{StateError, U256};

use super::budget::ContractError;
use super::storage::{Storage, StorageReader, number_in, slot_of};
use crate::tables::prices::{HANDLE_BYTES, fields_gas, held_bytes};
use crate::tables::{Condition, Fields, row};

/// The rows that a table holds under one key, in insertion order.
pub(super) struct Rows<'k> {
    table: &'k str,
    key: &'k [u8],
    base: U256,
}

/// The table rows that matched a condition.
#[derive(Default)]
pub(super) struct Selection {
    /// The matching rows, by their position under the key.
    pub(super) rows: BTreeMap<u64, Fields>,
    /// The positions of all rows that the search examined, plus the first unread row if the row limit ended it.
    /// `Rows::remove` uses them to update the index that lets searches skip deleted rows.
    visited: Vec<u64>,
}

impl<'k> Rows<'k> {
    pub(super) fn new(table: &'k str, key: &'k [u8]) -> Self {
        let base = slot_of(&[table.as_bytes(), b"/", key]);
        Self { table, key, base }
    }

    fn slot(&self, offset: u64) -> U256 {
        self.base.wrapping_add(U256::from(offset))
    }

    /// Reads an entry of the index that lets searches skip the deleted rows under this table key. Offset 0 holds the
    /// position after the last row, and offset `n + 1` the end of a run of deleted rows that starts at position `n`.
    fn index(&self, storage: &mut Storage<'_, '_>, offset: u64) -> Result<u64, ContractError> {
        Ok(number_in(storage.read(TABLE_FACTORY, self.slot(offset))?, 0))
    }

    pub(super) fn at(&self, storage: &mut Storage<'_, '_>, place: u64) -> Result<Option<Fields>, ContractError> {
        let Some(value) = storage.read_bytes(CRUD, self.slot(place))? else {
            return Ok(None);
        };
        let malformed = || StateError(format!("a row of the table {} is malformed", self.table));
        let fields = row::decode(&value).ok_or_else(malformed)?;
        storage.charge_done(fields_gas(fields.len()))?;
        Ok(Some(fields))
    }

    pub(super) fn put(&self, storage: &mut Storage<'_, '_>, place: u64, fields: &Fields) -> Result<(), ContractError> {
        storage.charge_done(fields_gas(fields.len()))?;
        storage.write_bytes(CRUD, self.slot(place), row::encode(self.table, self.key, place, fields))
    }

    /// Appends a row under this key, and returns its position.
    pub(super) fn append(&self, storage: &mut Storage<'_, '_>, fields: &Fields) -> Result<u64, ContractError> {
        let end = self.index(storage, 0)?;
        self.put(storage, end, fields)?;
        storage.write(TABLE_FACTORY, self.base, U256::from(end.saturating_add(1)))?;
        Ok(end)
    }

    /// Returns the rows under this key that match `condition`, reading only until its limit is reached.
    pub(super) fn select(
        &self,
        storage: &mut Storage<'_, '_>,
        condition: &Condition,
        key_field: &[u8],
    ) -> Result<Selection, ContractError> {
        let end = self.index(storage, 0)?;
        let mut selection = Selection::default();
        let mut place = 0;
        let mut skipped = 0;
        while place < end {
            let is_full = selection.rows.len() as u64 >= condition.count;
            if is_full && !storage.read(CRUD, self.slot(place))?.is_zero() {
                selection.visited.push(place);
                break;
            }
            let Some(fields) = self.at(storage, place)? else {
                place = self.index(storage, place + 1)?.max(place + 1);
                continue;
            };
            selection.visited.push(place);
            if condition.matches(&fields, key_field) {
                if skipped < condition.offset {
                    skipped += 1;
                } else {
                    storage.hold(HANDLE_BYTES + held_bytes(&fields))?;
                    selection.rows.insert(place, fields);
                }
            }
            place += 1;
        }
        Ok(selection)
    }

    /// Deletes the selected rows. Each run of deleted rows is recorded in an index, so that later searches skip it in
    /// one step.
    pub(super) fn remove(&self, storage: &mut Storage<'_, '_>, selection: &Selection) -> Result<(), ContractError> {
        for place in selection.rows.keys() {
            storage.write(CRUD, self.slot(*place), U256::ZERO)?;
        }
        let visited = || selection.visited.iter().copied();
        let before = index_of(visited());
        let after = index_of(visited().filter(|place| !selection.rows.contains_key(place)));
        let cleared = before.keys().filter(|offset| !after.contains_key(offset));
        let changed = after
            .iter()
            .filter(|(offset, number)| before.get(offset) != Some(number));
        for (offset, number) in cleared.map(|offset| (offset, &0)).chain(changed) {
            storage.write(TABLE_FACTORY, self.slot(*offset), U256::from(*number))?;
        }
        Ok(())
    }
}

/// Computes the index that lets searches skip deleted table rows, given the positions `places` of the existing rows.
/// Key `n + 1` maps to the end of a gap that starts at `n`, and key 0 to the position after the last row.
///
/// Key 0 is wrong if `places` comes from a search that stopped early. This is harmless: `Rows::remove` writes only
/// values that change, and the last row of such a search is never removed.
fn index_of(places: impl Iterator<Item = u64>) -> BTreeMap<u64, u64> {
    let mut words = BTreeMap::new();
    let mut end = 0;
    for place in places {
        if place > end {
            words.insert(end + 1, place);
        }
        end = place + 1;
    }
    words.insert(0, end);
    words
}
