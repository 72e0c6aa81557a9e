//! The receipt of a pending transaction is waited for: `docs/adr/0005`.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use althing_rpc::Limits;
use serde_json::{Value, json};

use super::chain::{COMMITS, EXPIRED, REVERTS, TOKEN, TRANSFER, dynamic_fee, legacy};
use super::server::{PATIENCE, TestServer, soon, start};
use super::websocket::Socket;

const WAITING: &str = "althing_rpc_receipts_waiting";
const RECEIPT: &str = "eth_getTransactionReceipt";
const SEND_SYNC: &str = "eth_sendRawTransactionSync";

/// A wait that only ends by what it waits for.
fn long() -> Limits {
    Limits {
        receipt_wait: Duration::from_secs(3600),
        request_timeout: Duration::from_secs(3600),
        follow_up: Duration::from_secs(3600),
        ..Limits::default()
    }
}

async fn receipt(server: &TestServer, hash: impl serde::Serialize) -> Value {
    soon(server.result(RECEIPT, json!([hash]))).await
}

fn request(id: u64, method: &str, params: Value) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})
}

#[tokio::test]
async fn pending_receipt_is_returned_on_commit() {
    let server = start(long()).await;
    let sent = dynamic_fee(7, Some(TOKEN));
    let hash = server.group.pend(&sent);
    let blocks = async {
        server.until(WAITING, 1).await;
        // A block without it changes nothing.
        server.group.commit(vec![legacy(6)]);
        server.group.commit(vec![sent.clone()])
    };
    let (receipt, head) = tokio::join!(receipt(&server, hash), blocks);
    assert_eq!(receipt["transactionHash"], json!(hash));
    assert_eq!(receipt["blockHash"], json!(head.hash));
    server.until(WAITING, 0).await;
}

#[tokio::test]
async fn a_failed_transactions_receipt_is_waited_for_as_well() {
    let server = start(long()).await;
    let sent = dynamic_fee(7, Some(REVERTS));
    let hash = server.group.pend(&sent);
    let block = async {
        server.until(WAITING, 1).await;
        server.group.commit(vec![sent.clone()]);
    };
    let (receipt, ()) = tokio::join!(receipt(&server, hash), block);
    assert_eq!(receipt["status"], "0x0");
}

#[tokio::test]
async fn an_unknown_transactions_receipt_is_null_at_once() {
    let server = start(long()).await;
    assert_eq!(receipt(&server, TRANSFER).await, Value::Null);
    assert_eq!(server.error(RECEIPT, json!(["0x12"])).await.0, -32602);
    assert_eq!(server.error(RECEIPT, json!([])).await.0, -32602);
    let answer = soon(server.ask_at("/group/2", RECEIPT, json!([TRANSFER]))).await;
    assert_eq!(answer["result"], Value::Null);
}

#[tokio::test]
async fn the_wait_for_a_receipt_is_bounded() {
    let server = start(Limits {
        receipt_wait: Duration::from_millis(50),
        ..Limits::default()
    })
    .await;
    let hash = server.group.pend(&legacy(7));
    let began = Instant::now();
    assert_eq!(receipt(&server, hash).await, Value::Null);
    assert!(began.elapsed() >= Duration::from_millis(50), "{:?}", began.elapsed());
    server.until(WAITING, 0).await;
}

#[tokio::test]
async fn the_wait_ends_with_null_when_the_transaction_leaves_the_pool() {
    let server = start(long()).await;
    let hash = server.group.pend(&legacy(7));
    let leave = async {
        server.until(WAITING, 1).await;
        server.group.forget_pool();
        server.group.commit(vec![]);
    };
    let (receipt, ()) = tokio::join!(receipt(&server, hash), leave);
    assert_eq!(receipt, Value::Null);
}

#[tokio::test]
async fn lost_events_do_not_lose_a_receipt() {
    let server = start(long()).await;
    let sent = legacy(7);
    let hash = server.group.pend(&sent);
    let flood = async {
        server.until(WAITING, 1).await;
        server.group.commit(vec![sent.clone()]);
        // Without a pause, and more than the channel of events holds: the block's event is overwritten.
        for nonce in 100..150 {
            server.group.pend(&legacy(nonce));
        }
    };
    let (receipt, ()) = tokio::join!(receipt(&server, hash), flood);
    assert_eq!(receipt["transactionHash"], json!(hash));
}

