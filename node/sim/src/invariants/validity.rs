//! Validity: a committed block extends the chain, executes to the result in its header, and contains only submitted transactions, each
//! once. An honest leader's block of view 0, or of any term of Raft, is never empty, unless the group has steps (spec/ledger.md 2).

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;
use althing_types::genesis::ConsensusKind;

use super::{Commitment, Verdict, Violation};
use crate::plan::Plan;
use crate::transaction::slot;

/// The chain so far.
#[derive(Debug)]
pub struct Validity {
    chain: BTreeMap<u64, (B256, u64)>,
    submitted: BTreeSet<u64>,
    /// The height of each slot.
    included: BTreeMap<u64, u64>,
}

impl Validity {
    pub fn new(genesis: B256) -> Self {
        Self {
            chain: BTreeMap::from([(0, (genesis, 0))]),
            submitted: BTreeSet::new(),
            included: BTreeMap::new(),
        }
    }

    /// Records a client's transaction.
    pub fn submitted(&mut self, transaction: u64) {
        self.submitted.insert(transaction);
    }

    /// Checks a block and appends it to the chain.
    pub fn committed(&mut self, commitment: &Commitment<'_>, plan: &Plan) -> Verdict {
        let Commitment {
            node,
            block,
            hash,
            certificate,
        } = *commitment;
        let height = block.height;
        let broken = |what: String| {
            Err(Violation {
                invariant: "validity",
                what: format!("node {node}, height {height}, block {hash}: {what}"),
            })
        };
        let parent = height.checked_sub(1).and_then(|parent| self.chain.get(&parent));
        match parent {
            Some((parent, _)) if *parent != block.parent => return broken(format!("its parent is {parent}")),
            None => return broken("its parent was never committed".to_owned()),
            Some((_, time)) if *time >= block.unix_ms => return broken(format!("it is not after its parent, {time}")),
            Some(_) => {}
        }
        if block.corrupt {
            return broken("its execution result differs from its header".to_owned());
        }
        for transaction in &block.transactions {
            if !self.submitted.contains(transaction) {
                return broken(format!("transaction {transaction} was never submitted"));
            }
            let first = *self.included.entry(slot(*transaction)).or_insert(height);
            if first != height {
                return broken(format!(
                    "transaction {transaction} is already included at height {first}"
                ));
            }
        }
        let is_needless = block.transactions.is_empty() && plan.steps.is_none();
        let is_first_round = certificate.view == 0 || plan.protocol.kind() == ConsensusKind::Raft;
        if is_first_round && is_needless && plan.is_honest(usize::from(block.proposer)) {
            return broken("it is empty without need".to_owned());
        }
        self.chain.insert(height, (hash, block.unix_ms));
        Ok(())
    }
}
