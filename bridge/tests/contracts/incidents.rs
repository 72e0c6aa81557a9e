//! Faults of POA Network's TokenBridge, and attacks on public bridges.

use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_sol_types::{SolCall, sol};
use althing_bridge::abi::{Erc20, Hook, Mailbox, Multisig, Ownable, WrappedToken};
use althing_bridge::rpc::Client;
use althing_bridge::testing::{self, TestToken};
use althing_bridge::{Call, Message, Signature};
use althing_bridge_types::Side::{self, Foreign, Home};
use althing_bridge_types::Stage;
use serde_json::json;

use crate::rig::{ALICE, BOB, Rig, keys, refused, signatures};

sol! {
    function dispatch(uint32 destination, bytes32 recipient, bytes body);
    function handle(uint32 origin, bytes32 sender, bytes body);
    function postDispatch(bytes metadata, bytes message);
    function verify(bytes metadata, bytes message);
    function deposit(uint256 assets, address receiver);
    function donate(uint256 amount);
}

/// Has a contract begin the same transfer twice in one transaction, and delivers both.
async fn twice(rig: &Rig, origin: Side, contract: Address) {
    let Call { to, data } = rig.deployment.transfer(origin, ALICE, U256::from(100));
    let call = Call::new(contract, &TestToken::repeatCall::new((to, data, U256::from(2))));
    let receipt = rig.send(origin, &call).await.unwrap();
    for message in rig.unchecked().messages(origin, &receipt) {
        rig.deliver(origin, &message).await.unwrap();
        refused(rig.deliver(origin, &message).await, "already delivered");
    }
    assert_eq!(rig.balance(origin.other(), ALICE).await, 200);
}

#[tokio::test]
async fn tokenbridge_two_equal_deposits_in_one_transaction_mint_twice() {
    let rig = Rig::start().await;
    let to = rig.deployment.token;
    let amount = U256::from(200);
    let mint = Call::new(to, &TestToken::mintCall { to, amount });
    rig.send(Foreign, &mint).await.unwrap();
    twice(&rig, Foreign, to).await;
}

#[tokio::test]
async fn tokenbridge_two_withdrawals_in_one_transaction_are_paid() {
    let rig = Rig::start().await;
    // With the user's next nonce, its address is not the token's.
    let contract = testing::deploy_token(&rig.clients.home, &rig.user).await.unwrap();
    // Each withdrawal costs a fee of 1.
    let deposit = rig.begin(Foreign, contract, 202).await;
    rig.deliver(Foreign, &deposit).await.unwrap();
    twice(&rig, Home, contract).await;
}

#[tokio::test]
async fn tokenbridge_a_message_is_void_on_a_second_bridge() {
    let rig = Rig::start().await;
    let second = Rig::with(|it| it.threshold = 4).await;
    let message = rig.begin(Foreign, ALICE, 100).await;
    let Call { data, .. } = rig.signed(Foreign, &message, &rig.keys[..3]);
    let to = second.deployment.sides.home.mailbox;
    refused(
        second.send(Home, &Call { to, data }).await,
        "only the bridge's transfers",
    );
}

#[tokio::test]
async fn tokenbridge_a_token_that_returns_false_deposits_nothing() {
    let rig = Rig::start().await;
    rig.adopt(2).await;
    refused(rig.transfer(Foreign, ALICE, 100).await, "operation did not succeed");
}

#[tokio::test]
async fn a_token_that_returns_nothing_crosses_both_ways() {
    let rig = Rig::start().await;
    rig.adopt(3).await;
    for (origin, recipient, amount) in [(Foreign, rig.user.address(), 200), (Home, ALICE, 100)] {
        let message = rig.begin(origin, recipient, amount).await;
        rig.deliver(origin, &message).await.unwrap();
    }
    assert_eq!(rig.balance(Foreign, ALICE).await, 100);
}

#[tokio::test]
async fn omni_ethpow_a_fork_with_another_chain_id_delivers_nothing() {
    let rig = Rig::start().await;
    let deposit = rig.begin(Foreign, rig.user.address(), 200).await;
    rig.deliver(Foreign, &deposit).await.unwrap();
    let withdrawal = rig.begin(Home, ALICE, 100).await;
    rig.anvil(Foreign, "anvil_setChainId", json!([10_001])).await;
    let fork = Client::of_urls(10_001, &rig.anvils.foreign.url).unwrap();
    let deposit = rig.deployment.transfer(Foreign, ALICE, U256::ONE);
    for call in [rig.signed(Home, &withdrawal, &rig.keys[..3]), deposit] {
        refused(fork.transact(&rig.user, &call).await, "a fork of the bridge's chain");
    }
}

