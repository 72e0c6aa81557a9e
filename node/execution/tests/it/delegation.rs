//! EIP-7702 and its rights. Only accounts of the standard edition can sign an authorisation.

use std::sync::Arc;

use alloy_consensus::{SignableTransaction, TxEip7702};
use alloy_eips::eip2718::Encodable2718;
use alloy_eips::eip7702::{Authorization, SignedAuthorization};
use alloy_primitives::{Signature, hex};
use alloy_sol_types::{SolCall, sol};
use althing_crypto::{Signer, SmSuite};
use althing_execution::{
    BlockBuilder, CHAIN_GOVERNANCE, CallContext, CallOutcome, ExecutedBlock, ExecutionError, GOVERNANCE, GasEstimate,
    InvalidReason, LIFE_CYCLE, Limit, PERMISSION, PushOutcome, Rules, call, check_stateless, create_access_list,
    decode_revert_reason, estimate_gas, execute_block, is_replay_protected, status,
};
use althing_governance::abi::Lists::addAccountsCall;
use althing_governance::abi::{aliveCall, decode_result, withdrawAllCall};
use althing_governance::fisco_abi::Cns;
use althing_types::call::{BlockOverrides, CallRequest, StateOverrides};
use althing_types::genesis::EvmHash;
use althing_types::permissions::Permission;
use althing_types::{Address, Bytes, FiscoRequest, RecoveredTransaction, StateReader, Transaction, U256};

use crate::suite::lifecycle::{freeze, unfreeze};
use crate::suite::permission::{grant_write, insert};
use crate::suite::support::*;
use crate::suite::system::{BLOCK, Chain};

sol! {
    function grantCommitteeMember(address user) returns (int256);
    function grantOperator(address user) returns (int256);
    function unfreezeAccount(address account) returns (int256);
}

/// The key of the account that delegates.
const SECRET: [u8; 32] = [0x77; 32];

pub(crate) fn owner() -> Address {
    suite().account_key_of(&SECRET).unwrap().address()
}

fn signed_for(chain_id: u64, address: Address, nonce: u64) -> SignedAuthorization {
    let unsigned = Authorization {
        chain_id: U256::from(chain_id),
        address,
        nonce,
    };
    let signature = suite()
        .account_key_of(&SECRET)
        .unwrap()
        .sign(&unsigned.signature_hash());
    let is_odd = signature.signer == Signer::OddY(true);
    unsigned.into_signed(Signature::new(signature.r, signature.s, is_odd))
}

pub(crate) fn to(delegate: Address, nonce: u64) -> SignedAuthorization {
    signed_for(CHAIN_ID, delegate, nonce)
}

pub(crate) fn unsigned(nonce: u64, to: Address, input: &[u8], list: &[SignedAuthorization]) -> TxEip7702 {
    TxEip7702 {
        chain_id: CHAIN_ID,
        nonce,
        gas_limit: GAS,
        to,
        input: Bytes::copy_from_slice(input),
        authorization_list: list.to_vec(),
        ..TxEip7702::default()
    }
}

fn from(sender: Address, transaction: TxEip7702) -> RecoveredTransaction {
    recovered(transaction.into_signed(no_signature()).into(), sender)
}

fn designator(delegate: Address) -> Bytes {
    [&hex!("ef0100")[..], delegate.as_slice()].concat().into()
}

impl Chain {
    /// A transaction of type 4 in a block of its own.
    fn carry(&mut self, sender: Address, to: Address, input: &[u8], list: &[SignedAuthorization]) -> ExecutedBlock {
        self.height += 1;
        let block = [from(sender, unsigned(self.nonce_of(sender), to, input, list))];
        let executed = execute_block(&rules(), &self.state, &NONE_USED, &context(self.height), &block, &NEVER).unwrap();
        self.state.apply(&executed.changes);
        for account in [sender, owner()] {
            self.nonces.insert(account, self.nonce_of(account));
        }
        executed
    }

