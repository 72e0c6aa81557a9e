//! The node settings in `config.ini`.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use super::{FlowLimits, PeerAddress};
use crate::backup::BackupConfig;
use crate::genesis::Cryptography;
use crate::{GroupId, NodeId};

/// The configuration of a node. Paths are relative to the folder of `config.ini` unless they are absolute.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct NodeConfig {
    /// `[rpc]`: where clients are served.
    pub rpc: RpcConfig,
    /// `[p2p]`: where peers are served and dialled.
    pub p2p: P2pConfig,
    /// `[metrics]`: where `/metrics`, `/livez` and `/readyz` are served.
    pub metrics: MetricsConfig,
    /// `[certificate_blacklist]`: refused peers; it overrides the whitelist.
    pub blacklist: Blacklist,
    /// `[certificate_whitelist]`: when not empty, only these nodes are admitted.
    pub whitelist: BTreeSet<NodeId>,
    /// `[group]`: where group files and data are.
    pub groups: GroupPaths,
    /// `[network_security]`: key and certificates.
    pub security: NetworkSecurity,
    /// `[chain]`.
    pub chain: ChainConfig,
    /// `[log]`.
    pub log: LogConfig,
    /// `[flow_control]`, for all groups together.
    pub flow: FlowLimits,
    /// `[backup]`, for all groups.
    pub backup: BackupConfig,
    /// `[storage_security]`.
    pub encryption: EncryptionConfig,
}

/// `[storage_security]`: encryption at rest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncryptionConfig {
    /// `enable`.
    pub enable: bool,
    /// `key_folder`: the folder with the files that [`crate::encryption`] names.
    pub key_folder: String,
}

impl Default for EncryptionConfig {
    fn default() -> Self {
        Self {
            enable: false,
            key_folder: crate::encryption::KEY_FOLDER.to_owned(),
        }
    }
}

/// `[rpc]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RpcConfig {
    /// `jsonrpc_listen_ip` (or the older `listen_ip`).
    pub listen_ip: IpAddr,
    /// `jsonrpc_listen_port`.
    pub listen_port: u16,
    /// `channel_listen_ip` (or the older `listen_ip`).
    pub channel_listen_ip: IpAddr,
    /// `channel_listen_port`.
    pub channel_listen_port: u16,
    /// `default_group`: the group served at `/`; without it, the smallest group of the node.
    pub default_group: Option<GroupId>,
    /// `tls_cert`, `tls_key`, `tls_client_ca`, `tls_client_auth`: plain HTTP without.
    pub tls: Option<RpcTls>,
    /// `channel_cert` and the other files of the channel's TLS.
    pub channel_tls: ChannelTls,
    /// `cors_origin.N`: the origins browsers may call from; all where none is named.
    pub cors_origins: Vec<String>,
    /// `max_connections`.
    pub max_connections: u32,
    /// `max_request_bytes`: of one body, batches included.
    pub max_request_bytes: u32,
    /// `max_response_bytes`.
    pub max_response_bytes: u32,
    /// `max_batch_requests`.
    pub max_batch_requests: u32,
    /// `max_subscriptions` of one WebSocket connection.
    pub max_subscriptions: u32,
    /// `max_trace_bytes`: 0 refuses traces; without it, `max_response_bytes`.
    pub max_trace_bytes: Option<u32>,
    /// `disable_dynamic_group`.
    pub disable_dynamic_group: bool,
}

impl Default for RpcConfig {
    fn default() -> Self {
        Self {
            listen_ip: IpAddr::V4(Ipv4Addr::LOCALHOST),
            listen_port: 8545,
            channel_listen_ip: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            channel_listen_port: 20_200,
            default_group: None,
            tls: None,
            channel_tls: ChannelTls::default(),
            cors_origins: Vec::new(),
            max_connections: 1024,
            max_request_bytes: 5 * 1024 * 1024,
            max_response_bytes: 32 * 1024 * 1024,
            max_batch_requests: 1000,
            max_subscriptions: 128,
            max_trace_bytes: None,
            disable_dynamic_group: false,
        }
    }
}

/// TLS of the RPC listener, apart from that between peers (spec/ledger.md 6).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RpcTls {
    /// `tls_cert`: PEM, leaf first.
    pub certificate: String,
    /// `tls_key`: PEM.
    pub key: String,
    /// `tls_client_ca`: PEM; when set, a certificate that a client shows has to be under it.
    pub client_ca: Option<String>,
    /// `tls_client_auth`: whether clients must show one. Only with `tls_client_ca`.
    pub client_auth: ClientAuth,
}

/// TLS of the channel (ADR 0072). All files are PEM, and their paths start at the folder of `config.ini`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChannelTls {
    /// `channel_cert`, leaf first; without it, the node's own.
    pub certificate: Option<String>,
    /// `channel_key`; without it, the node's own.
    pub key: Option<String>,
    /// `channel_client_ca`; without it, the chain certificates.
    pub client_ca: Option<String>,
    /// `channel_secp256k1_cert`: for clients that know no other curve.
    pub secp256k1_certificate: Option<String>,
    /// `channel_secp256k1_key`.
    pub secp256k1_key: Option<String>,
}

/// Whether clients of a TLS listener show a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum ClientAuth {
    /// `required`: a client without one is not served.
    #[default]
    Required,
    /// `optional`: a client without one reads and submits, and administers nothing.
    Optional,
}

