//! Replaces the ledger in a group's data folder with one that is built from a backup.

use std::path::{Path, PathBuf};

use althing_consensus::protocol_of;
use althing_ledger::storage::Engine;
use althing_ledger::vote_log::VoteLogError;
use althing_ledger::{Ledger, VoteLog};
use althing_replication::Abstention;

use super::folder::{RESTORING, SCRATCH, VOTES_FILE, place_restored};
use super::spec::GroupSpec;
use crate::env::Environment;
use crate::halt_reason::HaltReason;
use crate::join::{JoinError, Joiner};

/// Builds a ledger up to block `last` in the subfolder [`RESTORING`] of `folder`.
///
/// # Errors
///
/// Fails if the source cannot be read or verified, the disk fails, or the restore is stopped. The partial ledger is
/// then deleted.
pub fn build(joiner: &Joiner<'_>, last: u64, folder: &Path) -> Result<Ledger, JoinError> {
    let engine = joiner.env.engines.select(&joiner.spec.config);
    let remove = |name| match folder.join(name) {
        path if engine.files().exists(&path) => engine.files().remove_dir_all(&path).map_err(HaltReason::storage),
        _ => Ok(()),
    };
    let create = |name| remove(name).and_then(|()| Ok(Ledger::open_folder(&folder.join(name), engine)?));
    let built = joiner.build(last, create(RESTORING)?, &*create(SCRATCH)?);
    remove(SCRATCH)?;
    built.inspect_err(|_| drop(remove(RESTORING)))
}

/// Returns whether the existing vote log can be kept when a ledger of the given height is restored.
///
/// A log that is older than the backup must be discarded: it may lack later votes, and the node would not notice,
/// because it looks for its own missing votes only in what peers send it.
///
/// # Errors
///
/// Fails if the log cannot be read. It is not discarded then, because its votes may be intact and a small group would
/// stall without them.
pub fn keeps_votes(spec: &GroupSpec, env: &Environment, height: u64) -> Result<bool, VoteLogError> {
    let file = spec.folder.join(VOTES_FILE);
    let files = env.engines.files();
    let records = match files
        .exists(&file)
        .then(|| VoteLog::open_in(files, &file, env.engines.cipher()))
    {
        None | Some(Err(VoteLogError::Corrupt { .. })) => return Ok(false),
        Some(opened) => opened?.records,
    };
    let protocol = protocol_of(spec.genesis.consensus.kind);
    let log: Result<Vec<_>, _> = records.iter().map(|it| protocol.decode_record(&it.payload)).collect();
    Ok(log.is_ok_and(|log| Abstention::reach(&log) >= height))
}

/// Replaces the group's ledger with the one that [`build`] has made, which must be closed. Returns the folder to which
/// the old files were moved, if there were any.
///
/// # Errors
///
/// Fails if a folder cannot be created, renamed or synced.
pub fn install(spec: &GroupSpec, env: &Environment, keeps_votes: bool) -> std::io::Result<Option<PathBuf>> {
    place_restored(
        &*env.engines.files(),
        &spec.folder,
        keeps_votes,
        env.clock.unix_ms() / 1_000,
    )
}
