//! Describes a group to a browser wallet.

use althing_cli::status::GroupState;
use serde_json::{Value, json};

use crate::context::Context;

/// Returns the base URL to which a wallet appends the paths of EIP-3091, such as `/tx/HASH`.
///
/// Only a shared console has one. A wallet keeps the URL, whereas a personal console gets a new port at each start, and
/// another user of the machine could take the old one.
pub(crate) fn explorer_url(cx: &Context, group: &GroupState) -> Option<String> {
    Some(format!("{}/groups/{}", cx.origin.as_ref()?, group.id))
}

/// Returns the parameter of `wallet_addEthereumChain` (EIP-3085) for a group, or `None` if no URL is known at which a
/// wallet can reach it.
pub(crate) fn network(cx: &Context, group: &GroupState, chain_id: u64) -> Option<Value> {
    let mut network = json!({
        "chainId": format!("{chain_id:#x}"),
        "chainName": format!("{} {}", group.namespace, group.label()),
        "rpcUrls": [group.endpoint.as_ref()?],
        "nativeCurrency": {"name": "Ether", "symbol": "ETH", "decimals": 18},
    });
    if let Some(url) = explorer_url(cx, group) {
        network["blockExplorerUrls"] = json!([url]);
    }
    Some(network)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_shared_console_offers_itself_as_the_block_explorer() {
        let mut cx = Context::of(crate::network::tests::consortium(3), "/");
        let mut group = cx.status.groups[0].clone();
        group.endpoint = Some("https://rpc.example/group/1".to_owned());
        assert_eq!(network(&cx, &group, 7).unwrap().get("blockExplorerUrls"), None);
        cx.origin = Some("https://ledger.example".to_owned());
        assert_eq!(
            network(&cx, &group, 7).unwrap()["blockExplorerUrls"],
            json!(["https://ledger.example/groups/1"])
        );
    }
}
