//! Rejects MongoDB deployments that can lose a committed write. Every write requests a journaled majority, so the
//! server's default write concern does not matter.

use althing_ledger::storage::{Server, StoreError};
use mongodb::bson::{RawDocument, RawDocumentBuf, rawdoc};

use super::connection::{Connection, found};
use super::errors::{Failure, UNAUTHORIZED, allow};
use crate::rules::loses_commits;

/// Returns the server's response to `hello`. Fails for a standalone server, which does not support transactions.
pub(super) async fn hello(connection: &Connection) -> Result<RawDocumentBuf, Failure> {
    let hello = connection.admin(rawdoc! { "hello": 1 }).await?;
    if is_sharded(&hello) || hello.get_str("setName").is_ok() {
        return Ok(hello);
    }
    Err(Failure::Explained(StoreError::Refused(format!(
        "the database at {} is a standalone MongoDB, which has no transactions; start it with --replSet and run rs.initiate(), \
         for which one member is enough",
        connection.address
    ))))
}

pub(super) fn is_sharded(hello: &RawDocument) -> bool {
    matches!(hello.get_str("msg"), Ok("isdbgrid"))
}

pub(super) async fn check(connection: &Connection) -> Result<Server, Failure> {
    let hello = hello(connection).await?;
    if is_sharded(&hello) {
        let config = connection.client.database("config");
        let answer = config.run_raw_command(rawdoc! { "find": "version" }).as_raw().await?;
        let version = found(&answer)?.pop().ok_or(Failure::Malformed)?;
        let id = version.get_object_id("clusterId")?.to_hex();
        return Ok(Server { id });
    }
    // Only a user with the role clusterMonitor may ask.
    if let Some(answer) = allow(connection.admin(rawdoc! { "replSetGetConfig": 1 }).await, UNAUTHORIZED)?
        && matches!(
            answer
                .get_document("config")?
                .get_bool("writeConcernMajorityJournalDefault"),
            Ok(false)
        )
    {
        let setting = "writeConcernMajorityJournalDefault is false";
        return Err(loses_commits(&connection.address, setting, "set it to true").into());
    }
    let hosts = hello
        .get_array("hosts")?
        .into_iter()
        .filter_map(|host| host.ok()?.as_str());
    let id = format!("{}/{}", hello.get_str("setName")?, hosts.min().unwrap_or_default());
    Ok(Server { id })
}
