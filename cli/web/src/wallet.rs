//! Describes a group to a browser wallet.

use althing_cli::status::GroupState;
use serde_json::{Value, json};

/// Returns the parameter of `wallet_addEthereumChain` (EIP-3085) for a group, or `None` if no URL is known at which a
/// wallet can reach it.
pub(crate) fn network(group: &GroupState, chain_id: u64) -> Option<Value> {
    Some(json!({
        "chainId": format!("{chain_id:#x}"),
        "chainName": format!("{} {}", group.namespace, group.label()),
        "rpcUrls": [group.endpoint.as_ref()?],
        "nativeCurrency": {"name": "Ether", "symbol": "ETH", "decimals": 18},
    }))
}
