//! Derives what a proposal should contain from this namespace's manifest and from the chains. `propose` writes it, and `sign`
//! compares another agency's proposal with it.

use alloy_primitives::{Address, U256};
use althing_bridge::abi::Hook;
use althing_bridge::change::{SettingsChange, next_change, resumption};
use althing_bridge::rpc::Block;
use althing_bridge::{Deployment, read_settings};
use althing_bridge_types::{Side, Sides};
use anyhow::{Context, bail, ensure};

use super::context::BridgeContext;

/// Returns the refund address of the transfer that left `origin` with `nonce`, or address 0 if it has none. It is the account
/// that has paid, unless that account has named another.
pub(super) async fn refund_address(
    context: &BridgeContext,
    deployment: &Deployment,
    origin: Side,
    nonce: u32,
) -> anyhow::Result<Address> {
    let read = Hook::refundAddressesCall {
        nonce: U256::from(nonce),
    };
    let found = context.clients[origin].call(deployment.sides[origin].hook, &read, Block::Latest);
    found.await.with_context(|| {
        format!(
            "read the refund address of the {} with nonce {nonce}",
            origin.transfer()
        )
    })
}

/// Returns the next change that applies this namespace's manifest on `side`.
pub(super) async fn declared_change(
    context: &BridgeContext,
    deployment: &Deployment,
    side: Side,
) -> anyhow::Result<SettingsChange> {
    let on_chain = Box::pin(read_settings(&context.clients[side], deployment, side)).await?;
    Ok(next_change(deployment, side, &on_chain, &context.settings()?))
}

/// Returns the changes that apply this namespace's manifest and resume the bridge. Fails if this namespace's agents would
/// refuse the contracts or pause them again. New contracts are paused so that such ones never take a deposit.
pub(super) async fn declared_resumption(context: &BridgeContext) -> anyhow::Result<Sides<SettingsChange>> {
    let settings = context.settings()?;
    ensure!(
        !settings.paused,
        "your Bridge has spec.paused; remove that field at every agency before you resume the bridge"
    );
    if let Some(hazard) = &context.hazard {
        bail!("the bridge must stay paused: {hazard}");
    }
    let bridge = context.verified().await?;
    let mut changes = Sides::from_fn(|side| next_change(&bridge.deployment, side, &bridge.settings[side], &settings));
    for side in Side::BOTH {
        ensure!(
            bridge.settings[side]
                .founding
                .is_accepted(context.declared.founding.as_ref(), &settings),
            "the contracts began with other owners or a lower threshold than your manifest accepts; see spec.contracts.founding in \
             docs/add-ons/bridge.md"
        );
        let change = &mut changes[side];
        ensure!(
            !change.leaves_undeclared,
            "the allow-list has too many undeclared accounts for one transaction; propose `change` first"
        );
        change
            .calls
            .push(resumption(&bridge.deployment, side, &bridge.settings));
    }
    Ok(changes)
}
