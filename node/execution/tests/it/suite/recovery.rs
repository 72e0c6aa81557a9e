//! `recover` of 0x1100 counts in one place only, and then it does what the committee signed.

use std::sync::Arc;

use alloy_primitives::I256;
use alloy_sol_types::SolValue;
use althing_crypto::AccountKey;
use althing_execution::memory::MemoryState;
use althing_execution::{
    BlockContext, ExecutedBlock, GOVERNANCE, calls_recover, carried_recovery, check_recovery, execute_block,
    genesis_changes, governance, recover_call, recovery_signers, status,
};
use althing_governance::{RecoveryRefusal, Role};
use althing_types::genesis::{Committee, Seat};
use althing_types::{Address, B256, Bytes, GroupId, NodeId, RecoveredTransaction, Recovery, SealerSet};

use super::genesis::genesis;
use super::support::*;

const GENESIS: B256 = B256::repeat_byte(3);
const BLOCK: B256 = B256::repeat_byte(8);
const HEIGHT: u64 = 41;

fn node(number: u8) -> NodeId {
    NodeId::new([number; 64])
}

fn key(number: u8) -> Arc<dyn AccountKey> {
    suite().account_key_of(&[number; 32]).unwrap()
}

fn account(number: u8) -> Address {
    key(number).address()
}

/// Four sealers, three seats of equal weight, block 41 with this hash.
fn state() -> MemoryState {
    let mut genesis = genesis(&[]);
    genesis.sealers = SealerSet::new((1..=4).map(node).collect());
    let seat = |number| Seat {
        account: account(number),
        weight: 1,
    };
    let mut seats: Vec<Seat> = (1..=3).map(seat).collect();
    seats.sort();
    genesis.committee = Committee { seats, threshold: 50 };
    let mut state = MemoryState::new(&genesis_changes(&genesis, GENESIS));
    state.set_block(HEIGHT, BLOCK, 1_700_000_000_000);
    state.apply(&changes_with(&[(place(1), &proxy(GOVERNANCE))]));
    state
}

fn recovery(signers: &[u8]) -> Recovery {
    let mut recovery = Recovery {
        genesis: GENESIS,
        group: GroupId::try_from(1).unwrap(),
        height: HEIGHT,
        block: BLOCK,
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(vec![node(1), node(2)]),
        signatures: vec![],
    };
    let digest = recovery.digest(suite().hash_fn());
    let sign = |number: &u8| key(*number).sign(&digest).to_bytes()[..].try_into().unwrap();
    recovery.signatures = signers.iter().map(sign).collect();
    recovery
}

fn call(nonce: u64, to: Address, input: Bytes) -> RecoveredTransaction {
    Tx::call(sender(9), nonce, to, input.to_vec()).gas(20_000_000).make()
}

fn block(state: &MemoryState, transactions: &[RecoveredTransaction]) -> ExecutedBlock {
    let context = BlockContext {
        unix_ms: 1_700_000_001_000,
        ..context(HEIGHT + 1)
    };
    execute_block(&rules(), state, &NONE_USED, &context, transactions, &NEVER).unwrap()
}

/// The code and reason returned to the transaction at index `place`.
fn code_and_reason(executed: &ExecutedBlock, place: usize) -> (i64, String) {
    assert_eq!(executed.receipts[place].status, status::OK);
    let (code, reason) = <(I256, String)>::abi_decode_params(&executed.receipts[place].output).unwrap();
    (i64::try_from(code).unwrap(), reason)
}

fn sealers(mut state: MemoryState, executed: &ExecutedBlock) -> SealerSet {
    state.apply(&executed.changes);
    governance(&state).unwrap().unwrap().sealers()
}

#[test]
fn recovery_replaces_sealers_when_first_in_the_next_block() {
    let state = state();
    let recovery = recovery(&[1, 3]);
    let transaction = call(0, GOVERNANCE, recover_call(&recovery));
    assert!(calls_recover(&transaction.transaction));
    let carried = carried_recovery(Some(&transaction.transaction)).unwrap();
    assert_eq!(
        carried.as_ref(),
        Some(&recovery),
        "it is read from the body before anything is executed"
    );
    let executed = block(&state, &[transaction]);
    assert_eq!(code_and_reason(&executed, 0), (1, String::new()));
    // Recovered, and what each of the two that seal no more is now.
    assert_eq!(executed.receipts[0].logs.len(), 3);
    assert_eq!(sealers(state, &executed), recovery.sealers);
}

#[test]
fn recovery_is_refused_without_change_in_any_other_position() {
    let state = state();
    let input = recover_call(&recovery(&[1, 2, 3]));
    let nothing = || call(0, Address::ZERO, Bytes::new());
    let executed = block(&state, &[nothing(), call(1, GOVERNANCE, input.clone())]);
    let (code, reason) = code_and_reason(&executed, 1);
    assert_eq!(code, -50_000);
    assert!(reason.contains("NotFirstCall"), "{reason}");
    // By a contract it is not called directly, even when that is what the first transaction does.
    let through = call(0, place(1), input);
    assert_eq!(carried_recovery(Some(&through.transaction)), Ok(None));
    let executed = block(&state, &[through]);
    assert!(executed.receipts[0].logs.is_empty());
    assert_eq!(sealers(state, &executed).len(), 4);
}

#[test]
fn recovery_fails_with_few_signers_wrong_parent_or_bad_bytes() {
    let state = state();
    let other_parent = Recovery {
        height: HEIGHT - 1,
        ..recovery(&[])
    };
    let mut bad_signature = recovery(&[1, 2]);
    bad_signature.signatures[1] = [9; 65].into();
    for (recovery, says, identifier) in [
        (
            recovery(&[1]),
            "weight 1 signed it, 2 are needed",
            "TooLittleWeight found=1 needed=2",
        ),
        (
            recovery(&[1, 1, 9]),
            "weight 1 signed it, 2 are needed",
            "TooLittleWeight found=1 needed=2",
        ),
        (other_parent, "continues from block 40", "WrongBlock"),
        (
            bad_signature,
            "signature 1 of the recovery is invalid",
            "InvalidSignature index=1",
        ),
    ] {
        let executed = block(&state, &[call(0, GOVERNANCE, recover_call(&recovery))]);
        let (code, reason) = code_and_reason(&executed, 0);
        assert_eq!(code, -50_000);
        assert_eq!(reason, identifier);
        let holds = governance(&state).unwrap().unwrap();
        let alike = check_recovery(&holds, &recovery, (HEIGHT, BLOCK), &*suite()).unwrap_err();
        assert!(alike.to_string().contains(says), "{alike}");
    }
    let mut corrupt = recover_call(&recovery(&[1, 2])).to_vec();
    corrupt[4 + 64 + 3] ^= 1;
    let corrupt = call(0, GOVERNANCE, corrupt.into());
    assert!(matches!(
        carried_recovery(Some(&corrupt.transaction)),
        Err(RecoveryRefusal::Document(_))
    ));
    let executed = block(&state, &[corrupt]);
    assert_eq!(code_and_reason(&executed, 0).0, -50_000);
    assert_eq!(governance(&state).unwrap().unwrap().role(&node(4)), Role::Sealer);
}

#[test]
fn recovery_signers_are_the_accounts_of_the_signing_keys() {
    let found = recovery_signers(&recovery(&[2, 1]), &*suite());
    assert_eq!(found, Ok([account(1), account(2)].into()));
    assert!(recovery_signers(&recovery(&[]), &*suite()).unwrap().is_empty());
}
