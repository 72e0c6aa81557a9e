//! The messages of modules 12 and 13. A node asks for an *item*, and gets its bytes in pages, so that no item has to fit a frame.

use alloy_rlp::{Decodable, RlpDecodable, RlpEncodable};
use althing_types::codec::bounded;
use althing_types::{B256, Bytes, DecodeError, Header, Receipt, Section};

/// The bytes of every page but an item's last. A list stops before it exceeds them, unless its first element does.
pub const PAGE_BYTES: usize = 1 << 20;
/// The elements of one list. That many chunks always fit a page.
pub const CHUNKS_MAX: usize = 12;
pub const VALUES_MAX: usize = 1_024;
pub const BLOCKS_MAX: usize = 128;
pub const HEADERS_MAX: usize = 512;
pub const CHANGES_MAX: usize = 256;
/// The hashes of two million chunks, or a block of the largest size with its receipts.
const ITEM_BYTES_MAX: usize = 64 << 20;

/// Something that a joining node asks for. `block` is the hash of the block at `height` or `last`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// The newest block that marks a snapshot, as [`Certified`]. The fields are those of the checkpoint, or of block 0.
    Offer { height: u64, block: B256 },
    /// A list of the next [`Change`]s whose sealers begin above this height. It is empty after the last.
    Changes { after: u64 },
    /// The hashes of all chunks of the snapshot of this height, joined.
    Hashes { height: u64, block: B256 },
    /// A list of [`CHUNKS_MAX`] chunks, or of all that are left.
    Chunks { height: u64, first: u64, block: B256 },
    /// A list of the code or byte values of the first of these hashes.
    Values(Vec<B256>),
    /// A list of [`WholeBlock`]s, descending from `last` and not below `first`.
    Blocks { first: u64, last: u64, block: B256 },
    /// A list of [`HEADERS_MAX`] headers descending from `last`, or of all down to `first`.
    Headers { first: u64, last: u64, block: B256 },
}

/// A request for one page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The answer repeats it.
    pub id: u64,
    /// The page, counted from 0.
    pub page: u64,
    pub item: Item,
}

#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Page {
    pub id: u64,
    /// The bytes of the whole item; 0 if the peer does not have it now.
    pub total: u64,
    pub bytes: Bytes,
}

/// A block without its transactions.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Certified {
    pub header: Header,
    pub section: Section,
    /// Encoded, because only its own decoder bounds it.
    pub certificate: Bytes,
}

/// The proof of a set of sealers.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Change {
    /// The block that names the set for the next height, or the one that carries the recovery.
    pub block: Certified,
    /// The nodeIDs, joined; empty for a recovery.
    pub sealers: Bytes,
    /// The encoded document, or empty.
    pub recovery: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct WholeBlock {
    /// Encoded.
    pub block: Bytes,
    /// Encoded.
    pub certificate: Bytes,
    pub receipts: Vec<Receipt>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct AskRecord {
    id: u64,
    page: u64,
    kind: u8,
    numbers: Vec<u64>,
    hashes: Vec<B256>,
}

impl Item {
    /// The height and the hash of the block that a peer must have in order to answer. An honest peer may be on a branch that a recovery has
    /// abandoned, and would be blamed for sending that branch's data.
    pub const fn required_block(&self) -> Option<(u64, B256)> {
        match *self {
            Self::Offer { height, block } | Self::Hashes { height, block } | Self::Chunks { height, block, .. } => {
                Some((height, block))
            }
            Self::Blocks { last, block, .. } | Self::Headers { last, block, .. } => Some((last, block)),
            Self::Changes { .. } | Self::Values(_) => None,
        }
    }

    /// The most bytes that an honest answer has.
    pub(super) const fn bytes_max(&self) -> usize {
        match self {
            Self::Offer { .. } | Self::Headers { .. } | Self::Changes { .. } | Self::Chunks { .. } => 2 * PAGE_BYTES,
            Self::Hashes { .. } | Self::Values(_) | Self::Blocks { .. } => ITEM_BYTES_MAX,
        }
    }
}

impl Ask {
    pub fn encode(&self) -> Bytes {
        let (kind, numbers, hashes) = match &self.item {
            Item::Offer { height, block } => (0, vec![*height], vec![*block]),
            Item::Changes { after } => (1, vec![*after], vec![]),
            Item::Hashes { height, block } => (2, vec![*height], vec![*block]),
            Item::Chunks { height, first, block } => (3, vec![*height, *first], vec![*block]),
            Item::Values(hashes) => (4, vec![], hashes.clone()),
            Item::Blocks { first, last, block } => (5, vec![*first, *last], vec![*block]),
            Item::Headers { first, last, block } => (6, vec![*first, *last], vec![*block]),
        };
        let record = AskRecord {
            id: self.id,
            page: self.page,
            kind,
            numbers,
            hashes,
        };
        alloy_rlp::encode(record).into()
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const WHAT: &str = "a request for a part of a snapshot";
        bounded(WHAT, bytes, 33 * VALUES_MAX + 32)?;
        let record: AskRecord = alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed(WHAT, e))?;
        let item = match (record.kind, record.numbers.as_slice(), record.hashes.as_slice()) {
            (0, &[height], &[block]) => Item::Offer { height, block },
            (1, &[after], []) => Item::Changes { after },
            (2, &[height], &[block]) => Item::Hashes { height, block },
            (3, &[height, first], &[block]) => Item::Chunks { height, first, block },
            (4, [], [_, ..]) => Item::Values(record.hashes),
            (5, &[first, last], &[block]) => Item::Blocks { first, last, block },
            (6, &[first, last], &[block]) => Item::Headers { first, last, block },
            (kind, ..) => return Err(DecodeError::malformed(WHAT, format!("kind {kind}, or its fields"))),
        };
        let id = record.id;
        let page = record.page;
        Ok(Self { id, page, item })
    }
}

impl Page {
    /// The answer to a request, given the bytes of its item.
    pub fn of(ask: &Ask, item: &[u8]) -> Self {
        let page = usize::try_from(ask.page).ok();
        let bytes = page.and_then(|page| item.chunks(PAGE_BYTES).nth(page));
        Self {
            id: ask.id,
            total: bytes.map_or(0, |_| item.len() as u64),
            bytes: Bytes::copy_from_slice(bytes.unwrap_or_default()),
        }
    }

    pub fn encode(&self) -> Bytes {
        alloy_rlp::encode(self).into()
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const WHAT: &str = "a page of a snapshot";
        bounded(WHAT, bytes, PAGE_BYTES + 32)?;
        alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed(WHAT, e))
    }
}

/// Decodes an item that is a list. Its length is bounded while it is read: an element of one byte may take hundreds in memory.
pub fn list<T: Decodable>(mut bytes: &[u8], most: usize) -> Result<Vec<T>, DecodeError> {
    const WHAT: &str = "a list";
    let malformed = |error: alloy_rlp::Error| DecodeError::malformed(WHAT, error);
    let mut payload = alloy_rlp::Header::decode_bytes(&mut bytes, true).map_err(malformed)?;
    let mut elements = Vec::new();
    while !payload.is_empty() && elements.len() < most {
        elements.push(T::decode(&mut payload).map_err(malformed)?);
    }
    if payload.is_empty() && bytes.is_empty() {
        Ok(elements)
    } else {
        Err(DecodeError::malformed(WHAT, format!("more than {most} elements")))
    }
}
