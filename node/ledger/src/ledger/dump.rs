//! All rows of a ledger as of one block, in pages, while later blocks are committed.

use std::sync::Arc;

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::Bytes;

use super::{Head, Ledger};
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Entries, Storage};
use crate::{LedgerError, keys, records};

/// While it lives, the engine keeps the files that it reads, also those that compaction has replaced.
pub struct Dump<'a> {
    pub head: Arc<Head>,
    /// The columns that are not done.
    columns: Vec<(Column, Entries<'a>)>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct Page {
    column: String,
    rows: Vec<Row>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct Row {
    key: Bytes,
    value: Bytes,
}

impl Ledger {
    pub(crate) fn storage(&self) -> &dyn Storage {
        &*self.inner.storage
    }

    /// Not for a ledger with a store, whose iterators show later writes.
    pub fn dump(&self) -> Result<Dump<'_>, LedgerError> {
        let (mut columns, mut cut) = (Vec::new(), Ok(self.head()));
        // Under the locks of both writers, so that all columns show the same moment.
        self.inner.write_oldest(Batch::default(), |_, _| {
            let failure = self.inner.write_failure.lock();
            columns.extend(Column::ALL.map(|column| (column, self.inner.storage.iterate(column, &[]))));
            cut = failure
                .clone()
                .map(LedgerError::Halted)
                .map_or_else(|| Ok(self.head()), Err);
        })?;
        Ok(Dump { head: cut?, columns })
    }
}

impl Dump<'_> {
    /// The next rows of one column, which end with the first that reaches `bytes`. None after the last.
    pub fn page(&mut self, bytes: usize) -> Result<Option<Vec<u8>>, LedgerError> {
        while let Some((column, entries)) = self.columns.last_mut() {
            let (column, mut rows, mut size) = (*column, Vec::new(), 0);
            while size < bytes {
                let Some(entry) = entries.next() else {
                    self.columns.pop();
                    break;
                };
                let (key, value) = entry.during("read the ledger for a backup")?;
                if column != Column::Meta || !key.starts_with(keys::OWN) {
                    size += key.len() + value.len();
                    let (key, value) = (key.into(), value.into());
                    rows.push(Row { key, value });
                }
            }
            if !rows.is_empty() {
                let column = column.name().to_owned();
                return Ok(Some(alloy_rlp::encode(Page { column, rows })));
            }
        }
        Ok(None)
    }

    /// Writes a page. The storage holds a ledger only after the last.
    pub fn load(storage: &dyn Storage, page: &[u8]) -> Result<(), LedgerError> {
        const WHAT: &str = "page of a backup";
        let Page { column, rows } = records::decode(|| WHAT.into(), page)?;
        let known = Column::ALL.into_iter().find(|it| it.name() == column);
        let unknown = || LedgerError::corrupt(WHAT, format!("it has a column {column}; install a newer program"));
        let (column, mut batch) = (known.ok_or_else(unknown)?, Batch::with_capacity(rows.len()));
        for Row { key, value } in rows {
            batch.put(column, key, value);
        }
        storage.write(batch).during("write a page of a backup")
    }
}
