//! The configuration of one group on one node.

use std::path::PathBuf;
use std::sync::Arc;

use althing_ledger::copy::Monitor;
use althing_types::config::{GroupConfig, NodeConfig, StorageEngine};
use althing_types::{B256, Genesis, NodeId};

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
    /// Whether `group.N.begun` says that the group has had blocks.
    pub had_blocks: bool,
    /// The folder of this group's data.
    pub folder: PathBuf,
    /// None without `[storage] connection`.
    pub store: Option<StoreSpec>,
    /// From `config.ini`.
    pub node: NodeConfig,
    /// This node.
    pub own: NodeId,
}

/// A group's store, before it is connected.
#[derive(Clone, Debug)]
pub struct StoreSpec {
    /// The folder that `[storage] connection` names.
    pub connection: PathBuf,
    pub monitor: Arc<Monitor>,
}

/// The value of `[storage] type`.
pub fn engine_name(engine: StorageEngine) -> &'static str {
    let named = StorageEngine::NAMES.iter().find(|(_, it)| *it == engine);
    named.map_or("", |(name, _)| name)
}
