//! The options of a genesis: FISCO's semantics, and the privacy contracts.

use alloy_primitives::{I256, hex};
use alloy_sol_types::SolValue;
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_execution::memory::MemoryState;
use althing_execution::{
    BlockContext, CallContext, CallOutcome, Rules, call, decode_revert_reason, execute_block, genesis_changes, status,
};
use althing_privacy::{group, ring};
use althing_types::call::{BlockOverrides, CallRequest};
use althing_types::genesis::{Committee, EvmOptions, Seat};
use althing_types::{Address, B256, Bytes, FiscoRequest, Genesis, StateReader};

use super::fisco::{request, with_sender};
use super::genesis::genesis;
use super::support::*;

const PRIVACY: EvmOptions = EvmOptions {
    fisco_semantics: false,
    privacy_contracts: true,
};
const FISCO: EvmOptions = EvmOptions {
    fisco_semantics: true,
    privacy_contracts: false,
};
const ADD: (u16, &str) = (0x5003, "paillierAdd(string,string)");
const GROUP: (u16, &str) = (0x5004, "groupSigVerify(string,string,string,string)");
const RING: (u16, &str) = (0x5005, "ringSigVerify(string,string,string)");
/// Returns `TIMESTAMP`.
const CLOCK: &[u8] = &hex!("425f5260205ff3");

fn group_with(evm_options: EvmOptions) -> (Rules, MemoryState) {
    // With two seats one vote stays open, and is recorded with its time.
    let mut seats = [1, 2].map(|n| Seat {
        account: sender(n),
        weight: 1,
    });
    seats.sort();
    let genesis = Genesis {
        evm_options,
        committee: Committee {
            seats: seats.into(),
            threshold: 50,
        },
        ..genesis(&[])
    };
    let mut state = MemoryState::new(&genesis_changes(&genesis, B256::ZERO));
    state.apply(&changes_with(&[(place(1), CLOCK)]));
    (Rules::of_genesis(&genesis, suite()).unwrap(), state)
}

fn run(options: EvmOptions, tx: &Tx) -> (u32, Bytes) {
    let (rules, state) = group_with(options);
    let executed = execute_block(&rules, &state, &NONE_USED, &context(1), &[tx.make()], &NEVER).unwrap();
    (executed.receipts[0].status, executed.receipts[0].output.clone())
}

fn address(number: u16) -> Address {
    Address::left_padding_from(&number.to_be_bytes())
}

/// The same call by both selectors.
fn calls((contract, function): (u16, &str), strings: &[&[u8]]) -> [Tx; 2] {
    let strings: Vec<_> = strings.iter().map(|string| Bytes::copy_from_slice(string)).collect();
    // An array has the encoding of parameters, after its offset and length.
    let arguments = strings.abi_encode().split_off(64);
    [StandardSuite.hash_fn(), SmSuite.hash_fn()].map(|hash| {
        let input = [&hash(function.as_bytes())[..4], &arguments[..]].concat();
        Tx::call(sender(1), 0, address(contract), input).gas(GAS)
    })
}

fn answer(function: (u16, &str), strings: &[&[u8]]) -> Vec<u8> {
    let [(status, output), by_sm3] = calls(function, strings).map(|tx| run(PRIVACY, &tx));
    assert_eq!((status::OK, &output), (status, &by_sm3.1));
    output.into()
}

fn verdict(is_valid: bool, code: i32) -> Vec<u8> {
    (is_valid, I256::try_from(code).unwrap()).abi_encode_params()
}

#[test]
fn contracts_see_milliseconds_only_with_the_option() {
    let tx = Tx::call(sender(1), 0, place(1), vec![]);
    assert_eq!(run(FISCO, &tx).1[..], word(1_700_000_000_999));
    assert_eq!(run(PRIVACY, &tx).1[..], word(1_700_000_000));
}

#[test]
fn selfdestruct_ends_an_older_contract_only_with_the_option_and_unless_it_is_reverted() {
    for (options, is_reverted, is_ended) in [(FISCO, 0, true), (FISCO, 1, false), (PRIVACY, 0, false)] {
        let (rules, mut state) = group_with(options);
        state.apply(&changes_with(&[(place(2), DESTROYER), (place(3), &proxy(place(2)))]));
        let block = [
            Tx::call(sender(1), 0, place(3), words(&[0, 0, is_reverted])).make(),
            Tx::call(sender(1), 1, place(2), vec![]).make(),
        ];
        let executed = execute_block(&rules, &state, &NONE_USED, &context(1), &block, &NEVER).unwrap();
        assert_eq!(executed.receipts[1].gas_used == 21_000, is_ended, "in the same block");
        state.apply(
            &execute_block(&rules, &state, &NONE_USED, &context(1), &block[..1], &NEVER)
                .unwrap()
                .changes,
        );
        let account = state.account(&place(2)).unwrap().unwrap();
        assert_eq!(account.code_hash != evm_hash(DESTROYER), is_ended);
    }
}

