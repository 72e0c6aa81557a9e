//! The Safes' transactions.

use alloy_primitives::{Address, U256};
use alloy_sol_types::SolCall;
use althing_bridge::abi::Hook;
use althing_bridge::change::next_change;
use althing_bridge::proposal::Proposed;
use althing_bridge::rpc::Block;
use althing_bridge::testing::{TestToken, settings};
use althing_bridge::{Call, Key, Message};
use althing_bridge_types::Settings;
use althing_bridge_types::Side::{Foreign, Home};
use serde_json::json;

use crate::rig::{ALICE, BOB, Rig, keys, refused, signatures};

#[tokio::test]
async fn tokenbridge_new_validators_strand_no_signed_transfer() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, ALICE, 100).await;
    let next = keys([1, 2, 5, 6, 7, 8]);
    assert_eq!(rig.change(Home, &settings(&next, 4), &rig.keys).await, 1);
    let on_chain = rig.verify(Home).await.unwrap();
    let digest = rig.deployment.digest(Foreign, &message, 0);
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
        assert_eq!(next_change(&rig.deployment, Home, &on_chain, &desired), Ok(None));
        on_chain.safe.owners.sort_unstable();
        assert_eq!(
            (on_chain.safe.owners, on_chain.safe.threshold),
            (on_chain.validators, threshold)
        );
    }
}

#[tokio::test]
async fn a_pause_needs_the_threshold_and_is_not_replayed() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, rig.user.address(), 100).await;
    let paused = Settings {
        paused: true,
        ..rig.settings.clone()
    };
    let mut on_chain = rig.verify(Home).await.unwrap();
    let change = |desired| next_change(&rig.deployment, Home, &on_chain, desired).unwrap().unwrap();
    let mut with_other_limits = paused.clone();
    with_other_limits.limits.minimum += U256::ONE;
    assert_eq!(
        change(&with_other_limits),
        change(&paused),
        "differing manifests must not split the signatures"
    );
    let pause = change(&paused).transaction;
    let with_stranger = signatures(&keys([0, 1, 9]), pause.hash);
    assert_eq!(pause.execution(&on_chain.safe, &with_stranger), None);
    on_chain.safe.owners.extend(with_stranger.keys());
    refused(
        rig.send(Home, &pause.execution(&on_chain.safe, &with_stranger).unwrap())
            .await,
        "GS026",
    );

    let call = pause
        .execution(&on_chain.safe, &signatures(&rig.keys, pause.hash))
        .unwrap();
    rig.send(Home, &call).await.unwrap();
    refused(rig.deliver(Foreign, &message).await, "paused");
    refused(rig.unchecked().check(Home, ALICE, U256::ONE).await, "paused");
    rig.change(Home, &rig.settings, &rig.keys).await;
    refused(rig.send(Home, &call).await, "GS026");
    rig.deliver(Foreign, &message).await.unwrap();
}

#[tokio::test]
async fn no_manifest_ends_an_emergency_pause() {
    let rig = Rig::start().await;
    let message = rig.begin(Foreign, rig.user.address(), 100).await;
    rig.send(Home, &emergency_pause(&rig, &rig.keys).await).await.unwrap();

    let mut desired = rig.settings.clone();
    desired.limits.minimum += U256::ONE;
    for paused in [true, false] {
        desired.paused = paused;
        rig.change(Home, &desired, &rig.keys).await;
        // The manifest's own pause must already be set when the emergency ends.
        assert_eq!(rig.verify(Home).await.unwrap().paused, paused);
        refused(rig.deliver(Foreign, &message).await, "paused");
    }
    assert_eq!(rig.verify(Home).await.unwrap().limits, desired.limits);

    // Agents may have signed this before the emergency, in a block that was lost.
    let resume = Call::new(rig.deployment.sides.home.hook, &Hook::setPausedCall { paused: false });
    rig.by_hand(Home, resume).await.unwrap();
    refused(rig.deliver(Foreign, &message).await, "paused");

    rig.by_hand(Home, end_emergency(&rig).await).await.unwrap();
    assert!(!rig.verify(Home).await.unwrap().is_emergency);
    rig.deliver(Foreign, &message).await.unwrap();
}

