//! The node settings in `config.ini`.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use super::{FlowLimits, PeerAddress};
use crate::backup::BackupConfig;
use crate::genesis::Cryptography;
use crate::{Address, AgencyKey, AgencyKeyHash, GroupId, NodeId};

/// The configuration of a node. Paths are relative to the folder of `config.ini` unless they are absolute.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct NodeConfig {
    /// The listeners and limits for clients (`[rpc]`).
    pub rpc: RpcConfig,
    /// The listener for peers, and the peers to connect to (`[p2p]`).
    pub p2p: P2pConfig,
    /// `[metrics]`: where `/metrics`, `/livez` and `/readyz` are served.
    pub metrics: MetricsConfig,
    /// `[certificate_blacklist]`: refused peers; it overrides the whitelist.
    pub blacklist: Blacklist,
    /// `[certificate_whitelist]`: when not empty, only these nodes are admitted.
    pub whitelist: BTreeSet<NodeId>,
    /// `[agencies]`: the CA keys of each agency, by which the node tells its peers' agencies apart
    /// when it counts the copies of old blocks.
    pub agency_keys: BTreeSet<AgencyKey>,
    /// The folders of the groups' configuration files and ledgers (`[group]`).
    pub groups: GroupPaths,
    /// The files with the node's key and certificates (`[network_security]`).
    pub security: NetworkSecurity,
    /// The consortium's chain id and its choice of standard or Chinese SM cryptography (`[chain]`).
    pub chain: ChainConfig,
    /// The logging settings (`[log]`).
    pub log: LogConfig,
    /// The limits on request rate and outgoing bandwidth for all groups together (`[flow_control]`).
    pub flow: FlowLimits,
    /// The backup settings, which apply to all groups (`[backup]`).
    pub backup: BackupConfig,
    /// The settings for encryption at rest (`[storage_security]`).
    pub encryption: EncryptionConfig,
}

/// The settings for encryption at rest: the `[storage_security]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncryptionConfig {
    /// Whether ledgers and vote logs are encrypted on disk.
    pub enable: bool,
    /// The provider that wraps the data key.
    pub current: KeyProviderConfig,
    /// The provider that unwraps the data key if the current one cannot.
    pub previous: KeyProviderConfig,
}

/// One provider of a wrapping key: Vault if `vault_key` is set, and otherwise a file in `key_folder`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyProviderConfig {
    /// The folder with the wrapping key, or with the credentials for Vault. [`crate::encryption`] lists the files.
    pub key_folder: String,
    /// The URL of a key in Vault's transit engine.
    pub vault_key: Option<String>,
    /// The role for Vault's Kubernetes authentication, or `None` to use a Vault token.
    pub vault_role: Option<String>,
    /// The path of that authentication method, or `None` for `auth/kubernetes`.
    pub vault_auth_path: Option<String>,
}

impl Default for EncryptionConfig {
    fn default() -> Self {
        let in_folder = |folder: &str| KeyProviderConfig {
            key_folder: folder.to_owned(),
            vault_key: None,
            vault_role: None,
            vault_auth_path: None,
        };
        Self {
            enable: false,
            current: in_folder(crate::encryption::KEY_FOLDER),
            previous: in_folder(crate::encryption::PREVIOUS_KEY_FOLDER),
        }
    }
}

/// The listeners and limits for clients: the `[rpc]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RpcConfig {
    /// The address on which JSON-RPC is served (`jsonrpc_listen_ip`, or the older `listen_ip`).
    pub listen_ip: IpAddr,
    /// The port for JSON-RPC over HTTP and WebSocket (`jsonrpc_listen_port`).
    pub listen_port: u16,
    /// A second port for JSON-RPC, on 127.0.0.1 and always without TLS (`local_listen_port`).
    pub local_listen_port: Option<u16>,
    /// The address on which FISCO's SDK protocol, the channel, is served (`channel_listen_ip`, or the older
    /// `listen_ip`).
    pub channel_listen_ip: IpAddr,
    /// The port for FISCO's SDK protocol, the channel.
    pub channel_listen_port: u16,
    /// The group that is served at the path `/`. `None` selects the node's lowest group id.
    pub default_group: Option<GroupId>,
    /// The TLS settings of the JSON-RPC port (the `tls_*` keys), or `None` for plain HTTP.
    pub tls: Option<RpcTls>,
    /// The certificate and key files for the port of FISCO's SDKs (`channel_cert` and related keys).
    pub channel_tls: ChannelTls,
    /// The web origins from which browsers may call (`cors_origin.N`). An empty list allows all with TLS, and
    /// otherwise only local pages and browser extensions.
    pub cors_origins: Vec<String>,
    /// The maximum number of open connections, for all clients together.
    pub max_connections: u32,
    /// The maximum size of one request body in bytes. A batch counts as one request.
    pub max_request_bytes: u32,
    /// The maximum size of one response in bytes.
    pub max_response_bytes: u32,
    /// The maximum number of calls in one JSON-RPC batch.
    pub max_batch_requests: u32,
    /// The maximum number of subscriptions on one WebSocket connection.
    pub max_subscriptions: u32,
    /// The maximum size of one request's traces in bytes. 0 disables tracing, and `None` means `max_response_bytes`.
    pub max_trace_bytes: Option<u32>,
    /// Whether the RPC methods that create, start and stop groups are refused.
    pub disable_dynamic_group: bool,
}

