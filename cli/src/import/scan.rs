//! Searches a folder recursively for FISCO nodes, and reads their configuration and certificates.
//!
//! Both `build_chain.sh` and FISCO's generator give each node a folder that contains `config.ini` and `conf`, but at
//! varying depths.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use althing_types::config::{GroupConfig, IdentityFiles, NodeConfig};
use althing_types::genesis::Cryptography;
use althing_types::ini_file::FILE_BYTES_MAX;
use althing_types::{Genesis, NodeId};
use anyhow::{Context, anyhow, bail, ensure};
use x509_parser::parse_x509_certificate;

use super::render::escaped;
use super::settings::{self, Converted};

/// The maximum folder depth of the search for nodes. It allows for nested folders by agency, tool, package, host and
/// node.
const DEPTH_MAX: usize = 8;
/// The maximum number of files and folders that the search visits before it fails.
const ENTRIES_MAX: usize = 200_000;

/// The result of searching a folder for FISCO nodes.
#[derive(Debug, Default)]
pub(super) struct Found {
    /// The node folders found, ordered by path with `node10` after `node9`.
    pub(super) nodes: Vec<NodeFolder>,
    /// The stand-alone node certificates (`cert_*.crt`), which agencies exchange when they use FISCO's generator.
    pub(super) certificates: Vec<Identity>,
    pub(super) warnings: Vec<String>,
    entries: usize,
}

/// The contents of one FISCO node's folder: its identity, its `config.ini`, and the genesis and configuration of each
/// group.
#[derive(Debug)]
pub(super) struct NodeFolder {
    pub(super) identity: Identity,
    pub(super) config: Converted<NodeConfig>,
    pub(super) groups: Vec<(Converted<Genesis>, Converted<GroupConfig>)>,
    /// The folder with the groups' ledgers, which need not exist.
    pub(super) data: PathBuf,
    /// The release of FISCO whose rules and formats the chain follows.
    pub(super) supported_version: Option<String>,
    /// Whether the node encrypts its ledgers.
    pub(super) is_encrypted: bool,
}

/// A FISCO node's nodeID and agency, as read from its certificate.
#[derive(Debug)]
pub(super) struct Identity {
    /// The path of the node's folder or of the stand-alone certificate, for use in messages.
    pub(super) origin: String,
    pub(super) node_id: NodeId,
    /// The name of the node's agency, taken from the common name of the certificate's issuer.
    pub(super) agency: String,
    /// The public key of the node's agency, or `None` if the agency's certificate does not follow the node's.
    pub(super) agency_key: Option<Vec<u8>>,
}

impl Identity {
    /// Returns whether two nodes belong to one agency. Names count only if both keys are unknown, because FISCO's
    /// generator gives all agencies the same name.
    pub(super) fn has_agency_of(&self, other: &Self) -> bool {
        self.agency_key == other.agency_key && (self.agency_key.is_some() || self.agency == other.agency)
    }
}

pub(super) fn scan(folder: &Path) -> anyhow::Result<Found> {
    let mut found = Found::default();
    found.visit(folder, 0)?;
    ensure!(
        !found.nodes.is_empty(),
        "{} has no folder of a node, with config.ini and conf; name the folder that build_chain.sh wrote (nodes), or one with the \
         packages of the generator's --build_install_package{}",
        folder.display(),
        found
            .warnings
            .first()
            .map_or_else(String::new, |warning| format!(". {}", escaped(warning)))
    );
    Ok(found)
}

impl Found {
    fn visit(&mut self, folder: &Path, depth: usize) -> anyhow::Result<()> {
        if folder.join("config.ini").is_file() {
            if folder.join("conf").is_dir() {
                self.nodes.push(read_node(folder)?);
                return Ok(());
            }
            // FISCO's generator keeps its templates in `tpl`, so that folder needs no warning.
            if !folder.ends_with("tpl") {
                let folder = folder.display();
                self.warnings.push(format!(
                    "{folder} has a config.ini and no folder conf, so it is not taken for a node"
                ));
            }
        }
        for (name, path) in list(folder)? {
            self.entries += 1;
            ensure!(
                self.entries <= ENTRIES_MAX,
                "more than {ENTRIES_MAX} files were found up to {}; name a folder with only the nodes",
                folder.display()
            );
            // Symbolic links are not followed, because they could reach a node twice or form a cycle.
            if path.is_dir() && path.is_symlink() {
                let link = path.display();
                self.warnings.push(format!(
                    "{link} is a link and is not followed; copy its folder there if it has nodes"
                ));
            } else if path.is_dir() && !name.starts_with('.') && depth < DEPTH_MAX {
                self.visit(&path, depth + 1)?;
            } else if name.trim_start_matches("gm").starts_with("cert_") && name.ends_with(".crt") {
                self.certificates.push(read_identity(&path, &path)?);
            }
        }
        Ok(())
    }
}