#[tokio::test]
async fn harmony_two_stolen_keys_of_five_mint_nothing() {
    let rig = Rig::start().await;
    let message = rig.invented(100);
    let digest = rig.deployment.digest(Foreign, &message, &rig.opened.home);
    let first = rig.keys[0].sign(digest).unwrap();
    let second = rig.keys[1].sign(digest).unwrap();
    for signatures in [[first; 3], [first, second, second], [second, first, first]] {
        let call = rig.deployment.process(Foreign, &message, &rig.opened.home, &signatures);
        refused(rig.send(Home, &call).await, "!threshold");
    }
    refused(
        rig.send(Home, &rig.signed(Foreign, &message, &rig.keys[..2])).await,
        "revert",
    );
}

#[tokio::test]
async fn wormhole_no_path_goes_around_the_signatures() {
    let rig = Rig::start().await;
    let message = rig.invented(100);
    let home = rig.deployment.sides.home;
    refused(
        rig.send(Home, &rig.signed(Foreign, &message, &keys(10..13))).await,
        "!threshold",
    );
    let other = rig.signed(Foreign, &rig.invented(1), &rig.keys[..3]);
    let metadata = <Mailbox::processCall as alloy_sol_types::SolCall>::abi_decode(&other.data)
        .unwrap()
        .metadata;
    let origin = message.origin;
    let sender = message.sender.into_word();
    let message = message.encode();
    let body = message.slice(77..);
    refused(
        rig.send(Home, &Call::new(home.router, &handleCall { origin, sender, body }))
            .await,
        "sender not mailbox",
    );
    let process = Mailbox::processCall {
        metadata: metadata.clone(),
        message: message.clone(),
    };
    refused(rig.send(Home, &Call::new(home.mailbox, &process)).await, "!threshold");
    // Otherwise a stranger could use up the daily limit with a delivery that it has seen.
    refused(
        rig.send(Home, &Call::new(home.hook, &verifyCall { metadata, message }))
            .await,
        "only the bridge's transfers",
    );
}

#[tokio::test]
async fn nomad_zeros_prove_nothing() {
    let rig = Rig::start().await;
    let zero = Signature {
        r: B256::ZERO,
        s: B256::ZERO,
        v: 27,
    };
    let call = rig
        .deployment
        .process(Foreign, &rig.invented(100), &rig.opened.home, &[zero; 3]);
    refused(rig.send(Home, &call).await, "invalid signature");
}

#[tokio::test]
async fn qubit_there_is_no_message_without_a_deposit() {
    let rig = Rig::start().await;
    let message = rig.invented(100);
    let foreign = rig.deployment.sides.foreign;
    let dispatch = dispatchCall {
        destination: message.destination,
        recipient: message.receiver.into_word(),
        body: message.encode().slice(77..),
    };
    let post = postDispatchCall {
        metadata: Bytes::new(),
        message: message.encode(),
    };
    for call in [Call::new(foreign.mailbox, &dispatch), Call::new(foreign.hook, &post)] {
        refused(rig.send(Foreign, &call).await, "only the bridge's transfers");
    }
}

#[tokio::test]
async fn poly_a_message_cannot_replace_the_validators() {
    let rig = Rig::start().await;
    let home = rig.deployment.sides.home;
    for receiver in [home.multisig, home.safe, home.hook] {
        let message = Message {
            receiver,
            ..rig.invented(1)
        };
        refused(rig.deliver(Foreign, &message).await, "only the bridge's transfers");
    }
}

#[tokio::test]
async fn ronin_2024_nothing_is_left_to_initialize() {
    let rig = Rig::start().await;
    let home = rig.deployment.sides.home;
    let owner = rig.user.address();
    let multisig = Multisig::initializeCall {
        owner,
        validators: vec![owner],
        threshold: 1,
    };
    let calls = [
        Call::new(home.multisig, &multisig),
        Call::new(home.multisig_code, &multisig),
        Call::new(home.mailbox, &Mailbox::initializeCall::default()),
        Call::new(home.router, &WrappedToken::initializeCall::default()),
    ];
    for call in calls {
        refused(rig.send(Home, &call).await, "already initialized");
    }
}

