//! Opens a group's ledger and vote log, and checks them against the configuration and the trusted checkpoint.
//!
//! This is the first phase of starting a replica, so invalid settings and data are found before any task runs.

use std::path::PathBuf;
use std::sync::Arc;

use althing_consensus::{Protocol, Record, protocol_of};
use althing_execution::{UnknownProtocolVersion, Versions, genesis_changes};
use althing_ledger::storage::Engine;
use althing_ledger::storage::StorageError;
use althing_ledger::store::{Maintenance, Votes, is_occupied, refuse_copy};
use althing_ledger::vote_log::VoteLogError;
use althing_ledger::{Ledger, OpenError, VoteLog, vote_log};
use althing_replication::Abstention;
use althing_types::config::{Available, LedgerSource};
use althing_types::genesis::{GenesisDifference, genesis_hash};
use althing_types::{Genesis, GroupId, HaltCause};
use tracing::{error, info, warn};

use crate::block::assemble::Assembler;
use crate::block::parallel::Parallelism;
use crate::bootstrap::database::Database;
use crate::bootstrap::folder::{LEDGER, VOTES_FILE, lacks_ledger, open_ledger_folder};
use crate::bootstrap::spec::GroupSpec;
use crate::checkpoint::{Trusted, seen_height};
use crate::conflicts::LocalSettings;
use crate::env::{Environment, Metrics};
use crate::halt_reason::{HaltReason, cause_of};

/// The reason why a group cannot be opened. The node's other groups are not affected.
#[derive(Debug, thiserror::Error)]
pub enum OpenGroupError {
    #[error(transparent)]
    Ledger(#[from] OpenError),
    #[error(transparent)]
    VoteLog(#[from] VoteLogError),
    #[error("the node waits for its data key: {0}")]
    Key(String),
    /// A record of the vote log cannot be decoded.
    #[error("the vote log {file}: record {index}: {why}; move the file away, the node then abstains until it is safe")]
    Record {
        file: PathBuf,
        /// The position of the record in the vote log, counted from zero.
        index: usize,
        why: String,
    },
    /// The external database failed, the ledger contradicts the trusted checkpoint, or the execution rules for the next
    /// block cannot be determined.
    #[error("group {group}: {reason}")]
    Halted { group: GroupId, reason: HaltReason },
    /// The genesis asks for a feature that this program lacks, or does not suit the node's settings.
    #[error("group {group}: {what}")]
    Unsupported {
        group: GroupId,
        /// Describes the requested and the accepted values.
        what: String,
    },
}

impl OpenGroupError {
    /// Returns the category of the error, for reporting why the group is halted.
    pub const fn cause(&self) -> HaltCause {
        match self {
            Self::Ledger(OpenError::Storage { source, .. }) => cause_of(source),
            Self::Ledger(OpenError::Format { .. }) => HaltCause::Format,
            Self::Key(_) => HaltCause::KeyUnavailable,
            Self::VoteLog(VoteLogError::Key { .. }) => HaltCause::Configuration,
            Self::Halted { reason, .. } => reason.cause,
            Self::Unsupported { .. } | Self::Ledger(OpenError::Copy { .. }) => HaltCause::Configuration,
            Self::Ledger(_) | Self::VoteLog(_) | Self::Record { .. } => HaltCause::Storage,
        }
    }
}

/// A replica whose ledger and vote log are open, and whose tasks have not started.
#[derive(Debug)]
pub struct OpenReplica {
    pub(super) spec: GroupSpec,
    pub(super) env: Environment,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) ledger: Ledger,
    pub(super) vote_log: Votes,
    pub(super) records: Vec<Record>,
    pub(super) assembler: Arc<Assembler>,
    pub(super) trusted: Trusted,
    maintenance: Option<Maintenance>,
}

impl OpenReplica {
    /// Determines where the group's ledger will come from, given the settings and the data that exist. For
    /// [`LedgerSource::Backup`], the host [restores](crate::restore) the ledger before it calls [`Self::open`].
    ///
    /// # Errors
    ///
    /// Fails if the settings conflict or the external database cannot be read.
    pub fn ledger_source(spec: &GroupSpec, env: &Environment) -> Result<LedgerSource, OpenGroupError> {
        let on_disk = !lacks_ledger(&*env.engines.files(), &spec.folder);
        let mut available = Available {
            on_disk,
            in_database: false,
            in_backups: spec.node.backup.is_set(),
        };
        if !on_disk && let Some(store) = spec.store.as_ref() {
            let found = store
                .connector
                .connect()
                .map_err(StorageError::from)
                .and_then(is_occupied);
            available.in_database = found.map_err(|error| OpenError::Storage {
                folder: spec.folder.join(LEDGER),
                source: store.monitor.fail(error),
            })?;
        }
        spec.config
            .ledger_source(available)
            .map_err(|conflict| OpenGroupError::Unsupported {
                group: spec.genesis.group_id,
                what: conflict.to_string(),
            })
    }

