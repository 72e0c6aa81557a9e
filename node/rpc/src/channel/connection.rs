//! Serves one channel connection: reads frames, applies back-pressure, and passes each frame to the handler for its
//! kind.

use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::blocks::Blocks;
use super::events::Filters;
use super::frame::{Frame, NO_SEQ, Seq, kind};
use super::handshake::Dialect;
use super::link::Link;
use super::messages::Messages;
use super::reader::{Arrival, End, Reader};
use super::requests::{self, Requests};
use super::topics::{self, Topics};
use super::transactions::InFlight;
use crate::http::body::SHORT_BODY_BYTES;
use crate::limits::permits::Permit;
use crate::metrics::ChannelFault;
use crate::session::Session;

/// The interval at which the node sends unsolicited heartbeats while it has paused reading. An SDK disconnects after 10
/// s without a frame.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// The delay before the handshake response. FISCO's Java SDK registers its callback only after sending, and never
/// uses the connection if the response arrives first.
const HANDSHAKE_PAUSE: Duration = Duration::from_millis(50);
/// Each time a request's size reaches a multiple of this many bytes, up to `SHORT_BODY_BYTES`, it counts once more
/// towards its connection's limit on unanswered requests.
const REQUEST_BYTES: usize = 1 << 10;

/// Serves frames until the connection ends.
pub(super) async fn serve(session: Session, stream: impl AsyncRead + AsyncWrite) -> Result<(), End> {
    let (link, outbox) = Link::new(session);
    let (read, write) = tokio::io::split(stream);
    let mut connection = Connection::new(&link);
    let serving = async {
        tokio::select! {
            written = outbox.write(&link, write) => Ok(written?),
            read = connection.read(Reader::new(read, &link)) => read,
        }
    };
    tokio::select! {
        biased;
        () = link.session.flow.aborted() => {
            Err(End::Fault(ChannelFault::Aborted, "the client has stopped reading, or its certificate is no longer accepted".into()))
        }
        ended = serving => ended,
    }
}

struct Connection {
    link: Arc<Link>,
    in_flight: Arc<Semaphore>,
    requests: Requests,
    filters: Filters,
    blocks: Blocks,
    messages: Messages,
    /// The topic list that the client sent last.
    topics: Topics,
    /// Whether `topics` is registered with the broker for messages between applications (AMOP). A client that may read
    /// none of the node's groups is not registered.
    is_subscriber: bool,
}

impl Connection {
    fn new(link: &Arc<Link>) -> Self {
        Self {
            link: Arc::clone(link),
            in_flight: Arc::new(Semaphore::new(link.session.limits().requests_in_flight.max(1))),
            requests: Requests::new(link),
            filters: Filters::new(link),
            blocks: Blocks::new(link),
            messages: Messages::new(link),
            topics: Topics::new(),
            is_subscriber: false,
        }
    }

    async fn read(&mut self, mut reader: Reader<'_, impl AsyncRead + Unpin>) -> Result<(), End> {
        loop {
            match reader.next().await? {
                Arrival::Whole(frame, _) if frame.kind == kind::HEARTBEAT => {
                    // An SDK sends its topics only when they change, and its rights may change before that.
                    if !self.topics.is_empty() && self.is_subscriber != self.link.session.authorize_node().is_ok() {
                        self.subscribe();
                    }
                    self.heartbeat(frame.seq);
                }
                Arrival::Whole(frame, memory) => {
                    let in_flight = self.admit(frame.body.len(), memory).await;
                    self.handle(frame, in_flight).await?;
                }
                Arrival::Discarded(header, error) if header.kind == kind::RPC => {
                    self.admit(0, Vec::new()).await;
                    self.link.push(requests::refusal(header.seq, error));
                }
                Arrival::Discarded(header, _) if kind::AMOP.contains(&header.kind) => {
                    self.admit(0, Vec::new()).await;
                    self.messages.refuse(header);
                }
                Arrival::Discarded(_, error) => return Err(End::Fault(ChannelFault::Oversized, error.message)),
            }
        }
    }

    async fn handle(&mut self, frame: Frame, in_flight: InFlight) -> Result<(), End> {
        match frame.kind {
            kind::RPC => self.requests.answer(&frame, in_flight),
            kind::HANDSHAKE => {
                let dialect = Dialect::negotiate(&frame.body)
                    .map_err(|why| End::Fault(ChannelFault::Malformed, why.to_string()))?;
                tokio::time::sleep(HANDSHAKE_PAUSE).await;
                self.link.set_dialect(dialect);
                self.link.push(Frame::new(kind::HANDSHAKE, frame.seq, dialect.answer()));
            }
            kind::TOPICS => self.set_topics(topics::parse(&frame.body)?),
            kind::REGISTER_FILTER => self.filters.register(&frame),
            kind::UNREGISTER_FILTER => self.filters.unregister(&frame),
            amop if kind::AMOP.contains(&amop) => self.messages.receive(frame),
            // As in FISCO, so that an SDK may try a newer kind.
            other => tracing::debug!("a channel frame of the unknown kind {other:#x} is ignored"),
        }
        Ok(())
    }

    /// Replaces the connection's topics, for both block notifications and AMOP. It is also called with an empty set
    /// when the connection closes.
    fn set_topics(&mut self, topics: Topics) {
        for topic in topics.difference(&self.topics) {
            self.link.session.log_topic("channel_subscribe", topic);
        }
        self.blocks.follow(&topics);
        self.topics = topics;
        self.subscribe();
    }

    fn subscribe(&mut self) {
        self.is_subscriber = self.link.session.authorize_node().is_ok();
        let none = Topics::new();
        self.messages
            .subscribe(if self.is_subscriber { &self.topics } else { &none });
    }

    fn heartbeat(&self, seq: Seq) {
        let body = self.link.dialect().heartbeat();
        self.link.push_ahead(Frame::new(kind::HEARTBEAT, seq, body));
    }

    /// Waits until the connection's limits on unanswered requests and unread responses allow a request of `bytes`
    /// bytes. The client's heartbeats are not read in the meantime, so the node sends unsolicited ones, except under
    /// protocol version 1.
    async fn admit(&self, bytes: usize, memory: Vec<Permit>) -> InFlight {
        let session = &self.link.session;
        // The rest of a long frame is charged to `memory`.
        let weight = 1 + bytes.min(SHORT_BODY_BYTES) / REQUEST_BYTES;
        let weight = weight.min(session.limits().requests_in_flight) as u32;
        let mut admitted = std::pin::pin!(async {
            let places = Arc::clone(&self.in_flight).acquire_many_owned(weight).await;
            session.flow.unread.wait_for_capacity().await;
            places.ok()
        });
        loop {
            match timeout(HEARTBEAT_INTERVAL, &mut admitted).await {
                Ok(places) => return (places, memory),
                // Clients of version 1 fail on a frame that they did not ask for.
                Err(_) if self.link.dialect().version == 1 => {}
                Err(_) => self.heartbeat(NO_SEQ),
            }
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.set_topics(Topics::new());
        self.link.ended.cancel();
    }
}
