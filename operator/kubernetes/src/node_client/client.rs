//! Requests to one node, each on its own TLS connection with the agency's admin certificate.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use alloy_primitives::{B256, keccak256};
use althing_governance::logs::Removals;
use althing_operator::governance::{ChainView, ResponseError, rpc};
use althing_operator::name::AgencyName;
use althing_operator::pki::PrivateKey;
use althing_operator::plan::Identity;
use althing_operator::transaction::SignedTransaction;
use althing_types::GroupId;
use althing_types::status::NodeStatus;
use http_body_util::Full;
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use rustls::client::{Resumption, WantsClientCert};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ConfigBuilder, RootCertStore};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::limits::{self, GroupCounts};
use crate::apply::{WriteError, Writer};
use crate::secrets::PublicFiles;
use crate::{json, names};

/// How long a node may take to answer.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The PEM of an agency's chain and roots together. They stay cached after their Secrets have left the budget.
const CERTIFICATES_BYTES_MAX: usize = 128 << 10;

/// A request to a node that was not sent or has failed.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The agency has no usable admin certificate yet.
    #[error("agency {agency} has no usable admin certificate: {why}")]
    NoCertificate { agency: AgencyName, why: String },
    /// The Secret with its key cannot be read.
    #[error(transparent)]
    Key(#[from] WriteError),
    /// No connection, no TLS, no HTTP.
    #[error("{0}")]
    Transport(#[from] std::io::Error),
    /// The connection broke.
    #[error("{0}")]
    Http(#[from] hyper::Error),
    #[error("no answer within {} s", TIMEOUT.as_secs())]
    TimedOut,
    #[error("the answer would take more than {} KiB of memory", limit >> 10)]
    TooLarge { limit: usize },
    /// The node refused, or answered something else.
    #[error("the node answered: {0}")]
    Answer(String),
    /// It answered something else about a chain.
    #[error(transparent)]
    Chain(#[from] ResponseError),
}

/// The credentials of all agencies of all namespaces.
#[derive(Debug, Default)]
pub struct TlsConfigCache {
    cached: Mutex<HashMap<(String, AgencyName), CachedTlsConfig>>,
    /// A lock for each namespace whose credentials are being built.
    locks: Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>,
}

#[derive(Clone, Debug)]
struct CachedTlsConfig {
    /// The digests of the certificate and the trust: the texts may be large.
    input_digests: [B256; 2],
    tls: Arc<ClientConfig>,
}

/// Where to find a node.
#[derive(Clone, Debug)]
pub struct RpcAddress {
    /// A name in its certificate.
    pub host: String,
    /// The address of its pod.
    pub ip: IpAddr,
    /// Its RPC port.
    pub port: u16,
    /// The bytes of memory that an answer may take: a tenant can answer in the place of its nodes.
    pub response_bytes_max: usize,
}

#[derive(Deserialize)]
struct StatusResponse {
    result: Option<NodeStatus>,
    error: Option<Value>,
}

/// Calls `althing_status`.
pub async fn fetch_report(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    groups: &GroupCounts,
) -> Result<NodeStatus, RequestError> {
    let payload = json!({ "jsonrpc": "2.0", "id": 1, "method": "althing_status", "params": [] });
    let response: StatusResponse = post(tls, address, "/", &payload).await?;
    match (response.result, response.error) {
        (Some(report), _) => limits::limit_report(report, groups, address.response_bytes_max),
        (None, Some(error)) => Err(RequestError::Answer(error.to_string())),
        (None, None) => Err(RequestError::Answer("neither result nor error".to_owned())),
    }
}

/// Reads the governance state of a group.
pub async fn fetch_chain(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    group: GroupId,
) -> Result<ChainView, RequestError> {
    let view = rpc::parse_state(&post_group(tls, address, group, &rpc::state_request()).await?)?;
    limits::check(view.governance.memory_bytes(), address.response_bytes_max).map(|()| view)
}

/// Reads the removals in a node's blocks.
pub async fn fetch_removals(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    group: GroupId,
    height: u64,
) -> Result<Removals, RequestError> {
    let answer = post_group(tls, address, group, &rpc::removals_request(height)).await?;
    Ok(rpc::parse_removals(&answer)?)
}

/// Sends a request of [`althing_operator::bundle_gossip::Exchange`].
pub async fn exchange_bundles(
    tls: Arc<ClientConfig>,
    address: &RpcAddress,
    request: &Value,
) -> Result<althing_operator::bundle_gossip::Answer, RequestError> {
    post(tls, address, "/", request).await
}

/// Submits transactions to one node.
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
    post_over_tls(tcp, tls, &address.host, path, payload, address.response_bytes_max).await
}

/// The credentials of an agency's administrators.
#[derive(Debug)]
pub struct AdminCredentials {
    /// Their certificate and what is above it, in PEM.
    pub chain: String,
    pub key: PrivateKey,
}

/// Opens TLS over an existing stream, such as a port-forward, without a timeout. Without `admin` the client is anonymous. `trust`
/// holds the roots in PEM, and `host` is a name in the listener's certificate.
pub async fn tls_over<S>(
    stream: S,
    trust: &str,
    admin: Option<&AdminCredentials>,
    host: &str,
) -> Result<tokio_rustls::client::TlsStream<S>, RequestError>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let tls = match admin {
        None => tls_builder(trust).map(|builder| builder.with_no_client_auth()),
        Some(admin) => tls(&admin.chain, &admin.key.to_pem(), trust),
    };
    let connector = TlsConnector::from(Arc::new(tls.map_err(RequestError::Answer)?));
    let name = ServerName::try_from(host.to_owned()).map_err(|error| RequestError::Answer(error.to_string()))?;
    Ok(connector.connect(name, stream).await?)
}

async fn post_over_tls<S, T>(
    stream: S,
    tls: Arc<ClientConfig>,
    host: &str,
    path: &str,
    payload: &Value,
    limit: usize,
) -> Result<T, RequestError>
where
    S: AsyncRead + AsyncWrite + Unpin,
    T: DeserializeOwned,
{
    let answer = |error: &dyn std::fmt::Display| RequestError::Answer(error.to_string());
    let name = ServerName::try_from(host.to_owned()).map_err(|error| answer(&error))?;
    let stream = TlsConnector::from(tls).connect(name, stream).await?;
    let request = Request::post(path)
        .header(header::HOST, host)
        .header(header::CONTENT_TYPE, "application/json")
        .header(header::CONNECTION, "close")
        .body(Full::new(Bytes::from(payload.to_string())))
        .map_err(|error| answer(&error))?;
    let bytes = exchange(stream, request, limit).await?;
    json::parse(str::from_utf8(&bytes).map_err(|error| answer(&error))?, limit).map_err(RequestError::Answer)
}

/// Sends one request, and returns a body of at most `limit` bytes.
pub(super) async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
    limit: usize,
) -> Result<Vec<u8>, RequestError> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let round_trip = async {
        let response = sender.send_request(request).await?;
        limits::read_body(response.into_body(), limit).await
    };
    // hyper makes progress only while the connection future is polled.
    tokio::pin!(connection);
    tokio::pin!(round_trip);
    tokio::select! {
        bytes = &mut round_trip => bytes,
        // The node may close abruptly after its response; that error counts only if the response is incomplete.
        ended = &mut connection => round_trip.await.map_err(|error| ended.err().map_or(error, RequestError::from)),
    }
}