#[tokio::test]
async fn pending_receipt_is_null_at_once_when_over_wait_limit() {
    let server = start(Limits {
        receipt_waits: 1,
        ..long()
    })
    .await;
    let first = legacy(7);
    let second = legacy(8);
    let first_hash = server.group.pend(&first);
    let second_hash = server.group.pend(&second);
    let others = async {
        server.until(WAITING, 1).await;
        assert_eq!(receipt(&server, second_hash).await, Value::Null);
        assert_eq!(server.metric("althing_rpc_receipts_not_waited_total"), 1);
        server.group.commit(vec![first.clone()]);
    };
    let (found, ()) = tokio::join!(receipt(&server, first_hash), others);
    assert_eq!(found["transactionHash"], json!(first_hash));
}

/// Asks a method as a client with this `User-Agent`.
async fn ask_as(server: &TestServer, agent: Option<&str>, method: &str, params: Value) -> Value {
    let mut asking = reqwest::Client::new().post(server.url("/"));
    if let Some(agent) = agent {
        asking = asking.header("user-agent", agent);
    }
    let answer = soon(asking.json(&request(1, method, params)).send()).await.unwrap();
    answer.json::<Value>().await.unwrap()["result"].clone()
}

#[tokio::test]
async fn dropped_transactions_receipt_is_an_error_unless_the_client_may_be_ethers() {
    let server = start(long()).await;
    let asked = request(1, RECEIPT, json!([EXPIRED]));
    let (_, answer) = server.post("/", asked.to_string()).await;
    assert_eq!(answer.get("result"), Some(&Value::Null), "{answer}");

    let of_curl = server.client.post(server.url("/")).header("user-agent", "curl/8");
    let answer: Value = soon(of_curl.json(&asked).send()).await.unwrap().json().await.unwrap();
    assert!(answer["error"]["message"].as_str().unwrap().contains("waited too long"));
}

#[tokio::test]
async fn send_waits_for_its_block_when_the_client_may_be_ethers() {
    for agent in [None, Some("Mozilla/5.0")] {
        let server = start(long()).await;
        let sent = dynamic_fee(7, Some(TOKEN));
        ask_as(
            &server,
            agent,
            "eth_getTransactionCount",
            json!([sent.sender, "pending"]),
        )
        .await;
        let began = Instant::now();
        let sending = ask_as(
            &server,
            agent,
            "eth_sendRawTransaction",
            json!([sent.transaction.raw()]),
        );
        let committing = async {
            server.until(WAITING, 1).await;
            server.group.commit(vec![sent.clone()]);
        };
        let (hash, ()) = tokio::join!(sending, committing);
        assert_eq!(hash, json!(sent.transaction.hash()));
        assert!(began.elapsed() >= Duration::from_millis(250), "{:?}", began.elapsed());
    }
}

/// Behind a load balancer another node got the query of the nonce, and any node may get the next request.
#[tokio::test]
async fn batch_of_ethers_waits_for_its_block_and_for_a_lagging_peer() {
    for (beside, lag, waits) in [("eth_blockNumber", 0, 1), ("eth_chainId", 1, 2)] {
        let client_cache = Duration::from_millis(100);
        let server = start(Limits { client_cache, ..long() }).await;
        server.group.peer_lag.store(lag, Ordering::Relaxed);
        let sent = dynamic_fee(7, Some(TOKEN));
        let send = request(2, "eth_sendRawTransaction", json!([sent.transaction.raw()]));
        let batch = json!([request(1, beside, json!([])), send]).to_string();
        let began = Instant::now();
        let committing = async {
            server.until(WAITING, 1).await;
            server.group.commit(vec![sent.clone()]);
        };
        let ((_, answers), ()) = tokio::join!(soon(server.post("/", batch)), committing);
        assert_eq!(answers[1]["result"], json!(sent.transaction.hash()));
        assert!(began.elapsed() >= waits * client_cache, "{:?}", began.elapsed());
    }
}

