//! Sends JSON-RPC requests to a node. Each request opens its own TLS connection, and authenticates with the admin
//! certificate of the node's agency.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use alloy_primitives::{B256, keccak256};
use althing_client::http::{self, Connection};
use althing_client::jsonrpc;
use althing_client::tls::{self, ClientCertificate, TlsStream};
use althing_governance::logs::Removals;
use althing_planner::governance::{ChainView, ResponseError, rpc};
use althing_planner::name::AgencyName;
use althing_planner::pki::PrivateKey;
use althing_planner::plan::Identity;
use althing_planner::transaction::SignedTransaction;
use althing_types::GroupId;
use althing_types::status::NodeStatus;
use rustls::client::Resumption;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::limits::{self, GroupCounts, parse};
use crate::apply::{WriteError, Writer};
use crate::names;
use crate::secrets::PublicFiles;

/// The timeout of one request to a node, including the connection setup.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum combined PEM size of an agency's admin certificate chain and trusted roots.
const CERTIFICATES_BYTES_MAX: usize = 128 << 10;

/// The reason why a request to a node or bridge agent could not be sent or has failed.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The agency has no usable admin certificate yet.
    #[error("agency {agency} has no usable admin certificate: {why}")]
    NoCertificate { agency: AgencyName, why: String },
    /// The Secret with the private key could not be read from the API server.
    #[error(transparent)]
    Key(#[from] WriteError),
    /// The TCP connection or the TLS handshake failed.
    #[error("{0}")]
    Transport(#[from] std::io::Error),
    /// The HTTP exchange failed, for example because the connection broke.
    #[error("{0}")]
    Http(#[source] http::Error),
    /// The certificates or the key cannot be used for TLS.
    #[error(transparent)]
    Credentials(#[from] CredentialsError),
    #[error("no answer within {} s", TIMEOUT.as_secs())]
    TimedOut,
    #[error("the answer would take more than {} KiB of memory", limit >> 10)]
    TooLarge { limit: usize },
    /// The node returned an error or a malformed response, or the request could not be prepared.
    #[error("the node answered: {0}")]
    Answer(String),
    /// The node returned an error or an unexpected result for a governance query or a transaction.
    #[error(transparent)]
    Chain(#[from] ResponseError),
}

impl From<http::Error> for RequestError {
    fn from(error: http::Error) -> Self {
        match error {
            http::Error::TooLarge { limit } => Self::TooLarge { limit },
            other => Self::Http(other),
        }
    }
}

/// The reason why no TLS configuration can be built from an agency's certificates and key.
#[derive(Debug, thiserror::Error)]
pub enum CredentialsError {
    #[error("its chain and the trusted certificates exceed {} KiB", CERTIFICATES_BYTES_MAX >> 10)]
    TooLarge,
    #[error("its key is not valid PEM")]
    Key,
    #[error("invalid root certificate for clients: {0}")]
    Root(rustls::Error),
    #[error(transparent)]
    Pem(#[from] pem::Error),
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// Caches the TLS client configuration for requests to nodes, by namespace and agency.
#[derive(Debug, Default)]
pub struct TlsConfigCache {
    cached: Mutex<HashMap<(String, AgencyName), CachedTlsConfig>>,
    /// A lock for each namespace whose credentials are being built.
    locks: Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>,
}

#[derive(Clone, Debug)]
struct CachedTlsConfig {
    /// The digests of the certificate chain and the trusted roots from which the configuration was built. They detect
    /// changes without keeping the texts, which may be large.
    input_digests: [B256; 2],
    tls: Arc<ClientConfig>,
}

/// The address of a node's RPC listener, with the size limit for its responses.
#[derive(Clone, Debug)]
pub struct RpcAddress {
    /// The DNS name that the node's certificate must contain.
    pub host: String,
    /// The IP address of the node's pod.
    pub ip: IpAddr,
    /// The node's JSON-RPC port.
    pub port: u16,
    /// The maximum memory, in bytes, that a response may take. Responses are untrusted, because a node may be
    /// compromised.
    pub response_bytes_max: usize,
}

#[derive(Deserialize)]
struct StatusResponse {
    result: Option<NodeStatus>,
    error: Option<Value>,
}

/// Fetches a node's status with `althing_status`. `groups` is used to estimate the memory that the report will take
/// during planning.
///
/// # Errors
///
/// Fails if the request fails or times out, or if the response is an error, malformed or too large.
pub async fn fetch_report(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    groups: &GroupCounts,
) -> Result<NodeStatus, RequestError> {
    let payload = jsonrpc::request("althing_status", json!([]));
    let response: StatusResponse = post(tls, address, "/", &payload).await?;
    match (response.result, response.error) {
        (Some(report), None) => limits::limit_report(report, groups, address.response_bytes_max),
        (_, Some(error)) => Err(RequestError::Answer(error.to_string())),
        (None, None) => Err(RequestError::Answer("neither result nor error".to_owned())),
    }
}

/// Fetches the governance state of a group from a node.
///
/// # Errors
///
/// Fails if the request fails or times out, or if the response is an error, malformed or too large.
pub async fn fetch_chain(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    group: GroupId,
) -> Result<ChainView, RequestError> {
    let view = rpc::parse_state(&post_group(tls, address, group, &rpc::state_request()).await?)?;
    limits::check(view.governance.memory_bytes(), address.response_bytes_max).map(|()| view)
}

/// Fetches the votes that removed nodes from `group`, from a node's blocks up to `height`.
///
/// # Errors
///
/// Fails if the request fails or times out, or if the response is an error, malformed or too large.
pub async fn fetch_removals(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    group: GroupId,
    height: u64,
) -> Result<Removals, RequestError> {
    let answer = post_group(tls, address, group, &rpc::removals_request(height)).await?;
    Ok(rpc::parse_removals(&answer)?)
}

/// Exchanges the agencies' signed bundles of certificates and addresses with a node, which gossips them. `request`
/// comes from [`althing_planner::exchange::bundle_gossip::Exchange`].
///
/// # Errors
///
/// Fails if the request fails or times out, or if the response is malformed or too large.
pub async fn exchange_bundles(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    request: &Value,
) -> Result<althing_planner::exchange::bundle_gossip::Answer, RequestError> {
    post(tls, address, "/", request).await
}

/// Submits signed transactions for `group` to a node, without waiting for their inclusion in a block.
///
/// # Errors
///
/// Fails if the request fails or times out, or if the node rejects the submission.
pub async fn send(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    group: GroupId,
    transactions: &[SignedTransaction],
) -> Result<(), RequestError> {
    let answer = post_group(tls, address, group, &rpc::send(transactions)).await?;
    Ok(rpc::parse_submission(&answer, transactions.len())?)
}

async fn post_group(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    group: GroupId,
    payload: &Value,
) -> Result<Value, RequestError> {
    post(tls, address, &format!("/group/{group}"), payload).await
}

async fn post<T: DeserializeOwned>(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    path: &str,
    payload: &Value,
) -> Result<T, RequestError> {
    tokio::time::timeout(TIMEOUT, round_trip(tls, address, path, payload))
        .await
        .map_err(|_| RequestError::TimedOut)?
}

async fn round_trip<T: DeserializeOwned>(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    path: &str,
    payload: &Value,
) -> Result<T, RequestError> {
    let tcp = TcpStream::connect(SocketAddr::new(address.ip, address.port)).await?;
    let stream = tls::connect(tcp, tls, &address.host).await?;
    let mut connection = Connection::over(stream, &address.host, ()).await?;
    let limit = address.response_bytes_max;
    parse(&connection.send(path, Some(payload), limit).await?, limit)
}

/// The TLS client certificate and key with which an agency's administrators authenticate to its nodes.
#[derive(Debug)]
pub struct AdminCredentials {
    /// The admin certificate, followed by any intermediate certificates, in PEM.
    pub chain: String,
    pub key: PrivateKey,
}

/// Performs a TLS handshake with a node over an existing stream, such as a port-forward, without a timeout. `trust`
/// holds the root certificates in PEM, and `host` is a name in the node's certificate. Without `admin`, the client is
/// anonymous.
///
/// # Errors
///
/// Fails if the credentials are unusable or the handshake fails.
pub async fn tls_over<S>(
    stream: S,
    trust: &str,
    admin: Option<&AdminCredentials>,
    host: &str,
) -> Result<TlsStream<S>, RequestError>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let config = match admin {
        None => anonymous_config(trust)?,
        Some(admin) => admin_config(&admin.chain, &admin.key.to_pem(), trust)?,
    };
    Ok(tls::connect(stream, Arc::new(config), host).await?)
}

impl TlsConfigCache {
    /// Returns the TLS configuration for requests to an agency's nodes. It is cached until the certificate in `admin`
    /// (the files of the admin certificate Secret) or the roots in `trust` change.
    ///
    /// # Errors
    ///
    /// Fails if a certificate or the admin key is missing, unreadable or unusable.
    pub async fn of(
        &self,
        writer: &Writer,
        namespace: &str,
        agency: &AgencyName,
        admin: &Arc<PublicFiles>,
        trust: &str,
    ) -> Result<Arc<ClientConfig>, RequestError> {
        let key = (namespace.to_owned(), agency.clone());
        let identity = Identity::Admin(agency.clone());
        let chain = admin.get(names::certificate_file(&identity));
        let input_digests = [chain.map_or("", String::as_str), trust].map(keccak256);
        let cached = || {
            let all = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
            all.get(&key)
                .filter(|it| it.input_digests == input_digests)
                .map(|it| Arc::clone(&it.tls))
        };
        if let Some(tls) = cached() {
            return Ok(tls);
        }
        // Build one configuration at a time. A poll has 32 requests in flight, and each would otherwise read
        // the same key from the API server.
        let _guard = self.lock_of(namespace).lock_owned().await;
        if let Some(tls) = cached() {
            return Ok(tls);
        }
        let no_certificate = |why: String| RequestError::NoCertificate {
            agency: agency.clone(),
            why,
        };
        let chain = chain.ok_or_else(|| no_certificate("it is not issued yet".to_owned()))?;
        let secret = writer.secret(namespace, &names::key_secret(&identity)).await?;
        let secret = secret.ok_or_else(|| no_certificate("its key is missing".to_owned()))?;
        let private =
            crate::secrets::private_key(&identity, &secret).map_err(|error| no_certificate(error.to_string()))?;
        let config = admin_config(chain, &private.to_pem(), trust);
        let tls = Arc::new(config.map_err(|error| no_certificate(error.to_string()))?);
        let made = CachedTlsConfig {
            input_digests,
            tls: Arc::clone(&tls),
        };
        self.cached
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(key, made);
        Ok(tls)
    }

    fn lock_of(&self, namespace: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.locks.lock().unwrap_or_else(PoisonError::into_inner);
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(namespace.to_owned()).or_default())
    }

    /// Drops a namespace's credentials, except those of the agencies that are in use.
    pub fn retain(&self, namespace: &str, is_used: impl Fn(&AgencyName) -> bool) {
        self.cached
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .retain(|(of, agency), _| of != namespace || is_used(agency));
    }
}

fn admin_config(chain: &str, key: &str, trust: &str) -> Result<ClientConfig, CredentialsError> {
    if chain.len() + trust.len() > CERTIFICATES_BYTES_MAX {
        return Err(CredentialsError::TooLarge);
    }
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| CredentialsError::Key)?;
    let chain = CertificateDer::pem_slice_iter(chain.as_bytes()).collect::<Result<_, _>>()?;
    let mut config = tls::config(roots(trust)?, Some(ClientCertificate { chain, key }))?;
    // The server chooses the size of its TLS session tickets, so they are not stored.
    config.resumption = Resumption::disabled();
    Ok(config)
}

fn anonymous_config(trust: &str) -> Result<ClientConfig, CredentialsError> {
    Ok(tls::config(roots(trust)?, None)?)
}

/// Parses root certificates from PEM. Any server with a certificate under one of them is accepted as a node.
fn roots(trust: &str) -> Result<RootCertStore, CredentialsError> {
    let mut roots = RootCertStore::empty();
    for root in CertificateDer::pem_slice_iter(trust.as_bytes()) {
        roots.add(root?).map_err(CredentialsError::Root)?;
    }
    Ok(roots)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_dropped_when_their_agency_is_unused() {
        let cache = TlsConfigCache::default();
        let keys = [("a", "used"), ("a", "gone"), ("b", "gone")]
            .map(|(of, name)| (of.to_owned(), AgencyName::new(name).unwrap()));
        let config = CachedTlsConfig {
            input_digests: [B256::ZERO; 2],
            tls: Arc::new(anonymous_config("").unwrap()),
        };
        cache
            .cached
            .lock()
            .unwrap()
            .extend(keys.clone().map(|key| (key, config.clone())));
        cache.retain("a", |agency| agency.as_str() == "used");
        assert_eq!(
            keys.map(|key| cache.cached.lock().unwrap().contains_key(&key)),
            [true, false, true]
        );
    }

    #[test]
    fn credentials_are_refused_when_their_roots_are_padded() {
        assert!(
            admin_config("", "", &"x".repeat(1 << 20))
                .unwrap_err()
                .to_string()
                .contains("exceed 128 KiB")
        );
    }

    #[tokio::test]
    async fn keys_are_read_one_at_a_time_when_they_share_a_namespace() {
        let (sender, requests) = std::sync::mpsc::channel();
        let server = tower::service_fn(move |request: hyper::Request<_>| {
            sender.send(request.uri().path().contains("/tenant/")).unwrap();
            async {
                tokio::task::yield_now().await;
                Err::<hyper::Response<kube::client::Body>, tower::BoxError>("refused".into())
            }
        });
        let writer = Writer::new(kube::Client::new(server, "tenant"), Arc::default());
        let cache = TlsConfigCache::default();
        let agency = AgencyName::new("a").unwrap();
        let file = names::certificate_file(&Identity::Admin(agency.clone()));
        let admin = Arc::new([(file.to_owned(), String::new())].into());
        let reads = ["tenant", "tenant", "trade"].map(|namespace| cache.of(&writer, namespace, &agency, &admin, ""));
        futures::future::join_all(reads).await;
        assert_eq!(requests.try_iter().collect::<Vec<_>>(), [true, false, true]);
    }
}
