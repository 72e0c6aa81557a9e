//! The stream wrapper that buffers WebSocket messages between the socket and jsonrpsee.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::frames::{Frames, Message};
use crate::http::body::permits_for;
use crate::limits::decode_queue::DecodeQueue;
use crate::limits::flow_control::FlowControl;
use crate::limits::permits::{ClientId, Permit};
use crate::session::ListenerContext;

/// The maximum number of bytes in one read from the socket.
const READ_BYTES: usize = 16 << 10;

/// A stream wrapper that passes HTTP through unchanged, and after a WebSocket upgrade yields only complete messages.
pub(crate) struct WholeMessages<S> {
    stream: S,
    context: Arc<ListenerContext>,
    flow: Arc<FlowControl>,
    client_id: ClientId,
    frames: Frames,
    /// The part of the current complete message that jsonrpsee has not read yet.
    whole: Bytes,
    queue: DecodeQueue,
    /// A task that must finish before the buffered message is decoded. It waits in the queue that shares decoding time
    /// fairly among clients.
    turn: Option<AbortOnDropHandle<()>>,
    memory: Vec<Permit>,
    /// The time by which a large message must have arrived completely, so that it cannot occupy the shared memory
    /// budget indefinitely.
    deadline: Option<Pin<Box<Sleep>>>,
    /// Whether a read has failed and the buffer was discarded. Frame boundaries are then lost, so all later reads fail.
    has_failed: bool,
}

impl<S> WholeMessages<S> {
    pub(crate) fn new(stream: S, context: Arc<ListenerContext>, flow: Arc<FlowControl>, client_id: ClientId) -> Self {
        Self {
            queue: context.decode_queues.queue(&client_id),
            turn: None,
            stream,
            context,
            flow,
            client_id,
            frames: Frames::default(),
            whole: Bytes::new(),
            memory: Vec::new(),
            deadline: None,
            has_failed: false,
        }
    }

    /// Buffers received bytes and charges them to the server's memory budget for requests. Fails, which closes the
    /// connection, if the client can reserve no more.
    fn hold(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.frames.push(bytes);
        while self.memory.len() < permits_for(self.frames.len()) {
            let permit = self.context.bodies.try_acquire(&self.client_id);
            self.memory
                .push(permit.ok_or_else(|| io::Error::other("the node is receiving too many large requests at once"))?);
        }
        Ok(())
    }
}

impl<S: AsyncRead + Unpin> WholeMessages<S> {
    /// Reads until the stream ends, or until a complete message is buffered and has passed the queue that shares
    /// decoding time fairly among clients.
    fn poll_message(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.whole.is_empty() {
            if let Some(Message { bytes, frames }) = self.frames.pop(self.context.limits.body_bytes as usize)? {
                self.turn = self.queue.charge(bytes.len(), frames);
                self.whole = bytes;
                self.deadline = None;
                break;
            }
            if !self.memory.is_empty() {
                let deadline = self
                    .deadline
                    .get_or_insert_with(|| Box::pin(sleep(self.context.limits.arrival_timeout)));
                if deadline.as_mut().poll(cx).is_ready() {
                    return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
                }
            }
            let mut chunk = [0; READ_BYTES];
            let mut chunk = ReadBuf::new(&mut chunk);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut chunk))?;
            if chunk.filled().is_empty() {
                return Poll::Ready(Ok(()));
            }
            self.hold(chunk.filled())?;
        }
        if let Some(turn) = &mut self.turn {
            let ended = ready!(Pin::new(turn).poll(cx));
            self.turn = None;
            ended?;
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WholeMessages<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if !this.flow.handshake.is_upgraded() {
            let before = buffer.filled().len();
            ready!(Pin::new(&mut this.stream).poll_read(cx, buffer))?;
            this.flow
                .handshake
                .record_read(buffer.filled().get(before..).unwrap_or_default());
            return Poll::Ready(Ok(()));
        }
        if let Some(client_id) = this.flow.handshake.take_client() {
            this.queue = this.context.decode_queues.queue(&client_id);
            this.client_id = client_id;
        }
        if this.has_failed {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        if let Err(error) = ready!(this.poll_message(cx)) {
            // Release the permits now. jsonrpsee drops this stream only later, and other large messages could fail in
            // the meantime.
            this.memory.clear();
            this.frames = Frames::default();
            this.has_failed = true;
            return Poll::Ready(Err(error));
        }
        buffer.put_slice(&this.whole.split_to(buffer.remaining().min(this.whole.len())));
        if this.whole.is_empty() {
            this.flow.hold_memory(&mut this.memory);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WholeMessages<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.flow.handshake.record_write();
        this.flow.closing.poll_write(&mut this.stream, cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.flow.handshake.record_write();
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
