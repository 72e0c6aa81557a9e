//! Proposals with several changes at 0x1100: no part takes effect alone, even if it is stored outside the governance state.

use alloy_sol_types::SolEvent;
use althing_execution::{GOVERNANCE, LIFE_CYCLE, status};
use althing_governance::logs::Proposed;
use althing_types::Address;

use super::lifecycle::{grant, revoke};
use super::support::*;
use super::system::{Chain, first_id, node, vote_call};

impl Chain {
    fn vote_for(&mut self, seat: u8, changes: &[String]) -> (i64, String) {
        self.code_and_reason(seat, vote_call(&changes.join(";"), self.height))
    }

    fn pass(&mut self, changes: &[String]) {
        let results = [1, 2, 3].map(|seat| self.vote_for(seat, changes));
        assert_eq!(results, [0, 0, 1].map(|code| (code, String::new())));
    }
}

fn manager(contract: Address, number: u8, is_set: bool) -> String {
    format!("1 access manager/{contract}/{} {is_set}", sender(number))
}

#[test]
fn expulsion_ends_seat_node_and_transactions_together() {
    let mut chain = Chain::new();
    (1..=3).for_each(|number| assert_eq!(chain.prove(number).0, 1));
    let changes = [
        format!("1 node {} free", node(4)),
        format!("1 seat {:#x} 0", sender(4)),
        format!("1 frozen {:#x} true", sender(4)),
    ];
    let (.., executed) = chain.call(sender(1), GOVERNANCE, vote_call(&changes.join(";"), chain.height));
    let opened = &executed.receipts[0].logs[0];
    assert_eq!(opened.topics()[1], first_id(&changes.join(";")));
    assert_eq!(
        Proposed::abi_decode_data(&opened.data.data).unwrap().1,
        changes.join("; ")
    );
    chain.pass(&changes);
    assert_eq!((chain.group().members().len(), chain.group().seats().len()), (3, 3));
    assert_eq!(chain.call(sender(4), sender(9), vec![]).0, status::ACCOUNT_FROZEN);
}

#[test]
fn refusal_names_the_change_and_nothing_is_stored() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    let before = chain.group();
    for (invalid, code, reason) in [
        (format!("1 seat {contract} 1"), -50_000, "IsContract change=1"),
        (format!("1 frozen {contract} true"), -52_009, "NotAnAccount change=1"),
        (manager(contract, 7, true), -51_902, "NotApplicable change=2"),
        ("2 threshold 60".to_owned(), -50_000, "WrongNumber next=1 change=1"),
        ("1 threshold sixty".to_owned(), -50_000, "InvalidChange change=2"),
        (format!("1 access frozen/{contract} false"), -50_000, "RepeatedSubject"),
    ] {
        let changes = [format!("1 access frozen/{contract} true"), invalid];
        for seat in 1..=4 {
            assert_eq!(chain.vote_for(seat, &changes), (code, reason.to_owned()));
        }
    }
    assert_eq!(chain.group(), before);
    assert_eq!(chain.call(sender(7), contract, words(&[1, 2])).0, status::OK);
}

#[test]
fn list_of_ten_thousand_changes_is_refused_for_the_price_of_its_input() {
    let mut chain = Chain::new();
    let input = vote_call(&["1 threshold 60"; 10_000].join(";"), chain.height);
    assert_eq!(chain.code_and_reason(1, input.clone()).1, "LimitReached limit=128");
    let (.., executed) = chain.call(sender(1), GOVERNANCE, input.clone());
    assert!(executed.receipts[0].gas_used < 42 * input.len() as u64);
}

#[test]
fn last_vote_is_refused_when_a_manager_has_anticipated_a_change() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    let changes = ["1 threshold 60".to_owned(), manager(contract, 8, true)];
    assert_eq!([1, 2].map(|seat| chain.vote_for(seat, &changes).0), [0, 0]);
    assert_eq!(chain.managers(contract).1, [sender(7)]);
    chain.code(7, LIFE_CYCLE, grant(contract, sender(8)));
    assert_eq!(
        chain.vote_for(3, &changes),
        (-51_902, "NotApplicable change=2".to_owned())
    );
    assert_eq!(chain.group().threshold(), 50);
}

#[test]
fn list_can_replace_the_only_manager_but_not_remove_all() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    chain.code(7, LIFE_CYCLE, grant(contract, sender(8)));
    let both = [7, 8].map(|number| manager(contract, number, false));
    assert_eq!(chain.vote_for(1, &both).0, -51_907);
    chain.code(7, LIFE_CYCLE, revoke(contract, sender(8)));
    chain.pass(&[manager(contract, 7, false), manager(contract, 9, true)]);
    assert_eq!(chain.managers(contract).1, [sender(9)]);
}

#[test]
fn limit_of_managers_applies_to_the_result_of_the_whole_list() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    let mut changes = Vec::from_iter((100..132).map(|number| manager(contract, number, true)));
    assert_eq!(chain.vote_for(1, &changes).0, -50_000);
    changes.push(manager(contract, 7, false));
    chain.pass(&changes);
    let mut managers = chain.managers(contract).1;
    let mut expected = Vec::from_iter((100..132).map(sender));
    managers.sort();
    expected.sort();
    assert_eq!(managers, expected);
}

#[test]
fn list_cannot_make_one_account_a_seat_and_a_deployer() {
    let mut chain = Chain::new();
    let changes = [
        format!("1 seat {} 1", sender(9)),
        format!("1 access writer/_sys_tables_/{} true", sender(9)),
    ];
    assert_eq!(
        chain.vote_for(1, &changes),
        (-52_005, "NotApplicable change=2".to_owned())
    );
}

#[test]
fn table_is_never_open_while_its_only_writer_is_replaced() {
    let mut chain = Chain::new();
    let writer = |change, number, is_set| format!("{change} access writer/_sys_tables_/{} {is_set}", sender(number));
    chain.pass(&[writer(1, 7, true)]);
    let vote = vote_call(&[writer(2, 7, false), writer(2, 8, true)].join(";"), chain.height);
    let mut block = Vec::from([1, 2, 3].map(|seat| (sender(seat), Some(GOVERNANCE), vote.clone())));
    block.push((sender(9), None, init_code(STORE)));
    assert_eq!(chain.block(&block).receipts[3].status, status::PERMISSION_DENIED);
    chain.deploy(sender(8), STORE);
}
