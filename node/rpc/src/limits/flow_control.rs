//! Back-pressure on one connection: reading pauses while too many of its requests are in flight or its responses are unread. This bounds
//! the memory that a WebSocket client can occupy. It can also close or abort the connection.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll};

use futures::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::http::websocket::{Closing, Handshake};
use crate::limits::permits::Permit;
use crate::limits::response_budget::Reservation;
use crate::limits::unread::ConnectionBacklog;

/// The back-pressure state of one connection: its in-flight requests and unread responses. It also lets other tasks
/// close the connection.
#[derive(Debug, Default)]
pub(crate) struct FlowControl {
    requests: AtomicUsize,
    /// The bytes read since the connection last had no request in flight.
    bytes: AtomicUsize,
    /// Whether a write is blocked because the client is not reading.
    stalled: AtomicBool,
    /// Whether the connection was aborted, so that all reads and writes fail.
    aborted: AtomicBool,
    reader: AtomicWaker,
    writer: AtomicWaker,
    /// The size of the responses that the client has not read yet.
    pub(crate) unread: ConnectionBacklog,
    pub(crate) handshake: Handshake,
    pub(crate) closing: Closing,
    /// The reservations in the server's memory budget for large WebSocket requests that are still being handled.
    memory: Mutex<Vec<Permit>>,
}

impl FlowControl {
    /// Counts a request as in flight until the returned guard is dropped.
    pub(crate) fn begin_request(self: &Arc<Self>) -> RequestGuard {
        self.requests.fetch_add(1, Ordering::AcqRel);
        RequestGuard(Arc::clone(self))
    }

    /// Takes over the memory reservation of a WebSocket message that jsonrpsee has read, and keeps it until the
    /// connection has no request in flight.
    pub(crate) fn hold_memory(&self, memory: &mut Vec<Permit>) {
        self.memory.lock().append(memory);
    }

    /// Returns the memory reserved for received messages to the shared budget if no request is in flight. It is also
    /// called periodically, because a malformed message starts no request whose end would release its memory.
    pub(crate) fn release_idle_memory(&self) {
        if self.requests.load(Ordering::Acquire) == 0 {
            self.memory.lock().clear();
        }
    }

    /// Adds a response of `bytes` bytes to the connection's backlog, with the `memory` that was reserved for it. If it
    /// needs much more and the budget has no room, the connection is aborted, because the response already exists.
    pub(crate) fn queue(&self, bytes: usize, memory: Option<Reservation>) {
        let mut memory = memory.or_else(|| Some(self.unread.account()?.reservation()));
        if memory.as_mut().is_some_and(|memory| !memory.try_resize(bytes)) {
            self.abort();
        }
        self.unread.push(bytes, memory);
    }

    /// Closes a WebSocket gracefully: stops reading, sends what is queued, and then sends a close frame with `reason`.
    pub(crate) fn close(&self, reason: &str) {
        self.closing.begin(reason);
        self.reader.wake();
    }

    /// Ends the connection: the next read or write fails with `ConnectionAborted`.
    pub(crate) fn abort(&self) {
        self.aborted.store(true, Ordering::Release);
        self.reader.wake();
        self.writer.wake();
    }

    /// Waits until [`Self::abort`] is called. This is for transports that do not read through [`FlowControlled`].
    pub(crate) async fn aborted(&self) {
        std::future::poll_fn(|cx| {
            self.reader.register(cx.waker());
            self.check().map_or(Poll::Ready(()), |()| Poll::Pending)
        })
        .await;
    }

    /// Fails if the connection was aborted. Also registers the writer's waker, so that a later abort interrupts a
    /// blocked write.
    fn check_writer(&self, cx: &Context<'_>) -> io::Result<()> {
        self.writer.register(cx.waker());
        self.check()
    }

    fn check(&self) -> io::Result<()> {
        if self.aborted.load(Ordering::Acquire) {
            Err(io::Error::from(io::ErrorKind::ConnectionAborted))
        } else {
            Ok(())
        }
    }

    fn set_stalled(&self, stalled: bool) {
        if self.stalled.swap(stalled, Ordering::AcqRel) && !stalled {
            self.reader.wake();
        }
    }
}

/// Counts one request as in flight until dropped.
#[derive(Debug)]
pub(crate) struct RequestGuard(Arc<FlowControl>);

impl Drop for RequestGuard {
    fn drop(&mut self) {
        if self.0.requests.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.bytes.store(0, Ordering::Release);
            self.0.release_idle_memory();
        }
        self.0.reader.wake();
    }
}

/// A stream that is read only while its [`FlowControl`] allows it.
pub(crate) struct FlowControlled<S> {
    stream: S,
    flow: Arc<FlowControl>,
    /// The number and total bytes of in-flight requests at which reading pauses, if set.
    limits: Option<(usize, usize)>,
}

impl<S> FlowControlled<S> {
    pub(crate) fn new(stream: S, flow: Arc<FlowControl>) -> Self {
        Self {
            stream,
            flow,
            limits: None,
        }
    }

    /// Makes the stream pause reading while `requests` requests, or more than `bytes` bytes of requests, are in flight.
    pub(crate) fn pausing_at(self, requests: usize, bytes: usize) -> Self {
        let limits = Some((requests, bytes));
        Self { limits, ..self }
    }

