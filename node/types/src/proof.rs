//! FISCO's Merkle trees over the transactions and the receipts of a block (spec/ledger.md 2).
//!
//! A leaf is `rlp(index) ‖ hash`. An inner node is the hash of up to sixteen consecutive children. When a level has
//! only one node, that node is hashed once more to give the root.

use std::ops::Range;

use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};

use crate::{Address, B256, Bloom, Bytes, HashFn, Log, Receipt, Transaction};

const CHILDREN: usize = 16;

/// The roots of a block's two FISCO Merkle trees, which FISCO's RPC methods return as `transactionsRoot` and
/// `receiptsRoot`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct ProofRoots {
    pub transactions: B256,
    pub receipts: B256,
}

/// The receipt fields that FISCO's receipt hash covers, in hashing order. RPC responses must contain exactly these
/// values, so that clients can recompute the hash.
#[derive(Clone, Copy, Debug, RlpEncodable)]
pub struct FiscoReceipt<'a> {
    /// The state root of the block that contains the transaction.
    pub root: B256,
    pub gas_used: u64,
    /// The address of the created contract, or zero if the transaction created none.
    pub contract_address: Address,
    pub logs_bloom: &'a Bloom,
    pub status: u32,
    pub output: &'a Bytes,
    /// The transaction's unused gas. Always zero for FISCO transactions, whose sender does not set the effective gas
    /// limit.
    pub remain_gas: u64,
    pub logs: &'a Vec<Log>,
}

impl<'a> FiscoReceipt<'a> {
    /// Collects the hashed fields of a transaction's receipt. `root` is the state root of its block.
    pub fn new(transaction: &Transaction, receipt: &'a Receipt, root: B256) -> Self {
        let gas_limit = transaction.gas_limit().unwrap_or_default();
        Self {
            root,
            gas_used: receipt.gas_used,
            contract_address: receipt.contract_address().unwrap_or_default(),
            logs_bloom: &receipt.logs_bloom,
            status: receipt.status,
            output: &receipt.output,
            remain_gas: gas_limit.saturating_sub(receipt.gas_used),
            logs: &receipt.logs,
        }
    }
}

/// One level of a Merkle proof: the siblings on either side of a node. The parent is the hash of `left ‖ node ‖ right`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProofStep {
    pub left: Vec<Vec<u8>>,
    pub right: Vec<Vec<u8>>,
}

/// A complete FISCO Merkle tree, from which proofs can be generated. It takes about 34 bytes of memory per leaf.
#[derive(Clone, Debug)]
pub struct ProofTree {
    /// The levels of the tree from the bottom up, starting with the items' hashes. The single top node is omitted.
    levels: Vec<Vec<B256>>,
    root: B256,
}

impl ProofTree {
    /// Builds the Merkle tree over a block's transactions.
    pub fn of_transactions<'a>(transactions: impl Iterator<Item = &'a Transaction>, hash: HashFn) -> Self {
        Self::new(transactions.map(Transaction::hash).collect(), hash)
    }

    /// Builds the Merkle tree over a block's receipts. Each receipt's hash also covers the block's `state_root`.
    pub fn of_receipts<'a>(
        transactions: impl Iterator<Item = &'a Transaction>,
        receipts: &[Receipt],
        state_root: B256,
        hash: HashFn,
    ) -> Self {
        let mut bytes = Vec::new();
        let hashes = transactions.zip(receipts).map(|(transaction, receipt)| {
            bytes.clear();
            FiscoReceipt::new(transaction, receipt, state_root).encode(&mut bytes);
            hash(&bytes)
        });
        Self::new(hashes.collect(), hash)
    }

    fn new(mut level: Vec<B256>, hash: HashFn) -> Self {
        let mut levels = Vec::new();
        let mut bytes = Vec::new();
        while level.len() > 1 {
            let parents = (0..level.len()).step_by(CHILDREN).map(|first| {
                bytes.clear();
                siblings(&level, first).for_each(|index| write_node(&level, levels.len(), index, &mut bytes));
                hash(&bytes)
            });
            let parents = parents.collect();
            levels.push(std::mem::replace(&mut level, parents));
        }
        // Without leaves, the root is the hash of no bytes.
        bytes.clear();
        siblings(&level, 0).for_each(|index| write_node(&level, levels.len(), index, &mut bytes));
        let root = hash(&bytes);
        Self { levels, root }
    }

    pub const fn root(&self) -> B256 {
        self.root
    }

    /// Returns the Merkle proof for the leaf at `index`, from the leaf to the root. The last step has no siblings.
    pub fn proof(&self, mut index: usize) -> Vec<ProofStep> {
        let steps = self.levels.iter().enumerate().map(|(depth, level)| {
            let node = |index| {
                let mut bytes = Vec::with_capacity(B256::len_bytes() + 4);
                write_node(level, depth, index, &mut bytes);
                bytes
            };
            let Range { start, end } = siblings(level, index);
            let step = ProofStep {
                left: (start..index).map(node).collect(),
                right: (index + 1..end).map(node).collect(),
            };
            index /= CHILDREN;
            step
        });
        steps.chain([ProofStep::default()]).collect()
    }
}

/// Returns the indexes of the nodes in `level` that share a parent with the node at `index`, including that node.
fn siblings(level: &[B256], index: usize) -> Range<usize> {
    let first = index - index % CHILDREN;
    first..level.len().min(first + CHILDREN)
}

fn write_node(level: &[B256], depth: usize, index: usize, bytes: &mut Vec<u8>) {
    if depth == 0 {
        index.encode(bytes);
    }
    if let Some(hash) = level.get(index) {
        bytes.extend_from_slice(hash.as_slice());
    }
}
