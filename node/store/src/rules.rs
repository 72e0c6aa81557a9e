//! The parts of [`althing_ledger::storage::Store`]'s contract that are the same in every engine.

use std::fmt::Display;
use std::time::Duration;

use althing_ledger::storage::{Batch, Lane, Operation, Owner, StoreError};
use althing_types::NodeId;
use althing_types::store::CA_FILE;

/// The timeout of a database call that writes no batch.
pub(crate) const CALL_TIME: Duration = Duration::from_secs(15);
/// The size limit of one page of a scan, in bytes. The entry that exceeds it is the last of the page.
pub(crate) const PAGE_BYTES: usize = 16 << 20;
pub(crate) const PAGE_ENTRIES: usize = 100_000;
/// The maximum number of concurrent reads per group. Further reads wait, so that the node's clients cannot exhaust the
/// server's connections.
pub(crate) const READERS: usize = 4;

/// Returns the timeout for writing `batch`: `CALL_TIME` plus 1 ms per row and per KiB. With a fixed timeout, a slow
/// server could never store a large batch.
pub(crate) fn write_time(batch: &Batch) -> Duration {
    let values = batch.operations().iter().filter_map(|it| it.value.as_ref());
    let bytes: usize = values.map(Vec::len).sum();
    CALL_TIME + Duration::from_millis((batch.len() + bytes / 1024) as u64)
}

/// Returns the batch's last write to each key, sorted by column and key.
pub(crate) fn net_writes(batch: &Batch) -> Vec<&Operation> {
    let mut writes: Vec<_> = batch.operations().iter().rev().collect();
    writes.sort_by(|one, other| (one.column, &one.key).cmp(&(other.column, &other.key)));
    writes.dedup_by(|one, other| one.column == other.column && one.key == other.key);
    writes
}

/// Returns the smallest key that is greater than every key with this prefix, or `None` if there is none.
pub(crate) fn after_prefix(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte != u8::MAX)?;
    Some([&prefix[..last], &[prefix[last] + 1]].concat())
}

/// Returns the name under which the fencing token of a write stream (blocks or votes) is stored. The names are part of
/// the storage format.
pub(crate) const fn lane_name(lane: Lane) -> &'static str {
    match lane {
        Lane::Blocks => "blocks",
        Lane::Votes => "votes",
    }
}

/// Returns a fencing token's epoch and sequence number as the signed integers that both databases store.
pub(crate) const fn numbers(owner: &Owner) -> (i64, i64) {
    (owner.epoch.cast_signed(), owner.sequence.cast_signed())
}

pub(crate) fn owner_of(epoch: i64, sequence: i64, holder: &str) -> Owner {
    Owner {
        epoch: epoch.cast_unsigned(),
        sequence: sequence.cast_unsigned(),
        holder: holder.to_owned(),
    }
}

/// Fails if the nodeID `recorded` in the database is not `node`.
pub(crate) fn check_node(address: &str, recorded: &str, node: NodeId) -> Result<(), StoreError> {
    if recorded == node.to_string() {
        return Ok(());
    }
    let other: String = recorded.chars().take(8).collect();
    let own = node.short();
    Err(StoreError::Refused(format!(
        "the database at {address} belongs to node {other}, and this is node {own}; give each node a database of its own. \
         If that node was deleted, connect an empty database"
    )))
}

pub(crate) fn not_created(address: &str) -> StoreError {
    StoreError::Refused(format!(
        "the database at {address} has no tables; if it was emptied, restore it and restart the node"
    ))
}

pub(crate) fn wrong_password(address: &str) -> StoreError {
    StoreError::Refused(format!(
        "the database at {address} does not accept the user and password; correct them in the connection's uri"
    ))
}

pub(crate) fn tls_failed(address: &str, why: impl Display) -> StoreError {
    StoreError::Refused(format!(
        "TLS with the database at {address} failed: {why}; put the certificate of the server's authority into the connection's {CA_FILE}, \
         and use a host name that the server's certificate has. For PostgreSQL on this machine, you can instead end the uri with \
         ?sslmode=disable"
    ))
}

pub(crate) fn unreachable(address: &str, why: impl Display) -> StoreError {
    StoreError::Unavailable(format!(
        "the database at {address} is unavailable: {why}; check the server and the network"
    ))
}

pub(crate) fn full(address: &str) -> StoreError {
    StoreError::Unavailable(format!(
        "the disk of the database at {address} is full; free space there"
    ))
}

pub(crate) fn loses_commits(address: &str, setting: &str, remedy: &str) -> StoreError {
    StoreError::Refused(format!(
        "the database at {address} can lose commits, because {setting}; {remedy}"
    ))
}