    /// The status of a transaction of `sender(by)` that only sets the owner's delegate.
    fn delegate(&mut self, by: u8, delegate: Address) -> u32 {
        let list = [to(delegate, self.nonce_of(owner()))];
        self.carry(sender(by), sender(250), &[], &list).receipts[0].status
    }

    fn nonce_of(&self, account: Address) -> u64 {
        self.state.account(&account).unwrap().map_or(0, |account| account.nonce)
    }

    fn owner_s_code(&self) -> Bytes {
        let account = self.state.account(&owner()).unwrap();
        account.map_or_else(Bytes::new, |account| self.state.code(&account.code_hash).unwrap())
    }
}

/// A chain on which the owner has delegated to this code, which `sender(7)` manages; and the address of the code.
fn delegated(code: &[u8]) -> (Chain, Address) {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), code);
    assert_eq!(chain.delegate(8, contract), status::OK);
    (chain, contract)
}

#[test]
fn delegate_runs_on_the_account_s_storage_until_cleared() {
    let mut chain = Chain::new();
    let store = chain.deploy(sender(7), STORE);
    let executed = chain.carry(sender(8), owner(), &words(&[1, 2]), &[to(store, 0)]);
    assert_eq!(executed.receipts[0].consensus_bytes()[0], 4);
    assert_eq!((chain.owner_s_code(), chain.nonce_of(owner())), (designator(store), 1));
    // In a later block the delegation comes from the state.
    assert_eq!(chain.call(sender(9), owner(), words(&[3, 4])).0, status::OK);
    assert_eq!((chain.slots(owner()), chain.slots(store)), (2, 0));
    assert_eq!(chain.delegate(8, Address::ZERO), status::OK);
    chain.call(sender(9), owner(), words(&[5, 6]));
    assert_eq!((chain.owner_s_code(), chain.slots(owner())), (Bytes::new(), 2));
}

#[test]
fn an_account_that_may_not_send_acts_through_no_delegate() {
    let (mut chain, store) = delegated(STORE);
    chain.permit(Permission::Send, &format!("account/{}", sender(8)));
    let (status, output, _) = chain.call(sender(8), owner(), words(&[1, 2]));
    assert_eq!(status, status::PERMISSION_DENIED);
    let why = decode_revert_reason(&output).unwrap();
    assert!(why.contains(&format!("{:#x} may not send", owner())), "{why}");
    assert_eq!(chain.delegate(9, Address::ZERO), status::PERMISSION_DENIED);
    assert_eq!(chain.owner_s_code(), designator(store));
    assert_eq!(chain.delegate(8, Address::ZERO), status::OK);
    assert_eq!(chain.delegate(8, store), status::PERMISSION_DENIED);
    chain.permit(Permission::Send, &format!("account/{},account/{}", sender(8), owner()));
    assert_eq!(chain.delegate(8, store), status::OK);
    assert_eq!(chain.call(sender(8), owner(), words(&[1, 2])).0, status::OK);
}

#[test]
fn invalid_authorisations_are_skipped_and_the_last_one_wins() {
    let mut chain = Chain::new();
    let valid = to(place(2), 0);
    let order = U256::from_be_bytes(hex!("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141"));
    let changed = |parity, s| SignedAuthorization::new_unchecked(valid.inner().clone(), parity, valid.r(), s);
    let invalid = [
        signed_for(CHAIN_ID + 1, place(2), 0),
        to(place(2), 1),
        changed(valid.y_parity() + 2, valid.s()),
        changed(1 - valid.y_parity(), order - valid.s()),
        changed(0, U256::ZERO),
    ];
    let executed = chain.carry(sender(8), sender(9), &[], &invalid);
    assert_eq!(executed.receipts[0].status, status::OK);
    assert_eq!(executed.changes.accounts.len(), 1, "the sender alone");
    // They stay although the call reverts.
    let executed = chain.carry(sender(8), place(2), &[], &[valid.clone(), to(place(1), 1), valid]);
    assert_eq!(executed.receipts[0].status, status::REVERT);
    assert_eq!(
        (chain.owner_s_code(), executed.changes.code.len()),
        (designator(place(1)), 1)
    );
}

