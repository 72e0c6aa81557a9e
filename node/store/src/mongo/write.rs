//! Writes a batch in one MongoDB transaction, which replaces the owner record, deletes the batch's keys and inserts
//! their new documents.
//!
//! The open transaction of a frozen process would block its successor for a minute or more. Each session is therefore
//! registered before its first write, and a writer with persistent conflicts kills the lane's other sessions. This only
//! aborts transactions, which is always safe.

use std::time::Duration;

use althing_ledger::storage::{Batch, Lane, Operation, Owner, StoreError};
use mongodb::ClientSession;
use mongodb::bson::{RawArrayBuf, RawDocumentBuf, rawdoc};
use tokio::time::Instant;

use super::connection::Connection;
use super::documents;
use super::errors::{DUPLICATE_KEY, Failure, WRITE_CONFLICT, allow, without_write_errors};
use crate::rules;

/// How long a conflicting writer is given to finish before its session is killed.
const CONFLICT_TIME: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// The number of recent session ids that the database keeps for block writes, and for vote writes, so that a blocked
/// writer can kill those sessions.
const SESSIONS: i32 = 64;
/// The size in bytes at which an insert command is split. MongoDB allows 16 MB and 100,000 documents per command.
const COMMAND_BYTES: usize = 8 << 20;
const COMMAND_KEYS: usize = 10_000;

pub(super) async fn write(
    connection: &Connection,
    lane: Lane,
    from: Option<&Owner>,
    to: &Owner,
    batch: &Batch,
) -> Result<(), Failure> {
    if !connection.is_created() {
        return Err(rules::not_created(&connection.address).into());
    }
    let replacement = replacement(&connection.collections.owners, lane, from, to);
    let commands = commands(connection, batch);
    let mut session = session(connection, lane).await?;
    let mut patient_until = Instant::now() + CONFLICT_TIME;
    let is_written = loop {
        match attempt(connection, &mut session, &replacement, &commands).await {
            Err(failure) if failure.is_transient() => {
                // Fails after an attempt to commit, when there is nothing to abort.
                let _ = session.abort_transaction().await;
                if failure.code() == Some(WRITE_CONFLICT) && Instant::now() > patient_until {
                    end_other_sessions(connection, lane, &session).await?;
                    patient_until = Instant::now() + CONFLICT_TIME;
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            other => break other?,
        }
    };
    connection.saw(session.operation_time());
    connection.sessions.lock().push((lane, session));
    is_written.then_some(()).ok_or_else(|| StoreError::OwnerChanged.into())
}

/// Runs the write transaction once. Returns false, having written nothing, if the fencing token is not the expected
/// one.
async fn attempt(
    connection: &Connection,
    session: &mut ClientSession,
    replacement: &RawDocumentBuf,
    commands: &[RawDocumentBuf],
) -> Result<bool, Failure> {
    session.start_transaction().await?;
    let replaced = allow(run(connection, session, replacement).await, DUPLICATE_KEY)?;
    if replaced.is_none_or(|documents| documents == 0) {
        session.abort_transaction().await?;
        return Ok(false);
    }
    for command in commands {
        run(connection, session, command).await?;
    }
    session.commit_transaction().await?;
    Ok(true)
}

/// Runs a command in the session's transaction, and returns the number of documents that it matched or inserted.
async fn run(connection: &Connection, session: &mut ClientSession, command: &RawDocumentBuf) -> Result<i32, Failure> {
    let command = connection.database.run_raw_command(command.clone());
    let answer = Box::pin(command.session(session).as_raw()).await?;
    without_write_errors(&answer)?;
    Ok(answer.get_i32("n")?)
}

fn replacement(owners: &str, lane: Lane, from: Option<&Owner>, to: &Owner) -> RawDocumentBuf {
    let record = |owner: &Owner| {
        let (epoch, sequence) = rules::numbers(owner);
        rawdoc! { "_id": rules::lane_name(lane), "epoch": epoch, "sequence": sequence, "holder": owner.holder.as_str() }
    };
    match from {
        Some(from) => rawdoc! { "update": owners, "updates": [{ "q": record(from), "u": record(to) }] },
        None => rawdoc! { "insert": owners, "documents": [record(to)] },
    }
}

/// Translates a batch into delete and insert commands. MongoDB runs these in bulk, whereas it runs upserts one at a
/// time.
fn commands(connection: &Connection, batch: &Batch) -> Vec<RawDocumentBuf> {
    let writes = rules::net_writes(batch);
    let mut commands = Vec::new();
    let collection = |write: &Operation| connection.collections.of(write.column);
    let collections = writes.chunk_by(|one, next| collection(one) == collection(next));
    for writes in collections.flat_map(|writes| writes.chunks(COMMAND_KEYS)) {
        let name = collection(writes[0]);
        let mut ids = RawArrayBuf::new();
        let mut new = Vec::new();
        for write in writes {
            let id = documents::id(write.column, &write.key);
            if let Some(value) = &write.value {
                documents::encode(&id, value, &mut new);
            }
            ids.push(id);
        }
        commands.push(rawdoc! { "delete": name, "ordered": false, "deletes": [
            { "q": { "_id": { "$in": ids.clone() } }, "limit": 0, "hint": "_id_" },
            { "q": { "of": { "$in": ids } }, "limit": 0 },
        ] });
        let mut new = new.into_iter().peekable();
        while new.peek().is_some() {
            let mut some = RawArrayBuf::new();
            while let Some(document) = new.next_if(|_| some.as_bytes().len() < COMMAND_BYTES) {
                some.push(document);
            }
            // With ordered inserts, a router would make a round trip whenever the next document belongs to another
            // shard.
            commands.push(rawdoc! { "insert": name, "documents": some, "ordered": false });
        }
    }
    commands
}

fn register_id(lane: Lane) -> String {
    format!("sessions/{}", rules::lane_name(lane))
}

async fn session(connection: &Connection, lane: Lane) -> Result<ClientSession, Failure> {
    let idle = connection.sessions.lock().extract_if(.., |(of, _)| *of == lane).next();
    if let Some((_, session)) = idle {
        return Ok(session);
    }
    let session = connection.client.start_session().await?;
    let id = RawDocumentBuf::try_from(session.id())?;
    let update = rawdoc! {
        "q": { "_id": register_id(lane) },
        "u": { "$push": { "ids": { "$each": [id], "$slice": -SESSIONS } } },
        "upsert": true,
    };
    let owners = connection.collections.owners.as_str();
    connection
        .change(rawdoc! { "update": owners, "updates": [update] })
        .await?;
    Ok(session)
}

/// Kills all sessions registered for the write stream `lane` (blocks or votes) except `own`, which aborts their
/// transactions. A MongoDB user needs no privilege to kill its own sessions.
async fn end_other_sessions(connection: &Connection, lane: Lane, own: &ClientSession) -> Result<(), Failure> {
    let Some(register) = connection.record(&register_id(lane)).await? else {
        return Ok(());
    };
    let own = RawDocumentBuf::try_from(own.id())?;
    let ids = register
        .get_array("ids")?
        .into_iter()
        .filter_map(|id| id.ok()?.as_document());
    let others: RawArrayBuf = ids.filter(|id| id.as_bytes() != own.as_bytes()).collect();
    // An empty list would mean all sessions.
    if !others.is_empty() {
        connection.admin(rawdoc! { "killSessions": others }).await?;
    }
    Ok(())
}
