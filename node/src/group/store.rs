//! Connects a group to its database server.

use std::path::PathBuf;
use std::sync::Arc;

use althing_ledger::storage::{Store, StoreError};
use althing_replica::{Connector, engine_name};
use althing_types::config::StorageEngine;
use althing_types::{GroupId, NodeId};

/// The store of one group of one node, as its settings describe it.
#[derive(Debug)]
pub(crate) struct StoreConnector {
    /// The folder that `[storage] connection` names.
    pub(crate) connection: PathBuf,
    /// `[storage] type`. With RocksDB, the ledger leaves whichever server the connection names.
    pub(crate) engine: StorageEngine,
    pub(crate) node: NodeId,
    pub(crate) group: GroupId,
}

impl Connector for StoreConnector {
    fn connect(&self) -> Result<Arc<dyn Store>, StoreError> {
        let found = althing_store::engine_of(&self.connection)?;
        if self.engine != StorageEngine::RocksDb && self.engine != found {
            return Err(StoreError::Refused(format!(
                "[storage] type is {}, and the connection is one to {}; make them agree",
                engine_name(self.engine),
                engine_name(found)
            )));
        }
        althing_store::connect(&self.connection, self.node, self.group)
    }
}
