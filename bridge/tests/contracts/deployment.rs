//! `deploy`, and the check of its result.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_sol_types::{SolCall, sol};
use althing_bridge::abi::{Founder, Hook, Multisig, Ownable, Router, Safe};
use althing_bridge::change::next_change;
use althing_bridge::rpc::{Block, Client, Error, Http, Transport};
use althing_bridge::testing::{self, Owners, TwoAnvils};
use althing_bridge::{Artifacts, Call, Deployment, Party, deploy, verify};
use althing_bridge_types::Side::{Foreign, Home};
use althing_bridge_types::{Side, Sides};
use futures::future::BoxFuture;
use serde_json::{Value, json};

use crate::rig::{ALICE, Rig, refused};

sol! {
    function enableModule(address module);
    function setGuard(address guard);
    function setFallbackHandler(address handler);
    function setInterchainSecurityModule(address module);
    function setHook(address hook);
    function setRequiredHook(address hook);
    function setFeeRecipient(address recipient);
    function setFeeHook(address hook);
}

/// Deploys a further bridge for the rig's token.
async fn again(rig: &Rig, foreign: &Client, home: &Client, threshold: u8) -> anyhow::Result<Deployment> {
    let parties = Sides { foreign, home };
    let parties = Sides::from_fn(|side| Party {
        client: parties[side],
        key: &rig.user,
    });
    let settings = testing::settings(&rig.keys, threshold);
    let artifacts = Artifacts::find().unwrap();
    deploy(parties, rig.deployment.token, &settings, &artifacts, &|_| ()).await
}

async fn nonces(rig: &Rig) -> u64 {
    let nonce = async |side: Side| {
        rig.clients[side]
            .nonce(rig.user.address(), Block::Latest)
            .await
            .unwrap()
    };
    nonce(Foreign).await + nonce(Home).await
}

#[test]
fn the_compiled_contracts_are_those_of_their_sources() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/contracts/compile.mjs");
    assert!(
        Command::new("node")
            .args([script, "--check"])
            .status()
            .unwrap()
            .success()
    );
}

/// Lets so many transactions through.
struct Cut(Http, AtomicUsize);

impl Transport for Cut {
    fn name(&self) -> &str {
        "the line"
    }

    fn post<'a>(&'a self, request: &'a Value) -> BoxFuture<'a, Result<Value, Error>> {
        let take = || {
            self.1
                .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1))
        };
        if request["method"] == "eth_sendRawTransaction" && take().is_err() {
            return Box::pin(async { Ok(json!({"error": {"message": "cut"}})) });
        }
        self.0.post(request)
    }
}

#[tokio::test]
async fn an_interrupted_deployment_goes_on_and_repeats_nothing() {
    let rig = Rig::start().await;
    let before = nonces(&rig).await;
    let line = |side: Side| {
        let cut = Cut(Http::new("anvil", &rig.anvils[side].url, None).unwrap(), 1.into());
        Client::of_nodes(TwoAnvils::CHAIN_IDS[side], vec![Box::new(cut)])
    };
    for _ in 0..8 {
        refused(
            again(&rig, &line(Foreign), &line(Home), 4).await,
            "the same command continues",
        );
        if nonces(&rig).await == before + 9 {
            break;
        }
    }
    let finished = again(&rig, &line(Foreign), &line(Home), 4).await.unwrap();
    assert_ne!(finished, rig.deployment);
    assert_eq!(
        again(&rig, &rig.clients.foreign, &rig.clients.home, 4).await.unwrap(),
        finished
    );
    assert_eq!(nonces(&rig).await, before + 10);
}

#[tokio::test]
async fn hyperlane_a_token_that_takes_a_fee_is_not_deployed() {
    let rig = Rig::start().await;
    for habit in [1, 2] {
        rig.adopt(habit).await;
        let before = nonces(&rig).await;
        refused(
            again(&rig, &rig.clients.foreign, &rig.clients.home, 4).await,
            "cannot be bridged",
        );
        assert_eq!(nonces(&rig).await, before);
    }
    rig.adopt(3).await;
    again(&rig, &rig.clients.foreign, &rig.clients.home, 4).await.unwrap();
}

#[tokio::test]
async fn bad_terms_are_refused_before_any_transaction() {
    let rig = Rig::start().await;
    let before = nonces(&rig).await;
    let Sides { foreign, home } = &rig.clients;
    refused(again(&rig, foreign, foreign, 4).await, "two chains with different ids");
    refused(again(&rig, home, foreign, 4).await, "is no ERC-20 token");
    let mistaken = Client::of_urls(1, &rig.anvils.foreign.url).unwrap();
    refused(
        again(&rig, &mistaken, home, 4).await,
        "serves the chain 31337 instead of 1",
    );
    assert_eq!(nonces(&rig).await, before);
}

