//! `althing_getReceiptProof` and `althing_getBlockProof`, whose results can be verified without a node (spec/proofs.md).

use althing_proof::{MerklePath, ReceiptProof};
use althing_types::{B256, Bytes, FiscoReceipt};

use crate::backend::BackendError;
use crate::session::{Answer, Call};
use crate::types::Quantity;

/// Returns the encoded proof, or null if the transaction is not committed. The optional second parameter is the height of the
/// verifier's checkpoint.
pub(super) fn of_receipt(call: &Call<'_>) -> Answer {
    let hash: B256 = call.arguments.required(0, "transactionHash")?;
    let after: Option<Quantity> = call.arguments.optional(1, "checkpointHeight")?;
    let group = call.group()?;
    let Some(found) = group.receipt(&hash)? else {
        return call.answer(&());
    };
    let location = &found.mined.location;
    let block = group.block_proof(location.height, after.map_or(0, |it| it.0))?;
    let trees = call.session.context.proof_trees.of(&*group, location)?;
    let transaction = &found.mined.recovered.transaction;
    let index = location.index as u32;
    let proof = ReceiptProof {
        block,
        index,
        transaction: transaction.raw().clone(),
        receipt: alloy_rlp::encode(FiscoReceipt::new(transaction, &found.receipt, trees.state_root)).into(),
        transaction_path: MerklePath::of(&trees.transactions, index),
        receipt_path: MerklePath::of(&trees.receipts, index),
    };
    call.answer(&Bytes::from(proof.encode()))
}

/// Returns the encoded proof of the block with a given number. The optional second parameter is as for a receipt.
pub(super) fn of_block(call: &Call<'_>) -> Answer {
    let Quantity(height) = call.arguments.required(0, "blockNumber")?;
    let after: Option<Quantity> = call.arguments.optional(1, "checkpointHeight")?;
    let group = call.group()?;
    group.info().require_own(height)?;
    if height > group.head().height {
        return Err(BackendError::UnknownBlock(height).into());
    }
    let proof = group.block_proof(height, after.map_or(0, |it| it.0))?;
    call.answer(&Bytes::from(alloy_rlp::encode(proof)))
}
