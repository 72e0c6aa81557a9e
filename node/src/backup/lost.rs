//! The list of the transactions that restores have left out: a height and a hash in each line.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use alloy_primitives::keccak256;
use althing_types::{B256, Block};

/// In the group's data folder.
pub(crate) const LOST_FILE: &str = "lost-transactions.txt";

/// The transactions of known blocks that the restored ledger lacks.
#[derive(Default)]
pub(crate) struct Lost {
    /// The new list and its path. None if they are only counted.
    draft: Option<(BufWriter<File>, PathBuf)>,
    /// Several backups and the replaced ledger may have a block, or different ones of a height.
    noted: HashSet<B256>,
    pub(crate) count: u64,
    /// Some later backup could not be read.
    pub(crate) is_partial: bool,
}

impl Lost {
    /// Goes on from the earlier list, whose blocks may be nowhere else by now.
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
        let Some((draft, path)) = self.draft.as_mut().filter(|_| self.count > 0) else {
            return Ok(());
        };
        draft.flush()?;
        draft.get_ref().sync_all()?;
        fs::rename(&path, path.with_file_name(LOST_FILE))
    }

    /// Deletes a list that was not finished.
    pub(crate) fn discard(&self) {
        if let Some((_, path)) = &self.draft {
            let _ = fs::remove_file(path);
        }
    }
}
