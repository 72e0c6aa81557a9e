//! Stores the rows of FISCO's tables in pages (ADR 0064). `tables::page` explains pages and places.
//!
//! ```text
//! B = hash of table, "/", key     at 0x1002   B + n      the hash of the page that begins at place n
//!                                 at 0x1001   B          the place after the last page, and the place at which that begins
//!                                             B + 1 + n  where place n begins a gap between pages: the place after that gap
//! ```
//!
//! No slot is shared between keys, so costs do not depend on the size of a table, and writes under different keys do
//! not conflict.

use std::collections::BTreeMap;
use std::ops::Range;

use althing_governance::fisco_abi::{CRUD, TABLE_FACTORY};
use althing_types::{Bytes, U256};

use super::budget::ContractError;
use super::storage::{Storage, StorageReader, StorageWriter, number_in, slot_of};
use crate::prices::WordChange;
use crate::tables::page::{self, PAGE_BYTES, Page, REMOVED};
use crate::tables::prices::{HANDLE_BYTES, SCANNED_ROW_GAS, fields_gas, held_bytes};
use crate::tables::{Condition, Exception, Fields};
use crate::values::READ_BYTE_GAS;

/// The number of places under one key. No group can insert so many rows, but a genesis snapshot can set any place, and the
/// bound keeps sums of places from overflowing.
const PLACES_MAX: u64 = 1 << 62;

/// The rows that a table holds under one key, in insertion order.
pub(crate) struct Rows<'k> {
    table: &'k [u8],
    key: &'k [u8],
    base: U256,
}

/// The table rows that matched a condition.
#[derive(Default)]
pub(super) struct Selection {
    /// The matching rows, by their place.
    pub(super) rows: BTreeMap<u64, Fields>,
    /// The stored pages that have a matching row.
    pages: Vec<Bytes>,
    /// The places of each page that the search examined. If the row limit ended it, the first place of the next page follows.
    /// `Rows::remove` uses them to update the index that lets searches skip gaps.
    visited: Vec<Range<u64>>,
}

impl<'k> Rows<'k> {
    pub(crate) fn new(table: &'k (impl AsRef<[u8]> + ?Sized), key: &'k [u8]) -> Self {
        let table = table.as_ref();
        let base = slot_of(&[table, b"/", key]);
        Self { table, key, base }
    }

    pub(crate) fn slot(&self, offset: u64) -> U256 {
        self.base.wrapping_add(U256::from(offset))
    }

    /// Encodes the page that has the encoded `rows` from the place `first` on.
    pub(crate) fn page(&self, first: u64, rows: &[u8]) -> Bytes {
        let Self { table, key, .. } = *self;
        Page {
            table,
            key,
            first,
            rows,
        }
        .encode()
    }

    /// Returns the word that records the places of the last page.
    pub(crate) const fn last_page_word(places: &Range<u64>) -> U256 {
        U256::from_limbs([places.end, places.start, 0, 0])
    }

    /// Returns the places of the last page. The range is empty if the key has no rows.
    fn last_page(&self, storage: &mut Storage<'_, '_>) -> Result<Range<u64>, ContractError> {
        let word = storage.read(TABLE_FACTORY, self.base)?;
        Ok(number_in(word, 1)..number_in(word, 0).min(PLACES_MAX))
    }

