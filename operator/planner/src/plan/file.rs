//! The desired and the observed contents of the files in a node's folder.

use std::fmt;

use alloy_primitives::keccak256;
use althing_types::B256;
use serde::{Deserialize, Serialize};

use crate::name::NodeName;
use crate::plan::Identity;

/// Identifies a file by its node and its path within that node's folder, the folder that contains `config.ini`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FileRef {
    pub node: NodeName,
    /// The path within the node's folder, such as `config.ini` or `conf/node.crt`. It is built from constants and
    /// numbers only, and never contains text from a manifest.
    pub path: String,
}

impl fmt::Display for FileRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.node, self.path)
    }
}

/// Returns whether a path names a `group.N.checkpoint` file or its `-origin` or `-former` companion. Unlike a node's
/// other files, these cannot be derived from manifests.
pub fn is_checkpoint_record(path: &str) -> bool {
    path.ends_with(".checkpoint") || path.ends_with(".checkpoint-origin") || path.ends_with(".checkpoint-former")
}

/// A file that a node should have: its location and desired content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct File {
    pub at: FileRef,
    pub content: FileContent,
}

/// The desired content of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum FileContent {
    /// Public text, rendered by a typed writer and parsed back (spec/safety.md 8).
    Text(String),
    /// The private key of this identity in PKCS#8 PEM. The plan never holds the key; the operator's I/O layer copies
    /// it, mode 0600.
    PrivateKey(Identity),
}

/// The content found at a file's path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ObservedFile {
    /// A text file whose content has this digest.
    Text(FileDigest),
    /// A private key file that holds the same key as this identity's.
    PrivateKey(Identity),
    /// A file that is unreadable, or is not what the operator last wrote.
    Other,
}

/// The Keccak-256 digest of a text file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FileDigest(pub B256);

impl FileDigest {
    /// Computes the Keccak-256 digest of a text.
    pub fn of(text: &str) -> Self {
        Self(keccak256(text))
    }
}

impl File {
    /// Returns whether the observed file already has the desired content. `observed` is `None` if the file does not
    /// exist.
    pub fn is_at_rest(&self, observed: Option<&ObservedFile>) -> bool {
        match (&self.content, observed) {
            (FileContent::Text(text), Some(ObservedFile::Text(digest))) => FileDigest::of(text) == *digest,
            (FileContent::PrivateKey(wanted), Some(ObservedFile::PrivateKey(found))) => wanted == found,
            _ => false,
        }
    }
}
