//! A node of some groups in memory.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use althing_rpc::amop::{Amop, Sent};
use althing_rpc::backend::*;
use althing_types::GroupId;
use althing_types::status::{CertificateStatus, GroupRole, GroupStatus, NodeStatus, TlsStatus};

use super::chain::{MemoryGroup, node_id};

pub(crate) struct MemoryNode {
    pub(crate) groups: BTreeMap<GroupId, Arc<MemoryGroup>>,
    pub(crate) default: Option<GroupId>,
}

impl NodeBackend for MemoryNode {
    fn groups(&self) -> Vec<GroupId> {
        self.groups.keys().copied().collect()
    }

    fn group(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        match (self.groups.get(&id), id.get()) {
            (Some(group), _) => Ok(Arc::clone(group) as Arc<dyn GroupBackend>),
            (None, 8) => Err(GroupUnavailable::NotMember(id)),
            (None, 9) => Err(GroupUnavailable::NotReady(id)),
            (None, _) => Err(GroupUnavailable::Missing(id)),
        }
    }

    fn group_named(&self, name: &str) -> Option<GroupId> {
        let id = match name {
            "trade" => 1,
            "opening" => 9,
            _ => return None,
        };
        GroupId::try_from(id).ok()
    }

    fn default_group(&self) -> Option<GroupId> {
        self.default
    }

    fn client_version(&self) -> ClientVersion {
        ClientVersion {
            version: "0.1.0".into(),
            chain_id: 20_260,
            version_suffix: "",
            build_time: "20260101 00:00:00".into(),
            build_type: "Linux/x86_64/dev".into(),
            git_branch: "main".into(),
            git_commit: "0123456789abcdef".into(),
        }
    }

    fn own(&self) -> PeerInfo {
        PeerInfo {
            node_id: node_id(1),
            address: None,
            agency: "agency-a".into(),
            name: "node-0".into(),
            topics: Arc::default(),
        }
    }

    fn peers(&self) -> Vec<PeerInfo> {
        let address = Some("127.0.0.1:30301".parse().unwrap());
        vec![PeerInfo {
            node_id: node_id(2),
            address,
            agency: "agency-b".into(),
            name: "node-3".into(),
            topics: Arc::new(["orders".to_owned()]),
        }]
    }

    fn configured_peers(&self) -> Vec<String> {
        vec!["127.0.0.1:30301".into(), "node-9:30300".into()]
    }

    /// One for all tests, so each needs topics of its own.
    fn amop(&self) -> &Arc<Amop> {
        static AMOP: LazyLock<Arc<Amop>> =
            LazyLock::new(|| Arc::new(Amop::new(node_id(1), |_, _| Sent::Gone, &mut Default::default())));
        &AMOP
    }

    fn listening(&self) -> bool {
        true
    }

    fn status(&self) -> NodeStatus {
        let group = |(id, group): (&GroupId, &Arc<MemoryGroup>)| {
            let status = GroupStatus {
                genesis_hash: Some(group.info().genesis_hash),
                height: group.head().height,
                block_hash: Some(group.head().hash),
                role: Some(GroupRole::Sealer),
                in_sync: true,
                ..GroupStatus::default()
            };
            (*id, status)
        };
        NodeStatus {
            access_digest: None,
            version: "0.1.0".into(),
            protocol_version: 1,
            node_id: Some(node_id(1)),
            started_at: 1_767_225_600,
            signer_problem: None,
            tls: TlsStatus {
                certificates: Some(CertificateStatus::default()),
                peers: BTreeMap::from([(node_id(2), CertificateStatus::default())]),
            },
            groups: self.groups.iter().map(group).collect(),
            ..NodeStatus::default()
        }
    }

    fn lifecycle(&self) -> Option<&dyn GroupLifecycle> {
        None
    }
}
