//! The Safes' transactions, and pauses.

use alloy_primitives::{Address, U256};
use alloy_sol_types::SolCall;
use althing_bridge::abi::Hook;
use althing_bridge::change::{next_change, resumption};
use althing_bridge::rpc::Block;
use althing_bridge::safe::SafeTransaction;
use althing_bridge::testing::{TestToken, settings};
use althing_bridge::{Call, Key, Message, OnChain};
use althing_bridge_types::Side::{self, Foreign, Home};
use serde_json::json;

use crate::rig::{ALICE, BOB, Rig, keys, refused, signatures};

#[tokio::test]
async fn tokenbridge_new_validators_strand_no_signed_transfer() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, ALICE, 100).await;
    let next = keys([1, 2, 5, 6, 7, 8]);
    assert_eq!(rig.change(Home, &settings(&next, 4), &rig.keys).await, 1);
    let on_chain = rig.verify(Home).await.unwrap();
    let digest = rig.deployment.digest(Foreign, &message, &on_chain);
    let delivery = |keys: &[_]| {
        rig.deployment
            .delivery(Foreign, &message, &on_chain, &signatures(keys, digest))
    };
    assert_eq!(delivery(&rig.keys), None);
    refused(
        rig.send(Home, &rig.signed(Foreign, &message, &rig.keys[..4])).await,
        "!threshold",
    );
    rig.send(Home, &delivery(&keys(0..7)).unwrap()).await.unwrap();
}

#[tokio::test]
async fn owners_and_validators_follow_any_change_in_one_step() {
    let rig = Rig::start().await;
    for (numbers, threshold) in [(0..5, 5), (3..5, 2), (5..12, 7), (4..7, 2), (0..32, 17), (0..2, 2)] {
        let mut desired = settings(&keys(numbers), threshold);
        assert_eq!(rig.change(Home, &desired, &keys(0..32)).await, 1);
        let mut on_chain = rig.verify(Home).await.unwrap();
        desired.signers.reverse();
        assert_eq!(next_change(&rig.deployment, Home, &on_chain, &desired).calls, []);
        on_chain.safe.owners.sort_unstable();
        assert_eq!(
            (on_chain.safe.owners, on_chain.safe.threshold),
            (Vec::from_iter(desired.owners()), threshold)
        );
    }
}

/// Returns the call that pauses the group's side with the signatures of exactly these keys, as if they were the validators.
async fn pause(rig: &Rig, keys: &[Key]) -> Call {
    let on_chain = rig.verify(Home).await.unwrap();
    let signed = signatures(keys, rig.deployment.pause_digest(Home, &on_chain));
    let mut validators: Vec<_> = keys.iter().map(Key::address).collect();
    validators.sort_unstable();
    let threshold = keys.len() as u8;
    let claimed = OnChain {
        validators,
        threshold,
        ..on_chain
    };
    rig.deployment.pause(Home, &claimed, &signed).unwrap()
}

#[tokio::test]
async fn pause_needs_a_threshold_of_the_present_agents_and_is_executed_once() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, rig.user.address(), 100).await;
    for too_few in [keys([]), keys([0, 1]), keys([0, 1, 9]), keys([0, 1, 1])] {
        refused(rig.send(Home, &pause(&rig, &too_few).await).await, "do not suffice");
    }
    let call = pause(&rig, &rig.keys[..3]).await;
    let elsewhere = Call {
        to: rig.deployment.sides.foreign.hook,
        ..call.clone()
    };
    refused(rig.send(Foreign, &elsewhere).await, "do not suffice");
    rig.send(Home, &call).await.unwrap();
    refused(rig.deliver(Foreign, &message).await, "paused");
    refused(rig.unchecked().check(Home, ALICE, U256::ONE).await, "paused");
    refused(rig.send(Home, &pause(&rig, &rig.keys[..3]).await).await, "is paused");
    rig.resume().await;
    refused(rig.send(Home, &call).await, "after this was signed");

    let of_former_agents = pause(&rig, &rig.keys[..3]).await;
    rig.change(Home, &settings(&keys(2..7), 3), &rig.keys).await;
    refused(rig.send(Home, &of_former_agents).await, "do not suffice");
}

