//! The largest blocks fit into one response, and all responses share one memory budget.

use std::sync::atomic::Ordering;
use std::time::Duration;

use alloy_primitives::Log;
use althing_rpc::Limits;
use althing_types::{Receipt, json_size};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};

use super::chain::{LARGE, REVERTS_AT_LENGTH, TOKEN, access_list, legacy};
use super::server::{PATIENCE, TestServer, soon, start};
use super::transactions::execute;
use super::websocket::Socket;

/// Returns the default limits, with enough time for a busy machine to write tens of MiB in a development build.
fn patient() -> Limits {
    Limits {
        request_timeout: 10 * PATIENCE,
        unread_timeout: 10 * PATIENCE,
        ..Limits::default()
    }
}

fn request(method: &str, params: &Value) -> Value {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
}

/// Commits block 3 with eight transactions. `fill` adds as much to each receipt as the given bytes of JSON allow.
fn commit_largest_block(server: &TestServer, fill: impl Fn(&mut Receipt, usize)) {
    let transactions: Vec<_> = (10..18).map(legacy).collect();
    let share = json_size::BLOCK_BYTES_MAX / transactions.len();
    let mut receipts = Vec::new();
    for recovered in &transactions {
        let mut receipt = execute(recovered, &mut 0);
        let room = share - json_size::transaction(&recovered.transaction) - json_size::receipt(&receipt);
        fill(&mut receipt, room);
        receipts.push(receipt);
    }
    server.group.commit(transactions);
    server.group.replace_receipts(receipts);
}

/// Returns the JSON of a result without parsing it into values.
async fn raw_result(server: &TestServer, method: &str, params: Value) -> Box<RawValue> {
    #[derive(Deserialize)]
    struct Response {
        result: Box<RawValue>,
    }
    let sent = server
        .client
        .post(server.url("/"))
        .json(&request(method, &params))
        .send();
    let text = sent.await.unwrap().text().await.unwrap();
    let response = serde_json::from_str::<Response>(&text);
    response.unwrap_or_else(|_| panic!("{method}: {text:.300}")).result
}

#[tokio::test]
async fn block_with_the_most_events_is_read_in_one_response() {
    // The limit on work must not refuse a single block either.
    let server = start(Limits {
        log_work: 0,
        ..patient()
    })
    .await;
    let polled = server.result("eth_newFilter", json!([{}])).await;
    let event = Log::new_unchecked(TOKEN, Vec::new(), Default::default());
    commit_largest_block(&server, |receipt, room| {
        receipt.logs = vec![event.clone(); room / json_size::event(&event)];
    });
    let hash = server.result("eth_getHeaderByNumber", json!(["0x3"])).await["hash"].take();
    for (method, params) in [
        ("eth_getLogs", json!([{"blockHash": hash}])),
        ("eth_getFilterChanges", json!([polled])),
        ("eth_getBlockReceipts", json!(["0x3"])),
    ] {
        let events = raw_result(&server, method, params)
            .await
            .get()
            .matches("logIndex")
            .count();
        assert!(events > 75_000, "{method} gave {events} events");
    }
}

#[tokio::test]
async fn block_with_the_most_random_data_is_read_in_one_response() {
    let server = start(patient()).await;
    let mut data = vec![0; json_size::BLOCK_BYTES_MAX / 16];
    rand::fill(&mut data[..]);
    commit_largest_block(&server, |receipt, room| {
        let empty = Log::new_unchecked(TOKEN, Vec::new(), Default::default());
        let length = (room - json_size::event(&empty)) / 2;
        receipt.logs = vec![Log::new_unchecked(TOKEN, Vec::new(), data[..length].to_vec().into())];
    });
    for (method, params) in [
        ("eth_getLogs", json!([{"fromBlock": "0x3", "toBlock": "0x3"}])),
        ("debug_getRawReceipts", json!(["0x3"])),
        // The receipts must fit both before compression and, in Base64, after it.
        (
            "getBatchReceiptsByBlockNumberAndRange",
            json!([1, "3", "0", "-1", true]),
        ),
    ] {
        let bytes = raw_result(&server, method, params).await.get().len();
        assert!(bytes > json_size::BLOCK_BYTES_MAX / 2, "{method} gave {bytes} bytes");
    }
}

fn long_revert(bytes: usize) -> Value {
    json!([{"to": REVERTS_AT_LENGTH, "gas": format!("{bytes:#x}")}])
}

#[tokio::test]
async fn error_is_subject_to_the_limit_of_a_response() {
    let server = start(Limits {
        response_bytes: 10_000,
        ..Limits::default()
    })
    .await;
    let mut socket = Socket::open(&server).await;
    for method in ["eth_call", "eth_estimateGas"] {
        for (bytes, code) in [(4_000, 3), (6_000, -32008)] {
            assert_eq!(server.error(method, long_revert(bytes)).await.0, code);
            assert_eq!(socket.ask(method, long_revert(bytes)).await["error"]["code"], code);
            let batch = json!([request(method, &long_revert(bytes))]);
            assert_eq!(server.post("/", batch.to_string()).await.1[0]["error"]["code"], code);
        }
    }
}