fn read_node(folder: &Path) -> anyhow::Result<NodeFolder> {
    let file = folder.join("config.ini");
    let text = read(&file)?;
    let entries = settings::entries(&text);
    let version = entries.get("compatibility.supported_version");
    ensure!(
        !folder.join("config.genesis").exists() && !version.is_some_and(|version| version.starts_with('3')),
        "{} is a node of FISCO BCOS 3.x; only versions 2.0 to 2.11 can be imported",
        folder.display()
    );
    let is_encrypted = ["storage_security.enable", "data_secure.enable"]
        .iter()
        .any(|key| matches!(entries.get(*key).map(String::as_str), Some("true" | "1")));
    let mut config = settings::node(&file.display().to_string(), &text)?;
    // An absolute path refers to the node's original host, so fall back to the usual folder.
    let below_or = |path: &str, usual: &str| {
        let found = Some(folder.join(path)).filter(|it| Path::new(path).is_relative() && it.is_dir());
        found.unwrap_or_else(|| folder.join(usual))
    };
    let below = |path: &str| below_or(path, "conf");
    let security = &config.value.security;
    let chain = &mut config.value.chain;
    let sm_certificate = below(&security.data_path).join(IdentityFiles::of(Cryptography::Sm).certificate);
    // Before FISCO 2.5 there is no `sm_crypto` setting, and only the certificate files show that SM cryptography is
    // used.
    let is_sm = chain.cryptography.sm_crypto() || !text.contains("sm_crypto");
    let certificate = if is_sm && sm_certificate.is_file() {
        chain.cryptography = Cryptography::Sm;
        sm_certificate
    } else {
        below(&security.data_path).join(&security.certificate)
    };
    let mut groups = vec![];
    for (name, path) in list(&below(&config.value.groups.config_path))? {
        if name.starts_with("group.") && name.ends_with(".genesis") {
            let genesis = settings::genesis(&path.display().to_string(), &read(&path)?)?;
            let path = path.with_extension("ini");
            let text = if path.exists() { read(&path)? } else { String::new() };
            groups.push((genesis, settings::group(&path.display().to_string(), &text)?));
        }
    }
    Ok(NodeFolder {
        identity: read_identity(&certificate, folder)?,
        data: below_or(&config.value.groups.data_path, "data"),
        config,
        groups,
        supported_version: version.cloned(),
        is_encrypted,
    })
}

/// Reads a node's identity from the first certificate in `file`, which has a secp256k1 or SM2 key. The certificate is
/// not verified.
fn read_identity(file: &Path, origin: &Path) -> anyhow::Result<Identity> {
    let text = read(file)?;
    let identity = || {
        let all = althing_key_files::certificates(text.as_bytes()).ok()?;
        let (_, certificate) = parse_x509_certificate(all.first()?).ok()?;
        let point = certificate.public_key().subject_public_key.data.strip_prefix(&[4])?;
        let agency = certificate
            .issuer()
            .iter_common_name()
            .next()?
            .as_str()
            .ok()?
            .to_owned();
        let mut above = all.iter().skip(1).filter_map(|der| parse_x509_certificate(der).ok());
        let issuer = above.find(|(_, it)| it.subject().as_raw() == certificate.issuer().as_raw());
        Some(Identity {
            origin: origin.display().to_string(),
            node_id: NodeId::new(point.try_into().ok()?),
            agency,
            agency_key: issuer.map(|(_, it)| it.public_key().subject_public_key.data.to_vec()),
        })
    };
    identity().with_context(|| {
        format!(
            "{} does not begin with a node's certificate in PEM; copy the file from the node again",
            file.display()
        )
    })
}

/// Lists the names and paths in a folder, sorted by name length and then by name, so that `node9` precedes `node10`.
fn list(folder: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let entries = fs::read_dir(folder).and_then(|entries| entries.collect::<Result<Vec<_>, _>>());
    let entries =
        entries.map_err(|error| anyhow!("{}: {error}; it must be a folder that you may read", folder.display()))?;
    let named = |entry: &fs::DirEntry| (entry.file_name().to_string_lossy().into_owned(), entry.path());
    let mut entries: Vec<_> = entries.iter().map(named).collect();
    entries.sort_by_cached_key(|(name, _)| (name.len(), name.clone()));
    Ok(entries)
}

fn read(file: &Path) -> anyhow::Result<String> {
    let name = file.display();
    let mut bytes = vec![];
    // Opening a pipe would wait for ever.
    ensure!(
        file.is_file(),
        "{name} is missing or no plain file; copy it from the node"
    );
    let limit = FILE_BYTES_MAX as u64 + 1;
    if let Err(error) = File::open(file).and_then(|open| open.take(limit).read_to_end(&mut bytes)) {
        bail!("{name}: {error}; import a copy that you may read");
    }
    ensure!(
        bytes.len() <= FILE_BYTES_MAX,
        "{name} has more than {FILE_BYTES_MAX} bytes, unlike any file of a node; copy it from the node again"
    );
    // Decode leniently, because comments may use a Chinese encoding other than UTF-8.
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
