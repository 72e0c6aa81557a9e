//! A transaction takes effect completely or not at all, and never raises the total of all balances.

use alloy_primitives::hex;
use alloy_sol_types::SolCall;
use althing_execution::memory::MemoryState;
use althing_execution::{
    BlockBuilder, BlockContext, ExecutedBlock, Limit, PushOutcome, ResourceLimits, execute_block, status,
};
use althing_governance::fisco_abi::{TABLE_FACTORY, TableFactory};
use althing_types::{Account, Address, ChangeSet, RecoveredTransaction, StateReader, U256};

use super::compilers::encode_call;
use super::fisco::{request, with_sender};
use super::support::*;
use super::system::Chain;

fn block_with(change: impl FnOnce(&mut ResourceLimits)) -> BlockContext {
    let mut block = context(1);
    change(&mut block.limits.resources);
    block
}

fn execute_in(block: &BlockContext, state: &MemoryState, transaction: &RecoveredTransaction) -> ExecutedBlock {
    let transactions = std::slice::from_ref(transaction);
    execute_block(&rules(), state, &NONE_USED, block, transactions, &NEVER).unwrap()
}

/// Runs a sender's first transaction with each limit just below what it needs, so that it exceeds the limit at its very end.
fn fails_cleanly_at_each_limit(state: &MemoryState, transaction: &Tx) {
    let recovered = transaction.make();
    let whole = execute_in(&context(1), state, &recovered);
    assert_eq!(whole.receipts[0].status, status::OK);
    let used = whole.usage[0];
    let sender = state.account(&transaction.from).unwrap().unwrap();
    let only_nonce = ChangeSet {
        accounts: [(transaction.from, Some(Account { nonce: 1, ..sender }))].into(),
        ..ChangeSet::default()
    };
    let mut blocks = vec![block_with(|limits| limits.transaction_work = used.work - 1)];
    for less in (1..=used.memory_bytes.min(2_048)).step_by(128) {
        blocks.push(block_with(|limits| limits.memory_bytes = used.memory_bytes - less));
    }
    for block in blocks {
        let failed = execute_in(&block, state, &recovered);
        assert_eq!(failed.receipts[0].status, status::OUT_OF_GAS, "{:?}", block.limits);
        assert_eq!(failed.receipts[0].contract_address(), None);
        assert_eq!(failed.changes, only_nonce, "{:?}", block.limits);
    }
}

fn funded() -> MemoryState {
    let mut state = Chain::new().state;
    fund(&mut state, sender(40), 100);
    state
}

#[test]
fn creation_fails_when_recording_its_manager_exceeds_the_memory_limit() {
    fails_cleanly_at_each_limit(&funded(), &Tx::create(sender(40), 0, init_code(READ)).value(7));
}

#[test]
fn system_contract_that_exceeds_a_limit_at_its_end_changes_nothing() {
    let creation = TableFactory::createTableCall::new(("t".into(), "id".into(), "a".into()));
    let input = encode_call(evm_hash_fn(), &creation);
    fails_cleanly_at_each_limit(&funded(), &Tx::call(sender(40), 0, TABLE_FACTORY, input));
}

#[test]
fn delegated_account_that_destroys_itself_in_a_fisco_transaction_loses_its_balance() {
    let designator = [&hex!("ef0100")[..], place(1).as_slice()].concat();
    // SELFDESTRUCT in favour of the address in its input.
    let mut changes = changes_with(&[(place(1), &hex!("5f35ff")), (sender(1), &designator)]);
    changes.accounts.get_mut(&sender(1)).unwrap().as_mut().unwrap().balance = U256::from(100);
    let mut state = MemoryState::new(&changes);
    let mut call = request(1, Some(sender(1)));
    call.input = sender(2).into_word().into();
    state.apply(&execute(&state, &[with_sender(call, sender(1))]).unwrap().changes);
    let balance = |address: Address| state.account(&address).unwrap().unwrap().balance;
    assert_eq!([sender(1), sender(2)].map(balance), [U256::ZERO, U256::from(100)]);
}

#[test]
fn transaction_that_does_not_fit_leaves_nothing_behind() {
    // With input it pays one wei to the address in its input, and then loops. revm's journal cannot undo the debit of a payment
    // that overflows.
    let payer = hex!("36600557 00 5b 5f5f5f5f60015f355ff150 5b601156");
    let mut changes = changes_with(&[(place(1), &payer), (place(2), &[0])]);
    changes.accounts.get_mut(&place(1)).unwrap().as_mut().unwrap().balance = U256::from(10);
    changes.accounts.get_mut(&place(2)).unwrap().as_mut().unwrap().balance = U256::MAX;
    let state = MemoryState::new(&changes);
    let block = block_with(|limits| limits.block_work = 100_000);
    let rules = rules();
    let mut builder = BlockBuilder::new(&rules, &state, &NONE_USED, &block, &NEVER);
    builder
        .try_push(&Tx::call(sender(1), 0, place(1), vec![]).make())
        .unwrap();
    let heavy = Tx::call(sender(2), 0, place(1), place(2).into_word().to_vec());
    assert_eq!(builder.try_push(&heavy.make()), Ok(PushOutcome::Full(Limit::Work)));
    let (transactions, built) = builder.finish().unwrap();
    let verified = execute_block(&rules, &state, &NONE_USED, &block, &transactions, &NEVER);
    assert_eq!(verified, Ok(built));
}
