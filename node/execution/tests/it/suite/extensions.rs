//! Extensions: what the node enforces whatever their code does, and how a group switches them on.

use alloy_primitives::hex;
use alloy_sol_types::{SolCall, SolEvent, SolInterface, SolValue, sol};
use althing_crypto::{SmSuite, Suite};
use althing_execution::extension::{Context, Extension, Failure};
use althing_execution::genesis_snapshot::{Entry, export_account, export_slot};
use althing_execution::memory::MemoryState;
use althing_execution::{
    ExecutedBlock, ExecutionError, Rules, Stubbed, Versions, alive_call, alive_digest, decode_revert_reason,
    execute_block, genesis_changes, governance, status,
};
use althing_types::extension::Extensions;
use althing_types::{Address, B256, Genesis, StateReader, U256};

use super::genesis::genesis;
use super::support::*;
use super::system::{BLOCK, Chain, GENESIS, key, node, vote_call};

sol! {
    interface Probe {
        event Stored(uint256 indexed value);
        /// Stores a value in slot 0, emits an event, and returns the caller and the block's number.
        function store(uint256 value);
        /// Charges gas and stores 1, and returns success whatever the node says.
        function ignoreErrors(uint64 gas);
        function storeAndRevert();
        function storeAndPanic();
    }
}

const VERSIONS: Versions = Versions {
    extensions: &[Extension {
        name: "probe",
        version: 1,
        functions: Probe::ProbeCalls::SIGNATURES,
        run: probe,
    }],
    ..Versions::RELEASED
};
const ADDRESS: Address = alloy_primitives::address!("0000000000000000000000000000000000005001");
const SETTING: &str = "probe 1 0x5001";

fn probe(context: &mut Context<'_, '_>, input: &[u8]) -> Result<Vec<u8>, Failure> {
    match Probe::ProbeCalls::abi_decode(input).map_err(|_| Failure::revert("unknown"))? {
        Probe::ProbeCalls::store(call) => {
            context.store(B256::ZERO, call.value)?;
            context.emit(&Probe::Stored { value: call.value })?;
            Ok((context.caller(), context.block_number()).abi_encode())
        }
        Probe::ProbeCalls::ignoreErrors(call) => {
            let _ = context.charge(call.gas);
            let _ = context.store(B256::ZERO, U256::ONE);
            Ok(vec![])
        }
        Probe::ProbeCalls::storeAndRevert(_) => {
            context.store(B256::ZERO, U256::ONE)?;
            Err(Failure::revert("no"))
        }
        Probe::ProbeCalls::storeAndPanic(_) => {
            context.store(B256::ZERO, U256::ONE).unwrap();
            panic!("index out of bounds")
        }
    }
}

fn genesis_with(setting: &str) -> Genesis {
    Genesis {
        extensions: Extensions::parse(&[setting]).unwrap(),
        ..genesis(&[])
    }
}

/// Returns code that passes its input to the extension with `opcode`, and returns whether that has succeeded.
fn caller_code(opcode: u8) -> Vec<u8> {
    [
        &hex!("365f5f37 5f5f365f 615001 5a")[..],
        &[opcode],
        &hex!("5f52 60205ff3"),
    ]
    .concat()
}

/// Executes a block in a group that has the extension. `place(1)` calls it statically, and `place(2)` by delegation.
fn run(tx: &Tx) -> Result<ExecutedBlock, ExecutionError> {
    let genesis = genesis_with(SETTING);
    let mut state = MemoryState::new(&genesis_changes(&genesis, B256::ZERO));
    state.apply(&changes_with(&[
        (place(1), &caller_code(0xfa)),
        (place(2), &caller_code(0xf4)),
    ]));
    fund(&mut state, sender(1), 5);
    let rules = Rules::among(VERSIONS, &genesis, suite()).unwrap();
    execute_block(&rules, &state, &NONE_USED, &context(7), &[tx.make()], &NEVER)
}

fn call(to: Address, input: &impl SolCall) -> Tx {
    Tx::call(sender(1), 0, to, input.abi_encode())
}

#[test]
fn extension_stores_and_emits_by_both_selectors() {
    let by_keccak = call(ADDRESS, &Probe::storeCall { value: U256::from(9) });
    let mut by_sm3 = by_keccak.clone();
    by_sm3.input[..4].copy_from_slice(&SmSuite.hash_fn()(b"store(uint256)")[..4]);
    for tx in [by_keccak, by_sm3] {
        let executed = run(&tx).unwrap();
        let receipt = &executed.receipts[0];
        assert_eq!(receipt.output, (sender(1), 7_u64).abi_encode());
        assert_eq!(
            executed.changes.storage,
            [((ADDRESS, U256::ZERO), U256::from(9))].into()
        );
        let topics = [evm_hash(Probe::Stored::SIGNATURE.as_bytes()), word(9).into()];
        assert_eq!(
            (receipt.logs[0].address, receipt.logs[0].topics()),
            (ADDRESS, &topics[..])
        );
        assert!(receipt.gas_used > 21_000 + 22_000 + 750, "{}", receipt.gas_used);
    }
}

