//! The FISCO methods that return a transaction or receipt with a Merkle proof of its inclusion in a block.

use alloy_primitives::hex;
use althing_types::query::TransactionLocation;
use althing_types::{B256, ProofTree};
use serde::Serialize;

use crate::backend::{GroupBackend, MinedReceipt};
use crate::fisco::error;
use crate::fisco::objects::{ReceiptObject, TransactionObject};
use crate::fisco::parameters::{group, mined_receipt};
use crate::response_writer::ResponseWriter;
use crate::session::{Answer, Call, Session};

/// One level of a Merkle proof in FISCO's JSON form. The hex strings have no `0x`, because verifiers concatenate them.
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

/// Handles FISCO's `getTransactionByHashWithProof`: returns a transaction with its Merkle proof, or null if it is not
/// committed.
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

/// Handles FISCO's `getTransactionReceiptByHashWithProof`: returns a receipt with its Merkle proof, or null if the
/// transaction is not committed.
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

/// Serialises a receipt with the fields `txProof` and `receiptProof`, as FISCO pushes it after
/// `sendRawTransactionAndGetProof`. Call it on a blocking thread, because the first call for a block reads all its
/// receipts.
pub(crate) fn receipt_with_proofs(
    session: &Session,
    writer: &ResponseWriter,
    group: &dyn GroupBackend,
    mined: &MinedReceipt,
) -> Answer {
    let location = &mined.mined.location;
    let trees = session.context.proof_trees.of(group, location)?;
    let object = ReceiptWithProofs {
        receipt: ReceiptObject::new(mined, trees.state_root),
        tx_proof: proof(&trees.transactions, location),
        receipt_proof: proof(&trees.receipts, location),
    };
    writer.write(&object)
}
