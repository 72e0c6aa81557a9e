//! The messages of gossip: transactions, and lists of their hashes.

use alloy_rlp::{Decodable, Encodable, Header, RlpDecodable, RlpEncodable};
use althing_types::codec::{TRANSACTION_BYTES_MAX, bounded};
use althing_types::{B256, Bytes, DecodeError, NodeId, SealerSet, U256};

/// The size at which the sender closes a frame of transactions and starts the next.
const FRAME_BYTES: usize = 256 * 1024;
/// The maximum accepted size of a frame of transactions. It allows the last transaction to go beyond [`FRAME_BYTES`].
const FRAME_BYTES_MAX: usize = FRAME_BYTES + TRANSACTION_BYTES_MAX + 1024;
/// The maximum number of transactions in one frame. Verifying their signatures one by one takes about 15 ms, during
/// which the frames of other peers wait.
const FRAME_TRANSACTIONS_MAX: usize = 256;
/// The maximum RLP overhead of one transaction in a frame: its own header, its client's number, two list headers and
/// the header of the hints.
const WRAPPING_BYTES: usize = 28;
/// The maximum number of transaction hashes in one message. Repeated every 2 s, they take 130 kbit/s for each peer.
pub(super) const HASHES_MAX: usize = 1_024;
/// The first byte of a frame whose transactions the receiver should forward. The 32-byte bitmap of recipients
/// ([`Wanted`]) follows, and then the transactions.
const PASS_ON: u8 = 2;

/// The meaning of a list of transaction hashes, which is its first byte. A frame of transactions instead begins with
/// [`PASS_ON`], or with an RLP list header of 0xc0 or more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    /// The sender's pool has the listed transactions.
    Announcement = 0,
    /// The sender lacks the listed transactions and asks for them.
    Request = 1,
}

impl Purpose {
    /// Returns whether a gossip message announces or requests transaction hashes, or `None` if it is a frame of
    /// transactions.
    pub(super) fn of(payload: &[u8]) -> Option<Self> {
        [Self::Announcement, Self::Request]
            .into_iter()
            .find(|purpose| payload.first() == Some(&(*purpose as u8)))
    }
}

pub(super) fn encode_hashes(purpose: Purpose, hashes: &[B256]) -> Bytes {
    let hashes = hashes.iter().flat_map(|hash| hash.0);
    [purpose as u8].into_iter().chain(hashes).collect()
}

/// Decodes the transaction hashes of an announcement or a request. Fails if there are too many, or the last is
/// incomplete.
pub fn decode_hashes(payload: &[u8]) -> Result<Vec<B256>, DecodeError> {
    const WHAT: &str = "a list of transaction hashes";
    bounded(WHAT, payload, 1 + 32 * HASHES_MAX)?;
    match payload.get(1..).unwrap_or_default().as_chunks::<32>() {
        (hashes, []) => Ok(hashes.iter().map(B256::from).collect()),
        (_, rest) => Err(DecodeError::malformed(WHAT, format!("{} bytes follow it", rest.len()))),
    }
}

/// The sealers to which a frame of gossiped transactions is to be passed on: one bit for each position in the sealer
/// set. While the set changes, sender and receiver may mean different sealers; a sealer that is missed learns of the
/// transactions from the periodic announcements of pending hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wanted(U256);

impl Wanted {
    /// The empty set of sealers: the frame is not to be forwarded.
    pub const NONE: Self = Self(U256::ZERO);
    pub(super) const ALL: Self = Self(U256::MAX);

    pub(super) fn includes(self, node: &NodeId, sealers: &SealerSet) -> bool {
        sealers.index_of(node).is_some_and(|position| self.0.bit(position))
    }

    pub(super) fn filter(self, sealers: &SealerSet, stays: impl Fn(&NodeId) -> bool) -> Self {
        let mut kept = U256::ZERO;
        for (position, sealer) in sealers.as_slice().iter().enumerate() {
            kept.set_bit(position, self.0.bit(position) && stays(sealer));
        }
        Self(kept)
    }
}

