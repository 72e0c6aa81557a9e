//! The PostgreSQL implementation of `Store`. The schema `store_<group>` has a key-value table for each ledger column,
//! and `group_<group>` has views for users' SQL queries.

mod connection;
mod errors;
mod settings;
mod write;

use std::time::Duration;

use althing_ledger::storage::{Batch, Column, Entry, Lane, Owner, Server, Store, StoreError};
use althing_types::{GroupId, NodeId};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};

use crate::files::Files;
use crate::rules::{self, CALL_TIME, PAGE_BYTES, PAGE_ENTRIES, READERS};
use crate::runtime::wait;
use connection::Connection;

type Parameter<'a> = (&'a (dyn ToSql + Sync), Type);

/// The `Store` of one group in PostgreSQL, with a pool of connections.
pub(crate) struct Postgres {
    files: Files,
    node: NodeId,
    group: GroupId,
    schema: String,
    idle: Mutex<Vec<Connection>>,
    readers: Semaphore,
}

impl std::fmt::Debug for Postgres {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "group {} in {:?}", self.group, self.files)
    }
}

impl Postgres {
    pub(crate) fn new(files: Files, node: NodeId, group: GroupId) -> Self {
        Self {
            files,
            node,
            group,
            schema: format!("store_{group}"),
            idle: Mutex::default(),
            readers: Semaphore::new(READERS),
        }
    }

    /// Runs `call` on a pooled connection, with the timeout `time`. If `places` is given, it limits the number of
    /// concurrent calls. Fails if the database belongs to another node.
    fn call<T>(
        &self,
        time: Duration,
        places: Option<&Semaphore>,
        call: impl AsyncFnOnce(&mut Connection) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let result = wait(&self.address(), time, async {
            let _place = match places {
                Some(places) => places.acquire().await.ok(),
                None => None,
            };
            let idle = std::iter::from_fn(|| self.idle.lock().pop()).find(Connection::is_open);
            let mut connection = match idle {
                Some(connection) => connection,
                None => Connection::open(&self.files).await?,
            };
            self.recognise(&mut connection).await?;
            let result = call(&mut connection).await;
            if matches!(result, Ok(_) | Err(StoreError::OwnerChanged)) {
                self.idle.lock().push(connection);
            }
            result
        });
        if matches!(result, Err(StoreError::Unavailable(_))) {
            // The idle connections lead to the same server, and each would run into its own timeout.
            self.idle.lock().clear();
        }
        result
    }

    /// Sets `is_created` if the tables exist, and refuses those of another node.
    async fn recognise(&self, connection: &mut Connection) -> Result<(), StoreError> {
        if connection.is_created {
            return Ok(());
        }
        // Asking for a missing table would put an error into the server's log.
        let exists = "SELECT FROM pg_tables WHERE schemaname = $1 AND tablename = 'node'";
        if connection
            .query(exists, &[(&self.schema, Type::TEXT)])
            .await?
            .is_empty()
        {
            return Ok(());
        }
        let recorded = format!("SELECT coalesce(min(id), 'unknown') FROM {}.node", self.schema);
        let recorded: String = connection.value(&recorded, &[]).await?;
        rules::check_node(&connection.address, &recorded, self.node)?;
        connection.is_created = true;
        Ok(())
    }

    /// Returns the SQL that creates the group's schemas, tables and views. It runs as one transaction, so either all
    /// exist or none.
    fn definitions(&self) -> String {
        let schema = &self.schema;
        let mut sql = format!(
            "CREATE SCHEMA {schema};
             CREATE TABLE {schema}.node AS SELECT text '{}' AS id;
             CREATE TABLE {schema}.owners (lane text PRIMARY KEY, epoch bigint NOT NULL, sequence bigint NOT NULL, holder text NOT NULL);",
            self.node
        );
        for column in Column::stored() {
            // With room in its page, a row is replaced without a new entry in the index.
            let is_updated = matches!(column, Column::Accounts | Column::Slots);
            let name = column.name();
            let filled = if is_updated { 80 } else { 100 };
            sql += &format!(
                "CREATE TABLE {schema}.{name} (key bytea PRIMARY KEY, value bytea NOT NULL) WITH (fillfactor = {filled});"
            );
        }
        let views = include_str!("views.sql").replace("store_N", schema);
        sql + &views.replace("group_N", &format!("group_{}", self.group))
    }
}

