//! Endpoints that fail, limit or lie.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use alloy_primitives::Bytes;
use alloy_sol_types::SolCall;
use althing_bridge::abi::Hook;
use althing_bridge::rpc::{Http, Transport};
use althing_bridge_types::{Cause, Endpoints, Side};
use axum::Router;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::rig::{ALICE, Rig};

const SECRET: &str = "0123456789secret";

/// The URL of a server in front of an anvil. `change` gets each request and its answer.
async fn proxy(rig: &Rig, side: Side, change: impl Fn(&Value, &mut Value) + Clone + Send + Sync + 'static) -> String {
    let anvil = Arc::new(Http::new("anvil", &rig.anvils[side].url, None).unwrap());
    let handle = move |body: String| async move {
        let request: Value = serde_json::from_str(&body).unwrap();
        let mut answer = anvil.post(&request).await.unwrap_or_default();
        change(&request, &mut answer);
        answer.to_string()
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/{SECRET}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, Router::new().fallback(handle)).into_future());
    url
}

#[tokio::test]
async fn qubit_an_endpoint_that_invents_a_deposit_is_outvoted() {
    let mut rig = Rig::new().await;
    let [real, invented] = [0x1234, 0x99_9999].map(|amount| format!("{amount:064x}"));
    let liar = proxy(&rig, Side::Foreign, move |_, answer| {
        *answer = serde_json::from_str(&answer.to_string().replace(&real, &invented)).unwrap();
    });
    let liar = liar.await;
    let second = proxy(&rig, Side::Foreign, |_, _| ()).await;
    let first = rig.anvils.foreign.url.clone();
    rig.declare(|it| it.set_urls(&[&liar, &first]).unwrap());
    rig.deposit(ALICE, 0x1234).await;
    rig.start();
    rig.agents[0].reports(Cause::EndpointsDisagree, "").await.unwrap();
    assert_eq!(rig.nonce(Side::Home, 0).await, 0);

    rig.declare(|it| it.set_urls(&[&liar, &first, &second]).unwrap());
    rig.agents[0]
        .reports(Cause::EndpointFaulty, "endpoint 1 contradicts")
        .await
        .unwrap();
    rig.completes(1, 0).await;
    assert_eq!(rig.balance(Side::Home, ALICE).await, 0x1234);
}

#[tokio::test]
async fn one_wrong_balance_of_the_lock_raises_no_alarm() {
    let mut rig = Rig::new().await;
    let is_wrong = Arc::new(AtomicBool::new(false));
    let once = Arc::clone(&is_wrong);
    let url = proxy(&rig, Side::Foreign, move |request, answer| {
        let data = request["params"][0]["data"].as_str().unwrap_or_default();
        if data.starts_with("0x70a08231") && once.swap(false, Relaxed) {
            answer["result"] = json!(format!("0x{:064x}", 0));
        }
    });
    let url = url.await;
    rig.agents[0].set_urls(&[&url]).unwrap();
    rig.warm_up().await;
    is_wrong.store(true, Relaxed);
    rig.deposit(ALICE, 5).await;
    rig.completes(2, 0).await;
    let log = rig.agents[0].log();
    assert!(!is_wrong.load(Relaxed) && !log.contains("Deficit"), "{log}");
}

#[tokio::test]
async fn omni_ethpow_an_endpoint_of_another_chain_is_refused() {
    let mut rig = Rig::new().await;
    let fork = proxy(&rig, Side::Foreign, |request, answer| {
        if request["method"] == "eth_chainId" {
            answer["result"] = json!("0x2711");
        }
    });
    let fork = fork.await;
    rig.deposit(ALICE, 100).await;
    rig.declare(|it| it.set_urls(&[&fork]).unwrap());
    rig.start();
    rig.agents[0].reports(Cause::WrongChain, "10001").await.unwrap();
    assert_eq!(rig.nonce(Side::Home, 0).await, 0);
}

