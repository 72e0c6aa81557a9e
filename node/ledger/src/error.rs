//! The errors of opening, reading and writing a ledger. A failed read is always reported and never replaced by a
//! default value.

use std::path::PathBuf;

use althing_types::{B256, StorageFailure};

use crate::storage::StorageError;

/// The reason why a ledger could not be opened. The group stays halted until the cause is fixed.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The ledger's folder cannot be created or accessed.
    #[error("open the ledger in {folder}: {why}; {advice}")]
    Folder {
        /// The ledger's folder.
        folder: PathBuf,
        /// The operating system's error message.
        why: String,
        /// A suggested remedy.
        advice: &'static str,
    },
    /// The storage engine failed.
    #[error("open the ledger in {folder}: {source}")]
    Storage {
        /// The ledger's folder.
        folder: PathBuf,
        source: StorageError,
    },
    /// The folder is in a format this program does not read.
    #[error("the ledger in {folder} {why}")]
    Format {
        /// The ledger's folder.
        folder: PathBuf,
        /// A message that gives the format found, the supported formats and the remedy.
        why: String,
    },
    /// The folder belongs to another node, chain, group or genesis.
    #[error(
        "the ledger in {folder} belongs to {what} {found}, this node is configured for {what} {expected}; \
         point the group at its own data folder, or move this one away and let the node synchronise anew"
    )]
    Foreign {
        /// The ledger's folder.
        folder: PathBuf,
        /// The part of the identity that differs, such as the nodeID, chain id, group id or genesis hash.
        what: &'static str,
        /// The value stored in the folder.
        found: String,
        /// The value in this node's configuration.
        expected: String,
    },
    /// The folder is only the local copy of an external database that is no longer configured. The consensus vote log
    /// is in that database, so the group cannot run without it.
    #[error(
        "the ledger in {folder} is only a copy of an external database, and [storage] connection is not set; set it again. When moving to \
         type=rocksdb, remove the setting only after the database's state is movedOut. If the database is lost for good, move the folder \
         away: the node fetches the ledger from its peers and abstains until it is safe"
    )]
    Copy {
        /// The ledger's folder.
        folder: PathBuf,
    },
    /// The genesis cannot be used to create block 0, or the stored genesis cannot be parsed.
    #[error("the genesis of the ledger in {folder}: {why}")]
    Genesis {
        /// The ledger's folder.
        folder: PathBuf,
        why: String,
    },
    /// The stored data is incomplete or inconsistent.
    #[error(
        "the ledger in {folder} is damaged: {source}; \
         move the folder away and let the node synchronise anew from its peers, keep the old one for examination"
    )]
    Damaged {
        /// The ledger's folder.
        folder: PathBuf,
        source: LedgerError,
    },
}

/// The reason why an open ledger could not be read or written. `Storage`, `Corrupt` and `Halted` halt the group.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LedgerError {
    /// The storage engine failed.
    #[error("{action}: {source}")]
    Storage {
        /// The operation that failed.
        action: &'static str,
        source: StorageError,
    },
    /// A stored value is missing or invalid.
    #[error("the stored {what} is corrupt: {why}")]
    Corrupt {
        /// A description of the corrupt value, including its key.
        what: String,
        why: String,
    },
    /// No contract code or table row is stored under this hash. Unlike other missing data, this can also result from a
    /// bug in execution, which chooses the hash.
    #[error("the stored code {0} is missing")]
    MissingCode(B256),
    /// An earlier write failed; what is on disk is unknown until the ledger is opened again.
    #[error("the ledger takes no more blocks since a write failed: {0}; fix the cause, then restart the group")]
    Halted(String),
    /// The block to commit does not extend the head, or disagrees with its own receipts, state or certificate. Nothing
    /// was written.
    #[error("block {height} cannot be committed: {what} is {found}, {expected} is expected")]
    Mismatch {
        /// The block's height.
        height: u64,
        /// The name of the block's property that has an unexpected value.
        what: &'static str,
        found: String,
        expected: String,
    },
    /// The block the changes were prepared on is no longer the head.
    #[error("the changes are based on block {base}, the head is block {head}; prepare them again on the head")]
    Stale {
        /// The height of the block on which the changes were prepared.
        base: u64,
        /// The height of the head.
        head: u64,
    },
    /// The requested block is above the head, so it does not exist yet.
    #[error("block {found} does not exist yet, the head is block {head}")]
    Future {
        /// The requested block height, which is above the head.
        found: u64,
        /// The height of the head.
        head: u64,
    },
    /// The requested data is older than [`crate::Ledger::oldest`], so this node does not have it. This does not
    /// indicate damage.
    #[error("block {height} is pruned: this node has {part} from block {oldest} on")]
    Pruned {
        part: althing_types::Part,
        /// The requested block height, whose data has been pruned.
        height: u64,
        oldest: u64,
    },
    /// A change set writes storage slots of an account that does not exist, which indicates a bug in execution.
    #[error(
        "storage was written for account {0}, which does not exist; this is a bug in block execution, so report it with the log"
    )]
    StorageWithoutAccount(althing_types::Address),
    /// A Merkle proof was requested, but this group does not maintain a state trie.
    #[error("this group keeps no state trie: eth_getProof needs a group whose genesis says state: MPT")]
    NoTrie,
}

impl LedgerError {
    pub(crate) fn corrupt(what: impl Into<String>, why: impl ToString) -> Self {
        Self::Corrupt {
            what: what.into(),
            why: why.to_string(),
        }
    }

    pub(crate) fn missing_node(hash: &B256) -> Self {
        Self::corrupt(format!("trie node {hash}"), "it is missing")
    }
}

impl StorageFailure for LedgerError {}

impl From<LedgerError> for StorageError {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Storage { source, .. } => source,
            other => Self::Corrupt(other.to_string()),
        }
    }
}

/// Converts a storage error into a `LedgerError` that names the failed operation.
pub(crate) trait StorageResultExt<T> {
    fn during(self, action: &'static str) -> Result<T, LedgerError>;
}

impl<T> StorageResultExt<T> for Result<T, StorageError> {
    fn during(self, action: &'static str) -> Result<T, LedgerError> {
        self.map_err(|source| LedgerError::Storage { action, source })
    }
}
