//! PostgreSQL and MongoDB as external databases for a node's ledgers and vote logs (ADR 0077).
//!
//! Both implement the ledger's trait [`Store`]. Fencing and the retrying of failed writes are in the ledger crate.
//!
//! ```text
//! folder (uri, ca.crt, client.pem) ──▶ connect ──▶ Store ──▶ postgres/  one statement for each write; views for people
//!                                                        └─▶ mongo/     one transaction for each write
//! ```
//!
//! # Modules
//!
//! - `postgres`, `mongo`: the two implementations.
//! - `files`: the connection URI and the TLS files.
//! - `rules`: the limits and error messages that both implementations share.
//! - `runtime`: blocking calls on the asynchronous drivers.
//!
//! # Invariants
//!
//! - A database belongs to the node that created its tables, and calls from any other node are refused.
//! - No message contains a password.

mod files;
mod mongo;
mod postgres;
mod rules;
mod runtime;

use std::path::Path;
use std::sync::Arc;

use althing_ledger::storage::{Store, StoreError};
use althing_types::config::StorageEngine;
use althing_types::{GroupId, NodeId};

use files::{Files, Scheme};

/// Returns a handle to the external database of a node's group, configured by the files in `folder`. It connects, and
/// starts threads, only on first use.
///
/// # Errors
///
/// Returns [`StoreError::Refused`] if the file `uri` is missing or malformed.
pub fn connect(folder: &Path, node: NodeId, group: GroupId) -> Result<Arc<dyn Store>, StoreError> {
    let files = Files::open(folder)?;
    Ok(match files.scheme() {
        Scheme::Postgres => Arc::new(postgres::Postgres::new(files, node, group)),
        Scheme::Mongo => Arc::new(mongo::Mongo::new(files, node, group)),
    })
}

/// Returns the kind of database that [`connect`] would use for `folder`. Fails if the file `uri` is missing or
/// malformed.
pub fn engine_of(folder: &Path) -> Result<StorageEngine, StoreError> {
    Ok(match Files::open(folder)?.scheme() {
        Scheme::Postgres => StorageEngine::PostgreSql,
        Scheme::Mongo => StorageEngine::MongoDb,
    })
}
