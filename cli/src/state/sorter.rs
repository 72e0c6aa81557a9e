//! Sorts any number of records in bounded memory, with temporary files.

use std::borrow::Cow;
use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use grenad::{ChunkCreator, MergeFunction};

/// The memory in which records are sorted before they go to a file, in bytes.
const MEMORY_BYTES: usize = 32 << 20;
/// The number of temporary files above which they are merged into one.
const FILES_MAX: usize = 512;

/// Sorts records by key, and those with equal keys in the order in which they were added. No key may be a prefix of another.
pub(super) struct Sorter {
    sorter: grenad::Sorter<Unique, Folder>,
    folder: PathBuf,
    count: u64,
}

/// The library's rule for equal keys. It never applies, because each key gets a serial number.
struct Unique;

impl MergeFunction for Unique {
    type Error = std::convert::Infallible;

    fn merge<'a>(&self, _: &[u8], values: &[Cow<'a, [u8]>]) -> Result<Cow<'a, [u8]>, Self::Error> {
        Ok(values.first().cloned().unwrap_or_default())
    }
}

struct Folder(PathBuf);

impl ChunkCreator for Folder {
    type Chunk = File;
    type Error = std::io::Error;

    fn create(&self) -> std::io::Result<File> {
        tempfile::tempfile_in(&self.0)
    }
}

impl Sorter {
    /// Creates a sorter whose temporary files are in `folder`. They have no names, so none is ever left behind.
    pub(super) fn new(folder: &Path) -> Self {
        let mut builder = grenad::SorterBuilder::new(Unique).chunk_creator(Folder(folder.to_owned()));
        builder.dump_threshold(MEMORY_BYTES).max_nb_chunks(FILES_MAX);
        Self {
            sorter: builder.build(),
            folder: folder.to_owned(),
            count: 0,
        }
    }

    /// Adds a record that comes from `line` of the input.
    pub(super) fn add(&mut self, key: &[u8], line: u64, value: &[u8]) -> anyhow::Result<()> {
        self.count += 1;
        let key = [key, &self.count.to_be_bytes()].concat();
        let added = self.sorter.insert(key, [&line.to_be_bytes(), value].concat());
        added.with_context(|| failure(&self.folder))
    }

    /// Passes the key, the line and the value of each record to `visit`, in order.
    pub(super) fn finish(self, mut visit: impl FnMut(&[u8], u64, &[u8]) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let failed = || failure(&self.folder);
        let mut records = self.sorter.into_stream_merger_iter().with_context(failed)?;
        while let Some((key, value)) = records.next().with_context(failed)? {
            let parts = key.split_last_chunk::<8>().zip(value.split_first_chunk());
            let ((key, _), (line, value)) = parts.ok_or_else(|| anyhow!(failed()))?;
            visit(key, u64::from_be_bytes(*line), value)?;
        }
        Ok(())
    }
}

fn failure(folder: &Path) -> String {
    format!("sort in temporary files in {}", folder.display())
}
