//! A contract runs as in a static call for a signer that is not on its list of writers.

use alloy_primitives::hex;
use althing_execution::{LIFE_CYCLE, PERMISSION, decode_revert_reason, execute_block, status};
use althing_types::{Address, Bytes};

use super::lifecycle::{freeze, grant};
use super::permission::grant_write;
use super::support::*;
use super::system::Chain;

const WRITER: u8 = 8;
const READER: u8 = 9;

const CALL: u8 = 0xf1;
const CALLCODE: u8 = 0xf2;
const DELEGATECALL: u8 = 0xf4;
const STATICCALL: u8 = 0xfa;

/// Returns code that passes its input to `target` with `opcode`, and leaves the success flag on the stack.
fn calling(opcode: u8, target: Address) -> Vec<u8> {
    let value: &[u8] = if matches!(opcode, CALL | CALLCODE) {
        &[0x5f]
    } else {
        &[]
    };
    [
        &hex!("365f5f37 5f5f365f"),
        value,
        &[0x73],
        target.as_slice(),
        &[0x5a, opcode],
    ]
    .concat()
}

/// Returns code like [`calling`] that reverts without data if the call fails.
fn requiring(opcode: u8, target: Address) -> Vec<u8> {
    [&calling(opcode, target)[..], &hex!("58600801 57 5f5ffd 5b00")].concat()
}

/// Sends coins in a block of its own, and returns the status and the output.
fn pay(chain: &mut Chain, from: u8, tx: impl FnOnce(Address) -> Tx) -> (u32, Bytes) {
    fund(&mut chain.state, sender(from), 1_000);
    chain.nonces.insert(sender(from), 1);
    chain.height += 1;
    let transactions = [tx(sender(from)).value(1_000).make()];
    let block = context(chain.height);
    let executed = execute_block(&rules(), &chain.state, &NONE_USED, &block, &transactions, &NEVER).unwrap();
    chain.state.apply(&executed.changes);
    (executed.receipts[0].status, executed.receipts[0].output.clone())
}

/// Deploys a contract that has coins, and that only [`WRITER`] may write to. Call this once for each chain.
fn restricted(chain: &mut Chain, code: &[u8]) -> Address {
    pay(chain, 7, |from| Tx::create(from, 0, init_code(code)));
    let contract = created_by(sender(7), 0);
    assert_eq!(chain.code(7, PERMISSION, grant_write(contract, sender(WRITER))), 1);
    contract
}

#[track_caller]
fn assert_names(output: &[u8], contract: Address) {
    let message = decode_revert_reason(output).unwrap();
    let expected = format!("account {:#x} may not write to contract {contract:#x}", sender(READER));
    assert!(message.starts_with(&expected), "{message}");
}

#[track_caller]
fn assert_refused(chain: &mut Chain, contract: Address, input: Vec<u8>, expected: u32) {
    let (status, output, executed) = chain.call(sender(READER), contract, input);
    assert_eq!(status, expected);
    assert_names(&output, contract);
    assert_eq!(executed.changes.accounts.len(), 1, "only the signer's nonce changes");
    assert!(executed.changes.storage.is_empty() && executed.receipts[0].logs.is_empty());
    assert!(executed.receipts[0].gas_used < 100_000, "the remaining gas is returned");
}

#[test]
fn every_instruction_that_changes_state_is_refused() {
    for (name, code) in [
        ("CALL with value", &hex!("5f5f5f5f47335af1")[..]),
        ("LOG0", &hex!("5f5fa0")),
        ("SSTORE", &hex!("60015f55")),
        ("TSTORE", &hex!("60015f5d")),
        ("CREATE", &hex!("5f5f47f0")),
        ("CREATE2", &hex!("5f5f5f47f5")),
        ("SELFDESTRUCT", DESTROYER),
    ] {
        let mut chain = Chain::new();
        let contract = restricted(&mut chain, code);
        assert_refused(&mut chain, contract, vec![], status::PERMISSION_DENIED);
        assert_eq!(chain.call(sender(WRITER), contract, vec![]).0, status::OK, "{name}");
    }
}

#[test]
fn nested_calls_are_static_too() {
    for opcode in [CALL, CALLCODE, DELEGATECALL] {
        let mut chain = Chain::new();
        let token = chain.deploy(sender(6), STORE);
        let contract = restricted(&mut chain, &requiring(opcode, token));
        assert_refused(&mut chain, contract, words(&[1, 2]), status::REVERT);
        assert_eq!(chain.call(sender(WRITER), contract, words(&[1, 2])).0, status::OK);
    }
}

#[test]
fn system_contract_changes_nothing_for_a_restricted_caller() {
    let mut chain = Chain::new();
    let contract = restricted(&mut chain, &requiring(CALL, LIFE_CYCLE));
    assert_eq!(chain.code(7, LIFE_CYCLE, grant(contract, sender(READER))), 1);
    assert_refused(&mut chain, contract, freeze(contract), status::REVERT);
}

#[test]
fn only_writers_can_pay_the_contract() {
    let mut chain = Chain::new();
    let contract = restricted(&mut chain, READ);
    let payment = |from| Tx::call(from, 0, contract, vec![]);
    let (status, output) = pay(&mut chain, READER, payment);
    assert_eq!(status, status::PERMISSION_DENIED);
    assert_names(&output, contract);
    assert_eq!(pay(&mut chain, WRITER, payment).0, status::OK);
}

#[test]
fn restriction_ends_with_the_frame_of_the_contract() {
    let mut chain = Chain::new();
    let contract = restricted(&mut chain, READ);
    let store = chain.deploy(sender(6), STORE);
    // The failure of an ordinary static call is not attributed to the list, so there is no message.
    for (opcode, expected) in [(CALL, status::OK), (STATICCALL, status::REVERT)] {
        let caller = chain.deploy(sender(6), &[calling(CALL, contract), requiring(opcode, store)].concat());
        let (status, output, _) = chain.call(sender(READER), caller, words(&[1, 2]));
        assert_eq!((status, output), (expected, Bytes::new()));
    }
}

#[test]
fn list_of_a_library_does_not_cover_contracts_that_borrow_its_code() {
    let mut chain = Chain::new();
    let library = restricted(&mut chain, STORE);
    let borrower = chain.deploy(sender(6), &requiring(DELEGATECALL, library));
    assert_eq!(chain.call(sender(READER), borrower, words(&[1, 2])).0, status::OK);
    assert_eq!([borrower, library].map(|contract| chain.slots(contract)), [1, 0]);
}

#[test]
fn payee_of_a_writer_cannot_write_even_through_a_listed_contract() {
    let mut chain = Chain::new();
    let till = restricted(&mut chain, DESTROYER);
    let controller = chain.deploy(sender(7), &requiring(CALL, till));
    assert_eq!(chain.code(7, PERMISSION, grant_write(till, controller)), 1);
    for (opcode, target) in [(CALL, till), (CALL, controller), (DELEGATECALL, controller)] {
        let payee = chain.deploy(sender(6), &requiring(opcode, target));
        let (status, output) = pay(&mut chain, WRITER, |from| Tx::call(from, 0, payee, vec![]));
        assert_eq!(status, status::REVERT);
        let message = decode_revert_reason(&output).unwrap();
        assert!(message.contains(&format!("came through {payee:#x}")), "{message}");
    }
    assert_eq!(chain.call(sender(READER), controller, vec![]).0, status::REVERT);
    assert_eq!(chain.call(sender(WRITER), controller, vec![]).0, status::OK);
}