#[test]
fn account_with_a_contract_s_code_is_not_delegated() {
    let state = state_with(&[(owner(), STORE)]);
    let executed = execute(
        &state,
        &[from(sender(8), unsigned(0, sender(9), &[], &[to(place(1), 1)]))],
    )
    .unwrap();
    assert!(!executed.changes.accounts.contains_key(&owner()));
}

#[test]
fn authorisation_for_chain_0_is_valid_and_unprotected() {
    let of = |chain_id| {
        from(
            sender(8),
            unsigned(0, sender(9), &[], &[signed_for(chain_id, place(1), 0)]),
        )
    };
    assert!(is_replay_protected(&of(CHAIN_ID).transaction) && !is_replay_protected(&of(0).transaction));
    assert_eq!(execute(&state_with(&[]), &[of(0)]).unwrap().changes.code.len(), 1);
}

#[test]
fn empty_list_is_no_transaction() {
    let raw = unsigned(0, sender(9), &[], &[])
        .into_signed(no_signature())
        .encoded_2718();
    let refused = Transaction::decode(raw.into(), suite().hash_fn()).unwrap_err();
    assert!(refused.to_string().contains("at least one authorisation"), "{refused}");
}

#[test]
fn gas_is_refunded_only_for_an_account_that_exists() {
    let carrying = |nonce| from(sender(8), unsigned(nonce, sender(9), &[], &[to(place(1), nonce)]));
    let touch = Tx::call(sender(7), 0, owner(), vec![]).make();
    let executed = execute(&state_with(&[]), &[touch, carrying(0), carrying(1)]).unwrap();
    let gas: Vec<u64> = executed.receipts.iter().map(|receipt| receipt.gas_used).collect();
    // A refund is at most a fifth.
    assert_eq!(gas, [21_000, 46_000, 36_800]);
    assert_eq!(each(&executed, |usage| usage.work), [21_000, 67_000, 67_000]);
}

#[test]
fn list_beyond_the_work_limit_is_invalid() {
    let one = to(place(1), 0);
    let of = |count| from(sender(8), unsigned(0, sender(9), &[], &vec![one.clone(); count]));
    assert_eq!(check_stateless(&rules(), &LIMITS, &ids(), &of(434).transaction), Ok(()));
    let reason = InvalidReason::IntrinsicWork {
        needed: 21_000 + 46_000 * 435,
        accepted: LIMITS.resources.transaction_work,
    };
    let refused = check_stateless(&rules(), &LIMITS, &ids(), &of(435).transaction);
    assert_eq!(refused, Err(reason.clone()));
    let refused = execute(&state_with(&[]), &[of(435)]);
    assert_eq!(refused, Err(ExecutionError::InvalidTransaction { index: 0, reason }));
}

#[test]
fn delegation_is_undone_when_its_transaction_does_not_fit() {
    let (chain, _) = delegated(STORE);
    // Skipped before any signature is recovered, but work all the same.
    let filler = vec![signed_for(1, place(1), 0); 430];
    let block = context(chain.height + 1);
    let mut builder = BlockBuilder::new(&rules(), &chain.state, &NONE_USED, &block, &NEVER);
    for nonce in 0..6 {
        let own = to(place(2), if nonce == 5 { 1 } else { u64::MAX });
        let list = [&filler[..], &[own]].concat();
        let outcome = builder.try_push(&from(sender(20), unsigned(nonce, sender(9), &[], &list)));
        assert_eq!(outcome.unwrap() == PushOutcome::Full(Limit::Work), nonce == 5);
    }
    let write = Tx::call(sender(21), 0, owner(), words(&[1, 2])).make();
    builder.try_push(&write).unwrap();
    let (transactions, built) = builder.finish().unwrap();
    assert_eq!(built.changes.storage.len(), 1, "the old delegate ran");
    let verified = execute_block(&rules(), &chain.state, &NONE_USED, &block, &transactions, &NEVER);
    assert_eq!(verified, Ok(built));
}

