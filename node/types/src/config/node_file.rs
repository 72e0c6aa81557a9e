//! Reads and writes `config.ini`, the file form of [`NodeConfig`], and defines its keys.

use std::net::IpAddr;

use super::ConfigError;
use super::group_file::flow_control;
use super::node::{
    Blacklist, ClientAuth, EncryptionConfig, GroupPaths, LogConfig, LogFormat, LogLevel, MetricsConfig,
    NetworkSecurity, NodeConfig, P2pConfig, RpcConfig, RpcTls,
};
use super::table::{FileVisitor, Rows, SectionVisitor, Setting};
use crate::backup::{BackupConfig, INTERVALS};
use crate::genesis::{CHAIN_IDS, Cryptography};
use crate::ini_file::syntax::{Syntax, boolean, choice, number, parsed};
use crate::ini_file::{IniFile, IniWriter};
use crate::{AgencyKey, GroupId};

const NODE_ID: &str = "a nodeID of 128 hex digits";
const KEY_HASH: &str = "the hash of a public key, 64 hex digits";
const LEVELS: &[(&str, LogLevel)] = &[
    ("trace", LogLevel::Trace),
    ("debug", LogLevel::Debug),
    ("info", LogLevel::Info),
    ("warning", LogLevel::Warning),
    ("warn", LogLevel::Warning),
    ("error", LogLevel::Error),
];

/// An invalid combination of the TLS settings in `[rpc]`.
#[derive(Debug, thiserror::Error)]
enum RpcTlsError {
    #[error("[rpc] tls_client_auth says how tls_client_ca is used, but tls_client_ca is not set; set both, or neither")]
    ClientAuthWithoutCa,
    #[error("[rpc] tls_cert and tls_key go together, and tls_client_ca needs both; set both, or none of the three")]
    Incomplete,
}

/// Returns the syntax of a CORS origin. A path is rejected, because the value is compared byte by byte with a browser's
/// `Origin` header, which has none.
fn origin() -> Syntax<String> {
    let is_origin = |text: &str| {
        text.split_once("://")
            .is_some_and(|(_, host)| !host.is_empty() && !host.contains('/'))
    };
    Syntax::new(
        "an origin such as https://example.org, without a path or a final slash, or *",
        move |text| (text == "*" || is_origin(text)).then(|| text.to_owned()),
    )
}

/// Parses the text of a `config.ini`. `file_name` is used only in error messages.
///
/// # Errors
///
/// Fails on malformed INI, unknown sections or keys, invalid values, and incomplete TLS settings.
pub fn parse_node_config(file_name: &str, text: &str) -> Result<NodeConfig, ConfigError> {
    let mut file = IniFile::parse(file_name, text)?;
    let mut config = NodeConfig::default();
    let mut tls = TlsKeys::default();
    sections(&mut FileVisitor::Read(&mut file), &mut config, &mut tls)?;
    file.finish()?;
    config.rpc.tls = tls.check().map_err(|what| ConfigError::Rule {
        file: file_name.to_owned(),
        what: what.to_string(),
    })?;
    Ok(config)
}

/// Returns the text of a `config.ini`, with default values written out.
///
/// # Errors
///
/// Fails if a string value cannot be written in a form that [`parse_node_config`] reads back unchanged.
pub fn render_node_config(config: &NodeConfig) -> Result<String, ConfigError> {
    let mut writer = IniWriter::default();
    let mut tls = config.rpc.tls.clone().map(TlsKeys::of).unwrap_or_default();
    sections(&mut FileVisitor::Write(&mut writer), &mut config.clone(), &mut tls)?;
    Ok(writer.finish())
}

/// Returns a description of every key of `config.ini`, for the generated reference page.
pub fn node_settings() -> Vec<Setting> {
    let mut settings = vec![];
    let _ = sections(
        &mut FileVisitor::Describe(&mut settings),
        &mut NodeConfig::default(),
        &mut TlsKeys::default(),
    );
    settings
}

