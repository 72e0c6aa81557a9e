//! The two meters: gas at Ethereum's prices, and work, which bounds transactions and blocks.

use alloy_consensus::{SignableTransaction, TxEip1559};
use alloy_eips::eip2930::AccessListItem;
use alloy_primitives::hex;
use althing_execution::{
    CallContext, CallOutcome, ExecutedBlock, ExecutionError, GasEstimate, InvalidReason, Limit, call, check_stateless,
    decode_revert_reason, estimate_gas, execute_block, status,
};
use althing_types::call::{BlockOverrides, CallRequest, StateOverrides};
use althing_types::genesis::StateKind;
use althing_types::{Address, Receipt, U256};

use super::support::*;

/// A transaction to this code, or to a precompiled contract, with so much gas beside the base.
fn run(code: &[u8], to: Address, gas: u64) -> ExecutedBlock {
    let call = Tx::call(sender(1), 0, to, vec![]).gas(21_000 + gas).make();
    execute(&state_with(&[(place(1), code)]), &[call]).unwrap()
}

/// The gas and the work of a successful transaction, beside the base.
fn meters(executed: &ExecutedBlock) -> (u64, u64) {
    assert_eq!(executed.receipts[0].status, status::OK);
    (executed.gas_used - 21_000, executed.usage[0].work - 21_000)
}

fn meters_of(code: &[u8]) -> (u64, u64) {
    meters(&run(code, place(1), 10_000_000))
}

#[track_caller]
fn assert_exceeded(receipt: &Receipt, limit: &str) {
    let reason = decode_revert_reason(&receipt.output).unwrap_or_default();
    assert!(reason.starts_with(&format!("{limit} limit exceeded")), "{receipt:?}");
    assert_eq!(receipt.status, status::OUT_OF_GAS);
}

/// The answers to a call of this code and to its estimate.
fn call_and_estimate(code: &[u8]) -> (CallOutcome, GasEstimate) {
    let context = CallContext {
        rules: &rules(),
        state: &state_with(&[(place(1), code)]),
        block: &context(1),
        state_overrides: &StateOverrides::default(),
        block_overrides: &BlockOverrides::default(),
        gas_cap: GAS,
        cancel: &NEVER,
    };
    let request = CallRequest {
        to: Some(place(1)),
        ..CallRequest::default()
    };
    (
        call(&context, &request).unwrap(),
        estimate_gas(&context, &request).unwrap(),
    )
}

/// Runs `body` so many times, with the count on top of the stack.
fn repeated(times: u32, body: &[u8]) -> Vec<u8> {
    [
        &[0x62][..],
        &times.to_be_bytes()[1..],
        &[0x5b],
        body,
        &hex!("600190038060045700"),
    ]
    .concat()
}

#[test]
fn precompiled_contract_takes_ethereum_s_gas() {
    let recover = Address::with_last_byte(1);
    assert_eq!(meters(&run(&[], recover, 3_000)), (3_000, 21_000));
    assert_eq!(run(&[], recover, 2_999).receipts[0].status, status::OUT_OF_GAS);
    assert_eq!(meters(&run(&[], Address::with_last_byte(2), 60)), (60, 240));
    // An empty pairing costs 45,000, which the fourth offer covers.
    assert_eq!(meters(&run(&[], Address::with_last_byte(8), 45_000)), (45_000, 315_300));
}

#[test]
fn contract_calls_precompiled_ones_with_fixed_gas() {
    // ecrecover, ecAdd and ecMul, with the gas that older contracts and libraries give them, and with less than their price.
    for (address, usual, price) in [(1, 3_000_u16, 3_000), (6, 500, 150), (7, 40_000, 6_000)] {
        for (gas, succeeds) in [(usual, 1), (price, 1), (price - 1, 0)] {
            let [high, low] = gas.to_be_bytes();
            let target = [0x60, address, 0x61, high, low];
            let code = [&hex!("5f5f60805f")[..], &target, &hex!("fa5f5260205ff3")].concat();
            let output = &run(&code, place(1), 100_000).receipts[0].output;
            assert_eq!(output[..], word(succeeds), "{address} with {gas}");
        }
    }
}

#[test]
fn invalid_point_can_be_caught_with_all_gas_handed_on() {
    // The point (1, 0) for ecAdd, with all gas.
    let executed = run(&hex!("60015f525f5f60805f60065afa"), place(1), GAS - 21_000);
    let (gas, work) = meters(&executed);
    assert!(gas > GAS / 64 * 62 && work < 100_000, "{gas} gas, {work} work");
}

