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
    /// The group's initial configuration, as read from `group.N.genesis`. If the ledger's block 0 differs, block 0
    /// takes precedence.
    pub genesis: Genesis,
    /// This node's settings for the group, from `group.N.ini`.
    pub config: GroupConfig,
    /// The Keccak-256 hash of the text of `group.N.ini`, or `None` if the file does not exist.
    pub settings_digest: Option<B256>,
    /// The quorum-recovery document that the administrator has installed as `group.N.recovery`, if any.
    pub installed: RecoveryFile,
    /// The contents of `group.N.checkpoint`, the file that records a trusted block and the height that this node has
    /// reached. It is `None` if the group is not known to have had any blocks.
    pub checkpoint: Option<CheckpointFile>,
    /// The folder of this group's data.
    pub folder: PathBuf,
    /// The group's external database, or `None` if `[storage] connection` is not set.
    pub store: Option<StoreSpec>,
    /// The node-wide settings, from `config.ini`.
    pub node: NodeConfig,
    /// The nodeID of this node.
    pub own: NodeId,
}

impl GroupSpec {
    /// Returns the trusted block that the ledger must contain, if `group.N.checkpoint` names one.
    pub fn trusted_checkpoint(&self) -> Option<&Checkpoint> {
        self.checkpoint.as_ref()?.checkpoint.as_ref()
    }

    /// Returns the roots of trust for verifying blocks from elsewhere: the configured genesis, checkpoint and
    /// quorum-recovery document.
    pub fn trust(&self, suite: &Arc<dyn Suite>) -> Trust {
        crate::checkpoint::trust(&self.genesis, suite, self.trusted_checkpoint(), &self.installed)
    }
}

/// The means to connect to a group's external database and to report its state.
#[derive(Clone, Debug)]
pub struct StoreSpec {
    pub connector: Arc<dyn Connector>,
    pub monitor: Arc<Monitor>,
    /// How long the external database may keep failing before the group halts.
    pub patience: Duration,
}

/// Opens connections to the external database that `[storage] connection` names.
pub trait Connector: std::fmt::Debug + Send + Sync {
    /// Connects to the external database that holds this node's data for one group.
    fn connect(&self) -> Result<Arc<dyn Store>, StoreError>;
}

/// Returns the name by which the setting `[storage] type` selects `engine`.
pub fn engine_name(engine: StorageEngine) -> &'static str {
    let named = StorageEngine::NAMES.iter().find(|(_, it)| *it == engine);
    named.map_or("", |(name, _)| name)
}
