//! The Ethereum methods that describe the node and the chain: versions, chain id, peers and sync status.

use althing_types::{Address, Bytes};
use serde::Serialize;

use crate::session::{Answer, Call};
use crate::types::Quantity;

/// Handles `web3_clientVersion`: returns the program's name, version and platform.
pub(super) fn client_version(call: &Call<'_>) -> Answer {
    let client = call.session.context.node.client_version();
    let platform = format!("{}-{}", std::env::consts::OS, std::env::consts::ARCH);
    call.answer(&format!("althing/v{}/{platform}", client.version))
}

/// Handles `web3_sha3`: returns the Keccak-256 of the data, even on a chain that hashes with SM3.
pub(super) fn sha3(call: &Call<'_>) -> Answer {
    let data: Bytes = call.arguments.required(0, "data")?;
    call.answer(&alloy_primitives::keccak256(data))
}

/// Handles `net_version`: returns the EVM chain id as a decimal string.
pub(super) fn net_version(call: &Call<'_>) -> Answer {
    call.answer(&call.group()?.info().evm_chain_id.to_string())
}

/// Handles `net_listening`: returns whether the node accepts connections from peers.
pub(super) fn listening(call: &Call<'_>) -> Answer {
    call.answer(&call.session.context.node.listening())
}

/// Handles `net_peerCount`: returns the number of connected members of the group.
pub(super) fn peer_count(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(call.group()?.group_peers().len() as u64))
}

/// Handles `eth_chainId`: returns the group's EVM chain id.
pub(super) fn chain_id(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(call.group()?.info().evm_chain_id))
}

/// Handles `eth_protocolVersion`: always returns 68, for eth/68, the last Ethereum wire protocol for which this method
/// is meaningful.
pub(super) fn protocol_version(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(68))
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct SyncObject {
    starting_block: Quantity,
    current_block: Quantity,
    highest_block: Quantity,
}

/// Handles `eth_syncing`: returns the sync progress, or false if the node is not syncing.
pub(super) fn syncing(call: &Call<'_>) -> Answer {
    let group = call.session.group_even_if_joining(call.session.group_id()?)?;
    let status = group.sync_status();
    if !status.syncing {
        return call.answer(&false);
    }
    call.answer(&SyncObject {
        starting_block: Quantity(status.starting_height),
        current_block: Quantity(group.head().height),
        highest_block: Quantity(status.highest.height),
    })
}

/// Handles `eth_accounts`. The list is always empty, because the node does not sign for clients.
pub(super) fn accounts(call: &Call<'_>) -> Answer {
    let none: [Address; 0] = [];
    call.answer(&none)
}

/// Handles `eth_coinbase`: returns the zero address, because there are no block rewards.
pub(super) fn coinbase(call: &Call<'_>) -> Answer {
    call.answer(&Address::ZERO)
}

/// Handles `eth_mining`: returns whether this node is a sealer.
pub(super) fn mining(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    call.answer(&group.sealers().contains(&group.info().own))
}

/// Handles `eth_hashrate`, which is always 0.
pub(super) fn hashrate(call: &Call<'_>) -> Answer {
    call.answer(&Quantity(0))
}
