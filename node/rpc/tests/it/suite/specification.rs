//! The rarer methods of ethereum/execution-apis. Simulations need an EVM: see the tests of `althing-execution`, and viem's case.

use alloy_rlp::{Header, PayloadView};
use althing_rpc::Limits;
use althing_types::Bytes;
use serde_json::{Value, json};

use super::chain::{CHAIN_ID, REVERTS, RICH, TOKEN};
use super::server::start;
use super::transactions::suite;

fn bytes(json: &Value) -> Bytes {
    serde_json::from_value(json.clone()).unwrap()
}

fn items(mut list: &[u8]) -> Vec<&[u8]> {
    match Header::decode_raw(&mut list).unwrap() {
        PayloadView::List(items) => items,
        PayloadView::String(_) => panic!("no list"),
    }
}

#[tokio::test]
async fn raw_block_header_and_receipts_are_those_of_the_block() {
    let server = start(Limits::default()).await;
    let object = server.result("eth_getBlockByNumber", json!(["0x1", true])).await;
    let raw = bytes(&server.result("debug_getRawBlock", json!(["0x1"])).await);
    assert_eq!(object["size"], format!("{:#x}", raw.len()));
    let parts = items(&raw);
    let transactions = items(parts[1]);
    let header = bytes(&server.result("debug_getRawHeader", json!(["0x1"])).await);
    assert_eq!((parts[0], transactions.len(), parts[2]), (&header[..], 3, &[0xc0][..]));
    assert_eq!(object["hash"], json!(suite().hash_fn()(&header)));
    for (index, transaction) in transactions.iter().enumerate() {
        let shown = &object["transactions"][index];
        assert_eq!(shown["blockTimestamp"], object["timestamp"]);
        let raw = server.result("debug_getRawTransaction", json!([shown["hash"]])).await;
        let raw = bytes(&raw);
        let is_typed = shown["type"] != "0x0";
        assert_eq!(
            *transaction,
            if is_typed { alloy_rlp::encode(raw) } else { raw.to_vec() }
        );
    }
    let receipts = server.result("debug_getRawReceipts", json!(["0x1"])).await;
    assert_eq!(receipts.as_array().unwrap().len(), transactions.len());
    assert_eq!(server.error("debug_getRawBlock", json!(["0x99"])).await.0, -32000);
}

#[tokio::test]
async fn storage_values_equal_single_reads_and_are_bounded() {
    let server = start(Limits {
        proof_slots: 2,
        ..Limits::default()
    })
    .await;
    let method = "eth_getStorageValues";
    let token = format!("{TOKEN:#x}");
    let mut single = Vec::new();
    for slot in ["0x1", "0x0"] {
        single.push(server.result("eth_getStorageAt", json!([TOKEN, slot])).await);
    }
    assert_eq!(
        server.result(method, json!([{&token: ["0x1", "0x0"]}])).await,
        json!({&token: single})
    );
    assert_eq!(
        server.error(method, json!([{&token: ["0x1", "0x0", "0x2"]}])).await.0,
        -32005
    );
    assert_eq!(server.error(method, json!([{}])).await.0, -32602);
}

#[tokio::test]
async fn fill_adds_the_missing_fields_and_keeps_the_others() {
    let server = start(Limits::default()).await;
    let call = json!({"from": RICH, "to": TOKEN, "data": "0x01"});
    let expected = json!({
        "type": "0x2", "chainId": format!("{CHAIN_ID:#x}"), "to": TOKEN, "value": "0x0", "input": "0x01", "accessList": [],
        "nonce": server.result("eth_getTransactionCount", json!([RICH, "pending"])).await,
        "gas": server.result("eth_estimateGas", json!([call])).await,
        "gasPrice": "0x0", "maxFeePerGas": "0x0", "maxPriorityFeePerGas": "0x0",
    });
    assert_eq!(
        server.result("eth_fillTransaction", json!([call])).await["tx"],
        expected
    );
    assert_eq!(server.error("eth_fillTransaction", json!([{"to": REVERTS}])).await.0, 3);
    let given = json!([{"to": REVERTS, "gas": "0x9", "nonce": "0x8", "gasPrice": "0x7"}]);
    let filled = server.result("eth_fillTransaction", given).await;
    assert_eq!(
        ["gas", "nonce", "gasPrice", "type"].map(|key| &filled["tx"][key]),
        ["0x9", "0x8", "0x7", "0x0"]
    );
}

#[tokio::test]
async fn overrides_of_all_simulated_blocks_count_together() {
    let server = start(Limits {
        override_values: 1,
        ..Limits::default()
    })
    .await;
    let block = json!({"stateOverrides": {TOKEN.to_string(): {"balance": "0x1"}}});
    let (code, message, _) = server
        .error("eth_simulateV1", json!([{"blockStateCalls": [block, block]}]))
        .await;
    assert_eq!(
        (code, &*message),
        (-38026, "the state overrides name 2 accounts and slots, at most 1")
    );
}

#[tokio::test]
async fn capabilities_offer_proofs_where_the_group_has_them() {
    let server = start(Limits::default()).await;
    for path in ["/group/1", "/group/2"] {
        let proof = server.ask_at(path, "eth_getProof", json!([TOKEN, []])).await;
        let offered = server.ask_at(path, "eth_capabilities", json!([])).await;
        assert_eq!(offered["result"]["stateproofs"]["disabled"], proof["result"].is_null());
    }
}

#[tokio::test]
async fn transactions_are_listed_newest_first_in_bounded_pages() {
    let server = start(Limits::default()).await;
    let method = "althing_getTransactions";
    let before = json!({"blockNumber": "0x2", "transactionIndex": "0x0"});
    let first = server.result(method, json!([{"before": before, "limit": 2}])).await;
    let second = server.result(method, json!([{"before": first["next"]}])).await;
    assert_eq!((&second["next"], &second["indexedFrom"]), (&Value::Null, &Value::Null));
    let block = server.result("eth_getBlockByNumber", json!(["0x1", true])).await;
    let listed = [&first, &second]
        .map(|page| page["transactions"].as_array().unwrap().clone())
        .concat();
    assert_eq!(listed.len(), 3);
    for (listed, whole) in listed.iter().rev().zip(block["transactions"].as_array().unwrap()) {
        for field in ["hash", "blockNumber", "transactionIndex", "from", "to", "value"] {
            assert_eq!(listed[field], whole[field], "{field}");
        }
        assert!(
            bytes(&whole["input"])
                .iter()
                .take(4)
                .eq(bytes(&listed["selector"]).iter())
        );
    }
    let stranger = server
        .result(method, json!([{"account": format!("0x{}", "12".repeat(20))}]))
        .await;
    assert_eq!(stranger["transactions"], json!([]));
    for wrong in [json!({"limit": 0}), json!({"limit": 101}), json!({"address": RICH})] {
        assert_eq!(server.error(method, json!([wrong])).await.0, -32602);
    }
}
