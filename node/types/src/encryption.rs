//! The file names and status of encryption at rest, shared by the node, the operator and the command lines (ADR 0096).
//!
//! A node encrypts its ledgers with a *data key*. That key is stored on disk encrypted ("wrapped") by a *wrapping key*,
//! which is in a file or in HashiCorp Vault.

use serde::{Deserialize, Serialize};

/// The name of the file, in a node's data folder, that holds the disk encryption key in wrapped (encrypted) form.
pub const DATA_KEY_FILE: &str = "disk.key";

/// The default folder for the wrapping key or the Vault credentials (`[storage_security] key_folder`).
pub const KEY_FOLDER: &str = "encryption";
/// The default folder for the same files of the previous provider (`[storage_security] previous_key_folder`).
pub const PREVIOUS_KEY_FOLDER: &str = "previous-encryption";
/// The default folders of the current and the previous provider, in that order.
pub const KEY_FOLDERS: [&str; 2] = [KEY_FOLDER, PREVIOUS_KEY_FOLDER];
/// The name of the file with the key that wraps the data key, as 64 hex digits.
pub const KEY_FILE: &str = "key";
/// The name of the file with the wrapping key from before a key rotation. That key is used only for unwrapping.
pub const PREVIOUS_FILE: &str = "previous";
/// The name of the file with the URL of the only Vault server that may receive [`TOKEN_FILE`].
pub const ADDRESS_FILE: &str = "address";
/// The name of the file with the ServiceAccount token for Vault's Kubernetes authentication.
pub const JWT_FILE: &str = "jwt";
/// The name of the file with the token for authenticating to Vault.
pub const TOKEN_FILE: &str = "token";
/// The name of an optional PEM file with CA certificates that verify the Vault server, instead of the system's.
pub const CA_FILE: &str = "ca.crt";
/// The names of the files in a key folder that Secrets supply. They are also the keys of those Secrets.
pub const FILES: &[&str] = &[KEY_FILE, PREVIOUS_FILE, ADDRESS_FILE, TOKEN_FILE, CA_FILE];

/// Returns the audience of the ServiceAccount token for the Vault server at `address`.
///
/// The prefix keeps it apart from the audiences of API servers and clouds. The address makes a token that one server
/// has received useless at another.
pub fn vault_audience(address: &str) -> String {
    format!("vault:{address}")
}

/// The state of a node's disk encryption. `althing_status` reports it as `encryption`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EncryptionStatus {
    /// The cipher in use, `AES-256-GCM` or `SM4-GCM`, or `None` while the node waits for its key.
    pub cipher: Option<String>,
    /// Identifies the key that wraps the data key on disk, such as `vault:v2` or `secret:9f86d081`. `None` while the
    /// node waits for its key.
    pub wrapped_by: Option<String>,
    /// The URL of the transit key that wraps the data key on disk, if Vault wraps it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault_key: Option<String>,
    /// Why the node cannot obtain its data key, or could not after a restart, and how to fix that. `None` if there is
    /// no problem.
    pub problem: Option<String>,
}
