//! Opens the storage and the vote log of a group, on its disk alone or with a store.

use std::cell::Cell;
use std::sync::Arc;

use althing_ledger::copy::{OpenedCopy, Opening, PATIENCE, refuse_copy};
use althing_ledger::storage::{Storage, StoreError};
use althing_ledger::{Ledger, OpenError};
use althing_replica::env::Environment;
use althing_replica::folder::{LEDGER, VOTES_FILE};
use althing_replica::{GroupSpec, check_certificate_after, engine_name};
use althing_types::config::StorageEngine;

/// Claims the store and brings the local disk level with it. None if the group runs on that disk alone.
pub(super) fn open_copy(
    spec: &GroupSpec,
    env: &Environment,
    local: &Arc<dyn Storage>,
) -> Result<Option<OpenedCopy>, OpenError> {
    let GroupSpec {
        config, genesis, own, ..
    } = spec;
    let folder = &spec.folder.join(LEDGER);
    let Some(store) = &spec.store else {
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
            althing_store::connect(&store.connection, *own, genesis.group_id)
        }
        found => Err(StoreError::Refused(format!(
            "[storage] type is {}, and the connection is one to {}; make them agree",
            engine_name(config.storage),
            engine_name(found)
        ))),
    };
    // The store's state is not proven yet, so the recoveries come from its blocks.
    let crossed = Cell::new(None);
    let certified =
        |ledger: &Ledger, height| check_certificate_after(ledger, height, crossed.get()).map(|last| crossed.set(last));
    let opening = Opening {
        local: Arc::clone(local),
        folder,
        votes_file: &folder.with_file_name(VOTES_FILE),
        cipher: env.engines.cipher(),
        connect: &connect,
        config: &config.store,
        is_leaving,
        genesis,
        node: *own,
        suite: Arc::clone(&env.suite),
        certified: &certified,
        monitor: Arc::clone(&store.monitor),
        patience: PATIENCE,
        unix_ms: env.clock.unix_ms(),
    };
    opening.open()
}