#[tokio::test]
async fn nothing_is_held_when_the_client_is_another_or_counts_nonces() {
    let sent = dynamic_fee(7, Some(TOKEN));
    for (agent, asked) in [
        (Some("node"), sent.sender),
        (Some("web3.py/7"), sent.sender),
        (None, TOKEN),
    ] {
        let client_cache = Duration::from_secs(3600);
        let server = start(Limits { client_cache, ..long() }).await;
        ask_as(&server, agent, "eth_getTransactionCount", json!([asked, "pending"])).await;
        let hash = ask_as(
            &server,
            agent,
            "eth_sendRawTransaction",
            json!([sent.transaction.raw()]),
        )
        .await;
        server.group.commit(vec![sent.clone()]);
        assert_eq!(receipt(&server, &hash).await["transactionHash"], hash);
    }
}

#[tokio::test]
async fn a_client_that_goes_away_frees_its_place() {
    let server = start(long()).await;
    let hash = server.group.pend(&legacy(7));
    let client = reqwest::Client::new();
    let body = request(1, RECEIPT, json!([hash])).to_string();
    let asking = tokio::spawn(client.post(server.url("/")).body(body).send());
    server.until(WAITING, 1).await;
    asking.abort();
    drop(client);
    server.until(WAITING, 0).await;
}

#[tokio::test]
async fn the_receipts_of_a_batch_share_one_wait() {
    let pending: Vec<_> = (10..110).map(legacy).collect();
    let batch = |server: &TestServer| {
        let ask = |(id, sent)| request(id, RECEIPT, json!([server.group.pend(sent)]));
        Value::Array((0..).zip(&pending).map(ask).collect()).to_string()
    };
    // A hundred of these, one after the other, would outlast the patience.
    let receipt_wait = PATIENCE / 90;
    let server = start(Limits { receipt_wait, ..long() }).await;
    let body = batch(&server);
    let began = Instant::now();
    let (_, answers) = soon(server.post("/", body)).await;
    assert!(answers.as_array().unwrap().iter().all(|a| a["result"].is_null()));
    assert!(began.elapsed() >= receipt_wait, "{:?}", began.elapsed());

    let server = start(long()).await;
    let commit = async {
        server.until(WAITING, 100).await;
        server.group.forget_pool();
        server.group.commit(pending[..50].to_vec());
    };
    let ((_, answers), ()) = tokio::join!(soon(server.post("/", batch(&server))), commit);
    let found = |place: usize| answers[place]["result"]["transactionHash"] == json!(pending[place].transaction.hash());
    assert_eq!(
        (0..100).filter(|place| found(*place)).collect::<Vec<_>>(),
        (0..50).collect::<Vec<_>>()
    );
}

#[tokio::test]
async fn a_batch_may_send_a_transaction_and_ask_for_its_receipt() {
    let server = start(long()).await;
    let sent = legacy(7);
    let batch = json!([
        request(1, RECEIPT, json!([sent.transaction.hash()])),
        request(2, "eth_sendRawTransaction", json!([sent.transaction.raw()])),
        request(3, "eth_blockNumber", json!([])),
    ]);
    let commit = async {
        server.until(WAITING, 1).await;
        server.group.commit(vec![sent.clone()]);
    };
    let ((_, answers), ()) = tokio::join!(soon(server.post("/", batch.to_string())), commit);
    assert_eq!(answers[0]["result"]["blockNumber"], "0x3", "{answers}");
    assert_eq!(answers[1]["result"], json!(sent.transaction.hash()));
    assert_eq!(answers[2]["result"], "0x3", "read after the wait");
}

/// ethers polls block numbers from one that came in a batch with "no receipt": that number must be the older one.
#[tokio::test]
async fn batch_has_no_receipt_above_its_highest_block_number() {
    let server = start(Limits {
        receipt_wait: Duration::ZERO,
        ..Limits::default()
    })
    .await;
    let hash = server.group.pend(&legacy(7));
    // The block is committed in the midst of the batch, after the receipt was asked for.
    let batch = json!([
        request(1, RECEIPT, json!([hash])),
        request(2, "eth_call", json!([{"to": COMMITS}])),
        request(3, "eth_blockNumber", json!([])),
    ]);
    let (_, answers) = soon(server.post("/", batch.to_string())).await;
    assert_eq!(answers[2]["result"], "0x3");
    assert_eq!(answers[0]["result"]["blockNumber"], "0x3", "{answers}");
}

