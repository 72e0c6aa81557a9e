//! The hello message, exchanged before the first frame of any group. It is sent before a peer protocol is agreed, so its layout never changes.
//!
//! | bytes | field |
//! | --- | --- |
//! | 2, 2 | the oldest and the newest peer protocol of the sender |
//! | 1 | lane: 0 consensus, 1 bulk |
//! | 64 | nodeID of the sender |
//! | 8 | instance: a random number drawn at start-up, which distinguishes processes with the same nodeID |
//! | 32 | SHA-256 of its set of chain certificates |
//! | 1, … | software version, UTF-8 |
//!
//! The hello names no group, because any node of the consortium may connect. Groups are announced afterwards, in frames
//! of their own, and only to peers that may know of them. Such a frame has the number of groups (2 bytes), and then
//! each group's number (4 bytes) and genesis hash (32 bytes), in ascending order.

use std::ops::RangeInclusive;

use althing_types::text::{is_unprintable, printable};
use althing_types::{B256, GroupId, NodeId};
use bytes::{Buf, BufMut as _, Bytes, BytesMut};

use crate::api::{Lane, MAX_GROUPS, MAX_SOFTWARE_BYTES, ServedGroup};
use crate::refusal::{Refusal, RefusalReason};

/// The peer protocol versions that this release supports. A version defines all messages after the initial hello
/// (docs/guides/upgrade.md).
pub const PEER_PROTOCOLS: RangeInclusive<u16> = 1..=1;

/// The maximum length, in bytes, of the explanation that is sent with a connection refusal.
const MAX_REFUSAL_BYTES: usize = 400;

/// The first message that each side sends after the TLS handshake, with its identity and protocol versions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) protocols: RangeInclusive<u16>,
    pub(crate) lane: Lane,
    pub(crate) node_id: NodeId,
    pub(crate) instance: u64,
    pub(crate) trust_hash: [u8; 32],
    pub(crate) software: String,
}

impl Hello {
    /// Returns the newest peer protocol version that both the sender of this hello and this node (`own`) support, or
    /// fails if there is none. Both sides reach the same result.
    pub(crate) fn negotiate(&self, own: &RangeInclusive<u16>) -> Result<u16, Refusal> {
        let newest = *self.protocols.end().min(own.end());
        if self.protocols.contains(&newest) && own.contains(&newest) {
            return Ok(newest);
        }
        // Both sides log this text, so it says neither "this node" nor "the peer".
        let detail = format!(
            "node {} ({}) speaks the peer protocols {} to {}, the other node {} to {}; upgrade the one with the lower numbers, one release at a time",
            self.node_id.short(),
            self.software,
            self.protocols.start(),
            self.protocols.end(),
            own.start(),
            own.end()
        );
        Err(Refusal::new(RefusalReason::ProtocolVersion, detail).of(self.node_id))
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(110 + self.software.len());
        out.put_u16(*self.protocols.start());
        out.put_u16(*self.protocols.end());
        out.put_u8(match self.lane {
            Lane::Consensus => 0,
            Lane::Bulk => 1,
        });
        out.put_slice(self.node_id.as_bytes());
        out.put_u64(self.instance);
        out.put_slice(&self.trust_hash);
        out.put_u8(u8::try_from(self.software.len()).unwrap_or(0));
        out.put_slice(if self.software.len() <= MAX_SOFTWARE_BYTES {
            self.software.as_bytes()
        } else {
            &[]
        });
        out.freeze()
    }

    pub(crate) fn decode(mut bytes: Bytes) -> Result<Self, Refusal> {
        let mut protocol = || take(&mut bytes, "peer protocols").map(u16::from_be_bytes);
        let protocols = protocol()?..=protocol()?;
        let lane = match bytes.try_get_u8().map_err(|_| truncated("lane"))? {
            0 => Lane::Consensus,
            1 => Lane::Bulk,
            other => return Err(malformed(format!("hello: lane {other}, accepted are 0 and 1"))),
        };
        let node_id = NodeId::new(take(&mut bytes, "nodeID")?);
        let instance = bytes.try_get_u64().map_err(|_| truncated("instance"))?;
        let trust_hash = take(&mut bytes, "trust hash")?;
        let software = take_software(&mut bytes)?;
        if bytes.has_remaining() {
            return Err(malformed(format!("{} bytes after the hello", bytes.len())));
        }
        Ok(Self {
            protocols,
            lane,
            node_id,
            instance,
            trust_hash,
            software,
        })
    }
}

