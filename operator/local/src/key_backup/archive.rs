//! The decrypted content of a state directory's key backup: a JSON object with the text of each file.

use std::collections::BTreeMap;

use althing_key_backup::contents::{USER_KEY_FILES, user_key_secrets};
use althing_key_backup::record::Record;
use althing_planner::manifest::Manifests;
use althing_planner::name::{GroupName, Namespace, NodeName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{Identity, IdentityKind, PublicKey};
use althing_types::key_backup::KeyBackupId;
use anyhow::{anyhow, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};
use zeroize::{Zeroize, Zeroizing};

use super::stored::BackupSecret;
use crate::error::LocalError;
use crate::layout::Layout;
use crate::ports::{PortAllocation, PortRequest};
use crate::{durable, keys, origin};

const KIND: &str = "StateDirectory";
/// The version of this format. Every release must read all earlier versions.
const FORMAT: u32 = 1;
/// The path of the [`BackupSecret`] in an archive.
pub(crate) const SECRET_PATH: &str = "backup/secret.json";

/// The keys and records of a state directory. The type does not implement `Debug`, because it holds private keys.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Archive {
    kind: String,
    format: u32,
    /// The namespace of the manifests.
    pub namespace: Namespace,
    /// The random id of the state directory that wrote the backup.
    pub(crate) directory: String,
    /// The state of the key backups, from which a restored directory continues.
    pub(crate) record: Record,
    /// The nodes' ports, at which partners and applications expect them.
    pub(crate) ports: Option<PortAllocation>,
    /// The text of each file, by its path in the namespace's folder.
    pub(crate) files: BTreeMap<String, String>,
    /// The keys for disks and ledger backups in the manifests' Secrets, in base64, by the names of the Secret and the entry.
    pub secrets: BTreeMap<String, BTreeMap<String, String>>,
}

impl Drop for Archive {
    fn drop(&mut self) {
        let entries = self.secrets.values_mut().flat_map(BTreeMap::values_mut);
        self.files.values_mut().chain(entries).for_each(Zeroize::zeroize);
    }
}

/// What a file of a backup is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    Key(Identity),
    /// A certificate or a signing request.
    Certificate,
    Genesis(GroupName),
    BackupSecret,
    /// A record whose change needs a backup at once.
    Record,
    /// Signed public data, which partners can change as often as they like.
    Gossip,
    /// A node's copy of a genesis, which makes it run that group.
    Membership,
    Checkpoint,
    /// A file whose change alone needs no backup.
    Incidental,
}

impl FileKind {
    /// Classifies a path in the namespace's folder. Returns `None` for one that no backup has, so a forged backup cannot
    /// write anywhere else.
    pub(crate) fn of(path: &str) -> Option<Self> {
        let parts: Vec<_> = path.split('/').collect();
        Some(match parts[..] {
            ["identities", kind, owner, file] => {
                let kind = IdentityKind::ALL.into_iter().find(|it| it.as_str() == kind)?;
                let identity = Identity::of(kind, owner)?;
                match file {
                    "key.pem" => Self::Key(identity),
                    "certificate.pem" | "request.pem" => Self::Certificate,
                    "attestations.json" => Self::Gossip,
                    _ => return None,
                }
            }
            ["genesis", file] => Self::Genesis(GroupName::new(file.strip_suffix(".json")?).ok()?),
            ["nodes", node, "conf", file] => {
                NodeName::new(node).ok()?;
                let (number, extension) = file.strip_prefix("group.")?.split_once('.')?;
                number.parse::<u16>().ok()?;
                match extension {
                    "genesis" => Self::Membership,
                    "checkpoint" => Self::Checkpoint,
                    "ini" | "recovery" | "checkpoint-origin" | "checkpoint-former" => Self::Incidental,
                    _ => return None,
                }
            }
            ["accepted.json" | "access.json"] => Self::Record,
            ["bundles.json"] => Self::Gossip,
            // The statuses have the root certificates that are still trusted during a rollover.
            ["statuses.json"] => Self::Incidental,
            _ if path == SECRET_PATH => Self::BackupSecret,
            _ => return None,
        })
    }

