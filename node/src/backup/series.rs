//! Reads a backup series (a full backup and its incremental backups) as a `Source` of blocks and state, from which a
//! ledger can be rebuilt.

use std::cell::RefCell;
use std::ops::{Range, RangeInclusive};

use alloy_rlp::Decodable;
use althing_replica::join::{JoinError, Source};
use althing_replication::snapshot::{WholeBlock, list};
use althing_types::{B256, Bytes};
use anyhow::{anyhow, ensure};

use super::archive::{Archive, Index, Name, SavedSnapshot, Unusable, as_list};
use super::merge::LARGE_BYTES;

/// The maximum number of elements in one part of a backup. A genuine part has about 4 MiB, and its elements are at
/// least as long as a hash.
const ELEMENTS_MAX: usize = 1 << 18;
/// How often a series is read again because the node has extended it meanwhile.
const REOPENINGS_MAX: usize = 3;

/// A full backup and its incremental backups, opened for reading.
pub(crate) struct Series<'a> {
    archive: &'a Archive,
    pub(crate) full: Index,
    increments: Vec<Index>,
    /// The error of the first unreadable incremental backup, if any. The usable series ends before that backup.
    pub(crate) damage: Option<anyhow::Error>,
    /// A cache of the last part that was read: the height of its first block, and its blocks.
    cached: RefCell<(u64, Vec<WholeBlock>)>,
}

impl<'a> Series<'a> {
    /// Reads the indexes of the series that ends with the backup `last`, without the superseded ones. If an increment is
    /// unusable, the series ends before it.
    pub(crate) fn open(archive: &'a Archive, mut last: Name) -> anyhow::Result<Self> {
        let mut opened = Self::read_chain(archive, last)?;
        // A running node may have superseded and deleted an increment since the listing.
        for _ in 0..REOPENINGS_MAX {
            if opened.damage.is_none() {
                break;
            }
            let listed = archive.last_in(last.series)?;
            if listed.number <= last.number {
                break;
            }
            last = listed;
            opened = Self::read_chain(archive, last)?;
        }
        Ok(opened)
    }

    /// Follows the increments backwards from `name` to the full backup.
    fn read_chain(archive: &'a Archive, mut name: Name) -> anyhow::Result<Self> {
        let first = Name::full(name.series);
        let full = archive
            .index(first)
            .map_err(|error| with_remedy(archive, error, first, None))?;
        let mut increments = Vec::new();
        let mut inline_bytes = 0;
        let mut unusable = None;
        while name != first {
            match archive.index(name) {
                Err(error) if error.is::<Unusable>() => {
                    unusable = Some((error, name));
                    increments.clear();
                    inline_bytes = 0;
                    name = archive.last_before(name)?;
                }
                index => {
                    let index = index?;
                    inline_bytes += index.inline.len();
                    // Each small increment of a genuine chain is more than twice as large as the next.
                    ensure!(
                        inline_bytes < 2 * LARGE_BYTES,
                        "{} begins a chain that no node writes; find out who has the encryption key",
                        archive.shown_index(name)
                    );
                    name.number = index.after;
                    increments.push(index);
                }
            }
        }
        increments.reverse();
        let end = increments.last().unwrap_or(&full).height;
        Ok(Self {
            archive,
            full,
            increments,
            damage: unusable.map(|(error, name)| with_remedy(archive, error, name, Some(end))),
            cached: RefCell::default(),
        })
    }

    /// Returns whether the target still has the parts with the blocks up to `height`. A bucket's lifecycle rule can
    /// expire them before their index. A target that does not answer counts as lacking them.
    pub(crate) fn has_parts_up_to(&self, height: u64) -> bool {
        let increments = self.increments.iter();
        let needed = increments.filter(|it| it.block_parts.first().is_some_and(|first| *first <= height));
        let indexes = std::iter::once(&self.full).chain(needed);
        self.archive.has_parts(self.full.name.series, indexes).unwrap_or(false)
    }

