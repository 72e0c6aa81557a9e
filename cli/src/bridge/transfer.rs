//! Starts deposits and withdrawals, tracks their progress, and delivers signed transfers for `bridge deliver`.

use std::path::Path;
use std::time::{Duration, Instant};

use alloy_primitives::{B256, U256};
use althing_bridge::abi::Erc20;
use althing_bridge::rpc::Block;
use althing_bridge::state::Bridge;
use althing_bridge::{Call, Key};
use althing_bridge_types::{Side, Stage, Transfer};
use anyhow::{Context, bail, ensure};

use super::closure::Closure;
use super::context::BridgeContext;
use super::{TransferArgs, amount, read_key};
use crate::describe_error;
use crate::terminal::output::{self, Format};
use crate::terminal::progress::Progress;

/// How long the command waits for the delivery of a finalised transfer before it prints troubleshooting advice and
/// reads the bridge's settings again.
const PATIENCE: Duration = Duration::from_secs(60);

/// The current progress of the bridge transfers that one transaction started.
struct Seen {
    transfers: Vec<Transfer>,
    /// The number of blocks that must still be finalised before the transaction is final; 0 once it is.
    blocks_due: u64,
}

pub(super) async fn begin(
    context: &BridgeContext,
    origin: Side,
    args: &TransferArgs,
    format: Format,
) -> anyhow::Result<()> {
    let key = read_key(&args.key)?;
    let mut bridge = context.verified().await?;
    let token = &bridge.settings.home.token;
    let account = key.address();
    let recipient = args.to.unwrap_or(account);
    let held = bridge.balance(origin, account).await?;
    let units = match args.amount.as_str() {
        "all" => bridge.settings[origin].fee.largest_amount(held),
        text => amount::parse(text, token.decimals)?,
    };
    let fee = bridge.settings[origin].fee.of(units);
    if held < units.saturating_add(fee) {
        let on_top = (!fee.is_zero()).then(|| format!(", and the fee of {} comes on top", amount::of(token, fee)));
        bail!(
            "{account} has only {} on {origin}{}",
            amount::of(token, held),
            on_top.unwrap_or_default()
        );
    }
    let refused = || format!("the {} is refused", origin.transfer());
    if let Some(closure) = Closure::find(context, &bridge).await? {
        bail!("{}: {}", refused(), closure.reason(context.program));
    }
    bridge.check(origin, recipient, units).await.with_context(refused)?;
    if origin == Side::Foreign {
        approve(&bridge, &key, units)
            .await
            .context("allow the bridge's lock contract to take the tokens (ERC-20 approve)")?;
    }
    let client = &context.clients[origin];
    let call = bridge.deployment.transfer(origin, recipient, units);
    let hash = client
        .send(&key, call.to.into(), call.data)
        .await
        .with_context(refused)?;
    let mut progress = Progress::new();
    let program = context.program;
    let paid = (!fee.is_zero()).then(|| format!(", for a fee of {}", amount::of(token, fee)));
    let paid = paid.unwrap_or_default();
    progress.done(&format!(
        "Sent{paid}. It continues without this command; to follow it: {program} bridge status {hash}"
    ));
    client.confirm(hash).await?;
    let begun = Instant::now();
    let mut since = begun;
    let mut advice = Some(advice(program, hash));
    loop {
        if since.elapsed() > PATIENCE {
            since = Instant::now();
            if let Some(advice) = advice.take() {
                progress.done(&advice);
            }
            // The bridge may have been paused meanwhile.
            if let Ok(newer) = context.verified().await {
                bridge = newer;
            }
        }
        // The receipt is read each time: a reorganisation can give the transfer another nonce.
        match find_transfers(context, &bridge, origin, hash).await {
            Ok(Some(seen)) if args.no_wait || seen.transfers.iter().all(|it| it.stage.has_ended()) => {
                progress.finish();
                return print(&bridge, &seen, format);
            }
            Ok(Some(seen)) => {
                if seen.blocks_due > 0 {
                    since = Instant::now();
                }
                let stages = seen.transfers.iter().map(|it| stage(&bridge, &seen, it));
                progress.waiting(&stages.collect::<String>());
            }
            Ok(None) => progress.waiting("waiting for a block"),
            Err(error) => progress.waiting(&describe_error(&error)),
        }
        tokio::time::sleep((begun.elapsed() / 8).clamp(Duration::from_millis(200), Duration::from_secs(6))).await;
    }
}

async fn approve(bridge: &Bridge<'_>, key: &Key, units: U256) -> anyhow::Result<()> {
    let client = &bridge.clients.foreign;
    let token = bridge.deployment.token;
    let owner = key.address();
    let spender = bridge.deployment.sides.foreign.router;
    let allowed = client
        .call(token, &Erc20::allowanceCall { owner, spender }, Block::Latest)
        .await?;
    if allowed < units {
        // Some tokens change an allowance only from or to 0.
        for amount in (!allowed.is_zero()).then_some(U256::ZERO).into_iter().chain([units]) {
            client
                .transact(key, &Call::new(token, &Erc20::approveCall { spender, amount }))
                .await?;
        }
    }
    Ok(())
}

