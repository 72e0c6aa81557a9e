//! 0x1007: who freezes contracts.

use alloy_primitives::{I256, hex};
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_execution::{LIFE_CYCLE, PERMISSION, status};
use althing_governance::{AccessRule, abi};
use althing_types::Address;

use super::permission::{grant_write, revoke_write};
use super::support::*;
use super::system::{Chain, block_at, first_id, vote_call};

sol! {
    function freeze(address target) returns (int256);
    function unfreeze(address target) returns (int256);
    function grantManager(address target, address account) returns (int256);
    function revokeManager(address target, address account) returns (int256);
    function getStatus(address target) view returns (int256, string);
    function listManager(address target) view returns (int256, address[]);
}

pub(crate) fn freeze(target: Address) -> Vec<u8> {
    freezeCall { target }.abi_encode()
}

pub(crate) fn unfreeze(target: Address) -> Vec<u8> {
    unfreezeCall { target }.abi_encode()
}

pub(crate) fn grant(target: Address, account: Address) -> Vec<u8> {
    grantManagerCall { target, account }.abi_encode()
}

pub(crate) fn revoke(target: Address, account: Address) -> Vec<u8> {
    revokeManagerCall { target, account }.abi_encode()
}

impl Chain {
    pub(super) fn managers(&mut self, target: Address) -> (i64, Vec<Address>) {
        let (_, output, _) = self.call(sender(200), LIFE_CYCLE, listManagerCall { target }.abi_encode());
        let (code, managers) = <(I256, Vec<Address>)>::abi_decode_params(&output).unwrap();
        (code.as_i64(), managers)
    }

    fn status(&mut self, target: Address) -> String {
        let (_, output, _) = self.call(sender(200), LIFE_CYCLE, getStatusCall { target }.abi_encode());
        let (code, text) = <(I256, String)>::abi_decode_params(&output).unwrap();
        assert_eq!(code, I256::ZERO);
        text
    }
}

/// Returns a constructor that creates a child with CREATE, and returns one byte of code.
fn parent_init_code() -> Vec<u8> {
    [
        &hex!("6b")[..],
        &init_code(DESTROYER)[..],
        &hex!("5f52 600c60145ff0 60015ff3")[..],
    ]
    .concat()
}

#[test]
fn status_pays_for_reading_an_account_from_the_disk() {
    let mut chain = Chain::new();
    let [existing, absent] = [place(2), place(99)].map(|target| {
        let (found, _, executed) = chain.call(sender(200), LIFE_CYCLE, getStatusCall { target }.abi_encode());
        assert_eq!(found, status::OK);
        executed.usage[0].work as i64 - executed.gas_used as i64
    });
    assert_eq!(existing - absent, 5_900);
}

#[test]
fn only_a_manager_of_a_create2_factory_manages_what_it_creates() {
    let mut chain = Chain::new();
    let factory = chain.deploy(sender(7), FACTORY);
    let init = parent_init_code();
    for (by, managers) in [(7_u8, vec![sender(7)]), (8, vec![])] {
        let salt = word(by.into());
        assert_eq!(
            chain.call(sender(by), factory, [&salt[..], &init].concat()).0,
            status::OK
        );
        let made = created2(factory, salt, &init);
        assert_eq!(chain.managers(made), (0, managers.clone()));
        assert_eq!(chain.managers(created_by(made, 1)), (0, managers));
    }
}

#[test]
fn only_a_manager_of_a_create_factory_manages_what_it_creates() {
    let mut chain = Chain::new();
    let factory = chain.deploy(sender(7), &hex!("365f5f37 365f5ff0"));
    for (nonce, by, managers) in [(1, 7, vec![sender(7)]), (2, 8, vec![])] {
        assert_eq!(chain.call(sender(by), factory, parent_init_code()).0, status::OK);
        let made = created_by(factory, nonce);
        assert_eq!(chain.managers(made), (0, managers.clone()));
        assert_eq!(chain.managers(created_by(made, 1)), (0, managers));
    }
}

#[test]
fn deployer_manages_what_the_constructor_creates() {
    let mut chain = Chain::new();
    let (_, _, executed) = chain.transact(sender(7), None, parent_init_code());
    let parent = executed.receipts[0].contract_address().unwrap();
    assert_eq!(chain.managers(created_by(parent, 1)), (0, vec![sender(7)]));
}

#[test]
fn a_creation_that_is_reverted_leaves_no_manager() {
    let mut chain = Chain::new();
    let slots = chain.slots(LIFE_CYCLE);
    let factory = chain.deploy(sender(7), FACTORY);
    // The proxy reverts because the word at 64 is not zero.
    let caller = chain.deploy(sender(7), &proxy(factory));
    let input = [&word(1)[..], &init_code(&[0xfe; 90])].concat();
    assert_eq!(chain.call(sender(7), caller, input).0, status::REVERT);
    assert_eq!(chain.slots(LIFE_CYCLE), slots + 2);
    // Nor one that leaves no code.
    let (status, _, executed) = chain.transact(sender(8), None, vec![0]);
    assert_eq!((status, executed.receipts[0].contract.len()), (status::OK, 20));
    assert_eq!(chain.slots(LIFE_CYCLE), slots + 2);
}

