//! Stores the *incarnation* of a vote log: a random value that a recovery document can list to let an abstaining sealer
//! vote again (ADR 0095).
//!
//! A new value is drawn for an empty log, and before the first vote after each start or abstention. The value is
//! therefore never older than its log, and an abstaining node has cast no vote since its status showed that value. If a
//! document lists the current value, this node cannot have voted under that document yet.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_ledger::files::FileSystem;
use althing_types::B256;
use parking_lot::Mutex;

use crate::env::Host;

/// The name of the file that holds the vote log's random identifier (its incarnation). Stored formats call that value a
/// ticket, and the fixtures in `node/tests/recorded` keep them from changing.
const FILE: &str = "votes.ticket";

/// The incarnation of a vote log: a random value, stored beside the log, that changes whenever the node resumes voting.
#[derive(Debug)]
pub(crate) struct Incarnation {
    files: Arc<dyn FileSystem>,
    file: PathBuf,
    number: Mutex<B256>,
}

impl Incarnation {
    /// Loads the vote log's random identifier (incarnation) from the group's data folder, or draws a new one if the log
    /// is empty or the file is unusable. Call this before the first record is written to an empty log.
    pub(crate) fn open(
        files: Arc<dyn FileSystem>,
        host: &dyn Host,
        folder: &Path,
        is_log_empty: bool,
    ) -> io::Result<Self> {
        let file = folder.join(FILE);
        let kept = match files.read(&file) {
            Ok(bytes) if !is_log_empty => B256::try_from(&bytes[..]).ok(),
            _ => None,
        };
        let number = Mutex::new(kept.map_or_else(|| draw(&*files, host, &file), Ok)?);
        Ok(Self { files, file, number })
    }

    pub(crate) fn get(&self) -> B256 {
        *self.number.lock()
    }

    /// Generates and stores a new random identifier (incarnation) for the vote log. Call this before the first vote
    /// after a start, or after a period in which the node withheld its votes.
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
    fn incarnation_outlasts_a_restart_and_not_its_log() {
        let folder = tempfile::tempdir().unwrap();
        let host = TestHost::default();
        let [first, restarted, emptied] = [true, false, true].map(|is_empty| {
            Incarnation::open(Arc::new(OsFileSystem), &host, folder.path(), is_empty)
                .unwrap()
                .get()
        });
        assert!(first == restarted && first != emptied);
    }
}
