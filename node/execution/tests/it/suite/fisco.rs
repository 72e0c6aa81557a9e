//! FISCO's transactions in blocks: whose group they are for, until when, and each of them once.

use std::sync::Arc;

use alloy_primitives::{TxKind, hex};
use althing_execution::{
    BlockBuilder, ExecutionError, InvalidReason, PushOutcome, RandomId, RandomIds, SenderError, check_stateless,
    execute_block, recover, status,
};
use althing_test_edition::Edition;
use althing_types::genesis::Cryptography;
use althing_types::{
    Address, BLOCK_LIMIT_BLOCKS, ChangeSet, FiscoRequest, FiscoSignature, RecoveredTransaction, StateReader,
    Transaction, U256,
};
use proptest::prelude::*;

use super::support::*;
use super::system::Chain;

/// A request that block 1 takes.
pub(crate) fn request(random_id: u64, to: Option<Address>) -> FiscoRequest {
    FiscoRequest {
        random_id: U256::from(random_id),
        gas_price: U256::from(300_000_000),
        gas: U256::from(1),
        block_limit: 500,
        to: to.map_or(TxKind::Create, TxKind::Call),
        chain_id: 20_260,
        group_id: 1,
        ..FiscoRequest::default()
    }
}

/// The signature is none: recovery has tests of its own.
pub(crate) fn with_sender(request: FiscoRequest, sender: Address) -> RecoveredTransaction {
    let signature = FiscoSignature::recoverable(U256::from(1), U256::from(1), false);
    let raw = request.signed(signature).encode();
    let transaction = Transaction::decode(raw, suite().hash_fn()).unwrap();
    RecoveredTransaction {
        transaction: Arc::new(transaction),
        sender,
    }
}

fn call(random_id: u64) -> RecoveredTransaction {
    with_sender(request(random_id, Some(place(1))), sender(1))
}

fn creation(random_id: u64, runtime: &[u8]) -> RecoveredTransaction {
    let request = FiscoRequest {
        input: init_code(runtime).into(),
        ..request(random_id, None)
    };
    with_sender(request, sender(1))
}

/// Why a block of this one transaction is none.
fn invalid(height: u64, used: &RandomIds, recovered: RecoveredTransaction) -> Option<InvalidReason> {
    let state = state_with(&[(place(1), READ)]);
    match execute_block(&rules(), &state, used, &context(height), &[recovered], &NEVER) {
        Ok(_) => None,
        Err(ExecutionError::InvalidTransaction { index: 0, reason }) => Some(reason),
        Err(other) => panic!("{other}"),
    }
}

/// The nonce of the first sender after these changes, where they change it.
fn nonce(changes: &ChangeSet) -> Option<u64> {
    changes.accounts.get(&sender(1)).map(|account| account.unwrap().nonce)
}

/// The first call of FISCO's java-sdk in the oracle's text of this edition, with its account (`node/crypto/tests/oracle`).
fn of_java_sdk() -> (Vec<u8>, Address) {
    let text = include_str!("../../../../crypto/tests/testdata/java-sdk.txt");
    let edition = match Edition::current().cryptography() {
        Cryptography::Standard => "standard",
        Cryptography::Sm => "sm",
    };
    let mut entries = text.split("\n\n").map(|entry| {
        let lines = entry.lines().filter_map(|line| line.split_once(" = "));
        lines.collect::<std::collections::BTreeMap<_, _>>()
    });
    let entry = entries
        .find(|entry| entry.get("edition") == Some(&edition) && entry.contains_key("raw"))
        .unwrap();
    (hex::decode(entry["raw"]).unwrap(), entry["address"].parse().unwrap())
}

#[test]
fn a_transaction_of_java_sdk_recovers_to_its_account() {
    let (raw, account) = of_java_sdk();
    let transaction = Transaction::decode(raw.into(), suite().hash_fn()).unwrap();
    let found = recover(&*suite(), CHAIN_ID, Arc::new(transaction)).unwrap();
    assert_eq!(found.sender, account);
}

