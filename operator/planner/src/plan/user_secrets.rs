//! Secrets that users create and name in their manifests, such as database credentials.
//!
//! A plan holds only the names of these Secrets. The edge checks each one, reports problems in the next observation, and delivers the
//! listed keys to the node or agent as files. The constructors of [`UserSecret`] and [`crate::backup::target`] list
//! every kind of such a Secret.

use althing_crds::v1alpha1::{KeyProvider, NodeEncryption, NodeSpec, NodeStorage, StorageEngine, StoreConnection};
use althing_types::store::{CA_FILE, CLIENT_FILE, URI_FILE};
use althing_types::{backup, encryption};
use serde::Serialize;

use super::agent::URLS_FILE;
use super::console::CLIENT_SECRET_FILE;
use super::relayer;
use crate::sdk;

const CONNECTION_FOLDER: &str = "store";
/// The folder for the files of the Consortium's Secrets. It differs from that of a Node's own Secrets, because a
/// container that restarts in place reads the next pod's target, and must not find the Consortium's credentials for it.
pub(crate) const CONSORTIUM_FOLDER: &str = "consortium-backup";

/// The objects that the label `althing.dev/secret-of` of a Secret on Kubernetes may name, to allow its use.
///
/// The author of a manifest chooses the Secret's name, but may have no right to read Secrets. Without the label, that author could
/// have any Secret mounted (ADR 0041).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum SecretLabel {
    /// Only the object that names the Secret. A database, for example, belongs to a single node (ADR 0077).
    User,
    /// The Node that uses the Secret, or its Agency, whose nodes may then all use it.
    UserOrAgency,
    /// Only the Consortium whose `spec.backup`, `spec.console` or `spec.template` names the Secret. Its backup pods, its
    /// console and the nodes that inherit the field may then use it.
    Consortium,
}

/// A user's ServiceAccount that a pod runs as. It needs the same label as a Secret.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct UserServiceAccount {
    pub name: String,
    pub label: SecretLabel,
}

impl UserServiceAccount {
    /// Returns the manifest's field that names the account, for messages.
    pub fn field(&self) -> &'static str {
        match self.label {
            SecretLabel::Consortium => "the Consortium's spec.backup.serviceAccountName",
            SecretLabel::User | SecretLabel::UserOrAgency => "spec.serviceAccountName",
        }
    }
}

/// A user's Secret that a manifest names, with the rules for checking and delivering it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct UserSecret {
    /// The manifest's field that names the Secret, for messages.
    pub field: &'static str,
    /// The Secret's name.
    pub name: String,
    /// The label that the Secret needs. It needs none if only a public certificate is taken from it.
    pub label: Option<SecretLabel>,
    /// The folder for the Secret's files, relative to the folder of the program's configuration file. The path may be
    /// empty.
    pub folder: &'static str,
    /// The keys that become files. No other key is delivered, so naming the Secret of a private key does not expose that key.
    pub files: &'static [&'static str],
    /// The key without which the Secret is useless. If this is `None`, any one of `files` is enough.
    pub required_key: Option<&'static str>,
    /// Whether a pod must not start without the files. This is rare, because a missing file also stops the kubelet from refreshing
    /// the whole volume, and the program explains a missing file better than the kubelet does.
    pub blocks_start: bool,
}

impl UserSecret {
    /// The field that names the certificate authority of a backup target.
    pub(crate) const BACKUP_CA_FIELD: &str = "spec.backup.target.caSecretName";

    /// Every folder in which a node outside a container can have the files of a Secret, with their possible names.
    pub const NODE_FOLDERS: [(&str, &[&str]); 5] = [
        (CONNECTION_FOLDER, &[URI_FILE, CLIENT_FILE, CA_FILE]),
        (encryption::PREVIOUS_KEY_FOLDER, encryption::FILES),
        (encryption::KEY_FOLDER, encryption::FILES),
        (backup::SECRET_FOLDER, backup::SECRET_FILES),
        (CONSORTIUM_FOLDER, backup::SECRET_FILES),
    ];

    /// Lists the Secrets that a Node names, except those of its backups, which it can also inherit.
    pub fn of_node(spec: &NodeSpec, is_in_container: bool) -> Vec<Self> {
        let mut secrets = vec![];
        if let Some(storage) = &spec.storage
            && let Some(connection) = &storage.connection
        {
            secrets = Self::of_connection(connection, connection_folder(storage, is_in_container));
        }
        let providers = spec.encryption.iter().flat_map(NodeEncryption::providers);
        for (provider, folder) in providers.zip(encryption::KEY_FOLDERS) {
            secrets.extend(Self::of_key_provider(&provider, folder));
        }
        secrets
    }