    /// Opens the ledger and the vote log, creating them if they are missing. With an external database this can take a
    /// long time, because the local copy may have to be rebuilt.
    ///
    /// # Errors
    ///
    /// Fails if the data are unreadable or belong to another node, or if the settings conflict with the genesis.
    pub fn open(spec: GroupSpec, env: Environment) -> Result<Self, OpenGroupError> {
        supported(&spec, env.versions)?;
        let Environment {
            suite,
            engines,
            metrics,
            ..
        } = &env;
        let changes = genesis_changes(&spec.genesis, genesis_hash(&spec.genesis, suite.hash_fn()));
        let engine = engines.select(&spec.config);
        info!(group = %spec.genesis.group_id, "the ledger is opened with a shared cache of {} MiB", engine.cache_bytes() >> 20);
        let folder = spec.folder.join(LEDGER);
        // Check before block 0 is written, so that the genesis can still be corrected.
        if !engine.files().exists(&folder) || spec.store.is_some() {
            refuse_conflicts(&spec, &spec.genesis)?;
        }
        let genesis = &spec.genesis;
        let own = spec.own;
        let halted = |reason| OpenGroupError::Halted {
            group: genesis.group_id,
            reason,
        };
        let copy = match &spec.store {
            Some(store) => Database {
                spec: &spec,
                env: &env,
                store,
            }
            .open(open_ledger_folder(&folder, engine)?)
            .map_err(halted)?,
            None => None,
        };
        let storage = match &copy {
            Some(copy) => Arc::clone(&copy.storage),
            None => {
                open_ledger_folder(&folder, engine).and_then(|local| refuse_copy(&*local, &folder).map(|()| local))?
            }
        };
        let opened = Ledger::open_storage(
            storage,
            &folder,
            genesis,
            &changes,
            own,
            Arc::clone(suite),
            env.ledger_options,
        )?;
        let ledger = opened.ledger;
        ledger.set_account_index(spec.config.index_accounts);
        report_genesis_edits(spec.genesis.group_id, &opened.genesis_differences, &**metrics);
        let file = spec.folder.join(VOTES_FILE);
        let (vote_log, records, maintenance) = match copy {
            Some(copy) => (copy.votes, copy.records, Some(copy.maintenance.of(&ledger))),
            None => {
                let mut votes = VoteLog::open_in(engine.files(), &file, engines.cipher())?;
                votes.log.set_compact_bytes(env.ledger_options.vote_log_compact_bytes);
                if votes.torn_bytes > 0 {
                    warn!(group = %spec.genesis.group_id, bytes = votes.torn_bytes, "an incomplete last record, left by a crash, was \
                        removed from the vote log");
                }
                (votes.log.into(), votes.records, None)
            }
        };
        // The genesis stored in block 0 takes precedence over an edited genesis file.
        let protocol = protocol_of(ledger.genesis().consensus.kind);
        refuse_conflicts(&spec, ledger.genesis())?;
        let mut records = decode_records(&file, &records, protocol)?;
        let trusted =
            Trusted::new(&ledger, spec.trusted_checkpoint().cloned(), spec.installed.clone()).map_err(halted)?;
        trusted.check_ledger(&ledger).map_err(halted)?;
        if may_lack_votes(&spec, &ledger, &trusted, &records).map_err(halted)? {
            let record = Record::Abstain { through: u64::MAX };
            vote_log.append(record.height(), &record.encode())?;
            vote_log.sync()?;
            records.push(record);
        }
        let assembler = Assembler::new(&ledger, env.versions, Arc::clone(&env.clock)).map_err(halted)?;
        let assembler = assembler.with_parallelism(Parallelism::on(env.workers));
        metrics.height(ledger.head().height);
        Ok(Self {
            spec,
            env,
            protocol,
            ledger,
            vote_log,
            records,
            assembler: Arc::new(assembler),
            trusted,
            maintenance,
        })
    }

