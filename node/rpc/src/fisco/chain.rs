//! The FISCO methods that read blocks, headers, transaction counts and contract code.

use althing_types::Address;
use serde::Serialize;

use crate::backend::GroupBackend;
use crate::fisco::error;
use crate::fisco::objects::{BlockObject, HeaderObject};
use crate::fisco::parameters::{block, group, header, height, height_of_hash};
use crate::session::{Answer, Call};
use crate::types::Quantity;

/// Handles FISCO's `getBlockNumber`: returns the height of the newest block.
pub(super) fn number(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(group(call)?.head().height))
}

/// Handles FISCO's `getBlockByNumber`: returns a block with its sealers and their signatures.
pub(super) fn by_number(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    answer(call, &*group, height(call, 1, &*group)?)
}

/// Handles FISCO's `getBlockByHash`: returns a block with its sealers and their signatures.
pub(super) fn by_hash(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    answer(call, &*group, height_of_hash(call, 1, &*group)?)
}

fn answer(call: &Call<'_>, group: &dyn GroupBackend, height: u64) -> Answer {
    let full = call.arguments.optional(2, "includeTransactions")?.unwrap_or(false);
    let view = block(group, height)?;
    let sealers = group.sealers_at(height).map_err(error::backend)?;
    let certificate = group.certificate(height).map_err(error::backend)?;
    call.answer(&BlockObject::new(
        &view,
        &sealers,
        certificate.as_ref(),
        group.info(),
        full,
    ))
}

/// Handles FISCO's `getBlockHeaderByNumber`: returns a header, optionally with the sealers' signatures.
pub(super) fn header_by_number(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    answer_header(call, &*group, height(call, 1, &*group)?)
}

/// Handles FISCO's `getBlockHeaderByHash`: returns a header, optionally with the sealers' signatures.
pub(super) fn header_by_hash(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    answer_header(call, &*group, height_of_hash(call, 1, &*group)?)
}

fn answer_header(call: &Call<'_>, group: &dyn GroupBackend, height: u64) -> Answer {
    let signed = call.arguments.optional(2, "includeSignatures")?.unwrap_or(false);
    let view = header(group, height)?;
    let sealers = group.sealers_at(height).map_err(error::backend)?;
    let certificate = group.certificate(height).map_err(error::backend)?;
    call.answer(&HeaderObject::new(&view, &sealers, certificate.as_ref(), signed))
}

/// Handles FISCO's `getBlockHashByNumber`: returns the hash of the block at a height.
pub(super) fn hash_by_number(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    call.answer(&header(&*group, height(call, 1, &*group)?)?.hash)
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TotalsObject {
    tx_sum: Quantity,
    block_number: Quantity,
    failed_tx_sum: Quantity,
}

/// Handles FISCO's `getTotalTransactionCount`: returns the total and failed numbers of transactions in the chain.
pub(super) fn totals(call: &Call<'_>) -> Answer {
    let totals = group(call)?.totals();
    call.answer(&TotalsObject {
        tx_sum: Quantity(totals.transactions),
        block_number: Quantity(totals.height),
        failed_tx_sum: Quantity(totals.failed),
    })
}

/// Handles FISCO's `getCode`: returns a contract's code as of the newest block.
pub(super) fn code(call: &Call<'_>) -> Answer {
    let group = group(call)?;
    let address: Address = call.arguments.required(1, "address")?;
    call.answer(&group.code(&address, group.head().height).map_err(error::backend)?)
}