/// Returns the call that executes an emergency pause of the group's side, signed by the first three of `keys` as if they were the owners.
async fn emergency_pause(rig: &Rig, keys: &[Key]) -> Call {
    let deployment = &rig.deployment;
    let contracts = &deployment.sides.home;
    let mut pause = Proposed::new(Home, contracts, 0, vec![Proposed::pause_call(contracts)]);
    pause.nonce = pause.next_nonce(&rig.clients.home, deployment).await.unwrap();
    for key in &keys[..3] {
        pause.sign(deployment, key).unwrap();
    }
    let mut safe = rig.verify(Home).await.unwrap().safe;
    safe.owners = keys.iter().map(Key::address).collect();
    pause.execution(deployment, &safe).unwrap()
}

/// Returns the call with which the group's Safe ends the present emergency pause.
async fn end_emergency(rig: &Rig) -> Call {
    let hook = rig.deployment.sides.home.hook;
    let id = rig.clients.home.call(hook, &Hook::emergencyCall, Block::Latest);
    Call::new(hook, &Hook::endEmergencyCall { id: id.await.unwrap() })
}

#[tokio::test]
async fn emergency_pause_outlasts_other_transactions_and_is_executed_once() {
    let rig = Rig::start().await;
    let with_stranger = emergency_pause(&rig, &keys([0, 1, 9])).await;
    refused(rig.send(Home, &with_stranger).await, "GS026");

    let pause = emergency_pause(&rig, &rig.keys).await;
    let mut desired = rig.settings.clone();
    desired.limits.minimum += U256::ONE;
    assert_eq!(rig.change(Home, &desired, &rig.keys).await, 1);
    rig.send(Home, &pause).await.unwrap();
    assert!(rig.verify(Home).await.unwrap().is_emergency);
    rig.by_hand(Home, end_emergency(&rig).await).await.unwrap();
    refused(rig.send(Home, &pause).await, "GS026");
}

#[tokio::test]
async fn end_of_a_lost_emergency_pause_does_not_end_the_next() {
    let rig = Rig::start().await;
    let pause = emergency_pause(&rig, &rig.keys).await;
    let backup = rig.anvil(Home, "evm_snapshot", json!([])).await;
    rig.send(Home, &pause).await.unwrap();
    let lost_end = end_emergency(&rig).await;
    rig.anvil(Home, "evm_revert", json!([backup])).await;
    rig.anvil(Home, "evm_increaseTime", json!([60])).await;
    rig.send(Home, &pause).await.unwrap();
    refused(rig.by_hand(Home, lost_end).await, "GS013");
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
    let begin = |epoch| Call::new(rig.deployment.sides.home.hook, &Hook::beginEpochCall { epoch });
    rig.by_hand(Home, begin(1)).await.unwrap();
    refused(rig.by_hand(Home, begin(0)).await, "GS013");
    refused(rig.deliver(Foreign, &message).await, "another epoch");
    let on_chain = rig.verify(Home).await.unwrap();
    let signed_in = |epoch| {
        let signed = signatures(&rig.keys, rig.deployment.digest(Foreign, &message, epoch));
        rig.deployment.delivery(Foreign, &message, &on_chain, &signed).unwrap()
    };
    refused(rig.send(Home, &signed_in(0)).await, "!threshold");
    rig.send(Home, &signed_in(1)).await.unwrap();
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

    let set_paused = |paused| Call::new(hooks.foreign.hook, &Hook::setPausedCall { paused });
    rig.by_hand(Foreign, set_paused(true)).await.unwrap();
    let refund = |nonce| Call::new(hooks.foreign.hook, &Hook::refundCall { nonce, recipient: BOB });
    rig.by_hand(Foreign, refund(stuck.nonce)).await.unwrap();
    for nonce in [stuck.nonce, stuck.nonce + 1] {
        refused(rig.by_hand(Foreign, refund(nonce)).await, "GS013");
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
    rig.by_hand(Foreign, set_paused(false)).await.unwrap();
    rig.transfer(Foreign, ALICE, 1).await.unwrap();
}