#[test]
fn delegated_account_sends_in_both_formats() {
    let (mut chain, _) = delegated(STORE);
    assert_eq!(chain.call(owner(), sender(9), vec![]).0, status::OK);
    // Its own transaction has taken nonce 2 when the authorisation is checked.
    chain.carry(owner(), sender(9), &[], &[to(place(2), 3)]);
    assert_eq!(
        (chain.owner_s_code(), chain.nonce_of(owner())),
        (designator(place(2)), 4)
    );
    let request = FiscoRequest {
        block_limit: 500,
        to: sender(9).into(),
        chain_id: ids().chain,
        group_id: 1,
        ..FiscoRequest::default()
    };
    let transaction = signed(&request, &SECRET);
    let sender = owner();
    let executed = execute(&chain.state, &[RecoveredTransaction { transaction, sender }]).unwrap();
    assert_eq!(executed.receipts[0].status, status::OK);
}

#[test]
fn signer_needs_the_right_to_deploy_but_not_to_clear() {
    let (mut chain, store) = delegated(STORE);
    chain.agree(PERMISSION, &insert("_sys_tables_", &format!("{:#x}", owner())));
    // The owner's right is not the signer's. The clearing before it is not applied either.
    let executed = chain.carry(sender(8), sender(9), &[], &[to(Address::ZERO, 1), to(place(2), 2)]);
    let reason = decode_revert_reason(&executed.receipts[0].output).unwrap();
    assert!(reason.contains(&format!("{:#x} may not deploy", sender(8))), "{reason}");
    assert_eq!(executed.receipts[0].status, status::PERMISSION_DENIED);
    assert_eq!((chain.owner_s_code(), chain.nonce_of(owner())), (designator(store), 1));
    assert_eq!(chain.call(sender(8), owner(), words(&[1, 2])).0, status::OK);
    assert_eq!(chain.delegate(8, Address::ZERO), status::OK);
    assert!(chain.owner_s_code().is_empty());

    let mut chain = Chain::new();
    chain.agree(CHAIN_GOVERNANCE, &grantOperatorCall { user: sender(8) }.abi_encode());
    assert_eq!(chain.delegate(8, place(2)), status::OK);
    assert_eq!(chain.owner_s_code(), designator(place(2)), "the owner needs no right");
}

#[test]
fn frozen_account_is_not_acted_for_and_can_only_be_cleared() {
    let (mut chain, store) = delegated(STORE);
    let between = chain.deploy(sender(7), &proxy(owner()));
    chain.freeze_account(owner());
    let (found, output, _) = chain.call(sender(8), owner(), words(&[1, 2]));
    assert_eq!(found, status::ACCOUNT_FROZEN);
    assert!(
        decode_revert_reason(&output)
            .unwrap()
            .contains(&format!("{:#x}", owner()))
    );
    chain.call(sender(8), between, words(&[1, 2, 0]));
    assert_eq!(chain.slots(owner()), 0);
    assert_eq!(chain.delegate(8, place(2)), status::ACCOUNT_FROZEN);
    assert_eq!(chain.owner_s_code(), designator(store));

    chain.agree(CHAIN_GOVERNANCE, &unfreezeAccountCall { account: owner() }.abi_encode());
    chain.call(sender(8), between, words(&[1, 2, 0]));
    assert_eq!(chain.slots(owner()), 1);
    chain.freeze_account(owner());
    assert_eq!(chain.delegate(8, Address::ZERO), status::OK);
    assert!(chain.owner_s_code().is_empty());
}

