//! Handshakes, heartbeats, requests, receipts and blocks.

use std::time::{Duration, Instant};

use althing_rpc::Limits;
use althing_types::{FiscoRequest, RecoveredTransaction};
use serde_json::json;

use super::super::chain::{NEVER_ENDS, RICH};
use super::super::transactions::{fisco, fisco_request, suite};
use super::super::verifier::{receipts_root, transactions_root};
use super::{Application, Channel, HANDSHAKE, HEARTBEAT, RPC, TOPICS, request};

const RECEIPT: u16 = 0x1000;

fn sending(recovered: &RecoveredTransaction) -> String {
    request("sendRawTransaction", json!([1, recovered.transaction.raw()]))
}

/// Sends a transaction, and reads both copies of the answer with its hash.
async fn submit(application: &mut Application, recovered: &RecoveredTransaction) {
    let answer = application.ask(RPC, sending(recovered)).await;
    assert_eq!(answer.json()["result"], json!(recovered.transaction.hash()));
    assert_eq!(application.next().await, answer);
}

#[tokio::test]
async fn heartbeats_and_blocks_have_the_form_of_the_version() {
    let channel = Channel::start(Limits::default()).await;
    for (version, heartbeat, block) in [
        (1, "1", "1,3"),
        (2, r#"{"heartBeat":1}"#, r#"{"groupID":1,"blockNumber":4}"#),
        (9, r#"{"heartBeat":1}"#, r#"{"groupID":1,"blockNumber":5}"#),
    ] {
        let mut application = channel.connect(version).await;
        assert_eq!(application.ask(HEARTBEAT, "0").await.body, heartbeat.as_bytes());
        application
            .send(TOPICS, 1, r#"["_block_notify_1", "_block_notify_7", "news"]"#)
            .await;
        application.is_served().await;
        channel.server.group.commit(vec![]);
        let pushed = application.next().await;
        assert_eq!((pushed.kind, pushed.seq), (0x1001, 0));
        assert_eq!(pushed.body, format!("\x10_block_notify_1{block}").as_bytes());
    }
}

#[tokio::test]
async fn methods_and_batches_are_answered_as_over_http() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    let block = request("getBlockByNumber", json!([1, "1", true]));
    let missing = request("getBlockNumber", json!([7]));
    let batch = format!("[{block}, 5, {missing}]");
    for body in [
        block,
        missing,
        batch,
        request("eth_subscribe", json!(["newHeads"])),
        "{".into(),
        "[]".into(),
        "[5]".into(),
    ] {
        let (_, over_http) = channel.server.post("/", body.clone()).await;
        assert_eq!(application.ask(RPC, &body).await.json(), over_http, "{body}");
    }
    let stop = application.ask(RPC, request("stopGroup", json!([1]))).await.json();
    assert_eq!(stop["error"]["code"], 4100);
}

#[tokio::test]
async fn receipt_is_pushed_with_the_seq_of_its_request() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(1).await;
    let sent = fisco(fisco_request(2));
    submit(&mut application, &sent).await;
    channel.server.group.commit(vec![sent.clone()]);
    let pushed = application.next().await;
    assert_eq!((pushed.kind, pushed.seq), (RECEIPT, 77));
    let asked = json!([1, sent.transaction.hash()]);
    assert_eq!(
        pushed.json(),
        channel.server.result("getTransactionReceipt", asked).await
    );
}

#[tokio::test]
async fn receipt_of_a_disputed_block_is_pushed_when_the_fork_is_settled() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(1).await;
    let sent = fisco(fisco_request(2));
    submit(&mut application, &sent).await;
    channel.server.group.commit_during_fork(vec![sent]).await;
    assert_eq!(application.next().await.json()["status"], "0x0");
}