/// Encodes the payload of a frame that announces groups of this node to a peer.
pub(crate) fn encode_groups(groups: &[ServedGroup]) -> Bytes {
    let mut out = BytesMut::with_capacity(2 + 36 * groups.len());
    out.put_u16(u16::try_from(groups.len()).unwrap_or(u16::MAX));
    for served in groups {
        out.put_u32(served.group.get());
        out.put_slice(served.genesis_hash.as_slice());
    }
    out.freeze()
}

/// Decodes a peer's announcement of the groups that it runs.
pub(crate) fn decode_groups(mut bytes: Bytes) -> Result<Vec<ServedGroup>, Refusal> {
    let count = usize::from(bytes.try_get_u16().map_err(|_| truncated("groups"))?);
    if count > MAX_GROUPS {
        return Err(malformed(format!("{count} groups, accepted are {MAX_GROUPS}")));
    }
    let mut groups: Vec<ServedGroup> = Vec::with_capacity(count);
    for _ in 0..count {
        let number = bytes.try_get_u32().map_err(|_| truncated("group"))?;
        let group = GroupId::try_from(number).map_err(|error| malformed(error.to_string()))?;
        let genesis_hash = B256::new(take(&mut bytes, "genesis hash")?);
        if groups.last().is_some_and(|last| last.group >= group) {
            return Err(malformed(format!("group {group} is out of ascending order")));
        }
        groups.push(ServedGroup { group, genesis_hash });
    }
    if bytes.has_remaining() {
        Err(malformed(format!("{} bytes after the groups", bytes.len())))
    } else {
        Ok(groups)
    }
}

/// Encodes a connection refusal as its reason code, followed by its explanation, which may be truncated.
pub(crate) fn encode_refusal(refusal: &Refusal) -> Bytes {
    let mut out = BytesMut::new();
    out.put_u8(refusal.reason.code());
    let end = refusal.detail.floor_char_boundary(MAX_REFUSAL_BYTES);
    out.put_slice(refusal.detail.get(..end).unwrap_or_default().as_bytes());
    out.freeze()
}

/// Decodes a peer's refusal of a connection. This never fails: an unknown reason becomes `Malformed`, and the text is
/// sanitised.
pub(crate) fn decode_refusal(mut bytes: Bytes) -> Refusal {
    let reason = RefusalReason::from_code(bytes.try_get_u8().unwrap_or(u8::MAX));
    let text = String::from_utf8_lossy(bytes.get(..bytes.len().min(MAX_REFUSAL_BYTES)).unwrap_or_default());
    Refusal::new(reason, printable(&text))
}

fn take_software(bytes: &mut Bytes) -> Result<String, Refusal> {
    let length = usize::from(bytes.try_get_u8().map_err(|_| truncated("software version"))?);
    if length > MAX_SOFTWARE_BYTES || length > bytes.len() {
        return Err(malformed(format!(
            "a software version of {length} bytes, accepted are {MAX_SOFTWARE_BYTES}"
        )));
    }
    let text = String::from_utf8(bytes.split_to(length).into())
        .map_err(|_| malformed("the software version is not UTF-8".to_owned()))?;
    if text.chars().any(is_unprintable) {
        return Err(malformed("the software version has control characters".to_owned()));
    }
    Ok(text)
}

fn take<const N: usize>(bytes: &mut Bytes, what: &str) -> Result<[u8; N], Refusal> {
    let mut out = [0; N];
    bytes.try_copy_to_slice(&mut out).map_err(|_| truncated(what))?;
    Ok(out)
}

fn truncated(what: &str) -> Refusal {
    malformed(format!("the message ends before its {what}"))
}