    /// Returns whether nothing can replace the file if it is lost.
    pub(crate) const fn is_irreplaceable(&self) -> bool {
        match self {
            Self::Key(identity) => identity.kind().needs_backup(),
            Self::Genesis(_) | Self::BackupSecret => true,
            _ => false,
        }
    }
}

impl Archive {
    /// Reads what a backup of the state directory would contain now. `all` supplies the users' Secrets.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read.
    pub fn of(layout: &Layout, all: &Manifests, namespace: &Namespace) -> Result<Self, LocalError> {
        let named = all.namespaces.get(namespace).map(user_key_secrets).unwrap_or_default();
        let secrets = named.into_iter().filter_map(|name| {
            let secret = all.secrets.get(&(namespace.clone(), name.clone()))?;
            let entry = |file: &str| Some((file.to_owned(), BASE64_STANDARD.encode(secret.get(file)?)));
            let entries: BTreeMap<_, _> = USER_KEY_FILES.into_iter().filter_map(entry).collect();
            (!entries.is_empty()).then_some((name, entries))
        });
        Ok(Self {
            kind: KIND.to_owned(),
            format: FORMAT,
            namespace: namespace.clone(),
            directory: origin::id(layout)?,
            record: super::stored::record(layout, namespace)?,
            ports: durable::read_json(&layout.placement())?,
            files: read_files(layout, namespace)?,
            secrets: secrets.collect(),
        })
    }

    /// Serialises the backup. Fails if an irreplaceable key is unreadable, because the backup would then displace a good one.
    pub fn to_bytes(&self) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        for (path, kind, text) in self.classified() {
            if let FileKind::Key(identity) = &kind
                && kind.is_irreplaceable()
                && let Err(error) = keys::public_key(identity.purpose(), text.as_bytes())
            {
                anyhow::bail!(
                    "the key of {identity} in {path} cannot be read ({error}), so the backup would be incomplete; move that file \
                     away, and run althing machine restore"
                );
            }
        }
        Ok(Zeroizing::new(serde_json::to_vec(self)?))
    }

    /// Parses a decrypted backup. Fails if it is malformed, of a cluster or of a later format, or names a foreign file.
    pub fn parse(bytes: &[u8]) -> anyhow::Result<Self> {
        #[derive(Deserialize)]
        struct Header {
            kind: String,
            format: u32,
        }
        // The parser's message is discarded, because it could quote a private key.
        let malformed = |_| anyhow!("its content is not a key backup");
        let Header { kind, format } = serde_json::from_slice(bytes).map_err(malformed)?;
        ensure!(
            kind == KIND,
            "it was written on Kubernetes, and can be restored only there, with kubectl althing namespace restore"
        );
        ensure!(
            format == FORMAT,
            "it has format {format}, and this program reads format {FORMAT}; use a newer version of althing"
        );
        let archive: Self = serde_json::from_slice(bytes).map_err(malformed)?;
        if let Some(path) = archive.files.keys().find(|it| FileKind::of(it).is_none()) {
            anyhow::bail!("it contains {path:.100?}, which no key backup has, so it is forged");
        }
        Ok(archive)
    }

    /// Returns the path, kind and text of each file.
    pub(crate) fn classified(&self) -> impl Iterator<Item = (&str, FileKind, &str)> {
        let files = self.files.iter();
        files.filter_map(|(path, text)| Some((path.as_str(), FileKind::of(path)?, text.as_str())))
    }

    /// Returns the number of files in the backup.
    pub fn file_count(&self) -> usize {
        self.files.len()
    }

    /// Returns the origin, which follows from a secret in the backup. It is `None` without the Consortium's `spec.backup`.
    pub fn origin(&self) -> Option<String> {
        let secret: BackupSecret = serde_json::from_str(self.files.get(SECRET_PATH)?).ok()?;
        Some(secret.origin())
    }

    /// Returns the origin and the number that the backup records.
    pub fn id(&self) -> Option<KeyBackupId> {
        Some(KeyBackupId {
            origin: self.origin()?,
            number: self.record.last.as_ref()?.number,
        })
    }

    /// Returns the number of the last backup in the target when this one was written, which may be itself, and its time.
    pub fn number_and_time(&self) -> Option<(u32, jiff::Timestamp)> {
        self.record.last.as_ref().map(|it| (it.number, it.time))
    }

    /// Returns the name and public key of each node whose key is in the backup, with the port for peers that was assigned to it.
    pub fn nodes(&self) -> Vec<(NodeName, PublicKey, Option<u16>)> {
        let nodes = self.private_keys().filter_map(|(identity, key)| {
            let Identity::Node(name) = identity else { return None };
            let port = self
                .ports
                .as_ref()
                .and_then(|it| it.ports_of(&self.namespace, &name, PortRequest::default()));
            let port = port.map(|it| it.p2p);
            Some((name, key.public(), port))
        });
        nodes.collect()
    }

    /// Describes the governance accounts whose private keys are in the backup. A forger cannot make these match the accounts
    /// that partners know. A reference to a key in an HSM is public, so it proves nothing.
    pub fn proven_accounts(&self) -> Vec<String> {
        let accounts = self.private_keys().filter_map(|(identity, key)| {
            let (agency, _) = identity.as_governance().filter(|_| key.reference().is_none())?;
            Some(format!("{agency} has {}", key.public().account()?))
        });
        accounts.collect()
    }

    fn private_keys(&self) -> impl Iterator<Item = (Identity, PrivateKey)> {
        self.classified().filter_map(|(_, kind, text)| {
            let FileKind::Key(identity) = kind else { return None };
            let key = PrivateKey::read(identity.purpose(), text.as_bytes(), None).ok()?;
            Some((identity, key))
        })
    }
}

