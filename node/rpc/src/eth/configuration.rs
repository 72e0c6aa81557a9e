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

/// `eth_capabilities`: a node deletes nothing, and only a trie has proofs.
pub(super) fn capabilities(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let head = group.head();
    let all = json!({"disabled": false, "oldestBlock": Quantity(0)});
    let proofs = match group.info().state {
        StateKind::Mpt => all.clone(),
        StateKind::Storage => json!({"disabled": true}),
    };
    call.answer(&json!({
        "head": {"number": Quantity(head.height), "hash": head.hash},
        "state": all,
        "tx": all,
        "logs": all,
        "receipts": all,
        "blocks": all,
        "stateproofs": proofs,
    }))
}
