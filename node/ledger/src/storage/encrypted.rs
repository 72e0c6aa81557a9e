//! Encrypts the values of any storage (ADR 0096). Keys stay as they are, because readers depend on their order.

use std::sync::Arc;

use super::column_family::Column;
use super::interface::{Batch, Entries, Entry, Storage, StorageError};
use crate::{Cipher, keys};

/// The key in [`Column::Meta`] of the row that marks an encrypted storage. The empty key sorts first, so scans hide the
/// row by starting after it.
const MARKER: &[u8] = b"";

/// Wraps `disk` so that its values are encrypted with `cipher`, or returns it unchanged if there is no cipher. Fails if
/// the existing data was written with another key or setting, so that a folder never holds a mixture.
pub(super) fn through(cipher: Option<&Cipher>, disk: Arc<dyn Storage>) -> Result<Arc<dyn Storage>, StorageError> {
    let refuse = |why: &str| {
        Err(StorageError::Key(format!(
            "{why}, or let the node fetch the ledger anew (docs/guides/encryption.md)"
        )))
    };
    let marker = disk
        .get(Column::Meta, MARKER)?
        .filter(|it| it.len() == Cipher::OVERHEAD);
    let Some(cipher) = cipher.cloned() else {
        return match marker {
            Some(_) => refuse(
                "it is encrypted, but encryption is off for this node; set spec.encryption ([storage_security] enable) again",
            ),
            None => Ok(disk),
        };
    };
    let storage = Encrypted { disk, cipher };
    if let Some(marker) = marker {
        if storage.open(Column::Meta, MARKER, marker).is_err() {
            return refuse(
                "it is encrypted under another data key; stop the node and put back the disk.key that belongs to it",
            );
        }
        return Ok(Arc::new(storage));
    }
    for column in Column::ALL {
        if storage.disk.seek(column, &[], &[])?.is_some() {
            return refuse(
                "it is not encrypted, but encryption is on for this node; remove spec.encryption ([storage_security] enable)",
            );
        }
    }
    let mut batch = Batch::default();
    batch.put(Column::Meta, MARKER, Vec::new());
    storage.write(batch)?;
    Ok(Arc::new(storage))
}

fn after_marker(column: Column, from: &[u8]) -> &[u8] {
    if column == Column::Meta && from == MARKER {
        &[0]
    } else {
        from
    }
}

/// Returns whether a row is stored unencrypted. Only the format version is, so that any release can reject a format
/// that it does not know.
fn is_clear(column: Column, key: &[u8]) -> bool {
    column == Column::Meta && key == keys::FORMAT
}

/// Returns the associated data for encrypting a row's value. It names the column and key, so the ciphertext cannot be
/// moved to another row.
fn place(column: Column, key: &[u8]) -> Vec<u8> {
    [column.name().as_bytes(), b"/", key].concat()
}

#[derive(Debug)]
struct Encrypted {
    disk: Arc<dyn Storage>,
    cipher: Cipher,
}

impl Encrypted {
    fn open(&self, column: Column, key: &[u8], sealed: Vec<u8>) -> Result<Vec<u8>, StorageError> {
        if is_clear(column, key) {
            return Ok(sealed);
        }
        self.cipher.open(&place(column, key), &sealed).ok_or_else(|| {
            let column = column.name();
            let key = alloy_primitives::hex::encode(key);
            StorageError::Corrupt(format!("the row {key} of {column} is not one that this node encrypted"))
        })
    }

    fn open_entry(&self, column: Column, (key, sealed): Entry) -> Result<Entry, StorageError> {
        let value = self.open(column, &key, sealed.into_vec())?;
        Ok((key, value.into()))
    }
}

impl Storage for Encrypted {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        let sealed = self.disk.get(column, key)?;
        sealed.map(|sealed| self.open(column, key, sealed)).transpose()
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        let entries = self.disk.iterate(column, after_marker(column, from));
        Box::new(entries.map(move |entry| self.open_entry(column, entry?)))
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        let found = self.disk.seek(column, after_marker(column, from), prefix)?;
        found.map(|entry| self.open_entry(column, entry)).transpose()
    }

    fn write(&self, mut batch: Batch) -> Result<(), StorageError> {
        for operation in &mut batch.operations {
            if let Some(value) = &mut operation.value
                && !is_clear(operation.column, &operation.key)
            {
                *value = self.cipher.seal(&place(operation.column, &operation.key), value);
            }
        }
        self.disk.write(batch)
    }

    fn reclaim(&self, column: Column, from: &[u8], to: &[u8]) -> Result<(), StorageError> {
        self.disk.reclaim(column, from, to)
    }
}
