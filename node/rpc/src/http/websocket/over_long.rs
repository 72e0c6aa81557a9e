//! Handles a WebSocket frame that exceeds the request size limit. The frame is discarded as it arrives, and replaced by
//! a short request with the same id that yields an error. Clients match responses by id, and would wait forever after
//! an error without one.

use bytes::{BufMut, Bytes, BytesMut};
use serde_json::{Value, json};

/// The internal method that stands in for an oversized WebSocket request, and always returns an error. JSON-RPC 2.0,
/// section 4, reserves names that begin with `rpc.`.
pub(crate) const OVER_LONG: &str = "rpc.overLong";
/// The number of bytes kept from each end of an oversized payload, in order to find the request id.
const END_BYTES: usize = 128;

/// An oversized WebSocket frame that is being discarded. Only its first and last bytes are kept, to find the request
/// id.
#[derive(Debug)]
pub(super) struct OverLong {
    mask: [u8; 4],
    payload: usize,
    read: usize,
    head: Vec<u8>,
    tail: Vec<u8>,
}

impl OverLong {
    /// Starts to discard a frame with this masking key and `payload` bytes.
    pub(super) const fn new(mask: [u8; 4], payload: usize) -> Self {
        Self {
            mask,
            payload,
            read: 0,
            head: Vec::new(),
            tail: Vec::new(),
        }
    }

    /// Discards the oversized frame's payload from `bytes`. Once all of it has arrived, returns a substitute frame with
    /// a JSON-RPC call that the server answers with a size-limit error.
    pub(super) fn discard(&mut self, bytes: &mut BytesMut) -> Option<Bytes> {
        let piece = bytes.split_to(bytes.len().min(self.payload - self.read));
        let unmasked = |from: usize, to: usize| {
            let offsets = from.max(self.read)..to.min(self.read + piece.len());
            offsets.filter_map(|offset| Some(piece.get(offset - self.read)? ^ self.mask.get(offset % 4)?))
        };
        self.head.extend(unmasked(0, END_BYTES));
        self.tail
            .extend(unmasked(self.payload.saturating_sub(END_BYTES), self.payload));
        self.read += piece.len();
        (self.read == self.payload).then(|| self.replacement())
    }

    /// Extracts the JSON-RPC id from the retained start or end of the payload. Returns null for a batch, or if no id is
    /// found.
    fn id(&self) -> Value {
        let head = String::from_utf8_lossy(&self.head);
        let tail = String::from_utf8_lossy(&self.tail);
        let ends = [
            head.split('[').next().and_then(|it| it.split("\"params\"").next()),
            tail.rsplit(']').next(),
        ];
        let found = ends.into_iter().flatten().find_map(|end| {
            let value = end.split_once("\"id\"")?.1.trim_start().strip_prefix(':')?;
            // The delimiter shows that the value is not cut off.
            serde_json::from_str::<Value>(value.split_once([',', '}'])?.0).ok()
        });
        found.filter(|id| id.is_u64() || id.is_string()).unwrap_or_default()
    }

    /// Builds the text frame that replaces the oversized one: a call of `OVER_LONG` with the same id, masked with
    /// zeros.
    fn replacement(&self) -> Bytes {
        let request = json!({"jsonrpc": "2.0", "id": self.id(), "method": OVER_LONG}).to_string();
        let mut frame = BytesMut::from(&[0x81][..]);
        match u8::try_from(request.len()) {
            Ok(length @ ..126) => frame.put_u8(0x80 | length),
            _ => {
                frame.put_u8(0x80 | 126);
                frame.put_u16(request.len() as u16);
            }
        }
        frame.put_u32(0);
        frame.put_slice(request.as_bytes());
        frame.freeze()
    }
}