#[tokio::test]
async fn the_deployer_can_add_no_step_later() {
    let rig = Rig::start().await;
    let founder = rig.deployment.sides.home.founder;
    let previous = rig
        .clients
        .home
        .call(founder, &Founder::transcriptCall, Block::Latest)
        .await
        .unwrap();
    let run = Founder::runCall {
        previous,
        ..Founder::runCall::default()
    };
    refused(
        rig.send(Home, &Call::new(founder, &run)).await,
        "not this founder's next steps",
    );
}

#[tokio::test]
async fn a_deployer_that_takes_a_step_of_its_own_is_found_out() {
    let rig = Rig::start().await;
    let founder = rig.deployment.sides.home.founder;
    // Slot 2 has the seal: this is the founder as a dishonest deployer would have left it, before its last step.
    rig.anvil(Home, "anvil_setStorageAt", json!([founder, "0x2", B256::ZERO]))
        .await;
    refused(rig.verify(Home).await, "not finished");
    let previous = rig
        .clients
        .home
        .call(founder, &Founder::transcriptCall, Block::Latest)
        .await
        .unwrap();
    let steps = vec![Founder::Step {
        to: ALICE,
        ..Founder::Step::default()
    }];
    let run = Founder::runCall {
        previous,
        steps,
        seal: true,
    };
    rig.send(Home, &Call::new(founder, &run)).await.unwrap();
    refused(rig.verify(Home).await, "other code or steps");
}

/// A deployer that could stop between the creation of the Safe and its setup could hide a module in it.
#[tokio::test]
async fn the_transcript_shows_where_each_transaction_ended() {
    let rig = Rig::start().await;
    let founder = rig.deployment.sides.home.founder;
    let transcript = async || {
        let read = rig.clients.home.call(founder, &Founder::transcriptCall, Block::Latest);
        read.await.unwrap()
    };
    let step = Founder::Step {
        to: ALICE,
        ..Founder::Step::default()
    };
    let mut transcripts = BTreeSet::new();
    let splits: [&[usize]; 4] = [&[3], &[1, 2], &[2, 1], &[1, 1, 1]];
    for counts in splits {
        // Slot 1 has the transcript, and slot 2 the seal.
        for slot in ["0x1", "0x2"] {
            rig.anvil(Home, "anvil_setStorageAt", json!([founder, slot, B256::ZERO]))
                .await;
        }
        for count in counts {
            let run = Founder::runCall {
                previous: transcript().await,
                steps: vec![step.clone(); *count],
                seal: false,
            };
            rig.send(Home, &Call::new(founder, &run)).await.unwrap();
        }
        transcripts.insert(transcript().await);
    }
    assert_eq!(transcripts.len(), splits.len());
}

#[tokio::test]
async fn decimals_other_than_the_tokens_are_refused() {
    let rig = Rig::start().await;
    // This code answers every call with the number 3.
    let code = "0x600360005260206000f3";
    rig.anvil(Foreign, "anvil_setCode", json!([rig.deployment.token, code]))
        .await;
    refused(rig.verify(Foreign).await, "the token has 3 decimals");
}

#[tokio::test]
async fn new_contracts_open_only_with_the_declared_settings() {
    let rig = Rig::start().await;
    let Sides { foreign, home } = &rig.clients;
    // The deployer has given itself a veto.
    let new = again(&rig, foreign, home, 5).await.unwrap();
    let check = Hook::checkCall::new((ALICE.into_word(), U256::ONE));
    let may_deposit = || foreign.call(new.sides.foreign.hook, &check, Block::Latest);
    refused(may_deposit().await.map(drop), "paused");
    let found = verify(foreign, &new, Foreign, Block::Latest).await.unwrap();
    let change = next_change(&new, Foreign, &found, &rig.settings);
    assert_eq!(
        change.effects,
        ["set 5 owners with threshold 3", "set 5 agents with threshold 3"]
    );
    let owners = Owners {
        deployment: &new,
        ..rig.owners(&rig.keys)
    };
    owners.execute(Foreign, &change.calls).await.unwrap();
    refused(may_deposit().await.map(drop), "paused");
    owners.resume().await.unwrap();
    may_deposit().await.unwrap();

    let mut crowded = found;
    crowded.listed = (1..=65).map(Address::repeat_byte).collect();
    let mut declared = rig.settings.clone();
    declared.allow_list = Some(BTreeSet::new());
    assert!(next_change(&new, Foreign, &crowded, &declared).leaves_undeclared);
}

#[tokio::test]
async fn another_name_than_the_tokens_is_refused_only_for_a_new_bridge() {
    let rig = Rig::start().await;
    let Sides { foreign, home } = &rig.clients;
    let new = again(&rig, foreign, home, 4).await.unwrap();
    // This code answers every call with the number 9, so the token keeps its decimals and loses its name.
    let code = "0x600960005260206000f3";
    rig.anvil(Foreign, "anvil_setCode", json!([rig.deployment.token, code]))
        .await;
    refused(verify(foreign, &new, Foreign, Block::Latest).await, "is TOKEN (TOKEN)");
    rig.verify(Foreign).await.unwrap();
}

