//! The permissions send and deploy: votes, the lists of administrators, factories, and refusals that name their rule.

use std::time::Duration;

use alloy_primitives::hex;
use alloy_sol_types::{Revert, SolCall, SolError, SolValue};
use althing_execution::memory::MemoryState;
use althing_execution::{
    CHAIN_GOVERNANCE, CallOutcome, GOVERNANCE, GasEstimate, PERMISSION, SendPermission, Workers, alive_call, call,
    decode_revert_reason, estimate_gas, execute_block, execute_block_on, genesis_changes, status,
};
use althing_governance::abi::Lists::{addAccountsCall, isPermittedCall, listAccountsCall, removeAccountsCall};
use althing_governance::fisco_abi::{Accounts, Committee, TABLE_FACTORY, TableFactory};
use althing_governance::{ChangeRequest, Proposal, abi};
use althing_types::call::CallRequest;
use althing_types::genesis::Seat;
use althing_types::permissions::Grantees;
use althing_types::permissions::Permission::{self, Deploy, Send};
use althing_types::{Address, B256, StateReader, U256};

use super::genesis::genesis;
use super::permission::insert;
use super::support::*;
use super::system::{Chain, block_at, node};

/// Creates a contract from its input, and reverts without data if that fails.
const STRICT_FACTORY: &[u8] = &hex!("365f5f37 365f5ff0 600e57 5f5ffd 5b00");

impl Chain {
    /// Three of the four seats vote.
    pub(crate) fn permit(&mut self, permission: Permission, entries: &str) {
        let request = ChangeRequest::Permission(permission, Grantees::parse(permission, entries).unwrap());
        let proposal = Proposal::single(self.group().next_change(request));
        let input = abi::vote(&proposal, block_at(self.height)).to_vec();
        let codes = [1, 2, 3].map(|seat| self.code_and_reason(seat, input.clone()).0);
        assert_eq!(codes, [0, 0, 1]);
    }

    fn sends(&mut self, from: u8) -> u32 {
        self.call(sender(from), sender(250), vec![]).0
    }

    fn refusal(&mut self, from: u8, to: Option<Address>, input: Vec<u8>) -> (u32, String) {
        let (status, output, _) = self.transact(sender(from), to, input);
        (status, decode_revert_reason(&output).unwrap())
    }
}

fn entry(kind: &str, number: u8) -> String {
    format!("{kind}/{}", sender(number))
}

fn add(permission: Permission, accounts: impl IntoIterator<Item = Address>) -> Vec<u8> {
    addAccountsCall::new((permission.to_string(), accounts.into_iter().collect())).abi_encode()
}

fn remove(account: Address) -> Vec<u8> {
    removeAccountsCall::new((Send.to_string(), vec![account])).abi_encode()
}

/// Calls `target` with its own input, by CALL or DELEGATECALL. If that fails, it reverts with `own`.
fn wrapper(target: Address, delegates: bool, own: &[u8]) -> Vec<u8> {
    let (value, opcode): (&[u8], u8) = if delegates { (&[], 0xf4) } else { (&[0x5f], 0xf1) };
    let mut code = [
        &hex!("365f5f37 5f5f365f")[..],
        value,
        &[0x73],
        target.as_slice(),
        &[0x5a, opcode],
    ]
    .concat();
    let end = code.len() as u8 + 13;
    let length = own.len() as u8;
    code.extend([
        0x60,
        end,
        0x57,
        0x60,
        length,
        0x60,
        end + 2,
        0x5f,
        0x39,
        0x60,
        length,
        0x5f,
        0xfd,
        0x5b,
        0x00,
    ]);
    [&code, own].concat()
}

#[test]
fn only_named_accounts_send_until_a_vote_opens_the_group() {
    let mut chain = Chain::new();
    chain.permit(Send, &entry("account", 7));
    assert_eq!(chain.sends(7), status::OK);
    for to in [Some(sender(7)), Some(GOVERNANCE), None] {
        let (status, why) = chain.refusal(8, to, vec![]);
        assert_eq!(status, status::PERMISSION_DENIED);
        assert!(why.contains(&format!("{:#x} may not send: permission send", sender(8))));
    }
    chain.permit(Send, "everybody");
    assert_eq!(chain.sends(8), status::OK);
}

#[test]
fn seats_and_nodes_govern_a_group_that_admits_nobody() {
    let mut chain = Chain::new();
    chain.permit(Send, "nobody");
    assert_eq!(chain.sends(1), status::PERMISSION_DENIED, "a seat only governs");
    assert_eq!(chain.prove(1).0, 1);
    assert_eq!(chain.call(sender(9), sender(9), vec![]).0, status::OK);
    let governs = |chain: &mut Chain| chain.call(sender(5), GOVERNANCE, abi::state()).0;
    assert_eq!(governs(&mut chain), status::PERMISSION_DENIED);
    let seat = Committee::grantCommitteeMemberCall { user: sender(5) };
    chain.agree(CHAIN_GOVERNANCE, &seat.abi_encode());
    assert_eq!(governs(&mut chain), status::OK);
    let no_seat = Committee::revokeCommitteeMemberCall { user: sender(5) };
    chain.agree(CHAIN_GOVERNANCE, &no_seat.abi_encode());
    assert_eq!(governs(&mut chain), status::PERMISSION_DENIED);
}

