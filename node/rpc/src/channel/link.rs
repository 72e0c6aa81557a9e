//! The sending side of a channel connection. Any task can queue frames through a `Link`, and the `Outbox` writes them
//! in order of priority: heartbeats, ordinary frames, then AMOP messages.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::frame::{Frame, HEADER_BYTES, kind};
use super::handshake::Dialect;
use crate::limits::flow_control::FlowControlled;
use crate::response_writer::ResponseWriter;
use crate::session::Session;

/// The capacity of the priority queue for heartbeats. Further frames are dropped, since the client is evidently not
/// reading.
const AHEAD_MAX: usize = 16;
/// The size of the pieces in which a long AMOP message is written.
const PIECE_BYTES: usize = 64 << 10;

/// Limits the unsent data in the socket's kernel buffer, on Linux. Otherwise an urgent frame could be stuck behind
/// megabytes that were already written.
pub(super) fn limit_unsent(stream: &TcpStream) {
    #[cfg(target_os = "linux")]
    if let Err(error) = socket2::SockRef::from(stream).set_tcp_notsent_lowat(128 << 10) {
        tracing::debug!(%error, "set TCP_NOTSENT_LOWAT");
    }
}

/// A shared handle for sending frames to one FISCO SDK connection.
pub(crate) struct Link {
    /// The connection's session, with the client's identity and its backlog of unread responses.
    pub(crate) session: Arc<Session>,
    /// Cancelled when the connection has ended.
    pub(crate) ended: CancellationToken,
    dialect: Mutex<Dialect>,
    queue: mpsc::UnboundedSender<Frame>,
    ahead: mpsc::Sender<Frame>,
    messages: mpsc::UnboundedSender<Frame>,
    last_written: Mutex<Instant>,
}

/// The frames that wait to be written.
pub(super) struct Outbox {
    queue: mpsc::UnboundedReceiver<Frame>,
    ahead: mpsc::Receiver<Frame>,
    messages: mpsc::UnboundedReceiver<Frame>,
}

impl Link {
    pub(super) fn new(session: Session) -> (Arc<Self>, Outbox) {
        let queue = mpsc::unbounded_channel();
        let ahead = mpsc::channel(AHEAD_MAX);
        let messages = mpsc::unbounded_channel();
        let link = Self {
            session: Arc::new(session),
            ended: CancellationToken::new(),
            dialect: Mutex::new(Dialect::FIRST),
            queue: queue.0,
            ahead: ahead.0,
            messages: messages.0,
            last_written: Mutex::new(Instant::now()),
        };
        let queue = queue.1;
        let ahead = ahead.1;
        let messages = messages.1;
        (Arc::new(link), Outbox { queue, ahead, messages })
    }

    pub(crate) fn dialect(&self) -> Dialect {
        *self.dialect.lock()
    }

    pub(super) fn set_dialect(&self, dialect: Dialect) {
        *self.dialect.lock() = dialect;
    }

    /// Queues a frame and adds it to the client's backlog of unread bytes. The queue is unbounded, so callers must
    /// check `session.flow.unread` for capacity before they produce a frame.
    pub(crate) fn push(&self, frame: Frame) {
        self.session.flow.queue(frame.body.len(), None);
        self.push_charged(frame);
    }

    /// Queues frames whose bodies `writer` has written. Their memory stays reserved until the last one is sent.
    pub(super) fn push_written(&self, frames: Vec<Frame>, writer: &ResponseWriter) {
        if frames.is_empty() {
            return;
        }
        let bytes = frames.iter().map(|frame| frame.body.len()).sum();
        self.session.flow.queue(bytes, Some(writer.finish()));
        frames.into_iter().for_each(|frame| self.push_charged(frame));
    }

    /// Queues a frame whose body the dispatcher has already added to the client's backlog of unread bytes.
    pub(super) fn push_charged(&self, frame: Frame) {
        self.session.flow.unread.push(HEADER_BYTES, None);
        // Sending fails only after the connection has closed, which releases the whole backlog.
        let _ = self.queue.send(frame);
    }

    /// Queues a short frame ahead of all others, or drops it if the priority queue is full.
    pub(super) fn push_ahead(&self, frame: Frame) {
        if let Ok(place) = self.ahead.try_reserve() {
            self.session.flow.unread.push(frame.bytes(), None);
            place.send(frame);
        }
    }

    /// Queues an AMOP message at the lowest priority. Returns false if the client has too many unread messages or has
    /// disconnected.
    pub(super) fn push_message(&self, frame: Frame) -> bool {
        let is_answer = frame.kind == kind::AMOP_ANSWER;
        self.session.flow.unread.add_message(frame.bytes(), is_answer) && self.messages.send(frame).is_ok()
    }

    /// Spawns a task that is cancelled when the connection closes.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) -> tokio::task::JoinHandle<Option<()>> {
        tokio::spawn(self.ended.clone().run_until_cancelled_owned(task))
    }

    pub(super) fn last_written(&self) -> Instant {
        *self.last_written.lock()
    }
}

impl Outbox {
    /// Writes frames until the stream fails.
    pub(super) async fn write(mut self, link: &Link, mut stream: impl AsyncWrite + Unpin) -> io::Result<()> {
        loop {
            let (frame, is_message) = tokio::select! {
                biased;
                Some(frame) = self.ahead.recv() => (frame, false),
                Some(frame) = self.queue.recv() => (frame, false),
                Some(frame) = self.messages.recv() => (frame, true),
                else => return Ok(()),
            };
            // Each frame is written alone, as FISCO does. Caliper and the Go SDK read only the first frame of a TLS record.
            let mut bytes = Vec::new();
            frame.encode(&mut bytes);
            let flow = &link.session.flow;
            if is_message {
                // In pieces, so that a slow reader of a long message shows progress.
                for piece in bytes.chunks(PIECE_BYTES) {
                    stream.write_all(piece).await?;
                    flow.unread.release_message(piece.len());
                }
            } else {
                FlowControlled::new(&mut stream, Arc::clone(flow))
                    .write_all(&bytes)
                    .await?;
            }
            stream.flush().await?;
            flow.unread.release_memory();
            *link.last_written.lock() = Instant::now();
        }
    }
}
