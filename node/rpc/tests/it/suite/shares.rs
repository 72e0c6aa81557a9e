//! A client's share of the threads for calls and traces, and the bounds of a trace.

use std::net::IpAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;

use althing_rpc::Limits;
use althing_types::Address;
use serde_json::{Value, json};

use super::chain::{NEVER_ENDS, TOKEN};
use super::server::{PATIENCE, soon, start};

/// Asks from an address that has a share, unlike 127.0.0.1.
async fn ask_from(host: u8, url: String, method: &str, to: Address) -> Value {
    let client = reqwest::Client::builder().local_address(IpAddr::from([127, 0, 0, host]));
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": [{"to": to}]});
    let sent = client.build().unwrap().post(url).body(body.to_string()).send();
    serde_json::from_str(&sent.await.unwrap().text().await.unwrap()).unwrap()
}

#[tokio::test]
async fn endless_calls_and_traces_leave_half_the_threads_free() {
    let server = start(Limits {
        request_timeout: 10 * PATIENCE,
        ..Limits::default()
    })
    .await;
    let methods = ["eth_call", "debug_traceCall"];
    let mut flood = tokio::task::JoinSet::new();
    for method in methods.repeat(8) {
        flood.spawn(ask_from(2, server.url("/"), method, NEVER_ENDS));
    }
    let running = || server.group.endless.load(Ordering::Relaxed);
    soon(async {
        while running() < 3 {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    })
    .await;
    for method in methods.repeat(4) {
        let answer = soon(ask_from(3, server.url("/"), method, TOKEN)).await;
        assert!(answer["error"].is_null(), "{answer}");
    }
    assert_eq!(running(), 3, "two calls and one trace");
}

#[tokio::test]
async fn trace_ends_at_its_timeout_and_names_its_limit() {
    let server = start(Limits::default()).await;
    let endless = json!([{"to": NEVER_ENDS}, "latest", {"timeout": "10ms"}]);
    assert_eq!(server.error("debug_traceCall", endless).await.1, "execution timeout");
    let (code, message, _) = server.error("debug_traceBlockByNumber", json!(["0x1"])).await;
    assert_eq!(code, -32005);
    assert!(message.contains("33554432 bytes (rpc.max_trace_bytes)"), "{message}");
}
