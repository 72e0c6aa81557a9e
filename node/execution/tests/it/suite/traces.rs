//! Traces show what blocks did, within their room. `e2e/clients/js/anvil.mjs` compares them with Ethereum's.

use std::sync::atomic::AtomicBool;

use alloy_primitives::hex;
use alloy_rpc_types_trace::geth::GethDebugTracingOptions;
use althing_execution::memory::MemoryState;
use althing_execution::{ExecutionError, Trace, Tracer, trace_block};
use althing_types::{Address, B256, RecoveredTransaction, json_size};
use serde_json::{Value, json};

use super::support::*;
use super::system::Chain;

fn tracer(options: Value) -> Tracer {
    let options: GethDebugTracingOptions = serde_json::from_value(options).unwrap();
    Tracer::try_from(&options).unwrap()
}

fn calls(config: Value) -> Value {
    json!({"tracer": "callTracer", "tracerConfig": config})
}

/// Traces the transactions from `first` on within `bytes_max`, and checks that each counts at least its size in JSON.
fn traces_within(
    bytes_max: usize,
    state: &MemoryState,
    block: &[RecoveredTransaction],
    first: usize,
    options: Value,
) -> Vec<Trace> {
    let traced = trace_block(
        &rules(),
        state,
        &context(99),
        block,
        first,
        tracer(options),
        bytes_max,
        &NEVER,
    );
    let traces = traced.unwrap().unwrap();
    for trace in &traces {
        // The RPC server adds the block and the transaction to each call of a flat trace, and an error to an incomplete one.
        let result = json!(trace.result);
        let added = 200 + result.as_array().map_or(0, |calls| 240 * calls.len());
        assert!(
            result.to_string().len() + added <= trace.bytes(),
            "{} bytes: {result}",
            trace.bytes()
        );
    }
    assert!(traces.iter().map(Trace::bytes).sum::<usize>() <= bytes_max);
    traces
}

/// The traces from the transaction `first` on, if they fit into 1 MiB.
fn traces(state: &MemoryState, block: &[RecoveredTransaction], first: usize, options: Value) -> Option<Value> {
    let traces = traces_within(1 << 20, state, block, first, options);
    let complete = |trace: Trace| trace.is_complete.then(|| json!(trace.result));
    traces.into_iter().map(complete).collect()
}

/// The trace of a transaction to this code.
fn trace_of(code: &[u8], options: Value) -> Option<Value> {
    let block = [Tx::call(sender(1), 0, place(1), vec![]).gas(GAS).make()];
    traces(&state_with(&[(place(1), code)]), &block, 0, options).map(|mut all| all[0].take())
}

fn slot(number: u64) -> String {
    B256::from(word(number)).to_string()
}

fn key(address: Address) -> String {
    format!("{address:#x}")
}

#[test]
fn prestate_is_that_of_the_transaction_and_not_of_the_block() {
    let state = state_with(&[(place(1), STORE), (place(2), STORE)]);
    let store = |from, to, key, value| Tx::call(sender(from), 0, place(to), words(&[key, value])).make();
    let block = [
        store(1, 1, 7, 1),
        store(2, 1, 8, 1),
        store(3, 2, 7, 1),
        store(4, 1, 7, 2),
    ];
    let read = &traces(&state, &block, 3, json!({"tracer": "prestateTracer"})).unwrap()[0];
    let contract =
        json!({"balance": "0x0", "nonce": 1, "code": hex::encode_prefixed(STORE), "storage": {slot(7): slot(1)}});
    assert_eq!(*read, json!({key(place(1)): contract}));
    let options = json!({"tracer": "prestateTracer", "tracerConfig": {"diffMode": true}});
    let changed = &traces(&state, &block, 3, options).unwrap()[0];
    let after = json!({key(place(1)): {"storage": {slot(7): slot(2)}}, key(sender(4)): {"nonce": 1}});
    assert_eq!((&changed["pre"][key(place(1))], &changed["post"]), (&contract, &after));
}

#[test]
fn creation_has_its_kind_and_the_address_of_the_groups_hash() {
    let init = init_code(READ);
    let block = [Tx::call(sender(1), 0, place(1), [&word(5)[..], &init].concat()).make()];
    let state = state_with(&[(place(1), FACTORY)]);
    let top = &traces(&state, &block, 0, calls(json!({}))).unwrap()[0];
    assert_eq!(top["calls"][0]["type"], "CREATE2");
    assert_eq!(top["calls"][0]["to"], key(created2(place(1), word(5), &init)));
    assert_eq!(
        top["gasUsed"],
        format!("{:#x}", execute(&state, &block).unwrap().gas_used)
    );
    let selectors = traces(&state, &block, 0, json!({"tracer": "4byteTracer"})).unwrap();
    assert_eq!(selectors, json!([{format!("0x00000000-{}", 28 + init.len()): 1}]));
}

