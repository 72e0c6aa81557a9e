//! Types that describe how a node runs: its process settings, container, addresses, folders and peers.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::KeyProvider;
pub use althing_types::config::Ports;
use althing_types::{B256, GroupId, NodeId};
use serde::{Deserialize, Serialize};

use crate::name::{AgencyName, GroupName, Namespace, NodeName};
use crate::restarts::DisruptionReason;

/// The settings with which a node's process runs or should run.
///
/// A running node applies some changes by itself, so use [`Process::needs_restart`] instead of equality to decide on a
/// restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    pub namespace: Namespace,
    /// The name of the Node that the process runs.
    pub node: NodeName,
    pub agency: AgencyName,
    /// The node's public key. Both the node and the plan refuse to start it with a different key.
    pub node_id: NodeId,
    /// The ports on which the node listens.
    pub ports: Ports,
    /// The groups that the node takes part in, by ascending number. A running node loads new groups from its files
    /// without a restart.
    pub groups: Vec<ProcessGroup>,
    /// The node's container settings. For a plain process, the image identifies its executable
    /// ([`Endpoint::container_for`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<Container>,
    /// The digest of the settings in `config.ini` that the node reads only at start-up. Certificates, peers and
    /// allow and deny lists are excluded, because a running node reloads them.
    pub restart_digest: B256,
    /// The Secrets that the Node names, each as its folder and its name. A pod mounts them by these, so a change needs a
    /// restart. Their contents reach the node without one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub secrets: BTreeSet<(String, String)>,
    /// The providers in `spec.encryption`: the current one, and then the previous one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key_providers: Vec<KeyProvider>,
    /// The server and the target of the node's ledger backups, if it takes any. `restart_digest` covers them too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_place: Option<[String; 2]>,
}

impl Process {
    /// Returns the node's container image or, for a plain process, the identifier of its executable.
    pub fn image(&self) -> Option<&String> {
        self.container.as_ref()?.image.as_ref()
    }

    /// Returns why a node that runs with these settings needs a restart to run with `wanted`, or `None` if it needs
    /// none.
    pub fn needs_restart(&self, wanted: &Self) -> Option<DisruptionReason> {
        if self.container != wanted.container {
            return Some(DisruptionReason::ContainerChanged);
        }
        let fixed = |process: &Self| {
            (
                process.namespace.clone(),
                process.node.clone(),
                process.agency.clone(),
                process.node_id,
                process.ports,
                process.restart_digest,
            )
        };
        if fixed(self) != fixed(wanted) || self.secrets != wanted.secrets || self.key_providers != wanted.key_providers
        {
            return Some(DisruptionReason::ConfigurationChanged);
        }
        let changed = |group: &ProcessGroup| {
            let running = self.groups.iter().find(|running| running.id == group.id);
            running.is_some_and(|running| running.settings_digest != group.settings_digest)
        };
        let has_changed = wanted.groups.iter().any(changed);
        has_changed.then_some(DisruptionReason::SettingsChanged)
    }
}

/// A group that a node runs, with the digest of the group's settings on that node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessGroup {
    /// The group's number.
    pub id: GroupId,
    /// The group's name.
    pub name: GroupName,
    /// The Keccak-256 digest of `group.N.ini` without its allowlist. A node reads these settings only when it loads the
    /// group, so a change needs a restart.
    #[serde(default)]
    pub settings_digest: B256,
}

/// The settings of a node's container. Changing any of them replaces the container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The Node's `spec.resources` as JSON with sorted keys, or `None` for the default resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<String>,
    /// The digest of the settings that `spec.template` and `spec.serviceAccountName` give the pod, or `None` if
    /// there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<B256>,
}

impl Container {
    /// Merges the manifest's settings with the defaults in `usual`. Default resources are omitted, so that stating them explicitly causes
    /// no restart, and because another version may have other defaults.
    pub fn over(self, usual: &Self) -> Self {
        let Self { image, resources, .. } = self;
        Self {
            image: image.or_else(|| usual.image.clone()),
            resources: resources.filter(|resources| usual.resources.as_ref() != Some(resources)),
            template: usual.template,
        }
    }
}

