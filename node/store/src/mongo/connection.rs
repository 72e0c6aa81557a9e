//! The connection to MongoDB: client options, TLS, and the commands that run outside a transaction.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use althing_ledger::storage::{Column, Lane, StoreError};
use althing_types::{GroupId, NodeId};
use mongodb::bson::{RawDocument, RawDocumentBuf, Timestamp, cstr, rawdoc};
use mongodb::options::{Acknowledgment, ClientOptions, ReadPreference, Tls, TlsOptions, WriteConcern};
use mongodb::{Client, ClientSession, Database};
use parking_lot::Mutex;

use super::errors::{Failure, without_write_errors};
use crate::files::{Files, Uri};
use crate::rules::{self, CALL_TIME};

/// The names of a group's three MongoDB collections.
pub(super) struct Collections {
    pub(super) ledger: String,
    pub(super) votes: String,
    pub(super) owners: String,
}

impl Collections {
    pub(super) fn of(&self, column: Column) -> &str {
        if column == Column::Votes {
            &self.votes
        } else {
            &self.ledger
        }
    }
}

/// A MongoDB client for one group, which reads from the primary and writes to a journaled majority.
pub(super) struct Connection {
    pub(super) uri: Uri,
    pub(super) address: String,
    pub(super) client: Client,
    pub(super) database: Database,
    pub(super) collections: Collections,
    /// Idle sessions for later writes. Each is registered in the database, so that a process that takes over the
    /// database can kill it to abort its open transaction.
    pub(super) sessions: Mutex<Vec<(Lane, ClientSession)>>,
    is_created: AtomicBool,
    /// The latest cluster time in any response, which reads pass as `afterClusterTime`. Otherwise they would miss
    /// committed transactions that a shard has prepared but not yet applied.
    seen: Mutex<Option<Timestamp>>,
}

impl Connection {
    pub(super) async fn open(files: &Files, uri: Uri, group: GroupId) -> Result<Self, StoreError> {
        let complain = |error: mongodb::error::Error| files.refuse(uri.complaint(&error.kind.to_string()));
        let mut options = ClientOptions::parse(uri.text()).await.map_err(complain)?;
        let asked = options.write_concern.take().unwrap_or_default();
        if asked.w.is_some_and(|w| w != Acknowledgment::Majority) || asked.journal == Some(false) {
            let setting = "the connection's uri asks for a write concern weaker than w=majority with journal=true";
            return Err(rules::loses_commits(
                &files.address(),
                setting,
                "remove the options w and journal",
            ));
        }
        let mut concern = WriteConcern::majority();
        concern.journal = Some(true);
        options.write_concern = Some(concern);
        options.read_concern = Some(mongodb::options::ReadConcern::local());
        options.selection_criteria = Some(ReadPreference::Primary.into());
        options.app_name.get_or_insert_with(|| "althing-node".to_owned());
        // Both timeouts are shorter than that of the whole call, so that the driver's more specific error is reported.
        options.connect_timeout.get_or_insert(Duration::from_secs(4));
        options.server_selection_timeout.get_or_insert(Duration::from_secs(5));
        options.tls = tls(files, options.tls.take())?;
        let name = options.default_database.clone().unwrap_or_default();
        let client = Client::with_options(options).map_err(complain)?;
        Ok(Self {
            uri,
            address: files.address(),
            database: client.database(&name),
            client,
            collections: Collections {
                ledger: format!("group_{group}.ledger"),
                votes: format!("group_{group}.votes"),
                owners: format!("group_{group}.owners"),
            },
            sessions: Mutex::default(),
            is_created: AtomicBool::new(false),
            seen: Mutex::default(),
        })
    }

    /// Returns whether this connection has confirmed that the node's collections exist.
    pub(super) fn is_created(&self) -> bool {
        self.is_created.load(Ordering::SeqCst)
    }

    /// Finds out whether the collections exist, and refuses those of another node.
    pub(super) async fn recognise(&self, node: NodeId) -> Result<(), Failure> {
        if !self.is_created()
            && let Some(recorded) = self.record("node").await?
        {
            rules::check_node(&self.address, recorded.get_str("id")?, node)?;
            self.is_created.store(true, Ordering::SeqCst);
        }
        Ok(())
    }

    pub(super) fn saw(&self, time: Option<Timestamp>) {
        let mut seen = self.seen.lock();
        *seen = time.max(*seen);
    }

    pub(super) async fn admin(&self, command: RawDocumentBuf) -> Result<RawDocumentBuf, Failure> {
        Ok(self.client.database("admin").run_raw_command(command).as_raw().await?)
    }

    async fn run(&self, command: RawDocumentBuf) -> Result<RawDocumentBuf, Failure> {
        let answer = self.database.run_raw_command(command).as_raw().await?;
        self.saw(answer.get_timestamp("operationTime").ok());
        Ok(answer)
    }

    /// Runs a write command outside a transaction, and waits until a majority has journaled it.
    pub(super) async fn change(&self, mut command: RawDocumentBuf) -> Result<(), Failure> {
        command.append(cstr!("writeConcern"), rawdoc! { "w": "majority", "j": true });
        without_write_errors(&self.run(command).await?)
    }

    /// Queries the first `limit` documents that match `filter`, in `_id` order and up to 16 MB. Returns the raw
    /// response, from which [`found`] extracts them.
    pub(super) async fn find(
        &self,
        collection: &str,
        filter: RawDocumentBuf,
        limit: usize,
    ) -> Result<RawDocumentBuf, Failure> {
        let mut concern = rawdoc! { "level": "local" };
        if let Some(time) = *self.seen.lock() {
            concern.append(cstr!("afterClusterTime"), time);
        }
        let limit = limit as i64;
        let time = CALL_TIME.as_millis() as i64;
        self.run(rawdoc! {
            "find": collection, "filter": filter, "sort": { "_id": 1 }, "limit": limit, "batchSize": limit, "singleBatch": true,
            "readConcern": concern, "maxTimeMS": time,
        })
        .await
    }

    /// Returns the document with this `id` from the collection `owners`, if it exists.
    pub(super) async fn record(&self, id: &str) -> Result<Option<RawDocumentBuf>, Failure> {
        let answer = self.find(&self.collections.owners, rawdoc! { "_id": id }, 1).await?;
        Ok(found(&answer)?.pop().map(ToOwned::to_owned))
    }
}

/// Extracts the documents from the response to a `find` command.
pub(super) fn found(answer: &RawDocument) -> Result<Vec<&RawDocument>, Failure> {
    let batch = answer.get_document("cursor")?.get_array("firstBatch")?;
    let documents = batch
        .into_iter()
        .map(|item| item?.as_document().ok_or(Failure::Malformed));
    documents.collect()
}

fn tls(files: &Files, asked: Option<Tls>) -> Result<Option<Tls>, StoreError> {
    let mut options = match asked {
        Some(Tls::Enabled(options)) => options,
        None if files.own_roots().is_some() => TlsOptions::default(),
        _ => return Ok(None),
    };
    if options.allow_invalid_certificates == Some(true) {
        return Err(
            files.refuse("turns off the check of the server's certificate; remove that option, and add a file ca.crt")
        );
    }
    options.ca_file_path = options.ca_file_path.or_else(|| files.roots());
    options.cert_key_file_path = options.cert_key_file_path.or_else(|| files.client());
    Ok(Some(Tls::Enabled(options)))
}