#[test]
fn children_of_a_factory_count_from_nonce_zero_only_with_the_option() {
    // Creates a contract without code. The factory does that in its constructor, and in every call.
    const CREATE: &[u8] = &hex!("5f5f5ff050");
    let creation = [CREATE, &hex!("64"), CREATE, &hex!("5f52 6005601bf3")].concat();
    let factory = created_by(sender(1), 0);
    for (options, first) in [(FISCO, 0), (PRIVACY, 1)] {
        let (rules, mut state) = group_with(options);
        let block = [
            Tx::create(sender(1), 0, creation.clone()).make(),
            Tx::call(sender(1), 1, factory, vec![]).make(),
        ];
        let executed = execute_block(&rules, &state, &NONE_USED, &context(1), &block, &NEVER).unwrap();
        state.apply(&executed.changes);
        let nonce_of = |address| state.account(&address).unwrap().map(|it| it.nonce);
        assert_eq!(nonce_of(factory), Some(u64::from(first) + 2));
        for nonce in 0..4 {
            // A contract without code keeps the nonce 1, or it would be deleted.
            let expected = (first..first + 2).contains(&nonce).then_some(1);
            assert_eq!(nonce_of(created_by(factory, nonce)), expected, "child {nonce}");
        }
    }
}

#[test]
fn the_time_override_of_a_call_is_in_seconds() {
    for (options, expected) in [(FISCO, 7_000), (PRIVACY, 7)] {
        let (rules, state) = group_with(options);
        let asked = CallContext {
            rules: &rules,
            state: &state,
            block: &context(1),
            state_overrides: &Default::default(),
            block_overrides: &BlockOverrides {
                timestamp: Some(7),
                ..BlockOverrides::default()
            },
            gas_cap: GAS,
            cancel: &NEVER,
        };
        let request = CallRequest {
            to: Some(place(1)),
            ..CallRequest::default()
        };
        let CallOutcome::Success { output, .. } = call(&asked, &request).unwrap() else {
            panic!("the call failed")
        };
        assert_eq!(output[..], word(expected));
    }
}

#[test]
fn governance_records_the_same_time_with_milliseconds() {
    let [change, _] = calls((0x1000, "setValueByKey(string,string)"), &[b"tx_count_limit", b"500"]);
    let request = FiscoRequest {
        input: change.input.into(),
        ..request(1, change.to)
    };
    let change = [with_sender(request, change.from)];
    let written = |options, unix_ms| {
        let (rules, state) = group_with(options);
        let block = BlockContext { unix_ms, ..context(1) };
        let executed = execute_block(&rules, &state, &NONE_USED, &block, &change, &NEVER);
        executed.unwrap().changes.storage
    };
    assert_eq!(written(FISCO, 7_999), written(PRIVACY, 7_000));
    assert_ne!(written(FISCO, 7_999), written(FISCO, 8_000));
}

#[test]
fn privacy_contracts_exist_only_with_the_option() {
    for function in [ADD, GROUP, RING] {
        let has_stub = |options| group_with(options).1.account(&address(function.0)).unwrap().is_some();
        assert!(has_stub(PRIVACY) && !has_stub(FISCO));
        let [without_arguments, _] = calls(function, &[]);
        assert_eq!(run(PRIVACY, &without_arguments).0, status::PRECOMPILED_ERROR);
        let (status, output) = run(FISCO, &without_arguments);
        assert_eq!(status, status::REVERT);
        assert!(decode_revert_reason(&output).unwrap().contains("privacyContracts"));
    }
}

#[test]
fn paillier_returns_the_sum_or_fisco_s_code() {
    let [two, four] = [2, 4].map(|value| format!("0100{}{value:01024}", "FF".repeat(256)));
    assert_eq!(answer(ADD, &[two.as_bytes(), two.as_bytes()]), four.abi_encode());
    let code = I256::try_from(-51_600).unwrap().abi_encode();
    assert_eq!(answer(ADD, &[two.as_bytes(), b"\xff"]), code);
}

#[test]
fn a_ring_signature_is_verified_and_paid_for_by_its_keys() {
    let keys = [1, 2, 3].map(|seed| ring::public_key(&ring::generate([seed; 32])).unwrap());
    let keys = keys.join(",");
    let signature = ring::sign(&ring::generate([2; 32]), b"\xff", &keys).unwrap();
    let signature = signature.as_bytes();
    let keys = keys.as_bytes();
    assert_eq!(answer(RING, &[signature, b"\xff", keys]), verdict(true, 0));
    assert_eq!(answer(RING, &[signature, b"\xfe", keys]), verdict(false, 0));
    assert_eq!(answer(RING, &[b"", b"\xff", keys]), verdict(false, -51_800));
    let [tx, _] = calls(RING, &[signature, b"\xff", keys]);
    assert_eq!(run(PRIVACY, &tx.gas(200_000)).0, status::OUT_OF_GAS);
}

#[test]
fn a_group_signature_is_verified_and_paid_for() {
    let secret = group::generate([1; 32]).unwrap();
    let signature = group::sign(&group::issue(&secret, b"2026", [2; 32]).unwrap(), b"yes").unwrap();
    let issuer = group::public_key(&secret).unwrap();
    let signature = signature.as_bytes();
    let issuer = issuer.as_bytes();
    assert_eq!(answer(GROUP, &[signature, b"yes", issuer, b"2026"]), verdict(true, 0));
    assert_eq!(answer(GROUP, &[signature, b"no", issuer, b"2026"]), verdict(false, 0));
    assert_eq!(answer(GROUP, &[b"", b"yes", issuer, b"2026"]), verdict(false, -51_700));
    let [tx, _] = calls(GROUP, &[signature, b"yes", issuer, b"2026"]);
    assert_eq!(run(PRIVACY, &tx.gas(1_000_000)).0, status::OUT_OF_GAS);
}
