//! Transactions and receipts with the proofs that lead to their block's roots.

use std::num::NonZeroUsize;
use std::sync::Arc;

use alloy_primitives::hex;
use althing_types::{B256, ProofRoots, ProofTree};
use lru::LruCache;
use parking_lot::Mutex;
use serde::Serialize;

use crate::backend::{GroupBackend, MinedReceipt, TransactionLocation};
use crate::error::{INTERNAL, RpcError};
use crate::fisco::error;
use crate::fisco::objects::{ReceiptObject, TransactionObject};
use crate::fisco::parameters::{block, group, mined_receipt, receipts};
use crate::session::{Answer, Call, Session};

/// The trees of a block of 1,000 transactions take 68 kB.
const BLOCKS_KEPT: NonZeroUsize = NonZeroUsize::new(16).expect("sixteen is not zero");

#[derive(Debug)]
struct BlockTrees {
    state_root: B256,
    transactions: ProofTree,
    receipts: ProofTree,
}

/// Locked while the trees are built, so that requests for the same block wait for one result.
type Entry = Arc<Mutex<Option<Arc<BlockTrees>>>>;

/// The trees of the blocks that proofs were last asked for, by block hash.
#[derive(Debug)]
pub(crate) struct ProofTrees(Mutex<LruCache<B256, Entry>>);

impl Default for ProofTrees {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(BLOCKS_KEPT)))
    }
}

impl ProofTrees {
    fn of(&self, group: &dyn GroupBackend, location: &TransactionLocation) -> Result<Arc<BlockTrees>, RpcError> {
        let entry = Arc::clone(self.0.lock().get_or_insert(location.block_hash, Entry::default));
        let mut entry = entry.lock();
        let trees = match entry.take() {
            Some(trees) => trees,
            None => Arc::new(build(group, location.height)?),
        };
        Ok(Arc::clone(entry.insert(trees)))
    }
}

fn build(group: &dyn GroupBackend, height: u64) -> Result<BlockTrees, RpcError> {
    let (block, hash) = (block(group, height)?.block, group.hash_fn());
    let (each, state_root) = (|| block.transactions.iter().map(|it| &**it), block.header.state_root);
    let trees = BlockTrees {
        state_root,
        transactions: ProofTree::of_transactions(each(), hash),
        receipts: ProofTree::of_receipts(each(), &receipts(group, height)?, state_root, hash),
    };
    let roots = ProofRoots {
        transactions: trees.transactions.root(),
        receipts: trees.receipts.root(),
    };
    if block.section.proof_roots == Some(roots) {
        return Ok(trees);
    }
    let message = format!("this node's copy of block {height} does not match the block's roots; ask another node");
    Err(RpcError::new(INTERNAL, message))
}

/// Verifiers join the texts, so they have no `0x`.
#[derive(Serialize)]
struct StepObject {
    left: Vec<String>,
    right: Vec<String>,
}

fn proof(tree: &ProofTree, location: &TransactionLocation) -> Vec<StepObject> {
    let texts = |nodes: Vec<Vec<u8>>| nodes.into_iter().map(hex::encode).collect();
    let steps = tree.proof(location.index as usize).into_iter();
    let steps = steps.map(|step| StepObject {
        left: texts(step.left),
        right: texts(step.right),
    });
    steps.collect()
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ProvenTransaction<'a> {
    transaction: TransactionObject<'a>,
    tx_proof: Vec<StepObject>,
}

/// `getTransactionByHashWithProof`: null when it is in no block.
pub(super) fn transaction(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let hash: B256 = call.arguments.required(1, "transactionHash")?;
    let Some(mined) = group.transaction(&hash).map_err(error::backend)? else {
        return call.answer(&());
    };
    let trees = call.session.context.proof_trees.of(&*group, &mined.location)?;
    call.answer(&ProvenTransaction {
        transaction: TransactionObject::new(&mined.recovered, Some(mined.location), group.info()),
        tx_proof: proof(&trees.transactions, &mined.location),
    })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ProvenReceipt<'a> {
    transaction_receipt: ReceiptObject<'a>,
    receipt_proof: Vec<StepObject>,
}

/// `getTransactionReceiptByHashWithProof`: null when it is in no block.
pub(super) fn receipt(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let Some(mined) = mined_receipt(call, &*group)? else {
        return call.answer(&());
    };
    let location = &mined.mined.location;
    let trees = call.session.context.proof_trees.of(&*group, location)?;
    call.answer(&ProvenReceipt {
        transaction_receipt: ReceiptObject::new(&mined, trees.state_root),
        receipt_proof: proof(&trees.receipts, location),
    })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ReceiptWithProofs<'a> {
    #[serde(flatten)]
    receipt: ReceiptObject<'a>,
    tx_proof: Vec<StepObject>,
    receipt_proof: Vec<StepObject>,
}

/// A receipt with `txProof` and `receiptProof` among its fields, as FISCO pushes it after `sendRawTransactionAndGetProof`. The first
/// call for a block reads all its receipts, so this belongs on a blocking thread.
pub(crate) fn receipt_with_proofs(session: &Session, group: &dyn GroupBackend, mined: &MinedReceipt) -> Answer {
    let location = &mined.mined.location;
    let trees = session.context.proof_trees.of(group, location)?;
    let object = ReceiptWithProofs {
        receipt: ReceiptObject::new(mined, trees.state_root),
        tx_proof: proof(&trees.transactions, location),
        receipt_proof: proof(&trees.receipts, location),
    };
    let limit = session.limits().response_bytes as usize;
    session.context.results.write(&object, limit)
}
