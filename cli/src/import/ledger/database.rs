//! Reads the rows of FISCO's tables from a key-value store. A key of the store is a table's name, an underscore and a key
//! of that table.

use std::cell::Cell;

use anyhow::Context;

use super::archive::{self, Row};
use crate::terminal::output;

/// The number of keys after which the progress is reported again.
const REPORT_KEYS: u64 = 1_000_000;

/// The function that [`Database::scan`] calls with each key and its value.
pub type Visitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> anyhow::Result<()>;

/// The RocksDB of a stopped FISCO node, opened for reading. The program `althing` implements it, so that the other users of
/// this crate do not link RocksDB.
pub trait Database {
    /// Returns the value of `key`, or `None` if there is no such key.
    fn get(&self, key: &[u8]) -> anyhow::Result<Option<Vec<u8>>>;

    /// Calls `visit` for every key that begins with `prefix`, in ascending order.
    fn scan(&self, prefix: &[u8], visit: Visitor<'_>) -> anyhow::Result<()>;
}

/// A database whose values are decoded as rows.
pub(super) struct Tables<'a> {
    database: &'a dyn Database,
    scanned: Cell<u64>,
}

impl<'a> Tables<'a> {
    pub(super) const fn new(database: &'a dyn Database) -> Self {
        Self {
            database,
            scanned: Cell::new(0),
        }
    }

    /// Returns the field `value` of the first row under `key`, or `None` if there is no row.
    pub(super) fn value(&self, key: &str) -> anyhow::Result<Option<Vec<u8>>> {
        let Some(stored) = self.database.get(key.as_bytes())? else {
            return Ok(None);
        };
        let rows = archive::rows(&stored).with_context(|| format!("the key {key}"))?;
        Ok(rows.first().map(|row| row.get("value").to_vec()))
    }

    /// Calls `visit` for every key that begins with `prefix` and has a row, with the rest of the key and its rows.
    pub(super) fn scan(
        &self,
        prefix: &str,
        mut visit: impl FnMut(&[u8], &[Row<'_>]) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.database.scan(prefix.as_bytes(), &mut |key, stored| {
            let scanned = self.scanned.get() + 1;
            self.scanned.set(scanned);
            if scanned.is_multiple_of(REPORT_KEYS) {
                output::line_to_stderr(&format!("{} million keys are read", scanned / 1_000_000));
            }
            let visited = archive::rows(stored).and_then(|rows| match rows[..] {
                [] => Ok(()),
                _ => visit(&key[prefix.len()..], &rows),
            });
            visited.with_context(|| format!("the key {}", key.escape_ascii()))
        })
    }
}
