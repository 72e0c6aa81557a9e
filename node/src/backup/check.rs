//! Checks that the target still has every object that a restore of the newest series needs. The contents of the parts
//! are left to `backup verify`.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use object_store::ObjectMeta;

use super::archive::{Archive, Index, Name};

/// The result of a check.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// Nothing is missing. These superseded increments have not been deleted yet.
    Whole(Vec<Name>),
    /// The series with this number cannot be restored to its end.
    Broken(u64),
}

/// Checks the newest series. A series can have thousands of increments, so each index is downloaded only once, for as
/// long as the listing shows it unchanged.
#[derive(Default)]
pub(super) struct Checker {
    /// The indexes that have been read, without their blocks, by number.
    known: BTreeMap<u64, (Option<ObjectMeta>, Index)>,
}

impl Checker {
    /// Follows the newest series back to its full backup. `meanwhile` is called between downloads, and may add
    /// increments.
    pub(super) fn check(
        &mut self,
        archive: &Archive,
        meanwhile: &mut dyn FnMut() -> anyhow::Result<()>,
    ) -> anyhow::Result<Finding> {
        let Some(last) = archive.newest()? else {
            return Ok(Finding::Whole(Vec::new()));
        };
        let series = last.series;
        let Some(full) = archive.usable_index(Name::full(series))? else {
            return Ok(Finding::Broken(series));
        };
        let mut listed = archive.increments(series)?;
        self.known
            .retain(|number, (object, _)| object.is_some() && listed.get(number) == object.as_ref());
        let mut chain = Vec::new();
        let mut number = last.number;
        while number > 0 {
            let object = listed.remove(&number);
            if let Entry::Vacant(entry) = self.known.entry(number) {
                let Some(mut index) = archive.usable_index(Name { series, number })? else {
                    return Ok(Finding::Broken(series));
                };
                // A new increment may supersede the small ones, so it waits until they have all been read.
                if std::mem::take(&mut index.inline).is_empty() {
                    meanwhile()?;
                }
                entry.insert((object, index));
            }
            chain.push(number);
            number = self.known[&number].1.after;
        }
        let chain = || chain.iter().map(|number| &self.known[number].1);
        if chain().any(|it| it.base != Some(full.attempt)) || !archive.has_parts(series, chain().chain([&full]))? {
            return Ok(Finding::Broken(series));
        }
        let superseded = listed.range(..last.number).map(|(&number, _)| Name { series, number });
        Ok(Finding::Whole(superseded.collect()))
    }
}
