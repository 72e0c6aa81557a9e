//! FISCO's Merkle trees over the transactions and the receipts of a block (spec/ledger.md 2).
//!
//! A leaf is `rlp(index) ‖ hash`. A node is the hash of up to sixteen children in a row, and the root is the hash of the last one left.

use std::ops::Range;

use alloy_rlp::{Encodable, RlpDecodable, RlpEncodable};

use crate::{Address, B256, Bloom, Bytes, HashFn, Log, Receipt, Transaction};

const CHILDREN: usize = 16;

/// The roots that FISCO's methods show as `transactionsRoot` and `receiptsRoot`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct ProofRoots {
    pub transactions: B256,
    pub receipts: B256,
}

/// The fields of a receipt that FISCO's hash covers, in its order. Clients must be shown exactly these values.
#[derive(Clone, Copy, Debug, RlpEncodable)]
pub struct FiscoReceipt<'a> {
    /// The state root of its block.
    pub root: B256,
    pub gas_used: u64,
    /// Zero if it created no contract.
    pub contract_address: Address,
    pub logs_bloom: &'a Bloom,
    pub status: u32,
    pub output: &'a Bytes,
    /// Zero in FISCO's format, whose sender does not decide on the gas.
    pub remain_gas: u64,
    pub logs: &'a Vec<Log>,
}

impl<'a> FiscoReceipt<'a> {
    /// The receipt of a transaction in the block with this state root.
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

/// The siblings of a node. The next node is the hash of `left ‖ node ‖ right`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProofStep {
    pub left: Vec<Vec<u8>>,
    pub right: Vec<Vec<u8>>,
}

/// A whole tree, in about 34 bytes for each leaf.
#[derive(Clone, Debug)]
pub struct ProofTree {
    /// The hashes of the items, then each level of nodes, without the last one left.
    levels: Vec<Vec<B256>>,
    root: B256,
}

impl ProofTree {
    /// The tree over a block's transactions.
    pub fn of_transactions<'a>(transactions: impl Iterator<Item = &'a Transaction>, hash: HashFn) -> Self {
        Self::new(transactions.map(Transaction::hash).collect(), hash)
    }

    /// The tree over the receipts of the block with this state root.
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

    /// The steps from the leaf with this index to the root. The last has no siblings.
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

/// The nodes of a level that have the same parent as this one.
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
