//! The Ethereum methods that read blocks, headers and the receipts of a block.

use crate::backend::{BlockView, GroupBackend};
use crate::error::RpcError;
use crate::eth::objects::{BlockObject, HeaderObject, ReceiptObject};
use crate::session::{Answer, Call};
use crate::types::{BlockSelector, Quantity};

/// Returns the block that the first parameter selects, or `None` if the chain has no such block.
pub(super) fn requested_block(call: &Call<'_>, group: &dyn GroupBackend) -> Result<Option<BlockView>, RpcError> {
    let selector: BlockSelector = call.arguments.required(0, "block")?;
    match selector.find(group)? {
        Some(height) => Ok(group.block(height)?),
        None => Ok(None),
    }
}

/// Handles `eth_blockNumber`: returns the height of the newest block.
pub(super) fn number(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(call.group()?.head().height))
}

/// Handles `eth_getBlockByNumber` and `eth_getBlockByHash`. An unknown block gives null.
pub(super) fn by_selector(call: &Call<'_>) -> Answer {
    let full = call.arguments.optional(1, "full transactions")?.unwrap_or(false);
    let group = call.group()?;
    let view = requested_block(call, &*group)?;
    let steps = group.info().steps;
    call.answer(&view.as_ref().map(|view| BlockObject::new(view, full, steps)))
}

/// Handles go-ethereum's `eth_getHeaderByNumber` and `eth_getHeaderByHash`. An unknown block gives null.
pub(super) fn header(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let selector: BlockSelector = call.arguments.required(0, "block")?;
    let view = selector.find(&*group)?.map(|height| group.header(height)).transpose()?;
    let view = view.flatten();
    let steps = group.info().steps;
    let view = view.as_ref();
    call.answer(&view.map(|it| HeaderObject::new(it.hash, &it.header).with_step(steps, it.section.unix_ms)))
}

/// Handles `eth_getBlockTransactionCountByNumber` and `eth_getBlockTransactionCountByHash`.
pub(super) fn transaction_count(call: &Call<'_>) -> Answer {
    let selector: BlockSelector = call.arguments.required(0, "block")?;
    let group = call.group()?;
    let view = selector.find(&*group)?.map(|height| group.header(height)).transpose()?;
    call.answer(&view.flatten().map(|view| Quantity(view.transactions)))
}

/// Handles `eth_getUncleCountByBlockNumber` and `eth_getUncleCountByBlockHash`. The count is 0 for every existing
/// block.
pub(super) fn uncle_count(call: &Call<'_>) -> Answer {
    let selector: BlockSelector = call.arguments.required(0, "block")?;
    let found = selector.find(&*call.group()?)?;
    call.answer(&found.map(|_| Quantity(0)))
}

/// Handles `eth_getUncleByBlockNumberAndIndex` and `eth_getUncleByBlockHashAndIndex`. The result is always null,
/// because blocks have no uncles.
pub(super) fn uncle(call: &Call<'_>) -> Answer {
    let _: BlockSelector = call.arguments.required(0, "block")?;
    call.answer(&())
}

/// Handles `eth_getBlockReceipts`: returns all receipts of a block, or null for an unknown block.
pub(super) fn receipts(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let Some(view) = requested_block(call, &*group)? else {
        return call.answer(&());
    };
    let receipts = group.receipts(view.block.height())?;
    call.answer(
        &receipts
            .as_ref()
            .map(|receipts| ReceiptObject::of_block(&view, receipts)),
    )
}