#[tokio::test]
async fn hyperlane_no_single_key_replaces_the_security_module() {
    let rig = Rig::start().await;
    let home = rig.deployment.sides.home;
    for key in [&rig.user, &rig.keys[0]] {
        let take = Ownable::transferOwnershipCall { owner: key.address() };
        for contract in [home.router, home.mailbox, home.multisig] {
            refused(
                rig.clients.home.transact(key, &Call::new(contract, &take)).await,
                "not the owner",
            );
        }
        for call in [
            Call::new(home.hook, &Hook::configureCall::default()),
            Call::new(home.hook, &Hook::resumeCall::default()),
            Call::new(home.hook, &Hook::refundCall::default()),
            Call::new(home.hook, &Hook::cancelCall::default()),
            Call::new(home.hook, &Hook::releaseCall::new((BOB, U256::ONE))),
            Call::new(home.hook, &Hook::collectFeesCall { recipient: BOB }),
        ] {
            refused(rig.clients.home.transact(key, &call).await, "only the owners' Safe");
        }
    }
}

#[tokio::test]
async fn hyperlane_a_plain_transfer_to_the_lock_is_only_a_surplus() {
    let rig = Rig::start().await;
    let to = rig.deployment.sides.foreign.router;
    let amount = U256::from(7);
    let gift = Call::new(rig.deployment.token, &Erc20::transferCall { to, amount });
    let receipt = rig.send(Foreign, &gift).await.unwrap();
    assert_eq!(rig.unchecked().messages(Foreign, &receipt), []);
    let message = rig.begin(Foreign, ALICE, 100).await;
    rig.deliver(Foreign, &message).await.unwrap();
    let amounts = rig.unchecked().amounts(Foreign).await.unwrap();
    assert_eq!((amounts.held, amounts.sent), (U256::from(107), 1));
}

#[tokio::test]
async fn hyperlane_the_lock_is_no_vault() {
    let rig = Rig::start().await;
    let lock = rig.deployment.sides.foreign.router;
    let amount = U256::from(7);
    for call in [
        Call::new(lock, &depositCall::new((amount, ALICE))),
        Call::new(lock, &donateCall { amount }),
    ] {
        refused(rig.send(Foreign, &call).await, "revert");
    }
}

#[tokio::test]
async fn both_branches_of_a_fork_cannot_be_paid_for_one_nonce() {
    let rig = Rig::start().await;
    rig.begin(Foreign, ALICE, 1000).await;
    let [first, second] = [ALICE, BOB].map(|recipient| rig.deployment.message(Home, 300, recipient, U256::from(100)));
    rig.deliver(Home, &first).await.unwrap();
    refused(rig.deliver(Home, &second).await, "another transfer with this nonce");

    // After lost blocks, the origin uses the nonce again, and the owners begin a new epoch.
    rig.resume().await;
    let on_chain = rig.verify(Foreign).await.unwrap();
    let signed = signatures(&rig.keys, rig.deployment.digest(Home, &second, &on_chain));
    let delivery = rig.deployment.delivery(Home, &second, &on_chain, &signed).unwrap();
    rig.send(Foreign, &delivery).await.unwrap();
}

#[tokio::test]
async fn a_waiting_transfer_is_delivered_by_hand() {
    let rig = Rig::start().await;
    let bridge = rig.bridge().await;
    let receipt = rig.transfer(Foreign, BOB, 100).await.unwrap();
    let message = bridge.messages(Foreign, &receipt)[0];
    let state = async |final_height| {
        bridge
            .transfer(Foreign, &receipt, &message, final_height)
            .await
            .unwrap()
    };
    assert_eq!(state(0).await.stage, Stage::Confirming);
    // The first signs another state id, which counts for nothing.
    for (key, side) in rig.keys.iter().zip([Foreign, Home, Home, Home]) {
        assert_eq!(state(u64::MAX).await.stage, Stage::Signing);
        let Signature { r, s, v } = key
            .sign(rig.deployment.digest(Foreign, &message, &rig.opened[side]))
            .unwrap();
        let entries = vec![Hook::Entry {
            subject: message.id(),
            r,
            s,
            v,
            ..Hook::Entry::default()
        }];
        let publish = Call::new(rig.deployment.sides.home.hook, &Hook::publishCall { entries });
        rig.clients.home.transact(key, &publish).await.unwrap();
    }
    let to = rig.deployment.sides.home.mailbox;
    let data = state(u64::MAX).await.delivery.unwrap();
    rig.send(Home, &Call { to, data }).await.unwrap();
    assert_eq!(
        (state(0).await.stage, rig.balance(Home, BOB).await),
        (Stage::Delivered, 100)
    );
}
