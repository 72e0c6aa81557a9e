//! Encodes and decodes *frames*, the length-prefixed messages on a peer connection. Each has this layout:
//!
//! | bytes | field |
//! | --- | --- |
//! | 4 | length of what follows, big-endian |
//! | 1 | version of this layout, [`VERSION`] |
//! | 4 | group, or 0 for frames that belong to no group |
//! | 2 | module: the receiving component, or the message type in group 0 |
//! | 4 | sequence number |
//! | … | payload |

use bytes::{Buf as _, Bytes, BytesMut};

/// The version of the frame format, which every frame header carries.
pub(crate) const VERSION: u8 = 1;

/// The size of a frame header in bytes, including the length field.
pub(crate) const HEADER_BYTES: usize = 15;

/// The group number that marks control frames and other frames that belong to no group.
pub(crate) const CONTROL_GROUP: u32 = 0;

/// The maximum payload of a control frame in bytes. It is enough to announce the maximum number of groups.
pub(crate) const CONTROL_PAYLOAD_BYTES: usize = 64 << 10;

/// The maximum payload of a frame about the agencies' bundles (their signed data). The longest such message is a list
/// of all 8,320 bundles that a node can hold.
pub(crate) const BUNDLE_PAYLOAD_BYTES: usize = 1 << 20;

/// Payloads shorter than this are copied out of the read buffer: a slice of it would keep the whole buffer alive.
const COPY_BELOW_BYTES: usize = 4 << 10;

/// The message types of frames that belong to no group, which are sent in the header's module field.
pub(crate) mod control {
    /// The first frame in each direction: the sender's identity, and whether the connection is for consensus or bulk
    /// data.
    pub(crate) const HELLO: u16 = 1;
    /// A frame that is sent in place of the answering hello to refuse a connection. It carries the reason.
    pub(crate) const REFUSE: u16 = 2;
    /// Requests a pong.
    pub(crate) const PING: u16 = 3;
    /// The reply to a ping.
    pub(crate) const PONG: u16 = 4;
    /// A frame that announces those of the sender's groups that the recipient may know of.
    pub(crate) const GROUPS: u16 = 5;
    /// A frame with the sender's current certificates and the hash of its trusted roots.
    pub(crate) const CERTIFICATE_UPDATE: u16 = 6;
    /// A message between client applications (FISCO's AMOP), which belongs to no group. The network carries it on the
    /// bulk-data connection without interpreting it.
    pub(crate) const AMOP: u16 = 7;
    /// A message for exchanging the agencies' bundles (their signed public data). The network carries it on the
    /// bulk-data connection without interpreting it.
    pub(crate) const BUNDLES: u16 = 8;
}

/// One message on a peer connection, addressed to one component (module) of a group, such as its consensus.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Frame {
    pub(crate) group: u32,
    pub(crate) module: u16,
    pub(crate) sequence: u32,
    pub(crate) payload: Bytes,
}

impl Frame {
    /// Creates a control frame, which belongs to no group. `module` is one of the message types in `control`.
    pub(crate) const fn control(module: u16, payload: Bytes) -> Self {
        Self {
            group: CONTROL_GROUP,
            module,
            sequence: 0,
            payload,
        }
    }

    /// Returns the frame's encoded size in bytes, including its header.
    pub(crate) const fn wire_bytes(&self) -> usize {
        HEADER_BYTES + self.payload.len()
    }

    /// Encodes the frame's header. The length fits into 32 bits, because payloads are limited to far less than 4 GiB
    /// when they are queued.
    pub(crate) fn header(&self) -> [u8; HEADER_BYTES] {
        let mut header = [0; HEADER_BYTES];
        let length = u32::try_from(self.wire_bytes() - 4).unwrap_or(u32::MAX);
        let (length_at, rest) = header.split_at_mut(4);
        let (version_at, rest) = rest.split_at_mut(1);
        let (group_at, rest) = rest.split_at_mut(4);
        let (module_at, sequence_at) = rest.split_at_mut(2);
        length_at.copy_from_slice(&length.to_be_bytes());
        version_at.copy_from_slice(&[VERSION]);
        group_at.copy_from_slice(&self.group.to_be_bytes());
        module_at.copy_from_slice(&self.module.to_be_bytes());
        sequence_at.copy_from_slice(&self.sequence.to_be_bytes());
        header
    }
}