    fn is_paused(&self) -> bool {
        let requests = self.flow.requests.load(Ordering::Acquire);
        let is_reached = |(count, bytes)| requests >= count || self.flow.bytes.load(Ordering::Acquire) > bytes;
        self.flow.stalled.load(Ordering::Acquire) || (requests > 0 && self.limits.is_some_and(is_reached))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for FlowControlled<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        // Register the waker before checking, so that a wake-up in between is not lost.
        self.flow.reader.register(cx.waker());
        self.flow.check()?;
        if self.flow.closing.has_begun() {
            return Poll::Ready(Ok(()));
        }
        if self.is_paused() {
            return Poll::Pending;
        }
        let before = buffer.filled().len();
        let result = Pin::new(&mut self.stream).poll_read(cx, buffer);
        self.flow
            .bytes
            .fetch_add(buffer.filled().len().saturating_sub(before), Ordering::AcqRel);
        result
    }
}

impl<S: AsyncWrite + Unpin> FlowControlled<S> {
    fn track_stall<T>(&mut self, written: Poll<T>) -> Poll<T> {
        self.flow.set_stalled(written.is_pending());
        written
    }

    fn count(&mut self, offered: usize, written: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        if let Poll::Ready(Ok(bytes)) = &written {
            self.flow.unread.release(*bytes);
        } else if let unknown @ 1.. = offered.saturating_sub(self.flow.unread.bytes()) {
            // The errors that jsonrpsee generates itself are first seen here, and they echo request ids of any length.
            self.flow.queue(unknown, None);
        }
        self.track_stall(written)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for FlowControlled<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.flow.check_writer(cx)?;
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.count(bytes.len(), written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.flow.check_writer(cx)?;
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, slices);
        self.count(slices.iter().map(|slice| slice.len()).sum(), written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.flow.check_writer(cx)?;
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        if flushed.is_ready() {
            self.flow.unread.release_memory();
        }
        self.track_stall(flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.flow.check_writer(cx)?;
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn is_readable(stream: &mut FlowControlled<tokio::io::DuplexStream>) -> bool {
        let mut byte = [0];
        let read = stream.read_exact(&mut byte);
        futures::future::poll_immediate(read).await.is_some()
    }

    #[tokio::test]
    async fn reading_pauses_when_request_limit_is_reached() {
        let (mut client, server) = tokio::io::duplex(64);
        client.write_all(b"abc").await.unwrap();
        let flow = Arc::new(FlowControl::default());
        let mut stream = FlowControlled::new(server, Arc::clone(&flow)).pausing_at(2, 1000);
        let first = flow.begin_request();
        assert!(is_readable(&mut stream).await);
        let _second = flow.begin_request();
        assert!(!is_readable(&mut stream).await);
        drop(first);
        assert!(is_readable(&mut stream).await);
    }

    #[tokio::test]
    async fn reading_pauses_when_byte_limit_is_reached() {
        let (mut client, server) = tokio::io::duplex(64);
        client.write_all(b"abcd").await.unwrap();
        let flow = Arc::new(FlowControl::default());
        let mut stream = FlowControlled::new(server, Arc::clone(&flow)).pausing_at(9, 1);
        let request = flow.begin_request();
        assert!(is_readable(&mut stream).await);
        assert!(is_readable(&mut stream).await);
        assert!(!is_readable(&mut stream).await);
        drop(request);
        assert!(is_readable(&mut stream).await);
    }

    #[tokio::test]
    async fn abort_ends_a_write_that_waits() {
        let (_client, server) = tokio::io::duplex(4);
        let flow = Arc::new(FlowControl::default());
        let mut stream = FlowControlled::new(server, Arc::clone(&flow));
        let waiting = tokio::spawn(async move { stream.write_all(b"12345678").await.map_err(|e| e.kind()) });
        tokio::task::yield_now().await;
        flow.abort();
        let ended = tokio::time::timeout(std::time::Duration::from_secs(60), waiting).await;
        assert_eq!(ended.unwrap().unwrap(), Err(io::ErrorKind::ConnectionAborted));
    }

    #[tokio::test]
    async fn abort_ends_a_read_that_waits() {
        let (_client, server) = tokio::io::duplex(4);
        let flow = Arc::new(FlowControl::default());
        let mut stream = FlowControlled::new(server, Arc::clone(&flow));
        let waiting = tokio::spawn(async move { stream.read_u8().await.map_err(|e| e.kind()) });
        tokio::task::yield_now().await;
        flow.abort();
        assert_eq!(waiting.await.unwrap(), Err(io::ErrorKind::ConnectionAborted));
    }

    #[tokio::test]
    async fn nothing_is_read_from_a_client_that_takes_no_answers() {
        let (mut client, server) = tokio::io::duplex(4);
        client.write_all(b"ab").await.unwrap();
        let mut stream = FlowControlled::new(server, Arc::new(FlowControl::default()));
        let stuck = futures::future::poll_immediate(stream.write_all(b"12345678")).await;
        assert!(stuck.is_none());
        assert!(!is_readable(&mut stream).await);
        let mut taken = [0; 4];
        client.read_exact(&mut taken).await.unwrap();
        stream.write_all(b"5678").await.unwrap();
        assert!(is_readable(&mut stream).await);
    }
}