#[test]
fn frozen_signer_carries_no_authorisation() {
    let mut chain = Chain::new();
    let signer = chain.existing_account(8);
    chain.freeze_account(signer);
    for (recipient, input) in [(sender(9), &[][..]), (GOVERNANCE, &aliveCall::SELECTOR[..])] {
        let executed = chain.carry(signer, recipient, input, &[to(place(2), 0)]);
        assert_eq!(executed.receipts[0].status, status::ACCOUNT_FROZEN);
        assert_eq!(chain.nonce_of(owner()), 0);
    }
}

#[test]
fn frozen_contract_does_not_run_through_a_delegation() {
    let (mut chain, store) = delegated(STORE);
    let between = chain.deploy(sender(7), &proxy(owner()));
    chain.code(7, LIFE_CYCLE, freeze(store));
    assert_eq!(
        chain.call(sender(8), owner(), words(&[1, 2])).0,
        status::CONTRACT_FROZEN
    );
    chain.call(sender(8), between, words(&[1, 2, 0]));
    assert_eq!(chain.slots(owner()), 0);
    assert_eq!(chain.call(owner(), sender(9), vec![]).0, status::OK, "it still sends");
    chain.code(7, LIFE_CYCLE, unfreeze(store));
    assert_eq!(chain.call(sender(8), owner(), words(&[1, 2])).0, status::OK);
}

#[test]
fn delegated_account_has_no_manager_and_no_write_list() {
    let (mut chain, store) = delegated(STORE);
    assert_eq!(chain.code(1, LIFE_CYCLE, freeze(owner())), -51_903);
    assert_eq!(chain.code(1, PERMISSION, grant_write(owner(), sender(1))), -51_003);
    // The delegate's list guards the delegate's own storage.
    chain.code(7, PERMISSION, grant_write(store, sender(7)));
    assert_eq!(
        chain.call(sender(8), store, words(&[1, 2])).0,
        status::PERMISSION_DENIED
    );
    assert_eq!(chain.call(sender(8), owner(), words(&[1, 2])).0, status::OK);
}

#[test]
fn destroyed_contract_leaves_no_write_list() {
    // Creates a contract, passes the input to 0x1005, and calls the new contract, which destroys itself.
    let batch = [
        &hex!("6b")[..],
        &init_code(DESTROYER)[..],
        &hex!("5f52 600c60145ff0 365f5f37 5f5f365f5f6110055af150 5f5f5f5f5f855af1")[..],
    ];
    let (mut chain, _) = delegated(&batch.concat());
    // The delegation and the transaction each use a nonce.
    let contract = created_by(owner(), 2);
    assert_eq!(
        chain.call(owner(), owner(), grant_write(contract, owner())).0,
        status::OK
    );
    assert_eq!(chain.state.account(&contract).unwrap(), None);
    assert_eq!(chain.slots(PERMISSION), 0);
}

#[test]
fn delegated_account_gets_no_table_right_from_its_caller() {
    // Passes the input to 0x1004, and returns the result.
    let (mut chain, delegate) = delegated(&hex!("365f5f37 60205f365f5f6110045af1 60205ff3"));
    chain.agree(PERMISSION, &insert("_sys_cns_", &sender(7).to_string()));
    let name = Cns::insertCall::new(("Shop".into(), "1".into(), place(1).to_string(), String::new()));
    assert_eq!(chain.code(7, delegate, name.abi_encode()), -50_000);
    chain.agree(PERMISSION, &insert("_sys_cns_", &delegate.to_string()));
    assert_eq!(chain.code(7, owner(), name.abi_encode()), -50_000);
    assert_eq!(chain.code(7, delegate, name.abi_encode()), 1);
}

