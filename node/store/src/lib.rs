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
//! - `postgres`, `mongo`: the two implementations. `mongo` is compiled only with the Cargo feature `mongodb`.
//! - `files`: the connection URI and the TLS files.
//! - `rules`: the limits and error messages that both implementations share.
//! - `runtime`: blocking calls on the asynchronous drivers.
//!
//! # Invariants
//!
//! - A database belongs to the node that created its tables, and calls from any other node are refused.
//! - No message contains a password.

mod files;
#[cfg(feature = "mongodb")]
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

/// Returns whether this build contains the driver of `engine`. Only MongoDB's is optional.
pub fn supports(engine: StorageEngine) -> bool {
    cfg!(feature = "mongodb") || engine != StorageEngine::MongoDb
}

/// Returns a handle to the external database of a node's group, configured by the files in `folder`. It connects, and
/// starts threads, only on first use.
///
/// # Errors
///
/// Returns [`StoreError::Refused`] if the file `uri` is missing or malformed, or if it names MongoDB in a build without
/// the feature `mongodb`.
pub fn connect(folder: &Path, node: NodeId, group: GroupId) -> Result<Arc<dyn Store>, StoreError> {
    let files = Files::open(folder)?;
    match files.scheme() {
        Scheme::Postgres => Ok(Arc::new(postgres::Postgres::new(files, node, group))),
        #[cfg(feature = "mongodb")]
        Scheme::Mongo => Ok(Arc::new(mongo::Mongo::new(files, node, group))),
        #[cfg(not(feature = "mongodb"))]
        Scheme::Mongo => Err(files.refuse(format_args!(
            "names a MongoDB database, but althing-node {}",
            althing_types::store::BUILT_WITHOUT_MONGODB
        ))),
    }
}

/// Returns the kind of database that [`connect`] would use for `folder`. Fails if the file `uri` is missing or
/// malformed.
pub fn engine_of(folder: &Path) -> Result<StorageEngine, StoreError> {
    Ok(match Files::open(folder)?.scheme() {
        Scheme::Postgres => StorageEngine::PostgreSql,
        Scheme::Mongo => StorageEngine::MongoDb,
    })
}