    /// Takes the background maintenance of the group's external database, which the host must run. Returns `None` if
    /// the group has no external database or the value was already taken.
    pub const fn take_maintenance(&mut self) -> Option<Maintenance> {
        self.maintenance.take()
    }

    pub fn id(&self) -> GroupId {
        self.ledger.genesis().group_id
    }

    /// Returns the configuration with which the group was opened.
    pub const fn spec(&self) -> &GroupSpec {
        &self.spec
    }

    /// Returns the next storage format to which the ledger must be migrated before the group starts, or `None` if it is
    /// up to date.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read.
    pub fn due_format(&self) -> Result<Option<u32>, OpenGroupError> {
        self.ledger.due_format().map_err(|source| self.failed(source))
    }

    /// Runs the ledger's pending format migrations. Before each step, `goes_on` is called with the target format and
    /// the number of steps done so far, and can return `false` to stop early.
    ///
    /// # Errors
    ///
    /// Fails if the storage cannot be read or written.
    pub fn migrate(&self, goes_on: impl Fn(u32, u64) -> bool) -> Result<(), OpenGroupError> {
        let group = self.id();
        while let Some(format) = self.due_format()? {
            info!(%group, "the ledger is being migrated to format {format}");
            let mut steps = 0;
            while self.due_format()? == Some(format) {
                if !goes_on(format, steps) {
                    return Ok(());
                }
                self.ledger.migrate().map_err(|source| self.failed(source))?;
                steps += 1;
            }
            info!(%group, "the ledger is migrated to format {format}");
        }
        Ok(())
    }

    fn failed(&self, source: StorageError) -> OpenGroupError {
        let folder = self.spec.folder.join(LEDGER);
        OpenError::Storage { folder, source }.into()
    }

