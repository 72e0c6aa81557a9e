//! Fills an empty disk from a store, and checks the copy against the certified chain (spec/ledger.md 9).

use althing_types::fisco::BLOCK_LIMIT_BLOCKS;
use althing_types::genesis::StateKind;
use althing_types::store::StoreState;
use althing_types::{B256, HashFn};

use super::changes::Changes;
use super::check::{Balance, check_row, check_trie, wrong};
use super::link::Link;
use super::proven;
use super::reader::{missing, required, share};
use crate::records::StoredHeader;
use crate::state::full_state_hash;
use crate::storage::{Batch, Column, Entries, Storage, StorageError};
use crate::{Ledger, LedgerError, keys};

/// The blocks that come with receipts and indexes. More would delay the first vote, and only save readers a trip to the store.
const WHOLE_BLOCKS: u64 = 16;
/// The size of one write to the disk.
const BATCH_ROWS: usize = 50_000;
const BATCH_BYTES: usize = 4 << 20;
/// The columns of the latest state, with the part of the work that is done before each and that each takes.
const STATE: [(Column, f64, f64); 4] = [
    (Column::Code, 0.0, 0.05),
    (Column::Trie, 0.05, 0.05),
    (Column::Accounts, 0.1, 0.1),
    (Column::Slots, 0.2, 0.2),
];

/// Verifies the signatures of a block's certificate, which only the consensus can. The heights do not descend, and include each
/// recovery, which determines the signing domain from there on.
pub(super) type Certified<'a> = &'a dyn Fn(&Ledger, u64) -> Result<(), LedgerError>;

pub(super) struct Takeover<'a> {
    link: &'a Link,
    /// Reads the store.
    ledger: &'a Ledger,
    hash: HashFn,
    batch: Batch,
    /// The rows of `batch` that are counted in `bytes`.
    counted: usize,
    bytes: usize,
}

/// A block whose root is compared once the whole state is hashed.
struct DueBlock {
    header: StoredHeader,
    parent_root: B256,
    changes: Changes,
}

impl<'a> Takeover<'a> {
    pub(super) fn new(link: &'a Link, ledger: &'a Ledger) -> Self {
        Self {
            link,
            ledger,
            hash: ledger.suite().hash_fn(),
            batch: Batch::default(),
            counted: 0,
            bytes: 0,
        }
    }

    /// The disk holds a ledger only with the last write, after all checks.
    pub(super) fn run(mut self, certified: Certified<'_>) -> Result<(), StorageError> {
        let (link, head) = (self.link, self.ledger.head());
        self.copy_sealers(certified)?;
        let rows = self.copy_state()?;
        let floor = (head.height + 1).saturating_sub(WHOLE_BLOCKS);
        let oldest = self.copy_blocks(floor, rows)?;
        if self.ledger.genesis().state == StateKind::Mpt {
            check_trie(&*link.disk.storage, head.state_root(), self.hash, &|| {
                link.monitor.go_on()
            })?;
        }
        let zero = keys::height(0);
        self.batch
            .put(Column::Headers, zero, required(&link.reader, Column::Headers, &zero)?);
        for key in [
            keys::FORMAT,
            keys::MIGRATION,
            keys::IDENTITY,
            keys::GENESIS,
            keys::TOPIC_SALT,
            keys::HEAD,
            keys::INDEXED_BLOCKS,
        ] {
            if let Some(value) = link.reader.get(Column::Meta, key)? {
                self.batch.put(Column::Meta, key, value);
            }
        }
        link.disk.write(self.batch, |tie| {
            (tie.is_copying, tie.floor, tie.oldest) = (false, floor, oldest)
        })
    }

    /// Writes the batch if it is large, or if `at_once`. `done` is the part of the work that this completes.
    fn flush(&mut self, at_once: bool, done: f64) -> Result<(), StorageError> {
        let added = self.batch.operations().get(self.counted..).unwrap_or_default();
        self.bytes += added
            .iter()
            .map(|it| it.value.as_ref().map_or(0, Vec::len))
            .sum::<usize>();
        self.counted = self.batch.len();
        if !at_once && self.bytes < BATCH_BYTES && self.counted < BATCH_ROWS {
            return Ok(());
        }
        self.link.monitor.go_on()?;
        self.link.disk.storage.write(std::mem::take(&mut self.batch))?;
        (self.counted, self.bytes) = (0, 0);
        self.link.monitor.progress(StoreState::TakingOver, done);
        Ok(())
    }

    /// Follows the sealers from the genesis to the head: each set is named by a block that the set before it has certified.
    fn copy_sealers(&mut self, certified: Certified<'_>) -> Result<(), StorageError> {
        let (store, head) = (&self.link.reader, self.ledger.head().height);
        let certify = |height| match height {
            1.. if height <= head => certified(self.ledger, height),
            _ => Ok(()),
        };
        let mut sets = Vec::new();
        for entry in store.entries(Column::Meta, keys::SEALERS, keys::SEALERS) {
            let (key, set) = entry?;
            let first = key.last_chunk().map_or(0, |inverted| !u64::from_be_bytes(*inverted));
            sets.push((key, set, first));
        }
        for (.., first) in sets.iter().rev() {
            certify(first.saturating_sub(1))?;
            certify(*first)?;
        }
        certify(head)?;
        for (key, set, first) in sets {
            self.batch.put(Column::Meta, key, set);
            if let Some(header) = self.ledger.header(first)? {
                self.put_body(&header, required(store, Column::Bodies, &keys::height(first))?)?;
            }
            self.flush(false, 0.0)?;
        }
        Ok(())
    }

