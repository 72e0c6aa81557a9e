//! Every block that any node has committed. The blocks form a tree, because a recovery can abandon a branch.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;
use std::sync::Arc;

use alloy_primitives::U512;
use althing_consensus::RecoveredHeight;
use althing_execution::governance;
use althing_governance::Governance;
use althing_ledger::{Ledger, StoredReceipt};
use althing_types::{Address, B256, Block};

use super::{Verdict, Violation, require, stored};

/// A block as the first node that committed it has stored it.
#[derive(Debug)]
pub(crate) struct Decided {
    pub(crate) hash: B256,
    pub(crate) block: Arc<Block>,
    pub(crate) senders: Vec<Address>,
    pub(crate) receipts: Arc<Vec<StoredReceipt>>,
    /// The governance state after the block.
    pub(crate) governance: Governance,
}

impl Decided {
    pub(crate) fn read(ledger: &Ledger, height: u64) -> Result<Self, Violation> {
        let block = stored(ledger.block(height), "the block")?;
        let state = stored(ledger.state_at(height).map(Some), "the state")?;
        Ok(Self {
            hash: block.hash,
            block: Arc::clone(&block.block),
            senders: block.senders.clone(),
            receipts: stored(ledger.receipts(height), "a receipt")?,
            governance: stored(governance(&state), "the governance state")?,
        })
    }

    pub(crate) fn height(&self) -> u64 {
        self.block.height()
    }

    /// The last recovery up to this block, which determines its signing domain.
    pub(crate) fn recovery(&self) -> Option<RecoveredHeight> {
        self.governance.recoveries().last().copied()
    }

    /// The digest of the recovery that this block records.
    pub(crate) fn carried_recovery(&self) -> Option<B256> {
        self.recovery()
            .filter(|recovery| recovery.height == self.height())
            .map(|recovery| recovery.digest)
    }
}

#[derive(Debug, Default)]
pub(crate) struct History {
    blocks: HashMap<B256, Rc<Decided>>,
    /// The block of each signing domain and height.
    decisions: BTreeMap<(Option<B256>, u64), B256>,
    /// The last block that included each transaction.
    inclusions: HashMap<B256, B256>,
    /// The digest of the whole state after some of the blocks.
    states: HashMap<B256, u64>,
    /// The total of all balances after some of the blocks.
    balances: HashMap<B256, U512>,
}

impl History {
    pub(crate) fn get(&self, hash: &B256) -> Option<&Rc<Decided>> {
        self.blocks.get(hash)
    }

    /// The block with this hash and its ancestors, down to block 0.
    pub(crate) fn branch(&self, hash: &B256) -> impl Iterator<Item = &Rc<Decided>> {
        std::iter::successors(self.get(hash), |child| self.get(&child.block.header.parent_hash))
    }

    /// All blocks, in no particular order.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Decided> {
        self.blocks.values().map(|it| &**it)
    }

    /// The hashes of the blocks without a child.
    pub(crate) fn tips(&self) -> BTreeSet<B256> {
        let parents = BTreeSet::from_iter(self.all().map(|it| it.block.header.parent_hash));
        self.blocks.keys().copied().filter(|it| !parents.contains(it)).collect()
    }

    /// Adds a new block. It must be the only one of its height and signing domain, and repeat no transaction of its ancestors.
    pub(crate) fn insert(&mut self, new: &Rc<Decided>) -> Verdict {
        self.blocks.insert(new.hash, Rc::clone(new));
        let domain = new.recovery().map(|recovery| recovery.digest);
        let first = *self.decisions.entry((domain, new.height())).or_insert(new.hash);
        require(
            first == new.hash,
            "agreement",
            format_args!("it is {}, and {first} was committed before", new.hash),
        )?;
        for transaction in &new.block.transactions {
            let earlier = self.inclusions.insert(transaction.hash(), new.hash);
            let is_repeated = earlier.is_some_and(|earlier| self.branch(&new.hash).any(|it| it.hash == earlier));
            require(!is_repeated, "validity", "it repeats a transaction")?;
        }
        Ok(())
    }

    /// Records the total of all balances after a block. It must not exceed the last one that is known for an ancestor.
    pub(crate) fn compare_balances(&mut self, block: B256, total: U512) -> Verdict {
        let earlier = self.branch(&block).find_map(|it| self.balances.get(&it.hash)).copied();
        self.balances.insert(block, total);
        require(
            earlier.is_none_or(|earlier| total <= earlier),
            "no new coins",
            "the total of all balances has risen",
        )
    }

    /// Compares the digest of a node's state after a block with that of the first node.
    pub(crate) fn compare_state(&mut self, block: B256, digest: u64) -> Verdict {
        let first = *self.states.entry(block).or_insert(digest);
        require(
            first == digest,
            "equal state",
            "its accounts or storage differ from another node's",
        )
    }
}
