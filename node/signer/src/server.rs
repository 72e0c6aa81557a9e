//! Accepts connections, authenticates callers and answers their requests ([`althing_signer_types::protocol`]).

use std::collections::{HashMap, VecDeque};
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use althing_signer_types::protocol::{self, Failure, LINE_BYTES_MAX, Open, Reply};
use althing_signer_types::{SignerKey, public_key_info};
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::crypto::ring;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::server::AlwaysResolvesServerRawPublicKeys;
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tracing::debug;

use crate::token::Token;

/// The maximum number of connections that have not presented a credential yet. A new one displaces the oldest.
const ANONYMOUS_MAX: usize = 128;
/// The time within which a caller must present its credential, or accept an answer.
const CALLER_TIMEOUT: Duration = Duration::from_secs(5);
/// The time after which an unused connection is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number of connections for one key.
const CONNECTIONS_PER_KEY: usize = 128;
/// The maximum number of calls to the token for one key at a time, so that one caller cannot take all sessions.
const CALLS_PER_KEY: usize = 4;

type Stream = BufReader<TlsStream<TcpStream>>;

/// The signer's listener for callers.
pub(crate) struct Server {
    acceptor: TlsAcceptor,
    key: SignerKey,
    token: Arc<Token>,
    /// The limits of each key for which a valid credential was presented, by URI.
    limits: Mutex<HashMap<String, Arc<KeyLimits>>>,
}

struct KeyLimits {
    connections: Semaphore,
    calls: Semaphore,
}

impl Server {
    /// Creates a server that authenticates itself with `key`, whose file is `pem`.
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    pub(crate) fn new(pem: &[u8], key: SignerKey, token: Arc<Token>) -> anyhow::Result<Self> {
        let provider = ring::default_provider();
        let private = provider
            .key_provider
            .load_private_key(PrivateKeyDer::from_pem_slice(pem)?)?;
        let presented = CertifiedKey::new(vec![public_key_info(&key.public_key()).into()], private);
        let mut config = ServerConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&[&TLS13])?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(AlwaysResolvesServerRawPublicKeys::new(Arc::new(presented))));
        config.alpn_protocols = vec![protocol::NAME.to_vec()];
        config.send_tls13_tickets = 0;
        Ok(Self {
            acceptor: Arc::new(config).into(),
            key,
            token,
            limits: Mutex::default(),
        })
    }

    /// Serves the callers that connect to `listener`.
    pub(crate) async fn serve(self: Arc<Self>, mut listener: TcpListener) -> Infallible {
        let mut anonymous = VecDeque::<AbortHandle>::new();
        loop {
            // This variant of `accept` pauses and tries again after an error.
            let (tcp, peer) = axum::serve::Listener::accept(&mut listener).await;
            anonymous.retain(|task| !task.is_finished());
            if anonymous.len() >= ANONYMOUS_MAX {
                anonymous.pop_front().inspect(AbortHandle::abort);
            }
            let server = Arc::clone(&self);
            let task = tokio::spawn(async move {
                match within(CALLER_TIMEOUT, server.authenticate(tcp)).await {
                    Ok((stream, open)) => drop(tokio::spawn(server.serve_key(stream, open))),
                    Err(error) => debug!(%peer, "a caller is not admitted: {error}"),
                }
            });
            anonymous.push_back(task.abort_handle());
        }
    }

    async fn authenticate(&self, tcp: TcpStream) -> io::Result<(Stream, Open)> {
        tcp.set_nodelay(true)?;
        let mut stream = BufReader::new(self.acceptor.accept(tcp).await?);
        let open: Open = read(&mut stream).await?;
        if !self.key.accepts(&open.credential, &open.uri, open.new_id.is_some()) {
            let refusal = Failure::Refused("the signer does not accept this caller for this key".to_owned());
            reply(&mut stream, Err(refusal)).await?;
        }
        Ok((stream, open))
    }

    /// Answers an authenticated caller until it leaves, stays silent for too long, or a request fails.
    async fn serve_key(self: Arc<Self>, mut stream: Stream, open: Open) -> io::Result<()> {
        let limits = self.limits_of(&open);
        let Ok(_connection) = limits.connections.try_acquire() else {
            let failure = Failure::Unavailable("the signer has too many connections for this key".to_owned());
            return reply(&mut stream, Err(failure)).await;
        };
        let mut digest: Option<B256> = None;
        loop {
            let call = limits.calls.acquire().await;
            let answer = match digest {
                None => self.token.public_key(open.clone()).await,
                Some(digest) => self.token.sign(&open, digest).await,
            };
            drop(call);
            reply(&mut stream, answer).await?;
            digest = Some(within(IDLE_TIMEOUT, read(&mut stream)).await?);
        }
    }

    fn limits_of(&self, open: &Open) -> Arc<KeyLimits> {
        let mut all = self.limits.lock();
        let limits = all.entry(open.uri.to_string()).or_insert_with(|| {
            Arc::new(KeyLimits {
                connections: Semaphore::new(CONNECTIONS_PER_KEY),
                calls: Semaphore::new(CALLS_PER_KEY),
            })
        });
        Arc::clone(limits)
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(limit, work).await?
}

async fn read<T: DeserializeOwned>(stream: &mut Stream) -> io::Result<T> {
    let mut line = Vec::new();
    stream.take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await?;
    Ok(serde_json::from_slice(&line)?)
}

/// Sends `answer`. Fails afterwards if it is a failure, which ends the connection.
async fn reply(stream: &mut Stream, answer: Reply) -> io::Result<()> {
    let send = async {
        stream.write_all(protocol::line(&answer).as_bytes()).await?;
        stream.flush().await
    };
    within(CALLER_TIMEOUT, send).await?;
    answer.map(drop).map_err(io::Error::other)
}
