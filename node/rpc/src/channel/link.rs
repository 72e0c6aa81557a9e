//! The handle by which any task sends frames to one connection, and the writer behind it.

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
use crate::session::Session;

/// Frames that may wait ahead of the queue. More are dropped: their client reads nothing.
const AHEAD_MAX: usize = 16;
/// Frames are joined into one write up to this length, which is a TLS record's.
const WRITE_BYTES: usize = 16 << 10;

/// Keeps the kernel from taking megabytes that it cannot send yet. No answer could overtake those.
pub(super) fn limit_unsent(stream: &TcpStream) {
    #[cfg(target_os = "linux")]
    if let Err(error) = socket2::SockRef::from(stream).set_tcp_notsent_lowat(128 << 10) {
        tracing::debug!(%error, "set TCP_NOTSENT_LOWAT");
    }
}

/// One connection, for those who send to it.
pub(crate) struct Link {
    /// Its client, its number and its backlog.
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

    /// Queues a frame and charges it to the client's backlog. The queue has no bound of its own: ask `session.flow.unread` for capacity
    /// before producing a frame.
    pub(crate) fn push(&self, frame: Frame) {
        self.session.flow.unread.add(frame.body.len());
        self.push_charged(frame);
    }

    /// As `push`, for a body that the dispatcher has charged.
    pub(super) fn push_charged(&self, frame: Frame) {
        self.session.flow.unread.add(HEADER_BYTES);
        // It fails after the connection's end, and the backlog is then released as a whole.
        let _ = self.queue.send(frame);
    }

    /// Sends a short frame before all that are queued.
    pub(super) fn push_ahead(&self, frame: Frame) {
        if let Ok(place) = self.ahead.try_reserve() {
            self.session.flow.unread.add(frame.bytes());
            place.send(frame);
        }
    }

    /// Queues an AMOP message behind all other frames. False if the client has too many of them unread.
    pub(super) fn push_message(&self, frame: Frame) -> bool {
        let is_answer = frame.kind == kind::AMOP_ANSWER;
        self.session.flow.unread.add_message(frame.bytes(), is_answer) && self.messages.send(frame).is_ok()
    }

    /// Runs a task that ends with the connection at the latest.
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
            let (first, is_message) = tokio::select! {
                biased;
                Some(frame) = self.ahead.recv() => (frame, false),
                Some(frame) = self.queue.recv() => (frame, false),
                Some(frame) = self.messages.recv() => (frame, true),
                else => return Ok(()),
            };
            let more = if is_message {
                &mut self.messages
            } else {
                &mut self.queue
            };
            let mut bytes = Vec::new();
            first.encode(&mut bytes);
            // Caliper, which stays at version 1, reads only the first frame of a TLS record.
            while link.dialect().version > 1
                && bytes.len() < WRITE_BYTES
                && let Ok(next) = more.try_recv()
            {
                next.encode(&mut bytes);
            }
            let flow = &link.session.flow;
            if is_message {
                // In pieces, so that a slow reader of a long message shows progress.
                for piece in bytes.chunks(4 * WRITE_BYTES) {
                    stream.write_all(piece).await?;
                    flow.unread.release_message(piece.len());
                }
            } else {
                FlowControlled::new(&mut stream, Arc::clone(flow))
                    .write_all(&bytes)
                    .await?;
            }
            stream.flush().await?;
            *link.last_written.lock() = Instant::now();
        }
    }
}
