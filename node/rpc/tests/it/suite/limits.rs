//! Each limit refuses what lies beyond it, and says how much is accepted.

use std::time::Duration;

use althing_rpc::Limits;
use serde_json::{Value, json};

use super::chain::{LARGE, NEVER_ENDS, RICH, TOKEN, TRANSFER, access_list, legacy};
use super::server::{PATIENCE, soon, start};
use super::transactions::response_bytes_for;
use super::websocket::Socket;

#[tokio::test]
async fn an_over_long_body_is_refused() {
    let server = start(Limits {
        body_bytes: 1000,
        ..Limits::default()
    })
    .await;
    let (status, answer) = server.post("/", "x".repeat(1001)).await;
    assert_eq!(status, 413);
    assert_eq!(answer["error"]["code"], -32007);
    let expected = "the body has 1001 bytes, at most 1000 are accepted";
    assert_eq!(answer["error"]["message"], expected);
}

#[tokio::test]
async fn an_over_long_batch_is_refused() {
    let server = start(Limits {
        batch_length: 2,
        ..Limits::default()
    })
    .await;
    let one = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"});
    let (_, answer) = server.post("/", json!([one, one, one]).to_string()).await;
    assert_eq!(answer["error"]["code"], -32010);
    assert_eq!(answer["error"]["data"], "Exceeded max limit of 2");
    let (_, answer) = server.post("/", "[]").await;
    assert_eq!(answer["error"]["code"], -32600, "an empty batch is no request");
}

#[tokio::test]
async fn an_over_long_answer_is_refused() {
    let server = start(Limits {
        response_bytes: 150_000,
        ..Limits::default()
    })
    .await;
    let (code, _, data) = server.error("eth_call", json!([{"to": LARGE}])).await;
    assert_eq!(code, -32008);
    assert!(
        data.as_str().unwrap().starts_with("Exceeded max limit of 150"),
        "{data}"
    );
}

#[tokio::test]
async fn deep_json_is_refused_and_never_recursed_into() {
    let server = start(Limits::default()).await;
    for depth in [33, 100_000] {
        let nested = format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        for method in ["eth_call", "eth_chainId", "eth_sendRawTransaction"] {
            let body = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{nested}}}"#);
            let (_, answer) = server.post("/", body).await;
            assert_eq!(answer["error"]["code"], -32005, "{method} {depth}");
            let message = answer["error"]["message"].as_str().unwrap();
            assert_eq!(message, format!("the parameters nest {depth} levels deep, at most 32"));
        }
        let body = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"eth_chainId","extra":{nested}}}"#);
        let (_, answer) = server.post("/", body).await;
        assert!(answer["result"].is_string(), "a key nobody reads costs nothing");
        let (_, answer) = server.post("/", nested).await;
        assert!(
            answer["error"].is_object() || answer[0]["error"].is_object(),
            "{answer}"
        );
    }
}

#[tokio::test]
async fn log_query_over_a_limit_names_a_range_that_works() {
    let usual = Limits::default;
    for (limits, limit) in [
        (Limits { log_work: 1, ..usual() }, "1 database reads".to_owned()),
        (
            Limits {
                response_bytes: response_bytes_for(2),
                ..usual()
            },
            format!("{} bytes", response_bytes_for(2)),
        ),
    ] {
        let server = start(limits).await;
        let polled = server.result("eth_newFilter", json!([{"fromBlock": "0x3"}])).await;
        for nonce in 30..35 {
            server.group.commit(vec![access_list(nonce)]);
        }
        for (method, asked) in [
            ("eth_getLogs", json!({"fromBlock": "0x3"})),
            ("eth_getFilterLogs", polled.clone()),
        ] {
            let (code, message, _) = server.error(method, json!([asked])).await;
            // FireFly's connector, Subsquid and Ponder each look for a part of these words.
            let expected = format!(
                "Response size is larger than the limit of {limit}: the query returned more than one response can cover. \
                 Try with this block range [0x3, 0x4]"
            );
            assert_eq!((code, message), (-32005, expected));
        }
        let named = json!([{"fromBlock": "0x3", "toBlock": "0x4"}]);
        let named = server.result("eth_getLogs", named).await;
        assert_eq!(named.as_array().unwrap().len(), 2);
        assert_eq!(server.result("eth_getFilterChanges", json!([polled])).await, named);
        let next = server.result("eth_getFilterChanges", json!([polled])).await;
        assert_eq!(next[0]["blockNumber"], "0x5");
    }
}

#[tokio::test]
async fn log_query_is_refused_when_one_block_exceeds_a_lowered_limit_or_its_filter_is_large() {
    let server = start(Limits {
        response_bytes: response_bytes_for(1),
        log_values: 2,
        ..Limits::default()
    })
    .await;
    server.group.commit(vec![access_list(30), access_list(31)]);
    let (code, message, _) = server.error("eth_getLogs", json!([{"fromBlock": "0x3"}])).await;
    assert_eq!(code, -32008, "no shorter range would help: {message}");
    let (code, _, _) = server
        .error("eth_getLogs", json!([{"topics": [[TRANSFER, TRANSFER], TRANSFER]}]))
        .await;
    assert_eq!(code, -32005);
}

