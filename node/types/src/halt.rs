//! Stable identifiers for the causes that halt a group or keep it from starting. The node logs one as the field `cause`.

use std::str::FromStr;

/// The class of a fault, which decides the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaltCause {
    /// ENOSPC or EDQUOT. The data are intact, and the node retries.
    DiskFull,
    /// EROFS, EACCES or EPERM. The data are intact.
    DiskReadOnly,
    /// EMFILE or ENFILE. The node retries.
    TooManyOpenFiles,
    /// Another process holds the ledger. The node retries.
    Locked,
    /// The ledger or the vote log is damaged, or belongs to another node or group.
    Storage,
    /// The store cannot be reached, or is full. The node retries.
    StoreUnavailable,
    /// The store refuses the connection's credentials, or its settings can lose commits. The node retries.
    StoreRefused,
    /// Another process has claimed the store. This one never claims it again.
    Fenced,
    /// The node encrypts its disk, and does not have its data key yet. The data are intact, and the node retries.
    KeyUnavailable,
    /// Another version of the program wrote the ledger. The data are intact.
    Format,
    /// The next block has a protocol version that this program does not support. The data are intact.
    ProtocolVersion,
    /// The group's files are refused.
    Configuration,
    /// The ledger or the database has another chain than the checkpoint or the installed recovery.
    Checkpoint,
    /// A certified block has another result on this node.
    Divergence,
    /// A bug, such as a panic.
    Internal,
}

impl HaltCause {
    pub const ALL: [Self; 15] = [
        Self::DiskFull,
        Self::DiskReadOnly,
        Self::TooManyOpenFiles,
        Self::Locked,
        Self::Storage,
        Self::StoreUnavailable,
        Self::StoreRefused,
        Self::Fenced,
        Self::KeyUnavailable,
        Self::Format,
        Self::ProtocolVersion,
        Self::Configuration,
        Self::Checkpoint,
        Self::Divergence,
        Self::Internal,
    ];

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
            Self::Configuration => "configuration",
            Self::Checkpoint => "checkpoint",
            Self::Divergence => "divergence",
            Self::Internal => "internal",
        }
    }
}

impl FromStr for HaltCause {
    type Err = ();

    fn from_str(name: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|cause| cause.name() == name).ok_or(())
    }
}