/// An encoded transaction to gossip, with a number that identifies the client that submitted it.
#[derive(Clone, Debug)]
pub struct Carried {
    pub client: u64,
    pub raw: Bytes,
    /// The hint with which the receiver can verify the signature in a batch (ADR 0103), or empty. It must be this
    /// node's own result, because the receiver disconnects the sender of a false hint.
    pub hint: Bytes,
}

impl Carried {
    /// Creates a transaction to gossip without a hint.
    pub const fn new(client: u64, raw: Bytes) -> Self {
        let hint = Bytes::new();
        Self { client, raw, hint }
    }
}

/// One client's transactions in a gossip frame.
#[derive(Debug, RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
pub struct ClientBatch {
    pub client: u64,
    pub transactions: Vec<Bytes>,
    /// The concatenated hints of the transactions, which all have the same length.
    pub hints: Option<Bytes>,
}

impl ClientBatch {
    /// Splits the batch into its transactions, each with its hint.
    pub fn into_carried(self) -> impl ExactSizeIterator<Item = Carried> {
        let Self {
            client,
            transactions,
            hints,
        } = self;
        let hints = hints.unwrap_or_default();
        let length = hints.len() / transactions.len().max(1);
        transactions.into_iter().enumerate().map(move |(index, raw)| {
            let hint = hints.slice(index * length..(index + 1) * length);
            Carried { client, raw, hint }
        })
    }
}

/// A decoded gossip message: transactions grouped by client, and the sealers to forward them to.
#[derive(Debug)]
pub struct Frame {
    pub wanted: Wanted,
    pub batches: Vec<ClientBatch>,
}

pub(super) fn encode(transactions: &[Carried], wanted: Wanted) -> Bytes {
    let clients = transactions.chunk_by(|one, other| one.client == other.client && one.hint.len() == other.hint.len());
    let of_client = |all: &[Carried]| ClientBatch {
        client: all.first().map_or(0, |carried| carried.client),
        transactions: all.iter().map(|carried| carried.raw.clone()).collect(),
        hints: Some(all.iter().map(|carried| &carried.hint[..]).collect::<Vec<_>>().concat())
            .filter(|hints| !hints.is_empty())
            .map(Bytes::from),
    };
    let batches: Vec<ClientBatch> = clients.map(of_client).collect();
    let mut out = Vec::with_capacity(33 + batches.length());
    if wanted != Wanted::NONE {
        out.push(PASS_ON);
        out.extend(wanted.0.to_be_bytes::<32>());
    }
    batches.encode(&mut out);
    out.into()
}

/// Decodes a frame, rejecting oversized input and trailing bytes. The pool validates the transactions.
pub fn decode(payload: &[u8]) -> Result<Frame, DecodeError> {
    const WHAT: &str = "a frame of transactions";
    bounded(WHAT, payload, FRAME_BYTES_MAX)?;
    let prefix = payload
        .strip_prefix(&[PASS_ON])
        .and_then(<[u8]>::split_first_chunk::<32>);
    let (wanted, list) = prefix.map_or((Wanted::NONE, payload), |(bits, list)| {
        (Wanted(U256::from_be_bytes(*bits)), list)
    });
    let read = check_count(list).and_then(|()| alloy_rlp::decode_exact(list));
    let batches = read.map_err(|e| DecodeError::malformed(WHAT, e))?;
    Ok(Frame { wanted, batches })
}