impl RpcConfig {
    /// The default of `max_response_bytes`. Every committed block fits into a response of this size.
    pub const RESPONSE_BYTES_DEFAULT: u32 = 32 << 20;
}

// One MiB is left for the block's header and certificate, and for the JSON-RPC envelope.
const _: () = assert!(crate::json_size::BLOCK_BYTES_MAX + (1 << 20) <= RpcConfig::RESPONSE_BYTES_DEFAULT as usize);

impl Default for RpcConfig {
    fn default() -> Self {
        Self {
            listen_ip: IpAddr::V4(Ipv4Addr::LOCALHOST),
            listen_port: 8545,
            local_listen_port: None,
            channel_listen_ip: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            channel_listen_port: 20_200,
            default_group: None,
            tls: None,
            channel_tls: ChannelTls::default(),
            cors_origins: Vec::new(),
            max_connections: 1024,
            max_request_bytes: 5 * 1024 * 1024,
            max_response_bytes: Self::RESPONSE_BYTES_DEFAULT,
            max_batch_requests: 1000,
            max_subscriptions: 128,
            max_trace_bytes: None,
            disable_dynamic_group: false,
        }
    }
}

/// The TLS settings of the JSON-RPC listener, which are independent of the TLS between peers (spec/ledger.md 6).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RpcTls {
    /// The path of the PEM file with the server's certificate chain, leaf first (`tls_cert`).
    pub certificate: String,
    /// The path of the PEM file with the server's private key (`tls_key`).
    pub key: String,
    /// The path of the PEM file with the CAs against which client certificates are verified, if any (`tls_client_ca`).
    pub client_ca: Option<String>,
    /// Whether clients must present a certificate (`tls_client_auth`). Applies only if `client_ca` is set.
    pub client_auth: ClientAuth,
}

/// The TLS files for the channel, the port of FISCO's SDKs (ADR 0072). All are PEM files, with paths relative to the
/// folder of `config.ini`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChannelTls {
    /// The file with the server's certificate chain, leaf first (`channel_cert`). Without it, the port stays closed.
    pub certificate: Option<String>,
    /// The file with the server's private key (`channel_key`).
    pub key: Option<String>,
    /// The file with the CAs of client certificates (`channel_client_ca`).
    pub client_ca: Option<String>,
    /// The file with a second server certificate, for clients that support only the curve secp256k1
    /// (`channel_secp256k1_cert`).
    pub secp256k1_certificate: Option<String>,
    /// The file with the private key of the secp256k1 server certificate (`channel_secp256k1_key`).
    pub secp256k1_key: Option<String>,
}

/// Whether the clients of a TLS listener must present a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum ClientAuth {
    /// A client without a certificate is refused.
    #[default]
    Required,
    /// A client without a certificate may read and submit transactions, but not call administrative methods.
    Optional,
}

/// The settings for connections between nodes: the `[p2p]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct P2pConfig {
    /// The address on which the node accepts connections from peers.
    pub listen_ip: IpAddr,
    /// The port on which the node accepts connections from peers.
    pub listen_port: u16,
    /// `node.N`: the peers to dial, besides those in `nodes.json`.
    pub nodes: Vec<PeerAddress>,
    /// The folder that contains the peer list file, `nodes_file`.
    pub nodes_path: String,
    /// The name of the JSON file that lists peers. The file may be missing if `node.N` keys name the peers.
    pub nodes_file: String,
    /// The maximum number of connected peers (`max_nodes_limit`).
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

/// The listener for metrics and health probes: the `[metrics]` section of `config.ini`, which FISCO does not have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetricsConfig {
    /// The address on which metrics and health probes are served.
    pub listen_ip: IpAddr,
    /// The port on which metrics and health probes are served.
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