#[test]
fn delegation_lends_neither_a_write_right_nor_a_seat() {
    let (mut chain, store) = delegated(STORE);
    chain.code(7, PERMISSION, grant_write(store, owner()));
    let writer = chain.deploy(sender(7), &proxy(store));
    chain.delegate(8, writer);
    chain.call(sender(8), owner(), words(&[1, 2, 0]));
    assert_eq!(chain.slots(store), 0);
    chain.call(owner(), owner(), words(&[1, 2, 0]));
    assert_eq!(chain.slots(store), 1);

    chain.agree(
        CHAIN_GOVERNANCE,
        &grantCommitteeMemberCall { user: owner() }.abi_encode(),
    );
    let voter = chain.deploy(sender(7), &forwarder(GOVERNANCE));
    chain.delegate(8, voter);
    let before = chain.group();
    let call = withdrawAllCall::new((chain.height, BLOCK)).abi_encode();
    for signer in [sender(8), owner()] {
        let (_, output, _) = chain.call(signer, owner(), call.clone());
        assert_eq!(decode_result(&output).unwrap().1, "NoSeat");
        assert_eq!(chain.group(), before);
    }
    chain.call(owner(), GOVERNANCE, call);
    assert_ne!(chain.group(), before, "the delegation does not silence the seat");
}

#[test]
fn delegate_of_an_administrator_changes_no_list() {
    let (mut chain, _) = delegated(&forwarder(PERMISSION));
    chain.permit(Permission::Deploy, &format!("administrator/{:#x}", owner()));
    let add = addAccountsCall::new(("deploy".into(), vec![sender(8)])).abi_encode();
    for signer in [sender(8), owner()] {
        let (_, output, _) = chain.call(signer, owner(), add.clone());
        assert!(String::from_utf8_lossy(&output).contains("is a delegation"), "{output}");
    }
    assert_eq!(chain.call(owner(), PERMISSION, add).1[..], word(1));
}

#[test]
fn delegation_reaches_no_built_in_contract_and_no_other_one() {
    let mut chain = Chain::new();
    let identity = Address::with_last_byte(4);
    for (delegate, expected) in [
        (CHAIN_GOVERNANCE, status::BAD_INSTRUCTION),
        (owner(), status::BAD_INSTRUCTION),
        (identity, status::OK),
    ] {
        chain.delegate(8, delegate);
        let (found, output, _) = chain.call(sender(1), owner(), grantOperatorCall { user: sender(9) }.abi_encode());
        assert_eq!((found, output), (expected, Bytes::new()), "{delegate}");
    }
}

#[test]
fn calls_and_estimates_apply_authorisations() {
    let state = state_with(&[(place(1), STORE)]);
    let context = CallContext {
        rules: &rules(),
        state: &state,
        block: &context(1),
        state_overrides: &StateOverrides::default(),
        block_overrides: &BlockOverrides::default(),
        gas_cap: GAS,
        cancel: &NEVER,
    };
    let request = CallRequest {
        to: Some(owner()),
        input: words(&[1, 2]).into(),
        authorizations: vec![to(place(1), 0)],
        ..CallRequest::default()
    };
    assert!(matches!(call(&context, &request), Ok(CallOutcome::Success { logs, .. }) if logs.len() == 1));
    let Ok(GasEstimate::Gas(gas_limit)) = estimate_gas(&context, &request) else {
        panic!("no estimate");
    };
    let asked = unsigned(0, owner(), &request.input, &request.authorizations);
    let executed = execute(&state, &[from(sender(8), TxEip7702 { gas_limit, ..asked })]).unwrap();
    assert_eq!(executed.changes.storage.len(), 1);

    let elsewhere = CallRequest {
        to: Some(sender(9)),
        ..request
    };
    assert!(create_access_list(&context, &elsewhere).unwrap().access_list.is_empty());
    let sm = CallContext {
        rules: &Rules::of_version(1, Arc::new(SmSuite), EvmHash::Keccak256).unwrap(),
        ..context
    };
    let to_owner = CallRequest {
        to: Some(owner()),
        ..elsewhere
    };
    assert!(matches!(call(&sm, &to_owner), Ok(CallOutcome::Success { logs, .. }) if logs.is_empty()));
}
