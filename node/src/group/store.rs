//! Connects a group to its database server.

use std::path::PathBuf;
use std::sync::Arc;

use althing_ledger::storage::{Store, StoreError};
use althing_replica::{Connector, engine_name};
use althing_types::config::StorageEngine;
use althing_types::{GroupId, NodeId};

/// The settings for connecting to one group's external database.
#[derive(Debug)]
pub(crate) struct StoreConnector {
    /// The folder with the database's URI and certificates (`[storage] connection`).
    pub(crate) connection: PathBuf,
    /// The configured engine, which the URI must match. With RocksDB, any database is accepted, because the ledger is
    /// being moved out of it.
    pub(crate) engine: StorageEngine,
    pub(crate) node: NodeId,
    pub(crate) group: GroupId,
}

impl Connector for StoreConnector {
    fn connect(&self) -> Result<Arc<dyn Store>, StoreError> {
        let found = althing_store::engine_of(&self.connection)?;
        if self.engine != StorageEngine::RocksDb && self.engine != found {
            return Err(StoreError::Refused(format!(
                "[storage] type is {}, but the connection's uri is for {}; change one of them so that they match",
                engine_name(self.engine),
                engine_name(found)
            )));
        }
        althing_store::connect(&self.connection, self.node, self.group)
    }
}
