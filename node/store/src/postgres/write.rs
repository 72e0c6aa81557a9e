//! Writes a batch and replaces the owner record in a single SQL statement. The server runs and commits it without
//! further input from the client, so a frozen client holds no locks.

use althing_ledger::storage::{Batch, Lane, Owner, StoreError};
use tokio_postgres::types::Type;

use super::Parameter;
use super::connection::Connection;
use crate::rules;

pub(super) async fn write(
    connection: &Connection,
    schema: &str,
    lane: Lane,
    from: Option<&Owner>,
    to: &Owner,
    batch: &Batch,
) -> Result<(), StoreError> {
    if !connection.is_created {
        return Err(rules::not_created(&connection.address));
    }
    let lane = rules::lane_name(lane);
    let new = rules::numbers(to);
    let old = from.map(rules::numbers);
    let mut parameters: Vec<Parameter<'_>> = vec![
        (&lane, Type::TEXT),
        (&new.0, Type::INT8),
        (&new.1, Type::INT8),
        (&to.holder, Type::TEXT),
    ];
    // Of two writers, the second waits for the row's lock and then tests its condition on the first one's record.
    let mut sql = if let Some((from, old)) = from.zip(old.as_ref()) {
        parameters.push((&old.0, Type::INT8));
        parameters.push((&old.1, Type::INT8));
        parameters.push((&from.holder, Type::TEXT));
        format!(
            "WITH owned AS (UPDATE {schema}.owners SET epoch = $2, sequence = $3, holder = $4
                 WHERE lane = $1 AND epoch = $5 AND sequence = $6 AND holder = $7 RETURNING 1)"
        )
    } else {
        format!(
            "WITH owned AS (INSERT INTO {schema}.owners VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING RETURNING 1)"
        )
    };
    let tables = tables(batch);
    for table in &tables {
        let name = table.name;
        if !table.keys.is_empty() {
            parameters.push((&table.keys, Type::BYTEA_ARRAY));
            parameters.push((&table.values, Type::BYTEA_ARRAY));
            let keys = parameters.len() - 1;
            let values = parameters.len();
            sql += &format!(
                ", put_{name} AS (INSERT INTO {schema}.{name} SELECT unnest(${keys}), unnest(${values})
                     WHERE EXISTS (SELECT FROM owned) ON CONFLICT (key) DO UPDATE SET value = excluded.value)"
            );
        }
        if !table.deleted.is_empty() {
            parameters.push((&table.deleted, Type::BYTEA_ARRAY));
            let keys = parameters.len();
            sql += &format!(
                ", delete_{name} AS (DELETE FROM {schema}.{name} WHERE key = ANY (${keys}) AND EXISTS (SELECT FROM owned))"
            );
        }
    }
    sql += " SELECT EXISTS (SELECT FROM owned)";
    if !connection.value::<bool>(&sql, &parameters).await? {
        return Err(StoreError::OwnerChanged);
    }
    if connection.is_unreplicated() {
        return Err(rules::unreachable(
            &connection.address,
            "its wait for a standby was cancelled",
        ));
    }
    Ok(())
}

/// The writes to one table. No key occurs twice, because one SQL statement cannot change a row twice.
#[derive(Default)]
struct Table<'a> {
    name: &'static str,
    keys: Vec<&'a [u8]>,
    values: Vec<&'a [u8]>,
    deleted: Vec<&'a [u8]>,
}

fn tables(batch: &Batch) -> Vec<Table<'_>> {
    let writes = rules::net_writes(batch);
    let columns = writes.chunk_by(|one, next| one.column == next.column).map(|writes| {
        let mut table = Table::default();
        for &write in writes {
            table.name = write.column.name();
            match &write.value {
                Some(value) => {
                    table.keys.push(&write.key);
                    table.values.push(value);
                }
                None => table.deleted.push(&write.key),
            }
        }
        table
    });
    columns.collect()
}
