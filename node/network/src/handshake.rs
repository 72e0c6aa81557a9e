//! Turns a TCP connection into an authenticated peer connection, in three steps:
//!
//! 1. A mutual TLS handshake verifies both nodes' certificates.
//! 2. The nodes exchange hello messages with their protocol versions and lane. The dialling side sends first.
//! 3. Each side admits the connection to its peer table, unless the table is full or already has such a connection. The
//!    accepting side does this before it answers, so that it can send a refusal instead of its hello.
//!
//! Each side then announces those of its groups that the peer may know of.

use std::net::SocketAddr;
use std::sync::Arc;

use althing_types::NodeId;
use bytes::BytesMut;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::api::Lane;
use crate::connection::{Connection, Origin, Stream};
use crate::context::{NetworkContext, unix_ms};
use crate::frame::{CONTROL_GROUP, CONTROL_PAYLOAD_BYTES, Frame, control, take_frame};
use crate::hello::{Hello, decode_refusal, encode_refusal};
use crate::refusal::{Direction, Refusal, RefusalReason};
use crate::settings::DialTarget;
use crate::table::Admission;
use crate::tls::{self, Credentials, HandshakeFailure, VerifiedPeer, Verifier};

/// The result of a successful dial.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DialOutcome {
    /// A new connection to this peer was established for the requested kind of traffic (consensus or bulk data).
    Connected(NodeId),
    /// This peer answered, but a connection to it for the requested kind of traffic (consensus or bulk data) already
    /// existed.
    AlreadyConnected(NodeId),
}

/// The local state of one handshake, with the credentials that applied when it began. Later changes are
/// applied once the connection is admitted.
struct HandshakeAttempt {
    context: Arc<NetworkContext>,
    credentials: Arc<Credentials>,
    address: SocketAddr,
    direction: Direction,
}

impl HandshakeAttempt {
    fn new(context: &Arc<NetworkContext>, address: SocketAddr, direction: Direction) -> Self {
        Self {
            context: Arc::clone(context),
            credentials: context.credentials.load_full(),
            address,
            direction,
        }
    }

    fn hello(&self, lane: Lane) -> Frame {
        let hello = self.context.hello(lane, &self.credentials);
        Frame::control(control::HELLO, hello.encode())
    }

    /// Validates a hello from a peer with a verified certificate.
    fn check_hello(&self, peer: &VerifiedPeer, hello: &Hello) -> Result<(), Refusal> {
        let node_id = peer.identity.node_id;
        if hello.node_id != node_id {
            let detail = format!("the peer claims to be {} and holds the key of {node_id}", hello.node_id);
            return Err(Refusal::new(RefusalReason::IdentityMismatch, detail).of(node_id));
        }
        let penalty = self.context.penalty(&node_id);
        if !penalty.is_zero() {
            let detail = format!(
                "the peer sent malformed or false messages and is banned for {} ms",
                penalty.as_millis()
            );
            return Err(Refusal::new(RefusalReason::Penalty, detail).of(node_id));
        }
        Ok(())
    }

    /// Adds the connection to the peer table. An existing connection with the same nodeID and lane (consensus or bulk
    /// data) may be pinged first, and is replaced if it does not answer. If it answers, the result is `false` when it
    /// leads to the same remote process, and an error otherwise.
    async fn admit(&self, connection: &Arc<Connection>, hello: &Hello) -> Result<bool, Refusal> {
        let node_id = connection.node_id;
        let protocol = hello.negotiate(&self.context.config.protocols)?;
        loop {
            match self.context.table.admit(connection, hello, protocol, unix_ms()) {
                Admission::Admitted => return Ok(true),
                Admission::TooManyPeers => {
                    let detail = format!("{} peers are connected already", self.context.config.limits.peers);
                    return Err(Refusal::new(RefusalReason::Limit, detail).of(node_id));
                }
                Admission::Occupied(existing) => {
                    if !existing.probe(self.context.config.timing.probe).await {
                        continue;
                    }
                    if existing.origin.instance == connection.origin.instance {
                        return Ok(false);
                    }
                    let detail = format!(
                        "nodeID {node_id} has a live {} connection from another process at {}; two processes must not run with the same \
                         node key",
                        connection.lane.as_str(),
                        existing.address
                    );
                    return Err(Refusal::new(RefusalReason::Duplicate, detail).of(node_id));
                }
            }
        }
    }

    /// Applies to a newly admitted connection any change of the settings that happened during its handshake.
    fn apply_reloads(&self, connection: &Connection) {
        let current = self.context.credentials.load();
        if !Arc::ptr_eq(&current, &self.credentials) {
            let time = unix_ms() / 1_000;
            if let Err(refusal) = current.recheck(&connection.peer(), time, self.direction) {
                self.context.refuse(&refusal, self.address.ip(), self.direction);
                connection.close(&refusal.to_string());
            }
            self.context.send_certificates(connection, &current);
        }
    }