fn sections(file: &mut FileVisitor<'_>, c: &mut NodeConfig, tls: &mut TlsKeys) -> Rows {
    file.section(&["rpc"], |s| rpc(s, &mut c.rpc, tls))?;
    file.section(&["p2p"], |s| p2p(s, &mut c.p2p))?;
    file.section(&["metrics"], |s| metrics(s, &mut c.metrics))?;
    file.section(&["certificate_blacklist", "crl"], |s| blacklist(s, &mut c.blacklist))?;
    file.section(&["certificate_whitelist", "cal"], |s| {
        s.list(
            "cal",
            &mut c.whitelist,
            parsed(NODE_ID),
            "An allowlist of peers. If it is not empty, the node admits only these peers.",
        )
    })?;
    file.unless(c.agency_keys.is_empty(), &["agencies"], |s| {
        s.list(
            "key",
            &mut c.agency_keys,
            Syntax::new(
                "a governance account, a colon and the 64 hex digits of a key hash",
                AgencyKey::parse,
            ),
            "The CA keys of each agency, by which the node tells its peers' agencies apart for `retention.copies`.",
        )
    })?;
    file.section(&["group"], |s| groups(s, &mut c.groups))?;
    edition(file, c)?;
    file.section(&["log"], |s| log(s, &mut c.log))?;
    file.foreign(&["compatibility"], |s| s.ignored(&["supported_version"]))?;
    flow_control(file, &mut c.flow)?;
    file.unless(c.backup == BackupConfig::default(), &["backup"], |s| {
        backup(s, &mut c.backup)
    })?;
    let is_default = c.encryption == EncryptionConfig::default();
    file.unless(is_default, &["storage_security", "data_secure"], |s| {
        encryption(s, &mut c.encryption)
    })
}

/// Reads, writes or describes `[chain]` and `[network_security]`, which depend on each other. The choice of standard or
/// SM cryptography determines the default names of the key files. FISCO's older files do not state that choice, which
/// is then inferred from the key file's name.
fn edition(file: &mut FileVisitor<'_>, c: &mut NodeConfig) -> Rows {
    let mut is_sm = (!file.is_read()).then(|| c.chain.cryptography.sm_crypto());
    file.section(&["chain"], |s| {
        s.value(
            "id",
            &mut c.chain.id,
            number(CHAIN_IDS),
            "The chain id of the consortium.",
        )?;
        s.value(
            "sm_crypto",
            &mut is_sm,
            boolean().optional(),
            "Use the Chinese SM algorithms instead of the standard ones.",
        )?;
        s.ignored(&["sm_crypto_channel", "rsa_crypto_channel"])
    })?;
    if file.is_read() {
        c.security = NetworkSecurity::of(Cryptography::of_sm_crypto(is_sm.unwrap_or(false)));
    }
    file.section(&["network_security", "secure"], |s| security(s, &mut c.security))?;
    c.chain.cryptography = Cryptography::of_sm_crypto(is_sm.unwrap_or_else(|| c.security.names_sm_key()));
    Ok(())
}

