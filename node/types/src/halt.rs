//! Stable identifiers for the causes that halt a group or keep it from starting. The node logs one as the field `cause`.

use serde::{Deserialize, Serialize};

/// The kind of fault that has halted a group on a node or keeps it from starting. It determines the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HaltCause {
    /// The disk or its quota is full (ENOSPC or EDQUOT). The data are intact, and the node retries.
    DiskFull,
    /// The disk is read-only, or access is denied (EROFS, EACCES or EPERM). The data are intact.
    DiskReadOnly,
    /// No file descriptors are left (EMFILE or ENFILE). The node retries.
    TooManyOpenFiles,
    /// Another process has locked the ledger. The node retries.
    Locked,
    /// The ledger or the vote log is damaged, or belongs to another node or group.
    Storage,
    /// The external database is unreachable or full. The node retries.
    StoreUnavailable,
    /// The external database rejects the credentials, or is configured so that it could lose commits. The node retries.
    StoreRefused,
    /// Another process has taken ownership of the external database. This process never claims it again.
    Fenced,
    /// The node encrypts its disk, and does not have its data key yet. The data are intact, and the node retries.
    KeyUnavailable,
    /// The ledger has a storage format from another version of the program. The data are intact.
    Format,
    /// The next block has a protocol version that this program does not support. The data are intact.
    ProtocolVersion,
    /// The group uses an extension that this program does not have. The data are intact.
    Extension,
    /// The group's configuration files are invalid.
    Configuration,
    /// The chain in the ledger or external database contradicts the trusted checkpoint, or the installed document that
    /// restarts the group after a loss of quorum.
    Checkpoint,
    /// Executing a certified block on this node gave a different result than its header states.
    Divergence,
    /// A bug, such as a panic. A cause that only a newer version knows is read as this one.
    #[serde(other)]
    Internal,
}

impl HaltCause {
    /// Returns the stable identifier of this cause, as it appears in logs.
    pub const fn name(self) -> &'static str {
        match self {
            Self::DiskFull => "disk_full",
            Self::DiskReadOnly => "disk_read_only",
            Self::TooManyOpenFiles => "too_many_open_files",
            Self::Locked => "locked",
            Self::Storage => "storage",
            Self::StoreUnavailable => "store_unavailable",
            Self::StoreRefused => "store_refused",
            Self::Fenced => "fenced",
            Self::KeyUnavailable => "key_unavailable",
            Self::Format => "format",
            Self::ProtocolVersion => "protocol_version",
            Self::Extension => "extension",
            Self::Configuration => "configuration",
            Self::Checkpoint => "checkpoint",
            Self::Divergence => "divergence",
            Self::Internal => "internal",
        }
    }
}
