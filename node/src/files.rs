//! Locates and parses a node's configuration, key, certificate and group files. Every error names the file and suggests
//! a fix.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use alloy_primitives::keccak256;
use althing_crypto::{SigningKey, Suite};
use althing_key_files::{Error as FileError, Key, PASSPHRASE, certificates_pem, key_pem};
use althing_network::{DialTarget, Lists, PemText, Settings, TlsKey};
use althing_replica::{GroupSpec, RecoveryFile};
use althing_signer_client::MonitoredKey;
use althing_signer_types::{Curve, KeyReference};
use althing_types::CheckpointFile;
use althing_types::access::{AccessPolicy, POLICY_FILE};
use althing_types::config::{
    ConfigError, GroupConfig, IdentityFiles, NodeConfig, NodesJsonError, Ports, parse_group_config, parse_node_config,
    parse_nodes_json, without_allowlist,
};
use althing_types::genesis::{Cryptography, GenesisError, genesis_hash, parse_genesis};
use althing_types::recovery::parse_recovery;
use althing_types::{B256, Genesis, GroupId, NodeId};
use zeroize::Zeroizing;

const ISSUED: &str = "copy the file that the agency issued to this path";

/// An error from reading or parsing one of the node's files.
#[derive(Debug, thiserror::Error)]
pub enum FilesError {
    #[error("{file}: cannot be read: {source}; {advice}")]
    Read {
        file: PathBuf,
        source: std::io::Error,
        /// The suggested remedy.
        advice: &'static str,
    },
    /// `config.ini` or a `group.N.ini` is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A `group.N.genesis` is invalid.
    #[error(transparent)]
    Genesis(#[from] GenesisError),
    /// The peer list `nodes.json` is invalid.
    #[error(transparent)]
    Nodes(#[from] NodesJsonError),
    /// A file has other invalid content, such as a malformed key, certificate or checkpoint.
    #[error("{file}: {what}")]
    Value {
        file: PathBuf,
        /// Describes the value found and the accepted values.
        what: String,
    },
}

/// Locates and reads the files of a node's folder.
#[derive(Clone, Debug)]
pub struct NodeFiles {
    config_file: PathBuf,
    base: PathBuf,
    ports: Option<Ports>,
}

impl NodeFiles {
    /// Creates a reader for the node with this `config.ini`. Other paths are resolved against that file's folder.
    pub fn new(config_file: &Path) -> Self {
        let base = match config_file.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => parent.to_path_buf(),
            // Joining to an empty path adds no prefix, so errors show paths as they were given.
            _ => PathBuf::new(),
        };
        Self {
            config_file: config_file.to_path_buf(),
            base,
            ports: None,
        }
    }

    /// Overrides the ports of `config.ini`.
    pub fn with_ports(self, ports: Option<Ports>) -> Self {
        Self { ports, ..self }
    }

    /// Returns the folder of `config.ini`, against which relative paths are resolved.
    pub fn base(&self) -> &Path {
        &self.base
    }

    /// Reads `config.ini` and applies any port overrides. Fails if the file is unreadable or invalid.
    pub fn config(&self) -> Result<NodeConfig, FilesError> {
        let text = read(&self.config_file, "give the path of config.ini with -c")?;
        let mut config = parse_node_config(&name(&self.config_file), &text)?;
        if let Some(ports) = self.ports {
            config.p2p.listen_port = ports.p2p;
            config.rpc.channel_listen_port = ports.channel;
            config.rpc.listen_port = ports.rpc;
            config.metrics.listen_port = ports.metrics;
        }
        // This is tested only once, so that a lack of file descriptors during a reload is not mistaken for a changed
        // address.
        static HAS_IPV6: LazyLock<bool> = LazyLock::new(|| UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok());
        for ip in [
            &mut config.p2p.listen_ip,
            &mut config.rpc.listen_ip,
            &mut config.rpc.channel_listen_ip,
            &mut config.metrics.listen_ip,
        ] {
            *ip = usable(*ip, || *HAS_IPV6);
        }
        Ok(config)
    }

    fn security(&self, config: &NodeConfig, file: &str) -> PathBuf {
        self.base.join(&config.security.data_path).join(file)
    }

    /// Returns the files that trigger a reload when they change: `config.ini`, keys, certificates, the peer list and the
    /// token policy.
    pub fn watched(&self, config: &NodeConfig) -> Vec<PathBuf> {
        let security = &config.security;
        let mut watched = vec![
            self.config_file.clone(),
            self.security(config, &security.certificate),
            self.security(config, &security.key),
            self.security(config, &security.chain_certificates),
            self.security(config, POLICY_FILE),
            self.nodes_json(config),
        ];
        if let Some(tls) = &config.rpc.tls {
            let files = [Some(&tls.certificate), Some(&tls.key), tls.client_ca.as_ref()];
            watched.extend(files.into_iter().flatten().map(|file| self.base.join(file)));
        }
        let channel = &config.rpc.channel_tls;
        let files = [
            &channel.certificate,
            &channel.key,
            &channel.client_ca,
            &channel.secp256k1_certificate,
            &channel.secp256k1_key,
        ];
        watched.extend(files.into_iter().flatten().map(|file| self.base.join(file)));
        watched
    }

    /// Reads a private key, from a path relative to the node's folder, and returns it as unencrypted PEM.
    pub(crate) fn key_pem(&self, file: &str) -> Result<PemText, FilesError> {
        key_text(&self.base.join(file))
    }

    /// Reads certificates, from a path relative to the node's folder, and returns them as PEM.
    pub(crate) fn pem(&self, file: &str) -> Result<PemText, FilesError> {
        pem_text(self.base.join(file))
    }

    /// Reads the certificate chain that the node presents to its peers.
    fn own_certificate(&self, config: &NodeConfig) -> Result<PemText, FilesError> {
        pem_text(self.security(config, &config.security.certificate))
    }

    /// Reads the consortium's root certificates, against which peers are verified.
    pub(crate) fn chain_certificates(&self, config: &NodeConfig) -> Result<PemText, FilesError> {
        pem_text(self.security(config, &config.security.chain_certificates))
    }

    fn nodes_json(&self, config: &NodeConfig) -> PathBuf {
        self.base.join(&config.p2p.nodes_path).join(&config.p2p.nodes_file)
    }

    /// Returns the reference in the node's key file, or `None` if the key is not in an HSM.
    fn key_reference(&self, config: &NodeConfig) -> Option<KeyReference> {
        let file = std::fs::read(self.security(config, &config.security.key)).ok()?;
        KeyReference::read(&Zeroizing::new(file))
    }

    /// Reads the node's ID from its key file, without contacting an HSM. Fails like [`Self::key`].
    pub(crate) fn own_id(&self, config: &NodeConfig, suite: &dyn Suite) -> Result<NodeId, FilesError> {
        Ok(NodeId::new(match self.key_reference(config) {
            Some(reference) => reference.public_key.0,
            None => self.key(config, suite)?.public_key(),
        }))
    }

    /// Reads the node's private key, or the reference to it if it is in an HSM. The HSM need not be reachable. Fails if
    /// the file is unreadable, or the key is not on the curve that `suite` requires.
    pub fn key(&self, config: &NodeConfig, suite: &dyn Suite) -> Result<Arc<dyn SigningKey>, FilesError> {
        let file = self.security(config, &config.security.key);
        let wrong = |why: String| FilesError::Value {
            file: file.clone(),
            what: format!("{why}; accepted is the node's key on P-256 (SM2 in the SM edition), as PKCS#8 or SEC1"),
        };
        if let Some(reference) = self.key_reference(config) {
            if reference.curve != Curve::P256 || config.chain.cryptography != Cryptography::Standard {
                return Err(wrong(format!("a {} key in an HSM", reference.curve.name())));
            }
            return Ok(MonitoredKey::start(&file, reference).map_err(|error| wrong(error.to_string()))?);
        }
        let key = read_key(
            &file,
            "a node's key cannot be generated again; restore it from the agency's backup",
            Key::read,
            wrong,
        )?;
        Ok(suite.node_key(&key.to_pem()).map_err(|e| wrong(e.to_string()))?)
    }

    /// Reads the peer network's reloadable settings: key, certificates, blacklist, whitelist and peer addresses. `key`
    /// is the result of [`Self::key`]. Fails if a file is unreadable or invalid.
    pub fn network_settings(&self, config: &NodeConfig, key: &Arc<dyn SigningKey>) -> Result<Settings, FilesError> {
        let key_file = self.security(config, &config.security.key);
        Ok(Settings {
            certificate: self.own_certificate(config)?,
            key: match self.key_reference(config) {
                Some(_) => TlsKey::Remote {
                    file: name(&key_file),
                    key: Arc::clone(key),
                },
                None => key_text(&key_file)?.into(),
            },
            node_id: self.node_id(config)?,
            roots: vec![self.chain_certificates(config)?],
            lists: Lists {
                blacklist: config.blacklist.clone(),
                whitelist: config.whitelist.clone(),
                agency_keys: config.agency_keys.clone(),
            },
            peers: self.peers(config)?,
        })
    }

    /// Reads the expected nodeID from `node.nodeid`, or from its equivalent for SM cryptography. Returns `None` if the
    /// file does not exist.
    fn node_id(&self, config: &NodeConfig) -> Result<Option<NodeId>, FilesError> {
        let file = self.security(config, IdentityFiles::of(config.chain.cryptography).node_id);
        if !file.exists() {
            return Ok(None);
        }
        let text = read(&file, "make it readable or remove it")?;
        let parsed = text.trim().parse::<NodeId>();
        parsed.map(Some).map_err(|e| FilesError::Value {
            file,
            what: e.to_string(),
        })
    }

    /// Reads `access.json`, or returns `None` if it does not exist.
    pub(crate) fn access_policy(&self, config: &NodeConfig) -> Result<Option<AccessPolicy>, FilesError> {
        let file = self.security(config, POLICY_FILE);
        if !file.exists() {
            return Ok(None);
        }
        let text = read(&file, "make it readable or remove it")?;
        let policy = serde_json::from_str(&text).map_err(|error| FilesError::Value {
            file,
            what: error.to_string(),
        })?;
        Ok(Some(policy))
    }

    /// Returns the peer addresses from `config.ini` and the optional `nodes.json`, without duplicates.
    fn peers(&self, config: &NodeConfig) -> Result<Vec<DialTarget>, FilesError> {
        let mut addresses = config.p2p.nodes.clone();
        let file = self.nodes_json(config);
        if file.exists() {
            let text = read(&file, "make it readable or remove it")?;
            addresses.extend(parse_nodes_json(&name(&file), &text)?);
        }
        addresses.sort();
        addresses.dedup();
        Ok(addresses.into_iter().map(DialTarget::from).collect())
    }

    /// Returns the folder that holds the data of all groups.
    pub fn data_folder(&self, config: &NodeConfig) -> PathBuf {
        self.base.join(&config.groups.data_path)
    }

    /// Returns the folder with one group's ledger and vote log.
    pub fn group_data(&self, config: &NodeConfig, group: GroupId) -> PathBuf {
        self.data_folder(config).join(format!("group{group}"))
    }

    /// Returns the folder with the groups' configuration files, such as `group.N.genesis`.
    pub fn group_folder(&self, config: &NodeConfig) -> PathBuf {
        self.base.join(&config.groups.config_path)
    }

    /// Returns the ids of the groups that have a `group.N.genesis`. Fails if the folder cannot be read.
    pub fn group_ids(&self, config: &NodeConfig) -> Result<BTreeSet<GroupId>, FilesError> {
        let folder = self.group_folder(config);
        let failed = |source| FilesError::Read {
            file: folder.clone(),
            source,
            advice: "[group] group_config_path names the folder of group.N.genesis files",
        };
        let mut groups = BTreeSet::new();
        for entry in std::fs::read_dir(&folder).map_err(failed)? {
            groups.extend(group_of(&entry.map_err(failed)?.file_name().to_string_lossy()));
        }
        Ok(groups)
    }

    /// Returns the paths of a group's `group.N.genesis` and `group.N.ini`, in that order.
    pub fn group_paths(&self, config: &NodeConfig, group: GroupId) -> (PathBuf, PathBuf) {
        let folder = self.group_folder(config);
        let file = |kind: &str| folder.join(format!("group.{group}.{kind}"));
        (file("genesis"), file("ini"))
    }

    /// Returns the path of a group's optional `group.N.checkpoint`.
    pub fn checkpoint_path(&self, config: &NodeConfig, group: GroupId) -> PathBuf {
        self.group_folder(config).join(CheckpointFile::name(group))
    }

    /// Returns the path of a group's optional `group.N.recovery`.
    pub fn recovery_path(&self, config: &NodeConfig, group: GroupId) -> PathBuf {
        self.group_folder(config).join(format!("group.{group}.recovery"))
    }

    /// Reads a group's quorum-recovery file. An unusable file has no effect and is reported by the group.
    pub fn recovery(&self, config: &NodeConfig, group: GroupId) -> RecoveryFile {
        let file = self.recovery_path(config, group);
        if !file.exists() {
            return RecoveryFile::None;
        }
        let text = read(&file, "make it readable or remove it").map_err(|error| error.to_string());
        let parsed = text.and_then(|text| parse_recovery(&name(&file), &text).map_err(|error| error.to_string()));
        match parsed {
            Ok(recovery) => RecoveryFile::Document(Arc::new(recovery)),
            Err(why) => RecoveryFile::Unusable(why),
        }
    }

    /// Reads a group's genesis, settings, checkpoint and quorum-recovery files. The result's external database
    /// (`store`) is left for the caller to set.
    pub(crate) fn group_spec(
        &self,
        config: &NodeConfig,
        group: GroupId,
        own: NodeId,
        suite: &dyn Suite,
    ) -> Result<GroupSpec, FilesError> {
        let read = self.group(config, group)?;
        let checkpoint = read_checkpoint(
            &self.checkpoint_path(config, group),
            genesis_hash(&read.genesis, suite.hash_fn()),
        )?;
        Ok(GroupSpec {
            genesis: read.genesis,
            config: read.config,
            settings_digest: read.settings_digest,
            installed: self.recovery(config, group),
            checkpoint,
            folder: self.group_data(config, group),
            store: None,
            node: config.clone(),
            own,
        })
    }

    /// Reads a group's genesis and settings. A missing `group.N.ini` gives the default settings.
    ///
    /// # Errors
    ///
    /// Fails if a file is unreadable or invalid, or if the genesis has another group id than its file name.
    pub fn group(&self, config: &NodeConfig, group: GroupId) -> Result<GroupFiles, FilesError> {
        let (genesis_file, settings_file) = self.group_paths(config, group);
        let text = read(&genesis_file, "make it readable")?;
        let genesis = parse_genesis(&name(&genesis_file), &text)?;
        if genesis.group_id != group {
            return Err(FilesError::Value {
                file: genesis_file,
                what: format!("[group] id is {}, the file's name says {group}", genesis.group_id),
            });
        }
        let settings = if settings_file.exists() {
            Some(read(&settings_file, "make it readable")?)
        } else {
            None
        };
        let config = match &settings {
            Some(text) => parse_group_config(&name(&settings_file), text)?,
            None => GroupConfig::default(),
        };
        Ok(GroupFiles {
            genesis,
            config,
            settings_digest: settings.map(|text| keccak256(without_allowlist(&text))),
        })
    }
}

/// The parsed `group.N.genesis` and `group.N.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupFiles {
    /// The group's initial configuration, from `group.N.genesis`.
    pub genesis: Genesis,
    /// This node's settings for the group, from `group.N.ini`.
    pub config: GroupConfig,
    /// The Keccak-256 of `group.N.ini` without its reloadable allowlist, or `None` if there is no such file. A change
    /// shows that a restart is needed.
    pub settings_digest: Option<B256>,
}

