//! The wire format of snapshot downloads, with requests on network module 12 and answers on module 13. A node asks for
//! an *item* and receives its bytes in *pages*, so that no item has to fit into one frame.

use alloy_rlp::{Decodable, RlpDecodable, RlpEncodable};
use althing_types::codec::{WHOLE_BLOCK_BYTES_MAX, bounded};
use althing_types::{B256, Bytes, DecodeError, Receipt};

/// The size of the pages in which an item is downloaded; only the last may be shorter. A peer ends a list before it
/// exceeds one page, unless its first element does.
pub const PAGE_BYTES: usize = 1 << 20;
/// The maximum number of snapshot chunks in one answer. That many always fit into a page.
pub const CHUNKS_MAX: usize = 12;
/// The maximum number of contract codes or byte values that one request may name.
pub const VALUES_MAX: usize = 1_024;
/// The maximum number of blocks in one answer.
pub const BLOCKS_MAX: usize = 128;
/// The maximum number of headers in one answer.
pub const HEADERS_MAX: usize = 512;
/// The maximum number of sealer set changes in one answer.
pub const CHANGES_MAX: usize = 256;
/// The maximum size of a downloaded item. It fits the hashes of two million chunks, or a block of the largest size with
/// its receipts.
const ITEM_BYTES_MAX: usize = 64 << 20;
const _: () = assert!(WHOLE_BLOCK_BYTES_MAX <= ITEM_BYTES_MAX);

/// A piece of data that a joining node requests from a peer. In each variant, `block` is the hash of the block at
/// `height` or `last`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// Requests the peer's newest block that commits to a snapshot, as [`Certified`]. The fields identify the
    /// requester's trusted checkpoint, or block 0.
    Offer { height: u64, block: B256 },
    /// Requests the next [`Change`]s of the sealer set that take effect above the height `after`. An empty list means
    /// that there are no more.
    Changes { after: u64 },
    /// Requests the concatenated hashes of all chunks of the snapshot at `height`.
    Hashes { height: u64, block: B256 },
    /// Requests [`CHUNKS_MAX`] chunks of the snapshot at `height`, starting at index `first`, or all that remain.
    Chunks { height: u64, first: u64, block: B256 },
    /// Requests the contract codes or byte values with these hashes. The answer may cover only a prefix of the list.
    Values(Vec<B256>),
    /// Requests [`WholeBlock`]s in descending order from the height `last`, and not below `first`.
    Blocks { first: u64, last: u64, block: B256 },
    /// Requests [`HEADERS_MAX`] headers in descending order from the height `last`, or all down to `first` if those are
    /// fewer.
    Headers { first: u64, last: u64, block: B256 },
}

/// A joining node's request for one page of an item of snapshot data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The request's id, which the answer repeats.
    pub id: u64,
    /// The index of the requested page, counted from 0.
    pub page: u64,
    pub item: Item,
}

/// The answer to an `Ask`: one page of the requested item.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Page {
    pub id: u64,
    /// The size of the whole item in bytes; 0 if the peer does not have it now.
    pub total: u64,
    pub bytes: Bytes,
}

/// A block with its commit certificate and receipts, as a joining node downloads it.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct WholeBlock {
    /// The encoded block, including its transactions.
    pub block: Bytes,
    /// The block's encoded commit certificate.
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
    /// Returns the height and hash of the block that a peer must have in order to answer, if the item depends on one.
    /// An honest peer may be on a branch that a recovery from quorum loss has abandoned, and would be blamed for
    /// sending that branch's data.
    pub const fn required_block(&self) -> Option<(u64, B256)> {
        match *self {
            Self::Offer { height, block } | Self::Hashes { height, block } | Self::Chunks { height, block, .. } => {
                Some((height, block))
            }
            Self::Blocks { last, block, .. } | Self::Headers { last, block, .. } => Some((last, block)),
            Self::Changes { .. } | Self::Values(_) => None,
        }
    }

    /// Returns the maximum size in bytes of a valid answer for this item.
    pub(super) const fn bytes_max(&self) -> usize {
        match self {
            Self::Offer { .. } | Self::Headers { .. } | Self::Changes { .. } | Self::Chunks { .. } => 2 * PAGE_BYTES,
            Self::Hashes { .. } | Self::Values(_) | Self::Blocks { .. } => ITEM_BYTES_MAX,
        }
    }
}

impl Ask {
    /// Encodes the request as RLP.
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

    /// Decodes a peer's request. Fails if it is too long or malformed, or its fields do not fit its kind.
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
    /// Cuts the requested page out of the encoded item. If there is no such page, the answer reports the item as
    /// unavailable.
    pub fn of(ask: &Ask, item: &[u8]) -> Self {
        let page = usize::try_from(ask.page).ok();
        let bytes = page.and_then(|page| item.chunks(PAGE_BYTES).nth(page));
        Self {
            id: ask.id,
            total: bytes.map_or(0, |_| item.len() as u64),
            bytes: Bytes::copy_from_slice(bytes.unwrap_or_default()),
        }
    }

    /// Encodes the page as RLP.
    pub fn encode(&self) -> Bytes {
        alloy_rlp::encode(self).into()
    }

    /// Decodes a peer's page. Fails if it is too long or malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const WHAT: &str = "a page of a snapshot";
        bounded(WHAT, bytes, PAGE_BYTES + 32)?;
        alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed(WHAT, e))
    }
}

/// Decodes an RLP list, and fails if it is malformed or has more than `most` elements. The limit applies while reading,
/// because an element of one byte may take hundreds in memory.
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
