//! A full backup with its increments, as a source for the joiner.

use std::cell::RefCell;
use std::ops::{Range, RangeInclusive};

use alloy_rlp::Decodable;
use althing_replica::join::{JoinError, Source};
use althing_replication::snapshot::{WholeBlock, list};
use althing_types::{B256, Bytes};
use anyhow::anyhow;

use super::archive::{Archive, Index, Name, SavedSnapshot, Unusable};

/// An honest part has 4 MiB, and no shorter elements than a hash.
const ELEMENTS_MAX: usize = 1 << 18;

pub(crate) struct Series<'a> {
    archive: &'a Archive,
    pub(crate) full: Index,
    increments: Vec<Index>,
    /// Why the next increment cannot be read. The series ends before it.
    pub(crate) damage: Option<anyhow::Error>,
    /// The blocks of the part that was read last, and the height of the first.
    cached: RefCell<(u64, Vec<WholeBlock>)>,
}

impl<'a> Series<'a> {
    /// Reads the indexes of a series. `numbers` are those that the target lists.
    pub(crate) fn open(archive: &'a Archive, series: u64, numbers: &[u64]) -> anyhow::Result<Self> {
        let name = |number| Name { series, number };
        let full = archive
            .index(name(0))
            .map_err(|error| with_remedy(archive, error, name(0), None))?;
        let mut opened = Self {
            archive,
            full,
            increments: Vec::new(),
            damage: None,
            cached: RefCell::default(),
        };
        for number in 1..=numbers.last().copied().unwrap_or(0) {
            match archive.index(name(number)) {
                Err(error) if error.is::<Unusable>() => {
                    opened.damage = Some(with_remedy(archive, error, name(number), Some(*opened.heights().end())));
                    break;
                }
                index => opened.increments.push(index?),
            }
        }
        Ok(opened)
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

    /// Visits the elements of some parts of the snapshot.
    fn visit(
        &self,
        parts: fn(SavedSnapshot) -> Range<u64>,
        mut visit: impl FnMut(Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError> {
        let mut parts = self.full.snapshot.clone().map(parts).unwrap_or_default();
        parts.try_for_each(|part| self.read(&self.full, part)?.into_iter().try_for_each(&mut visit))
    }
}

/// No restore falls back by itself: a person decides that the later blocks are given up. `before` is the height before an increment.
fn with_remedy(archive: &Archive, error: anyhow::Error, name: Name, before: Option<u64>) -> anyhow::Error {
    if !error.is::<Unusable>() {
        return error;
    }
    let instead = before.map_or_else(|| "an older full backup".to_owned(), |height| format!("block {height}"));
    let index = archive.shown_index(name);
    anyhow!(
        "{error}. Put it back; or, to return to {instead} and give up all after it, move {index} and the later indexes away"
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
        let mut parts = (0..index.parts).rev().zip(index.block_parts.iter().rev());
        let (part, first) = parts.find(|(_, first)| **first <= height).ok_or_else(missing)?;
        *cached = (*first, self.read(index, part)?);
        find(&cached).ok_or_else(missing)
    }

    fn changes(&self) -> Result<Vec<Bytes>, JoinError> {
        let mut changes = Vec::new();
        self.visit(
            |it| it.changes,
            |change| {
                changes.push(change);
                Ok(())
            },
        )?;
        Ok(changes)
    }

    fn chunks(&self, _: u64, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        self.visit(|it| it.chunks, visit)
    }

    fn values(&self, visit: &mut dyn FnMut(B256, Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        self.visit(
            |it| it.values,
            |entry| match entry.first_chunk::<32>() {
                Some(hash) => visit(hash.into(), entry.slice(32..)),
                None => Err(JoinError::refused("some code has no hash")),
            },
        )
    }
}
