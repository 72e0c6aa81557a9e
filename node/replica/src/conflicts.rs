//! Finds conflicts between this node's local settings and the settings on the chain.
//!
//! Only a conflict with the genesis prevents a group from starting. A conflict that arises from a later vote is only
//! logged, so configuration files that worked once keep working.

use althing_ledger::Ledger;
use althing_types::NodeId;
use althing_types::config::{ChainSettings, Conflict, GroupConfig, NodeConfig};
use parking_lot::Mutex;

use crate::block::active_config::ActiveConfig;

/// This node's settings for one group.
#[derive(Debug)]
pub(crate) struct LocalSettings {
    own: NodeId,
    node: NodeConfig,
    group: GroupConfig,
    reported: Mutex<Vec<Conflict>>,
}

impl LocalSettings {
    pub(crate) fn new(own: NodeId, node: &NodeConfig, group: &GroupConfig) -> Self {
        Self {
            own,
            node: node.clone(),
            group: group.clone(),
            reported: Mutex::default(),
        }
    }

    pub(crate) fn conflicts(&self, chain: &ChainSettings) -> impl Iterator<Item = Conflict> + use<> {
        let checks = [chain.check_group(&self.group), chain.check_node(&self.node, &self.own)];
        checks.into_iter().filter_map(Result::err)
    }

    /// Logs a warning for each new conflict between the local settings and the chain's current settings, which votes
    /// may have changed.
    pub(crate) fn warn_of_votes(&self, ledger: &Ledger, active_config: &ActiveConfig) {
        let voted = ChainSettings {
            timeout_ms: active_config.config().timeout_ms,
            sealers: ledger.head().next_sealers.clone(),
            is_genesis: false,
            ..ledger.genesis().into()
        };
        let found: Vec<_> = self.conflicts(&voted).collect();
        let mut reported = self.reported.lock();
        for conflict in found.iter().filter(|conflict| !reported.contains(conflict)) {
            tracing::warn!(group = %ledger.genesis().group_id, "after a committee vote changed the group, two settings conflict: {conflict}");
        }
        *reported = found;
    }
}
