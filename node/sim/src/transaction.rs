//! A transaction is one number, which holds its slot, its revision and the size that it stands for. A higher revision replaces a lower one
//! of the same slot, as a higher tip does for one nonce.

use alloy_primitives::{B256, Bytes};

const FIELD_BITS: u32 = 20;
const FIELD: u64 = (1 << FIELD_BITS) - 1;
/// Appears executable to one node, but no other admits it and no leader includes it.
pub(crate) const PHANTOM: u64 = FIELD;

pub(crate) const fn new(slot: u64, bytes: usize) -> u64 {
    slot | (bytes as u64) << (2 * FIELD_BITS)
}

pub(crate) const fn slot(transaction: u64) -> u64 {
    transaction & FIELD
}

/// The next revision, which is a greater number.
pub(crate) const fn replacement(transaction: u64) -> u64 {
    transaction + (1 << FIELD_BITS)
}

pub(crate) const fn bytes(transaction: u64) -> usize {
    (transaction >> (2 * FIELD_BITS) & FIELD) as usize
}

pub(crate) fn encode(transaction: u64) -> Bytes {
    transaction.to_be_bytes().into()
}

/// Reads an encoded transaction, or its hash.
pub(crate) fn decode(raw: &[u8]) -> u64 {
    raw.last_chunk().map_or(PHANTOM, |number| u64::from_be_bytes(*number))
}

pub(crate) fn hash(transaction: u64) -> B256 {
    B256::left_padding_from(&transaction.to_be_bytes())
}