/// Reads the files of a namespace that belong in a backup. Bytes that are not UTF-8 occur only in a damaged file, and are
/// replaced.
pub(crate) fn read_files(layout: &Layout, namespace: &Namespace) -> Result<BTreeMap<String, String>, LocalError> {
    let root = layout.namespace(namespace);
    let below = |folder: &str| -> Result<Vec<String>, LocalError> {
        if !root.join(folder).is_dir() {
            return Ok(vec![]);
        }
        let names = durable::entries(&root.join(folder))?.into_iter();
        Ok(names.map(|name| format!("{folder}/{name}")).collect())
    };
    let mut folders = vec!["genesis".to_owned(), "backup".to_owned()];
    for kind in below("identities")? {
        folders.extend(below(&kind)?);
    }
    folders.extend(below("nodes")?.into_iter().map(|node| node + "/conf"));
    let mut paths = durable::entries(&root)?;
    for folder in folders {
        paths.extend(below(&folder)?);
    }
    let mut files = BTreeMap::new();
    for path in paths.into_iter().filter(|it| FileKind::of(it).is_some()) {
        if let Some(bytes) = durable::read(&root.join(&path))?.map(Zeroizing::new) {
            files.insert(path, String::from_utf8_lossy(&bytes).into_owned());
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(kind: &str, format: u32, path: &str) -> Result<(), String> {
        let archive = json!({
            "kind": kind, "format": format, "namespace": "default", "directory": "", "record": {},
            "files": {path: ""}, "secrets": {},
        });
        let parsed = Archive::parse(archive.to_string().as_bytes());
        parsed.map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn forged_backup_cannot_name_other_files() {
        assert_eq!(parse(KIND, 1, "identities/node/a/key.pem"), Ok(()));
        for path in [
            "/etc/passwd",
            "../settings.json",
            "applied.json",
            "identities/node/../key.pem",
            "identities/node//key.pem",
            "genesis/...json",
            "nodes/../conf/group.1.ini",
            "nodes/a/config.ini",
            "nodes/a/conf/group.1.ini/x",
        ] {
            assert!(parse(KIND, 1, path).unwrap_err().contains("forged"), "{path}");
        }
    }

    #[test]
    fn backup_of_a_cluster_or_a_later_version_is_explained() {
        assert!(parse("List", 1, "access.json").unwrap_err().contains("Kubernetes"));
        assert!(parse(KIND, 2, "access.json").unwrap_err().contains("newer version"));
    }
}
