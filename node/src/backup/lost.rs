//! Records the transactions that a restore has discarded, in a text file with one block height and transaction hash per
//! line.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use alloy_primitives::keccak256;
use althing_types::{B256, Block};

/// The name of the file, in a group's data folder, that lists the transactions discarded by restores.
pub(crate) const LOST_FILE: &str = "lost-transactions.txt";

/// Collects the transactions of known blocks that a restored ledger lacks.
#[derive(Default)]
pub(crate) struct Lost {
    /// The temporary file to which the list is written, and its path. `None` if transactions are only counted.
    draft: Option<(BufWriter<File>, PathBuf)>,
    /// Digests of the blocks listed so far, to avoid duplicates. Several backups and the replaced ledger may hold the
    /// same block, or different blocks at one height.
    noted: HashSet<B256>,
    pub(crate) count: u64,
    /// Whether the list may be incomplete, because a later backup could not be read.
    pub(crate) is_partial: bool,
}

impl Lost {
    /// Starts a new list as a copy of the existing `file`, whose entries may no longer be recorded anywhere else.
    pub(crate) fn begin(file: &Path) -> io::Result<Self> {
        let path = file.with_extension("new");
        let mut draft = File::create(&path)?;
        if file.exists() {
            io::copy(&mut File::open(file)?, &mut draft)?;
        }
        Ok(Self {
            draft: Some((BufWriter::new(draft), path)),
            noted: HashSet::new(),
            count: 0,
            is_partial: false,
        })
    }

    pub(crate) fn note(&mut self, block: &Block) -> io::Result<()> {
        let hashes = block.transactions.iter().map(|it| it.hash());
        let lines: String = hashes.map(|hash| format!("{} {hash}\n", block.height())).collect();
        if self.noted.insert(keccak256(&lines)) {
            self.count += block.transactions.len() as u64;
            if let Some((draft, _)) = &mut self.draft {
                draft.write_all(lines.as_bytes())?;
            }
        }
        Ok(())
    }

    pub(crate) fn finish(&mut self) -> io::Result<()> {
        if self.count == 0 {
            return Ok(());
        }
        let Some((draft, path)) = &mut self.draft else {
            return Ok(());
        };
        draft.flush()?;
        draft.get_ref().sync_all()?;
        fs::rename(&path, path.with_file_name(LOST_FILE))
    }

    /// Deletes the temporary file, if `finish` has not moved it into place.
    pub(crate) fn discard(&self) {
        if let Some((_, path)) = &self.draft {
            let _ = fs::remove_file(path);
        }
    }
}
