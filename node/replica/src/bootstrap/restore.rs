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
    Ok(log.is_ok_and(|log| Abstention::reach(&log).max(spec.genesis.height()) >= height))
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

#[cfg(test)]
mod tests {
    #![expect(clippy::disallowed_methods, reason = "the tests look at a real folder")]

    use std::fs;
    use std::sync::Arc;
    use std::sync::atomic::AtomicBool;
    use std::time::Duration;

    use althing_consensus::Record;
    use althing_execution::{Versions, genesis_changes};
    use althing_ledger::storage::InMemory;
    use althing_ledger::{Cipher, Engines, OpenOptions};
    use althing_types::config::{GroupConfig, NodeConfig};
    use althing_types::genesis::genesis_hash;

    use super::*;
    use crate::bootstrap::folder::LEDGER;
    use crate::env::{Clock, CpuTimer};
    use crate::join::{Scope, StoredLedger};
    use crate::recovery::RecoveryFile;
    use crate::testing::{Edition, TestHost, genesis, node};

    /// A clock that has stopped in the second 1,800,000,000 of Unix time.
    #[derive(Debug)]
    struct StoppedClock;

    impl Clock for StoppedClock {
        fn monotonic(&self) -> Duration {
            Duration::ZERO
        }

        fn unix_ms(&self) -> u64 {
            1_800_000_000_500
        }

        fn cpu_timer(&self) -> CpuTimer {
            CpuTimer::start(|| Duration::ZERO)
        }

        fn run_with_timeout(&self, _: Duration, _: &AtomicBool, work: Box<dyn FnOnce() + '_>) {
            work();
        }
    }

    fn inputs(folder: &Path) -> (GroupSpec, Environment) {
        let spec = GroupSpec {
            genesis: genesis(Edition::Standard, &node(1)),
            config: GroupConfig::default(),
            settings_digest: None,
            installed: RecoveryFile::default(),
            checkpoint: None,
            folder: folder.into(),
            store: None,
            node: NodeConfig::default(),
            own: node(1),
        };
        let env = Environment {
            suite: Edition::Standard.suite(),
            engines: Engines::default(),
            ledger_options: OpenOptions::default(),
            versions: Versions::RELEASED,
            workers: None,
            verifiers: None,
            clock: Arc::new(StoppedClock),
            metrics: Arc::new(TestHost::default()),
        };
        (spec, env)
    }

    /// Builds a ledger up to block `last` from a backup that has only the genesis.
    fn build_from_genesis(folder: &Path, last: u64) -> Result<Ledger, JoinError> {
        let (spec, env) = inputs(folder);
        let changes = genesis_changes(&spec.genesis, genesis_hash(&spec.genesis, env.suite.hash_fn()));
        let storage = Arc::new(InMemory::new());
        let suite = Arc::clone(&env.suite);
        let backup = Ledger::open_storage(
            storage,
            folder,
            &spec.genesis,
            &changes,
            spec.own,
            suite,
            env.ledger_options,
        );
        let joiner = Joiner {
            spec: &spec,
            env: &env,
            source: &StoredLedger {
                ledger: backup.unwrap().ledger,
                scratch: None,
            },
            scope: Scope::AllBlocks,
            topic_salt: None,
            progress: &|_| {},
            stopped: &AtomicBool::new(false),
        };
        build(&joiner, last, folder)
    }

    /// Creates the subfolder `name` with one empty file, and returns the path of that file.
    fn plant(folder: &Path, name: &str, file: &str) -> PathBuf {
        let file = folder.join(name).join(file);
        fs::create_dir(folder.join(name)).unwrap();
        fs::write(&file, "").unwrap();
        file
    }

    #[test]
    fn build_discards_what_an_interrupted_restore_has_left() {
        let folder = tempfile::tempdir().unwrap();
        let leftover = plant(folder.path(), RESTORING, "leftover");
        assert_eq!(build_from_genesis(folder.path(), 0).unwrap().head().height, 0);
        assert!(folder.path().join(RESTORING).exists());
        assert!(!leftover.exists());
        assert!(!folder.path().join(SCRATCH).exists());
    }

    #[test]
    fn failed_build_leaves_no_partial_ledger() {
        let folder = tempfile::tempdir().unwrap();
        let error = build_from_genesis(folder.path(), 1).unwrap_err();
        assert!(matches!(error, JoinError::Refused(_)), "{error}");
        assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    }

    #[test]
    fn vote_log_is_kept_only_if_it_reaches_the_restored_height() {
        let folder = tempfile::tempdir().unwrap();
        let (spec, env) = inputs(folder.path());
        let keeps = |height| keeps_votes(&spec, &env, height).unwrap();
        assert!(!keeps(0), "there is no log");

        let record = Record::Forgotten { through: 5 };
        let mut log = VoteLog::open(&folder.path().join(VOTES_FILE)).unwrap().log;
        log.append(record.height(), &record.encode()).unwrap();
        assert_eq!([4, 5, 6].map(keeps), [true, true, false]);
    }

    #[test]
    fn damaged_vote_log_is_discarded_but_one_without_its_key_stops_the_restore() {
        let folder = tempfile::tempdir().unwrap();
        let (spec, env) = inputs(folder.path());
        let file = folder.path().join(VOTES_FILE);
        VoteLog::open_with(&file, Some(&Cipher::new(&*env.suite, &[1; 32]).unwrap())).unwrap();
        assert!(matches!(keeps_votes(&spec, &env, 0), Err(VoteLogError::Key { .. })));

        fs::write(&file, "damaged").unwrap();
        assert!(!keeps_votes(&spec, &env, 0).unwrap());
    }

    #[test]
    fn install_moves_the_old_files_to_a_folder_named_after_the_time() {
        for keeps_votes in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let (spec, env) = inputs(folder.path());
            plant(&spec.folder, LEDGER, "old");
            plant(&spec.folder, RESTORING, "new");
            fs::write(spec.folder.join(VOTES_FILE), "").unwrap();

            let replaced = install(&spec, &env, keeps_votes).unwrap().unwrap();
            assert_eq!(replaced, spec.folder.join("replaced-1800000000"));
            assert!(replaced.join(LEDGER).join("old").exists());
            assert!(spec.folder.join(LEDGER).join("new").exists());
            assert_eq!(spec.folder.join(VOTES_FILE).exists(), keeps_votes);
            assert_eq!(replaced.join(VOTES_FILE).exists(), !keeps_votes);
        }
    }
}