#[test]
fn extension_cannot_escape_a_limit_by_ignoring_errors() {
    let ignoring = |to, gas| call(to, &Probe::ignoreErrorsCall { gas });
    assert_eq!(run(&ignoring(ADDRESS, 1)).unwrap().changes.storage.len(), 1);
    let beyond_work = LIMITS.resources.transaction_work + 1;
    assert!(beyond_work < GAS / 2);
    for tx in [ignoring(ADDRESS, 1_000_000), ignoring(ADDRESS, beyond_work).gas(GAS)] {
        let executed = run(&tx).unwrap();
        assert!(!executed.receipts[0].succeeded() && executed.changes.storage.is_empty());
    }
    for caller in [place(1), place(2)] {
        let executed = run(&ignoring(caller, 1)).unwrap();
        assert_eq!(executed.receipts[0].output[..], word(0));
        assert!(executed.changes.storage.is_empty());
    }
}

#[test]
fn failure_reverts_with_its_message_and_coins_are_refused() {
    let paying = call(ADDRESS, &Probe::storeCall { value: U256::ONE }).value(1);
    for (tx, message) in [
        (call(ADDRESS, &Probe::storeAndRevertCall {}), "no"),
        (paying, "an extension accepts no coins"),
    ] {
        let executed = run(&tx).unwrap();
        let receipt = &executed.receipts[0];
        assert_eq!(receipt.status, status::PRECOMPILED_ERROR);
        assert_eq!(decode_revert_reason(&receipt.output).as_deref(), Some(message));
        assert!(executed.changes.storage.is_empty() && receipt.gas_used < tx.gas);
    }
}

#[test]
fn panic_is_an_error_and_never_a_result_unless_a_limit_caused_it() {
    let panicking = call(ADDRESS, &Probe::storeAndPanicCall {});
    let message = "version 1 of the extension probe panicked: index out of bounds";
    assert_eq!(run(&panicking), Err(ExecutionError::Internal(message.to_owned())));
    assert!(!run(&panicking.gas(30_000)).unwrap().receipts[0].succeeded());
}

#[test]
fn program_without_that_version_has_no_rules_for_the_group() {
    let stock = Rules::of_genesis(&genesis_with(SETTING), suite()).unwrap_err();
    assert!(
        stock.to_string().contains("version 1 of the extension probe"),
        "{stock}"
    );
    assert!(Rules::among(VERSIONS, &genesis_with("probe 2 0x5001"), suite()).is_err());
    let off = Extensions::parse(&["probe 0 0x5001"]).unwrap();
    assert!(rules().under(1, &off).is_ok());
}

#[test]
fn vote_passes_by_signed_attestations_and_the_next_block_has_placeholder_code() {
    let mut chain = Chain::new();
    fund(&mut chain.state, ADDRESS, 3);
    for seat in 1..=3 {
        let (code, reason) = chain.code_and_reason(seat, vote_call(&format!("1 extension {SETTING}"), chain.height));
        assert!(code >= 0, "{reason}");
    }
    let list = Extensions::parse(&[SETTING]).unwrap();
    let in_force = |chain: &Chain| *governance(&chain.state).unwrap().unwrap().extensions();
    assert!(chain.prove(1).0 >= 0);
    for number in [2, 3, 4, 1] {
        assert!(in_force(&chain).is_empty());
        let digest = alive_digest(
            suite().hash_fn(),
            &GENESIS,
            &node(number),
            chain.height,
            &BLOCK,
            1,
            &list,
        );
        let input = alive_call(&node(number), chain.height, BLOCK, 1, &key(number).sign(&digest));
        assert!(chain.code_and_reason(9, input.into()).0 >= 0);
    }
    assert_eq!(in_force(&chain), list);
    assert_eq!(chain.prove(1).1, "InvalidSignature");

    let rules = Rules::among(VERSIONS, &genesis(&[]), suite()).unwrap();
    let stubbed = Stubbed::new(&rules.under(1, &list).unwrap(), &chain.state).unwrap();
    let account = stubbed.account(&ADDRESS).unwrap().unwrap();
    assert_eq!((account.code_hash, account.balance), (evm_hash(&[0xfe]), U256::from(3)));
}

#[test]
fn vote_for_the_address_of_a_contract_is_refused() {
    let mut chain = Chain::new();
    let taken = Address::left_padding_from(&[0x88, 0x88]);
    chain.state.apply(&changes_with(&[(taken, STORE)]));
    let vote = vote_call("1 extension probe 1 0x8888", chain.height);
    assert_eq!(chain.code_and_reason(1, vote).1, "AddressTaken");
}

#[test]
fn export_has_the_storage_of_an_extension_but_not_its_placeholder_code() {
    for (setting, needs_account) in [(SETTING, false), ("probe 1 0x8888", true)] {
        let genesis = genesis_with(setting);
        let address = genesis.extensions.iter().next().unwrap().address.full();
        let state = MemoryState::new(&genesis_changes(&genesis, B256::ZERO));
        let accounts = export_account(&state, address, &state.account(&address).unwrap().unwrap()).unwrap();
        let is_plain = |entry: &Entry| matches!(entry, Entry::Account { code, nonce: 1, .. } if code.is_empty());
        assert!(accounts.len() == usize::from(needs_account) && accounts.iter().all(is_plain));
        let slots = export_slot(&state, address, U256::ZERO, U256::ONE).unwrap();
        assert_eq!(
            (slots[0].check(), slots[0].required_account().is_some()),
            (Ok(()), needs_account)
        );
    }
}