pub(super) async fn show(context: &BridgeContext, hash: B256, format: Format) -> anyhow::Result<()> {
    let bridge = context.unverified().await?;
    let seen = find(context, &bridge, hash).await?;
    print(&bridge, &seen, format)?;
    let waits = |it: &Transfer| matches!(it.stage, Stage::Signing | Stage::Deliverable);
    if format == Format::Table && seen.transfers.iter().any(waits) {
        output::line_to_stderr(&advice(context.program, hash));
    }
    Ok(())
}

fn advice(program: &str, hash: B256) -> String {
    format!(
        "If the transfer makes no progress, `{program} doctor` says why. Once it is signed, you can deliver it yourself: {program} bridge \
         deliver {hash} --key FILE"
    )
}

pub(super) async fn deliver(context: &BridgeContext, hash: B256, key: &Path, format: Format) -> anyhow::Result<()> {
    let key = read_key(key)?;
    let bridge = context.verified().await?;
    let seen = find(context, &bridge, hash).await?;
    for transfer in seen.transfers.iter().filter(|it| !it.stage.has_ended()) {
        let Some(data) = transfer.delivery.clone() else {
            let stage = stage(&bridge, &seen, transfer);
            let program = context.program;
            bail!("it cannot be delivered yet: {stage}; `{program} status` shows whether the agents work");
        };
        let destination = transfer.origin.other();
        let to = bridge.deployment.sides[destination].mailbox;
        let delivered = context.clients[destination].transact(&key, &Call { to, data }).await;
        delivered.with_context(|| format!("deliver on {destination}"))?;
    }
    print(&bridge, &find(context, &bridge, hash).await?, format)
}

/// Returns the transfers that the transaction `hash` has begun. Fails if it has begun none.
pub(super) async fn of_transaction(context: &BridgeContext, hash: B256) -> anyhow::Result<Vec<Transfer>> {
    Ok(find(context, &context.unverified().await?, hash).await?.transfers)
}

async fn find(context: &BridgeContext, bridge: &Bridge<'_>, hash: B256) -> anyhow::Result<Seen> {
    for origin in Side::BOTH {
        if let Some(seen) = find_transfers(context, bridge, origin, hash).await? {
            ensure!(
                !seen.transfers.is_empty(),
                "transaction {hash} of {origin} began no transfer over this bridge"
            );
            return Ok(seen);
        }
    }
    bail!("no block of the two chains has the transaction {hash}")
}

async fn find_transfers(
    context: &BridgeContext,
    bridge: &Bridge<'_>,
    origin: Side,
    hash: B256,
) -> anyhow::Result<Option<Seen>> {
    let client = &context.clients[origin];
    let Some(receipt) = client.receipt(hash).await? else {
        return Ok(None);
    };
    let final_height = client.final_height(context.finality(origin)).await?;
    let mut transfers = Vec::new();
    for message in bridge.messages(origin, &receipt) {
        transfers.push(bridge.transfer(origin, &receipt, &message, final_height).await?);
    }
    let blocks_due = receipt.block_number.to::<u64>().saturating_sub(final_height);
    Ok(Some(Seen { transfers, blocks_due }))
}

fn stage(bridge: &Bridge<'_>, seen: &Seen, transfer: &Transfer) -> String {
    let needed = bridge.settings[transfer.origin.other()].threshold;
    let is_paused = Side::BOTH.iter().any(|side| bridge.settings[*side].paused);
    stage_text(transfer, seen.blocks_due, needed, is_paused)
}

fn stage_text(transfer: &Transfer, blocks_due: u64, needed: u8, is_paused: bool) -> String {
    let pause = if is_paused { "; the bridge is paused" } else { "" };
    match transfer.stage {
        Stage::Confirming => format!("not yet final; blocks to go: {blocks_due}{pause}"),
        Stage::Signing => format!("{} of {needed} signatures{pause}", transfer.signers.len()),
        Stage::Deliverable => format!("signed, and waiting for its delivery{pause}"),
        Stage::Delivered => "delivered".to_owned(),
        Stage::Cancelled => "cancelled by the owners".to_owned(),
        Stage::Refunded => "cancelled and refunded by the owners".to_owned(),
    }
}

fn print(bridge: &Bridge<'_>, seen: &Seen, format: Format) -> anyhow::Result<()> {
    // A reorganisation can put the transaction into a block in which it fails.
    ensure!(
        !seen.transfers.is_empty(),
        "the transaction has failed after all, and has moved no tokens"
    );
    let line = |transfer: &Transfer| {
        let kind = transfer.origin.transfer();
        let amount = amount::of(&bridge.settings.home.token, transfer.amount);
        format!(
            "{kind} of {amount} for {}: {}\n",
            transfer.recipient,
            stage(bridge, seen, transfer)
        )
    };
    match format {
        Format::Json => output::json(&seen.transfers),
        Format::Table => output::text(&seen.transfers.iter().map(line).collect::<String>()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_waiting_transfer_names_the_pause() {
        let text = |stage, is_paused| {
            let transfer = Transfer {
                stage,
                ..Transfer::default()
            };
            stage_text(&transfer, 0, 2, is_paused)
        };
        assert_eq!(text(Stage::Signing, false), "0 of 2 signatures");
        assert_eq!(text(Stage::Signing, true), "0 of 2 signatures; the bridge is paused");
        assert_eq!(text(Stage::Delivered, true), "delivered");
    }
}
