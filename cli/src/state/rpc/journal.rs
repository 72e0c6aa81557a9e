//! The work files of a conversion, which grow by whole records and survive an interruption.

use std::fs::{File, TryLockError};
use std::io::{BufRead, BufReader, Write};
use std::marker::PhantomData;
use std::path::PathBuf;

use anyhow::{Context, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A locked file with a label in its first line, and one record of type `T` in JSON in each further line.
///
/// The label says what the records belong to. Writes are not synced, because a lost record only repeats work.
pub(super) struct Journal<T> {
    file: File,
    path: PathBuf,
    records: PhantomData<T>,
}

impl<T: Serialize + DeserializeOwned> Journal<T> {
    /// Opens or creates the file, and fails if another process has it open.
    pub(super) fn open(path: PathBuf) -> anyhow::Result<Self> {
        let failed = || format!("open {}", path.display());
        let file = File::options().append(true).create(true).open(&path);
        let file = file.with_context(failed)?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => {
                bail!(
                    "another conversion is using {}; wait for it, or stop it",
                    path.display()
                )
            }
            other => other.with_context(failed)?,
        }
        Ok(Self {
            file,
            path,
            records: PhantomData,
        })
    }

    fn failure(&self, action: &str) -> String {
        format!("{action} {}", self.path.display())
    }

    /// Returns the lines, each with its line break. A last line without one is incomplete, and left out.
    fn lines(&self) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Vec<u8>>>> {
        let mut reader = BufReader::new(File::open(&self.path).with_context(|| self.failure("read"))?);
        Ok(std::iter::from_fn(move || {
            let mut line = Vec::new();
            match reader.read_until(b'\n', &mut line) {
                Ok(_) => line.ends_with(b"\n").then_some(Ok(line)),
                Err(error) => Some(Err(error).with_context(|| self.failure("read"))),
            }
        }))
    }

    /// Returns the label, or `None` if the file is new.
    pub(super) fn label(&self) -> anyhow::Result<Option<String>> {
        let line = self.lines()?.next().transpose()?;
        Ok(line.map(|it| String::from_utf8_lossy(&it).trim_end().to_owned()))
    }

    /// Deletes all records, and sets the label.
    pub(super) fn restart(&mut self, label: &str) -> anyhow::Result<()> {
        let written = self.file.set_len(0).and_then(|()| writeln!(self.file, "{label}"));
        written.with_context(|| self.failure("write"))
    }

    /// Passes the records to `visit`, and cuts the file at the first one that an interruption has damaged.
    pub(super) fn recover(&mut self, mut visit: impl FnMut(T)) -> anyhow::Result<()> {
        let mut lines = self.lines()?;
        let mut length = lines.next().transpose()?.unwrap_or_default().len() as u64;
        for line in lines {
            let line = line?;
            let Ok(record) = serde_json::from_slice(&line) else {
                break;
            };
            visit(record);
            length += line.len() as u64;
        }
        self.file.set_len(length).with_context(|| self.failure("write"))
    }

    pub(super) fn append(&mut self, record: &T) -> anyhow::Result<()> {
        let mut line = serde_json::to_vec(record)?;
        line.push(b'\n');
        self.file.write_all(&line).with_context(|| self.failure("write"))
    }

    pub(super) fn records(&self) -> anyhow::Result<impl Iterator<Item = anyhow::Result<T>>> {
        let parse =
            |line: anyhow::Result<Vec<u8>>| serde_json::from_slice(&line?).with_context(|| self.failure("read"));
        Ok(self.lines()?.skip(1).map(parse))
    }

    pub(super) fn remove(self) -> anyhow::Result<()> {
        std::fs::remove_file(&self.path).with_context(|| self.failure("remove"))
    }
}
