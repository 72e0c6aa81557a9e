//! Blocks.

use crate::backend::{BlockView, GroupBackend};
use crate::error::RpcError;
use crate::eth::objects::{BlockObject, HeaderObject, ReceiptObject};
use crate::session::{Answer, Call};
use crate::types::{BlockSelector, Quantity};

/// The block that a parameter names; none when this chain has no such block.
pub(super) fn requested_block(call: &Call<'_>, group: &dyn GroupBackend) -> Result<Option<BlockView>, RpcError> {
    let selector: BlockSelector = call.arguments.required(0, "block")?;
    match selector.find(group)? {
        Some(height) => Ok(group.block(height)?),
        None => Ok(None),
    }
}

/// `eth_blockNumber`.
pub(super) fn number(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(call.group()?.head().height))
}

/// `eth_getBlockByNumber`, `eth_getBlockByHash`.
pub(super) fn by_selector(call: &Call<'_>) -> Answer {
    let full = call.arguments.optional(1, "full transactions")?.unwrap_or(false);
    let group = call.group()?;
    let view = requested_block(call, &*group)?;
    let steps = group.info().steps;
    call.answer(&view.as_ref().map(|view| BlockObject::new(view, full, steps)))
}

/// `eth_getHeaderByNumber`, `eth_getHeaderByHash`, as in go-ethereum.
pub(super) fn header(call: &Call<'_>) -> Answer {
    let (group, selector): (_, BlockSelector) = (call.group()?, call.arguments.required(0, "block")?);
    let view = selector.find(&*group)?.map(|height| group.header(height)).transpose()?;
    let view = view.flatten();
    let steps = group.info().steps;
    let view = view.as_ref();
    call.answer(&view.map(|it| HeaderObject::new(it.hash, &it.header).with_step(steps, it.section.unix_ms)))
}

/// `eth_getBlockTransactionCountByNumber`, `eth_getBlockTransactionCountByHash`.
pub(super) fn transaction_count(call: &Call<'_>) -> Answer {
    let (selector, group): (BlockSelector, _) = (call.arguments.required(0, "block")?, call.group()?);
    let view = selector.find(&*group)?.map(|height| group.header(height)).transpose()?;
    call.answer(&view.flatten().map(|view| Quantity(view.transactions)))
}

/// `eth_getUncleCountByBlockNumber`, `eth_getUncleCountByBlockHash`: there are none.
pub(super) fn uncle_count(call: &Call<'_>) -> Answer {
    let selector: BlockSelector = call.arguments.required(0, "block")?;
    let found = selector.find(&*call.group()?)?;
    call.answer(&found.map(|_| Quantity(0)))
}

/// `eth_getUncleByBlockNumberAndIndex`, `eth_getUncleByBlockHashAndIndex`: there are none.
pub(super) fn uncle(call: &Call<'_>) -> Answer {
    let _: BlockSelector = call.arguments.required(0, "block")?;
    call.answer(&())
}

/// `eth_getBlockReceipts`.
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
