//! The stream between a socket and the transport.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::frames::{Frames, Message};
use crate::body::places_for;
use crate::gate::Gate;
use crate::read_turns::Queue;
use crate::session::Shared;
use crate::shares::{Asker, Place};

/// Bytes read from the socket at once.
const READ_BYTES: usize = 16 << 10;

/// Passes HTTP through, and after an upgrade whole messages only.
pub(crate) struct WholeMessages<S> {
    stream: S,
    shared: Arc<Shared>,
    gate: Arc<Gate>,
    asker: Asker,
    frames: Frames,
    /// The rest of the message that the transport is reading.
    whole: Bytes,
    queue: Queue,
    /// Ends when the transport may have that message.
    turn: Option<AbortOnDropHandle<()>>,
    room: Vec<Place>,
    /// The time by which a message that holds room must be whole.
    deadline: Option<Pin<Box<Sleep>>>,
    /// Whether a message was discarded: the bytes that follow are no frames.
    has_failed: bool,
}

impl<S> WholeMessages<S> {
    pub(crate) fn new(stream: S, shared: Arc<Shared>, gate: Arc<Gate>, asker: Asker) -> Self {
        Self {
            queue: shared.read_turns.queue(&asker),
            turn: None,
            stream,
            shared,
            gate,
            asker,
            frames: Frames::default(),
            whole: Bytes::new(),
            room: Vec::new(),
            deadline: None,
            has_failed: false,
        }
    }

    /// Fails, which ends the connection, when the client's long requests fill its share.
    fn hold(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.frames.push(bytes);
        while self.room.len() < places_for(self.frames.len()) {
            let place = self.shared.bodies.try_enter(&self.asker);
            self.room
                .push(place.ok_or_else(|| io::Error::other("too many long requests are arriving"))?);
        }
        Ok(())
    }
}

impl<S: AsyncRead + Unpin> WholeMessages<S> {
    /// Reads until there is a whole message and its turn has come, or the stream ends.
    fn poll_message(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.whole.is_empty() {
            if let Some(Message { bytes, frames }) = self.frames.pop(self.shared.limits.body_bytes as usize)? {
                self.turn = self.queue.enter(bytes.len(), frames);
                (self.whole, self.deadline) = (bytes, None);
                break;
            }
            if !self.room.is_empty() {
                let deadline = self
                    .deadline
                    .get_or_insert_with(|| Box::pin(sleep(self.shared.limits.arrival_timeout)));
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
        if !this.gate.handshake.is_upgraded() {
            let before = buffer.filled().len();
            ready!(Pin::new(&mut this.stream).poll_read(cx, buffer))?;
            this.gate
                .handshake
                .record_read(buffer.filled().get(before..).unwrap_or_default());
            return Poll::Ready(Ok(()));
        }
        if this.has_failed {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        if let Err(error) = ready!(this.poll_message(cx)) {
            // The transport drops this stream later. Until then its room would be missing, and other long messages would fail too.
            this.room.clear();
            (this.frames, this.has_failed) = (Frames::default(), true);
            return Poll::Ready(Err(error));
        }
        buffer.put_slice(&this.whole.split_to(buffer.remaining().min(this.whole.len())));
        if this.whole.is_empty() {
            this.gate.keep_room(&mut this.room);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WholeMessages<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.gate.handshake.record_write();
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.gate.handshake.record_write();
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