    fn connection(&self, lane: Lane, peer: VerifiedPeer, instance: u64) -> Arc<Connection> {
        let origin = Origin {
            instance,
            dialled_by_us: self.direction == Direction::Outbound,
        };
        Arc::new(Connection::new(&self.context, lane, peer, origin, self.address))
    }

    /// Announces this node's groups on an admitted connection, and spawns a task that runs the connection until it ends
    /// and then removes it from the peer table.
    fn run(&self, connection: Arc<Connection>, stream: impl Stream + 'static, buffer: BytesMut) {
        self.context.announce(&connection);
        let context = Arc::clone(&self.context);
        self.context.spawn(async move {
            connection.run(&context, stream, buffer).await;
            context.table.remove(&connection);
        });
    }
}

/// Performs the handshake for an inbound connection, and records the refusal if this node rejects the peer.
pub(crate) async fn accept(context: Arc<NetworkContext>, tcp: TcpStream, address: SocketAddr) {
    let attempt = HandshakeAttempt::new(&context, address, Direction::Inbound);
    let failure = match tokio::time::timeout(context.config.timing.handshake, handshake_inbound(&attempt, tcp)).await {
        Ok(Ok(())) => return,
        Ok(Err(failure)) => failure,
        Err(_) => HandshakeFailure::Lost("no handshake in time".to_owned()),
    };
    match failure {
        HandshakeFailure::Refused(refusal) => context.refuse(&refusal, address.ip(), Direction::Inbound),
        other => tracing::debug!(%address, %other, "inbound handshake ended"),
    }
}

async fn handshake_inbound(attempt: &HandshakeAttempt, tcp: TcpStream) -> Result<(), HandshakeFailure> {
    let (config, verifier) = tls::server(&attempt.credentials).map_err(lost)?;
    let mut stream = TlsAcceptor::from(config)
        .accept(tcp)
        .await
        .map_err(|error| tls::classify(&error, &verifier))?;
    let peer = verified(&verifier)?;
    let mut buffer = BytesMut::new();
    let received = read_hello(&mut stream, &mut buffer, &verifier).await;
    match received.and_then(|hello| {
        attempt
            .check_hello(&peer, &hello)
            .map(|()| hello)
            .map_err(HandshakeFailure::Refused)
    }) {
        Ok(hello) => admit_inbound(attempt, peer, hello, stream, buffer).await,
        Err(HandshakeFailure::Refused(refusal)) => Err(send_refusal(&mut stream, refusal).await),
        Err(other) => Err(other),
    }
}

async fn admit_inbound<S: Stream + 'static>(
    attempt: &HandshakeAttempt,
    peer: VerifiedPeer,
    hello: Hello,
    mut stream: S,
    buffer: BytesMut,
) -> Result<(), HandshakeFailure> {
    let connection = attempt.connection(hello.lane, peer, hello.instance);
    match attempt.admit(&connection, &hello).await {
        Ok(true) => {}
        Ok(false) => {
            return Err(HandshakeFailure::Lost(
                "this is a duplicate connection to the peer, and the existing one is kept".to_owned(),
            ));
        }
        Err(refusal) => return Err(send_refusal(&mut stream, refusal).await),
    }
    // The connection is now in the table, and only `run` removes it, so do not return early.
    let sent = write_frame(&mut stream, &attempt.hello(hello.lane)).await;
    attempt.apply_reloads(&connection);
    if let Err(error) = sent {
        connection.close(&error.to_string());
    }
    attempt.run(connection, stream, buffer);
    Ok(())
}

/// Connects to `address`, one of the IP addresses of `target`, and performs the handshake for one of the peer's two
/// connections (consensus or bulk data).
pub(crate) async fn dial(
    context: &Arc<NetworkContext>,
    target: &DialTarget,
    address: SocketAddr,
    lane: Lane,
) -> Result<DialOutcome, HandshakeFailure> {
    let timeout = context.config.timing.handshake;
    let late = |what: &str| HandshakeFailure::Lost(format!("no {what} within {} ms", timeout.as_millis()));
    let tcp = tokio::time::timeout(timeout, TcpStream::connect(address)).await;
    let tcp = tcp.map_err(|_| late("TCP connection"))?.map_err(lost)?;
    let attempt = HandshakeAttempt::new(context, address, Direction::Outbound);
    tokio::time::timeout(timeout, handshake_outbound(&attempt, tcp, target, lane))
        .await
        .map_err(|_| late("handshake"))?
}

