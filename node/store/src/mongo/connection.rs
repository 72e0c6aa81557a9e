//! The driver's client, and the commands that need no transaction.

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

pub(super) struct Connection {
    pub(super) uri: Uri,
    pub(super) address: String,
    pub(super) client: Client,
    pub(super) database: Database,
    pub(super) collections: Collections,
    /// Registered sessions that no write uses now.
    pub(super) sessions: Mutex<Vec<(Lane, ClientSession)>>,
    is_created: AtomicBool,
    /// The latest time of the cluster that an answer had. A read without it skips transactions that a shard has prepared and not yet
    /// applied, although their commit is decided.
    seen: Mutex<Option<Timestamp>>,
}

impl Connection {
    pub(super) async fn open(files: &Files, uri: Uri, group: GroupId) -> Result<Self, StoreError> {
        let complain = |error: mongodb::error::Error| files.refuse(uri.complaint(&error.kind.to_string()));
        let mut options = ClientOptions::parse(uri.text()).await.map_err(complain)?;
        let asked = options.write_concern.take().unwrap_or_default();
        if asked.w.is_some_and(|w| w != Acknowledgment::Majority) || asked.journal == Some(false) {
            let setting = "the connection's uri asks for less than a journaled majority";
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
        // Both end before the call does, so that the driver can give its reason.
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

    /// Whether this node's collections were seen through it.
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

    /// A durable write outside a transaction.
    pub(super) async fn change(&self, mut command: RawDocumentBuf) -> Result<(), Failure> {
        command.append(cstr!("writeConcern"), rawdoc! { "w": "majority", "j": true });
        without_write_errors(&self.run(command).await?)
    }

    /// The server's answer with the first documents by `_id`, as many as fit 16 MB; [`found`] reads it.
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

    /// A document of the collection `owners`.
    pub(super) async fn record(&self, id: &str) -> Result<Option<RawDocumentBuf>, Failure> {
        let answer = self.find(&self.collections.owners, rawdoc! { "_id": id }, 1).await?;
        Ok(found(&answer)?.pop().map(ToOwned::to_owned))
    }
}

/// The documents in the answer to a `find`.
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
