//! `eth_config` and `eth_capabilities`: the rules of the chain, and the history that this node has.

use althing_types::Bytes;
use althing_types::genesis::StateKind;
use serde_json::json;

use crate::session::{Answer, Call};
use crate::types::Quantity;

/// The blob base fee update fraction of Ethereum's Prague fork, from which `BLOBBASEFEE` is computed. This chain has no
/// blobs, but clients divide by the value, so it cannot be 0.
const BLOB_FEE_FRACTION: u64 = 5_007_716;

/// Handles `eth_config` (EIP-7910). It reports a single fork, active since block 0, without blobs or the beacon chain's
/// system contracts.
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

/// Handles `eth_capabilities`: returns the oldest block for which this node has each kind of data. State proofs are
/// available only in groups with a state trie.
pub(super) fn capabilities(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let head = group.head();
    let oldest = group.oldest();
    let genesis_height = group.info().genesis_height;
    let since = |height: u64| json!({"disabled": false, "oldestBlock": Quantity(height.max(genesis_height))});
    // Every ledger has its genesis block, though not always its state.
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