fn pem_text(path: PathBuf) -> Result<PemText, FilesError> {
    match certificates_pem(&read_bytes(&path, ISSUED)?) {
        Ok(text) => Ok(PemText::new(name(&path), text)),
        Err(error) => Err(FilesError::Value {
            file: path,
            what: format!("{error}; accepted: one or several blocks `-----BEGIN CERTIFICATE-----`, or DER"),
        }),
    }
}

fn key_text(path: &Path) -> Result<PemText, FilesError> {
    let wrong = |what| FilesError::Value {
        file: path.to_owned(),
        what,
    };
    if std::fs::read(path).is_ok_and(|file| KeyReference::read(&Zeroizing::new(file)).is_some()) {
        let text =
            "a key in an HSM serves only the connections to peers; give the ports for clients a key of their own";
        return Err(wrong(text.to_owned()));
    }
    Ok(PemText::new(
        name(path),
        read_key(path, ISSUED, key_pem, wrong)?.as_str(),
    ))
}

/// Reads a key file and parses it with `open`, passing the contents of `<file>.passphrase` if that exists. `advice` and
/// `wrong` supply the errors for an unreadable and an invalid file.
fn read_key<T>(
    file: &Path,
    advice: &'static str,
    open: impl Fn(&[u8], Option<&[u8]>) -> Result<T, FileError>,
    wrong: impl Fn(String) -> FilesError,
) -> Result<T, FilesError> {
    let beside = file.with_added_extension(PASSPHRASE);
    let passphrase = beside.exists().then(|| read_bytes(&beside, "make it readable"));
    open(&read_bytes(file, advice)?, passphrase.transpose()?.as_deref()).map_err(|error| match error {
        FileError::PassphraseMissing => wrong(format!("{error}; put it into {}", beside.display())),
        error => wrong(error.to_string()),
    })
}

