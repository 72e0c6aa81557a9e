//! Finds the message boundaries in a stream of WebSocket frames (RFC 6455, 5.2), and enforces size limits. All other
//! validation is left to jsonrpsee.

use std::io;

use bytes::{Buf, Bytes, BytesMut};

use super::over_long::OverLong;
use crate::http::body::COMMAS_MAX;

/// The maximum number of frames in one WebSocket message, because jsonrpsee decodes them all without yielding. It
/// allows 16 MiB in fragments of 256 bytes.
const FRAMES_MAX: usize = 1 << 16;

/// The largest oversized frame, in bytes, that is skipped and answered with an error. A larger one closes the
/// connection.
const DISCARDED_MAX: usize = 128 << 20;

/// A complete WebSocket message, still in its wire encoding.
pub(crate) struct Message {
    pub(crate) bytes: Bytes,
    /// The number of WebSocket frames in `bytes`.
    pub(crate) frames: usize,
}

/// Buffers a client's WebSocket bytes until they form a complete message.
#[derive(Debug, Default)]
pub(crate) struct Frames {
    bytes: BytesMut,
    /// The total length of the complete frames at the start of `bytes` that have been scanned.
    scanned: usize,
    /// The number of complete frames scanned for the current message.
    frames: usize,
    /// The payload bytes received so far for a fragmented message, or `None` between messages.
    fragments: Option<usize>,
    /// The number of commas in the current message so far, a cheap bound on how many JSON values it contains.
    commas: usize,
    /// The oversized frame that is currently being discarded, if any.
    over_long: Option<OverLong>,
}

struct Header {
    is_final: bool,
    is_control: bool,
    mask: [u8; 4],
    payload: usize,
    /// The length of the frame header in bytes, without the payload.
    length: usize,
}

impl Header {
    /// Parses the WebSocket frame header at the start of `bytes`, or returns `None` if it is incomplete.
    fn read(bytes: &[u8]) -> Option<Self> {
        let mut rest = bytes;
        let first = rest.try_get_u8().ok()?;
        let second = rest.try_get_u8().ok()?;
        let payload = match second & 0x7f {
            126 => usize::from(rest.try_get_u16().ok()?),
            127 => usize::try_from(rest.try_get_u64().ok()?).unwrap_or(usize::MAX),
            short => usize::from(short),
        };
        let mask = if second & 0x80 == 0 {
            0
        } else {
            rest.try_get_u32().ok()?
        };
        Some(Self {
            is_final: first & 0x80 != 0,
            is_control: first & 0x08 != 0,
            mask: mask.to_be_bytes(),
            payload,
            length: bytes.len() - rest.len(),
        })
    }
}

impl Frames {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Returns the number of buffered bytes.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Removes and returns the next complete WebSocket message, including any control frames between its fragments.
    /// Returns `None` if more bytes are needed.
    ///
    /// An unfragmented message with more than `limit` bytes of payload is discarded. In its place comes a JSON-RPC call
    /// of the internal method `OVER_LONG`, whose handler tells the client that its request was too large.
    ///
    /// # Errors
    ///
    /// Fails if the oversized message is fragmented, a control frame or longer than `DISCARDED_MAX`. Also fails if any
    /// message has more than `FRAMES_MAX` frames or `COMMAS_MAX` commas (a cheap bound on the number of JSON values).
    pub(crate) fn pop(&mut self, limit: usize) -> io::Result<Option<Message>> {
        while self.over_long.is_none() {
            let rest = self.bytes.get(self.scanned..).unwrap_or_default();
            let Some(header) = Header::read(rest) else {
                return Ok(None);
            };
            let payload = header.payload.saturating_add(self.fragments.unwrap_or(0));
            if payload > limit {
                if self.fragments.is_some() || !header.is_final || header.is_control || payload > DISCARDED_MAX {
                    return Err(io::Error::other(format!("a message has more than {limit} bytes")));
                }
                self.bytes.advance(header.length);
                self.over_long = Some(OverLong::new(header.mask, header.payload));
                break;
            }
            let Some(masked) = rest.get(header.length..header.length.saturating_add(header.payload)) else {
                return Ok(None);
            };
            let text = masked
                .iter()
                .zip(header.mask.iter().cycle())
                .map(|(byte, mask)| byte ^ mask);
            self.commas += text.filter(|byte| *byte == b',').count();
            if self.commas > COMMAS_MAX {
                return Err(io::Error::other(format!("a message has more than {COMMAS_MAX} values")));
            }
            self.scanned += header.length + header.payload;
            self.frames += 1;
            if self.frames > FRAMES_MAX {
                return Err(io::Error::other(format!("a message has more than {FRAMES_MAX} frames")));
            }
            if !header.is_control {
                self.fragments = (!header.is_final).then_some(payload);
            }
            if self.fragments.is_none() {
                self.commas = 0;
                let length = std::mem::take(&mut self.scanned);
                return Ok(Some(self.take(length)));
            }
        }
        let replacement = self.over_long.as_mut().and_then(|frame| frame.discard(&mut self.bytes));
        self.over_long.take_if(|_| replacement.is_some());
        Ok(replacement.map(|bytes| Message { bytes, frames: 1 }))
    }

    fn take(&mut self, length: usize) -> Message {
        let bytes = self.bytes.split_to(length).freeze();
        if length > self.bytes.len() {
            // The rest would keep the allocation of a long message.
            self.bytes = BytesMut::from(self.bytes.as_ref());
        }
        let frames = std::mem::take(&mut self.frames);
        Message { bytes, frames }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lengths of the pieces that are handed on when the bytes arrive one by one.
    fn pieces(bytes: &[u8], limit: usize) -> io::Result<Vec<usize>> {
        let mut frames = Frames::default();
        let mut pieces = vec![];
        for byte in bytes.chunks(1) {
            frames.push(byte);
            pieces.extend(frames.pop(limit)?.map(|piece| piece.bytes.len()));
        }
        Ok(pieces)
    }

    #[test]
    fn message_is_held_until_its_last_byte() {
        assert_eq!(
            pieces(b"\x81\x82mask{}\x89\x00\x81\x7e\x00\x02{}\x81\x02{", 9).unwrap(),
            [8, 2, 6]
        );
        assert_eq!(
            pieces(b"\x01\x01{\x89\x00\x80\x01}", 9).unwrap(),
            [8],
            "a ping between fragments"
        );
        assert!(pieces(b"\x81\xff\0\0\0\0\x01\0\0\0mask", 1 << 24).unwrap().is_empty());
    }

    #[test]
    fn message_fails_when_it_has_too_many_frames() {
        let message = |pongs| [b"\x01\x01{", &b"\x8a\x00".repeat(pongs)[..], b"\x80\x01}"].concat();
        assert_eq!(pieces(&message(FRAMES_MAX - 2).repeat(2), 9).unwrap().len(), 2);
        assert!(pieces(&message(FRAMES_MAX - 1), 9).is_err());
    }

    #[test]
    fn over_long_frame_is_replaced_and_over_long_fragments_fail() {
        assert_eq!(pieces(b"\x81\x03abc\x81\x02{}", 2).unwrap(), [57, 4]);
        assert!(pieces(b"\x01\x02ab\x80\x01", 2).is_err());
    }
}