    fn decode<'p>(&self, stored: &'p [u8]) -> Result<Page<'p>, Exception> {
        Page::decode(stored).ok_or_else(|| Exception::DamagedIndex(self.table.into()))
    }

    /// Returns the places of the last page, and fails if no place is left after them.
    fn last_page_with_room(&self, storage: &mut Storage<'_, '_>) -> Result<Range<u64>, ContractError> {
        let last = self.last_page(storage)?;
        if last.end == PLACES_MAX {
            return Err(Exception::DamagedIndex(self.table.into()).into());
        }
        Ok(last)
    }

    /// Returns the first row of the page that begins at `place`.
    pub(super) fn first_of_page(
        &self,
        storage: &mut Storage<'_, '_>,
        place: u64,
    ) -> Result<Option<Fields>, ContractError> {
        let Some(stored) = storage.read_bytes(CRUD, self.slot(place))? else {
            return Ok(None);
        };
        let row = self.decode(&stored)?.encoded_rows().next().unwrap_or(REMOVED);
        let fields = page::decode_row(&stored, row);
        storage.charge_done(fields_gas(fields.len()))?;
        Ok(Some(fields))
    }

    /// Appends a row under this key. It joins the last page if that has room.
    pub(super) fn append(&self, storage: &mut Storage<'_, '_>, fields: &Fields) -> Result<(), ContractError> {
        let row_bytes = page::checked_length(fields)?;
        let last = self.last_page_with_room(storage)?;
        if last.is_empty() || row_bytes >= PAGE_BYTES {
            return self.append_page(storage, fields).map(drop);
        }
        let stored = storage.read_bytes(CRUD, self.slot(last.start))?.unwrap_or_default();
        let rows = self.decode(&stored)?.rows;
        // The gas must not depend on how full the page is. Another insertion would otherwise invalidate a client's estimate.
        storage.charge_gas(PAGE_BYTES.saturating_sub(rows.len()) as u64 * READ_BYTE_GAS)?;
        let row = page::encode_row(fields);
        if !page::has_room(rows, &row) {
            return self.append_page(storage, fields).map(drop);
        }
        storage.charge_gas(WordChange::New.gas() - WordChange::Overwrite.gas())?;
        storage.charge_done(fields_gas(fields.len()))?;
        let grown = self.page(last.start, &[rows, &row].concat());
        storage.replace_bytes(CRUD, self.slot(last.start), grown, stored.len())?;
        storage.write(
            TABLE_FACTORY,
            self.base,
            Self::last_page_word(&(last.start..last.end + 1)),
        )
    }

    /// Appends a row under this key in a new page, and returns its place.
    pub(super) fn append_page(&self, storage: &mut Storage<'_, '_>, fields: &Fields) -> Result<u64, ContractError> {
        let place = self.last_page_with_room(storage)?.end;
        storage.charge_done(fields_gas(fields.len()))?;
        storage.write_bytes(CRUD, self.slot(place), self.page(place, &page::checked_row(fields)?))?;
        storage.write(TABLE_FACTORY, self.base, Self::last_page_word(&(place..place + 1)))?;
        Ok(place)
    }

    /// Returns the rows under this key that match `condition`, reading only until its limit is reached.
    pub(super) fn select(
        &self,
        storage: &mut Storage<'_, '_>,
        condition: &Condition,
        key_field: &[u8],
    ) -> Result<Selection, ContractError> {
        let end = self.last_page(storage)?.end;
        let mut selection = Selection::default();
        let is_full = |selection: &Selection| selection.rows.len() as u64 >= condition.count;
        let mut place = 0;
        let mut skipped = 0;
        while place < end {
            if is_full(&selection) && !storage.read(CRUD, self.slot(place))?.is_zero() {
                selection.visited.push(place..place + 1);
                break;
            }
            let Some(stored) = storage.read_bytes(CRUD, self.slot(place))? else {
                place = number_in(storage.read(TABLE_FACTORY, self.slot(place + 1))?, 0).max(place + 1);
                continue;
            };
            let first = place;
            let selected = selection.rows.len();
            for row in self.decode(&stored)?.encoded_rows() {
                place += 1;
                storage.charge_done(SCANNED_ROW_GAS)?;
                if row == REMOVED || is_full(&selection) || !condition.matches(page::fields_in(row), key_field) {
                    continue;
                }
                if skipped < condition.offset {
                    skipped += 1;
                    continue;
                }
                let fields = page::decode_row(&stored, row);
                storage.charge_done(fields_gas(fields.len()))?;
                storage.hold(HANDLE_BYTES + held_bytes(&fields))?;
                selection.rows.insert(place - 1, fields);
            }
            place = place.max(first + 1);
            selection.visited.push(first..place);
            if selection.rows.len() > selected {
                // The selected rows refer to the page, and so keep all of it in memory.
                storage.hold(stored.len().min(2 * PAGE_BYTES))?;
                selection.pages.push(stored);
            }
        }
        Ok(selection)
    }

    /// Stores the rows of `selection`, which the caller has changed, at their places. A page that has grown too much is split.
    pub(super) fn update(&self, storage: &mut Storage<'_, '_>, selection: &Selection) -> Result<(), ContractError> {
        for stored in &selection.pages {
            let old = self.decode(stored)?;
            let mut rows: Vec<_> = old.encoded_rows().collect();
            let end = old.first + rows.len() as u64;
            let mut changed = Vec::new();
            for (place, fields) in selection.rows.range(old.first..end) {
                storage.charge_done(fields_gas(fields.len()))?;
                let row = page::checked_row(fields)?;
                storage.hold(row.len())?;
                changed.push(((place - old.first) as usize, row));
            }
            for (index, row) in &changed {
                rows[*index] = row;
            }
            storage.charge_done(rows.len() as u64 * SCANNED_ROW_GAS)?;
            let mut start = old.first;
            for (index, rows) in page::split(&rows) {
                start = old.first + index;
                storage.write_bytes(CRUD, self.slot(start), self.page(start, &rows))?;
            }
            if start != old.first && self.last_page(storage)?.end == end {
                storage.write(TABLE_FACTORY, self.base, Self::last_page_word(&(start..end)))?;
            }
        }
        Ok(())
    }

    /// Deletes the selected rows. A page without rows is deleted too, and the gap is recorded in an index, so that later
    /// searches skip it in one step.
    pub(super) fn remove(&self, storage: &mut Storage<'_, '_>, selection: &Selection) -> Result<(), ContractError> {
        let mut deleted = Vec::new();
        for stored in &selection.pages {
            let old = self.decode(stored)?;
            let keep = |(place, row)| {
                if selection.rows.contains_key(&place) {
                    REMOVED
                } else {
                    row
                }
            };
            let rows: Vec<_> = (old.first..).zip(old.encoded_rows()).map(keep).collect();
            storage.charge_done(rows.len() as u64 * SCANNED_ROW_GAS)?;
            if rows.iter().all(|row| *row == REMOVED) {
                storage.write(CRUD, self.slot(old.first), U256::ZERO)?;
                deleted.push(old.first);
            } else {
                storage.write_bytes(CRUD, self.slot(old.first), self.page(old.first, &rows.concat()))?;
            }
        }
        let visited = || selection.visited.iter();
        let before = index_of(visited());
        let after = index_of(visited().filter(|places| deleted.binary_search(&places.start).is_err()));
        let cleared = before.keys().filter(|offset| !after.contains_key(offset));
        let changed = after.iter().filter(|(offset, word)| before.get(offset) != Some(word));
        for (offset, word) in cleared.map(|offset| (offset, &U256::ZERO)).chain(changed) {
            storage.write(TABLE_FACTORY, self.slot(*offset), *word)?;
        }
        Ok(())
    }
}

/// Computes the words of 0x1001 for a key, by their offset, given the places of each of its pages.
///
/// Word 0 is wrong if `pages` comes from a search that stopped early. This is harmless: `Rows::remove` writes only
/// values that change, and the last page of such a search is never deleted.
fn index_of<'a>(pages: impl Iterator<Item = &'a Range<u64>>) -> BTreeMap<u64, U256> {
    let mut words = BTreeMap::new();
    let mut last = &(0..0);
    for places in pages {
        if places.start > last.end {
            words.insert(last.end + 1, U256::from(places.start));
        }
        last = places;
    }
    words.insert(0, Rows::last_page_word(last));
    words
}