#[tokio::test]
async fn error_does_not_repeat_a_long_argument() {
    let server = start(Limits::default()).await;
    let submission = request("eth_sendRawTransaction", &json!(["\u{7f}".repeat(100_000)]));
    for body in [submission.clone(), json!([submission])] {
        let answer = server.post("/", body.to_string()).await.1.to_string();
        assert!(answer.contains("-32602") && answer.len() < 16 << 10, "{answer:.300}");
    }
}

#[tokio::test]
async fn full_batch_refuses_long_responses_one_by_one_and_keeps_the_short_ones() {
    let server = start(Limits {
        response_bytes: 10_000,
        ..Limits::default()
    })
    .await;
    let polled = server.result("eth_newFilter", json!([{"fromBlock": "0x3"}])).await;
    server.group.commit((30..40).map(access_list).collect());
    let long = request(
        "eth_call",
        &json!([{"to": TOKEN, "data": format!("0x{}", "ab".repeat(2_400))}]),
    );
    let sent = legacy(7);
    let mut batch = vec![long; 3];
    batch.push(request("eth_call", &long_revert(2_000)));
    batch.push(request("eth_getFilterChanges", &json!([polled])));
    batch.push(request("eth_sendRawTransaction", &json!([sent.transaction.raw()])));
    batch.extend(vec![request("eth_getBalance", &json!([TOKEN, "latest"])); 20]);
    for (id, request) in batch.iter_mut().enumerate() {
        request["id"] = json!(id);
    }

    let (_, answers) = server.post("/", json!(batch).to_string()).await;
    for id in 0..batch.len() {
        let answer = &answers[id];
        assert_eq!(answer["id"], id, "{answers}");
        if (2..5).contains(&id) {
            assert_eq!(answer["error"]["code"], -32011, "{answer}");
            assert!(
                answer["error"]["message"]
                    .as_str()
                    .unwrap()
                    .ends_with("send this request alone")
            );
        } else {
            assert!(answer["result"].is_string(), "{answer}");
        }
    }
    let events = server.result("eth_getFilterChanges", json!([polled])).await;
    assert_eq!(events[0]["logIndex"], "0x0", "the refused poll has lost no event");
}

/// Sends an `eth_call` from 127.0.0.`host`, which is a client with a share of its own.
async fn call_from(server: &TestServer, host: u8, params: &Value) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, host], 0).into()).unwrap();
    let mut stream = socket.connect(server.handle.local_addr).await.unwrap();
    let body = request("eth_call", params).to_string();
    let head = format!("POST / HTTP/1.1\r\nhost: a\r\ncontent-length: {}", body.len());
    stream
        .write_all(format!("{head}\r\n\r\n{body}").as_bytes())
        .await
        .unwrap();
    stream
}

/// Waits for the beginning of a response, and returns whether it is the error of a reverted call.
async fn is_reverted(stream: &mut TcpStream) -> bool {
    let mut beginning = [0; 300];
    soon(stream.read_exact(&mut beginning)).await.unwrap();
    String::from_utf8_lossy(&beginning).contains("execution reverted")
}

#[tokio::test]
async fn unread_errors_of_all_clients_share_one_budget_and_delay_only_large_responses() {
    let server = start(Limits {
        computations: 1,
        ..patient()
    })
    .await;
    // Six such errors fit into the budget, and seven do not.
    let params = long_revert(14 << 20);
    let mut unread = Vec::new();
    for host in 2..8 {
        let mut stream = call_from(&server, host, &params).await;
        assert!(is_reverted(&mut stream).await);
        unread.push(stream);
    }
    let mut seventh = call_from(&server, 8, &params).await;
    let calls = || server.group.long_reverts.load(Ordering::Relaxed);
    soon(async {
        while calls() < 7 {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    })
    .await;
    // This call gets the only thread, so the seventh waits without it.
    assert_eq!(
        soon(server.result("eth_call", json!([{"to": TOKEN, "data": "0x01"}]))).await,
        "0x01"
    );
    assert_eq!(calls(), 7);

    unread.pop();
    assert!(is_reverted(&mut seventh).await);
    assert_eq!(
        calls(),
        8,
        "the seventh call runs again when there is memory for its error"
    );
}

#[tokio::test]
async fn memory_of_responses_and_batches_is_free_when_they_are_read() {
    let server = start(patient()).await;
    let mut socket = Socket::open(&server).await;
    let call = request("eth_call", &json!([{"to": LARGE}]));
    let batch = json!(vec![call; 60]);
    // Each transport carries more than the client's share of the budget.
    for _ in 0..6 {
        let (_, answers) = soon(server.post("/", batch.to_string())).await;
        assert!(answers[59]["result"].is_string(), "{}", answers["error"]);
        socket.send(batch.clone()).await;
        assert!(socket.next().await[59]["result"].is_string());
    }
}