#[test]
fn a_list_counts_while_its_administrator_is_named() {
    let mut chain = Chain::new();
    let first = entry("administrator", 5);
    let second = entry("administrator", 6);
    chain.permit(Send, &format!("{first},{second}"));
    let (_, why) = chain.refusal(1, Some(PERMISSION), add(Send, [sender(7)]));
    assert!(why.contains("is no administrator of permission send"), "{why}");
    assert_eq!(chain.code(5, PERMISSION, add(Send, [7, 8, 8, 9].map(sender))), 3);
    assert_eq!(chain.code(6, PERMISSION, add(Send, [sender(8)])), 1);
    assert_eq!(chain.code(6, PERMISSION, remove(sender(7))), 0, "not its own");
    assert_eq!(chain.code(5, PERMISSION, remove(sender(9))), 1);
    let senders = |chain: &mut Chain| [7, 8, 9].map(|from| chain.sends(from) == status::OK);
    assert_eq!(senders(&mut chain), [true, true, false]);
    chain.permit(Send, &format!("{first},{second},{}", entry("account", 7)));
    chain.permit(Send, &format!("{first},{second}"));
    assert_eq!(senders(&mut chain), [true, true, false], "votes leave the lists");
    chain.permit(Send, &second);
    assert_eq!(senders(&mut chain), [false, true, false]);
}

#[test]
fn a_list_of_thousands_leaves_the_governance_value_alone() {
    let mut chain = Chain::new();
    chain.permit(Send, &entry("administrator", 5));
    let before = chain.group();
    let accounts = (0..2_100).map(|n| sender(0).create(n)).collect::<Vec<_>>();
    for some in accounts.chunks(100) {
        assert_eq!(chain.code(5, PERMISSION, add(Send, some.to_vec())), 100);
    }
    assert_eq!(chain.group(), before);
    let mut ask = |input: Vec<u8>| chain.call(sender(5), PERMISSION, input).1;
    let page = ask(listAccountsCall::new((Send.to_string(), sender(5), 1_000)).abi_encode());
    assert_eq!(Vec::<Address>::abi_decode(&page).unwrap(), accounts[1_000..2_000]);
    for (account, expected) in [(accounts[2_099], true), (sender(8), false)] {
        let answer = ask(isPermittedCall::new((Send.to_string(), account)).abi_encode());
        assert_eq!(answer, expected.abi_encode());
    }
}

#[test]
fn a_list_that_changes_within_a_block_runs_alike_in_parallel() {
    let mut chain = Chain::new();
    chain.permit(Send, &entry("administrator", 5));
    chain.code(5, PERMISSION, add(Send, (10..40).map(sender)));
    let transfers = |nonce| (10..70).map(move |from| Tx::call(sender(from), nonce, place(from), vec![]).make());
    let changes = [(1, add(Send, (40..60).map(sender))), (2, remove(sender(10)))];
    let changes = changes.map(|(nonce, input)| Tx::call(sender(5), nonce, PERMISSION, input).gas(5_000_000).make());
    let all: Vec<_> = transfers(0).chain(changes).chain(transfers(1)).collect();
    let block = context(chain.height + 1);
    let workers = Workers::new(2, Duration::default).unwrap().eager();
    let serial = execute_block(&rules(), &chain.state, &NONE_USED, &block, &all, &NEVER).unwrap();
    let parallel = execute_block_on(Some(&workers), &rules(), &chain.state, &NONE_USED, &block, &all, &NEVER);
    assert_eq!(parallel.unwrap().0, serial);
    let passed = serial.receipts.iter().filter(|receipt| receipt.succeeded());
    assert_eq!(passed.count(), 30 + 2 + 49);
    assert_eq!(serial.usage[0].work, 21_000 + 2_100);
}

#[test]
fn a_pool_follows_the_genesis_and_takes_proofs_from_nodes() {
    let mut genesis = genesis(&[]);
    let account = sender(1);
    genesis.committee.seats = vec![Seat { account, weight: 1 }];
    let grantees = Grantees::parse(Send, &entry("account", 7)).unwrap();
    genesis.permissions.set(Send, grantees);
    let state = MemoryState::new(&genesis_changes(&genesis, B256::ZERO));
    let permission = SendPermission::of(&state).unwrap();
    let proof = alive_call(&node(1), 1, B256::ZERO, 1, &[]).to_vec();
    for (from, to, from_node, is_taken) in [
        (7, place(1), false, true),
        (8, place(1), true, false),
        (1, GOVERNANCE, false, true),
        (8, GOVERNANCE, true, true),
        (8, GOVERNANCE, false, false),
    ] {
        let transaction = Tx::call(sender(from), 0, to, proof.clone()).make();
        let refusal = permission.check(&transaction, from_node).unwrap();
        assert_eq!(refusal.is_none(), is_taken, "{from} {to} {from_node}");
    }
}