#[test]
fn managers_and_votes_freeze_and_others_do_not() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    assert_eq!(chain.status(contract), "available");
    for (by, input, code) in [
        (9, freeze(contract), -51_905),
        (7, unfreeze(contract), -51_901),
        (7, freeze(contract), 1),
        (9, freeze(contract), -51_905),
        (7, freeze(contract), -51_900),
        (1, unfreeze(contract), 0),
        (2, unfreeze(contract), 0),
        (3, unfreeze(contract), 1),
        (2, freeze(contract), 0),
        (7, freeze(contract), 1),
    ] {
        assert_eq!(chain.code(by, LIFE_CYCLE, input), code);
    }
    assert_eq!(
        chain.status(contract),
        "frozen: its calls are refused until a manager or a vote unfreezes it"
    );
    assert_eq!(chain.code(7, LIFE_CYCLE, unfreeze(contract)), 1);
}

#[test]
fn freeze_is_refused_for_non_contracts_and_system_contracts() {
    let mut chain = Chain::new();
    for (target, code, text) in [
        (sender(99), -51_904, "unknown: nothing is at this address"),
        (
            sender(1),
            -51_903,
            "no contract: an account, or the ledger itself, is at this address",
        ),
        (
            LIFE_CYCLE,
            -51_903,
            "no contract: an account, or the ledger itself, is at this address",
        ),
        (
            althing_execution::GOVERNANCE,
            -51_903,
            "no contract: an account, or the ledger itself, is at this address",
        ),
    ] {
        chain.existing_account(1);
        assert_eq!(chain.code(1, LIFE_CYCLE, freeze(target)), code);
        assert_eq!(chain.code(1, LIFE_CYCLE, unfreeze(target)), code);
        assert_eq!(chain.code(1, LIFE_CYCLE, grant(target, sender(8))), code);
        assert_eq!(chain.code(1, LIFE_CYCLE, revoke(target, sender(8))), code);
        assert_eq!(chain.managers(target), (code, vec![]));
        assert_eq!(chain.status(target), text);
    }
}

#[test]
fn managers_make_managers_and_the_last_one_stays() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    for (by, input, code) in [
        (8, grant(contract, sender(8)), -51_905),
        (7, grant(contract, sender(7)), -51_902),
        (7, revoke(contract, sender(7)), -51_907),
        (7, revoke(contract, sender(8)), -51_907),
        (7, grant(contract, sender(8)), 1),
        (8, grant(contract, sender(9)), 1),
        (8, grant(contract, sender(10)), 1),
        (7, grant(contract, sender(10)), -51_902),
        (9, revoke(contract, sender(11)), -51_906),
        (9, revoke(contract, sender(7)), 1),
        (7, freeze(contract), -51_905),
    ] {
        assert_eq!(chain.code(by, LIFE_CYCLE, input), code);
    }
    assert_eq!(chain.managers(contract), (0, vec![sender(10), sender(8), sender(9)]));
    for gone in [8, 9] {
        assert_eq!(chain.code(10, LIFE_CYCLE, revoke(contract, sender(gone))), 1);
    }
    assert_eq!(chain.managers(contract), (0, vec![sender(10)]));
    assert_eq!(chain.slots(LIFE_CYCLE), 1);
}

#[test]
fn genesis_contract_has_no_manager_until_a_vote_grants_one() {
    let mut chain = Chain::new();
    let contract = place(1);
    assert_eq!(chain.managers(contract), (0, vec![]));
    assert_eq!(chain.code(7, LIFE_CYCLE, freeze(contract)), -51_905);
    assert_eq!(chain.code(1, LIFE_CYCLE, revoke(contract, sender(7))), -51_906);
    chain.agree(LIFE_CYCLE, &grant(contract, sender(7)));
    assert_eq!(chain.code(7, LIFE_CYCLE, freeze(contract)), 1);
}

#[test]
fn committee_takes_a_contract_from_a_manager_that_resists() {
    let mut chain = Chain::new();
    // The manager has a seat, and tries to forestall the vote with a freeze that it could lift again.
    let contract = chain.deploy(sender(4), STORE);
    assert_eq!(chain.code(4, LIFE_CYCLE, freeze(contract)), 1);
    chain.agree(LIFE_CYCLE, &freeze(contract));
    assert_eq!(chain.code(1, LIFE_CYCLE, freeze(contract)), -51_900);
    chain.agree(LIFE_CYCLE, &grant(contract, sender(7)));
    for input in [
        unfreeze(contract),
        grant(contract, sender(8)),
        revoke(contract, sender(7)),
    ] {
        assert_eq!(chain.code(7, LIFE_CYCLE, input.clone()), -51_905);
        assert_eq!(chain.code(4, LIFE_CYCLE, input), 0);
    }
    assert_eq!(
        chain.status(contract),
        "frozen: its calls are refused until a vote unfreezes it"
    );
    assert_eq!(chain.call(sender(4), contract, vec![]).0, status::CONTRACT_FROZEN);
    chain.agree(LIFE_CYCLE, &revoke(contract, sender(4)));
    assert_eq!(
        [1, 2].map(|seat| chain.code(seat, LIFE_CYCLE, unfreeze(contract))),
        [0, 1]
    );
    assert_eq!(chain.managers(contract), (0, vec![sender(7)]));
    assert_eq!(chain.slots(LIFE_CYCLE), 1, "no contract is counted as frozen");
}