impl Store for Postgres {
    fn address(&self) -> String {
        self.files.address()
    }

    fn check(&self) -> Result<Server, StoreError> {
        self.call(CALL_TIME, None, async |connection| settings::check(connection).await)
    }

    fn create(&self) -> Result<(), StoreError> {
        self.call(CALL_TIME, None, async |connection| {
            if connection.is_created {
                return Ok(());
            }
            let created = connection.client.batch_execute(&self.definitions()).await;
            // Another process may have created the tables concurrently.
            self.recognise(connection).await?;
            match created {
                Err(error) if error.code() == Some(&SqlState::DUPLICATE_SCHEMA) && !connection.is_created => {
                    Err(StoreError::Refused(format!(
                        "the database at {} has a schema {} or group_{} that does not hold a ledger; give the node an empty database",
                        connection.address, self.schema, self.group
                    )))
                }
                Err(error) if !connection.is_created => Err(errors::explain(&connection.address, &error)),
                _ => Ok(()),
            }
        })
    }

    fn owner(&self, lane: Lane) -> Result<Option<Owner>, StoreError> {
        self.call(CALL_TIME, None, async |connection| {
            let sql = format!(
                "SELECT epoch, sequence, holder FROM {}.owners WHERE lane = $1",
                self.schema
            );
            let rows = connection.read(&sql, &[(&rules::lane_name(lane), Type::TEXT)]).await?;
            let owner = rows
                .first()
                .map(|row| Ok(rules::owner_of(row.try_get(0)?, row.try_get(1)?, row.try_get(2)?)));
            connection.explained(owner.transpose())
        })
    }

    fn write(&self, lane: Lane, from: Option<&Owner>, to: &Owner, batch: &Batch) -> Result<(), StoreError> {
        self.call(rules::write_time(batch), None, async |connection| {
            write::write(connection, &self.schema, lane, from, to, batch).await
        })
    }

    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.call(CALL_TIME, Some(&self.readers), async |connection| {
            let sql = format!("SELECT value FROM {}.{} WHERE key = $1", self.schema, column.name());
            let rows = connection.read(&sql, &[(&key, Type::BYTEA)]).await?;
            connection.explained(rows.first().map(|row| row.try_get(0)).transpose())
        })
    }

    fn scan(&self, column: Column, from: &[u8], prefix: &[u8], limit: usize) -> Result<Vec<Entry>, StoreError> {
        let first = from.max(prefix);
        let end = rules::after_prefix(prefix);
        // `octet_length` does not fetch a large value.
        let sql = format!(
            "SELECT key, value FROM (
                 SELECT key, value, sum(octet_length(value)) OVER (ORDER BY key ROWS UNBOUNDED PRECEDING) - octet_length(value) AS before
                 FROM {}.{} WHERE key >= $1 AND ($2 IS NULL OR key < $2) ORDER BY key LIMIT {}
             ) page WHERE before <= {PAGE_BYTES} ORDER BY key",
            self.schema,
            column.name(),
            limit.min(PAGE_ENTRIES)
        );
        self.call(CALL_TIME, Some(&self.readers), async |connection| {
            let rows = connection
                .read(&sql, &[(&first, Type::BYTEA), (&end, Type::BYTEA)])
                .await?;
            let entries = rows.iter().map(|row| {
                let key: &[u8] = row.try_get(0)?;
                let value: &[u8] = row.try_get(1)?;
                Ok((key.into(), value.into()))
            });
            connection.explained(entries.collect())
        })
    }
}
