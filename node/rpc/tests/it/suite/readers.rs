//! The permission read, for a client without credentials.

use althing_rpc::{Limits, method_names};
use althing_types::permissions::Grantees;
use futures::StreamExt;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use super::chain::{MemoryGroup, group_id};
use super::server::{TestServer, config, node, soon, start_with};
use super::websocket::Socket;

fn close(group: &MemoryGroup) {
    *group.readers.write().unwrap() = Grantees::new([]).unwrap();
}

/// A node with the groups 1 and 2, of which these are closed.
async fn with_closed(closed: &[u32]) -> TestServer {
    let (first, node) = node();
    closed.iter().for_each(|id| close(&node.groups[&group_id(*id)]));
    start_with(config(Limits::default()), first, node).await.unwrap()
}

async fn ask(server: &TestServer, body: &Value) -> Value {
    let request = reqwest::Client::new().post(server.url("/")).body(body.to_string());
    serde_json::from_str(&request.send().await.unwrap().text().await.unwrap()).unwrap()
}

fn request(method: &str, params: &Value) -> Value {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
}

#[tokio::test]
async fn no_method_answers_a_client_that_may_read_no_group() {
    let server = with_closed(&[1, 2]).await;
    let mut socket = Socket::open(&server).await;
    for method in method_names() {
        let one = request(method, &json!([]));
        let batched = ask(&server, &json!([one])).await[0].take();
        for answer in [ask(&server, &one).await, batched, socket.ask(method, json!([])).await] {
            assert_eq!(answer["error"]["code"], 4100, "{method}: {answer}");
        }
    }
    assert!(
        server.result("eth_blockNumber", json!([])).await.is_string(),
        "with the token"
    );
}

#[tokio::test]
async fn a_closed_group_is_hidden_beside_an_open_one() {
    let server = with_closed(&[1]).await;
    for (method, params) in [
        ("eth_chainId", json!([])),
        ("eth_newBlockFilter", json!([])),
        ("eth_sendRawTransaction", json!(["0x00"])),
        ("getBlockNumber", json!([1])),
        ("sendRawTransaction", json!([1, "0x00"])),
    ] {
        let answer = ask(&server, &request(method, &params)).await;
        let why = answer["error"]["message"].as_str().unwrap_or_default();
        assert!(why.starts_with("permission read of group 1"), "{method}: {answer}");
    }
    assert_eq!(
        ask(&server, &request("getGroupList", &json!([]))).await["result"],
        json!([2])
    );
    assert!(ask(&server, &request("getBlockNumber", &json!([2]))).await["result"].is_string());
}

#[tokio::test]
async fn subscriptions_and_filters_end_with_the_permission() {
    let server = with_closed(&[]).await;
    let mut socket = Socket::open(&server).await;
    let filter = socket.ask("eth_newBlockFilter", json!([])).await["result"].take();
    assert!(socket.ask("eth_subscribe", json!(["newHeads"])).await["result"].is_string());
    close(&server.group);
    server.group.commit(vec![]);
    let frame = loop {
        match soon(socket.0.next()).await.unwrap().unwrap() {
            Message::Close(frame) => break frame.unwrap(),
            other => assert!(other.is_ping(), "{other}"),
        }
    };
    assert!(frame.reason.contains("may no longer read"), "{frame}");
    let changes = ask(&server, &request("eth_getFilterChanges", &json!([filter]))).await;
    assert_eq!(changes["error"]["code"], 4100, "{changes}");
}