fn malformed(detail: String) -> Refusal {
    Refusal::new(RefusalReason::Malformed, detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups() -> Vec<ServedGroup> {
        let served = |group: u32| ServedGroup {
            group: GroupId::try_from(group).unwrap(),
            genesis_hash: B256::repeat_byte(group as u8),
        };
        vec![served(1), served(2)]
    }

    fn sample() -> Hello {
        Hello {
            protocols: 14..=15,
            lane: Lane::Bulk,
            node_id: NodeId::new([3; 64]),
            instance: 42,
            trust_hash: [9; 32],
            software: "althing 0.1.0".to_owned(),
        }
    }

    #[test]
    fn fuzz_seed_decodes_under_this_protocol() {
        let seed = include_bytes!("../../../fuzz/corpus/handshake/hello");
        Hello::decode(Bytes::from_static(seed)).unwrap();
    }

    #[test]
    fn a_hello_reads_back_as_it_was_written() {
        assert_eq!(Hello::decode(sample().encode()), Ok(sample()));
    }

    #[test]
    fn a_hello_cut_anywhere_or_with_more_behind_is_malformed() {
        let whole = sample().encode();
        for end in 0..whole.len() {
            assert_eq!(
                Hello::decode(whole.slice(..end)).unwrap_err().reason,
                RefusalReason::Malformed,
                "at {end}"
            );
        }
        let mut longer = BytesMut::from(whole.as_ref());
        longer.put_u8(0);
        assert_eq!(
            Hello::decode(longer.freeze()).unwrap_err().reason,
            RefusalReason::Malformed
        );
    }

    #[test]
    fn newest_common_protocol_is_chosen_or_both_ranges_are_named() {
        for (own, chosen) in [(14..=14, 14), (9..=14, 14), (14..=15, 15), (15..=20, 15), (1..=20, 15)] {
            assert_eq!(sample().negotiate(&own), Ok(chosen));
        }
        for (own, words) in [(12..=13, "12 to 13"), (16..=17, "16 to 17")] {
            let refusal = sample().negotiate(&own).unwrap_err();
            assert_eq!(refusal.reason, RefusalReason::ProtocolVersion);
            assert!(refusal.detail.contains("14 to 15") && refusal.detail.contains(words));
        }
        let backwards = Hello {
            protocols: RangeInclusive::new(15, 14),
            ..sample()
        };
        assert!(backwards.negotiate(&(1..=20)).is_err());
    }

    #[test]
    fn recorded_frames_of_peer_protocol_1_are_read() {
        let recorded = include_bytes!("../../tests/recorded/frames/1/handshake");
        let mut stream = BytesMut::from(&recorded[..]);
        let mut next = |module| {
            let frame = crate::frame::take_frame(&mut stream, |_, _| 1 << 16).unwrap().unwrap();
            assert_eq!((frame.group, frame.module), (0, module));
            frame.payload
        };
        let hello = Hello {
            protocols: 1..=1,
            ..sample()
        };
        assert_eq!(Hello::decode(next(1)), Ok(hello));
        assert_eq!(decode_groups(next(5)), Ok(groups()));
        assert_eq!(
            decode_refusal(next(2)),
            Refusal::new(RefusalReason::ProtocolVersion, "because")
        );
    }

    #[test]
    fn groups_are_announced_once_and_in_order() {
        let groups = groups();
        assert_eq!(decode_groups(encode_groups(&groups)).as_ref(), Ok(&groups));
        for wrong in [[groups[1], groups[0]], [groups[0], groups[0]]] {
            let refusal = decode_groups(encode_groups(&wrong)).unwrap_err();
            assert_eq!(refusal.reason, RefusalReason::Malformed);
        }
    }

    #[test]
    fn a_refusal_reads_back_bounded_and_without_control_characters() {
        for reason in RefusalReason::ALL {
            let refusal = Refusal::new(reason, "because");
            assert_eq!(decode_refusal(encode_refusal(&refusal)), refusal);
        }
        let long = Refusal::new(RefusalReason::Limit, format!("\u{1b}{}", "é".repeat(1_000)));
        let read = decode_refusal(encode_refusal(&long));
        assert!(read.detail.len() <= MAX_REFUSAL_BYTES && !read.detail.contains('\u{1b}'));
    }
}
