//! A connection to the PostgreSQL primary, including its TLS configuration and session settings.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use althing_client::tls::{self, ClientCertificate};
use althing_ledger::storage::StoreError;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use tokio::task::JoinHandle;
use tokio_postgres::config::{SslMode, TargetSessionAttrs};
use tokio_postgres::types::FromSqlOwned;
use tokio_postgres::{AsyncMessage, Client, Config, Error, Row};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::{Parameter, errors};
use crate::files::Files;
use crate::rules::CALL_TIME;

/// The SQL that configures a new session, skipping settings that the server does not know.
///
/// The timeouts end the work of a client that has disappeared. `synchronous_commit` is pinned, so that reloading the
/// server's configuration cannot weaken a checked session. Sequential and bitmap scans are disabled because without
/// statistics, as after an upload, the planner would sort a whole range for each page.
const SESSION: &str = "
    SELECT set_config(name, wanted, false) FROM pg_settings JOIN (VALUES
        ('synchronous_commit', 'on'), ('client_min_messages', 'warning'), ('default_transaction_isolation', 'read committed'),
        ('lock_timeout', '10s'), ('statement_timeout', '5min'), ('transaction_timeout', '5min'),
        ('tcp_keepalives_idle', '5'), ('tcp_keepalives_interval', '2'), ('tcp_keepalives_count', '5'), ('tcp_user_timeout', '15000'),
        ('default_toast_compression', 'lz4'), ('jit', 'off'), ('enable_seqscan', 'off'), ('enable_bitmapscan', 'off')
    ) AS session (name, wanted) USING (name)
    WHERE (enumvals IS NULL OR wanted = ANY (enumvals)) AND setting <> 'remote_apply'";

/// An open connection to the PostgreSQL primary.
pub(super) struct Connection {
    pub(super) client: Client,
    pub(super) address: String,
    /// Whether this connection has confirmed that the node's tables exist.
    pub(super) is_created: bool,
    /// Whether the server has given up waiting for a standby to confirm a commit. PostgreSQL reports such a commit as
    /// successful, with only a warning.
    is_unreplicated: Arc<AtomicBool>,
    socket: JoinHandle<()>,
}

impl Connection {
    pub(super) async fn open(files: &Files) -> Result<Self, StoreError> {
        let config = config(files)?;
        let address = files.address();
        let tls = MakeRustlsConnect::new(tls(files, config.get_ssl_mode())?);
        let (client, mut socket) = config.connect(tls).await.map_err(|it| errors::explain(&address, &it))?;
        let is_unreplicated = Arc::new(AtomicBool::new(false));
        let flag = is_unreplicated.clone();
        // A notice arrives here before the answer to its statement reaches the caller. Its text depends on the server's language.
        let socket = tokio::spawn(async move {
            while let Some(Ok(message)) = std::future::poll_fn(|context| socket.poll_message(context)).await {
                if matches!(message, AsyncMessage::Notice(notice) if notice.routine() == Some("SyncRepWaitForLSN")) {
                    flag.store(true, Ordering::SeqCst);
                }
            }
        });
        let connection = Self {
            client,
            address,
            is_created: false,
            is_unreplicated,
            socket,
        };
        connection.explained(connection.client.batch_execute(SESSION).await)?;
        Ok(connection)
    }

    pub(super) fn is_open(&self) -> bool {
        !self.client.is_closed()
    }

    pub(super) fn is_unreplicated(&self) -> bool {
        self.is_unreplicated.load(Ordering::SeqCst)
    }

    pub(super) fn explained<T>(&self, result: Result<T, Error>) -> Result<T, StoreError> {
        result.map_err(|error| errors::explain(&self.address, &error))
    }

    /// Runs a statement as its own transaction, in one round trip, and returns its rows.
    pub(super) async fn query(&self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>, StoreError> {
        self.explained(self.client.query_typed(sql, parameters).await)
    }

    /// Runs a statement that yields exactly one row, and returns the value of its first column.
    pub(super) async fn value<T: FromSqlOwned>(
        &self,
        sql: &str,
        parameters: &[Parameter<'_>],
    ) -> Result<T, StoreError> {
        let row = self.client.query_typed_one(sql, parameters).await;
        self.explained(row.and_then(|row| row.try_get(0)))
    }

    /// Runs a query on the node's tables. Returns no rows if the tables have not been created yet.
    pub(super) async fn read(&self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>, StoreError> {
        if !self.is_created {
            return Ok(Vec::new());
        }
        self.query(sql, parameters).await
    }
}

impl Drop for Connection {
    /// Closes the socket immediately. The driver would keep it open until an unresponsive server has answered.
    fn drop(&mut self) {
        self.socket.abort();
    }
}

fn config(files: &Files) -> Result<Config, StoreError> {
    let mut uri = files.uri()?;
    // The server's certificate is always verified, so `require`, `verify-ca` and `verify-full` are equivalent.
    let mode = match uri.take("sslmode").as_deref() {
        Some("disable") => SslMode::Disable,
        None | Some("allow" | "prefer") if files.own_roots().is_none() => SslMode::Prefer,
        None | Some("allow" | "prefer" | "require" | "verify-ca" | "verify-full") => SslMode::Require,
        Some(_) => return Err(files.refuse("has an unknown sslmode; write verify-full, or disable")),
    };
    let parsed = uri.text().parse::<Config>();
    let mut config = parsed.map_err(|error| files.refuse(uri.complaint(&errors::cause(&error))))?;
    if config.get_application_name().is_none() {
        config.application_name("althing-node");
    }
    // Keep the timeout short, so that one call has time to try several hosts.
    if config.get_connect_timeout().is_none() {
        config.connect_timeout(Duration::from_secs(4));
    }
    config
        .ssl_mode(mode)
        .target_session_attrs(TargetSessionAttrs::ReadWrite);
    config.keepalives_idle(CALL_TIME).tcp_user_timeout(CALL_TIME);
    Ok(config)
}

fn tls(files: &Files, mode: SslMode) -> Result<ClientConfig, StoreError> {
    let unusable =
        |path: &Path, expected: &str| StoreError::Refused(format!("{} must hold {expected}, as PEM", path.display()));
    let certificates = |path: &Path| {
        let found = althing_key_files::certificates(&std::fs::read(path).unwrap_or_default()).ok();
        let found = found.map(|all| Vec::from_iter(all.into_iter().map(CertificateDer::from)));
        found.ok_or_else(|| unusable(path, "certificates"))
    };
    let mut roots = RootCertStore::empty();
    if mode != SslMode::Disable
        && let Some(path) = files.roots()
    {
        roots.add_parsable_certificates(certificates(&path)?);
    }
    let Some(path) = files.client() else {
        return tls::config(roots, None).map_err(|error| StoreError::Refused(error.to_string()));
    };
    let key = althing_key_files::key_pem(&std::fs::read(&path).unwrap_or_default(), None).ok();
    let key = key.and_then(|pem| PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok());
    let chain = certificates(&path)?;
    key.and_then(|key| tls::config(roots, Some(ClientCertificate { chain, key })).ok())
        .ok_or_else(|| unusable(&path, "a certificate and its private key"))
}
