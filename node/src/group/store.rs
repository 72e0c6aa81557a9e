//! Opens the storage and the vote log of a group, on its disk alone or with a store.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_consensus::{Domains, RecoveredHeight, protocol_of};
use althing_crypto::Suite;
use althing_execution::carried_recovery;
use althing_ledger::copy::{Monitor, OpenedCopy, Opening, PATIENCE, refuse_copy};
use althing_ledger::storage::{Storage, StoreError};
use althing_ledger::{Ledger, LedgerError, OpenError};
use althing_types::config::{GroupConfig, StorageEngine};
use althing_types::{Genesis, NodeId};

use super::folder::VOTES_FILE;
use super::recovery::recovery_in_force;
use crate::clock::Clock;

/// A group's store, before it is connected.
#[derive(Clone, Debug)]
pub struct StoreSpec {
    /// The folder that `[storage] connection` names.
    pub connection: PathBuf,
    pub monitor: Arc<Monitor>,
}

/// The value of `[storage] type`.
pub(crate) fn engine_name(engine: StorageEngine) -> &'static str {
    let named = StorageEngine::NAMES.iter().find(|(_, it)| *it == engine);
    named.map_or("", |(name, _)| name)
}

/// Claims the store and brings the disk in `folder` level with it. None if the group runs on that disk alone.
pub(super) fn open_copy(
    store: Option<&StoreSpec>,
    local: &Arc<dyn Storage>,
    cipher: Option<&althing_ledger::Cipher>,
    folder: &Path,
    config: &GroupConfig,
    genesis: &Genesis,
    node: NodeId,
    suite: &Arc<dyn Suite>,
) -> Result<Option<OpenedCopy>, OpenError> {
    let Some(store) = store else {
        return refuse_copy(&**local, folder).map(|()| None);
    };
    if althing_ledger::read_oldest(&**local).is_ok_and(|oldest| !oldest.is_whole()) {
        let why = "a store needs the whole ledger, and this one is pruned or began with a snapshot; remove [storage] connection, or \
                   move the folder away, and the node fetches all blocks from a member that has them";
        return Err(OpenError::Storage {
            folder: folder.into(),
            source: StoreError::Refused(why.into()).into(),
        });
    }
    let is_leaving = config.storage == StorageEngine::RocksDb;
    let connect = || match althing_store::engine_of(&store.connection)? {
        found if is_leaving || found == config.storage => {
            althing_store::connect(&store.connection, node, genesis.group_id)
        }
        found => Err(StoreError::Refused(format!(
            "[storage] type is {}, and the connection is one to {}; make them agree",
            engine_name(config.storage),
            engine_name(found)
        ))),
    };
    // The store's state is not proven yet, so the recoveries come from its blocks.
    let crossed = Cell::new(None);
    let certified = |ledger: &Ledger, height| check_under(ledger, height, crossed.get()).map(|last| crossed.set(last));
    let opening = Opening {
        local: Arc::clone(local),
        folder,
        votes_file: &folder.with_file_name(VOTES_FILE),
        cipher,
        connect: &connect,
        config: &config.store,
        is_leaving,
        genesis,
        node,
        suite: Arc::clone(suite),
        certified: &certified,
        monitor: Arc::clone(&store.monitor),
        patience: PATIENCE,
        unix_ms: Clock::start().unix_ms(),
    };
    opening.open()
}

/// Requires that a quorum of the sealers that a block's parent names has certified it. A block with a recovery names its own sealers; the
/// committee's signatures in it are not checked.
pub(crate) fn check_certificate(ledger: &Ledger, height: u64) -> anyhow::Result<()> {
    check_under(ledger, height, recovery_in_force(ledger, height)?)?;
    Ok(())
}

/// The same after the recovery `before`. Returns the last recovery up to the block.
fn check_under(
    ledger: &Ledger,
    height: u64,
    before: Option<RecoveredHeight>,
) -> Result<Option<RecoveredHeight>, LedgerError> {
    let wrong = |why: String| LedgerError::Corrupt {
        what: format!("certificate of block {height}"),
        why,
    };
    let missing = || wrong("its block is missing".into());
    let (suite, header) = (ledger.suite(), ledger.header(height)?.ok_or_else(missing)?);
    let parent = ledger.header(height.saturating_sub(1))?.ok_or_else(missing)?;
    let certificate = ledger.certificate(height)?.ok_or_else(missing)?;
    if (certificate.height, certificate.block, header.header.parent_hash) != (height, header.hash, parent.hash) {
        return Err(wrong("it is not of the stored header and its parent".into()));
    }
    let sealers = ledger.sealers(height)?.ok_or_else(missing)?;
    let first = ledger.transaction(height, 0)?.map(|first| first.transaction);
    let recovery = carried_recovery(first.as_ref()).ok().flatten();
    let is_named = match &recovery {
        Some(recovery) => recovery.sealers == sealers,
        None if height == 1 => sealers == ledger.genesis().sealers,
        None => sealers.hash(suite.hash_fn()) == parent.section.next_sealers,
    };
    if !is_named {
        return Err(wrong("the stored sealers are not those that the chain names".into()));
    }
    let digest = recovery.map(|recovery| recovery.digest(suite.hash_fn()));
    let recovered = digest.map(|digest| RecoveredHeight { height, digest }).or(before);
    let domains = Domains::new(ledger.genesis_hash(), recovered);
    protocol_of(ledger.genesis().consensus.kind)
        .verify_certificate(&certificate, &**suite, domains, &sealers)
        .map_err(|error| wrong(error.to_string()))?;
    Ok(recovered)
}
