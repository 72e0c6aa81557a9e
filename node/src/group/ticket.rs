//! The ticket of a vote log: a random number that a recovery names to let an abstaining sealer vote (ADR 0095).
//!
//! Invariant: a ticket is not older than its log, and no vote was cast since a status showed it. So a document that names it has no vote
//! of this node under it.

use std::io;
use std::path::{Path, PathBuf};

use althing_types::B256;
use parking_lot::Mutex;

use crate::durable;

const FILE: &str = "votes.ticket";

#[derive(Debug)]
pub(super) struct Ticket {
    file: PathBuf,
    number: Mutex<B256>,
}

impl Ticket {
    /// The ticket in a group's data folder. Call it before the first record is written to an empty log.
    pub(super) fn open(folder: &Path, is_log_empty: bool) -> io::Result<Self> {
        let file = folder.join(FILE);
        let kept = std::fs::read(&file).ok().filter(|_| !is_log_empty);
        let kept = kept.and_then(|bytes| B256::try_from(&bytes[..]).ok());
        let number = Mutex::new(kept.map_or_else(|| draw(&file), Ok)?);
        Ok(Self { file, number })
    }

    pub(super) fn get(&self) -> B256 {
        *self.number.lock()
    }

    /// Call it before the first vote after a start or an abstention.
    pub(super) fn renew(&self) -> io::Result<()> {
        let number = draw(&self.file)?;
        *self.number.lock() = number;
        Ok(())
    }
}

fn draw(file: &Path) -> io::Result<B256> {
    let mut number = B256::ZERO;
    getrandom::fill(number.as_mut_slice()).map_err(io::Error::other)?;
    durable::replace(file, number.as_slice())?;
    Ok(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_outlasts_a_restart_and_not_its_log() {
        let folder = tempfile::tempdir().unwrap();
        let [first, restarted, emptied] =
            [true, false, true].map(|is_empty| Ticket::open(folder.path(), is_empty).unwrap().get());
        assert!(first == restarted && first != emptied);
    }
}
