//! FISCO's headers, proofs and batches of receipts.

use std::io::Read as _;
use std::sync::atomic::Ordering;

use althing_rpc::Limits;
use base64::Engine as _;
use serde_json::{Value, json};

use super::chain::{REVERTS, TOKEN, TRANSFER, access_list, dynamic_fee};
use super::server::{TestServer, start};
use super::transactions::{fisco, fisco_request, suite};
use super::verifier::{receipts_root, transactions_root};

/// Commits a block that begins with a creation, a revert and an event, and gives it as FISCO shows it.
async fn block_of(server: &TestServer, count: u64) -> Value {
    let first = server.result("getBlockNumber", json!([1])).await;
    let first = 2_000 * u64::from_str_radix(&first.as_str().unwrap()[2..], 16).unwrap();
    let transactions = (0..count).map(|index| match index {
        0 => dynamic_fee(first, None),
        1 => dynamic_fee(first + 1, Some(REVERTS)),
        2 => dynamic_fee(first + 2, Some(TOKEN)),
        _ => fisco(fisco_request(first + index)),
    });
    let head = server.group.commit(transactions.collect());
    server.result("getBlockByHash", json!([1, head.hash, false])).await
}

#[tokio::test]
async fn proofs_lead_to_the_roots_for_every_shape_of_tree() {
    let server = start(Limits::default()).await;
    let hash = suite().hash_fn();
    assert_eq!(block_of(&server, 0).await["receiptsRoot"], json!(hash(&[])));
    for (count, steps) in [(1, 1), (3, 2), (16, 2), (17, 3), (256, 3), (257, 4)] {
        let block = block_of(&server, count).await;
        let all = block["transactions"].as_array().unwrap();
        // From 128 on, the index in a leaf has two bytes.
        for sent in [0, 1, 2, 15, 16, 127, 128, 255, 256]
            .into_iter()
            .filter_map(|index| all.get(index))
        {
            let found = server.result("getTransactionByHashWithProof", json!([1, sent])).await;
            let index = &found["transaction"]["transactionIndex"];
            let proof = &found["txProof"];
            assert_eq!(proof.as_array().unwrap().len(), steps);
            assert_eq!(block["transactionsRoot"], transactions_root(index, sent, proof, hash));
            let mut found = server
                .result("getTransactionReceiptByHashWithProof", json!([1, sent]))
                .await;
            let mut receipt = found["transactionReceipt"].take();
            let proof = &found["receiptProof"];
            assert_eq!(receipt, server.result("getTransactionReceipt", json!([1, sent])).await);
            assert_eq!(block["receiptsRoot"], receipts_root(&receipt, proof, hash));
            receipt["output"] = json!("0x01");
            assert_ne!(block["receiptsRoot"], receipts_root(&receipt, proof, hash));
        }
    }
    for method in ["getTransactionByHashWithProof", "getTransactionReceiptByHashWithProof"] {
        assert_eq!(server.result(method, json!([1, TRANSFER])).await, Value::Null);
    }
}

#[tokio::test]
async fn trees_are_built_once_for_all_proofs_of_a_block() {
    let server = start(Limits::default()).await;
    let hash = suite().hash_fn();
    let block = block_of(&server, 100).await;
    let all = block["transactions"].as_array().unwrap().iter();
    let asked = all.map(|sent| server.result("getTransactionReceipt", json!([1, sent, true])));
    for receipt in futures::future::join_all(asked).await {
        let index = &receipt["transactionIndex"];
        let sent = &receipt["transactionHash"];
        let root = transactions_root(index, sent, &receipt["txProof"], hash);
        assert_eq!(block["transactionsRoot"], root);
        assert_eq!(
            block["receiptsRoot"],
            receipts_root(&receipt, &receipt["receiptProof"], hash)
        );
    }
    assert_eq!(server.group.receipt_reads.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn header_is_the_block_without_transactions() {
    let server = start(Limits::default()).await;
    let mut block = server.result("getBlockByNumber", json!([1, "1", false])).await;
    let hash = block["hash"].clone();
    let fields = block.as_object_mut().unwrap();
    fields.remove("transactions");
    fields.insert("number".to_owned(), json!(1));
    assert_eq!(
        server.result("getBlockHeaderByNumber", json!([1, "1", true])).await,
        block
    );
    block.as_object_mut().unwrap().remove("signatureList");
    assert_eq!(
        server.result("getBlockHeaderByHash", json!([1, hash, false])).await,
        block
    );
}

#[tokio::test]
async fn batch_has_the_range_asked_for_plain_or_compressed() {
    let server = start(Limits::default()).await;
    let block = server.result("getBlockByNumber", json!([1, "1", false])).await;
    let info = json!({"blockHash": block["hash"], "blockNumber": "0x1", "receiptRoot": block["receiptsRoot"], "receiptsCount": "0x3"});
    let all = block["transactions"].as_array().unwrap();
    for (from, count, range) in [
        ("0", "-1", 0..3),
        ("1", "1", 1..2),
        ("0x1", "18446744073709551615", 1..3),
        ("2", "0", 2..2),
    ] {
        let params = json!([1, "1", from, count, false]);
        let plain = server.result("getBatchReceiptsByBlockNumberAndRange", params).await;
        assert_eq!(plain["blockInfo"], info);
        let found = plain["transactionReceipts"].as_array().unwrap().iter();
        assert!(found.map(|it| &it["transactionHash"]).eq(&all[range]), "{from} {count}");
        let params = json!([1, block["hash"], from, count, true]);
        let text = server.result("getBatchReceiptsByBlockHashAndRange", params).await;
        let bytes = base64::engine::general_purpose::STANDARD
            .decode(text.as_str().unwrap())
            .unwrap();
        let mut text = String::new();
        flate2::read::ZlibDecoder::new(&bytes[..])
            .read_to_string(&mut text)
            .unwrap();
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), plain);
    }
    let batch = server
        .result("getBatchReceiptsByBlockNumberAndRange", json!([1, "1"]))
        .await;
    let whole = server
        .result("getTransactionReceipt", json!([1, access_list(2).transaction.hash()]))
        .await;
    let short = batch["transactionReceipts"][2].as_object().unwrap();
    assert!(
        short.len() == 9 && short.iter().all(|(name, value)| whole[name] == *value),
        "{short:?}"
    );
}

#[tokio::test]
async fn batch_is_refused_when_it_is_too_long_before_compression() {
    let limits = Limits {
        response_bytes: 20_000,
        ..Limits::default()
    };
    let server = start(limits).await;
    let method = "getBatchReceiptsByBlockHashAndRange";
    let hash = block_of(&server, 100).await["hash"].take();
    assert_eq!(server.error(method, json!([1, hash, "0", "-1", true])).await.0, -32008);
    assert!(
        server
            .result(method, json!([1, hash, "0", "10", true]))
            .await
            .is_string()
    );
}