    /// Returns the number of accounts and slots.
    fn copy_state(&mut self) -> Result<u64, StorageError> {
        let (link, mut rows) = (self.link, 0);
        for (column, before, part) in STATE {
            for entry in link.reader.iterate(column, &[]) {
                let (key, value) = entry?;
                check_row(&*link.disk.storage, self.hash, column, &key, &value)?;
                let done = before + part * share(column, &key, 0);
                rows += u64::from(matches!(column, Column::Accounts | Column::Slots));
                self.batch.put(column, key, value);
                self.flush(false, done)?;
            }
            self.flush(true, before + part)?;
        }
        Ok(rows)
    }

    /// The block whose whole state was hashed into a root last, and the block of that root.
    fn last_hashed(&self, head: u64) -> Option<(u64, u64)> {
        let snapshots = self.ledger.genesis().snapshots();
        snapshots.newest(head).map(|base| (base, base + snapshots.delay()))
    }

    /// Copies and checks headers, changes and bodies, each as far back as something needs them. Returns the lowest height.
    fn copy_blocks(&mut self, floor: u64, state_rows: u64) -> Result<u64, StorageError> {
        let (link, head) = (self.link, self.ledger.head());
        let has_digests = self.ledger.genesis().state == StateKind::Storage;
        let hashed = self.last_hashed(head.height).filter(|_| has_digests);
        let digests_from = if has_digests {
            hashed.map_or(0, |(base, _)| base + 1)
        } else {
            u64::MAX
        };
        // The hash of a snapshot that no block has marked yet needs the history since.
        let pending = self.ledger.genesis().snapshots().pending(head.height);
        let changes_from = digests_from.min(floor).min(pending.map_or(u64::MAX, |base| base + 1));
        // The randomids are read from these bodies.
        let bodies_from = (head.height + 1).saturating_sub(BLOCK_LIMIT_BLOCKS);
        let first = changes_from.saturating_sub(1).min(bodies_from);
        let rows = |column, from| (column, link.reader.iterate(column, &keys::height(from)));
        let mut headers = rows(Column::Headers, first);
        let (mut changed, mut bodies) = (rows(Column::Changes, changes_from), rows(Column::Bodies, bodies_from));
        let (mut parent, mut due, mut balance) = (None::<StoredHeader>, None, Balance::default());
        for height in first..=head.height {
            let row = next_row(&mut headers, height)?;
            let header = StoredHeader::read(height, &row)?.verify(self.hash)?;
            if parent
                .as_ref()
                .is_some_and(|parent| parent.hash != header.header.parent_hash)
            {
                return Err(wrong(format!("block {height} does not follow the block before it")));
            }
            self.batch.put(Column::Headers, keys::height(height), row);
            if height >= bodies_from {
                self.put_body(&header, next_row(&mut bodies, height)?)?;
            }
            if height >= changes_from {
                let row = next_row(&mut changed, height)?;
                let changes = Changes::read(height, &row)?;
                self.batch.put(Column::Changes, keys::height(height), row);
                changes.put_history(height, &mut self.batch);
                balance.expect(height, &changes);
                if height >= floor {
                    changes.put_results(&link.reader, &*link.suite, &header, &mut self.batch)?;
                }
                let parent_root = parent.map_or(B256::ZERO, |parent| parent.header.state_root);
                if hashed.is_some_and(|(_, due)| due == height) {
                    let header = header.clone();
                    due = Some(DueBlock {
                        header,
                        parent_root,
                        changes,
                    });
                } else if height >= digests_from && !self.has_root(&header, parent_root, &changes, None)? {
                    return Err(wrong(format!(
                        "the changes of block {height} do not lead to its state root"
                    )));
                }
            }
            parent = Some(header);
            let done = (height - first) as f64 / (head.height + 1 - first) as f64;
            self.flush(height == head.height, 0.4 + 0.4 * done)?;
        }
        if parent.is_none_or(|last| last.hash != head.hash) {
            return Err(wrong("its headers do not end in its head"));
        }
        let local = &*link.disk.storage;
        if balance.settle(link)? != state_rows && changes_from == 0 {
            return Err(wrong("it has accounts or slots that no block has written"));
        }
        self.flush(true, 0.9)?;
        if let Some(((base, _), block)) = hashed.zip(due) {
            let whole = full_state_hash(local, base, self.hash, &link.monitor.stopped)?;
            link.monitor.go_on()?;
            if !self.has_root(&block.header, block.parent_root, &block.changes, whole)? {
                return Err(wrong(format!(
                    "its state of block {base} is not the one that the chain has hashed"
                )));
            }
        }
        Ok(first)
    }

    fn has_root(
        &self,
        header: &StoredHeader,
        parent_root: B256,
        changes: &Changes,
        whole: Option<B256>,
    ) -> Result<bool, LedgerError> {
        let root = changes.digest(self.hash, header.section.protocol_version, parent_root, whole)?;
        Ok(root == header.header.state_root)
    }

    fn put_body(&mut self, header: &StoredHeader, row: Vec<u8>) -> Result<(), StorageError> {
        proven::body(&*self.link.suite, header, &row)?;
        self.batch.put(Column::Bodies, keys::height(header.header.number), row);
        Ok(())
    }
}

pub(super) fn next_row((column, rows): &mut (Column, Entries<'_>), height: u64) -> Result<Vec<u8>, StorageError> {
    let key = keys::height(height);
    let row = rows.next().transpose()?.filter(|(found, _)| found[..] == key);
    row.map(|(_, value)| value.into_vec())
        .ok_or_else(|| missing(*column, &key))
}