#[tokio::test]
async fn agents_cannot_act_for_the_safe() {
    let rig = Rig::start().await;
    let contracts = &rig.deployment.sides.home;
    let mut safe = rig.verify(Home).await.unwrap().safe;
    let release = Call::new(contracts.hook, &Hook::releaseCall::new((BOB, U256::ONE)));
    let transaction = SafeTransaction::new(contracts, safe.nonce, &[release]);
    let signed = signatures(&rig.keys, transaction.hash);
    safe.owners = signed.keys().copied().collect();
    refused(
        rig.send(Home, &transaction.execution(&safe, &signed).unwrap()).await,
        "GS026",
    );
}

#[tokio::test]
async fn resumption_ends_only_the_pause_that_it_was_signed_for() {
    let rig = Rig::start().await;
    let resumption = async || resumption(&rig.deployment, Home, &rig.bridge().await.settings);
    let pause = pause(&rig, &rig.keys[..3]).await;
    let backup = rig.anvil(Home, "evm_snapshot", json!([])).await;
    rig.send(Home, &pause).await.unwrap();
    let of_lost_pause = resumption().await;
    rig.anvil(Home, "evm_revert", json!([backup])).await;
    rig.anvil(Home, "evm_increaseTime", json!([60])).await;
    rig.send(Home, &pause).await.unwrap();
    refused(rig.by_hand(Home, of_lost_pause).await, "GS013");

    let outdated = resumption().await;
    rig.by_hand(Home, owners_pause(&rig, Home).await).await.unwrap();
    refused(rig.by_hand(Home, outdated).await, "GS013");
    rig.by_hand(Home, resumption().await).await.unwrap();
    assert!(!rig.verify(Home).await.unwrap().paused);
}

async fn owners_pause(rig: &Rig, side: Side) -> Call {
    let id = rig.verify(side).await.unwrap().state_id;
    Call::new(
        rig.deployment.sides[side].hook,
        &Hook::pauseCall::new((id, Default::default())),
    )
}

#[tokio::test]
async fn hook_records_the_contract_that_has_paid_and_not_the_transactions_sender() {
    let rig = Rig::start().await;
    let user = rig.user.address();
    let deposit = rig.begin(Foreign, user, 500).await;
    rig.deliver(Foreign, &deposit).await.unwrap();
    rig.begin(Home, ALICE, 100).await;
    // The test token also serves as a wallet that is a contract.
    let wallet = rig.deployment.token;
    let mint = TestToken::mintCall::new((wallet, U256::ONE));
    rig.send(Foreign, &Call::new(wallet, &mint)).await.unwrap();
    let Call { to, data } = rig.deployment.transfer(Foreign, ALICE, U256::ONE);
    let relayed = TestToken::repeatCall::new((to, data, U256::ONE));
    rig.send(Foreign, &Call::new(wallet, &relayed)).await.unwrap();
    for (side, nonce, sender) in [(Foreign, 0, user), (Home, 0, user), (Foreign, 1, wallet)] {
        let read = Hook::refundAddressesCall::new((U256::from(nonce),));
        let found = rig.clients[side].call(rig.deployment.sides[side].hook, &read, Block::Latest);
        assert_eq!(found.await.unwrap(), sender);
    }
}

#[tokio::test]
async fn a_long_allow_list_is_completed_and_removed_in_steps() {
    let list = (1..=200).map(Address::repeat_byte).collect();
    let rig = Rig::with(|it| it.allow_list = Some(list)).await;
    assert_eq!(rig.change(Foreign, &rig.settings, &rig.keys).await, 3);
    assert_eq!(Some(rig.verify(Foreign).await.unwrap().listed), rig.settings.allow_list);
    assert_eq!(rig.change(Foreign, &settings(&rig.keys, 3), &rig.keys).await, 4);
    rig.transfer(Foreign, Address::repeat_byte(222), 1).await.unwrap();
}

