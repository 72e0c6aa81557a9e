//! The ticket of a vote log: a random number that a recovery names to let an abstaining sealer vote (ADR 0095).
//!
//! Invariant: a ticket is not older than its log, and no vote was cast since a status showed it. So a document that names it has no vote
//! of this node under it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_ledger::files::FileSystem;
use althing_types::B256;
use parking_lot::Mutex;

use crate::env::Host;

const FILE: &str = "votes.ticket";

#[derive(Debug)]
pub(crate) struct Ticket {
    files: Arc<dyn FileSystem>,
    file: PathBuf,
    number: Mutex<B256>,
}

impl Ticket {
    /// The ticket in a group's data folder. Call it before the first record is written to an empty log.
    pub(crate) fn open(
        files: Arc<dyn FileSystem>,
        host: &dyn Host,
        folder: &Path,
        is_log_empty: bool,
    ) -> io::Result<Self> {
        let file = folder.join(FILE);
        let kept = files.read(&file).ok().filter(|_| !is_log_empty);
        let kept = kept.and_then(|bytes| B256::try_from(&bytes[..]).ok());
        let number = Mutex::new(kept.map_or_else(|| draw(&*files, host, &file), Ok)?);
        Ok(Self { files, file, number })
    }

    pub(crate) fn get(&self) -> B256 {
        *self.number.lock()
    }

    /// Call it before the first vote after a start or an abstention.
    pub(crate) fn renew(&self, host: &dyn Host) -> io::Result<()> {
        let number = draw(&*self.files, host, &self.file)?;
        *self.number.lock() = number;
        Ok(())
    }
}

fn draw(files: &dyn FileSystem, host: &dyn Host, file: &Path) -> io::Result<B256> {
    let number = host.random()?;
    files.replace(file, number.as_slice())?;
    Ok(number)
}

#[cfg(test)]
mod tests {
    use althing_ledger::files::OsFileSystem;

    use super::*;
    use crate::testing::TestHost;

    #[test]
    fn ticket_outlasts_a_restart_and_not_its_log() {
        let folder = tempfile::tempdir().unwrap();
        let host = TestHost::default();
        let [first, restarted, emptied] = [true, false, true].map(|is_empty| {
            Ticket::open(Arc::new(OsFileSystem), &host, folder.path(), is_empty)
                .unwrap()
                .get()
        });
        assert!(first == restarted && first != emptied);
    }
}