/// Checks that a frame does not have too many transactions, before anything is allocated for them. An empty batch
/// counts as one transaction.
fn check_count(mut payload: &[u8]) -> alloy_rlp::Result<()> {
    let mut clients = Header::decode_bytes(&mut payload, true)?;
    let mut count = 0;
    while !clients.is_empty() {
        let mut fields = Header::decode_bytes(&mut clients, true)?;
        u64::decode(&mut fields)?;
        let mut transactions = Header::decode_bytes(&mut fields, true)?;
        count += usize::from(transactions.is_empty());
        while !transactions.is_empty() && count <= FRAME_TRANSACTIONS_MAX {
            Header::decode_bytes(&mut transactions, false)?;
            count += 1;
        }
        if count > FRAME_TRANSACTIONS_MAX {
            return Err(alloy_rlp::Error::Custom("more transactions than a frame has"));
        }
    }
    Ok(())
}

/// Splits transactions into frames that respect the limits on size and count. Peers disconnect the sender of a frame
/// that exceeds them.
pub(super) fn frames(transactions: &[Carried]) -> impl Iterator<Item = &[Carried]> {
    let mut bytes = 0;
    let mut count = 0;
    transactions.chunk_by(move |last, _| {
        bytes += last.raw.len() + last.hint.len() + WRAPPING_BYTES;
        count += 1;
        let has_room = bytes < FRAME_BYTES && count < FRAME_TRANSACTIONS_MAX;
        if !has_room {
            bytes = 0;
            count = 0;
        }
        has_room
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_refused_when_too_many_or_cut_short() {
        let hashes = [B256::repeat_byte(7); HASHES_MAX + 1];
        let most = encode_hashes(Purpose::Request, &hashes[1..]);
        assert_eq!(Purpose::of(&most), Some(Purpose::Request));
        assert_eq!(decode_hashes(&most).unwrap(), hashes[1..]);
        assert!(decode_hashes(&most[..most.len() - 1]).is_err());
        assert!(decode_hashes(&encode_hashes(Purpose::Request, &hashes)).is_err());
        assert_eq!(Purpose::of(&encode(&[], Wanted::ALL)), None);
    }

    fn carried(client: u64, bytes: usize) -> Carried {
        let hint = vec![client as u8; 96].into();
        Carried {
            hint,
            ..Carried::new(client, vec![0xee; bytes].into())
        }
    }

    #[test]
    fn each_transaction_arrives_with_its_own_hint_or_none() {
        let hints: [&[u8]; 5] = [b"ab", b"cd", b"", b"ef", b"ghi"];
        let sent = hints.map(|hint| Carried {
            hint: hint.to_vec().into(),
            ..carried(1, 10)
        });
        let batches = decode(&encode(&sent, Wanted::NONE)).unwrap().batches;
        let received = batches.into_iter().flat_map(ClientBatch::into_carried);
        assert_eq!(received.map(|it| it.hint.to_vec()).collect::<Vec<_>>(), hints);
    }

    #[test]
    fn frames_decode_when_the_largest_follows_many_small() {
        for (count, bytes) in [
            (600, 100),
            (255, 903),
            (255, 1_027),
            (1, FRAME_BYTES - WRAPPING_BYTES - 97),
        ] {
            let small = (0..count).map(|number| carried(u64::MAX - number, bytes));
            let all: Vec<Carried> = small.chain([carried(0, TRANSACTION_BYTES_MAX)]).collect();
            let decoded = frames(&all).map(|frame| decode(&encode(frame, Wanted::ALL)).unwrap());
            let batches = decoded.inspect(|frame| assert_eq!(frame.wanted, Wanted::ALL));
            assert_eq!(batches.flat_map(|frame| frame.batches).count(), all.len());
        }
    }

    #[test]
    fn frame_is_refused_when_it_has_too_many_items() {
        let decodes = |count| decode(&encode(&vec![carried(0, 100); count], Wanted::NONE)).is_ok();
        assert!(decodes(256) && !decodes(257));
        let empty = |client| ClientBatch {
            client,
            transactions: Vec::new(),
            hints: None,
        };
        assert!(decode(&alloy_rlp::encode((0..257).map(empty).collect::<Vec<_>>())).is_err());
        assert!(decode(&[PASS_ON, 0xc0]).is_err());
    }
}
