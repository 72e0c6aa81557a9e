//! The RPC backend of a read-only node, which has restored ledgers but no peers, certificates or administrators.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_rpc::amop::Amop;
use althing_rpc::backend::{ClientVersion, GroupBackend, GroupLifecycle, GroupUnavailable, NodeBackend, PeerInfo};
use althing_types::status::NodeStatus;
use althing_types::{GroupId, NodeId};

use super::group::GroupRpc;
use super::node::client_version;
use crate::VERSION;
use crate::group::{Group, GroupNames};

/// The implementation of the RPC server's `NodeBackend` for a read-only node.
pub(crate) struct ReadOnlyRpc {
    pub(crate) groups: BTreeMap<GroupId, Arc<Group>>,
    pub(crate) names: GroupNames,
    /// The group at the path `/` of the node that wrote the backups, if its configuration names one.
    pub(crate) default_group: Option<GroupId>,
    pub(crate) own: NodeId,
    pub(crate) chain_id: u64,
    pub(crate) version_suffix: &'static str,
    pub(crate) amop: Arc<Amop>,
}

impl NodeBackend for ReadOnlyRpc {
    fn groups(&self) -> Vec<GroupId> {
        self.groups.keys().copied().collect()
    }

    fn group(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        let group = self.groups.get(&id).ok_or(GroupUnavailable::Missing(id))?;
        Ok(Arc::new(GroupRpc::new(Arc::clone(group), None)))
    }

    fn group_named(&self, name: &str) -> Option<GroupId> {
        self.names.find(name)
    }

    fn default_group(&self) -> Option<GroupId> {
        self.default_group.or_else(|| self.groups.keys().next().copied())
    }

    fn client_version(&self) -> ClientVersion {
        client_version(self.chain_id, self.version_suffix)
    }

    fn own(&self) -> PeerInfo {
        PeerInfo {
            node_id: self.own,
            address: None,
            agency: String::new(),
            name: "read-only".to_owned(),
            topics: Arc::default(),
        }
    }

    fn peers(&self) -> Vec<PeerInfo> {
        Vec::new()
    }

    fn configured_peers(&self) -> Vec<String> {
        Vec::new()
    }

    fn listening(&self) -> bool {
        false
    }

    fn status(&self) -> NodeStatus {
        NodeStatus {
            version: VERSION.to_owned(),
            node_id: Some(self.own),
            groups: self.groups.iter().map(|(id, group)| (*id, group.status())).collect(),
            ..NodeStatus::default()
        }
    }

    fn lifecycle(&self) -> Option<&dyn GroupLifecycle> {
        None
    }

    fn amop(&self) -> &Arc<Amop> {
        &self.amop
    }
}