#[test]
fn hashes_and_events_are_work_by_length() {
    let of = |length: u16, opcode| meters_of(&[&[0x61][..], &length.to_be_bytes(), &[0x5f, opcode]].concat());
    // PUSH2 3, PUSH0 2, then the words of memory at 3 gas each and a little more.
    assert_eq!(of(32, 0x20), (5 + 30 + 6 + 3, 5 + 200 + 64 + 3));
    assert_eq!(of(32, 0xa0), (5 + 375 + 8 * 32 + 3, 5 + 375 + 8 * 32 + 3));
    let words = 512;
    let memory = 512 * 3 + 512 * 512 / 512;
    assert_eq!(of(16_384, 0x20).1, 5 + 200 + 64 * words + memory);
    let gas = 5 + 375 + 8 * 16_384 + memory;
    assert_eq!(of(16_384, 0xa0), (gas, gas + 24 * (16_384 - 128)));
}

#[test]
fn no_frame_catches_the_end_of_work() {
    // Writes a word, calls a loop with half its gas, and stops whatever the answer.
    let catching = [
        &hex!("60015f555f5f5f5f5f73")[..],
        place(2).as_slice(),
        &hex!("5a60011cf100"),
    ]
    .concat();
    let state = state_with(&[(place(1), &catching), (place(2), LOOP)]);
    let with_gas = |gas| execute(&state, &[Tx::call(sender(1), 0, place(1), vec![]).gas(gas).make()]).unwrap();
    assert_eq!(with_gas(1_000_000).changes.storage.len(), 1, "the end of gas is caught");
    let executed = with_gas(GAS);
    assert_exceeded(&executed.receipts[0], "work");
    assert_eq!(
        (executed.gas_used, executed.usage[0].work),
        (GAS, LIMITS.resources.transaction_work)
    );
    assert!(executed.changes.storage.is_empty());
    assert_eq!(executed.changes.accounts[&sender(1)].unwrap().nonce, 1);
}

#[test]
fn little_gas_can_exceed_the_work() {
    // P256VERIFY, 200 times: 1.4 million gas.
    let executed = run(&repeated(200, &hex!("5f5f60a05f6101005afa50")), place(1), 2_000_000);
    assert_exceeded(&executed.receipts[0], "work");
}

#[test]
fn forfeited_gas_takes_no_room_in_a_block() {
    let state = state_with(&[(place(1), &[0xfe])]);
    let burn = |nonce| Tx::call(sender(1), nonce, place(1), vec![]).gas(GAS).make();
    let executed = execute(&state, &(0..10).map(burn).collect::<Vec<_>>()).unwrap();
    assert_eq!(
        (executed.gas_used, each(&executed, |usage| usage.work)),
        (10 * GAS, vec![21_000; 10])
    );
}

#[test]
fn list_beyond_the_work_limit_makes_a_transaction_invalid() {
    let long = TxEip1559 {
        chain_id: CHAIN_ID,
        gas_limit: GAS,
        to: place(1).into(),
        access_list: vec![AccessListItem::default(); 10_000].into(),
        ..TxEip1559::default()
    };
    let long = recovered(long.into_signed(no_signature()).into(), sender(1));
    let reason = InvalidReason::IntrinsicWork {
        needed: 21_000 + (2_400 + 5_900) * 10_000,
        accepted: LIMITS.resources.transaction_work,
    };
    assert_eq!(
        check_stateless(&rules(), &LIMITS, &ids(), &long.transaction),
        Err(reason.clone())
    );
    assert_eq!(
        execute(&state_with(&[]), &[long]),
        Err(ExecutionError::InvalidTransaction { index: 0, reason })
    );
}

#[test]
fn only_reads_that_may_reach_the_disk_cost_more_work_than_gas() {
    let surcharge = |code: &[u8]| {
        let mut changes = changes_with(&[(place(1), code), (place(2), &[0])]);
        let words = [0, 1, 31, 32].map(|slot| ((place(1), U256::from(slot)), U256::ONE));
        changes.storage.extend(words);
        let mut state = state_with(&[]);
        state.apply(&changes);
        let calls = [0, 1].map(|nonce| Tx::call(sender(1), nonce, place(1), vec![]).make());
        let executed = execute(&state, &calls).unwrap();
        assert_eq!(
            executed.usage[0].work, executed.usage[1].work,
            "the position in the block must not matter"
        );
        executed.usage[0].work - executed.receipts[0].gas_used
    };
    let loads = |slots: &[u8]| surcharge(&slots.iter().flat_map(|slot| [0x60, *slot, 0x54]).collect::<Vec<_>>());
    assert_eq!(
        [loads(&[2, 64]), loads(&[0, 0, 1, 31]), loads(&[31, 32])],
        [0, 5_900, 11_800]
    );
    let balance = |account: Address| surcharge(&[&[0x73][..], account.as_slice(), &[0x31]].concat());
    assert_eq!([balance(place(3)), balance(place(2))], [0, 5_900]);
}

