//! The MongoDB implementation of `Store`, which uses three collections for each group.
//!
//! ```text
//! group_<n>.ledger   all columns but the votes; in a sharded cluster, spread by the hash of `_id`
//! group_<n>.votes    never sharded, like `owners`, so that a vote is a transaction of one shard
//! group_<n>.owners   the nodeID, and for each lane its owner record and its latest sessions
//! ```
//!
//! Commands are built as raw BSON, which avoids the driver's serialisation cost for a block's thousands of documents.

mod connection;
mod documents;
mod errors;
mod settings;
mod write;

use std::sync::Arc;
use std::time::Duration;

use althing_ledger::storage::{Batch, Column, Entry, Lane, Owner, Server, Store, StoreError};
use althing_types::{GroupId, NodeId};
use mongodb::bson::rawdoc;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::files::Files;
use crate::rules::{self, CALL_TIME, PAGE_ENTRIES, READERS};
use crate::runtime::wait;
use connection::{Collections, Connection};
use errors::{DUPLICATE_KEY, Failure, NAMESPACE_EXISTS};

/// The `Store` of one group in MongoDB.
pub(crate) struct Mongo {
    files: Files,
    node: NodeId,
    group: GroupId,
    connection: Mutex<Option<Arc<Connection>>>,
    readers: Semaphore,
}

impl std::fmt::Debug for Mongo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "group {} in {:?}", self.group, self.files)
    }
}

impl Mongo {
    pub(crate) fn new(files: Files, node: NodeId, group: GroupId) -> Self {
        Self {
            files,
            node,
            group,
            connection: Mutex::default(),
            readers: Semaphore::new(READERS),
        }
    }

    /// Runs `call` on a connection, with the timeout `time`. Fails if the database belongs to another node.
    fn call<T>(
        &self,
        time: Duration,
        call: impl AsyncFnOnce(&Connection) -> Result<T, Failure>,
    ) -> Result<T, StoreError> {
        // The driver opens sockets at any time, so check for a changed URI before each call.
        let uri = self.files.uri()?;
        let address = self.address();
        let result = wait(&address, time, async {
            let known = self.connection.lock().clone().filter(|it| it.uri == uri);
            let connection = match known {
                Some(connection) => connection,
                None => {
                    let opened = Arc::new(Connection::open(&self.files, uri, self.group).await?);
                    self.connection.lock().insert(opened).clone()
                }
            };
            let result = async {
                connection.recognise(self.node).await?;
                call(&connection).await
            };
            result.await.map_err(|failure| failure.explain(&address))
        });
        if !matches!(result, Ok(_) | Err(StoreError::OwnerChanged)) {
            // Discard the client. A new one rereads the certificates and has no socket with a pending response.
            self.connection.lock().take();
        }
        result
    }

    fn read<T: Default>(&self, call: impl AsyncFnOnce(&Connection) -> Result<T, Failure>) -> Result<T, StoreError> {
        self.call(CALL_TIME, async |connection| {
            if !connection.is_created() {
                return Ok(T::default());
            }
            let _place = self.readers.acquire().await;
            call(connection).await
        })
    }
}

impl Store for Mongo {
    fn address(&self) -> String {
        self.files.address()
    }

    fn check(&self) -> Result<Server, StoreError> {
        self.call(CALL_TIME, async |connection| settings::check(connection).await)
    }

    /// Creates the collections and indexes. Each step is idempotent, and the nodeID is recorded last. If a replica set
    /// has become a shard, this also shards the existing ledger collection.
    fn create(&self) -> Result<(), StoreError> {
        self.call(4 * CALL_TIME, async |connection| {
            let Collections { ledger, votes, owners } = &connection.collections;
            let is_sharded = settings::is_sharded(&settings::hello(connection).await?);
            if !connection.is_created() {
                for name in [owners, votes, ledger] {
                    let created = connection.change(rawdoc! { "create": name.as_str() }).await;
                    errors::allow(created, NAMESPACE_EXISTS)?;
                }
                for name in [votes, ledger] {
                    let index = rawdoc! { "key": { "of": 1 }, "name": "parts", "sparse": true };
                    connection
                        .change(rawdoc! { "createIndexes": name.as_str(), "indexes": [index] })
                        .await?;
                }
            }
            if is_sharded {
                // Shard by hash. With ranges, all new blocks would go to the shard with the highest keys.
                let index = rawdoc! { "key": { "_id": "hashed" }, "name": "_id_hashed" };
                connection
                    .change(rawdoc! { "createIndexes": ledger.as_str(), "indexes": [index] })
                    .await?;
                let name = format!("{}.{ledger}", connection.database.name());
                connection
                    .admin(rawdoc! { "shardCollection": name, "key": { "_id": "hashed" } })
                    .await?;
            }
            if !connection.is_created() {
                let node = rawdoc! { "_id": "node", "id": self.node.to_string() };
                let recorded = connection
                    .change(rawdoc! { "insert": owners.as_str(), "documents": [node] })
                    .await;
                errors::allow(recorded, DUPLICATE_KEY)?;
            }
            connection.recognise(self.node).await
        })
    }

    fn owner(&self, lane: Lane) -> Result<Option<Owner>, StoreError> {
        self.call(CALL_TIME, async |connection| {
            let Some(found) = connection.record(rules::lane_name(lane)).await? else {
                return Ok(None);
            };
            let epoch = found.get_i64("epoch")?;
            let sequence = found.get_i64("sequence")?;
            Ok(Some(rules::owner_of(epoch, sequence, found.get_str("holder")?)))
        })
    }

    fn write(&self, lane: Lane, from: Option<&Owner>, to: &Owner, batch: &Batch) -> Result<(), StoreError> {
        self.call(rules::write_time(batch), async |connection| {
            write::write(connection, lane, from, to, batch).await
        })
    }

    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let filter = rawdoc! { "_id": documents::id(column, key) };
        let mut found = self.read(async |connection| documents::entries(connection, column, filter, 1).await)?;
        Ok(found.pop().map(|(_, value)| value.into()))
    }

    fn scan(&self, column: Column, from: &[u8], prefix: &[u8], limit: usize) -> Result<Vec<Entry>, StoreError> {
        // MongoDB treats a limit of 0 as unlimited.
        if limit == 0 {
            return Ok(Vec::new());
        }
        // "g" follows all hex digits.
        let first = documents::id(column, from.max(prefix));
        let end = documents::id(column, prefix) + "g";
        let filter = rawdoc! { "_id": { "$gte": first, "$lt": end } };
        self.read(async |connection| documents::entries(connection, column, filter, limit.min(PAGE_ENTRIES)).await)
    }
}