#[tokio::test]
async fn endpoint_without_events_and_its_outages_lose_nothing() {
    let mut rig = Rig::new().await;
    let [is_down, omits] = [(); 2].map(|()| Arc::new(AtomicBool::new(false)));
    let flags = (Arc::clone(&is_down), Arc::clone(&omits));
    let counts = json!(Bytes::from(Hook::countsCall::SELECTOR));
    let url = proxy(&rig, Side::Foreign, move |request, answer| {
        if flags.0.load(Relaxed) {
            *answer = json!({"error": {"code": -1, "message": format!("the key {SECRET} is used up")}});
        } else if request["method"] == "eth_getLogs" {
            *answer = json!({"error": {"code": -32602, "message": "too many"}});
        } else if flags.1.load(Relaxed) && request["params"][0]["data"] == counts {
            // The first word is the number of transfers.
            answer["result"] = json!(format!("0x{:064}{}", 0, &answer["result"].as_str().unwrap()[66..]));
        }
    });
    let url = url.await;
    rig.declare(|it| it.set_urls(&[&url]).unwrap());
    rig.warm_up().await;

    is_down.store(true, Relaxed);
    rig.agents[0].reports(Cause::Unreachable, "used up").await.unwrap();
    rig.deposit(ALICE, 5).await;
    let shown = rig.agents[0].page("/status").await.unwrap() + &rig.agents[0].log();
    assert!(!shown.contains(SECRET), "{shown}");
    omits.store(true, Relaxed);
    is_down.store(false, Relaxed);
    rig.agents[0]
        .reports(Cause::EndpointsDisagree, "fewer transfers")
        .await
        .unwrap();
    omits.store(false, Relaxed);
    rig.completes(2, 0).await;
}

#[tokio::test]
async fn a_validator_that_floods_a_block_hides_no_signature() {
    let mut rig = Rig::new().await;
    let flooder = json!(rig.keys[2].address().into_word());
    // As a node answers every search that would return the flood.
    let url = proxy(&rig, Side::Home, move |request, answer| {
        let senders = request["params"][0]["topics"][1].as_array();
        if senders.is_some_and(|senders| senders.contains(&flooder)) {
            *answer = json!({"error": {"code": -32005, "message": "query returned more than 10000 results"}});
        }
    });
    let urls = vec![url.await];
    let tls = None;
    let tokens = vec![];
    let nodes = Endpoints::Nodes { urls, tls, tokens };
    rig.declare(|it| it.config.chains.home.endpoints = nodes.clone());
    rig.warm_up().await;
    let problem = rig.agents[0].reports(Cause::FalseSignature, "a flood").await;
    assert!(problem.unwrap().message.starts_with("agency-c"));
}

#[tokio::test]
async fn agent_that_may_not_send_says_so_before_any_transfer() {
    let mut rig = Rig::new().await;
    let url = proxy(&rig, Side::Home, |request, answer| {
        if request["method"] == "eth_estimateGas" {
            *answer = json!({"error": {"code": -32003, "message": "it may not send"}});
        }
    });
    let urls = vec![url.await];
    rig.agents[0].config.chains.home.endpoints = Endpoints::Nodes {
        urls,
        tls: None,
        tokens: vec![],
    };
    rig.start();
    let problem = rig.agents[0].reports(Cause::TransactionsStuck, "it may not send").await;
    assert!(problem.unwrap().remedy.contains("addPermittedAccounts send"));
}

#[tokio::test]
async fn a_slow_endpoint_of_three_is_named_and_left_out() {
    let mut rig = Rig::new().await;
    // It takes connections, and never answers.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let slow = format!("http://{}", listener.local_addr().unwrap());
    let second = proxy(&rig, Side::Foreign, |_, _| ()).await;
    let first = rig.anvils.foreign.url.clone();
    rig.declare(|it| it.set_urls(&[&slow, &first, &second]).unwrap());
    rig.warm_up().await;
    let named = rig.agents[0].reports(Cause::EndpointFaulty, "endpoint 1 is much slower");
    named.await.unwrap();
}

#[tokio::test]
async fn false_gas_estimate_is_not_paid() {
    let mut rig = Rig::new().await;
    let url = proxy(&rig, Side::Foreign, |request, answer| {
        if request["method"] == "eth_estimateGas" {
            answer["result"] = json!("0xe00000");
        }
    });
    let url = url.await;
    rig.declare(|it| it.set_urls(&[&url]).unwrap());
    rig.warm_up().await;
    rig.withdraw(10).await;
    for agent in 0..2 {
        rig.agents[agent]
            .reports(Cause::Undeliverable, "pays for at most")
            .await
            .unwrap();
        assert_eq!(rig.nonce(Side::Foreign, agent).await, 0);
    }
}

#[tokio::test]
async fn chain_whose_contracts_see_other_block_numbers_is_refused() {
    let mut rig = Rig::new().await;
    let counts = json!(Bytes::from(Hook::countsCall::SELECTOR));
    let url = proxy(&rig, Side::Foreign, move |request, answer| {
        if request["params"][0]["data"] == counts {
            answer["result"] = json!(format!("{}{:064}", &answer["result"].as_str().unwrap()[..130], 1));
        }
    });
    let url = url.await;
    rig.declare(|it| it.set_urls(&[&url]).unwrap());
    rig.start();
    rig.agents[0]
        .reports(Cause::WrongContracts, "see the block number 1")
        .await
        .unwrap();
}