#[tokio::test]
async fn a_new_epoch_voids_the_signatures_of_the_old_one() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, ALICE, 100).await;
    rig.resume().await;
    let id = rig.verify(Home).await.unwrap().state_id;
    let back = Call::new(rig.deployment.sides.home.hook, &Hook::resumeCall::new((id, 1)));
    refused(rig.by_hand(Home, back).await, "GS013");
    refused(rig.deliver(Foreign, &message).await, "another epoch");
    let on_chain = rig.verify(Home).await.unwrap();
    let signed_in = |state| {
        let signed = signatures(&rig.keys, rig.deployment.digest(Foreign, &message, state));
        rig.deployment.delivery(Foreign, &message, &on_chain, &signed).unwrap()
    };
    refused(rig.send(Home, &signed_in(&rig.opened.home)).await, "!threshold");
    rig.send(Home, &signed_in(&on_chain)).await.unwrap();
}

#[tokio::test]
async fn resumption_that_is_replayed_after_lost_blocks_revives_no_signature() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, ALICE, 100).await;
    let resume = resumption(&rig.deployment, Home, &rig.opened);
    let backup = rig.anvil(Home, "evm_snapshot", json!([])).await;
    rig.by_hand(Home, resume.clone()).await.unwrap();
    let lost = rig.verify(Home).await.unwrap();
    let signed = signatures(&rig.keys, rig.deployment.digest(Foreign, &message, &lost));
    let delivery = rig.deployment.delivery(Foreign, &message, &lost, &signed).unwrap();
    rig.anvil(Home, "evm_revert", json!([backup])).await;
    rig.anvil(Home, "evm_increaseTime", json!([60])).await;
    rig.by_hand(Home, resume).await.unwrap();
    refused(rig.send(Home, &delivery).await, "another epoch");
}

#[tokio::test]
async fn safe_returns_a_cancelled_deposit_while_the_bridge_is_paused() {
    let rig = Rig::start().await;
    let [delivered, stuck] = [rig.begin(Foreign, ALICE, 7).await, rig.begin(Foreign, ALICE, 100).await];
    rig.deliver(Foreign, &delivered).await.unwrap();
    let hooks = rig.deployment.sides;
    let cancel = |side, it: &Message| {
        let function = Hook::cancelCall::new((it.nonce, it.recipient, it.amount));
        rig.by_hand(side, Call::new(hooks[side].hook, &function))
    };
    refused(cancel(Home, &delivered).await, "GS013");
    cancel(Home, &stuck).await.unwrap();
    // On the wrong chain, the same call must not block the refund.
    cancel(Foreign, &stuck).await.unwrap();
    refused(rig.deliver(Foreign, &stuck).await, "have cancelled this transfer");

    rig.by_hand(Foreign, owners_pause(&rig, Foreign).await).await.unwrap();
    let refund = |nonce, recipient, amount: u64| {
        let function = Hook::refundCall::new((nonce, recipient, U256::from(amount), BOB));
        rig.by_hand(Foreign, Call::new(hooks.foreign.hook, &function))
    };
    // The owners were shown another transfer than the one with this nonce.
    for (nonce, recipient, amount) in [
        (delivered.nonce, ALICE, 100),
        (stuck.nonce, BOB, 100),
        (stuck.nonce, ALICE, 1),
    ] {
        refused(refund(nonce, recipient, amount).await, "GS013");
    }
    refund(stuck.nonce, ALICE, 100).await.unwrap();
    for nonce in [stuck.nonce, stuck.nonce + 1] {
        refused(refund(nonce, ALICE, 100).await, "GS013");
    }
    let is_recorded = Hook::cancelledCall { id: stuck.id() };
    let is_recorded = rig
        .clients
        .foreign
        .call(hooks.foreign.hook, &is_recorded, Block::Latest);
    assert!(is_recorded.await.unwrap());
    for amount in [3, 3].map(U256::from) {
        let release = Call::new(hooks.foreign.hook, &Hook::releaseCall { recipient: BOB, amount });
        rig.by_hand(Foreign, release).await.unwrap();
    }
    assert_eq!(rig.balance(Foreign, BOB).await, 106);
    rig.resume().await;
    rig.transfer(Foreign, ALICE, 1).await.unwrap();
}
