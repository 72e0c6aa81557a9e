//! Keys on disk. Heights are big-endian, so that the order of bytes is the order of the chain.

use althing_types::{Address, U256};

/// Bytes of a height in a key.
const HEIGHT: usize = 8;

/// Bytes of an account's key.
pub(crate) const ACCOUNT_BYTES: usize = 20;
/// Bytes of a slot's key.
pub(crate) const SLOT_BYTES: usize = 52;

/// Format and identity of the ledger.
pub(crate) const IDENTITY: &[u8] = b"identity";
/// The format version; the one key whose meaning never changes.
pub(crate) const FORMAT: &[u8] = b"format";
/// The cursor of the migration to that format, until it has ended.
pub(crate) const MIGRATION: &[u8] = b"migration";
/// The canonical genesis document.
pub(crate) const GENESIS: &[u8] = b"genesis";
/// The secret in the fingerprints of topics.
pub(crate) const TOPIC_SALT: &[u8] = b"topic-salt";
pub(crate) const HEAD: &[u8] = b"head";
/// The height and the hash of the state that was hashed last.
pub(crate) const STATE_HASH: &[u8] = b"state-hash";
/// The heights below which rows are missing; absent in a whole ledger.
pub(crate) const OLDEST: &[u8] = b"oldest";
/// The key prefix of sealer sets.
pub(crate) const SEALERS: &[u8] = b"sealers/";
/// The key prefix of the proofs of those sealer sets that came with a snapshot.
pub(crate) const SEALER_PROOFS: &[u8] = b"sealer-proofs/";
/// The key prefix of the index of logs.
pub(crate) const LOGS: &[u8] = b"logs/";
/// The part of that index which lists the transactions of accounts. Its heights are inverted.
pub(crate) const ACCOUNT_INDEX: &[u8] = b"logs/\x04";
/// The one key of that index which belongs to no block.
pub(crate) const INDEXED_BLOCKS: &[u8] = b"logs/\x05";
/// The key prefix of the records that describe one disk or one store, and are never copied.
pub(crate) const OWN: &[u8] = b"own/";

/// The block of an entry of the index of logs; none for any other key.
pub(crate) fn indexed_height(key: &[u8]) -> Option<u64> {
    let height = u64::from_be_bytes(*key.strip_prefix(LOGS)?.last_chunk()?);
    Some(if key.starts_with(ACCOUNT_INDEX) {
        !height
    } else {
        height
    })
}

/// The height with which a key or a value begins.
pub(crate) fn leading_height(bytes: &[u8]) -> Option<u64> {
    bytes.first_chunk().copied().map(u64::from_be_bytes)
}

/// A block.
pub(crate) const fn height(height: u64) -> [u8; HEIGHT] {
    height.to_be_bytes()
}

/// A transaction's place.
pub(crate) fn position(height: u64, index: u32) -> [u8; HEIGHT + 4] {
    let mut key = [0; HEIGHT + 4];
    let (block, transaction) = key.split_at_mut(HEIGHT);
    block.copy_from_slice(&height.to_be_bytes());
    transaction.copy_from_slice(&index.to_be_bytes());
    key
}

/// The sealer set valid from a height: newest first, so that a seek finds the one valid at any height.
pub(crate) fn sealers(from: u64) -> Vec<u8> {
    [SEALERS, &(!from).to_be_bytes()].concat()
}

/// A storage slot.
pub(crate) fn slot(address: &Address, slot: &U256) -> [u8; SLOT_BYTES] {
    let mut key = [0; SLOT_BYTES];
    let (account, index) = key.split_at_mut(ACCOUNT_BYTES);
    account.copy_from_slice(address.as_slice());
    index.copy_from_slice(&slot.to_be_bytes::<32>());
    key
}

/// Reads back [`slot`].
pub(crate) fn parse_slot(key: &[u8]) -> Option<(Address, U256)> {
    let (address, index) = key.split_first_chunk::<20>()?;
    let index: &[u8; 32] = index.try_into().ok()?;
    Some((Address::from(address), U256::from_be_bytes(*index)))
}

/// The key prefix of the history of one account or slot. Both kinds share a column and differ in key length; the leading length byte keeps
/// a key of one kind from being a prefix of the other.
pub(crate) fn history_prefix(state_key: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(1 + state_key.len() + HEIGHT);
    key.push(state_key.len() as u8);
    key.extend_from_slice(state_key);
    key
}

/// The value an account or slot had before a height.
pub(crate) fn history(state_key: &[u8], height: u64) -> Vec<u8> {
    let mut key = history_prefix(state_key);
    key.extend_from_slice(&height.to_be_bytes());
    key
}

/// Reads back [`history`].
pub(crate) fn parse_history(key: &[u8]) -> Option<(&[u8], u64)> {
    let (length, rest) = key.split_first()?;
    let (state_key, height) = rest.split_last_chunk::<HEIGHT>()?;
    (state_key.len() == usize::from(*length)).then_some((state_key, u64::from_be_bytes(*height)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_sort_as_the_chain_does() {
        assert!(height(255) < height(256));
        assert!(position(1, u32::MAX) < position(2, 0));
        assert!(sealers(256) < sealers(255), "newest first");
    }

    #[test]
    fn a_slot_key_reads_back() {
        let address = Address::repeat_byte(7);
        assert_eq!(
            parse_slot(&slot(&address, &U256::from(9))),
            Some((address, U256::from(9)))
        );
        assert_eq!(parse_slot(&[1; 51]), None);
    }

    #[test]
    fn the_history_of_one_key_is_no_prefix_of_another() {
        let account = history_prefix(&[1; 20]);
        let slot = history_prefix(&[1; 52]);
        assert!(!slot.starts_with(&account));
    }
}
