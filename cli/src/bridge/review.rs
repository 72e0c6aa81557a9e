//! Decides whether an owner may sign a proposed transaction, which comes from another company, without decoding it by hand.

use std::fmt::Write;

use alloy_primitives::{Address, Bytes, U256};
use althing_bridge::abi::Hook::{self, HookCalls};
use althing_bridge::proposal::Proposed;
use althing_bridge::rpc::{Block, Error};
use althing_bridge::safe::SafeState;
use althing_bridge::{Call, Deployment, Message, read_token};
use althing_bridge_types::Side;
use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::context::BridgeContext;
use super::expected::{declared_change, declared_resumption, refund_address};
use super::wording::{Wording, exact};
use crate::describe_error;

/// What an owner is told about a transaction.
pub(super) struct Review {
    /// The description, in a few lines.
    pub text: String,
    /// Why the transaction should not be signed, if there is a reason.
    pub objection: Option<String>,
    /// Whether it is of a kind that this program checks completely. No option then overrides an objection.
    pub is_routine: bool,
    pub safe: SafeState,
}

/// Reviews a transaction. `payee` is the account to which the signer expects the fees or a refund to go.
/// Fails if its Safe cannot be read.
pub(super) async fn review(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &Proposed,
    payee: Option<Address>,
) -> anyhow::Result<Review> {
    let side = proposed.chain;
    let safe = context.safe(deployment, side).await?;
    let token = read_token(&context.clients[side], deployment.token_on(side)).await.ok();
    let wording = Wording {
        deployment,
        side,
        token,
        accounts: [&context.accounts, &context.declared.owners],
    };
    let mut text = format!(
        "On {side}, with nonce {}, the Safe will:\n{}",
        proposed.nonce,
        wording.list(&proposed.calls)
    );
    let calls: Vec<_> = proposed
        .calls
        .iter()
        .map(|call| exact(deployment.sides[side].hook, call))
        .collect();
    let is_routine = is_routine(&calls);
    let is_resumption = matches!(calls.last(), Some(Some(HookCalls::resume(_))));
    let checked = if is_routine {
        Box::pin(check_routine(context, deployment, side, &calls, payee)).await
    } else {
        Box::pin(check_declared(context, &wording, proposed, is_resumption, &mut text)).await
    };
    let _ = writeln!(text, "It has {}.", signers(context, proposed, &safe));
    let objection = checked.err().map(|error| describe_error(&error));
    let failure = failure(context, deployment, proposed)
        .await
        .map(|why| format!("it would fail now: {why}"));
    for warning in objection.iter().chain(&failure) {
        let _ = writeln!(text, "warning: {warning}");
    }
    Ok(Review {
        text,
        objection,
        is_routine,
        safe,
    })
}

/// Fails unless the cancellations and refunds among `calls` are of real transfers, and each payment goes where the signer expects.
async fn check_routine(
    context: &BridgeContext,
    deployment: &Deployment,
    side: Side,
    calls: &[Option<HookCalls>],
    payee: Option<Address>,
) -> anyhow::Result<()> {
    for call in calls.iter().flatten() {
        match call {
            HookCalls::cancel(it) => {
                let origin = side.other();
                let message = deployment.message(origin, it.nonce, it.recipient, it.amount);
                check_sent(context, deployment, origin, &message).await?;
            }
            HookCalls::refund(it) => check_refund(context, deployment, side, it, payee).await?,
            HookCalls::collectFees(it) => ensure!(
                payee == Some(it.recipient),
                "the fees go to {}; if the agencies have agreed on that account, name it with --payee",
                it.recipient
            ),
            _ => {}
        }
    }
    Ok(())
}

/// Fails unless a transaction is the change or the resumption that this namespace's manifest declares. Adds the result of the
/// comparison to `text`.
async fn check_declared(
    context: &BridgeContext,
    wording: &Wording<'_>,
    proposed: &Proposed,
    is_resumption: bool,
    text: &mut String,
) -> anyhow::Result<()> {
    let declared = if is_resumption {
        declared_resumption(context).await?[proposed.chain].clone()
    } else {
        declared_change(context, wording.deployment, proposed.chain).await?
    };
    if declared.calls != proposed.calls {
        if !declared.calls.is_empty() {
            let _ = write!(
                text,
                "Your manifest leads to this instead:\n{}",
                wording.list(&declared.calls)
            );
        }
        bail!(
            "this is not the change that your manifest declares, and it could give away all tokens. If it is meant to change the \
             settings, compare your manifest with its author's"
        );
    }
    text.push_str("That is exactly what your manifest declares.\n");
    if is_resumption {
        let agents = wording.accounts(&Vec::from_iter(context.settings()?.agents()));
        let _ = writeln!(text, "Make sure that none of these agents' keys is stolen:{agents}");
    }
    Ok(())
}

