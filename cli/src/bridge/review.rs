//! Puts a proposed transaction into words, and decides whether an owner may sign it without decoding it by hand.
//!
//! The proposal comes from another company. Every amount and account in the description is therefore taken from the calls
//! that the signature covers, or from the signer's own manifest if that leads to exactly these calls.

use std::fmt::Write;

use alloy_primitives::{Address, Bytes, U256};
use alloy_sol_types::SolInterface;
use althing_bridge::abi::Hook::{self, HookCalls};
use althing_bridge::proposal::Proposed;
use althing_bridge::rpc::{Block, Error};
use althing_bridge::safe::SafeState;
use althing_bridge::{Call, Deployment, Message, read_token};
use althing_bridge_types::{Side, Token};
use anyhow::{Context, ensure};
use serde_json::json;

use super::amount;
use super::context::BridgeContext;
use super::expected::{declared_change, declared_resumption, refund_address};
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

/// Reviews a transaction. `payee` is the account to which the signer expects a refund to go, if not to the transfer's refund
/// address. Fails if its Safe cannot be read.
pub(super) async fn review(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &Proposed,
    payee: Option<Address>,
) -> anyhow::Result<Review> {
    let side = proposed.chain;
    let safe = context.safe(deployment, side).await?;
    let mut text = format!("On {side}, with nonce {}, the Safe will:\n", proposed.nonce);
    let calls: Vec<_> = proposed
        .calls
        .iter()
        .map(|call| hook_call(deployment, side, call))
        .collect();
    let is_routine = is_routine(&calls);
    let checked = if is_routine {
        Box::pin(check_routine(context, deployment, side, &calls, payee))
            .await
            .map(|()| None)
    } else {
        let is_resumption = matches!(calls.last(), Some(Some(HookCalls::resume(_))));
        Box::pin(check_declared(context, deployment, proposed, is_resumption))
            .await
            .map(Some)
    };
    if let Ok(Some(effects)) = &checked {
        let _ = writeln!(text, "  {}, exactly as your manifest declares", effects.join(", "));
    } else {
        let token = read_token(&context.clients[side], deployment.token_on(side)).await.ok();
        for call in &proposed.calls {
            let _ = writeln!(text, "  {}", describe(deployment, side, call, token.as_ref()));
        }
    }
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

/// Fails unless the cancellations and refunds among `calls` are of real transfers.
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
            _ => {}
        }
    }
    Ok(())
}

/// Fails unless a transaction is the change or the resumption that this namespace's manifest declares, and returns its effects.
async fn check_declared(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &Proposed,
    is_resumption: bool,
) -> anyhow::Result<Vec<String>> {
    let declared = if is_resumption {
        declared_resumption(context).await?[proposed.chain].clone()
    } else {
        declared_change(context, deployment, proposed.chain).await?
    };
    ensure!(
        declared.calls == proposed.calls,
        "this is not the change that your manifest declares, and it could give away all tokens. If it is meant to change the \
         settings, compare your manifest with its author's"
    );
    Ok(declared.effects)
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
         sender, and name it with --refund-to"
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

/// Decodes a call of the hook on `side`. Returns `None` for any other call.
fn hook_call(deployment: &Deployment, side: Side, call: &Call) -> Option<HookCalls> {
    let decoded = HookCalls::abi_decode(&call.data).ok();
    // A decoder ignores surplus bits and bytes, which could otherwise hide something from the reader.
    decoded.filter(|it| call.to == deployment.sides[side].hook && it.abi_encode() == call.data.as_ref())
}

/// Says in words what a call does. Any call that this program does not propose itself is shown in full.
fn describe(deployment: &Deployment, side: Side, call: &Call, token: Option<&Token>) -> String {
    let tokens = |units| match token {
        Some(token) => amount::of(token, units),
        None => format!("{units} of the token's smallest unit"),
    };
    match hook_call(deployment, side, call) {
        Some(HookCalls::pause(_)) => "pause the bridge until its owners resume it".to_owned(),
        Some(HookCalls::resume(it)) => format!("resume the bridge in epoch {}", it.epoch),
        Some(HookCalls::cancel(it)) => format!(
            "cancel the {} with nonce {}, of {} for {}",
            side.other().transfer(),
            it.nonce,
            tokens(it.amount),
            it.recipient
        ),
        Some(HookCalls::refund(it)) => format!(
            "pay {} to {}, as the refund of the {} with nonce {} for {}",
            tokens(it.amount),
            it.payee,
            side.transfer(),
            it.nonce,
            it.recipient
        ),
        Some(HookCalls::collectFees(it)) => format!("pay all withdrawal fees to {}", it.recipient),
        Some(HookCalls::release(it)) => {
            let verb = if side == Side::Foreign {
                "pay from the lock"
            } else {
                "mint"
            };
            format!("{verb} {} to {}", tokens(it.amount), it.recipient)
        }
        _ => {
            let name = deployment.sides[side].all().find(|(_, address)| *address == call.to);
            let name = name.map_or("contract", |(name, _)| name);
            format!(
                "call the {name} {} with {}\n  warning: this program cannot explain that call, which could take all tokens. Decode it before you sign",
                call.to, call.data
            )
        }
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
    use althing_bridge_types::Sides;

    use super::*;

    #[test]
    fn only_exact_calls_of_the_hook_are_put_into_words() {
        let founders = Sides::from_fn(|side| Address::repeat_byte(1 + side as u8));
        let deployment = Deployment::new(Address::ZERO, Sides { foreign: 1, home: 2 }, founders);
        let contracts = deployment.sides.foreign;
        let describe = |call: &Call| describe(&deployment, Side::Foreign, call, None);
        let is_routine = |calls: &[&Call]| {
            let decode = |call: &&Call| hook_call(&deployment, Side::Foreign, call);
            is_routine(&calls.iter().map(decode).collect::<Vec<_>>())
        };
        let pause = Call::new(contracts.hook, &Hook::pauseCall::default());
        let resume = Call::new(contracts.hook, &Hook::resumeCall::default());
        let refund = Call::new(contracts.hook, &Hook::refundCall::default());
        let release = Hook::releaseCall {
            recipient: Address::ZERO,
            amount: U256::from(5),
        };
        let release = Call::new(contracts.hook, &release);
        assert_eq!(describe(&pause), "pause the bridge until its owners resume it");
        assert!(describe(&release).starts_with("pay from the lock 5 of"));
        assert!(is_routine(&[&pause]) && is_routine(&[&refund, &refund]));
        for calls in [
            &[&resume][..],
            &[&release],
            &[&pause, &release, &pause],
            &[&refund, &release],
        ] {
            assert!(!is_routine(calls));
        }

        let elsewhere = Call {
            to: contracts.router,
            ..pause.clone()
        };
        let longer = Call {
            data: [&pause.data[..], &[1]].concat().into(),
            ..pause
        };
        for call in [elsewhere, longer] {
            assert!(
                describe(&call).contains("cannot explain") && !is_routine(&[&call]),
                "{call:?}"
            );
        }
    }
}