#[test]
fn new_manager_replaces_a_stolen_writer_before_the_unfreeze() {
    let mut chain = Chain::new();
    let thief = sender(7);
    let contract = chain.deploy(thief, STORE);
    assert_eq!(chain.code(7, PERMISSION, grant_write(contract, thief)), 1);
    for input in [freeze(contract), grant(contract, sender(8)), revoke(contract, thief)] {
        chain.agree(LIFE_CYCLE, &input);
    }
    assert_eq!(chain.code(8, PERMISSION, grant_write(contract, sender(8))), 1);
    assert_eq!(chain.code(8, PERMISSION, revoke_write(contract, thief)), 1);
    assert_eq!(chain.code(7, PERMISSION, grant_write(contract, thief)), -50_000);
    chain.agree(LIFE_CYCLE, &unfreeze(contract));
    assert_eq!(chain.call(thief, contract, words(&[1, 2])).0, status::PERMISSION_DENIED);
    assert_eq!(chain.call(sender(8), contract, words(&[1, 2])).0, status::OK);
}

fn first_vote(chain: &Chain, rule: &AccessRule) -> Vec<u8> {
    vote_call(&format!("1 access {rule} true"), chain.height)
}

#[test]
fn both_interfaces_count_towards_one_change_that_cannot_be_replayed() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(1), STORE);
    let rule = AccessRule::manager(contract, sender(8));
    let vote = first_vote(&chain, &rule);
    assert_eq!(chain.code_and_reason(9, vote.clone()).1, "NoSeat");
    assert_eq!(chain.code(4, LIFE_CYCLE, grant(contract, sender(8))), 0);
    let id = first_id(&format!("1 access {rule} true"));
    let withdrawal = abi::withdraw(id, chain.height, block_at(chain.height));
    assert_eq!(chain.code_and_reason(4, withdrawal.to_vec()).0, 0);
    assert!(chain.code_and_reason(4, vote.clone()).1.starts_with("StaleVote"));

    assert_eq!(chain.code(2, LIFE_CYCLE, grant(contract, sender(8))), 0);
    assert_eq!([1, 3].map(|seat| chain.code_and_reason(seat, vote.clone()).0), [0, 1]);
    assert_eq!(
        chain.code_and_reason(3, vote.clone()),
        (-51_902, "NotApplicable".into())
    );
    assert_eq!(chain.code(1, LIFE_CYCLE, revoke(contract, sender(8))), 1);
    assert_eq!(chain.code_and_reason(3, vote).1, "WrongNumber next=2");
}

#[test]
fn no_vote_freezes_a_system_contract() {
    let mut chain = Chain::new();
    let vote = first_vote(&chain, &AccessRule::frozen(PERMISSION));
    assert_eq!(chain.code_and_reason(1, vote).0, -51_903);
}

#[test]
fn a_contract_has_at_most_32_managers() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    for number in 100..131 {
        assert_eq!(chain.code(7, LIFE_CYCLE, grant(contract, sender(number))), 1);
    }
    assert_eq!(chain.code(7, LIFE_CYCLE, grant(contract, sender(8))), -50_000);
    assert_eq!(chain.managers(contract).1.len(), 32);
}

#[test]
fn a_view_that_would_write_is_refused() {
    let mut chain = Chain::new();
    // STATICCALL(LIFE_CYCLE, all of calldata), and its success as a word.
    let mut code = hex!("365f5f375f5f365f73").to_vec();
    code.extend_from_slice(LIFE_CYCLE.as_slice());
    code.extend_from_slice(&hex!("5afa5f5260205ff3"));
    let contract = chain.deploy(sender(7), &code);
    let (_, output, _) = chain.call(sender(7), contract, freeze(contract));
    assert_eq!(&output[..], word(0));
    assert_eq!(chain.status(contract), "available");
    let (_, output, _) = chain.call(sender(7), contract, getStatusCall { target: contract }.abi_encode());
    assert_eq!(&output[..], word(1));
}

#[test]
fn lifecycle_call_fails_when_input_is_malformed() {
    let mut chain = Chain::new();
    let mut cuts = vec![vec![], vec![1, 2, 3, 4]];
    for input in [
        freeze(place(1)),
        unfreeze(place(1)),
        grant(place(1), sender(1)),
        revoke(place(1), sender(1)),
        getStatusCall { target: place(1) }.abi_encode(),
        listManagerCall { target: place(1) }.abi_encode(),
    ] {
        cuts.push(input[..35].to_vec());
    }
    for input in cuts {
        assert_eq!(chain.call(sender(1), LIFE_CYCLE, input).0, status::PRECOMPILED_ERROR);
    }
}
