//! Replay protection for FISCO transactions, which have a random number (`randomid`) and an expiry height
//! (`blockLimit`) instead of an account nonce (ADR 0025).
//!
//! A transaction is valid only in the [`BLOCK_LIMIT_BLOCKS`] blocks that end at its `blockLimit`, and only if its
//! sender has not used the same randomid in the last [`BLOCK_LIMIT_BLOCKS`] blocks. Together, these rules keep it from
//! being included twice.

use std::collections::{HashSet, VecDeque};
use std::ops::RangeInclusive;

use althing_types::{Address, BLOCK_LIMIT_BLOCKS, FiscoTransaction, HashFn, U256};

use crate::InvalidReason;

/// The replay protection id of a FISCO transaction: a hash of its sender and its `randomid`.
///
/// It is truncated to 16 bytes because a busy group stores a million of them. An attacker who finds a collision can
/// block only their own transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RandomId([u8; 16]);

impl RandomId {
    /// Computes the id of the transaction from `sender` whose `randomid` is `number`.
    pub fn new(sender: &Address, number: &U256, hash: HashFn) -> Self {
        let mut bytes = [0; 52];
        let (account, id) = bytes.split_at_mut(20);
        account.copy_from_slice(sender.as_slice());
        id.copy_from_slice(&number.to_be_bytes::<32>());
        let digest = hash(&bytes);
        let mut short = [0; 16];
        short.iter_mut().zip(digest).for_each(|(to, from)| *to = from);
        Self(short)
    }
}

/// The replay protection ids of the FISCO transactions in the last [`BLOCK_LIMIT_BLOCKS`] blocks.
#[derive(Debug, Default)]
pub struct RandomIds {
    /// The height of the newest block whose replay protection ids have been added.
    head: u64,
    used: HashSet<RandomId>,
    blocks: VecDeque<Box<[RandomId]>>,
}

impl RandomIds {
    /// Creates an empty set, to which block `head + 1` is to be added next.
    pub fn after(head: u64) -> Self {
        Self {
            head,
            ..Self::default()
        }
    }

    /// Returns the heights of the blocks whose transactions' replay protection ids are needed to detect replays in the
    /// block after `head`. `first_sealed` is the ledger's first block that can have transactions.
    pub fn remembered(first_sealed: u64, head: u64) -> RangeInclusive<u64> {
        head.saturating_sub(BLOCK_LIMIT_BLOCKS - 1).max(first_sealed)..=head
    }

    /// Returns the height of the newest block whose replay protection ids have been added.
    pub const fn head(&self) -> u64 {
        self.head
    }

    /// Adds the replay protection ids of the next block, and forgets those of the oldest block if it is no longer
    /// needed.
    pub fn follow(&mut self, block: impl IntoIterator<Item = RandomId>) {
        let block: Box<[RandomId]> = block.into_iter().collect();
        self.head += 1;
        if self.blocks.len() as u64 == BLOCK_LIMIT_BLOCKS {
            for id in self.blocks.pop_front().unwrap_or_default() {
                self.used.remove(&id);
            }
        }
        self.used.extend(&block);
        self.blocks.push_back(block);
    }

    /// Returns whether a transaction with this id is in one of the recent blocks.
    pub fn contains(&self, id: &RandomId) -> bool {
        self.used.contains(id)
    }
}

/// Returns the values of `blockLimit` (a FISCO transaction's expiry height) that are valid in the block at `height`.
pub const fn block_limits(height: u64) -> RangeInclusive<u64> {
    height..=height.saturating_add(BLOCK_LIMIT_BLOCKS - 1)
}

/// Fails if the transaction's `blockLimit` has expired at `height`, or is too far in the future.
pub fn check_block_limit(transaction: &FiscoTransaction, height: u64) -> Result<(), InvalidReason> {
    let found = transaction.request.block_limit;
    let accepted = block_limits(height);
    if accepted.contains(&found) {
        Ok(())
    } else {
        Err(InvalidReason::BlockLimit {
            found,
            first: *accepted.start(),
            last: *accepted.end(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u64) -> RandomId {
        let hash: HashFn = |bytes| alloy_primitives::keccak256(bytes);
        RandomId::new(&Address::ZERO, &U256::from(number), hash)
    }

    #[test]
    fn randomid_expires_after_1000_blocks() {
        let mut used = RandomIds::after(7);
        used.follow([id(1), id(2)]);
        used.follow([]);
        for _ in 2..BLOCK_LIMIT_BLOCKS {
            used.follow([]);
            assert!(used.contains(&id(1)) && used.contains(&id(2)));
        }
        assert_eq!(used.head(), 7 + BLOCK_LIMIT_BLOCKS);
        used.follow([id(3)]);
        assert!(!used.contains(&id(1)) && !used.contains(&id(2)) && used.contains(&id(3)));
        assert_eq!(used.blocks.len() as u64, BLOCK_LIMIT_BLOCKS);
        assert_eq!(used.used.len(), 1, "what is forgotten takes no room");
    }

    #[test]
    fn no_transaction_can_be_in_two_blocks() {
        // The last block that takes a limit remembers the first one that does.
        for limit in [BLOCK_LIMIT_BLOCKS, 5_000] {
            let first = limit + 1 - BLOCK_LIMIT_BLOCKS;
            assert!(block_limits(first).contains(&limit) && !block_limits(first - 1).contains(&limit));
            assert!(block_limits(limit).contains(&limit) && !block_limits(limit + 1).contains(&limit));
            assert!(RandomIds::remembered(1, limit - 1).contains(&first));
        }
    }

    #[test]
    fn accounts_do_not_share_their_randomids() {
        let hash: HashFn = |bytes| alloy_primitives::keccak256(bytes);
        let of = |sender, number: u64| RandomId::new(&Address::repeat_byte(sender), &U256::from(number), hash);
        assert_ne!(of(1, 5), of(2, 5));
        assert_ne!(of(1, 5), of(1, 6));
        assert_eq!(of(1, 5), of(1, 5));
    }
}
