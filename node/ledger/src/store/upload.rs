//! Uploads a ledger, or missing blocks, from the local disk to an external database. The disk's rows are trusted,
//! because the node wrote them itself.

use althing_types::store::StoreState;
use tracing::info;

use super::changes::block_batch;
use super::link::{Claim, Link};
use super::reader::head;
use crate::keys;
use crate::storage::{Batches, Column, Storage, StorageError};

/// Deletes the ledger in the external database. The consensus vote log stays.
pub(super) fn clear(link: &Link, blocks: &mut Claim) -> Result<(), StorageError> {
    write_rows(link, blocks, false)
}

/// Replaces the ledger in the external database with the disk's.
pub(super) fn upload(link: &Link, blocks: &mut Claim) -> Result<(), StorageError> {
    link.monitor.progress(StoreState::MovingIn, 0.0);
    clear(link, blocks)?;
    write_rows(link, blocks, true)
}

/// Copies the ledger's rows from the disk to the external database if `is_upload` is true, and otherwise deletes them
/// from the database.
fn write_rows(link: &Link, blocks: &mut Claim, is_upload: bool) -> Result<(), StorageError> {
    let source = if is_upload { &*link.disk.storage } else { &link.reader };
    let mut batches = Batches::new(|batch| link.monitor.go_on().and_then(|()| blocks.write(&batch)));
    for (done, column) in Column::stored()
        .enumerate()
        .filter(|(_, column)| *column != Column::Votes)
    {
        if is_upload {
            link.monitor
                .progress(StoreState::MovingIn, done as f64 / Column::ALL.len() as f64);
        }
        for entry in source.iterate(column, &[]) {
            let (key, value) = entry?;
            if column != Column::Meta || !key.starts_with(keys::OWN) {
                batches.add(column, &key, is_upload.then_some(&value))?;
            }
        }
    }
    batches.flush()
}

/// Writes the blocks that an external database has lost in a restore back to it. Fails if the disk has already dropped
/// one of them, or holds a different chain.
pub(super) fn refill(link: &Link, blocks: &mut Claim) -> Result<(), StorageError> {
    let local: &dyn Storage = &*link.disk.storage;
    let Some((own, stored)) = head(local)?
        .zip(head(&link.reader)?)
        .filter(|(own, stored)| stored.height <= own.height)
    else {
        return Ok(());
    };
    let floor = link.disk.floor();
    if stored.height + 1 < floor {
        return Err(StorageError::Refused(format!(
            "the database was restored to block {}, and this folder has only the blocks {floor} to {}; restore a newer backup. Or move \
             this folder away and keep it: the node fetches the missing blocks from its peers, and abstains until it is safe",
            stored.height, own.height
        )));
    }
    let mut last = stored.hash;
    for height in stored.height + 1..=own.height {
        link.monitor.go_on()?;
        let (batch, header) = block_batch(local, &*link.suite, height)?;
        if header.header.parent_hash != last {
            break;
        }
        blocks.write(&batch)?;
        last = header.hash;
    }
    if last != own.hash {
        return Err(StorageError::Refused(format!(
            "this folder and the database hold different chains at block {}; to continue with the database's, move the group's data folder away",
            stored.height
        )));
    }
    if stored.height < own.height {
        info!(
            from = stored.height + 1,
            to = own.height,
            "the blocks that the database had lost are stored again"
        );
    }
    Ok(())
}
