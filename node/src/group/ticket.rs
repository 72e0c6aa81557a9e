//! The ticket of a vote log: a random number that a recovery names to let an abstaining sealer vote (ADR 0095).
//!
//! Invariant: a ticket is never older than its log. So a document that names it was signed after the log began, and no vote under that
//! document is lost.

use std::io;
use std::path::Path;

use althing_types::B256;

use crate::durable;

const FILE: &str = "votes.ticket";

/// The ticket in a group's data folder. Call it before the first record is written to an empty log.
pub(super) fn ticket(folder: &Path, is_log_empty: bool) -> io::Result<B256> {
    let file = folder.join(FILE);
    let kept = std::fs::read(&file).ok().filter(|_| !is_log_empty);
    if let Some(ticket) = kept.and_then(|bytes| B256::try_from(&bytes[..]).ok()) {
        return Ok(ticket);
    }
    let mut ticket = B256::ZERO;
    getrandom::fill(ticket.as_mut_slice()).map_err(io::Error::other)?;
    durable::replace(&file, ticket.as_slice())?;
    Ok(ticket)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_outlasts_a_restart_and_not_its_log() {
        let folder = tempfile::tempdir().unwrap();
        let [first, restarted, emptied] = [true, false, true].map(|is_empty| ticket(folder.path(), is_empty).unwrap());
        assert!(first == restarted && first != emptied);
    }
}