    fn read<T: Decodable>(&self, index: &Index, part: u64) -> Result<Vec<T>, JoinError> {
        let before = index
            .base
            .and_then(|_| index.block_parts.first())
            .map(|first| first.saturating_sub(1));
        let bytes = self
            .archive
            .part(index, part)
            .map_err(|error| JoinError::Unreadable(with_remedy(self.archive, error, index.name, before)))?;
        list(&bytes, ELEMENTS_MAX).map_err(JoinError::refused)
    }

    /// Calls `visit` for each element in the range of snapshot parts that `parts` selects.
    fn visit(
        &self,
        parts: fn(SavedSnapshot) -> Range<u64>,
        mut visit: impl FnMut(Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError> {
        let mut parts = self.full.snapshot.clone().map(parts).unwrap_or_default();
        parts.try_for_each(|part| self.read(&self.full, part)?.into_iter().try_for_each(&mut visit))
    }
}

/// Adds advice to the error for an unusable backup object. A restore never falls back to an older backup by itself,
/// because a person must decide to give up the later blocks.
///
/// `before` is the last height before the damaged incremental backup, or `None` for a full backup.
fn with_remedy(archive: &Archive, error: anyhow::Error, name: Name, before: Option<u64>) -> anyhow::Error {
    if !error.is::<Unusable>() {
        return error;
    }
    let instead = before.map_or_else(|| "an older full backup".to_owned(), |height| format!("block {height}"));
    let index = archive.shown_index(name);
    anyhow!(
        "{error}. Put it back; or, to return to {instead} and give up all later backups, move {index} and the later indexes away. \
         If the target allows no deletion, copy its other objects to a new prefix, and name that in spec.backup.target"
    )
}

impl Source for Series<'_> {
    fn heights(&self) -> RangeInclusive<u64> {
        self.full.first.unwrap_or(1).max(1)..=self.increments.last().unwrap_or(&self.full).height
    }

    fn states(&self) -> RangeInclusive<u64> {
        let height = self.full.snapshot.as_ref().map_or(0, |it| it.height);
        height..=height
    }

    fn block(&self, height: u64) -> Result<WholeBlock, JoinError> {
        let missing = || JoinError::refused(format!("it lacks block {height}"));
        let find = |(first, blocks): &(u64, Vec<WholeBlock>)| {
            blocks.get(usize::try_from(height.checked_sub(*first)?).ok()?).cloned()
        };
        let mut cached = self.cached.borrow_mut();
        if let Some(block) = find(&cached) {
            return Ok(block);
        }
        let index = [&self.full]
            .into_iter()
            .chain(&self.increments)
            .find(|it| height <= it.height)
            .ok_or_else(missing)?;
        if let (Some(first), false) = (index.block_parts.first(), index.inline.is_empty()) {
            let blocks = list(&as_list(&index.inline), ELEMENTS_MAX);
            *cached = (*first, blocks.map_err(JoinError::refused)?);
            return find(&cached).ok_or_else(missing);
        }
        let mut parts = (0..index.parts).rev().zip(index.block_parts.iter().rev());
        let (part, first) = parts.find(|(_, first)| **first <= height).ok_or_else(missing)?;
        *cached = (*first, self.read(index, part)?);
        find(&cached).ok_or_else(missing)
    }

    fn changes(&self, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        self.visit(|it| it.changes, visit)
    }

    fn chunks(&self, _: u64, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        self.visit(|it| it.chunks, visit)
    }

    fn values(
        &self,
        _needed: &mut dyn Iterator<Item = B256>,
        visit: &mut dyn FnMut(B256, Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError> {
        self.visit(
            |it| it.values,
            |entry| match entry.first_chunk::<32>() {
                Some(hash) => visit(hash.into(), entry.slice(32..)),
                None => Err(JoinError::refused("some code has no hash")),
            },
        )
    }
}
