//! The `debug_getRaw*` methods, which return headers, blocks and receipts in Ethereum's binary encoding.

use alloy_rlp::Encodable;
use althing_types::Bytes;

use crate::backend::{BlockView, GroupBackend};
use crate::error::RpcError;
use crate::session::{Answer, Call};
use crate::types::BlockSelector;

fn height(call: &Call<'_>, group: &dyn GroupBackend) -> Result<u64, RpcError> {
    call.arguments.required::<BlockSelector>(0, "block")?.resolve(group)
}

/// Handles `debug_getRawHeader`: returns the RLP-encoded header, whose hash is the block hash.
pub(super) fn header(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let height = height(call, &*group)?;
    let view = group.header(height)?.ok_or_else(|| RpcError::no_block(height))?;
    call.answer(&Bytes::from(alloy_rlp::encode(&view.header)))
}

/// Handles `debug_getRawBlock`: returns a block in Ethereum's RLP encoding.
pub(super) fn block(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let height = height(call, &*group)?;
    let view = group.block(height)?.ok_or_else(|| RpcError::no_block(height))?;
    call.answer(&Bytes::from(encode(&view)))
}

/// Handles `debug_getRawReceipts`: returns a block's receipts in the encoding from which its receipts root is computed.
pub(super) fn receipts(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let height = height(call, &*group)?;
    let receipts = group.receipts(height)?.ok_or_else(|| RpcError::no_block(height))?;
    let encoded: Vec<Bytes> = receipts.iter().map(|it| it.consensus_bytes().into()).collect();
    call.answer(&encoded)
}

/// Encodes a block as Ethereum does: an RLP list of the header, the transactions and an empty list of ommers.
fn encode(view: &BlockView) -> Vec<u8> {
    let mut transactions = Vec::new();
    for raw in view.block.transactions.iter().map(|it| it.raw()) {
        // A legacy transaction is a list itself, as is FISCO's; a typed one travels as a string.
        match raw.first() {
            Some(0xc0..) => transactions.extend_from_slice(raw),
            _ => raw.encode(&mut transactions),
        }
    }
    list(&[alloy_rlp::encode(&view.block.header), list(&transactions), list(&[])].concat())
}

fn list(payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let payload_length = payload.len();
    alloy_rlp::Header {
        list: true,
        payload_length,
    }
    .encode(&mut bytes);
    bytes.extend_from_slice(payload);
    bytes
}