#[test]
fn call_may_do_more_work_than_a_transaction() {
    // SLOAD of 100,000 words.
    let (called, estimated) = call_and_estimate(&repeated(100_000, &hex!("805450")));
    assert!(matches!(called, CallOutcome::Success { .. }), "{called:?}");
    let GasEstimate::Halt(halt) = estimated else {
        panic!("{estimated:?}")
    };
    assert!(halt.reason.contains("19999950 units of work") && halt.reason.contains("consensus_timeout"));
}

fn exceeds_memory(code: &[u8]) -> bool {
    match call_and_estimate(code).0 {
        CallOutcome::Halt(halt) if halt.reason.starts_with("memory limit") => true,
        CallOutcome::Success { .. } => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn frames_hold_bounded_memory_together() {
    // MSTORE at 1 MiB, then it calls itself.
    assert!(exceeds_memory(&hex!("5f62100000525f5f5f5f5f305af1")));
    // Without input it gets 768 KiB from itself, which stay its return data, and calls itself again.
    assert!(exceeds_memory(&hex!(
        "366015575f5f60015f305afa505f5f5f5f305afa005b620c00005ff3"
    )));
    // Initialisation code that runs itself again, padded to 128 KiB.
    assert!(exceeds_memory(&hex!("600c5f5f39620200005f5ff0")));
}

#[test]
fn words_and_accounts_share_one_memory_limit() {
    // SLOAD, TSTORE and BALANCE, each for a little more than half of the limit.
    let parts = [
        (70_000, &hex!("805450")[..]),
        (140_000, &hex!("80805d")),
        (35_000, &hex!("803150")),
    ];
    for (times, body) in parts {
        assert!(!exceeds_memory(&repeated(times, body)), "{body:x?}");
    }
    for (times, body) in &parts[1..] {
        // With 70,000 reads among them.
        let words = if *times == 35_000 {
            hex!("80545080195450").to_vec()
        } else {
            hex!("8060011c5450").to_vec()
        };
        assert!(
            exceeds_memory(&repeated(*times, &[*body, &words[..]].concat())),
            "{body:x?}"
        );
    }
}

#[test]
fn reverted_reads_stay_in_the_memory_count() {
    // Twice it calls itself with input; then it reads 70,000 words, named by the gas that is left, and reverts.
    let code = hex!("366017575f5f60015f305afa505f5f60015f305afa50005b620111705b5a54506001900380601c575f5ffd");
    assert!(exceeds_memory(&code));
}

#[test]
fn transaction_stores_128_kib_only_without_a_trie() {
    // Each word of its input, from the last, under its number.
    let state = state_with(&[(place(1), &repeated(4096, &hex!("6001810360051b358155")))]);
    let store = [Tx::call(sender(1), 0, place(1), vec![7; 128 << 10]).gas(GAS).make()];
    let under = |form| {
        execute_block(
            &rules().with_state(form),
            &state,
            &NONE_USED,
            &context(1),
            &store,
            &NEVER,
        )
        .unwrap()
    };
    assert_eq!(under(StateKind::Storage).changes.storage.len(), 4096);
    assert_exceeded(&under(StateKind::Mpt).receipts[0], "work");
}

#[test]
fn a_transaction_writes_no_more_words_than_a_node_can_remember() {
    // PUSH3 how often; then again and again: itself as key and value, TSTORE, less one, until it is 0.
    let write = |times: &[u8; 3]| [&[0x62][..], times, &hex!("5b80805d60019003806004570000")].concat();
    // Work ends a transaction earlier, unless the group has voted for longer rounds.
    let mut block = context(1);
    block.limits.resources = althing_execution::ResourceLimits::for_timeout(9_000);
    for (times, expected) in [([3, 0xf0, 0], status::OK), ([4, 0, 1], status::OUT_OF_GAS)] {
        let state = state_with(&[(place(1), &write(&times))]);
        let writes = [Tx::call(sender(1), 0, place(1), vec![]).gas(55_000_000).make()];
        let executed = execute_block(&rules(), &state, &NONE_USED, &block, &writes, &NEVER).unwrap();
        assert_eq!(executed.receipts[0].status, expected);
    }
}

/// Executes a transaction for each count. It writes a word and loads so many contracts of 256 KiB that no other one loads.
fn load(counts: &[usize], by_creation: bool) -> Result<ExecutedBlock, ExecutionError> {
    let codes: Vec<Vec<u8>> = (0..140).map(|number| vec![number; 256 << 10]).collect();
    let mut contracts: Vec<(Address, &[u8])> = (10..).map(place).zip(codes.iter().map(Vec::as_slice)).collect();
    // PUSH20 each address, EXTCODESIZE, POP.
    let mut sizes = contracts
        .iter()
        .map(|(address, _)| [&[0x73], address.as_slice(), &[0x3b, 0x50]].concat());
    let loader = |count: &usize| {
        hex!("60015f55")
            .into_iter()
            .chain(sizes.by_ref().take(*count).flatten())
            .collect()
    };
    let loaders: Vec<Vec<u8>> = counts.iter().map(loader).collect();
    contracts.extend((1..).map(place).zip(loaders.iter().map(Vec::as_slice)));
    let transactions = (0..).zip(&contracts[codes.len()..]).map(|(nonce, (address, code))| {
        if by_creation {
            Tx::create(sender(1), nonce, code.to_vec())
        } else {
            Tx::call(sender(1), nonce, *address, vec![])
        }
    });
    let transactions: Vec<_> = transactions.map(|it| it.gas(1_000_000).make()).collect();
    execute(&state_with(&contracts), &transactions)
}

#[test]
fn transaction_fails_when_it_loads_too_much_code() {
    for by_creation in [false, true] {
        let executed = load(&[25, 23], by_creation).unwrap();
        let failed = &executed.receipts[0];
        let next = &executed.receipts[1];
        assert_exceeded(failed, "code");
        assert_eq!((next.status, executed.changes.storage.len()), (status::OK, 1));
        assert_eq!(executed.usage[1].code_bytes >> 18, 23);
    }
}

#[test]
fn block_is_over_its_limit_when_it_loads_too_much_code() {
    load(&[23, 23, 23, 23, 23, 12], false).unwrap();
    assert!(matches!(
        load(&[23, 23, 23, 23, 23, 13], false),
        Err(ExecutionError::OverLimit { limit: Limit::Code, .. })
    ));
}

#[test]
fn creation_is_work_by_its_code() {
    // PUSH0 salt, PUSH2 32 KiB, PUSH0, PUSH0, then CREATE or CREATE2.
    let base = 9 + 32_000 + 1024 * 3 + 1024 * 1024 / 512;
    assert_eq!(meters_of(&hex!("5f6180005f5ff0")), (base + 2 * 1024, base + 48 * 1024));
    assert_eq!(meters_of(&hex!("5f6180005f5ff5")), (base + 8 * 1024, base + 112 * 1024));
    // It deploys 256 KiB of zeros.
    let deploy = Tx::create(sender(1), 0, hex!("620400005ff3").to_vec()).gas(GAS).make();
    let executed = execute(&state_with(&[]), &[deploy]).unwrap();
    let (gas, work) = meters(&executed);
    assert_eq!(gas - work, (200 - 40) * (256 << 10) - 46);
}

#[test]
fn receipt_has_no_output_when_work_does_not_cover_it() {
    for end in [0xf3, 0xfd] {
        // PUSH3 length, PUSH0, RETURN or REVERT.
        let kept = |length: [u8; 3]| {
            let code = [&[0x62][..], &length, &[0x5f, end]].concat();
            run(&code, place(1), 1_000_000).receipts[0].output.len()
        };
        assert_eq!((kept([0, 8, 0]), kept([2, 0, 0])), (2048, 0));
    }
}

#[test]
fn instructions_do_their_documented_work() {
    // JUMPDEST, DIV, ADDMOD, MULMOD, COINBASE, SELFBALANCE and a CALL of a cold address, each after seven PUSH0.
    for (opcode, gas, work) in [
        (0x5b, 1, 2),
        (0x04, 5, 16),
        (0x08, 8, 24),
        (0x09, 8, 36),
        (0x41, 2, 6),
        (0x47, 5, 14),
        (0xf1, 2_600, 2_750),
    ] {
        let code = [&[0x5f; 7][..], &[opcode]].concat();
        assert_eq!(meters_of(&code), (14 + gas, 14 + work), "{opcode:#x}");
    }
}

#[test]
fn work_of_a_write_depends_on_the_form_of_state() {
    // CALLER, PUSH0, SSTORE: a new word, then an overwrite.
    let state = state_with(&[(place(1), &hex!("335f55"))]);
    let writes = [1, 2].map(|from| Tx::call(sender(from), 0, place(1), vec![]).make());
    let base = 21_000 + 4 + 2_200;
    let read = 5_900;
    for (form, work) in [
        (StateKind::Storage, [1_000, 1_000 + read]),
        (StateKind::Mpt, [40_000, 40_000 + read]),
    ] {
        let executed = execute_block(
            &rules().with_state(form),
            &state,
            &NONE_USED,
            &context(1),
            &writes,
            &NEVER,
        )
        .unwrap();
        let gas: Vec<_> = executed.receipts.iter().map(|receipt| receipt.gas_used).collect();
        assert_eq!(gas, [base + 19_900, base + 2_800]);
        assert_eq!(
            each(&executed, |usage| usage.work),
            work.map(|change| base + 100 + change)
        );
    }
}