#[test]
fn refusal_of_a_right_is_a_frame_with_its_reason() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(8), STORE);
    let outer = chain.deploy(sender(8), &proxy(contract));
    chain.call(
        sender(8),
        althing_execution::LIFE_CYCLE,
        super::lifecycle::freeze(contract),
    );
    let block = [Tx::call(sender(50), 0, outer, vec![]).make()];
    let top = &traces(&chain.state, &block, 0, calls(json!({}))).unwrap()[0];
    let reason = top["calls"][0]["revertReason"].as_str().unwrap();
    assert!(reason.contains("is frozen") && top["error"].is_null(), "{top}");
}

#[test]
fn excess_names_its_limit_in_calls_and_in_steps() {
    // ecPairing of more pairs than the work pays for.
    let code = hex!("5f5f614b005f60085afa");
    let top = trace_of(&code, calls(json!({}))).unwrap();
    let error = top["error"].as_str().unwrap();
    assert!(error.starts_with("work limit exceeded"), "{top}");
    let steps = trace_of(&code, json!({})).unwrap();
    assert_eq!(
        (&steps["structLogs"][6]["error"], &steps["failed"]),
        (&json!(error), &json!(true))
    );
}

#[test]
fn steps_have_storage_refund_memory_and_error() {
    // Sets and clears slot 1, writes memory, and meets INVALID.
    let steps = trace_of(&hex!("60076001555f60015560095f52fe"), json!({"enableMemory": true})).unwrap();
    let logs = &steps["structLogs"];
    let first = json!({
        "pc": 4, "op": "SSTORE", "gas": GAS - 21_006, "gasCost": 22_100, "depth": 1, "stack": ["0x7", "0x1"], "storage": {slot(1): slot(7)},
    });
    assert_eq!(logs[2], first);
    assert_eq!(
        (&logs[9]["refund"], &logs[9]["memory"]),
        (&json!(19_900), &json!([slot(9)]))
    );
    assert_eq!(logs[9]["error"], "invalid opcode: INVALID");
}

#[test]
fn recording_ends_when_any_part_fills_the_room() {
    let prestate = json!({"tracer": "prestateTracer"});
    let few = |more: &str| json!({"limit": 1_000, "disableStack": true, more: true});
    for (code, too_much, less) in [
        (LOOP, json!({}), json!({"limit": 10})),
        // 64 KiB of memory, then a loop.
        (&hex!("5f61ffff535b600556"), few("enableMemory"), few("disableMemory")),
        // Reads ever new slots.
        (&hex!("5b5a54505f56"), few("debug"), few("disableStorage")),
        (
            &hex!("5b5a54505f56"),
            prestate,
            json!({"tracer": "prestateTracer", "tracerConfig": {"disableStorage": true}}),
        ),
        // Calls an empty account with 1 MiB, again and again.
        (
            &hex!("5b5f5f621000005f60ff5afa505f56"),
            calls(json!({})),
            calls(json!({"onlyTopCall": true})),
        ),
        // The same with ever new selectors.
        (
            &hex!("5b5a5f525f5f6004601c60ff5afa505f56"),
            json!({"tracer": "4byteTracer"}),
            calls(json!({"onlyTopCall": true})),
        ),
        // Emits events of 32 KiB.
        (
            &hex!("5b6180005fa05f56"),
            calls(json!({"withLog": true})),
            calls(json!({})),
        ),
        // Returns 1 MiB.
        (
            &hex!("621000005ff3"),
            calls(json!({})),
            json!({"tracer": "4byteTracer"}),
        ),
    ] {
        assert!(trace_of(code, too_much.clone()).is_none(), "{too_much}");
        assert!(trace_of(code, less.clone()).is_some(), "{less}");
    }
}

/// Stores its first argument in slot 0, after that many calls of an empty account with 32 KiB. Returns the former value.
const CALLER: &[u8] = &hex!("5f35 5b 8015601a57 5f5f6180005f60ff5afa50 60019003 600256 5b 5f545f52 5f355f55 60205ff3");

fn call_tracers() -> [Value; 2] {
    [calls(json!({})), json!({"tracer": "flatCallTracer"})]
}

/// Returns a block with a transaction to [`CALLER`] for each number of calls.
fn block_of_callers(counts: &[u64]) -> Vec<RecoveredTransaction> {
    let call = |(nonce, count): (u64, &u64)| {
        Tx::call(sender(1), nonce, place(1), words(&[*count]))
            .gas(1_000_000)
            .make()
    };
    (0..).zip(counts).map(call).collect()
}

#[test]
fn largest_traces_of_a_block_give_way_and_the_others_stay_as_they_are() {
    let state = state_with(&[(place(1), CALLER)]);
    // Fifteen calls fit. The first trace fits until others follow, and the third is too large even alone.
    let block = block_of_callers(&[14, 1, 40, 2, 0, 3]);
    for options in call_tracers() {
        let whole = traces_within(1 << 30, &state, &block, 0, options.clone());
        let limited = traces_within(1 << 20, &state, &block, 0, options);
        let complete: Vec<_> = limited.iter().map(|trace| trace.is_complete).collect();
        assert_eq!(complete, [false, true, false, true, true, true]);
        for (limited, whole) in limited.iter().zip(&whole) {
            let mut expected = json!(whole.result);
            match (&mut expected, limited.is_complete) {
                (Value::Object(top), false) => drop(top.remove("calls")),
                (Value::Array(calls), false) => {
                    calls.truncate(1);
                    calls[0]["subtraces"] = json!(0);
                }
                _ => {}
            }
            assert_eq!(json!(limited.result), expected);
        }
    }
}