#[test]
fn signer_is_recovered_unless_signature_is_malformed() {
    let secret = [9; 32];
    let own = suite().account_key_of(&secret).unwrap().address();
    let recovered = |transaction| recover(&*suite(), CHAIN_ID, transaction).map(|recovered| recovered.sender);
    let transaction = signed(&request(1, None), &secret);
    assert_eq!(recovered(Arc::clone(&transaction)), Ok(own));
    let FiscoSignature { r, s, .. } = transaction.fisco().unwrap().signature.clone();
    for refused in [
        FiscoSignature::recoverable(U256::ZERO, U256::ZERO, false),
        FiscoSignature::with_key(U256::ZERO, U256::ZERO, &[1; 64]),
        FiscoSignature::with_key(r, s, &[1; 64]),
        FiscoSignature::recoverable(r, U256::MAX - s, false),
    ] {
        let raw = request(1, None).signed(refused).encode();
        let transaction = Transaction::decode(raw, suite().hash_fn()).unwrap();
        assert!(matches!(
            recovered(Arc::new(transaction)),
            Err(SenderError::Signature(_))
        ));
    }
}

#[test]
fn a_block_takes_what_is_signed_for_this_chain_and_group_only() {
    let other_chain = with_sender(
        FiscoRequest {
            chain_id: 1,
            ..request(1, None)
        },
        sender(1),
    );
    let other_group = with_sender(
        FiscoRequest {
            group_id: 2,
            ..request(1, None)
        },
        sender(1),
    );
    let chain = InvalidReason::ChainId {
        found: 1,
        expected: 20_260,
    };
    let group = InvalidReason::GroupId { found: 2, expected: 1 };
    for (transaction, reason) in [(other_chain, chain), (other_group, group)] {
        let stateless = check_stateless(&rules(), &LIMITS, &ids(), &transaction.transaction);
        assert_eq!(stateless, Err(reason.clone()));
        assert_eq!(invalid(1, &NONE_USED, transaction), Some(reason));
    }
}

#[test]
fn a_block_takes_a_limit_from_its_own_height_to_999_above_it() {
    for (height, limit, is_taken) in [
        (1, 0, false),
        (1, 1, true),
        (1, 1_000, true),
        (1, 1_001, false),
        (500, 499, false),
        (500, 500, true),
        (500, 1_499, true),
        (500, 1_500, false),
        (500, u64::MAX, false),
    ] {
        let request = FiscoRequest {
            block_limit: limit,
            ..request(1, Some(place(1)))
        };
        let used = RandomIds::after(height - 1);
        let expected = (!is_taken).then_some(InvalidReason::BlockLimit {
            found: limit,
            first: height,
            last: height + 999,
        });
        assert_eq!(
            invalid(height, &used, with_sender(request, sender(1))),
            expected,
            "{limit} in {height}"
        );
    }
}

#[test]
fn a_block_that_repeats_a_randomid_is_no_block() {
    let state = state_with(&[(place(1), READ)]);
    let other = FiscoRequest {
        input: words(&[3]).into(),
        ..request(7, Some(place(1)))
    };
    for second in [call(7), with_sender(other, sender(1))] {
        let error = execute(&state, &[call(7), second]).unwrap_err();
        let reason = InvalidReason::RandomIdUsed(U256::from(7));
        assert_eq!(error, ExecutionError::InvalidTransaction { index: 1, reason });
    }
    let of_another = with_sender(request(7, Some(place(1))), sender(2));
    assert_eq!(
        execute(&state, &[call(7), of_another, call(8)]).unwrap().receipts.len(),
        3
    );
}

#[test]
fn randomid_counts_as_used_for_1000_blocks_only() {
    let hash = suite().hash_fn();
    let mut used = RandomIds::default();
    used.follow([RandomId::new(&sender(1), &U256::from(7), hash)]);
    let at = |used: &RandomIds| {
        let height = used.head() + 1;
        let request = FiscoRequest {
            block_limit: height,
            ..request(7, Some(place(1)))
        };
        invalid(height, used, with_sender(request, sender(1)))
    };
    for _ in 0..BLOCK_LIMIT_BLOCKS {
        assert_eq!(at(&used), Some(InvalidReason::RandomIdUsed(U256::from(7))));
        used.follow([]);
    }
    assert_eq!(at(&used), None);
}

