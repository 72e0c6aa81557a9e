//! The facts about encryption at rest that node, operator and command line share (ADR 0096).

use serde::{Deserialize, Serialize};

/// In a node's data folder: its data key, wrapped.
pub const DATA_KEY_FILE: &str = "disk.key";

/// The default of `[storage_security] key_folder`. The files below are in that folder, and are the keys of its Secret.
pub const KEY_FOLDER: &str = "encryption";
/// The wrapping key, as 64 hex digits.
pub const KEY_FILE: &str = "key";
/// The wrapping key before a rotation. It only unwraps.
pub const PREVIOUS_FILE: &str = "previous";
/// The URL of a key of Vault's transit engine, which wraps if there is no [`KEY_FILE`].
pub const VAULT_FILE: &str = "vault";
/// Vault's token.
pub const TOKEN_FILE: &str = "token";
/// The certificates (PEM) against which Vault's is verified, in place of the system's.
pub const CA_FILE: &str = "ca.crt";
pub const FILES: &[&str] = &[KEY_FILE, PREVIOUS_FILE, VAULT_FILE, TOKEN_FILE, CA_FILE];

/// `encryption` in the answer of `althing_status`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EncryptionStatus {
    /// `AES-256-GCM` or `SM4-GCM`; none while the node waits for its key.
    pub cipher: Option<String>,
    /// The key that wraps the data key on the disk, such as `vault:v2` or `secret:9f86d081`; none while the node waits.
    pub wrapped_by: Option<String>,
    /// Why the node waits, or why it would after a restart; with the remedy.
    pub problem: Option<String>,
}
