//! The client of JSON-RPC, against servers that misbehave.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, U64};
use althing_bridge::rpc::{Client, Error, Filter, Http};
use althing_bridge::testing::Anvil;
use serde_json::{Value, json};

use crate::rig::refused;

/// Returns the response to a request with the given parameters.
type Answer = fn(&Value) -> String;

/// A server of chain 7, whose other answers come from `answer`. Its URL has an API key.
async fn serve(answer: Answer) -> String {
    let handler = async move |body: String| match serde_json::from_str::<Value>(&body).unwrap() {
        request if request["method"] == "eth_chainId" => json!({"result": "0x7"}).to_string(),
        request => answer(&request["params"]),
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v3/0123456789abcdef", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    url
}

fn result(value: &str) -> String {
    json!({"result": value}).to_string()
}

fn revert(reason: &str) -> String {
    json!({"error": {"code": 3, "message": reason}}).to_string()
}

/// Returns a client whose first endpoint answers with `liar`, and whose other two with `honest`.
async fn with_liar(liar: Answer, honest: Answer) -> Client {
    let urls = [serve(liar).await, serve(honest).await, serve(honest).await];
    Client::of_urls(7, &urls.join("\n")).unwrap()
}

#[tokio::test]
async fn minority_decides_no_result_number_or_revert() {
    let lies: [Answer; 4] = [
        |_| result("0x0"),
        |_| result("0xffff"),
        |_| revert("pay me"),
        |_| "{}".to_owned(),
    ];
    for lie in lies {
        let client = with_liar(lie, |_| result("0x2a")).await;
        assert_eq!(client.height().await, Ok(42));
        assert_eq!(client.fees().await.unwrap().tip, Some(42));
        assert_eq!(client.request::<U64>("any", json!([])).await, Ok(U64::from(42)));
        assert!(matches!(&client.faults()[..], [it] if it.starts_with("endpoint 1 ")));

        let client = with_liar(lie, |_| revert("paused")).await;
        let estimate = client.gas(Address::ZERO, TxKind::Create, &Bytes::new()).await;
        assert_eq!(estimate, Err(Error::Reverted("paused".to_owned())));
    }
    let two = [
        serve(|_| revert("pay me")).await,
        serve(|_| json!({"result": B256::ZERO}).to_string()).await,
    ];
    let client = Client::of_urls(7, &two.join("\n")).unwrap();
    assert_eq!(client.request::<B256>("any", json!([])).await, Err(Error::Disagreement));
    refused(Client::of_urls(7, &format!("{0}\n{0}", two[0])), "listed twice");
}

#[tokio::test]
async fn liar_selects_no_old_block_while_another_endpoint_is_down() {
    let heights: [(Answer, _); 2] = [
        (|_| result("0x7"), Err(Error::Disagreement)),
        (|_| result("0x3e7"), Ok(999)),
    ];
    for (second, expected) in heights {
        let urls = [
            serve(|_| result("0x3e8")).await,
            serve(second).await,
            "http://127.0.0.1:1".to_owned(),
        ];
        assert_eq!(Client::of_urls(7, &urls.join("\n")).unwrap().height().await, expected);
    }
}

#[tokio::test]
async fn liar_selects_no_old_block_while_another_endpoint_rests() {
    let fails_once = serve(|params| {
        if params[0] == 1 {
            "{}".to_owned()
        } else {
            result("0x2a")
        }
    })
    .await;
    let liar = serve(|params| result(if params[0] == 1 { "0x2a" } else { "0x29" })).await;
    let urls = [fails_once, liar, serve(|_| result("0x2a")).await];
    let client = Client::of_urls(7, &urls.join("\n")).unwrap();
    client.request::<U64>("any", json!([1])).await.unwrap();
    assert_eq!(client.height().await, Ok(42));
}

#[tokio::test]
async fn resting_endpoint_is_asked_when_the_others_disagree() {
    let fails_once = serve(|params| {
        if params[0] == 1 {
            "{}".to_owned()
        } else {
            result("0x2a")
        }
    })
    .await;
    let lies_later = serve(|params| result(if params[0] == 1 { "0x2a" } else { "0x0" })).await;
    let urls = [fails_once, lies_later, serve(|_| result("0x2a")).await];
    let client = Client::of_urls(7, &urls.join("\n")).unwrap();
    for number in [1, 2] {
        assert_eq!(client.request::<U64>("any", json!([number])).await, Ok(U64::from(42)));
    }
    assert_eq!(client.faults(), ["endpoint 2 contradicts the others"]);
}

#[tokio::test]
async fn dead_endpoints_and_those_of_other_chains_are_passed_over() {
    let other = Anvil::start(8, &[]).unwrap();
    let mut urls = format!("http://127.0.0.1:1\n# a comment\n{}\n", other.url);
    for _ in 0..3 {
        assert!(Client::of_urls(7, &urls).unwrap().height().await.is_err());
        urls += &(serve(|_| result("0x2a")).await + "\n");
    }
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
    let client = Client::of_nodes(7, vec![Box::new(http.with_timeout(Duration::from_millis(50)))]);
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