#[test]
fn builder_skips_used_randomids_and_uses_none_when_full() {
    let state = state_with(&[(place(1), LOOP), (place(2), READ)]);
    let endless = with_sender(request(7, Some(place(1))), sender(1));
    let rules = rules();
    let context = context(1);
    let mut builder = BlockBuilder::new(&rules, &state, &NONE_USED, &context, &NEVER);
    let small = with_sender(request(5, Some(place(2))), sender(1));
    assert!(matches!(builder.try_push(&small), Ok(PushOutcome::Included { .. })));
    // A block has room for four of them beside that.
    for id in [6, 8, 9, 10] {
        let other = with_sender(request(id, Some(place(1))), sender(1));
        assert!(matches!(builder.try_push(&other), Ok(PushOutcome::Included { .. })));
    }
    assert!(matches!(builder.try_push(&endless), Ok(PushOutcome::Full(_))));
    let same_id = with_sender(request(7, Some(place(2))), sender(1));
    assert!(matches!(builder.try_push(&same_id), Ok(PushOutcome::Included { .. })));
    let refused = PushOutcome::Skipped(InvalidReason::RandomIdUsed(U256::from(5)));
    assert_eq!(builder.try_push(&small), Ok(refused));
    let (transactions, built) = builder.finish().unwrap();
    assert_eq!(
        execute_block(&rules, &state, &NONE_USED, &context, &transactions, &NEVER),
        Ok(built)
    );
}

#[test]
fn calls_leave_the_accounts_nonce_alone_and_creations_count_it() {
    let state = state_with(&[(place(1), REVERTER)]);
    let executed = execute(&state, &[call(1), call(2)]).unwrap();
    assert_eq!(nonce(&executed.changes), None, "{:?}", executed.changes);
    let executed = execute(&state, &[creation(1, READ), call(2), creation(3, STORE)]).unwrap();
    assert_eq!(nonce(&executed.changes), Some(2));
    let contract = |index: usize| executed.receipts[index].contract_address();
    assert_eq!(contract(0), Some(created_by(sender(1), 0)));
    assert_eq!(contract(2), Some(created_by(sender(1), 1)));
    // One that fails counts, too.
    let failing = FiscoRequest {
        input: vec![0xfe].into(),
        ..request(4, None)
    };
    let executed = execute(&state, &[with_sender(failing, sender(1))]).unwrap();
    assert_eq!(executed.receipts[0].status, status::BAD_INSTRUCTION);
    assert_eq!(nonce(&executed.changes), Some(1));
}

#[test]
fn input_for_an_address_without_code_fails_with_0x1a() {
    let mut state = state_with(&[(place(1), &proxy(place(2)))]);
    fund(&mut state, sender(1), 5);
    let send = |to, input: &[u8]| {
        let request = FiscoRequest {
            input: input.to_vec().into(),
            value: U256::from(5),
            ..request(1, Some(to))
        };
        let executed = execute(&state, &[with_sender(request, sender(1))]).unwrap();
        (executed.receipts[0].status, executed.changes.accounts.contains_key(&to))
    };
    assert_eq!(send(place(2), &[1]), (0x1a, false));
    assert_eq!(send(place(2), &[]), (status::OK, true), "a plain transfer");
    assert_eq!(send(place(1), &[1]), (status::OK, true), "a call by a contract");
    assert_eq!(
        send(Address::with_last_byte(4), &[1]),
        (status::OK, true),
        "a precompiled contract"
    );
    assert_eq!(
        run_one(&state, &Tx::call(sender(1), 0, place(2), vec![1])).0,
        status::OK,
        "Ethereum's format"
    );
}

#[test]
fn both_formats_of_one_account_go_into_one_block() {
    let state = state_with(&[(place(1), READ)]);
    let ethereum = |nonce| Tx::call(sender(1), nonce, place(1), words(&[1])).make();
    let block = [
        ethereum(0),
        call(1),
        creation(2, READ),
        ethereum(2),
        call(3),
        ethereum(3),
    ];
    let executed = execute(&state, &block).unwrap();
    assert!(executed.receipts.iter().all(|receipt| receipt.status == status::OK));
    assert_eq!(nonce(&executed.changes), Some(4));
    assert_eq!(executed.receipts[2].contract_address(), Some(created_by(sender(1), 1)));
    // An Ethereum transaction goes on being held to its account's nonce.
    let low = execute(&state, &[ethereum(0), creation(2, READ), ethereum(1)]).unwrap_err();
    let reason = InvalidReason::NonceTooLow {
        transaction: 1,
        account: 2,
    };
    assert_eq!(low, ExecutionError::InvalidTransaction { index: 2, reason });
}

