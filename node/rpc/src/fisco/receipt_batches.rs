//! The FISCO methods that return a range of a block's receipts in one response, optionally compressed.

use std::io::Write as _;

use althing_types::rpc_code::INTERNAL;
use althing_types::{Address, B256, Bytes};
use base64::Engine as _;
use flate2::Compression;
use flate2::write::ZlibEncoder;
use serde::{Deserialize, Serialize};

use crate::backend::GroupBackend;
use crate::error::RpcError;
use crate::fisco::error;
use crate::fisco::objects::Logs;
use crate::fisco::parameters::{Decimal, block, group, height, height_of_hash, receipts};
use crate::session::{Answer, Call};
use crate::types::Quantity;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct BatchObject<'a> {
    block_info: BlockInfo,
    transaction_receipts: Vec<ShortReceipt<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct BlockInfo {
    block_hash: B256,
    block_number: Quantity,
    receipt_root: B256,
    receipts_count: Quantity,
}

/// A receipt in a batch response. As in FISCO, it omits the input, the Bloom filter and the block's own fields.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ShortReceipt<'a> {
    contract_address: Address,
    from: Address,
    gas_used: Quantity,
    logs: Logs<'a>,
    output: &'a Bytes,
    status: Quantity,
    to: Address,
    transaction_hash: B256,
    transaction_index: Quantity,
}

/// Handles FISCO's `getBatchReceiptsByBlockNumberAndRange`: returns a range of the receipts of the block at a height.
pub(super) fn by_number(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    answer(call, &*group, height(call, 1, &*group)?)
}

/// Handles FISCO's `getBatchReceiptsByBlockHashAndRange`: returns a range of the receipts of the block with a hash.
pub(super) fn by_hash(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    answer(call, &*group, height_of_hash(call, 1, &*group)?)
}

/// Parses the maximum number of receipts to return. A missing parameter or -1 means all.
fn count(call: &Call<'_>) -> Result<u64, RpcError> {
    let given: Option<serde_json::Value> = call.arguments.optional(3, "count")?;
    let Some(given) = given.filter(|given| *given != "-1" && *given != -1) else {
        return Ok(u64::MAX);
    };
    let count = Decimal::deserialize(given).map(|Decimal(count)| count);
    count.map_err(|why| RpcError::invalid(format!("invalid argument 3 (count): {why}, or -1 for all")))
}

fn answer(call: &Call<'_>, group: &dyn GroupBackend, height: u64) -> Answer {
    let Decimal(from) = call.arguments.optional(2, "from")?.unwrap_or(Decimal(0));
    let range = from..from.saturating_add(count(call)?);
    let compressed = call.arguments.optional(4, "compress")?.unwrap_or(false);
    let view = block(group, height)?;
    let receipts_count = view.block.transactions.len() as u64;
    if from >= receipts_count {
        return Err(error::no_receipt_index(from, receipts_count));
    }
    let receipts = receipts(group, height)?;
    let all = (0..).zip(receipts.iter().zip(&view.block.transactions).zip(view.senders.iter()));
    let asked = all.filter(|(index, _)| range.contains(index));
    let asked = asked.map(|(index, ((receipt, transaction), sender))| ShortReceipt {
        contract_address: receipt.contract_address().unwrap_or_default(),
        from: *sender,
        gas_used: Quantity(receipt.gas_used),
        logs: Logs(&receipt.logs),
        output: &receipt.output,
        status: Quantity(receipt.status.into()),
        to: transaction.to().unwrap_or_default(),
        transaction_hash: transaction.hash(),
        transaction_index: Quantity(index),
    });
    // The limit of an answer applies before compression, and so bounds that work too.
    let json = call.answer(&BatchObject {
        block_info: BlockInfo {
            block_hash: view.hash,
            block_number: Quantity(height),
            receipt_root: view.block.section.proof_roots.unwrap_or_default().receipts,
            receipts_count: Quantity(receipts_count),
        },
        transaction_receipts: asked.collect(),
    })?;
    if !compressed {
        return Ok(json);
    }
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::fast());
    let bytes = encoder.write_all(json.get().as_bytes()).and_then(|()| encoder.finish());
    let bytes = bytes.map_err(|why| RpcError::new(INTERNAL, format!("compress the receipts: {why}")))?;
    drop(json);
    call.answer(&base64::engine::general_purpose::STANDARD.encode(bytes))
}
