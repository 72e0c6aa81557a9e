//! The configuration of one group on one node.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use althing_crypto::Suite;
use althing_ledger::storage::{Store, StoreError};
use althing_ledger::store::Monitor;
use althing_replication::trust::Trust;
use althing_types::config::{GroupConfig, NodeConfig, StorageEngine};
use althing_types::{B256, Genesis, NodeId};
use althing_types::{Checkpoint, CheckpointFile};

use crate::recovery::RecoveryFile;

/// The inputs for opening a group.
#[derive(Clone, Debug)]
pub struct GroupSpec {
    /// From the current `group.N.genesis`; block 0 takes precedence if they differ.
    pub genesis: Genesis,
    /// From `group.N.ini`.
    pub config: GroupConfig,
    /// Keccak-256 of its text; none where there is no such file.
    pub settings_digest: Option<B256>,
    /// From `group.N.recovery`.
    pub installed: RecoveryFile,
    /// From `group.N.checkpoint`; `None` if the group is not known to have had blocks.
    pub checkpoint: Option<CheckpointFile>,
    /// The folder of this group's data.
    pub folder: PathBuf,
    /// None without `[storage] connection`.
    pub store: Option<StoreSpec>,
    /// From `config.ini`.
    pub node: NodeConfig,
    /// This node.
    pub own: NodeId,
}

impl GroupSpec {
    /// Returns the checkpoint in `group.N.checkpoint`, if it has one.
    pub fn trusted_checkpoint(&self) -> Option<&Checkpoint> {
        self.checkpoint.as_ref()?.checkpoint.as_ref()
    }

    /// Returns what the node believes without proof, according to these files.
    pub fn trust(&self, suite: &Arc<dyn Suite>) -> Trust {
        crate::checkpoint::trust(&self.genesis, suite, self.trusted_checkpoint(), &self.installed)
    }
}

/// A group's store, before it is connected.
#[derive(Clone, Debug)]
pub struct StoreSpec {
    pub connector: Arc<dyn Connector>,
    pub monitor: Arc<Monitor>,
    /// For how long the store may fail before the group halts.
    pub patience: Duration,
}

/// The way to the database that `[storage] connection` names.
pub trait Connector: std::fmt::Debug + Send + Sync {
    /// Connects to the store of one group of one node.
    fn connect(&self) -> Result<Arc<dyn Store>, StoreError>;
}

/// The value of `[storage] type`.
pub fn engine_name(engine: StorageEngine) -> &'static str {
    let named = StorageEngine::NAMES.iter().find(|(_, it)| *it == engine);
    named.map_or("", |(name, _)| name)
}