async fn handshake_outbound(
    attempt: &HandshakeAttempt,
    tcp: TcpStream,
    target: &DialTarget,
    lane: Lane,
) -> Result<DialOutcome, HandshakeFailure> {
    tcp.set_nodelay(true).map_err(lost)?;
    let (config, verifier) = tls::client(&attempt.credentials, target.node_id).map_err(lost)?;
    let name = tls::server_name(&target.address, attempt.address);
    let mut stream = TlsConnector::from(config)
        .connect(name, tcp)
        .await
        .map_err(|error| tls::classify(&error, &verifier))?;
    let peer = verified(&verifier)?;
    let node_id = peer.identity.node_id;
    if attempt.context.table.connection(&node_id, lane).is_some() {
        return Ok(DialOutcome::AlreadyConnected(node_id));
    }
    write_frame(&mut stream, &attempt.hello(lane))
        .await
        .map_err(|error| tls::classify(&error, &verifier))?;
    let mut buffer = BytesMut::new();
    let hello = read_hello(&mut stream, &mut buffer, &verifier).await?;
    if hello.lane != lane {
        let detail = format!(
            "this node dialled a {} connection, but the peer answered for a {} connection",
            lane.as_str(),
            hello.lane.as_str()
        );
        return Err(HandshakeFailure::Refused(
            Refusal::new(RefusalReason::Malformed, detail).of(node_id),
        ));
    }
    attempt.check_hello(&peer, &hello).map_err(HandshakeFailure::Refused)?;
    let connection = attempt.connection(lane, peer, hello.instance);
    if !attempt
        .admit(&connection, &hello)
        .await
        .map_err(HandshakeFailure::Refused)?
    {
        return Ok(DialOutcome::AlreadyConnected(node_id));
    }
    attempt.apply_reloads(&connection);
    attempt.run(connection, stream, buffer);
    Ok(DialOutcome::Connected(node_id))
}

fn verified(verifier: &Verifier) -> Result<VerifiedPeer, HandshakeFailure> {
    match verifier.outcome() {
        Some(Ok(peer)) => Ok(peer),
        Some(Err(refusal)) => Err(HandshakeFailure::Refused(refusal)),
        None => Err(HandshakeFailure::Refused(Refusal::new(
            RefusalReason::NoCertificate,
            tls::NO_CERTIFICATE,
        ))),
    }
}

fn lost(error: impl std::fmt::Display) -> HandshakeFailure {
    HandshakeFailure::Lost(error.to_string())
}

/// Reads the peer's first frame, which is either its hello message or its reason for refusing the connection.
async fn read_hello<S: Stream>(
    stream: &mut S,
    buffer: &mut BytesMut,
    verifier: &Verifier,
) -> Result<Hello, HandshakeFailure> {
    let malformed = |detail: String| HandshakeFailure::Refused(Refusal::new(RefusalReason::Malformed, detail));
    let limit = |group, _module| {
        if group == CONTROL_GROUP {
            CONTROL_PAYLOAD_BYTES
        } else {
            0
        }
    };
    let frame = loop {
        if let Some(frame) = take_frame(buffer, limit).map_err(|error| malformed(error.to_string()))? {
            break frame;
        }
        let read = stream
            .read_buf(buffer)
            .await
            .map_err(|error| tls::classify(&error, verifier))?;
        if read == 0 {
            return Err(HandshakeFailure::Lost("the peer left before its hello".to_owned()));
        }
    };
    match (frame.group, frame.module) {
        (CONTROL_GROUP, control::HELLO) => Hello::decode(frame.payload).map_err(HandshakeFailure::Refused),
        (CONTROL_GROUP, control::REFUSE) => Err(HandshakeFailure::RefusedByPeer(decode_refusal(frame.payload))),
        (group, module) => Err(malformed(format!(
            "the first frame is module {module} of group {group}, not a hello"
        ))),
    }
}

/// Tells the peer why it is refused, shuts the stream down and returns the corresponding failure. A failed write is
/// ignored.
async fn send_refusal<S: Stream>(stream: &mut S, refusal: Refusal) -> HandshakeFailure {
    let frame = Frame::control(control::REFUSE, encode_refusal(&refusal));
    if write_frame(stream, &frame).await.is_ok() {
        drop(stream.shutdown().await);
    }
    HandshakeFailure::Refused(refusal)
}

async fn write_frame<S: Stream>(stream: &mut S, frame: &Frame) -> std::io::Result<()> {
    let mut bytes = BytesMut::with_capacity(frame.wire_bytes());
    bytes.extend_from_slice(&frame.header());
    bytes.extend_from_slice(&frame.payload);
    stream.write_all(&bytes).await?;
    stream.flush().await
}
