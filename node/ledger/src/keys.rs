//! The encoding of database keys. Heights are big-endian, so that keys sort in chain order.

use althing_types::{Address, B256, U256};

/// The length of an encoded block height, in bytes.
const HEIGHT: usize = 8;

/// The length of an account's key (its address), in bytes.
pub(crate) const ACCOUNT_BYTES: usize = 20;
/// The length of a storage slot's key (address and slot number), in bytes.
pub(crate) const SLOT_BYTES: usize = 52;

/// The key of the record that names the node, chain, group and genesis to which the ledger belongs.
pub(crate) const IDENTITY: &[u8] = b"identity";
/// The key of the format version. Its meaning is the same in every format.
pub(crate) const FORMAT: &[u8] = b"format";
/// The key of the cursor of an unfinished format migration.
pub(crate) const MIGRATION: &[u8] = b"migration";
/// The key of the canonical genesis document.
pub(crate) const GENESIS: &[u8] = b"genesis";
/// The key of the secret salt with which topics are hashed for the log index.
pub(crate) const TOPIC_SALT: &[u8] = b"topic-salt";
pub(crate) const HEAD: &[u8] = b"head";
/// The key of the most recently computed hash of the whole state, which is stored with its block height.
pub(crate) const STATE_HASH: &[u8] = b"state-hash";
/// The key of the record of the oldest heights for which the ledger has headers, bodies, receipts and states. A ledger
/// with its complete history has no such record.
pub(crate) const OLDEST: &[u8] = b"oldest";
/// The key prefix of sealer sets.
pub(crate) const SEALERS: &[u8] = b"sealers/";
/// The key prefix of the proofs of sealer changes that the node received when it joined from a snapshot.
pub(crate) const SEALER_PROOFS: &[u8] = b"sealer-proofs/";
/// The key prefix of the index of logs.
pub(crate) const LOGS: &[u8] = b"logs/";
/// The key prefix of the index that lists each account's transactions. Its heights are bitwise inverted, so the newest
/// block sorts first.
pub(crate) const ACCOUNT_INDEX: &[u8] = b"logs/\x04";
/// The key of the range of blocks that the index of transactions by account covers. It is the only key under `LOGS`
/// that belongs to no block.
pub(crate) const INDEXED_BLOCKS: &[u8] = b"logs/\x05";
/// The key prefix of records that describe one particular disk or external database, and are therefore never copied
/// between them.
pub(crate) const OWN: &[u8] = b"own/";

/// Returns the block height in a key of the log index or the account index, or `None` for any other key.
pub(crate) fn indexed_height(key: &[u8]) -> Option<u64> {
    let height = u64::from_be_bytes(*key.strip_prefix(LOGS)?.last_chunk()?);
    Some(if key.starts_with(ACCOUNT_INDEX) {
        !height
    } else {
        height
    })
}

/// Decodes the block height in the first eight bytes of a key or value. Returns `None` if there are fewer.
pub(crate) fn leading_height(bytes: &[u8]) -> Option<u64> {
    bytes.first_chunk().copied().map(u64::from_be_bytes)
}

/// Returns the key of the block at `height`.
pub(crate) const fn height(height: u64) -> [u8; HEIGHT] {
    height.to_be_bytes()
}

/// Returns the key of transaction number `index` in the block at `height`.
pub(crate) fn position(height: u64, index: u32) -> [u8; HEIGHT + 4] {
    let mut key = [0; HEIGHT + 4];
    let (block, transaction) = key.split_at_mut(HEIGHT);
    block.copy_from_slice(&height.to_be_bytes());
    transaction.copy_from_slice(&index.to_be_bytes());
    key
}

/// Returns the key of the sealer set that takes effect at height `from`. These keys sort newest first, so one forward
/// seek finds the set in force at any height.
pub(crate) fn sealers(from: u64) -> Vec<u8> {
    [SEALERS, &(!from).to_be_bytes()].concat()
}

/// Returns the key of an account's storage slot.
pub(crate) fn slot(address: &Address, slot: &U256) -> [u8; SLOT_BYTES] {
    let mut key = [0; SLOT_BYTES];
    let (account, index) = key.split_at_mut(ACCOUNT_BYTES);
    account.copy_from_slice(address.as_slice());
    index.copy_from_slice(&slot.to_be_bytes::<32>());
    key
}

/// Returns the key of a node in the storage trie of `owner`, or in the trie of accounts if there is no owner. Equal nodes
/// of different tries have rows of their own, so that each can be deleted alone.
pub(crate) fn trie_node(owner: Option<&Address>, hash: &B256) -> Vec<u8> {
    [owner.map_or(&[][..], |owner| owner.as_slice()), hash.as_slice()].concat()
}

/// Splits a key made by [`slot`] into address and slot number. Returns `None` if it has the wrong length.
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

/// Returns the key of the history row that holds the value of an account or slot before the block at `height` changed
/// it.
pub(crate) fn history(state_key: &[u8], height: u64) -> Vec<u8> {
    let mut key = history_prefix(state_key);
    key.extend_from_slice(&height.to_be_bytes());
    key
}

/// Splits a key made by [`history`] into the account's or slot's key and the height. Returns `None` if it is malformed.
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
