//! Traces from a running node.

use alloy_eips::eip7702::Authorization;
use alloy_primitives::{Address, B256, Signature, TxKind, U256, hex};
use althing_crypto::Signer;
use serde_json::{Value, json};

use super::account::{Account, account_key};
use super::edition;
use super::folder::Folder;
use super::pki::Edition;
use super::voted::{number, receipt, set_value, start};

#[test]
fn traces_and_calls_have_the_limits_of_their_block() {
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
    let estimate = |block: &Value| running.ask("eth_estimateGas", json!([{"input": "0x5f5f614b005f60085afa"}, block]));
    let then = estimate(&mined["blockNumber"]);
    let now = estimate(&json!("latest"));
    assert!(then["result"].is_string(), "{then}");
    assert!(now["error"].to_string().contains("19999950 units"), "{now}");
}

#[test]
fn call_is_traced_with_overrides_and_hostile_ones_are_refused() {
    let folder = Folder::new();
    let running = start(&folder);
    let to = Address::repeat_byte(7);
    let trace = |code: &str, tracer: &str| {
        let options = json!({"tracer": tracer, "stateOverrides": {to.to_string(): {"code": code}}, "blockOverrides": {"number": "0x2a"}});
        running.ask(
            "debug_traceCall",
            json!([{"to": to, "gas": "0x200000"}, "latest", options]),
        )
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
fn transaction_with_too_large_a_trace_gets_its_top_call_and_an_error() {
    let folder = Folder::new();
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    let shop = Address::repeat_byte(7);
    let ordinary = account.send(shop, vec![], 100_000).unwrap();
    // Calls an empty account twenty times with 1 MiB.
    let code = hex!("6014 5b 5f5f621000005f60ff5afa50 60019003 80600257 00");
    let large = account.send_to(TxKind::Create, code.to_vec(), 10_000_000).unwrap();
    let mined = receipt(&running, &large);
    let block = &mined["blockNumber"];
    let ask = |method: &str, parameters: Value| {
        let mut answer = running.ask(method, parameters);
        assert!(answer["error"].is_null(), "{method}: {answer}");
        answer["result"].take()
    };
    let last = |list: Value| list.as_array().unwrap().last().unwrap().clone();
    let incomplete = json!("trace is incomplete: it is too large for rpc.max_trace_bytes");

    let top = ask("debug_traceTransaction", json!([large, {"tracer": "callTracer"}]));
    assert_eq!((&top["error"], &top["to"]), (&incomplete, &mined["contractAddress"]));
    let entry = last(ask(
        "debug_traceBlockByNumber",
        json!([block, {"tracer": "callTracer"}]),
    ));
    assert_eq!(entry, json!({"txHash": large, "result": top}));
    let entry = last(ask("debug_traceBlockByNumber", json!([block, {"enableMemory": true}])));
    assert_eq!(entry, json!({"txHash": large, "error": incomplete}));

    let flat = last(ask("trace_block", json!([block])));
    assert_eq!((&flat["error"], &flat["subtraces"]), (&incomplete, &json!(0)));
    assert_eq!(flat["result"]["address"], mined["contractAddress"]);
    assert_eq!(ask("trace_transaction", json!([large])), json!([flat]));
    let replayed = last(ask(
        "trace_replayBlockTransactions",
        json!([block, ["trace", "stateDiff"]]),
    ));
    assert_eq!(
        (&replayed["error"], &replayed["transactionHash"]),
        (&incomplete, &large)
    );
    assert!(replayed["stateDiff"].is_object(), "{replayed}");
    let found = ask("trace_filter", json!([{"fromBlock": "0x0", "toAddress": [shop]}]));
    assert_eq!(found, ask("trace_transaction", json!([ordinary])));
}

#[test]
fn trace_filter_over_its_limit_names_a_range_that_works() {
    let folder = Folder::new();
    folder.replace("config.ini", "[rpc]\n", "[rpc]\nmax_trace_bytes=30000\n");
    let running = start(&folder);
    let mut account = Account::new(&running, 1);
    // The SHA-256 precompile, because a transaction in FISCO's format fails at an address without a contract.
    let hasher = Address::with_last_byte(2);
    let [_, second] = [(); 2].map(|()| {
        let hash = account.send(hasher, vec![0; 10_000], 1_000_000).unwrap();
        number(&receipt(&running, &hash)["blockNumber"])
    });
    let last = format!("{:#x}", second - 1);
    let ask = |to: &str| {
        running.ask(
            "trace_filter",
            json!([{"fromBlock": last, "toBlock": to, "toAddress": [hasher]}]),
        )
    };
    let message = ask("latest")["error"]["message"].take();
    let advice = format!("with this block range [{last}, {last}]");
    assert!(message.as_str().unwrap().ends_with(&advice), "{message}");
    assert_eq!(ask(&last)["result"].as_array().unwrap().len(), 1);
}

#[test]
fn long_revert_reason_is_shown_in_part_by_every_method() {
    let folder = Folder::new();
    let running = start(&folder);
    let to = Address::repeat_byte(7);
    // Reverts with `Error(string)` of 100,000 zeros, each of which takes six bytes as text and two in hexadecimal.
    let code = "0x6308c379a060e01b5f526020600452620186a0602452620186e45ffd";
    let state = json!({to.to_string(): {"code": code}});
    let call = json!({"to": to});
    let tracing = json!({"tracer": "callTracer", "stateOverrides": state});
    for (method, parameters, copies) in [
        ("eth_call", json!([call, "latest", state]), 1),
        ("eth_estimateGas", json!([call, "latest", state]), 1),
        ("eth_createAccessList", json!([call, "latest", state]), 0),
        (
            "eth_simulateV1",
            json!([{"blockStateCalls": [{"stateOverrides": state, "calls": [call]}]}]),
            2,
        ),
        ("debug_traceCall", json!([call, "latest", tracing]), 1),
    ] {
        let answer = running.ask(method, parameters).to_string();
        assert!(answer.contains("\\u0000…"), "{method}: {answer:.300}");
        assert!(
            answer.len() < copies * 200_000 + 10_000,
            "{method}: {} bytes",
            answer.len()
        );
    }
}

#[test]
fn tracing_is_switched_off_by_a_limit_of_zero() {
    let folder = Folder::new();
    folder.replace("config.ini", "[rpc]\n", "[rpc]\nmax_trace_bytes=0\n");
    let answer = start(&folder).ask("debug_traceCall", json!([{}]));
    assert_eq!(answer["error"]["code"], -32601, "{answer}");
}

#[test]
fn delegation_is_filled_simulated_and_traced() {
    // No account of the other edition can sign an authorisation.
    if matches!(edition(), Edition::Sm) {
        return;
    }
    let folder = Folder::new();
    let running = start(&folder);
    let key = account_key(9);
    let delegate = Address::repeat_byte(7);
    let owner = format!("{:#x}", key.address());
    let call_for = |address| {
        let unsigned = Authorization {
            chain_id: U256::ZERO,
            address,
            nonce: 0,
        };
        let made = key.sign(&unsigned.signature_hash());
        let signed = unsigned.into_signed(Signature::new(made.r, made.s, made.signer == Signer::OddY(true)));
        json!({"from": Address::repeat_byte(8), "to": owner, "authorizationList": [signed]})
    };
    let ask = |method: &str, parameters: Value| {
        let mut answer = running.ask(method, parameters);
        assert!(answer["error"].is_null(), "{method}: {answer}");
        answer["result"].take()
    };
    let call = call_for(delegate);
    let filled = ask("eth_fillTransaction", json!([call]))["tx"].take();
    assert_eq!(
        (&filled["type"], &filled["authorizationList"]),
        (&json!("0x4"), &call["authorizationList"])
    );

    // The delegate returns 42.
    let state = json!({delegate.to_string(): {"code": "0x602a5f5260205ff3"}});
    let answer = json!(B256::with_last_byte(42));
    let plan = json!({"blockStateCalls": [{"stateOverrides": state, "calls": [call]}], "returnFullTransactions": true});
    let block = ask("eth_simulateV1", json!([plan]))[0].take();
    assert_eq!(
        (&block["transactions"][0]["type"], &block["calls"][0]["returnData"]),
        (&json!("0x4"), &answer)
    );

    let trace = |call: &Value, state: &Value, tracer: &str, config: Value| {
        let options = json!({"tracer": tracer, "tracerConfig": config, "stateOverrides": state});
        ask("debug_traceCall", json!([call, "latest", options]))
    };
    assert_eq!(trace(&call, &state, "callTracer", json!({}))["output"], answer);
    assert_eq!(trace(&call, &state, "", json!({}))["returnValue"], answer);
    let code_after = |call: &Value, state: &Value| {
        trace(call, state, "prestateTracer", json!({"diffMode": true}))["post"][&owner]["code"].take()
    };
    let delegation = format!("0xef0100{}", hex::encode(delegate));
    assert_eq!(code_after(&call, &state), delegation);
    assert_eq!(
        code_after(&call_for(Address::ZERO), &json!({&owner: {"code": delegation}})),
        "0x"
    );
}