/// `[p2p]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct P2pConfig {
    /// `listen_ip`.
    pub listen_ip: IpAddr,
    /// `listen_port`.
    pub listen_port: u16,
    /// `node.N`: the peers to dial, besides those in `nodes.json`.
    pub nodes: Vec<PeerAddress>,
    /// `nodes_path`: the folder of the peer list.
    pub nodes_path: String,
    /// `nodes_file`: the peer list; it may be missing when `node.N` names the peers.
    pub nodes_file: String,
    /// `max_nodes_limit`: peers at the same time.
    pub max_nodes: u32,
}

impl Default for P2pConfig {
    fn default() -> Self {
        Self {
            listen_ip: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            listen_port: 30_300,
            nodes: Vec::new(),
            nodes_path: "./".to_owned(),
            nodes_file: "nodes.json".to_owned(),
            max_nodes: 100,
        }
    }
}

/// `[metrics]`, a section of our own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetricsConfig {
    /// `listen_ip`.
    pub listen_ip: IpAddr,
    /// `listen_port`.
    pub listen_port: u16,
}

impl Default for MetricsConfig {
    fn default() -> Self {
        Self {
            listen_ip: IpAddr::V4(Ipv4Addr::LOCALHOST),
            listen_port: 9545,
        }
    }
}

/// `[certificate_blacklist]`: FISCO's nodeIDs, and agencies and certificate serials beside them.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Blacklist {
    /// `crl.N`.
    pub node_ids: BTreeSet<NodeId>,
    /// `agency.N`: the common name of an agency certificate.
    pub agencies: BTreeSet<String>,
    /// `serial.N`: lower-case hex without leading zeros.
    pub serials: BTreeSet<String>,
}

/// `[group]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupPaths {
    /// `group_data_path`.
    pub data_path: String,
    /// `group_config_path`: where `group.N.genesis` and `group.N.ini` are.
    pub config_path: String,
}

impl Default for GroupPaths {
    fn default() -> Self {
        Self {
            data_path: "data/".to_owned(),
            config_path: "conf/".to_owned(),
        }
    }
}

/// `[network_security]`; file names are relative to `data_path`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkSecurity {
    /// `data_path`.
    pub data_path: String,
    /// `key`.
    pub key: String,
    /// `cert`: the node's certificate, then its agency's.
    pub certificate: String,
    /// `ca_cert`: the chain certificates that are trusted.
    pub chain_certificates: String,
    /// `check_cert_issuer`. Its default depends on the port (ADR 0073).
    pub check_cert_issuer: Option<bool>,
}

impl NetworkSecurity {
    /// Whether the channel refuses the client certificates of other agencies, as FISCO's does by default.
    pub fn checks_issuer_on_channel(&self) -> bool {
        self.check_cert_issuer.unwrap_or(true)
    }

    /// Whether the port of HTTP and WebSocket does. It usually serves clients without any certificate, so by default it does not.
    pub fn checks_issuer_on_http(&self) -> bool {
        self.check_cert_issuer.unwrap_or(false)
    }

    /// Up to 2.4, FISCO had a program for each edition, and only the key's name tells its files apart.
    pub(super) fn names_sm_key(&self) -> bool {
        self.key == IdentityFiles::of(Cryptography::Sm).key
    }

    /// The files of an edition, below `conf/`.
    pub fn of(cryptography: Cryptography) -> Self {
        let files = IdentityFiles::of(cryptography);
        Self {
            data_path: "conf/".to_owned(),
            key: files.key.to_owned(),
            certificate: files.certificate.to_owned(),
            chain_certificates: files.chain_certificates.to_owned(),
            check_cert_issuer: None,
        }
    }
}

impl Default for NetworkSecurity {
    fn default() -> Self {
        Self::of(Cryptography::Standard)
    }
}

/// FISCO's names for a node's identity files. In the SM edition each begins with `gm`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdentityFiles {
    /// The chain certificates that are trusted.
    pub chain_certificates: &'static str,
    /// The node's certificate, then its agency's.
    pub certificate: &'static str,
    /// The node's private key.
    pub key: &'static str,
    /// The nodeID that the node is believed to have.
    pub node_id: &'static str,
}

impl IdentityFiles {
    /// The names of an edition.
    pub const fn of(cryptography: Cryptography) -> Self {
        match cryptography {
            Cryptography::Standard => Self {
                chain_certificates: "ca.crt",
                certificate: "node.crt",
                key: "node.key",
                node_id: "node.nodeid",
            },
            Cryptography::Sm => Self {
                chain_certificates: "gmca.crt",
                certificate: "gmnode.crt",
                key: "gmnode.key",
                node_id: "gmnode.nodeid",
            },
        }
    }
}

/// `[chain]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainConfig {
    /// `id`.
    pub id: u64,
    /// `sm_crypto`.
    pub cryptography: Cryptography,
}

impl Default for ChainConfig {
    fn default() -> Self {
        Self {
            id: 1,
            cryptography: Cryptography::Standard,
        }
    }
}

/// `[log]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `enable`.
    pub enable: bool,
    /// `log_path`.
    pub path: String,
    /// `level`.
    pub level: LogLevel,
    /// `format`, a key of our own.
    pub format: LogFormat,
    /// `enable_console_output`.
    pub console: bool,
    /// `max_log_file_size`, MB.
    pub max_file_mb: u32,
    /// `max_log_files`, a key of our own: older files are removed.
    pub max_files: u32,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            enable: true,
            path: "./log".to_owned(),
            level: LogLevel::Info,
            format: LogFormat::Text,
            console: false,
            max_file_mb: 200,
            max_files: 10,
        }
    }
}

/// The log levels, from the quietest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Failures.
    Error,
    /// Potential problems.
    Warning,
    /// Informational messages.
    Info,
    /// Details for debugging.
    Debug,
    /// Every step.
    Trace,
}

/// The form of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// For people.
    Text,
    /// One JSON object a line.
    Json,
}