impl TlsConfigCache {
    /// The credentials of an agency: as long as its certificate and the trust stay, the same ones.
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
        // A poll has 32 requests in flight, and each could read a Secret of 8 MB before the rate limit knows its size.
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
        let private = crate::secrets::private_key(&identity, &secret).map_err(no_certificate)?;
        let tls = Arc::new(tls(chain, &private.to_pem(), trust).map_err(no_certificate)?);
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

fn tls(chain: &str, key: &str, trust: &str) -> Result<ClientConfig, String> {
    if chain.len() + trust.len() > CERTIFICATES_BYTES_MAX {
        return Err(format!(
            "its chain and the trusted certificates exceed {} KiB",
            CERTIFICATES_BYTES_MAX >> 10
        ));
    }
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| "its key is not valid PEM".to_owned())?;
    let mut tls = tls_builder(trust)?
        .with_client_auth_cert(certificates(chain)?, key)
        .map_err(|error| error.to_string())?;
    // The server chooses the size of its tickets, and no budget would cover them.
    tls.resumption = Resumption::disabled();
    Ok(tls)
}

/// Accepts as a node any server with a certificate under one of these roots.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
fn tls_builder(trust: &str) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, String> {
    let mut roots = RootCertStore::empty();
    for root in certificates(trust)? {
        roots
            .add(root)
            .map_err(|error| format!("invalid root certificate for clients: {error}"))?;
    }
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    Ok(builder.with_root_certificates(roots))
}

fn certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    read.map_err(|error| error.to_string())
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
            tls: Arc::new(tls_builder("").unwrap().with_no_client_auth()),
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
            tls("", "", &"x".repeat(1 << 20))
                .unwrap_err()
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
