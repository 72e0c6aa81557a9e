//! Rows of FISCO's tables in a real ledger.

use alloy_primitives::{Address, U256, hex, keccak256};
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{CRUD, Crud, TABLE_FACTORY, TableFactory};
use serde_json::{Value, json};

use super::account::Account;
use super::folder::Folder;
use super::running::Running;
use super::voted::{receipt, start};

fn rows_at(running: &Running, height: &Value) -> String {
    let select = Crud::selectCall::new(("t".into(), "k".into(), "{}".into(), String::new()));
    let call = json!({"to": CRUD, "data": hex::encode_prefixed(select.abi_encode())});
    let answer = running.ask("eth_call", json!([call, height]));
    Crud::selectCall::abi_decode_returns(&hex::decode(answer["result"].as_str().unwrap()).unwrap()).unwrap()
}

#[test]
fn rows_of_every_height_are_read_after_a_restart() {
    let large = "v".repeat(100 << 10);
    let entry = |value: &str| format!(r#"{{"a":"{value}"}}"#);
    for state in ["storage", "mpt"] {
        let folder = Folder::new();
        folder.replace("conf/group.1.genesis", "type=storage", &format!("type={state}"));
        let running = start(&folder);
        let mut account = Account::new(&running, 1);
        let create = TableFactory::createTableCall::new(("t".into(), "id".into(), "a".into()));
        let insert = Crud::insertCall::new(("t".into(), "k".into(), entry(&large), String::new()));
        let update = Crud::updateCall::new(("t".into(), "k".into(), entry("small"), "{}".into(), String::new()));
        let remove = Crud::removeCall::new(("t".into(), "k".into(), "{}".into(), String::new()));
        let heights = [
            (TABLE_FACTORY, create.abi_encode()),
            (CRUD, insert.abi_encode()),
            (CRUD, update.abi_encode()),
            (CRUD, remove.abi_encode()),
        ]
        .map(|(to, input)| receipt(&running, &account.send(to, input, 20_000_000).unwrap())["blockNumber"].clone());
        drop(running);

        let running = start(&folder);
        let row = |value: &str| format!(r#"[{{"a":"{value}","id":"k"}}]"#);
        let found = heights.each_ref().map(|height| rows_at(&running, height));
        assert!(found == ["[]", &row(&large), &row("small"), "[]"], "{state}");
        if state == "mpt" {
            let proof = running.ask("eth_getProof", json!([CRUD, [keccak256("u_t/k")], heights[2]]));
            let row = hex!("da 83755f74 6b 880000000000000000 cb 61 85736d616c6c 826964 6b");
            let proved = &proof["result"]["storageProof"][0]["value"];
            assert_eq!(*proved, json!(U256::from_be_bytes(keccak256(row).0)), "{proof}");
        }
    }
}

#[test]
fn only_fisco_s_call_fails_for_an_address_without_code() {
    let folder = Folder::new();
    let running = start(&folder);
    let call = json!({"from": Address::ZERO, "to": Address::repeat_byte(7), "data": "0x01020304"});
    assert_eq!(running.ask("call", json!([1, call]))["result"]["status"], "0x1a");
    assert_eq!(running.ask("eth_call", json!([call, "latest"]))["result"], "0x");
}
