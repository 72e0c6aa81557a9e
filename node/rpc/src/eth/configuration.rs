//! `eth_config` and `eth_capabilities`: the rules of the chain, and the history that this node has.

use althing_types::Bytes;
use althing_types::genesis::StateKind;
use serde_json::json;

use crate::session::{Answer, Call};
use crate::types::Quantity;

/// Prague's, from which `BLOBBASEFEE` is computed. Clients divide by it, so it is not 0 although there are no blobs.
const BLOB_FEE_FRACTION: u64 = 5_007_716;

/// `eth_config` (EIP-7910): one fork since block 0, without blobs and without the beacon chain's contracts.
pub(super) fn config(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let fork = group.fork();
    let current = json!({
        "activationTime": 0,
        "blobSchedule": {"baseFeeUpdateFraction": BLOB_FEE_FRACTION, "max": 0, "target": 0},
        "chainId": Quantity(group.info().evm_chain_id),
        "forkId": Bytes::from(fork.id),
        "precompiles": fork.precompiles,
        "systemContracts": {},
    });
    call.answer(&json!({"current": current, "next": null, "last": null}))
}

/// `eth_capabilities`: the oldest block from which this node has each kind of data. Only a trie has proofs.
pub(super) fn capabilities(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let head = group.head();
    let oldest = group.oldest();
    let since = |height: u64| json!({"disabled": false, "oldestBlock": Quantity(height)});
    // Every ledger has block 0, though not always its state.
    let blocks_since = |height: u64| since(if height > 1 { height } else { 0 });
    let proofs = match group.info().state {
        StateKind::Mpt => since(oldest.state),
        StateKind::Storage => json!({"disabled": true}),
    };
    call.answer(&json!({
        "head": {"number": Quantity(head.height), "hash": head.hash},
        "state": since(oldest.state),
        "tx": blocks_since(oldest.receipt),
        "logs": blocks_since(oldest.receipt),
        "receipts": blocks_since(oldest.receipt),
        "blocks": blocks_since(oldest.body),
        "stateproofs": proofs,
    }))
}
