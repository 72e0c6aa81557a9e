//! Ledger errors. None is ever masked by a default value.

use std::path::PathBuf;

use althing_types::{B256, StateError};

use crate::storage::StorageError;

/// Why a ledger could not be opened. The group stays halted until a person has looked.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The folder cannot be made or used.
    #[error("open the ledger in {folder}: {why}; {advice}")]
    Folder {
        /// The ledger's folder.
        folder: PathBuf,
        /// The operating system's error message.
        why: String,
        /// A suggested remedy.
        advice: &'static str,
    },
    /// The engine failed.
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
        /// The format found, the formats read, and what to do.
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
        /// Which part of the identity differs: nodeID, chain id, group id or genesis hash.
        what: &'static str,
        /// The value stored in the folder.
        found: String,
        /// This node's value.
        expected: String,
    },
    /// The folder lacks the vote log, which is in a store that the group's settings no longer name.
    #[error(
        "the ledger in {folder} is only a copy of a store, and [storage] connection is not set; set it again, and with type=rocksdb \
         remove it only when the store's state is movedOut. If the store is lost for good, move the folder away: the node fetches \
         the ledger from its peers and abstains until it is safe"
    )]
    Copy {
        /// The ledger's folder.
        folder: PathBuf,
    },
    /// The genesis cannot make a block 0, or the stored one cannot be read back.
    #[error("the genesis of the ledger in {folder}: {why}")]
    Genesis {
        /// The ledger's folder.
        folder: PathBuf,
        why: String,
    },
    /// The data does not fit together.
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

/// Why an open ledger could not be read or written. The group halts on the first three kinds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LedgerError {
    /// The engine failed.
    #[error("{action}: {source}")]
    Storage {
        /// The operation that failed.
        action: &'static str,
        source: StorageError,
    },
    /// A stored value is missing or is not what it must be.
    #[error("the stored {what} is corrupt: {why}")]
    Corrupt {
        /// The thing, with its key.
        what: String,
        why: String,
    },
    /// An earlier write failed; what is on disk is unknown until the ledger is opened again.
    #[error("the ledger takes no more blocks since a write failed: {0}; mend the cause, then restart the group")]
    Halted(String),
    /// A block, or a part of it, that does not belong where it was to go. Nothing was written.
    #[error("block {height} cannot be committed: {what} is {found}, {expected} is expected")]
    Mismatch {
        /// The block's height.
        height: u64,
        /// The part that differs.
        what: &'static str,
        found: String,
        expected: String,
    },
    /// The block the changes were prepared on is no longer the head.
    #[error("the changes are based on block {base}, the head is block {head}; prepare them again on the head")]
    Stale {
        /// The height prepared on.
        base: u64,
        /// The height of the head.
        head: u64,
    },
    /// A height above the head.
    #[error("block {found} does not exist yet, the head is block {head}")]
    Future {
        /// The height asked for.
        found: u64,
        /// The height of the head.
        head: u64,
    },
    /// A height below [`crate::Ledger::oldest`]. Nothing is damaged.
    #[error("block {height} is pruned: this node has {part} from block {oldest} on")]
    Pruned {
        part: althing_types::Part,
        /// The height asked for.
        height: u64,
        oldest: u64,
    },
    /// Storage was written for an account that does not exist: the execution is wrong.
    #[error(
        "storage was written for account {0}, which does not exist; the execution that made these changes is wrong"
    )]
    StorageWithoutAccount(althing_types::Address),
    /// Proofs need a trie, and this group keeps none.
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

impl From<LedgerError> for StateError {
    fn from(error: LedgerError) -> Self {
        Self(error.to_string())
    }
}

impl From<LedgerError> for StorageError {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Storage { source, .. } => source,
            other => Self::Corrupt(other.to_string()),
        }
    }
}

/// Names what was being done when the engine failed.
pub(crate) trait StorageResultExt<T> {
    fn during(self, action: &'static str) -> Result<T, LedgerError>;
}

impl<T> StorageResultExt<T> for Result<T, StorageError> {
    fn during(self, action: &'static str) -> Result<T, LedgerError> {
        self.map_err(|source| LedgerError::Storage { action, source })
    }
}