/// The keys and agencies that are refused despite a valid certificate (`[certificate_blacklist]`). FISCO's own list
/// supports only nodeIDs.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Blacklist {
    /// The refused keys of nodes and clients (`crl.N`).
    pub node_ids: BTreeSet<NodeId>,
    /// The hashes of refused CA keys and client keys (`key_hash.N`).
    pub key_hashes: BTreeSet<AgencyKeyHash>,
    /// The governance accounts of refused agencies (`account.N`). If there are any, an agency certificate that names no
    /// account is refused too, because it may belong to one of them.
    pub accounts: BTreeSet<Address>,
    /// The CA keys whose certificates need not name an account, because their agencies are known (`known_key.N`).
    pub known_keys: BTreeSet<AgencyKeyHash>,
    /// The sealers whose certificates need not name an account, because their agencies are known (`known_sealer.N`).
    pub known_sealers: BTreeSet<NodeId>,
    /// The sealers whose peer connections are exempt from `waiting` (`sealer.N`).
    pub sealers: BTreeSet<NodeId>,
    /// The entries that do not apply to `sealers` or to gossiped bundles yet, in lower-case hex (`waiting.N`).
    pub waiting: BTreeSet<String>,
}

/// The folders of the groups' files: the `[group]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupPaths {
    /// The folder that holds the groups' ledgers (`group_data_path`).
    pub data_path: String,
    /// The folder that holds `group.N.genesis` and `group.N.ini` (`group_config_path`).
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

/// The files with the node's key and certificates: the `[network_security]` section of `config.ini`. File names are
/// relative to `data_path`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkSecurity {
    /// The folder with the key and certificate files.
    pub data_path: String,
    /// The name of the file with the node's private key.
    pub key: String,
    /// The name of the file with the node's certificate, followed by its agency's (`cert`).
    pub certificate: String,
    /// The name of the file with the consortium's trusted root certificates (`ca_cert`).
    pub chain_certificates: String,
}

impl NetworkSecurity {
    /// Returns whether the key file has the default name for Chinese SM cryptography. Up to version 2.4, FISCO had a
    /// separate program for SM instead of a setting, so only this name shows that such a configuration uses it.
    pub(super) fn names_sm_key(&self) -> bool {
        self.key == IdentityFiles::of(Cryptography::Sm).key
    }

    /// Returns the default settings for standard or SM cryptography, with the usual file names in `conf/`.
    pub fn of(cryptography: Cryptography) -> Self {
        let files = IdentityFiles::of(cryptography);
        Self {
            data_path: "conf/".to_owned(),
            key: files.key.to_owned(),
            certificate: files.certificate.to_owned(),
            chain_certificates: files.chain_certificates.to_owned(),
        }
    }
}

impl Default for NetworkSecurity {
    fn default() -> Self {
        Self::of(Cryptography::Standard)
    }
}

/// FISCO's names for a node's identity files. With Chinese SM cryptography, each begins with `gm`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdentityFiles {
    /// The name of the file with the consortium's trusted root certificates.
    pub chain_certificates: &'static str,
    /// The name of the file with the node's certificate, followed by its agency's.
    pub certificate: &'static str,
    /// The name of the file with the node's private key.
    pub key: &'static str,
    /// The name of the file with the nodeID that the node is expected to have.
    pub node_id: &'static str,
}

impl IdentityFiles {
    /// Returns the names of the key and certificate files for standard or SM cryptography.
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

/// Identifies the node's consortium: the `[chain]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainConfig {
    /// The consortium's chain id.
    pub id: u64,
    /// Whether the consortium uses the standard or the SM algorithms (`sm_crypto`).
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

/// The logging settings: the `[log]` section of `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// Whether the node writes a log.
    pub enable: bool,
    /// The folder of the log files (`log_path`).
    pub path: String,
    /// The least severe level that is logged.
    pub level: LogLevel,
    /// The format of log lines, text or JSON. These values are an extension to FISCO's settings.
    pub format: LogFormat,
    /// Whether the log goes to standard error instead of files (`enable_console_output`).
    pub console: bool,
    /// The maximum size of one log file, in MiB (`max_log_file_size`).
    pub max_file_mb: u32,
    /// The number of old log files to keep (`max_log_files`, which FISCO does not have).
    pub max_files: u32,
    /// The maximum number of calls, and separately of transactions, that the access log records for one client in a minute.
    /// `None` disables the access log.
    pub access_lines_per_minute: Option<u32>,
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
            access_lines_per_minute: None,
        }
    }
}

/// A log level. The variants are ordered from least to most verbose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Logs only failures.
    Error,
    /// Logs potential problems as well as failures.
    Warning,
    /// Informational messages.
    Info,
    /// Details for debugging.
    Debug,
    /// The most verbose level, which logs individual steps.
    Trace,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}
