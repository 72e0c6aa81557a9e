//! The interface to a *store*: the part of an external database that holds one group of one node.
//!
//! An implementation provides ordered columns and a write that is conditional on an *owner record*. It neither retries
//! writes nor interprets that record, so the fencing rules are implemented only once, in `crate::store`.

use super::column_family::Column;
use super::interface::{Batch, Entry, StorageError};

/// One of the two independent streams of writes to an external database. One carries blocks and the other consensus
/// votes. Each has its own fencing token (`Owner`), so that a vote never waits for a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    Blocks,
    Votes,
}

/// The fencing token that identifies the process allowed to write to an external database. Each write replaces it with
/// a value that differs from all earlier ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// A number that increases whenever a process takes exclusive write access to the external database. It is below
    /// 2^63.
    pub epoch: u64,
    /// A number that increases with each write since the process took over the external database. It is below 2^63.
    pub sequence: u64,
    /// An identifier of the process that may write to the external database. It distinguishes two processes that try to
    /// take it over with the same `epoch`.
    pub holder: String,
}

/// The identity of a database server that passed [`Store::check`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Server {
    /// An identifier of the server or cluster. Databases with the same identifier fail together.
    pub id: String,
}

/// A failure of an external database. The messages include a remedy and never contain credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The server timed out, has no primary, or is full.
    ///
    /// **A write may have happened, may still happen, or may be visible without being durable.** A later successful
    /// write to the same stream (blocks or votes) resolves this uncertainty.
    #[error("{0}")]
    Unavailable(String),
    /// An administrator must change the credentials, privileges or settings. The outcome of a write is unknown, as
    /// after `Unavailable`.
    #[error("{0}")]
    Refused(String),
    /// The external database's fencing token (`Owner`) is not the one that the write expected. Nothing was written.
    #[error("the owner record of the database has changed")]
    OwnerChanged,
}

impl From<StoreError> for StorageError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Refused(why) => Self::Refused(why),
            StoreError::Unavailable(_) | StoreError::OwnerChanged => Self::Unavailable(error.to_string()),
        }
    }
}

/// An external database that holds the ledger and consensus vote log of one group of one node.
///
/// Every call blocks for a bounded time and reconnects if necessary. It may be made from any thread, including those of
/// a tokio runtime. Reads, block writes and vote writes do not wait for each other, and reads see every write that has
/// returned.
pub trait Store: Send + Sync + std::fmt::Debug {
    /// Returns the server's hosts and ports, without credentials.
    fn address(&self) -> String;

    /// Verifies that the server's settings cannot lose a committed write, and returns its identity. Changes nothing.
    fn check(&self) -> Result<Server, StoreError>;

    /// Creates the tables that are missing. Before that, reads find nothing.
    fn create(&self) -> Result<(), StoreError>;

    /// Returns the fencing token of the process that may write to `lane` (blocks or votes), or `None` before the first
    /// such write.
    fn owner(&self, lane: Lane) -> Result<Option<Owner>, StoreError>;

    /// Replaces the fencing token `from` with `to` and applies `batch`, in one transaction. Returns once the
    /// transaction would survive the loss of a server. Values may be up to 64 MiB.
    ///
    /// # Errors
    ///
    /// Returns `OwnerChanged`, and writes nothing, if the current token is not `from`.
    fn write(&self, lane: Lane, from: Option<&Owner>, to: &Owner, batch: &Batch) -> Result<(), StoreError>;

    /// Returns the value of `key`, or `None` if there is no such row.
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;

    /// Returns up to `limit` entries at or after `from` whose keys start with `prefix`, in key order. A page ends early
    /// once it exceeds 16 MiB, so only an empty page means that there are no more.
    fn scan(&self, column: Column, from: &[u8], prefix: &[u8], limit: usize) -> Result<Vec<Entry>, StoreError>;
}