/// An invalid frame header. The connection cannot be read any further after it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("a frame of {found} bytes after its length, at least {} are a header", HEADER_BYTES - 4)]
    Short { found: usize },
    #[error("a frame of layout version {found}, accepted is {VERSION}")]
    Version { found: u8 },
    #[error("a payload of {found} bytes for module {module} of group {group}, at most {limit} are accepted")]
    Long {
        group: u32,
        module: u16,
        found: usize,
        limit: usize,
    },
}

/// Removes and returns the first frame in `buffer`, or returns `None` if it is still incomplete.
///
/// `payload_limit` gives the maximum payload for a group and module. It is checked as soon as the header has arrived,
/// before any memory is allocated for the payload.
pub(crate) fn take_frame(
    buffer: &mut BytesMut,
    payload_limit: impl FnOnce(u32, u16) -> usize,
) -> Result<Option<Frame>, FrameError> {
    let mut header = buffer.as_ref();
    if header.len() < 4 {
        return Ok(None);
    }
    let length = usize::try_from(header.get_u32()).unwrap_or(usize::MAX);
    if length < HEADER_BYTES - 4 {
        return Err(FrameError::Short { found: length });
    }
    if header.len() < HEADER_BYTES - 4 {
        return Ok(None);
    }
    let version = header.get_u8();
    if version != VERSION {
        return Err(FrameError::Version { found: version });
    }
    let group = header.get_u32();
    let module = header.get_u16();
    let sequence = header.get_u32();
    let found = length - (HEADER_BYTES - 4);
    let limit = payload_limit(group, module);
    if found > limit {
        return Err(FrameError::Long {
            group,
            module,
            found,
            limit,
        });
    }
    if header.len() < found {
        return Ok(None);
    }
    buffer.advance(HEADER_BYTES);
    let payload = if found < COPY_BELOW_BYTES {
        let copy = Bytes::copy_from_slice(buffer.get(..found).unwrap_or_default());
        buffer.advance(found);
        copy
    } else {
        buffer.split_to(found).freeze()
    };
    Ok(Some(Frame {
        group,
        module,
        sequence,
        payload,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wire(frame: &Frame) -> BytesMut {
        let mut bytes = BytesMut::from(&frame.header()[..]);
        bytes.extend_from_slice(&frame.payload);
        bytes
    }

    fn sample(payload: usize) -> Frame {
        Frame {
            group: 7,
            module: 9,
            sequence: 11,
            payload: vec![5; payload].into(),
        }
    }

    #[test]
    fn a_frame_reads_back_as_it_was_written() {
        for payload in [0, 1, COPY_BELOW_BYTES - 1, COPY_BELOW_BYTES, 100_000] {
            let frame = sample(payload);
            let mut bytes = wire(&frame);
            bytes.extend_from_slice(b"next");
            assert_eq!(take_frame(&mut bytes, |_, _| 100_000), Ok(Some(frame)));
            assert_eq!(bytes.as_ref(), b"next");
        }
    }

    #[test]
    fn a_part_of_a_frame_waits_for_the_rest() {
        let whole = wire(&sample(20));
        for end in 0..whole.len() {
            let mut part = BytesMut::from(&whole[..end]);
            assert_eq!(take_frame(&mut part, |_, _| 20), Ok(None));
            assert_eq!(part.len(), end);
        }
    }

    #[test]
    fn an_over_long_frame_is_refused_by_its_header_alone() {
        let mut header = BytesMut::from(&wire(&sample(21))[..HEADER_BYTES]);
        let error = take_frame(&mut header, |_, _| 20).unwrap_err();
        assert_eq!(
            error,
            FrameError::Long {
                group: 7,
                module: 9,
                found: 21,
                limit: 20
            }
        );
    }

    #[test]
    fn bytes_that_are_no_frame_are_refused() {
        let mut short = BytesMut::from(&[0, 0, 0, 10][..]);
        assert_eq!(take_frame(&mut short, |_, _| 20), Err(FrameError::Short { found: 10 }));
        let mut other = wire(&sample(0));
        other[4] = 2;
        assert_eq!(take_frame(&mut other, |_, _| 20), Err(FrameError::Version { found: 2 }));
    }
}
