//! A node's editable configuration files: `config.ini`, `group.N.ini` and `nodes.json`.
//!
//! Keys have the names that FISCO BCOS 2.x uses. Where FISCO 3.x or the project's seed documents spell a key
//! differently, both spellings are read. Missing keys take the values of [`NodeConfig::default`] and
//! [`GroupConfig::default`]. FISCO keys that have no effect here are accepted and ignored; any other unknown key is an
//! error.

mod address;
mod conflicts;
mod group;
mod group_file;
mod ledger_source;
mod node;
mod node_file;
mod nodes_json;
mod ports;
mod table;

pub use address::{PeerAddress, PeerAddressError};
pub use conflicts::{ChainSettings, Conflict};
pub use group::{FlowLimits, GroupConfig, Retention, StorageEngine, StoreConfig, SyncConfig, TxPoolConfig};
pub use group_file::{group_settings, is_group_name, parse_group_config, render_group_config, without_allowlist};
pub use ledger_source::{Available, LedgerSource};
pub use node::{
    Blacklist, ChainConfig, ChannelTls, ClientAuth, EncryptionConfig, GroupPaths, IdentityFiles, KeyProviderConfig,
    LogConfig, LogFormat, LogLevel, MetricsConfig, NetworkSecurity, NodeConfig, P2pConfig, RpcConfig, RpcTls,
};
pub use node_file::{node_settings, parse_node_config, render_node_config};
pub use nodes_json::{NodesJsonError, parse_nodes_json, render_nodes_json};
pub use ports::{PORTS_VARIABLE, Ports, PortsError};
pub use table::Setting;

/// The environment variable with the maximum size of the node's data folder, in bytes. The operator sets it for a
/// temporary volume, whose limit the file system does not report.
pub const DATA_BYTES_VARIABLE: &str = "ALTHING_DATA_BYTES";

/// The environment variable with the memory that a node can count on, in bytes, from which it sizes its cache and write
/// buffers. The operator sets it to the pod's memory request.
pub const MEMORY_BYTES_VARIABLE: &str = "ALTHING_MEMORY_BYTES";

/// The file in a node's data folder with the token that administers it over a plain loopback port.
pub const ADMIN_TOKEN_FILE: &str = "admin.token";

/// Why a configuration file is not accepted or cannot be written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The INI syntax, a key or a value is invalid.
    #[error(transparent)]
    Ini(#[from] crate::ini_file::IniError),
    /// The values are valid individually, but their combination is not.
    #[error("{file}: {what}")]
    Rule {
        file: String,
        /// A description of the violated rule, with the keys involved and the accepted values.
        what: String,
    },
}