#[tokio::test]
async fn filter_and_subscription_get_every_event_of_a_block_that_exceeds_a_lowered_limit() {
    let server = start(Limits {
        response_bytes: response_bytes_for(2),
        ..Limits::default()
    })
    .await;
    let polled = server.result("eth_newFilter", json!([{}])).await;
    let mut socket = Socket::open(&server).await;
    let id = socket.ask("eth_subscribe", json!(["logs"])).await["result"].take();
    for nonces in [30..31, 31..36, 36..37] {
        server.group.commit(nonces.map(access_list).collect());
    }
    let place = |event: &Value| json!([event["blockNumber"], event["logIndex"]]);
    for page in [
        &[(3, 0)][..],
        &[(4, 0), (4, 1)],
        &[(4, 2), (4, 3)],
        &[(4, 4)],
        &[(5, 0)],
        &[],
    ] {
        let hex = |(height, index): &(u8, u8)| json!([format!("{height:#x}"), format!("{index:#x}")]);
        let expected: Vec<Value> = page.iter().map(hex).collect();
        let changes = server.result("eth_getFilterChanges", json!([polled])).await;
        assert_eq!(
            changes.as_array().unwrap().iter().map(place).collect::<Vec<_>>(),
            expected
        );
        for event in expected {
            assert_eq!(place(&socket.notification(&id).await), event);
        }
    }
}

#[tokio::test]
async fn filter_names_and_passes_an_event_that_no_answer_holds() {
    let server = start(Limits {
        response_bytes: 400,
        ..Limits::default()
    })
    .await;
    let polled = server.result("eth_newFilter", json!([{}])).await;
    server.group.commit(vec![access_list(30)]);
    let (_, message, _) = server.error("eth_getFilterChanges", json!([polled])).await;
    assert!(message.starts_with("event 0x0 of block 0x3 is longer"), "{message}");
    assert_eq!(server.result("eth_getFilterChanges", json!([polled])).await, json!([]));
}

#[tokio::test]
async fn request_fails_and_frees_its_slot_when_it_times_out() {
    let limits = Limits {
        request_timeout: Duration::from_millis(200),
        computations: 1,
        ..Limits::default()
    };
    let server = start(limits).await;
    let (code, message, _) = server.error("eth_call", json!([{"to": NEVER_ENDS}])).await;
    assert_eq!((code, message.as_str()), (-32002, "request timed out after 0.2 s"));
    // The only place is free again because the call was cancelled. On a busy machine the next call may time out too.
    let call = || server.ask_at("/", "eth_call", json!([{"to": TOKEN, "data": "0x01"}]));
    soon(async { while call().await["result"] != "0x01" {} }).await;
}

#[tokio::test]
async fn a_busy_listener_still_answers_cheap_questions() {
    let limits = Limits {
        request_timeout: 10 * PATIENCE,
        computations: 1,
        ..Limits::default()
    };
    let server = start(limits).await;
    let stuck = server.error("eth_call", json!([{"to": NEVER_ENDS}]));
    let cheap = async {
        for _ in 0..50 {
            server.result("eth_blockNumber", json!([])).await;
        }
        server
            .result("eth_sendRawTransaction", json!([legacy(50).transaction.raw()]))
            .await
    };
    tokio::select! {
        biased;
        ended = stuck => panic!("the call has left its place: {ended:?}"),
        hash = soon(cheap) => assert!(hash.is_string()),
    }
}

#[tokio::test]
async fn proofs_and_overrides_are_bounded() {
    let server = start(Limits {
        proof_slots: 1,
        override_values: 1,
        ..Limits::default()
    })
    .await;
    assert_eq!(
        server
            .error("eth_getProof", json!([RICH, ["0x1", "0x2"], "latest"]))
            .await
            .0,
        -32005
    );
    let two = json!({RICH.to_string(): {}, TOKEN.to_string(): {}});
    assert_eq!(
        server.error("eth_call", json!([{"to": TOKEN}, "latest", two])).await.0,
        -32005
    );
}

#[tokio::test]
async fn more_connections_than_accepted_are_told_so() {
    let server = start(Limits {
        connections: 1,
        ..Limits::default()
    })
    .await;
    server.result("eth_chainId", json!([])).await;
    let other = reqwest::Client::new().post(server.url("/")).body("{}").send().await;
    let refused = other.unwrap();
    assert_eq!(refused.status().as_u16(), 503);
    let text = refused.text().await.unwrap();
    assert!(text.contains("too many connections, at most 1 are served"), "{text}");
}

#[tokio::test]
async fn parameters_are_refused_unread_when_they_hold_too_many_values() {
    let server = start(Limits::default()).await;
    let (code, message, _) = server
        .error("eth_newFilter", json!([{"address": vec![[0]; 25_000]}]))
        .await;
    assert_eq!(
        (code, message.as_str()),
        (-32005, "the parameters hold 50002 values, at most 50000")
    );
}

#[tokio::test]
async fn long_batches_are_all_answered_when_one_socket_sends_many() {
    let server = start(Limits::default()).await;
    let mut socket = super::websocket::Socket::open(&server).await;
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_call", "params": [{"to": LARGE}]});
    for _ in 0..40 {
        socket.send(json!([call, call])).await;
    }
    for _ in 0..40 {
        assert!(socket.next().await[1]["result"].is_string());
    }
}