    /// Lists the Secret of a database connection, followed by the Secret of its certificate authority if that is named separately.
    pub fn of_connection(connection: &StoreConnection, folder: &'static str) -> Vec<Self> {
        let field = "spec.storage.connection";
        let mut secrets = vec![Self {
            field,
            name: connection.secret_name.clone(),
            label: Some(SecretLabel::User),
            folder,
            files: match connection.ca_secret_name {
                Some(_) => &[URI_FILE, CLIENT_FILE],
                None => &[URI_FILE, CLIENT_FILE, CA_FILE],
            },
            required_key: Some(URI_FILE),
            blocks_start: false,
        }];
        secrets.extend(connection.ca_secret_name.iter().map(|name| Self {
            field,
            name: name.clone(),
            label: None,
            folder,
            files: &[CA_FILE],
            required_key: Some(CA_FILE),
            // Without the authority, the node might connect to a server that it has not verified.
            blocks_start: true,
        }));
        secrets
    }

    /// Returns where the Secret is mounted and its name, as a process records them. A change of either restarts the node.
    pub(crate) fn mount(&self) -> (String, String) {
        // This authority may be added from the Secret that is already mounted for the credentials.
        let path = if self.field == Self::BACKUP_CA_FIELD {
            format!("{}/{}", self.folder, backup::CA_FILE)
        } else {
            self.folder.to_owned()
        };
        (path, self.name.clone())
    }

    /// Lists the Secrets of one provider in `spec.encryption`: its key, or its Vault token and certificate authority.
    fn of_key_provider(provider: &KeyProvider, folder: &'static str) -> Vec<Self> {
        let secret = |name: &String, files: &'static [&'static str]| Self {
            field: "spec.encryption",
            name: name.clone(),
            label: Some(SecretLabel::UserOrAgency),
            folder,
            files,
            required_key: files.first().copied(),
            blocks_start: false,
        };
        let Some(vault) = &provider.vault else {
            let key = |name| secret(name, &[encryption::KEY_FILE, encryption::PREVIOUS_FILE]);
            return provider.secret_name.iter().map(key).collect();
        };
        let token = vault.auth.token_secret_name.iter();
        let token = token.map(|name| secret(name, &[encryption::TOKEN_FILE, encryption::ADDRESS_FILE]));
        let authority = vault.ca_secret_name.iter().map(|name| Self {
            label: None,
            ..secret(name, &[encryption::CA_FILE])
        });
        token.chain(authority).collect()
    }

    /// Describes the Secret `name` as the source of the shared web console's OpenID Connect client secret.
    pub fn client_secret(name: &str) -> Self {
        Self {
            field: "spec.console.provider.clientSecretName",
            name: name.to_owned(),
            label: Some(SecretLabel::Consortium),
            folder: "",
            files: &[CLIENT_SECRET_FILE],
            required_key: Some(CLIENT_SECRET_FILE),
            // The console would otherwise take itself for a public client, which the provider explains poorly.
            blocks_start: true,
        }
    }

    /// Describes the Secret `name` as the source of an environment variable. It has no files, and is never mounted.
    pub(crate) fn variable(name: &str, label: SecretLabel) -> Self {
        Self {
            field: "spec.template.secretEnv",
            name: name.to_owned(),
            label: Some(label),
            folder: "",
            files: &[],
            required_key: None,
            blocks_start: false,
        }
    }

    /// Describes the Secret `name` as the source of an HSM's PIN, and of files for the vendor's library.
    pub fn hsm(name: &str) -> Self {
        Self {
            field: "spec.hsm.secretName",
            name: name.to_owned(),
            label: Some(SecretLabel::User),
            folder: althing_signer_types::SECRET_FOLDER,
            files: althing_signer_types::SECRET_FILES,
            required_key: Some(althing_signer_types::PIN_FILE),
            blocks_start: false,
        }
    }

    /// Describes the Secret `name` as the way in which a relayer reaches its link's peer.
    pub fn peer_endpoints(name: &str) -> Self {
        Self {
            field: "spec.local.relayers",
            name: name.to_owned(),
            label: Some(SecretLabel::User),
            folder: relayer::FOLDERS[1],
            files: &[
                relayer::URLS_FILE,
                relayer::TOKEN_FILE,
                sdk::TRUST,
                sdk::CERTIFICATE,
                sdk::KEY,
            ],
            required_key: Some(relayer::URLS_FILE),
            blocks_start: false,
        }
    }

    /// Describes the Secret `name` as the source of a bridge's foreign endpoints.
    pub fn endpoints(name: &str) -> Self {
        Self {
            field: "endpointsSecretName",
            name: name.to_owned(),
            label: Some(SecretLabel::User),
            folder: "",
            files: &[URLS_FILE],
            required_key: Some(URLS_FILE),
            blocks_start: false,
        }
    }
}

/// Returns the folder in which a node finds the files for connecting to its external database.
///
/// A node in a container uses a different folder when moving its ledgers back to RocksDB. If the container restarts
/// before the pod is replaced, it already reads the new settings. The old pod has no connection files in that folder,
/// so it cannot move the ledgers onto its temporary disk, where they would be lost.
pub fn connection_folder(storage: &NodeStorage, is_in_container: bool) -> &'static str {
    if is_in_container && matches!(storage.engine, None | Some(StorageEngine::RocksDB)) {
        "former-store"
    } else {
        CONNECTION_FOLDER
    }
}