/// A node's listen addresses, ports, folders and other settings that the platform-specific code (for Kubernetes or a
/// single machine) chooses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoint {
    /// The address the p2p port is bound to.
    pub p2p_listen: String,
    /// The address the RPC, channel and metrics ports are bound to.
    pub client_listen: String,
    /// The host name or IP address, without the port, at which other nodes connect to this one.
    pub advertise: String,
    pub ports: Ports,
    /// The folders of the node's configuration and data.
    pub folders: Folders,
    /// The DNS names for the node's certificates, in addition to the Node's name.
    pub dns_names: Vec<String>,
    /// The transport security of the RPC port.
    pub rpc_security: RpcSecurity,
    /// Where a node whose RPC port is on loopback also serves JSON-RPC to other machines, with TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remote_rpc: Option<std::net::SocketAddr>,
    /// The destination of the node's log.
    pub log: LogTarget,
    /// The default container settings; `None` where nodes run as plain processes.
    pub container: Option<Container>,
    /// An identifier of the node's executable, which stands in for the image where nodes run as plain processes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The images that the node may run, each as a full name or a prefix followed by `*`. An empty list allows all
    /// images.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_images: Vec<String>,
}

impl Endpoint {
    /// Creates the endpoint of a node that runs as a plain process, with all ports on `address` and all files in one
    /// folder.
    pub fn on_machine(address: impl Into<String>, ports: Ports) -> Self {
        let address = address.into();
        Self {
            p2p_listen: address.clone(),
            client_listen: address.clone(),
            advertise: address,
            ports,
            folders: Folders::on_machine(),
            dns_names: Vec::new(),
            rpc_security: RpcSecurity::Plain,
            remote_rpc: None,
            log: LogTarget::Folder,
            container: None,
            program: None,
            allowed_images: Vec::new(),
        }
    }

    /// Returns a node's effective container settings, by merging `declared` with the defaults. For a plain process the
    /// executable stands in for the image, so that both are upgraded by the same rules.
    pub fn container_for(&self, declared: &Container) -> Option<Container> {
        match &self.container {
            Some(usual) => Some(declared.clone().over(usual)),
            None => self.program.clone().map(|program| Container {
                image: Some(program),
                ..Container::default()
            }),
        }
    }
}

/// A node's configuration and data folders, each either absolute or relative to the folder of `config.ini`. Both paths
/// end with `/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Folders {
    /// The folder with the node's certificates and its groups' configuration files.
    pub configuration: String,
    /// The folder with the node's ledgers.
    pub data: String,
}

impl Folders {
    /// Returns the layout for a plain process: `conf/` and `data/` within the node's folder.
    pub fn on_machine() -> Self {
        Self {
            configuration: "conf/".to_owned(),
            data: "data/".to_owned(),
        }
    }

    /// Returns the layout for a container: a flat, read-only configuration folder and a separate data volume.
    pub fn in_container() -> Self {
        Self {
            configuration: "./".to_owned(),
            data: "/var/lib/althing/data/".to_owned(),
        }
    }

    /// Returns the path of `file` in the configuration folder, relative to the folder of `config.ini`.
    pub fn configured(&self, file: &str) -> String {
        format!(
            "{}{file}",
            self.configuration.strip_prefix("./").unwrap_or(&self.configuration)
        )
    }
}

/// The transport security of the RPC port.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RpcSecurity {
    /// Plain HTTP without TLS, intended for loopback addresses.
    #[default]
    Plain,
    /// TLS with the node's certificate for clients ([`crate::clients`]). A client certificate is optional, and is
    /// verified if presented.
    Tls,
}

/// Where a node's log goes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum LogTarget {
    /// The log is written to files in the node's folder.
    #[default]
    Folder,
    /// The log is written to the console as JSON, and not to files.
    Console,
}

/// Another node that a node connects to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Peer {
    /// The name of the peer's Node object in this namespace.
    pub node: NodeName,
    /// The nodeID expected at the address; `None` until it is known.
    pub node_id: Option<NodeId>,
    /// The peer's address as `host:port`, where the host is a DNS name or an IP address.
    pub address: String,
}

/// The inbound and outbound connections of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeNetwork {
    pub node: NodeName,
    /// The addresses and ports on which the node listens.
    pub endpoint: Endpoint,
    /// The peers that the node dials, ascending by name.
    pub peers: Vec<Peer>,
}