#[rustfmt::skip]
fn rpc(s: &mut SectionVisitor<'_>, c: &mut RpcConfig, tls: &mut TlsKeys) -> Rows {
    let mut both = None;
    s.value("listen_ip", &mut both, ip().optional(), "FISCO's older key, which sets both `jsonrpc_listen_ip` and `channel_listen_ip`.")?;
    if let Some(address) = both {
        c.listen_ip = address;
        c.channel_listen_ip = address;
    }
    let group = Syntax::new("a group id from 1 to 32767", |text| GroupId::try_from(text.parse::<u32>().ok()?).ok());
    let auth = choice(&[("required", ClientAuth::Required), ("optional", ClientAuth::Optional)]);
    s.value("jsonrpc_listen_ip", &mut c.listen_ip, ip(), "The IP address on which the node serves JSON-RPC.")?;
    s.value("jsonrpc_listen_port", &mut c.listen_port, port(), "The port for JSON-RPC over HTTP and WebSocket.")?;
    s.value("local_listen_port", &mut c.local_listen_port, port().optional(), "A second port for JSON-RPC, on 127.0.0.1 and without TLS, \
        for commands and applications on the node's machine.")?;
    s.value("channel_listen_ip", &mut c.channel_listen_ip, ip(), "The IP address on which the node serves the channel, the protocol of \
        FISCO's SDKs.")?;
    s.value("channel_listen_port", &mut c.channel_listen_port, port(), "The channel port, to which FISCO's SDKs connect.")?;
    s.value("default_group", &mut c.default_group, group.optional(), "The group that is served at the URL path `/`. If unset, it is the \
        group with the lowest id.")?;
    s.optional_text("tls_cert", &mut tls.certificate, "The file with the server certificate of the JSON-RPC port. Setting it turns TLS on.")?;
    s.optional_text("tls_key", &mut tls.key, "The file with the private key for `tls_cert`.")?;
    s.optional_text("tls_client_ca", &mut tls.client_ca, "The file with the CA certificates against which JSON-RPC client certificates \
        are verified. The file `access.json` must also list a client's key.")?;
    s.value("tls_client_auth", &mut tls.client_auth, auth.optional(), "Whether JSON-RPC clients must present a certificate. Requires \
        `tls_client_ca`.")?;
    let channel = &mut c.channel_tls;
    s.optional_text("channel_cert", &mut channel.certificate, "The file with the server certificate of the channel port. If unset, the \
        port stays closed.")?;
    s.optional_text("channel_key", &mut channel.key, "The file with the private key for `channel_cert`.")?;
    s.optional_text("channel_client_ca", &mut channel.client_ca, "The file with the CA certificates against which client certificates on \
        the channel port are verified. The file `access.json` must also list a client's key.")?;
    s.optional_text("channel_secp256k1_cert", &mut channel.secp256k1_certificate, "The file with a second server certificate for the \
        channel port, with a secp256k1 key. FISCO's Python and Node.js SDKs and Caliper need it.")?;
    s.optional_text("channel_secp256k1_key", &mut channel.secp256k1_key, "The file with the private key for `channel_secp256k1_cert`.")?;
    s.list("cors_origin", &mut c.cors_origins, origin(), "The web origins from which browsers may call JSON-RPC (CORS). If none is given, \
        a listener with TLS allows all, and one without TLS allows only pages from localhost and browser extensions.")?;
    s.value("max_connections", &mut c.max_connections, number(1..=100_000), "The maximum number of open connections, for all clients together.")?;
    s.value("max_request_bytes", &mut c.max_request_bytes, number(1024..=64 << 20), "The maximum size of one request or batch, in bytes.")?;
    s.value("max_response_bytes", &mut c.max_response_bytes, number(1024..=512 << 20), "The maximum size of one response, in bytes. \
        The default holds the events, receipts or transactions of any block, and a lower value may not.")?;
    s.value("max_batch_requests", &mut c.max_batch_requests, number(1..=10_000), "The maximum number of calls in one JSON-RPC batch.")?;
    s.value("max_subscriptions", &mut c.max_subscriptions, number(1..=10_000), "The maximum number of subscriptions on one connection.")?;
    s.value("max_trace_bytes", &mut c.max_trace_bytes, number(0..=512 << 20).optional(), "The maximum size of the traces in one response, \
        in bytes; 0 disables tracing. If unset, `max_response_bytes` applies.")?;
    s.value("disable_dynamic_group", &mut c.disable_dynamic_group, boolean(), "Refuse the methods that create, start and stop groups.")?;
    s.ignored(&["channel_thread_count", "jsonrpc_thread_count", "act_as_group_member"])
}

#[rustfmt::skip]
fn p2p(s: &mut SectionVisitor<'_>, c: &mut P2pConfig) -> Rows {
    s.value("listen_ip", &mut c.listen_ip, ip(), "The IP address on which the node accepts connections from peers.")?;
    s.value("listen_port", &mut c.listen_port, port(), "The port on which the node accepts connections from peers.")?;
    s.text("nodes_path", &mut c.nodes_path, "The folder that contains `nodes_file`.")?;
    s.text("nodes_file", &mut c.nodes_file, "A JSON file that lists peers to connect to, in addition to `node.N`.")?;
    s.value("max_nodes_limit", &mut c.max_nodes, number(1..=10_000), "The maximum number of connected peers.")?;
    s.list("node", &mut c.nodes, parsed("name:port, ip:port or [ipv6]:port"), "The addresses of the peers to connect to.")?;
    // The edition selects the TLS suite; FISCO 3.x repeats it in `sm_ssl`.
    s.ignored(&["enable_compress", "peers_param_limit", "connection_warning", "sm_ssl"])
}

#[rustfmt::skip]
fn metrics(s: &mut SectionVisitor<'_>, c: &mut MetricsConfig) -> Rows {
    s.value("listen_ip", &mut c.listen_ip, ip(), "The IP address on which the node serves metrics and health checks.")?;
    s.value("listen_port", &mut c.listen_port, port(), "The port for metrics and health checks.")
}

