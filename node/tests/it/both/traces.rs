//! Traces from a running node.

use alloy_primitives::{Address, B256, TxKind, hex};
use serde_json::{Value, json};

use super::account::Account;
use super::folder::Folder;
use super::voted::{receipt, set_value, start};

#[test]
fn trace_has_the_limits_that_its_block_was_held_to() {
    let folder = Folder::new();
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    // ecPairing of 100 pairs of zeros: more work than a round of 3 s allows, and less than one of 6 s.
    let heavy = |account: &mut Account<'_>| {
        let code = hex!("5f5f614b005f60085afa").to_vec();
        account.send_to(TxKind::Create, code, 10_000_000).unwrap()
    };
    let before = heavy(&mut account);
    set_value(&mut account, "consensus_timeout", "6");
    let after = heavy(&mut account);
    let mined = receipt(&running, &after);
    set_value(&mut account, "consensus_timeout", "3");
    set_value(&mut account, "tx_gas_limit", "6000000");
    let trace = |method: &str, of: &Value| running.ask(method, json!([of, {"tracer": "callTracer"}]))["result"].take();
    let failed = trace("debug_traceTransaction", &before);
    assert!(failed["error"].as_str().unwrap().contains("19999950 units"), "{failed}");
    let top = trace("debug_traceTransaction", &after);
    assert_eq!((&top["error"], &top["gasUsed"]), (&Value::Null, &mined["gasUsed"]));
    assert_eq!(top["to"], mined["contractAddress"]);
    let block = json!([{"txHash": after, "result": top}]);
    assert_eq!(trace("debug_traceBlockByHash", &mined["blockHash"]), block);
    assert_eq!(trace("debug_traceBlockByNumber", &json!("earliest")), json!([]));
}

#[test]
fn call_is_traced_with_overrides_and_hostile_ones_are_refused() {
    let folder = Folder::new();
    let running = start(&folder);
    let to = Address::repeat_byte(7);
    let trace = |code: &str, tracer: &str| {
        let options = json!({"tracer": tracer, "stateOverrides": {to.to_string(): {"code": code}}, "blockOverrides": {"number": "0x2a"}});
        running.ask("debug_traceCall", json!([{"to": to}, "latest", options]))
    };
    // Returns NUMBER.
    let number = trace("0x435f5260205ff3", "callTracer");
    assert_eq!(number["result"]["output"], json!(B256::with_last_byte(42)));
    let message = |answer: Value| answer["error"]["message"].as_str().unwrap().to_owned();
    assert!(message(trace("0x5b5f56", "")).contains("rpc.max_trace_bytes"));
    assert!(message(trace("0x00", "{result: function() {}}")).contains("JavaScript"));
    assert!(message(running.ask("debug_traceTransaction", json!([B256::ZERO]))).contains("not found"));
    // Calls itself as deep as its gas allows. The answer arrives whole, and is too deep for this test's reader.
    let deep = json!({"tracer": "callTracer", "stateOverrides": {to.to_string(): {"code": "0x5f5f5f5f305afa"}}});
    let read =
        super::client::Client::plain(folder.ports.rpc).ask("debug_traceCall", json!([{"to": to}, "latest", deep]));
    assert!(read.unwrap_err().to_string().contains("recursion limit"));
}

#[test]
fn tracing_is_switched_off_by_a_limit_of_zero() {
    let folder = Folder::new();
    folder.replace("config.ini", "[rpc]\n", "[rpc]\nmax_trace_bytes=0\n");
    let answer = start(&folder).ask("debug_traceCall", json!([{}]));
    assert_eq!(answer["error"]["code"], -32601, "{answer}");
}
