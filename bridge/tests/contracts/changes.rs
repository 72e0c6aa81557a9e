//! The Safes' transactions.

use alloy_primitives::{Address, U256};
use althing_bridge::Call;
use althing_bridge::abi::Hook;
use althing_bridge::change::next_change;
use althing_bridge::rpc::Block;
use althing_bridge::testing::settings;
use althing_bridge_types::Settings;
use althing_bridge_types::Side::{Foreign, Home};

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
    let hook = rig.deployment.sides.home.hook;
    let pause = Call::new(hook, &Hook::pauseForEmergencyCall);
    rig.by_hand(Home, pause).await.unwrap();

    let mut desired = rig.settings.clone();
    desired.limits.minimum += U256::ONE;
    for paused in [true, false] {
        desired.paused = paused;
        rig.change(Home, &desired, &rig.keys).await;
        refused(rig.deliver(Foreign, &message).await, "paused");
    }
    assert_eq!(rig.verify(Home).await.unwrap().limits, desired.limits);

    let resume = Call::new(hook, &Hook::setPausedCall { paused: false });
    rig.by_hand(Home, resume).await.unwrap();
    assert!(!rig.verify(Home).await.unwrap().is_emergency);
    rig.deliver(Foreign, &message).await.unwrap();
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
    let cancel = |id| Call::new(hooks.home.hook, &Hook::cancelCall { id });
    refused(rig.by_hand(Home, cancel(delivered.id())).await, "GS013");
    rig.by_hand(Home, cancel(stuck.id())).await.unwrap();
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