/// Returns whether `calls` are one pause, one collection of the fees, only cancellations or only refunds.
fn is_routine(calls: &[Option<HookCalls>]) -> bool {
    matches!(calls, [Some(HookCalls::pause(_) | HookCalls::collectFees(_))])
        || calls.iter().all(|it| matches!(it, Some(HookCalls::cancel(_))))
        || calls.iter().all(|it| matches!(it, Some(HookCalls::refund(_))))
}

async fn last_final(context: &BridgeContext, side: Side) -> anyhow::Result<Block> {
    Ok(Block::Number(
        context.clients[side].final_height(context.finality(side)).await?,
    ))
}

/// Fails unless a final block of `origin` has sent `message`.
async fn check_sent(
    context: &BridgeContext,
    deployment: &Deployment,
    origin: Side,
    message: &Message,
) -> anyhow::Result<()> {
    let read = Hook::readDeparturesCall {
        first: U256::from(message.nonce),
        count: U256::ONE,
    };
    let at = last_final(context, origin).await?;
    let found = match context.clients[origin]
        .call(deployment.sides[origin].hook, &read, at)
        .await
    {
        Err(Error::Reverted(_)) => Vec::new(),
        found => found.with_context(|| format!("read the {} with nonce {}", origin.transfer(), message.nonce))?,
    };
    ensure!(
        found
            .iter()
            .any(|it| it.recipient == message.recipient && U256::from(it.amount) == message.amount),
        "no final block of {origin} has a {} with nonce {}, this amount and this recipient",
        origin.transfer(),
        message.nonce
    );
    Ok(())
}

/// Fails unless the transfer is cancelled in a final block of its destination, and the refund goes to `expected`, or
/// without that to the transfer's refund address.
async fn check_refund(
    context: &BridgeContext,
    deployment: &Deployment,
    origin: Side,
    refund: &Hook::refundCall,
    expected: Option<Address>,
) -> anyhow::Result<()> {
    let Hook::refundCall { nonce, payee, .. } = *refund;
    let message = deployment.message(origin, nonce, refund.recipient, refund.amount);
    let side = origin.other();
    let cancelled = Hook::cancelledCall { id: message.id() };
    let at = last_final(context, side).await?;
    ensure!(
        context.clients[side]
            .call(deployment.sides[side].hook, &cancelled, at)
            .await?,
        "no final block of {side} has cancelled this {}, so it could be paid twice: delivered and also refunded",
        origin.transfer()
    );
    let expected = match expected {
        Some(expected) => expected,
        None => refund_address(context, deployment, origin, nonce).await?,
    };
    ensure!(
        payee == expected,
        "the refund goes to {payee} instead of {expected}. If the sender has asked for another account, get that account from the \
         sender, and name it with --payee"
    );
    Ok(())
}

/// Returns the reason for which the first call of a transaction would fail now, if it would.
pub(super) async fn failure(context: &BridgeContext, deployment: &Deployment, proposed: &Proposed) -> Option<String> {
    let Call { to, data } = proposed.calls.first()?;
    let client = &context.clients[proposed.chain];
    let at = client.pin(Block::Latest).await.ok()?;
    let params = json!([{"from": deployment.sides[proposed.chain].safe, "to": to, "data": data}, at]);
    match client.request::<Bytes>("eth_call", params).await {
        Err(Error::Reverted(why)) => Some(why),
        _ => None,
    }
}

/// Describes the signatures of the Safe's owners, such as `1 of 2 signatures (bank)`.
pub(super) fn signers(context: &BridgeContext, proposed: &Proposed, safe: &SafeState) -> String {
    let name = |account: Address| {
        let agency = context.declared.owners.iter().find(|(_, known)| **known == account);
        agency.map_or_else(|| account.to_string(), |(agency, _)| agency.to_string())
    };
    let owners = proposed.signatures().into_keys().filter(|it| safe.owners.contains(it));
    let mut names: Vec<_> = owners.map(name).collect();
    names.sort();
    let count = format!("{} of {} signatures", names.len(), safe.threshold);
    if names.is_empty() {
        count
    } else {
        format!("{count} ({})", names.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_payment_hides_among_routine_calls() {
        let pause = || Some(HookCalls::pause(Default::default()));
        let refund = || Some(HookCalls::refund(Default::default()));
        let release = || Some(HookCalls::release(Default::default()));
        assert!(is_routine(&[pause()]) && is_routine(&[refund(), refund()]));
        let resume = Some(HookCalls::resume(Default::default()));
        for calls in [
            vec![resume],
            vec![release()],
            vec![pause(), release(), pause()],
            vec![refund(), None],
        ] {
            assert!(!is_routine(&calls));
        }
    }
}
