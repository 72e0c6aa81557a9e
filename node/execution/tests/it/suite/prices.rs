//! Operations priced higher than on Ethereum, because gas is free here.

use alloy_primitives::hex;
use althing_execution::{ExecutionError, Limit, execute_block, intrinsic_gas, status};
use althing_types::{Address, Receipt};

use super::support::*;

/// The receipt of a call with so much gas beside what it costs before it does anything, and what it used of that.
fn measure_call(code: &[u8], to: Address, input: &[u8], gas: u64) -> (Receipt, u64) {
    let state = state_with(&[(place(1), code)]);
    let at = |gas| Tx::call(sender(1), 0, to, input.to_vec()).gas(gas).make();
    let before = intrinsic_gas(&rules(), &at(GAS).transaction);
    let executed = execute(&state, &[at(before + gas)]).unwrap();
    let receipt = executed.receipts[0].clone();
    let used = receipt.gas_used - before;
    (receipt, used)
}

#[test]
fn a_precompiled_contract_is_called_at_the_price_it_has_here() {
    let recover = Address::with_last_byte(1);
    let (receipt, used) = measure_call(&[], recover, &[], 22_000);
    assert_eq!(
        (receipt.status, used),
        (status::OK, 21_000),
        "seven times what Ethereum takes"
    );
    let (receipt, used) = measure_call(&[], recover, &[], 20_999);
    assert_eq!((receipt.status, used), (status::OUT_OF_GAS, 20_999));
}

#[test]
fn hashes_and_events_are_priced_by_length() {
    let of = |length: u16, opcode: &[u8]| {
        let [high, low] = length.to_be_bytes();
        let code = [&[0x61, high, low, 0x5f][..], opcode, &[0]].concat();
        let (receipt, used) = measure_call(&code, place(1), &[], 10_000_000);
        assert_eq!(receipt.status, status::OK);
        used
    };
    // PUSH2 3, PUSH0 2, then the words of memory at 3 gas each and a little more.
    assert_eq!(of(32, &[0x20]), 5 + 200 + 64 + 3);
    assert_eq!(of(32, &[0xa0]), 5 + 375 + 8 * 32 + 3);
    let (words, memory) = (512, 512 * 3 + 512 * 512 / 512);
    assert_eq!(of(16_384, &[0x20]), 5 + 200 + 64 * words + memory);
    assert_eq!(of(16_384, &[0xa0]), 5 + 375 + 8 * 16_384 + 24 * (16_384 - 128) + memory);
}

#[test]
fn a_transaction_writes_no_more_words_than_a_node_can_remember() {
    // PUSH3 how often; then again and again: itself as key and value, TSTORE, less one, until it is 0.
    let write = |times: &[u8; 3]| [&[0x62][..], times, &hex!("5b80805d60019003806004570000")].concat();
    // Gas ends a transaction earlier, unless the group has voted for longer rounds.
    let mut block = context(1);
    block.limits.timeout_ms = 9_000;
    for (times, expected) in [([3, 0xff, 0xff], status::OK), ([4, 0, 1], status::OUT_OF_GAS)] {
        let state = state_with(&[(place(1), &write(&times))]);
        let writes = [Tx::call(sender(1), 0, place(1), vec![]).gas(55_000_000).make()];
        let executed = execute_block(&rules(), &state, &NONE_USED, &block, &writes, &NEVER).unwrap();
        assert_eq!(executed.receipts[0].status, expected);
    }
}

/// Executes a transaction for each count. It writes a word and loads so many contracts of 256 KiB that no other one loads.
fn load(counts: &[usize], by_creation: bool) -> Result<althing_execution::ExecutedBlock, ExecutionError> {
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
fn transaction_is_out_of_gas_when_it_loads_too_much_code() {
    for by_creation in [false, true] {
        let executed = load(&[25, 23], by_creation).unwrap();
        let (failed, next) = (&executed.receipts[0], &executed.receipts[1]);
        assert_eq!((failed.status, failed.gas_used), (status::OUT_OF_GAS, 1_000_000));
        assert_eq!((next.status, executed.changes.storage.len()), (status::OK, 1));
        assert_eq!(executed.code_bytes[1] >> 18, 23);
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
fn create2_costs_the_hash_of_its_code() {
    // PUSH0 salt, PUSH2 32 KiB, PUSH0, PUSH0, then CREATE2 or CREATE.
    let used = |code: &[u8]| measure_call(code, place(1), &[], 1_000_000).1;
    assert_eq!(used(&hex!("5f6180005f5ff5")) - used(&hex!("5f6180005f5ff0")), 64 * 1024);
}

#[test]
fn receipt_has_no_output_when_gas_does_not_cover_it() {
    for end in [0xf3, 0xfd] {
        // PUSH3 length, PUSH0, RETURN or REVERT.
        let kept = |length: [u8; 3]| {
            let code = [&[0x62][..], &length, &[0x5f, end]].concat();
            measure_call(&code, place(1), &[], 1_000_000).0.output.len()
        };
        assert_eq!((kept([0, 8, 0]), kept([2, 0, 0])), (2048, 0));
    }
}

#[test]
fn create_costs_the_search_of_its_code() {
    let (_, used) = measure_call(&hex!("6180005f5ff0"), place(1), &[], 1_000_000);
    let memory = 1024 * 3 + 1024 * 1024 / 512;
    assert_eq!(used, 7 + 32_000 + 48 * 1024 + memory);
}

#[test]
fn instructions_cost_their_documented_gas() {
    // DIV, ADDMOD, MULMOD, SELFBALANCE and a CALL of a cold address, each after seven PUSH0.
    for (opcode, gas) in [(0x04, 16), (0x08, 24), (0x09, 36), (0x47, 14), (0xf1, 2_750)] {
        let code = [&[0x5f; 7][..], &[opcode]].concat();
        assert_eq!(measure_call(&code, place(1), &[], 10_000).1, 14 + gas, "{opcode:#x}");
    }
    assert_eq!(
        measure_call(&[], Address::with_last_byte(2), &[], 1_000).1,
        4 * 60,
        "SHA-256"
    );
}

#[test]
fn overwrite_costs_its_path_in_a_trie() {
    // CALLER, PUSH0, SSTORE.
    let state = state_with(&[(place(1), &hex!("335f55"))]);
    let writes = [1, 2].map(|from| Tx::call(sender(from), 0, place(1), vec![]).make());
    let executed = execute(&state, &writes).unwrap();
    assert_eq!(executed.receipts[1].gas_used, 21_000 + 4 + 2_200 + 100 + 10_000);
}