    pub const fn ledger(&self) -> &Ledger {
        &self.ledger
    }
}

/// Returns whether this node may have cast votes that its vote log lacks, and so must not vote yet. That is the case if
/// its data are an old copy, or if the log assumes a new group although the ledger may have come from a snapshot.
fn may_lack_votes(spec: &GroupSpec, ledger: &Ledger, trusted: &Trusted, log: &[Record]) -> Result<bool, HaltReason> {
    let seen_height = spec
        .checkpoint
        .as_ref()
        .map_or(Ok(0), |file| seen_height(file, &trusted.trust, ledger))?;
    let height = ledger.head().height;
    if !Abstention::is_open(log) && Abstention::is_old_copy(log, height, seen_height) {
        error!(
            alarm = "votes_lost",
            group = %spec.genesis.group_id,
            "the ledger ends at block {height}, but this node had already reached block {seen_height}: its data are an old copy, so it \
             abstains until it is safe"
        );
        return Ok(true);
    }
    let may_be_from_snapshot = ledger.oldest().state > 0;
    Ok(may_be_from_snapshot && Abstention::rests_on_a_new_group(log, ledger.genesis().height()))
}

/// Raises an alarm for each difference between the genesis stored in block 0 (`left`), which takes precedence, and the
/// file `group.N.genesis`. If there are none, clears the `genesis_differs` metric.
pub fn report_genesis_edits(group: GroupId, differences: &[GenesisDifference], metrics: &dyn Metrics) {
    metrics.genesis_differs(!differences.is_empty());
    for difference in differences {
        error!(
            alarm = "genesis_differs", %group,
            "group.{group}.genesis was edited: {} is {}, block 0 holds {}; the edit is ignored, because a genesis never changes; put the \
             original file back",
            difference.field, difference.right, difference.left
        );
    }
}

fn decode_records(
    file: &std::path::Path,
    records: &[vote_log::Record],
    protocol: &dyn Protocol,
) -> Result<Vec<Record>, OpenGroupError> {
    let decode = |(index, record): (usize, &vote_log::Record)| {
        protocol
            .decode_record(&record.payload)
            .map_err(|e| OpenGroupError::Record {
                file: file.to_path_buf(),
                index,
                why: e.to_string(),
            })
    };
    records.iter().enumerate().map(decode).collect()
}

fn refuse_conflicts(spec: &GroupSpec, genesis: &Genesis) -> Result<(), OpenGroupError> {
    let settings = LocalSettings::new(spec.own, &spec.node, &spec.config);
    settings.conflicts(&genesis.into()).next().map_or(Ok(()), |conflict| {
        Err(OpenGroupError::Unsupported {
            group: genesis.group_id,
            what: conflict.to_string(),
        })
    })
}

fn supported(spec: &GroupSpec, versions: Versions) -> Result<(), OpenGroupError> {
    let genesis = &spec.genesis;
    let refuse = |what: String| {
        Err(OpenGroupError::Unsupported {
            group: genesis.group_id,
            what,
        })
    };
    // Check before block 0 is written. Otherwise the node would, after its upgrade, find a block 0 that lacks the
    // contracts of this version.
    let found = genesis.protocol_version;
    let newest = versions.newest();
    if found > newest {
        return refuse(UnknownProtocolVersion { found, newest }.to_string());
    }
    if genesis.chain_id != spec.node.chain.id {
        return refuse(format!(
            "group.{}.genesis is of chain {}, config.ini [chain] id is {}; use the files of one chain. A genesis of FISCO names no chain: add [chain] id to it on every node",
            genesis.group_id, genesis.chain_id, spec.node.chain.id
        ));
    }
    if genesis.cryptography != spec.node.chain.cryptography {
        return refuse(format!(
            "group.{}.genesis has [chain] sm_crypto={}, config.ini has sm_crypto={}; use the files of one chain. A genesis of FISCO names no edition: add [chain] sm_crypto to it on every node",
            genesis.group_id,
            genesis.cryptography.sm_crypto(),
            spec.node.chain.cryptography.sm_crypto()
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![expect(clippy::disallowed_methods, reason = "the tests look at a real folder")]

    use althing_types::genesis::Cryptography;

    use super::*;
    use crate::testing::{Edition, genesis, inputs, node};

    /// Returns the reason why a new group does not open after `edit`. Checks that the files can still be corrected.
    fn refusal(edit: impl FnOnce(&mut GroupSpec)) -> String {
        let folder = tempfile::tempdir().unwrap();
        let (spec, env) = inputs(genesis(Edition::Standard, &node(1)), folder.path());
        let mut edited = spec.clone();
        edit(&mut edited);
        let error = OpenReplica::open(edited, env.clone()).unwrap_err();
        assert_eq!(error.cause(), HaltCause::Configuration);
        assert!(!folder.path().join(LEDGER).exists());
        OpenReplica::open(spec, env).unwrap();
        error.to_string()
    }

    #[test]
    fn genesis_of_a_newer_protocol_version_is_refused() {
        let newest = Versions::RELEASED.newest();
        let found = newest + 1;
        let why = refusal(|spec| spec.genesis.protocol_version = found);
        assert!(
            why.ends_with(&UnknownProtocolVersion { found, newest }.to_string()),
            "{why}"
        );
    }

    #[test]
    fn genesis_of_another_chain_is_refused() {
        let why = refusal(|spec| spec.node.chain.id = 7);
        assert!(why.contains("is of chain 20260, config.ini [chain] id is 7"), "{why}");
    }

    #[test]
    fn genesis_of_another_edition_is_refused() {
        let why = refusal(|spec| spec.node.chain.cryptography = Cryptography::Sm);
        assert!(why.contains("sm_crypto=false, config.ini has sm_crypto=true"), "{why}");
    }

    #[test]
    fn setting_that_conflicts_with_the_genesis_is_refused() {
        let why = refusal(|spec| spec.node.rpc.max_response_bytes = 1);
        assert!(why.contains("max_response"), "{why}");
    }
}