#[test]
fn many_large_traces_leave_room_for_a_later_small_one() {
    let state = state_with(&[(place(1), CALLER)]);
    // The last trace has more than a hundredth of the limit.
    let block = block_of_callers(&[[70; 100].as_slice(), &[1]].concat());
    for options in call_tracers() {
        let traces = traces_within(4 << 20, &state, &block, 0, options);
        assert!(traces[100].is_complete && !traces[99].is_complete);
    }
}

#[test]
fn hidden_calls_of_precompiles_take_no_room() {
    // Calls the identity contract 5,000 times.
    let code = hex!("611388 5b 5f5f5f5f60045afa50 60019003 80600357");
    let flat = |config| trace_of(&code, json!({"tracer": "flatCallTracer", "tracerConfig": config}));
    assert_eq!(flat(json!({})).unwrap().as_array().unwrap().len(), 1);
    assert_eq!(flat(json!({"includePrecompiles": true})), None);
}

#[test]
fn failed_transaction_shows_no_events() {
    let with_log = |code: &[u8]| trace_of(code, calls(json!({"withLog": true}))).unwrap()["logs"].take();
    assert!(with_log(&hex!("5f5fa0")).is_array());
    assert_eq!(with_log(&hex!("5f5fa0 5f5ffd")), Value::Null);
}

#[test]
fn transaction_after_an_incomplete_trace_sees_its_effects() {
    let state = state_with(&[(place(1), CALLER)]);
    let traces = traces_within(
        1 << 20,
        &state,
        &block_of_callers(&[40, 0]),
        0,
        json!({"enableMemory": true}),
    );
    assert_eq!((&traces[0].result, traces[0].is_complete), (&None, false));
    assert_eq!(json!(traces[1].result)["returnValue"], slot(40));
}

#[test]
fn top_calls_lose_their_data_when_even_they_are_too_large() {
    // Returns 64 KiB.
    let state = state_with(&[(place(1), &hex!("620100005ff3"))]);
    let call = |nonce| {
        Tx::call(sender(1), nonce, place(1), vec![0; 1_000])
            .gas(1_000_000)
            .make()
    };
    let block: Vec<_> = (0..50).map(call).collect();
    // A replay with changes of state has half of a response for the calls, however many transactions a block has.
    let transfer = Tx::call(sender(1), 0, place(2), vec![]).make();
    let receipt = &execute(&state, std::slice::from_ref(&transfer)).unwrap().receipts[0];
    let fixed_bytes = json_size::transaction(&transfer.transaction) - 2 * transfer.transaction.raw().len()
        + json_size::receipt(receipt);
    let bytes_max = block.len() * fixed_bytes / 2;
    for options in call_tracers() {
        for trace in traces_within(bytes_max, &state, &block, 0, options) {
            assert!(!trace.is_complete && json!(trace.result).to_string().contains(&key(place(1))));
        }
    }
}

#[test]
fn revert_reasons_and_events_count_at_their_size_in_json() {
    // Emits 1,000 events with four topics.
    let events = hex!("6103e8 5b 5f5f5f5f5f5fa4 60019003 80600357");
    assert!(trace_of(&events, calls(json!({"withLog": true}))).is_some());
    // Reverts with an `Error(string)` of the byte 1 and 99,999 zeros. JSON escapes each of them.
    let reverter = hex!("6308c379a060e01b5f52 6020600452 620186a0602452 6001604453 620186e45ffd");
    let top = trace_of(&reverter, calls(json!({}))).unwrap();
    assert!(top["revertReason"].as_str().unwrap().ends_with("\0…"));
}

#[test]
fn replay_is_cancelled_by_its_flag() {
    let block = [Tx::call(sender(1), 0, place(1), vec![]).make()];
    let state = state_with(&[]);
    let flag = AtomicBool::new(true);
    let traced = trace_block(
        &rules(),
        &state,
        &context(1),
        &block,
        0,
        Tracer::Selectors,
        1 << 20,
        &flag,
    );
    assert_eq!(traced, Err(ExecutionError::Cancelled));
}

#[test]
fn stack_words_take_the_room_of_their_json() {
    // PUSH0, then NOT or JUMPDEST, then 200 times DUP1: 20,000 words in all steps.
    let fits = |second| trace_of(&[&[0x5f, second][..], &[0x80; 200]].concat(), json!({})).is_some();
    assert_eq!((fits(0x5b), fits(0x19)), (true, false));
}
