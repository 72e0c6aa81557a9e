//! Closing a connection with a reason.
//!
//! The transport has no call for that. When its input ends, it sends what is queued and then a close frame that says "normal", after
//! which clients do not reconnect. That frame is replaced on its way out.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use parking_lot::Mutex;
use tokio::io::AsyncWrite;

/// The transport's frame, which it writes in one piece. No JSON ends in these bytes.
const NORMAL: [u8; 4] = [0x88, 2, 0x03, 0xe8];
/// The status of a server that cannot fulfil a request (RFC 6455, 7.4.1).
const STATUS: [u8; 2] = 1011_u16.to_be_bytes();
/// A control frame holds 125 bytes, with the status.
const REASON_BYTES_MAX: usize = 123;

/// The unwritten part of the close frame, once there is a reason.
#[derive(Debug, Default)]
pub(crate) struct Closing(Mutex<Option<Bytes>>);

impl Closing {
    /// The first reason counts. It is ASCII, so it can be cut anywhere.
    pub(crate) fn begin(&self, reason: &str) {
        let reason = reason.get(..REASON_BYTES_MAX).unwrap_or(reason).as_bytes();
        let head = [0x88, (STATUS.len() + reason.len()) as u8];
        let frame = [head.as_slice(), &STATUS, reason].concat();
        self.0.lock().get_or_insert(frame.into());
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Writes `bytes`, or the frame with the reason in place of the transport's.
    pub(super) fn poll_write(
        &self,
        stream: &mut (impl AsyncWrite + Unpin),
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if bytes == NORMAL
            && let Some(frame) = &mut *self.0.lock()
        {
            while !frame.is_empty() {
                match ready!(Pin::new(&mut *stream).poll_write(cx, frame))? {
                    0 => return Poll::Ready(Ok(0)),
                    written => frame.advance(written),
                }
            }
            return Poll::Ready(Ok(bytes.len()));
        }
        Pin::new(stream).poll_write(cx, bytes)
    }
}