#[tokio::test]
async fn a_web_socket_waits_and_answers_other_questions_meanwhile() {
    let server = start(long()).await;
    let mut socket = Socket::open(&server).await;
    let sent = legacy(7);
    let hash = server.group.pend(&sent);
    socket.send(request(5, RECEIPT, json!([hash]))).await;
    server.until(WAITING, 1).await;
    assert_eq!(socket.ask("eth_blockNumber", json!([])).await["result"], "0x2");
    server.group.commit(vec![sent]);
    let answer = socket.next().await;
    assert_eq!(
        (&answer["id"], &answer["result"]["transactionHash"]),
        (&json!(5), &json!(hash))
    );
}

/// ethers' `waitForTransaction` subscribes to heads after it heard of a receipt newer than its block number.
#[tokio::test]
async fn subscription_starts_at_block_that_ended_receipt_wait() {
    let server = start(long()).await;
    let mut socket = Socket::open(&server).await;
    server.group.commit(vec![]);
    let sent = legacy(7);
    let hash = server.group.pend(&sent);
    socket.send(request(5, RECEIPT, json!([hash]))).await;
    server.until(WAITING, 1).await;
    // A block of others is not what the wait was for.
    server.group.commit(vec![]);
    server.group.commit(vec![sent]);
    assert_eq!(socket.next().await["result"]["blockNumber"], "0x5");
    for expected in ["0x5", "0x6"] {
        let id = socket.ask("eth_subscribe", json!(["newHeads"])).await["result"].take();
        if expected == "0x6" {
            server.group.commit(vec![]);
        }
        assert_eq!(socket.notification(&id).await["number"], expected);
        assert_eq!(socket.ask("eth_unsubscribe", json!([id])).await["result"], true);
    }
}

#[tokio::test]
async fn a_cancelled_listener_ends_its_waits_with_the_ordinary_answer() {
    let server = start(long()).await;
    let hash = server.group.pend(&legacy(7));
    let stop = async {
        server.until(WAITING, 1).await;
        server.shutdown.cancel();
        soon(server.handle.stopped()).await;
    };
    let (receipt, ()) = tokio::join!(receipt(&server, hash), stop);
    assert_eq!(receipt, Value::Null);
}

#[tokio::test]
async fn synchronous_submission_returns_the_receipt_after_longer_than_a_lookup_waits() {
    let server = start(Limits {
        receipt_wait: Duration::ZERO,
        ..long()
    })
    .await;
    let sent = dynamic_fee(7, Some(TOKEN));
    let block = async {
        server.until(WAITING, 1).await;
        server.group.commit(vec![sent.clone()]);
    };
    let (answer, ()) = tokio::join!(soon(server.result(SEND_SYNC, json!([sent.transaction.raw()]))), block);
    assert_eq!(answer, receipt(&server, sent.transaction.hash()).await);
    assert_eq!(answer["status"], "0x1");
}

#[tokio::test]
async fn synchronous_submission_names_its_transaction_when_the_time_is_up() {
    let server = start(long()).await;
    let sent = legacy(7).transaction;
    assert_eq!(server.error(SEND_SYNC, json!([sent.raw(), "soon"])).await.0, -32602);
    let (code, _, data) = soon(server.error(SEND_SYNC, json!([sent.raw(), 20]))).await;
    assert_eq!((code, data), (4, json!(sent.hash())));
    server.until(WAITING, 0).await;
}

#[tokio::test]
async fn repeated_synchronous_submission_gets_the_same_answer() {
    let server = start(long()).await;
    let pending = legacy(7).transaction;
    for _ in 0..2 {
        let (code, _, data) = soon(server.error(SEND_SYNC, json!([pending.raw(), 20]))).await;
        assert_eq!((code, data), (4, json!(pending.hash())));
    }
    // The pool refuses the nonce 0 as used.
    let committed = dynamic_fee(0, None);
    let params = json!([committed.transaction.raw()]);
    assert!(
        server
            .error(SEND_SYNC, params.clone())
            .await
            .1
            .contains("nonce too low")
    );
    server.group.commit(vec![committed.clone()]);
    let answer = server.result(SEND_SYNC, params).await;
    assert_eq!(answer["transactionHash"], json!(committed.transaction.hash()));
}