#[test]
fn the_gas_in_force_applies_and_nothing_is_paid() {
    let state = state_with(&[(place(1), READ), (place(2), LOOP)]);
    // It offers 3·10^8 a gas for 1 gas, from an account that has nothing.
    let executed = execute(&state, &[call(1)]).unwrap();
    assert_eq!(executed.receipts[0].status, status::OK);
    assert_eq!(executed.receipts[0].transaction_type, 0);
    let endless = with_sender(request(2, Some(place(2))), sender(1));
    let executed = execute(&state, &[endless]).unwrap();
    assert_eq!(
        (executed.receipts[0].status, executed.gas_used),
        (status::OUT_OF_GAS, GAS)
    );
}

#[test]
fn sender_is_refused_when_underfunded_or_a_contract() {
    let mut state = state_with(&[(place(1), READ), (sender(3), READ)]);
    fund(&mut state, sender(1), 10);
    let worth = |value: u64, from| {
        let request = FiscoRequest {
            value: U256::from(value),
            ..request(value, Some(sender(2)))
        };
        with_sender(request, from)
    };
    let executed = execute(&state, &[worth(10, sender(1))]).unwrap();
    assert_eq!(executed.changes.accounts[&sender(2)].unwrap().balance, U256::from(10));
    assert_eq!(state.account(&sender(1)).unwrap().unwrap().nonce, 0);
    let error = execute(&state, &[worth(11, sender(1))]).unwrap_err();
    let reason = InvalidReason::InsufficientFunds {
        balance: U256::from(10),
        value: U256::from(11),
    };
    assert_eq!(error, ExecutionError::InvalidTransaction { index: 0, reason });
    let error = execute(&state, &[worth(0, sender(3))]).unwrap_err();
    let reason = InvalidReason::SenderHasCode { sender: sender(3) };
    assert_eq!(error, ExecutionError::InvalidTransaction { index: 0, reason });
}

#[test]
fn a_frozen_account_does_nothing_in_this_format_either() {
    let mut chain = Chain::new();
    let account = chain.existing_account(7);
    chain.freeze_account(account);
    let nonce = chain.state.account(&account).unwrap().unwrap().nonce;
    for (to, counted) in [(Some(place(1)), None), (None, Some(nonce + 1))] {
        let request = FiscoRequest {
            block_limit: chain.height,
            ..request(1, to)
        };
        let block = [with_sender(request, account)];
        let context = context(chain.height);
        let executed = execute_block(&rules(), &chain.state, &NONE_USED, &context, &block, &NEVER).unwrap();
        assert_eq!(executed.receipts[0].status, status::ACCOUNT_FROZEN);
        let changed = executed.changes.accounts.get(&account);
        assert_eq!(changed.map(|account| account.unwrap().nonce), counted);
    }
}

proptest! {
    /// A leader is offered anything; what it makes is what voters take, and no randomid is in it twice.
    #[test]
    fn voters_accept_built_block_when_it_mixes_both_formats(
        offers in proptest::collection::vec((0..3_u8, 0..4_u64, 0..6_u64, any::<bool>()), 0..40),
        used in proptest::collection::vec((0..3_u8, 0..4_u64), 0..6),
    ) {
        let state = state_with(&[(place(1), STORE)]);
        let hash = suite().hash_fn();
        let mut before = RandomIds::after(3);
        before.follow(used.iter().map(|(from, id)| RandomId::new(&sender(*from), &U256::from(*id), hash)));
        let rules = rules();
        let context = context(5);
        let mut builder = BlockBuilder::new(&rules, &state, &before, &context, &NEVER);
        for (from, id, limit, is_ethereum) in offers {
            let offered = if is_ethereum {
                Tx::call(sender(from), id, place(1), words(&[id, limit])).make()
            } else {
                let request = FiscoRequest {
                    block_limit: limit + 3,
                    input: words(&[id, limit]).into(),
                    ..request(id, (id > 0).then(|| place(1)))
                };
                with_sender(request, sender(from))
            };
            builder.try_push(&offered).unwrap();
        }
        let (transactions, built) = builder.finish().unwrap();
        let mut ids: Vec<_> = used.clone();
        for recovered in &transactions {
            if let Some(fisco) = recovered.transaction.fisco() {
                let from = (0..3_u8).find(|n| sender(*n) == recovered.sender).unwrap();
                let id = (from, fisco.request.random_id.to::<u64>());
                prop_assert!(!ids.contains(&id));
                prop_assert!(fisco.request.block_limit >= 5);
                ids.push(id);
            }
        }
        prop_assert_eq!(execute_block(&rules, &state, &before, &context, &transactions, &NEVER), Ok(built));
    }
}