#[rustfmt::skip]
fn blacklist(s: &mut SectionVisitor<'_>, c: &mut Blacklist) -> Rows {
    s.list("crl", &mut c.node_ids, parsed(NODE_ID), "The nodes that this node refuses.")?;
    s.list("key_hash", &mut c.key_hashes, parsed(KEY_HASH), "The CA keys and client keys that this node refuses.")?;
    s.list("account", &mut c.accounts, parsed("a governance account, 0x and 40 hex digits"), "The agencies that this node refuses. If \
        there are any, it also refuses agency certificates that name no account.")?;
    s.list("known_key", &mut c.known_keys, parsed(KEY_HASH), "The CA keys whose certificates need not name an account.")?;
    s.list("known_sealer", &mut c.known_sealers, parsed(NODE_ID), "The peers whose agency certificates need not name an account.")?;
    s.list("sealer", &mut c.sealers, parsed(NODE_ID), "The nodes that may connect as peers despite a waiting entry.")?;
    s.list("waiting", &mut c.waiting, parsed("an entry of crl, key_hash or account, in lower case"), "The entries that do not apply to \
        those nodes, or to gossiped bundles, yet.")
}

#[rustfmt::skip]
fn groups(s: &mut SectionVisitor<'_>, c: &mut GroupPaths) -> Rows {
    s.text("group_data_path", &mut c.data_path, "The folder of the ledgers.")?;
    s.text("group_config_path", &mut c.config_path, "The folder of `group.N.genesis` and `group.N.ini`.")?;
    s.list("group_config", &mut vec![], Syntax::new("a path", |_| Some("")), "Ignored.")
}

#[rustfmt::skip]
fn security(s: &mut SectionVisitor<'_>, c: &mut NetworkSecurity) -> Rows {
    s.text("data_path", &mut c.data_path, "The folder with the files `key`, `cert` and `ca_cert`. In the SM edition, their default names \
        begin with `gm`.")?;
    s.text("key", &mut c.key, "The node's private key.")?;
    s.text("cert", &mut c.certificate, "The node's certificate, followed by its agency's.")?;
    s.text("ca_cert", &mut c.chain_certificates, "The trusted chain certificates.")?;
    s.ignored(&["ca_path", "check_cert_issuer", "en_key", "en_cert"])?;
    s.fixed("crypto_provider", "ssm")
}

#[rustfmt::skip]
fn log(s: &mut SectionVisitor<'_>, c: &mut LogConfig) -> Rows {
    s.value("enable", &mut c.enable, boolean(), "Write a log.")?;
    s.text("log_path", &mut c.path, "The folder of the log files.")?;
    s.value("level", &mut c.level, choice(LEVELS), "The least severe level that is logged.")?;
    s.value("format", &mut c.format, log_format(), "The format of log lines.")?;
    s.value("enable_console_output", &mut c.console, boolean(), "Write to the standard error instead of files.")?;
    s.value("max_log_file_size", &mut c.max_file_mb, number(1..=4096), "The maximum size of one log file, in MiB.")?;
    s.value("max_log_files", &mut c.max_files, number(1..=1000), "How many old log files are kept.")?;
    s.value("access_lines_per_minute", &mut c.access_lines_per_minute, number(1..=1_000_000).optional(), "Log who reads and sends what, \
        up to this many calls and this many transactions per client and minute. If unset, the node writes no access log.")?;
    s.ignored(&["enable_statistic", "stat_flush_interval", "flush", "log_flush_threshold"])
}

#[rustfmt::skip]
fn encryption(s: &mut SectionVisitor<'_>, c: &mut EncryptionConfig) -> Rows {
    s.value("enable", &mut c.enable, boolean(), "Encrypt the ledgers and vote logs on the disk. An existing ledger is not converted.")?;
    s.text("key_folder", &mut c.current.key_folder, "The folder with the key that wraps (encrypts) the node's data key, or with the \
        credentials for Vault.")?;
    s.optional_text("vault_key", &mut c.current.vault_key, "The URL of the Vault transit key that wraps the data key, such as \
        `https://vault:8200/v1/transit/keys/althing`. If unset, the file `key` in `key_folder` is used.")?;
    s.optional_text("vault_role", &mut c.current.vault_role, "The Vault role with which the node logs in, using the ServiceAccount token \
        in the file `jwt`. If unset, the node uses the Vault token in the file `token`.")?;
    s.optional_text("vault_auth_path", &mut c.current.vault_auth_path, "The path of the Vault authentication method for `vault_role`. If \
        unset, it is `auth/kubernetes`.")?;
    s.text("previous_key_folder", &mut c.previous.key_folder, "The `key_folder` of the previous key provider. While you change providers, \
        the node uses the previous one only to unwrap the data key.")?;
    s.optional_text("previous_vault_key", &mut c.previous.vault_key, "The `vault_key` of the previous provider.")?;
    s.optional_text("previous_vault_role", &mut c.previous.vault_role, "The `vault_role` of the previous provider.")?;
    s.optional_text("previous_vault_auth_path", &mut c.previous.vault_auth_path, "The `vault_auth_path` of the previous provider.")?;
    s.ignored(&["key_manager_ip", "key_manager_port", "cipher_data_key"])
}

