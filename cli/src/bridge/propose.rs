//! The command `bridge propose`, which prints a transaction of the bridge's Safes for their owners to sign
//! (docs/add-ons/bridge-emergency.md).
//!
//! Except for a resumption, it does not verify the contracts, so it works when those are in a state that agents refuse.

use alloy_primitives::{Address, B256, Bytes};
use althing_bridge::abi::Hook;
use althing_bridge::proposal::{Proposal, Proposed};
use althing_bridge::rpc::Block;
use althing_bridge::{Call, Contracts, Deployment, read_token};
use althing_bridge_types::{Side, Sides, Stage, Transfer};
use anyhow::{Context, anyhow, ensure};
use clap::{Subcommand, ValueEnum};

use super::context::BridgeContext;
use super::expected::{declared_change, declared_resumption, refund_address};
use super::review::review;
use super::{amount, recipient, transfer};
use crate::terminal::output;

/// What a proposal does.
#[derive(Debug, Subcommand)]
pub(super) enum Action {
    /// Refuse all transfers and deliveries, until the owners execute `resume`
    Pause {
        /// Only on this chain [default: on both]
        #[arg(long)]
        chain: Option<Chain>,
    },
    /// Apply your manifest, void all earlier signatures of transfers, and open the bridge
    Resume,
    /// Make sure that a transfer is never delivered, so that it can be refunded
    Cancel {
        /// The hash of the deposit or the withdrawal
        transaction: B256,
    },
    /// Pay a cancelled transfer back, on the chain on which it began
    Refund {
        /// The hash of the deposit or the withdrawal
        transaction: B256,
        /// The recipient [default: the transfer's refund address, which is normally its sender]
        #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
        to: Option<Address>,
    },
    /// Apply the signers, threshold, limits, fee and allow-list of your manifest
    Change,
    /// Pay locked tokens to an account on the foreign chain, without a transfer
    Release {
        /// The number of tokens, such as 1.5
        amount: String,
        /// The recipient
        #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
        to: Address,
    },
    /// Pay the withdrawal fees to an account on the group
    CollectFees {
        /// The recipient
        #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
        to: Address,
    },
    /// Make any calls from the Safe, all or none
    Call {
        /// The chain of the Safe
        #[arg(long)]
        chain: Chain,
        /// A contract and the call data for it, in hex. The contract is an address, or safe, mailbox, hook or router
        #[arg(required = true, value_name = "CONTRACT:DATA")]
        calls: Vec<String>,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Chain {
    /// The chain on which the token is locked
    Foreign,
    /// The group that has the wrapped token
    Group,
}

impl From<Chain> for Side {
    fn from(chain: Chain) -> Self {
        match chain {
            Chain::Foreign => Self::Foreign,
            Chain::Group => Self::Home,
        }
    }
}

fn parse_call(text: &str, contracts: &Contracts) -> anyhow::Result<Call> {
    let expected = || format!("{text:?} is no call; expected a contract, a colon and an even number of hex digits");
    let (to, data) = text.split_once(':').with_context(expected)?;
    let to = match contracts.all().find(|(name, _)| name.eq_ignore_ascii_case(to)) {
        Some((_, address)) => address,
        None => recipient(to).map_err(|why| anyhow!("{to:?} is no contract: {why}"))?,
    };
    let data = data.parse::<Bytes>().ok().with_context(expected)?;
    Ok(Call { to, data })
}

/// Prints an unsigned proposal as JSON, and its description on standard error.
pub(super) async fn propose(context: &BridgeContext, action: &Action) -> anyhow::Result<()> {
    let deployment = context.deployment()?;
    let mut transactions = Vec::new();
    let payee = match action {
        Action::Refund { to, .. } => *to,
        Action::CollectFees { to } => Some(*to),
        _ => None,
    };
    for (side, calls) in Box::pin(calls_of(context, &deployment, action)).await? {
        let nonce = context.safe(&deployment, side).await?.nonce;
        let proposed = Proposed::new(side, &deployment.sides[side], nonce, calls);
        output::line_to_stderr(review(context, &deployment, &proposed, payee).await?.text.trim_end());
        transactions.push(proposed);
    }
    output::text(&Proposal { transactions }.render())
}

async fn calls_of(
    context: &BridgeContext,
    deployment: &Deployment,
    action: &Action,
) -> anyhow::Result<Vec<(Side, Vec<Call>)>> {
    let hook = |side: Side| deployment.sides[side].hook;
    let mut found = Vec::new();
    match action {
        Action::Pause { chain } => {
            for side in Side::BOTH {
                if chain.is_none_or(|it| Side::from(it) == side) {
                    found.push((side, vec![pause(context, deployment, side).await?]));
                }
            }
        }
        Action::Resume => {
            let Sides { foreign, home } = declared_resumption(context).await?;
            found = vec![(Side::Foreign, foreign.calls), (Side::Home, home.calls)];
        }
        Action::Cancel { transaction } => {
            let mut transfers = transfer::of_transaction(context, *transaction).await?;
            transfers.retain(|it| !it.stage.has_ended());
            let first = transfers
                .first()
                .context("the transfer is already delivered or cancelled")?;
            // A reorganisation would give the transfer another id, under which it could still be delivered.
            ensure!(
                first.stage != Stage::Confirming,
                "the transfer is not final yet; try again later"
            );
            let side = first.origin.other();
            let cancel = |it: &Transfer| Hook::cancelCall {
                nonce: it.nonce,
                recipient: it.recipient,
                amount: it.amount,
            };
            found.push((
                side,
                transfers.iter().map(|it| Call::new(hook(side), &cancel(it))).collect(),
            ));
        }
        Action::Refund { transaction, to } => found.push(refunds(context, deployment, *transaction, *to).await?),
        Action::Change => {
            for side in Side::BOTH {
                found.push((side, declared_change(context, deployment, side).await?.calls));
            }
            found.retain(|(_, calls)| !calls.is_empty());
            ensure!(
                !found.is_empty(),
                "the contracts already have the settings of the manifest"
            );
        }
        Action::Release { amount, to } => {
            let token = read_token(&context.clients.foreign, deployment.token).await?;
            let release = Hook::releaseCall {
                recipient: *to,
                amount: amount::parse(amount, token.decimals)?,
            };
            found.push((Side::Foreign, vec![Call::new(hook(Side::Foreign), &release)]));
        }
        Action::CollectFees { to } => {
            let collect = Hook::collectFeesCall { recipient: *to };
            found.push((Side::Home, vec![Call::new(hook(Side::Home), &collect)]));
        }
        Action::Call { chain, calls } => {
            let side = Side::from(*chain);
            let calls = calls.iter().map(|text| parse_call(text, &deployment.sides[side]));
            found.push((side, calls.collect::<Result<_, _>>()?));
        }
    }
    Ok(found)
}

async fn pause(context: &BridgeContext, deployment: &Deployment, side: Side) -> anyhow::Result<Call> {
    let hook = deployment.sides[side].hook;
    let id = context.clients[side]
        .call(hook, &Hook::stateIdCall, Block::Latest)
        .await;
    let other = if side == Side::Home { "foreign" } else { "group" };
    let function = Hook::pauseCall {
        stateId: id
            .with_context(|| format!("{side} cannot be read; add `--chain {other}` to pause only the other chain"))?,
        signatures: Bytes::new(),
    };
    Ok(Call::new(hook, &function))
}

/// Returns the origin of the cancelled transfers that `transaction` has begun, and the calls that refund them there.
async fn refunds(
    context: &BridgeContext,
    deployment: &Deployment,
    transaction: B256,
    to: Option<Address>,
) -> anyhow::Result<(Side, Vec<Call>)> {
    let mut transfers = transfer::of_transaction(context, transaction).await?;
    ensure!(
        transfers.iter().any(|it| it.stage != Stage::Refunded),
        "the transfer is already refunded"
    );
    transfers.retain(|it| it.stage == Stage::Cancelled);
    let first = transfers
        .first()
        .context("only a cancelled transfer can be refunded; propose `cancel` first")?;
    let side = first.origin;
    let mut calls = Vec::new();
    for Transfer {
        nonce,
        recipient,
        amount,
        ..
    } in transfers
    {
        let payee = match to {
            Some(to) => to,
            None => refund_address(context, deployment, side, nonce).await?,
        };
        ensure!(
            !payee.is_zero(),
            "the transfer has no refund address; name the recipient with --to"
        );
        let function = Hook::refundCall {
            nonce,
            recipient,
            amount,
            payee,
        };
        calls.push(Call::new(deployment.sides[side].hook, &function));
    }
    Ok((side, calls))
}
