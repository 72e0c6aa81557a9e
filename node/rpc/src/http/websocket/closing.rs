//! Closes a WebSocket with an error status and a reason.
//!
//! jsonrpsee has no API for this. When its input ends, it sends what is queued and then a "normal closure" frame, after
//! which clients do not reconnect. This module replaces that frame as it is written.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use parking_lot::Mutex;
use tokio::io::AsyncWrite;

/// The "normal closure" WebSocket frame, which jsonrpsee writes in one piece. No JSON ends in these bytes, so they
/// cannot be mistaken for data.
const NORMAL: [u8; 4] = [0x88, 2, 0x03, 0xe8];
/// The WebSocket close code for a server that cannot fulfil a request (RFC 6455, 7.4.1).
const STATUS: [u8; 2] = 1011_u16.to_be_bytes();
/// The maximum length of a close reason. A control frame holds 125 bytes, two of which are the status code.
const REASON_BYTES_MAX: usize = 123;

/// The unwritten bytes of the close frame with which the server ends a WebSocket, or `None` if it is not closing.
#[derive(Debug, Default)]
pub(crate) struct Closing(Mutex<Option<Bytes>>);

impl Closing {
    /// Prepares a close frame with this reason, unless one is already prepared. `reason` must be ASCII, because it may
    /// be truncated at any byte.
    pub(crate) fn begin(&self, reason: &str) {
        let reason = reason.get(..REASON_BYTES_MAX).unwrap_or(reason).as_bytes();
        let head = [0x88, (STATUS.len() + reason.len()) as u8];
        let frame = [head.as_slice(), &STATUS, reason].concat();
        self.0.lock().get_or_insert(frame.into());
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Writes `bytes` to the stream. If they are jsonrpsee's normal close frame and a reason has been set, writes the
    /// frame with that reason instead.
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