#[tokio::test]
async fn addresses_that_are_not_this_bridges_are_refused() {
    let rig = Rig::start().await;
    let client = &rig.clients.foreign;
    let Deployment { token, sides } = rig.deployment;
    let check = async |token, foreign, home| {
        let named = Deployment::new(token, TwoAnvils::CHAIN_IDS, Sides { foreign, home });
        verify(client, &named, Foreign, Block::Latest).await
    };
    let foreign = sides.foreign.founder;
    let home = sides.home.founder;
    refused(check(ALICE, foreign, home).await, "the bridge's token is");
    refused(check(token, token, home).await, "not the bridge's");
    refused(
        check(token, foreign, ALICE).await,
        "different contracts on the other chain",
    );
    refused(check(token, ALICE, home).await, "is no contract");
    // The right code, but of a constructor that could have written any storage.
    rig.anvil(
        Foreign,
        "anvil_setCode",
        json!([ALICE, client.code(foreign, Block::Latest).await.unwrap()]),
    )
    .await;
    refused(check(token, ALICE, home).await, "was not made by althing bridge deploy");
    rig.anvil(
        Foreign,
        "anvil_setCode",
        json!([sides.foreign.safe_code, Bytes::from([0])]),
    )
    .await;
    refused(check(token, foreign, home).await, "has other code");
}

#[tokio::test]
async fn every_rewiring_by_the_safe_fails_the_check() {
    let rig = Rig::start().await;
    let own = rig.deployment.sides.foreign;
    let other = rig.deployment.token;
    let give = Ownable::transferOwnershipCall { owner: other };
    let enroll = |domain| Router::enrollRemoteRouterCall {
        domain,
        router: other.into_word(),
    };
    let set = |validators, threshold| Multisig::setValidatorsAndThresholdCall { validators, threshold };
    let cases: [(Address, Vec<u8>, &str); 15] = [
        (
            own.safe,
            Safe::changeThresholdCall::new((U256::from(2),)).abi_encode(),
            "a minority",
        ),
        (
            own.safe,
            Safe::addOwnerWithThresholdCall::new((rig.keys[0].address(), U256::from(4))).abi_encode(),
            "the key of an agent",
        ),
        (own.router, give.abi_encode(), "router's owner"),
        (own.mailbox, give.abi_encode(), "mailbox's owner"),
        (own.multisig, give.abi_encode(), "next owner"),
        (
            own.router,
            setInterchainSecurityModuleCall::new((own.multisig,)).abi_encode(),
            "router's security module",
        ),
        (own.router, setHookCall::new((other,)).abi_encode(), "router's hook"),
        (own.router, enroll(5).abi_encode(), "messages from senders other than"),
        (
            own.router,
            enroll(rig.deployment.sides.home.domain).abi_encode(),
            "messages from senders other than",
        ),
        (
            own.mailbox,
            setRequiredHookCall::new((other,)).abi_encode(),
            "required hook",
        ),
        (own.multisig, set(vec![ALICE], 1).abi_encode(), "a single key"),
        (own.multisig, set(vec![ALICE, ALICE], 2).abi_encode(), "listed twice"),
        (
            own.safe,
            Safe::changeThresholdCall { threshold: U256::ONE }.abi_encode(),
            "a single key",
        ),
        (own.safe, enableModuleCall::new((other,)).abi_encode(), "has a module"),
        (
            own.safe,
            setFallbackHandlerCall::new((other,)).abi_encode(),
            "fallback handler",
        ),
    ];
    for (to, data, words) in cases {
        let before = rig.anvil(Foreign, "evm_snapshot", json!([])).await;
        rig.by_hand(Foreign, Call { to, data: data.into() }).await.unwrap();
        refused(rig.verify(Foreign).await, words);
        rig.anvil(Foreign, "evm_revert", json!([before])).await;
    }
    let wrapped_token = rig.deployment.sides.home.router;
    for (call, words) in [
        (
            Call::new(wrapped_token, &setFeeHookCall::new((other,))),
            "hook for fees",
        ),
        (
            Call::new(wrapped_token, &setFeeRecipientCall::new((other,))),
            "recipient of fees",
        ),
    ] {
        let before = rig.anvil(Home, "evm_snapshot", json!([])).await;
        rig.by_hand(Home, call).await.unwrap();
        refused(rig.verify(Home).await, words);
        rig.anvil(Home, "evm_revert", json!([before])).await;
    }
    // A guard must say that it is one: this code answers true to everything.
    rig.anvil(Foreign, "anvil_setCode", json!([ALICE, "0x60015f5260205ff3"]))
        .await;
    rig.by_hand(Foreign, Call::new(own.safe, &setGuardCall::new((ALICE,))))
        .await
        .unwrap();
    refused(rig.verify(Foreign).await, "the Safe's guard");
}