fn read_bytes(file: &Path, advice: &'static str) -> Result<Vec<u8>, FilesError> {
    std::fs::read(file).map_err(|source| FilesError::Read {
        file: file.to_path_buf(),
        source,
        advice,
    })
}

/// Returns the address to bind for `ip`. On Linux, `::` accepts IPv4 too, but a kernel without IPv6 rejects it, so
/// `0.0.0.0` is used there.
fn usable(ip: IpAddr, has_ipv6: impl Fn() -> bool) -> IpAddr {
    if ip == Ipv6Addr::UNSPECIFIED && !has_ipv6() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        ip
    }
}

fn group_of(file_name: &str) -> Option<GroupId> {
    let number = file_name.strip_prefix("group.")?.strip_suffix(".genesis")?;
    GroupId::try_from(number.parse::<u32>().ok()?).ok()
}

fn read(file: &Path, advice: &'static str) -> Result<String, FilesError> {
    std::fs::read_to_string(file).map_err(|source| FilesError::Read {
        file: file.to_path_buf(),
        source,
        advice,
    })
}

/// Reads a checkpoint file. Returns `None` if there is none for this genesis hash.
pub(crate) fn read_checkpoint(file: &Path, genesis: B256) -> Result<Option<CheckpointFile>, FilesError> {
    if !file.exists() {
        return Ok(None);
    }
    let found = CheckpointFile::parse(&read(file, "make it readable")?).map_err(|error| FilesError::Value {
        file: file.to_owned(),
        what: format!("{error}; replace the file (docs/guides/history.md)"),
    })?;
    Ok(Some(found).filter(|found| found.genesis == genesis))
}

fn name(file: &Path) -> String {
    file.display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_id_is_parsed_from_the_genesis_file_name() {
        assert_eq!(group_of("group.7.genesis").map(GroupId::get), Some(7));
        for other in [
            "group.7.ini",
            "group.0.genesis",
            "group.x.genesis",
            "config.ini",
            "group.99999.genesis",
        ] {
            assert_eq!(group_of(other), None, "{other}");
        }
    }

    #[test]
    fn every_address_means_ipv4_on_a_kernel_without_ipv6() {
        let of = |ip: &str, has_ipv6| usable(ip.parse().unwrap(), || has_ipv6).to_string();
        assert_eq!(
            [of("::", true), of("::", false), of("::1", false)],
            ["::", "0.0.0.0", "::1"]
        );
    }

    #[test]
    fn a_missing_file_is_named_with_what_to_do() {
        let folder = tempfile::tempdir().unwrap();
        let error = NodeFiles::new(&folder.path().join("config.ini"))
            .config()
            .unwrap_err()
            .to_string();
        assert!(error.contains("config.ini: cannot be read"), "{error}");
        assert!(error.contains("-c"), "{error}");
    }
}
