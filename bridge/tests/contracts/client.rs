//! The client of JSON-RPC, against servers that misbehave.

use std::time::Duration;

use alloy_primitives::{Address, Bytes, U64};
use althing_bridge::rpc::{Block, Client, Error, Filter, Http};
use althing_bridge::testing::{self, Anvil};
use althing_bridge::{Call, Fees, Unsigned};
use serde_json::{Value, json};

use crate::rig::refused;

/// A server of chain 7, whose other answers come from `answer`. Its URL has an API key.
async fn serve(answer: fn(&Value) -> String) -> String {
    let handler = async move |body: String| match serde_json::from_str::<Value>(&body).unwrap() {
        request if request["method"] == "eth_chainId" => json!({"result": "0x7"}).to_string(),
        request => answer(&request["params"]),
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v3/0123456789abcdef", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    url
}

#[tokio::test]
async fn dead_endpoints_and_those_of_other_chains_are_passed_over() {
    let other = Anvil::start(8, &[]).unwrap();
    let right = serve(|_| json!({"result": "0x2a"}).to_string()).await;
    let urls = format!("http://127.0.0.1:1\n# a comment\n{}\n{right}\n", other.url);
    assert_eq!(Client::of_urls(7, &urls).unwrap().height().await, Ok(42));
}

#[tokio::test]
async fn errors_repeat_no_part_of_a_url() {
    let url = serve(|_| json!({"error": {"message": "key 0123456789abcdef\u{1b} expired"}}).to_string()).await;
    let said = Client::of_urls(7, &url).unwrap().height().await.unwrap_err();
    assert_eq!(said.to_string(), "endpoint 1 refuses: key ***? expired");
    let said = Client::of_urls(7, "wss://host/0123456789abcdef").unwrap_err();
    assert_eq!(
        said.to_string(),
        "endpoint 1 is no URL that begins with http:// or https://"
    );
}

#[tokio::test]
async fn answers_are_bounded_in_length_and_time() {
    let long = Client::of_urls(7, &serve(|_| " ".repeat(9 << 20)).await).unwrap();
    assert!(matches!(long.height().await, Err(Error::TooLong { .. })));
    let odd = Client::of_urls(7, &serve(|_| "[1]".to_owned()).await).unwrap();
    refused(odd.height().await, "without JSON-RPC");
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let http = Http::new("it", &format!("http://{}", silent.local_addr().unwrap()), None).unwrap();
    let client = Client::new(7, vec![Box::new(http.with_timeout(Duration::from_millis(50)))]);
    refused(client.height().await, "none within 50ms");
}

#[tokio::test]
async fn a_search_for_events_shrinks_to_the_servers_limit() {
    let url = serve(|params| {
        let block = |name| {
            serde_json::from_value::<U64>(params[0][name].clone())
                .unwrap()
                .to::<u64>()
        };
        match block("toBlock") - block("fromBlock") {
            ..100 => json!({"result": []}).to_string(),
            _ => json!({"error": {"code": -32602, "message": "at most 100 blocks"}}).to_string(),
        }
    });
    let client = Client::of_urls(7, &url.await).unwrap();
    let filter = Filter {
        address: Address::ZERO,
        topics: Vec::new(),
    };
    let mut from = 5;
    let mut pages = 0;
    while from <= 2000 {
        (from, pages) = (client.logs(&filter, from, 2000).await.unwrap().1 + 1, pages + 1);
    }
    assert!(from == 2001 && (20..=41).contains(&pages), "{from} {pages}");
}

#[tokio::test]
async fn transaction_that_another_program_replaces_is_noticed() {
    let anvil = Anvil::start(8, &["--no-mining"]).unwrap();
    let client = anvil.client().unwrap();
    let key = testing::key("shared").unwrap();
    testing::fund(&client, key.address()).await.unwrap();
    let replace = async {
        while client.nonce(key.address(), Block::Pending).await.unwrap() == 0 {
            tokio::task::yield_now().await;
        }
        let price = 100 * client.fees().await.unwrap().max;
        let (_, raw) = key
            .sign_transaction(&Unsigned {
                chain_id: 8,
                nonce: 0,
                gas: 21_000,
                fees: Fees {
                    max: price,
                    tip: Some(price),
                },
                to: Address::ZERO.into(),
                data: Bytes::new(),
            })
            .unwrap();
        for (method, params) in [("eth_sendRawTransaction", json!([raw])), ("evm_mine", json!([]))] {
            client.request::<Value>(method, params).await.unwrap();
        }
    };
    let call = Call {
        to: key.address(),
        data: Bytes::new(),
    };
    let both = async { tokio::join!(client.transact_shared(&key, &call), replace) };
    let (receipt, ()) = tokio::time::timeout(Duration::from_secs(120), both).await.unwrap();
    assert!(receipt.unwrap().is_none());
}
