//! A frame that is longer than a request may be. It is discarded as it arrives, and a short request with its id takes its place: clients
//! match answers by id, and would wait forever after an error without one.

use bytes::{BufMut, Bytes, BytesMut};
use serde_json::{Value, json};

/// The method of the short request. JSON-RPC 2.0, section 4, reserves names that begin with `rpc.`.
pub(crate) const OVER_LONG: &str = "rpc.overLong";
/// Bytes of the payload that are kept at each end.
const END_BYTES: usize = 128;

/// One such frame while it arrives.
#[derive(Debug)]
pub(super) struct OverLong {
    mask: [u8; 4],
    payload: usize,
    read: usize,
    head: Vec<u8>,
    tail: Vec<u8>,
}

impl OverLong {
    /// A frame with this mask and so many bytes of payload.
    pub(super) const fn new(mask: [u8; 4], payload: usize) -> Self {
        Self {
            mask,
            payload,
            read: 0,
            head: Vec::new(),
            tail: Vec::new(),
        }
    }

    /// Takes its payload from `bytes`. Returns the frame that replaces it when it has ended.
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

    /// The id before or after the parameters; null for a batch, or when there is none.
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

    /// A text frame with a mask of zeros.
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