#[tokio::test]
async fn pushed_receipt_has_the_proofs_that_were_asked_for() {
    let channel = Channel::start(Limits::default()).await;
    let hash = suite().hash_fn();
    let mut application = channel.connect(3).await;
    let sent = fisco(fisco_request(2));
    let asked = request("sendRawTransactionAndGetProof", json!([1, sent.transaction.raw()]));
    application.ask(RPC, asked).await;
    let answer = application.next().await.json();
    let head = channel.server.group.commit(vec![fisco(fisco_request(3)), sent]);
    let receipt = application.next().await.json();
    let block = channel
        .server
        .result("getBlockByHash", json!([1, head.hash, false]))
        .await;
    let root = transactions_root(
        &receipt["transactionIndex"],
        &answer["result"],
        &receipt["txProof"],
        hash,
    );
    assert_eq!(block["transactionsRoot"], root);
    assert_eq!(
        block["receiptsRoot"],
        receipts_root(&receipt, &receipt["receiptProof"], hash)
    );
}

#[tokio::test]
async fn refusal_is_a_receipt_in_version_3_and_an_error_before() {
    let channel = Channel::start(Limits::default()).await;
    let refused = fisco(FiscoRequest {
        chain_id: 5,
        ..fisco_request(2)
    });
    let mut earlier = channel.connect(2).await;
    let error = earlier.ask(RPC, sending(&refused)).await.json()["error"].take();
    assert_eq!((&error["code"], &error["data"]), (&json!(-32603), &json!("10002")));
    earlier.is_served().await;

    let mut application = channel.connect(3).await;
    submit(&mut application, &refused).await;
    let receipt = application.next().await.json();
    assert_eq!(receipt["status"], "0x2712");
    assert_eq!(receipt["transactionHash"], json!(refused.transaction.hash()));
}

#[tokio::test]
async fn every_sdk_waits_for_the_handshake_and_for_a_receipt_that_is_ready() {
    let channel = Channel::start(Limits::default()).await;
    let refused = fisco(FiscoRequest {
        block_limit: 1,
        ..fisco_request(2)
    });
    for client in ["java-sdk", "Go-SDK", ""] {
        let mut application = channel.connect(1).await;
        let offer = json!({"minimumSupport": 1, "maximumSupport": 3, "clientType": client});
        let offered = Instant::now();
        application.ask(HANDSHAKE, offer.to_string()).await;
        assert!(offered.elapsed() >= Duration::from_millis(50), "{client}");

        let sent = Instant::now();
        submit(&mut application, &refused).await;
        assert_eq!(application.next().await.json()["status"], "0x10");
        assert!(sent.elapsed() >= Duration::from_millis(250), "{client}");
    }
}

#[tokio::test]
async fn dropped_transaction_gets_a_receipt_with_the_reason() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    for (block_limit, status) in [(3, "0x10"), (500, "0x1d")] {
        submit(
            &mut application,
            &fisco(FiscoRequest {
                block_limit,
                ..fisco_request(2)
            }),
        )
        .await;
        if block_limit == 3 {
            channel.server.group.commit(vec![]);
        }
        channel.server.group.forget_pool();
        assert_eq!(application.next().await.json()["status"], status);
    }
}

#[tokio::test]
async fn heartbeats_go_on_while_requests_are_backed_up() {
    let channel = Channel::start(Limits {
        requests_in_flight: 2,
        ..Limits::default()
    })
    .await;
    let mut application = channel.connect(3).await;
    let endless = request("call", json!([1, {"from": RICH, "to": NEVER_ENDS}]));
    for seq in 1..=2 {
        application.send(RPC, seq, &endless).await;
    }
    application.ask(HEARTBEAT, "").await;
    // The node now stops reading, and sends heartbeats of its own.
    application.send(RPC, 3, &endless).await;
    let own = application.next().await;
    assert_eq!((own.kind, own.seq), (HEARTBEAT, 0));
}

#[tokio::test]
async fn each_frame_has_its_own_tls_record_in_version_1() {
    use tokio::io::AsyncReadExt;
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(1).await;
    application.send(TOPICS, 1, r#"["_block_notify_1"]"#).await;
    application.is_served().await;
    (0..3).for_each(|_| _ = channel.server.group.commit(vec![]));
    let socket = application.0.get_mut().0;
    for _ in 0..3 {
        let mut head = [0; 5];
        super::soon(socket.read_exact(&mut head)).await.unwrap();
        let mut record = vec![0; u16::from_be_bytes([head[3], head[4]]).into()];
        socket.read_exact(&mut record).await.unwrap();
        // A frame has 61 bytes, and the cipher adds at most 24.
        assert!(record.len() <= 61 + 24, "{}", record.len());
    }
}
