//! The handle by which any task sends frames to one connection, and the writer behind it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::frame::{Frame, HEADER_BYTES};
use super::handshake::Dialect;
use crate::session::Session;

/// Frames that may wait ahead of the queue. More are dropped: their client reads nothing.
const AHEAD_MAX: usize = 16;
/// Frames are joined into one write up to this length, which is a TLS record's.
const WRITE_BYTES: usize = 16 << 10;

/// One connection, for those who send to it.
pub(crate) struct Link {
    /// Its client, its number and its backlog.
    pub(crate) session: Arc<Session>,
    /// Cancelled when the connection has ended.
    pub(crate) ended: CancellationToken,
    dialect: Mutex<Dialect>,
    queue: mpsc::UnboundedSender<Frame>,
    ahead: mpsc::Sender<Frame>,
    has_written: AtomicBool,
}

/// The frames that wait to be written.
pub(super) struct Outbox {
    queue: mpsc::UnboundedReceiver<Frame>,
    ahead: mpsc::Receiver<Frame>,
}

impl Link {
    pub(super) fn new(session: Session) -> (Arc<Self>, Outbox) {
        let (queue, ahead) = (mpsc::unbounded_channel(), mpsc::channel(AHEAD_MAX));
        let link = Self {
            session: Arc::new(session),
            ended: CancellationToken::new(),
            dialect: Mutex::new(Dialect::FIRST),
            queue: queue.0,
            ahead: ahead.0,
            has_written: AtomicBool::new(false),
        };
        let (queue, ahead) = (queue.1, ahead.1);
        (Arc::new(link), Outbox { queue, ahead })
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

    /// Runs a task that ends with the connection at the latest.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) -> tokio::task::JoinHandle<Option<()>> {
        tokio::spawn(self.ended.clone().run_until_cancelled_owned(task))
    }

    /// Whether a frame was written since the last call.
    pub(super) fn take_has_written(&self) -> bool {
        self.has_written.swap(false, Ordering::Relaxed)
    }
}

impl Outbox {
    /// Writes frames until the stream fails.
    pub(super) async fn write(mut self, link: &Link, mut stream: impl AsyncWrite + Unpin) -> io::Result<()> {
        loop {
            let first = tokio::select! {
                biased;
                Some(frame) = self.ahead.recv() => frame,
                Some(frame) = self.queue.recv() => frame,
                else => return Ok(()),
            };
            let mut bytes = Vec::new();
            first.encode(&mut bytes);
            // Caliper, which stays at version 1, reads only the first frame of a TLS record.
            while link.dialect().version > 1
                && bytes.len() < WRITE_BYTES
                && let Ok(next) = self.queue.try_recv()
            {
                next.encode(&mut bytes);
            }
            stream.write_all(&bytes).await?;
            stream.flush().await?;
            link.has_written.store(true, Ordering::Relaxed);
        }
    }
}