#[test]
fn pool_refuses_a_frozen_account_that_may_send() {
    let mut chain = Chain::new();
    chain.existing_account(7);
    chain.permit(Send, &entry("account", 7));
    let transaction = Tx::call(sender(7), 1, place(1), vec![]).make();
    let refusal = |chain: &Chain| {
        SendPermission::of(&chain.state)
            .unwrap()
            .check(&transaction, false)
            .unwrap()
    };
    assert!(refusal(&chain).is_none());
    chain.freeze_account(sender(7));
    assert!(refusal(&chain).unwrap().to_string().contains("is frozen"));
}

#[test]
fn an_estimate_needs_the_permission_send_and_a_call_does_not() {
    let mut chain = Chain::new();
    chain.permit(Send, "nobody");
    let request = CallRequest {
        from: sender(8),
        to: Some(sender(9)),
        ..CallRequest::default()
    };
    let outcome = chain.with_call_context(|context| call(context, &request));
    assert!(matches!(outcome, Ok(CallOutcome::Success { .. })));
    let Ok(GasEstimate::Revert { output, .. }) = chain.with_call_context(|context| estimate_gas(context, &request))
    else {
        panic!("it has an estimate");
    };
    assert!(decode_revert_reason(&output).unwrap().contains("permission send"));
}

#[test]
fn a_closed_deploy_admits_operators_but_no_row_of_one_seat() {
    let mut chain = Chain::new();
    chain.permit(Deploy, &entry("administrator", 5));
    chain.code(5, PERMISSION, add(Deploy, [sender(6)]));
    chain.agree(
        CHAIN_GOVERNANCE,
        &Accounts::grantOperatorCall { user: sender(7) }.abi_encode(),
    );
    chain.agree(PERMISSION, &insert("_sys_tables_", &sender(8).to_string()));
    for from in [5, 6, 7] {
        chain.deploy(sender(from), STORE);
    }
    let (status, why) = chain.refusal(8, None, init_code(STORE));
    assert!(
        status == status::PERMISSION_DENIED && why.contains("permission deploy"),
        "{why}"
    );
    let table = TableFactory::createTableCall::new(("t".into(), "key".into(), "value".into())).abi_encode();
    assert_eq!(
        [8, 6].map(|from| chain.code(from, TABLE_FACTORY, table.clone())),
        [-50_000, 0]
    );
}

#[test]
fn a_factory_is_the_address_that_creates_and_not_its_code() {
    let mut chain = Chain::new();
    let factory = chain.deploy(sender(7), STRICT_FACTORY);
    let [listed, borrower] = [0, 1].map(|_| chain.deploy(sender(7), &wrapper(factory, true, &[])));
    let caller = chain.deploy(sender(7), &wrapper(factory, false, &[]));
    chain.permit(Deploy, &format!("factory/{factory},factory/{listed}"));
    for to in [factory, listed, caller] {
        assert_eq!(chain.call(sender(8), to, init_code(STORE)).0, status::OK);
    }
    let (_, why) = chain.refusal(8, Some(borrower), init_code(STORE));
    assert!(why.contains(&format!("contract {borrower:#x} is no factory")), "{why}");
    // The product's constructor may create. Code that it borrows may not, nor may the product later.
    assert_eq!(chain.call(sender(8), factory, STRICT_FACTORY).0, status::OK);
    assert_eq!(
        chain.call(sender(8), factory, wrapper(factory, true, &[])).0,
        status::REVERT
    );
    let nonce = chain.state.account(&factory).unwrap().unwrap().nonce;
    chain.call(sender(8), factory, init_code(STRICT_FACTORY));
    let (_, why) = chain.refusal(8, Some(created_by(factory, nonce as u8)), vec![]);
    assert!(why.contains("is no factory"), "{why}");
}

#[test]
fn a_refusal_is_named_beside_the_contract_s_own_error() {
    let mut chain = Chain::new();
    let factory = chain.deploy(sender(7), STRICT_FACTORY);
    let mut text = Revert::from("Create2: Failed on deploy").abi_encode();
    text[..4].copy_from_slice(&evm_hash(b"Error(string)")[..4]);
    let with_text = chain.deploy(sender(7), &wrapper(factory, false, &text));
    let with_code = chain.deploy(sender(7), &wrapper(factory, false, &[0xab; 4]));
    // The inner proxy ignores the failure, and the outer one then reverts for a reason of its own.
    let lenient = chain.deploy(sender(7), &[&proxy(factory)[..33], &[0]].concat());
    let unrelated = chain.deploy(sender(7), &proxy(lenient));
    chain.permit(Deploy, "nobody");
    for (to, own) in [(with_text, "Create2: Failed on deploy"), (with_code, "0xabababab")] {
        let (status, why) = chain.refusal(8, Some(to), vec![]);
        let expected = format!("{own}; after this refusal: account {:#x} may not deploy", sender(8));
        assert!(status == status::REVERT && why.starts_with(&expected), "{why}");
    }
    let (status, output, _) = chain.call(sender(8), unrelated, U256::MAX.to_be_bytes::<32>().repeat(3));
    assert_eq!((status, output.len()), (status::REVERT, 0));
}
