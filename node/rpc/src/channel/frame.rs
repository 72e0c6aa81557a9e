//! The frame format of the channel protocol: `length u32 | kind u16 | seq, 32 bytes | result i32 | body`, big-endian.
//! The length includes the header, and `seq` matches a response to its request.

use bytes::{Buf, BufMut, Bytes};

pub(crate) use crate::amop::{Seq, split_topic, with_topic};

pub(crate) const HEADER_BYTES: usize = 42;
/// The maximum frame length, as in FISCO. A greater length is treated as a corrupt stream.
const FRAME_BYTES_MAX: usize = 100 << 20;

/// The values of a channel frame's `kind` field.
pub(crate) mod kind {
    pub(crate) const RPC: u16 = 0x12;
    pub(crate) const HEARTBEAT: u16 = 0x13;
    pub(crate) const HANDSHAKE: u16 = 0x14;
    pub(crate) const REGISTER_FILTER: u16 = 0x15;
    pub(crate) const UNREGISTER_FILTER: u16 = 0x16;
    pub(crate) const AMOP_REQUEST: u16 = 0x30;
    pub(crate) const AMOP_ANSWER: u16 = 0x31;
    pub(crate) const TOPICS: u16 = 0x32;
    pub(crate) const AMOP_MULTICAST: u16 = 0x35;
    pub(crate) const AMOP_CHECK: u16 = 0x37;
    pub(crate) const AMOP_VERDICT: u16 = 0x38;
    pub(crate) const AMOP: [u16; 5] = [AMOP_REQUEST, AMOP_ANSWER, AMOP_MULTICAST, AMOP_CHECK, AMOP_VERDICT];
    pub(crate) const RECEIPT: u16 = 0x1000;
    pub(crate) const BLOCK: u16 = 0x1001;
    pub(crate) const EVENTS: u16 = 0x1002;
}

/// The request id (seq) of a frame that the node sends unsolicited.
pub(crate) const NO_SEQ: Seq = [b'0'; 32];

/// The decoded header of a channel frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) kind: u16,
    pub(crate) seq: Seq,
    pub(crate) result: i32,
    pub(crate) body_bytes: usize,
}

/// The error for a frame header whose length is out of range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a frame announces {0} bytes; {HEADER_BYTES} to {FRAME_BYTES_MAX} are accepted")]
pub(crate) struct BadLength(usize);

impl Header {
    pub(crate) fn parse(bytes: &[u8; HEADER_BYTES]) -> Result<Self, BadLength> {
        let mut bytes = &bytes[..];
        let length = bytes.get_u32() as usize;
        if !(HEADER_BYTES..=FRAME_BYTES_MAX).contains(&length) {
            return Err(BadLength(length));
        }
        let kind = bytes.get_u16();
        let mut seq = NO_SEQ;
        bytes.copy_to_slice(&mut seq);
        Ok(Self {
            kind,
            seq,
            result: bytes.get_i32(),
            body_bytes: length - HEADER_BYTES,
        })
    }

    pub(crate) fn with_body(self, body: Bytes) -> Frame {
        Frame {
            result: self.result,
            ..Frame::new(self.kind, self.seq, body)
        }
    }
}

/// One message of the channel protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Frame {
    pub(crate) kind: u16,
    pub(crate) seq: Seq,
    /// The result code: 0, or an error of the channel protocol itself. JSON-RPC errors are in the body.
    pub(crate) result: i32,
    pub(crate) body: Bytes,
}

impl Frame {
    /// Creates a frame with the result code 0 (success).
    pub(crate) fn new(kind: u16, seq: Seq, body: impl Into<Bytes>) -> Self {
        Self {
            kind,
            seq,
            result: 0,
            body: body.into(),
        }
    }

    /// Creates a frame with a JSON body.
    pub(crate) fn json(kind: u16, seq: Seq, json: Box<serde_json::value::RawValue>) -> Self {
        Self::new(kind, seq, String::from(Box::<str>::from(json)))
    }

    /// Returns the encoded length of the frame, including its header.
    pub(crate) fn bytes(&self) -> usize {
        HEADER_BYTES + self.body.len()
    }

    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        out.reserve(self.bytes());
        out.put_u32(u32::try_from(self.bytes()).unwrap_or(u32::MAX));
        out.put_u16(self.kind);
        out.put_slice(&self.seq);
        out.put_i32(self.result);
        out.put_slice(&self.body);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_has_fiscos_layout() {
        let frame = Frame {
            result: -2,
            ..Frame::new(kind::BLOCK, NO_SEQ, with_topic("ab", b"c"))
        };
        let mut bytes = Vec::new();
        frame.clone().encode(&mut bytes);
        let expected: [&[u8]; 3] = [b"\0\0\0\x2e\x10\x01", &NO_SEQ, b"\xff\xff\xff\xfe\x03abc"];
        assert_eq!(bytes, expected.concat());
        let (head, body) = bytes.split_first_chunk().unwrap();
        assert_eq!(Header::parse(head).unwrap().with_body(body.to_vec().into()), frame);
        assert_eq!(split_topic(body), Some(("ab", &b"c"[..])));
    }

    #[test]
    fn topic_must_fit_into_its_body() {
        for body in [&b""[..], b"\0a", b"\x03a"] {
            assert_eq!(split_topic(body), None);
        }
    }
}