#[rustfmt::skip]
fn backup(s: &mut SectionVisitor<'_>, c: &mut BackupConfig) -> Rows {
    s.text("target", &mut c.target, "Where backups of the ledgers are stored: a folder, `s3://BUCKET/PREFIX`, `azure://CONTAINER/PREFIX` \
        or `gs://BUCKET/PREFIX`. If the node has no ledger for a group, it restores one from there.")?;
    s.text("endpoint", &mut c.endpoint, "The URL of the object storage server. If unset, the cloud provider's standard endpoint is used.")?;
    s.text("region", &mut c.region, "The region of the S3 bucket.")?;
    s.text("account", &mut c.account, "The Azure storage account.")?;
    s.text("proxy", &mut c.proxy, "The URL of an HTTP proxy through which the server is reached.")?;
    s.value("workload_identity", &mut c.workload_identity, boolean(), "Use the identity of the pod or machine instead of static credentials.")?;
    s.text("role_arn", &mut c.role_arn, "With `workload_identity`, the IAM role that the node assumes for S3, using the file `token` in \
        `secret_folder`.")?;
    s.text("sts_endpoint", &mut c.sts_endpoint, "The URL of the STS service at which the node assumes `role_arn`. If unset, Amazon's is used.")?;
    s.text("client_id", &mut c.client_id, "With `workload_identity`, the Azure identity as which the node signs in, using the file \
        `token` in `secret_folder`.")?;
    s.text("tenant_id", &mut c.tenant_id, "The Microsoft Entra tenant of `client_id`.")?;
    s.value("server_side_encryption", &mut c.server_side_encryption, boolean(), "Ask the S3 server to encrypt each object too.")?;
    s.text("kms_key_id", &mut c.kms_key_id, "The KMS key for server-side encryption on S3. If unset, the server uses its own keys.")?;
    s.text("secret_folder", &mut c.secret_folder, "The folder with the file `encryption-key`, which encrypts the backups, and with the \
        credentials for the target.")?;
    s.value("interval", &mut c.interval_seconds, number(INTERVALS), "Seconds between two backups of new blocks.")?;
    s.value("full_interval", &mut c.full_interval_seconds, number(INTERVALS), "Seconds between two full backups. The backups in between \
        are incremental and hold only new blocks.")?;
    s.text("restore_from", &mut c.restore_from, "The ID of another node, whose backups this node restores if it has none of its own.")?;
    s.value("keep", &mut c.keep, number(1..=1000), "How many full backups are kept, each with its incremental backups.")
}

fn ip() -> Syntax<IpAddr> {
    parsed("an IPv4 or IPv6 address")
}

fn port() -> Syntax<u16> {
    number(1..=u16::MAX)
}

/// Returns the syntax of `[log] format`. A pattern such as `%level|%msg`, found in the files of FISCO's release
/// candidates, selects the text format.
fn log_format() -> Syntax<LogFormat> {
    let words = choice(&[("text", LogFormat::Text), ("json", LogFormat::Json)]);
    Syntax {
        read: Box::new(move |text| (words.read)(text).or_else(|| text.contains('%').then_some(LogFormat::Text))),
        ..words
    }
}

/// The values of the four `tls_*` keys of `[rpc]`, before they are validated and combined into an [`RpcTls`].
#[derive(Default)]
struct TlsKeys {
    certificate: Option<String>,
    key: Option<String>,
    client_ca: Option<String>,
    client_auth: Option<ClientAuth>,
}

impl TlsKeys {
    fn of(tls: RpcTls) -> Self {
        Self {
            certificate: Some(tls.certificate),
            key: Some(tls.key),
            client_auth: tls.client_ca.is_some().then_some(tls.client_auth),
            client_ca: tls.client_ca,
        }
    }

    fn check(self) -> Result<Option<RpcTls>, RpcTlsError> {
        let Self {
            certificate,
            key,
            client_ca,
            client_auth,
        } = self;
        if client_auth.is_some() && client_ca.is_none() {
            return Err(RpcTlsError::ClientAuthWithoutCa);
        }
        match (certificate, key) {
            (Some(certificate), Some(key)) => Ok(Some(RpcTls {
                certificate,
                key,
                client_ca,
                client_auth: client_auth.unwrap_or_default(),
            })),
            (None, None) if client_ca.is_none() => Ok(None),
            _ => Err(RpcTlsError::Incomplete),
        }
    }
}
