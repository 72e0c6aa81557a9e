//! Moves a ledger out of its store: the disk gets back the rows below its floor, then the vote log.

use std::path::Path;

use super::disk::Tie;
use super::local_copy::{Blocks, LocalCopy};
use super::move_in::SORTED;
use super::proven;
use super::reader::{after, height_of, share};
use super::standing::Standing;
use super::takeover::next_row;
use super::votes::Votes;
use crate::keys;
use crate::records::StoredHeader;
use crate::storage::{Batch, Column, Storage, StorageError};

const PAGE_ROWS: usize = 8_192;
const PAGE_BYTES: usize = 16 << 20;

/// Headers come with their bodies and receipts, and before the indexes of hashes: if the move is abandoned, the horizon finds those
/// through them.
const COLUMNS: [Column; 6] = [
    Column::Headers,
    Column::Certificates,
    Column::History,
    Column::Transactions,
    Column::BlockHashes,
    Column::Meta,
];

/// The part of the move that is done, from 0 to 1.
pub(super) fn returned_share(tie: &Tie) -> f64 {
    let cursor = &tie.moved_out;
    let of_column = COLUMNS
        .get(cursor.step)
        .map_or(0.0, |column| share(*column, &cursor.key, tie.floor));
    (cursor.step as f64 + of_column) / COLUMNS.len() as f64
}

/// Brings back one page, and lowers the floor after the last. These rows never change, so no block has to wait.
pub(super) fn return_page(copy: &LocalCopy) -> Result<(), StorageError> {
    let (disk, tie) = (&copy.link.disk, copy.link.disk.tie());
    let Some(&column) = COLUMNS.get(tie.moved_out.step) else {
        return disk.remember(|tie| tie.floor = 0);
    };
    if column == Column::Headers {
        return return_blocks(copy, &tie);
    }
    let prefix = if column == Column::Meta { keys::LOGS } else { &[] };
    let from = prefix.max(&tie.moved_out.key[..]);
    let page = copy.link.store.scan(column, from, prefix, PAGE_ROWS)?;
    let mut next = page.last().map(|(key, _)| after(key));
    let mut batch = Batch::default();
    for (key, value) in page {
        match height_of(column, &key, &value) {
            Some(height) if height < tie.floor => batch.put(column, key, value),
            // This column ascends by height, so the rest is here already and keeps growing.
            _ if column == Column::Certificates => next = None,
            _ => {}
        }
    }
    disk.write(batch, |tie| {
        (tie.oldest, tie.moved_out) = (0, tie.moved_out.advanced(next))
    })
}

/// Brings back the headers, bodies and receipts of some blocks. A changed row holds the move up until it is repaired.
fn return_blocks(copy: &LocalCopy, tie: &Tie) -> Result<(), StorageError> {
    let (link, mut height) = (&*copy.link, keys::leading_height(&tie.moved_out.key).unwrap_or(0));
    let first = keys::height(height);
    let mut headers = (Column::Headers, link.reader.iterate(Column::Headers, &first));
    let mut bodies = (Column::Bodies, link.reader.iterate(Column::Bodies, &first));
    let mut receipts = link.reader.iterate(Column::Receipts, &first);
    let (mut batch, mut bytes) = (Batch::default(), 0);
    while height < tie.floor && batch.len() < PAGE_ROWS && bytes < PAGE_BYTES {
        let (row, body) = (next_row(&mut headers, height)?, next_row(&mut bodies, height)?);
        let header = StoredHeader::read(height, &row)?.verify(link.suite.hash_fn())?;
        for (position, receipt) in proven::receipts(&*link.suite, &header, &body, &mut receipts)? {
            bytes += receipt.len();
            batch.put(Column::Receipts, position, receipt);
        }
        bytes += body.len();
        batch.put(Column::Headers, keys::height(height), row);
        batch.put(Column::Bodies, keys::height(height), body);
        height += 1;
    }
    let next = (height < tie.floor).then(|| keys::height(height).to_vec());
    link.disk.write(batch, |tie| {
        (tie.oldest, tie.moved_out) = (0, tie.moved_out.advanced(next))
    })
}

/// Ends the move of a disk that has every block. The store is marked first: a crash after that leaves the disk bound, and no successor
/// can take over a vote log that has gone on in the file.
pub(super) fn release(
    copy: &LocalCopy,
    votes: &Votes,
    votes_file: &Path,
    cipher: Option<&crate::Cipher>,
) -> Result<(), StorageError> {
    let (disk, mut blocks) = (&copy.link.disk, copy.blocks.lock());
    let claim = blocks.claim()?;
    let moved_out = Standing {
        is_moved_out: true,
        ..Standing::default()
    };
    votes.move_to_file(votes_file, cipher, || {
        claim.write(&moved_out.added_to(Batch::default()))?;
        let unbound = disk.remember(|tie| {
            *tie = Tie {
                epoch: tie.epoch,
                ..Tie::default()
            }
        });
        // A failed write may be on the disk all the same. A vote in the store would then be missing in the file.
        unbound.map_err(|error| copy.link.monitor.fail(error))
    })?;
    *blocks = Blocks::MovedOut;
    Ok(())
}

/// Deletes the rows that only a copy needs.
pub(super) fn tidy(copy: &LocalCopy) -> Result<(), StorageError> {
    copy.link.disk.clear(Column::Changes, &[])?;
    copy.link.disk.clear(Column::Meta, SORTED)
}
