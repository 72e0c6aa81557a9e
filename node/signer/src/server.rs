//! Accepts connections, authenticates callers and answers their requests ([`althing_signer_types::protocol`]).

use std::collections::{HashMap, VecDeque};
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use althing_signer_types::protocol::{self, Failure, LINE_BYTES_MAX, Open, Reply};
use althing_signer_types::{KeyUri, SignerKey, public_key_info};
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

use crate::audit::{self, Refusal, RefusalLog};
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
    /// The refusals of callers without a valid credential.
    pub strangers: RefusalLog,
    /// The failed requests of callers with a valid credential. They have their own quota, which strangers cannot use up.
    pub failures: RefusalLog,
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
            strangers: RefusalLog::new("caller_refused"),
            failures: RefusalLog::new("request_refused"),
        })
    }

    /// Serves the callers that connect to `listener`.
    pub(crate) async fn serve(self: Arc<Self>, mut listener: TcpListener) -> Infallible {
        let mut anonymous = VecDeque::<(SocketAddr, AbortHandle)>::new();
        loop {
            // This variant of `accept` pauses and tries again after an error.
            let (tcp, peer) = axum::serve::Listener::accept(&mut listener).await;
            // A listener on all IPv6 addresses sees an IPv4 caller as ::ffff:a.b.c.d.
            let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
            anonymous.retain(|(_, task)| !task.is_finished());
            if anonymous.len() >= ANONYMOUS_MAX
                && let Some((oldest, task)) = anonymous.pop_front()
            {
                task.abort();
                self.log_stranger(oldest, None, "too many connections have presented no credential yet");
            }
            let task = tokio::spawn(Arc::clone(&self).admit(tcp, peer));
            anonymous.push_back((peer, task.abort_handle()));
        }
    }

    /// Authenticates a new caller, and starts the task that serves it.
    async fn admit(self: Arc<Self>, tcp: TcpStream, peer: SocketAddr) {
        match within(CALLER_TIMEOUT, self.read_first_message(tcp)).await {
            Ok((stream, open)) if self.key.accepts(&open.credential, &open.uri, open.new_id.is_some()) => {
                tokio::spawn(self.serve_key(stream, peer, open));
            }
            Ok((mut stream, open)) => {
                let why = "the signer does not accept this caller for this key";
                self.log_stranger(peer, Some(&open.uri), why);
                let _ = reply(&mut stream, Err(Failure::Refused(why.to_owned()))).await;
            }
            // The caller has left without asking for anything, as a check of the port does.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
            Err(error) => self.log_stranger(peer, None, &format!("no credential was presented: {error}")),
        }
    }

    async fn read_first_message(&self, tcp: TcpStream) -> io::Result<(Stream, Open)> {
        tcp.set_nodelay(true)?;
        let mut stream = BufReader::new(self.acceptor.accept(tcp).await?);
        let open = read(&mut stream).await?;
        Ok((stream, open))
    }

    fn log_stranger(&self, peer: SocketAddr, uri: Option<&KeyUri>, why: &str) {
        self.strangers.write(&Refusal {
            peer,
            uri,
            digest: None,
            why,
        });
    }

    /// Answers an authenticated caller until it leaves, stays silent for too long, or a request fails.
    async fn serve_key(self: Arc<Self>, mut stream: Stream, peer: SocketAddr, open: Open) -> io::Result<()> {
        let log_failure = |digest: Option<B256>, why: &str| {
            self.failures.write(&Refusal {
                peer,
                uri: Some(&open.uri),
                digest,
                why,
            });
        };
        let limits = self.limits_of(&open);
        let Ok(_connection) = limits.connections.try_acquire() else {
            let why = "the signer has too many connections for this key";
            log_failure(None, why);
            return reply(&mut stream, Err(Failure::Unavailable(why.to_owned()))).await;
        };
        let mut digest: Option<B256> = None;
        loop {
            let call = limits.calls.acquire().await;
            let answer = match digest {
                None => self.token.public_key(open.clone()).await,
                Some(digest) => self.token.sign(&open, digest).await.map(|(key, signature)| {
                    audit::signature(peer, &key, &digest);
                    signature
                }),
            };
            drop(call);
            if let Err(failure) = &answer {
                log_failure(digest, &failure.to_string());
            }
            reply(&mut stream, answer).await?;
            let next = within(IDLE_TIMEOUT, read(&mut stream)).await;
            if let Err(error) = &next
                && error.kind() == io::ErrorKind::InvalidData
            {
                log_failure(None, &error.to_string());
            }
            digest = Some(next?);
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

/// Reads one message. Fails with `UnexpectedEof` if the caller has closed the connection, and with `InvalidData` if the message
/// is malformed.
async fn read<T: DeserializeOwned>(stream: &mut Stream) -> io::Result<T> {
    let mut line = Vec::new();
    if stream.take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    // The parser's own error could quote a credential, and it would end up in the log.
    serde_json::from_slice(&line).map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "the message is malformed"))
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
