//! Calls of a seat can be neither signed in advance nor held back for long (ADR 0030).

use alloy_sol_types::SolCall;
use althing_execution::{
    CHAIN_GOVERNANCE, CONSENSUS, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG, decode_revert_reason, status,
};
use althing_governance::fisco_abi::{Accounts, Committee, Configuration};
use althing_governance::{Change, ChangeRequest, LeaseRequest, Proposal, SEEN_BLOCKS, SEEN_MS, SeenBlock, abi};
use althing_types::B256;

use super::lifecycle::freeze;
use super::permission::insert;
use super::support::*;
use super::system::{BLOCK, Chain, NOW, block_at, first_id, node, observer};

fn first_vote(request: ChangeRequest, seen: SeenBlock) -> Vec<u8> {
    let change = Change {
        request,
        number: 1,
        force: false,
    };
    abi::vote(&Proposal::single(change), seen).to_vec()
}

fn vote(seen: SeenBlock) -> Vec<u8> {
    first_vote(ChangeRequest::Threshold(60), seen)
}

/// Asserts that every kind of call of seat 1 that names `seen` is refused for `reason`.
fn assert_refused(chain: &mut Chain, seen: SeenBlock, reason: &str) {
    let lease = LeaseRequest {
        node: node(1),
        reason: "restart".into(),
        until_ms: (NOW + chain.height + 100) * 1_000,
        pause: false,
        asked_in: 0,
    };
    let before = chain.group();
    for call in [
        vote(seen).into(),
        abi::withdraw(first_id("1 threshold 60"), seen.height, seen),
        abi::withdraw_all(seen),
        abi::advance(B256::ZERO, seen),
        abi::ask_lease(&lease, seen),
        abi::return_lease(&node(1), seen.height, seen),
    ] {
        assert_eq!(chain.code_and_reason(1, call.to_vec()), (-50_000, reason.to_owned()));
    }
    assert_eq!(chain.group(), before);
}

/// Appends empty blocks, and dates the block `seen` and the following ones `age_ms` before the next block.
fn age(chain: &mut Chain, seen: SeenBlock, blocks: u64, age_ms: u64) {
    for _ in 0..blocks {
        chain.commit(&[]);
    }
    for height in seen.height..chain.height {
        chain
            .state
            .set_block(height, BLOCK, (NOW + chain.height + 1) * 1_000 - age_ms);
    }
}

#[test]
fn call_is_refused_unless_it_names_the_hash_of_an_existing_block() {
    let mut chain = Chain::new();
    let guessed = SeenBlock {
        height: chain.height,
        hash: B256::repeat_byte(1),
    };
    assert_refused(&mut chain, guessed, "WrongBlock");
    let own_block = block_at(chain.height + 1);
    assert_eq!(chain.code_and_reason(1, vote(own_block)).1, "WrongBlock");
    assert_refused(&mut chain, block_at(u64::MAX), "WrongBlock");
}

#[test]
fn call_expires_ten_minutes_after_its_block_got_a_successor() {
    let mut chain = Chain::new();
    let seen = block_at(chain.height);
    age(&mut chain, seen, 2, SEEN_MS);
    assert_eq!(chain.code_and_reason(2, vote(seen)), (0, String::new()));
    assert_refused(&mut chain, seen, "CallExpired");
}

#[test]
fn vote_counts_when_the_block_that_it_names_is_days_old_but_was_the_newest() {
    let mut chain = Chain::new();
    let seen = block_at(chain.height);
    chain.commit(&[]);
    chain.state.set_block(seen.height, BLOCK, (NOW - 30 * 86_400) * 1_000);
    assert_eq!(chain.code_and_reason(1, vote(seen)), (0, String::new()));
}

#[test]
fn call_is_too_old_by_its_height_although_the_node_has_the_header() {
    let mut chain = Chain::new();
    let seen = block_at(chain.height);
    age(&mut chain, seen, SEEN_BLOCKS - 1, 0);
    assert_eq!(chain.code_and_reason(2, vote(seen)).0, 0);
    assert_refused(&mut chain, seen, "VoteTooOld limit=256");
}

#[test]
fn withdraw_all_ends_the_open_votes_of_one_seat_and_voids_its_earlier_calls() {
    let mut chain = Chain::new();
    let first = block_at(chain.height);
    assert_eq!(chain.code_and_reason(2, vote(first)).0, 0);
    // The intruder uses up the seat's limit of 16 votes, and one of them has ended.
    for number in 100..116 {
        let request = ChangeRequest::Operator(sender(number), true);
        assert_eq!(chain.code_and_reason(1, first_vote(request, first)).0, 0);
    }
    let id = first_id(&format!("1 operator {} true", sender(115)));
    let withdrawal = abi::withdraw(id, chain.height, first);
    assert_eq!(chain.code_and_reason(1, withdrawal.to_vec()).0, 0);

    let seen = block_at(chain.height);
    assert_eq!(chain.code_and_reason(9, abi::withdraw_all(seen).to_vec()).1, "NoSeat");
    let seen = block_at(chain.height);
    let (.., executed) = chain.call(sender(1), GOVERNANCE, abi::withdraw_all(seen));
    assert_eq!(executed.receipts[0].logs.len(), 15);
    let voided_in = chain.height;
    let open = Vec::from_iter(chain.group().proposals().map(|open| open.id));
    assert_eq!(open, [first_id("1 threshold 60")]);
    assert_refused(&mut chain, seen, &format!("Voided height={voided_in}"));

    assert_eq!(
        chain.code_and_reason(3, vote(seen)).0,
        0,
        "other seats are not affected"
    );
    for number in 200..215 {
        let request = ChangeRequest::Operator(sender(number), true);
        assert_eq!(chain.code_and_reason(1, first_vote(request, block_at(voided_in))).0, 0);
    }
    assert_eq!(chain.code_and_reason(1, vote(block_at(voided_in))).0, 1);
    // That vote has begun a new epoch.
    assert_refused(&mut chain, seen, &format!("Voided height={voided_in}"));
}

#[test]
fn vote_through_a_contract_of_fisco_reverts_in_ethereums_format() {
    let mut chain = Chain::new();
    let contract = chain.deploy(sender(7), STORE);
    let setting = Configuration::setValueByKeyCall::new(("tx_count_limit".into(), "77".into()));
    let calls = [
        (SYSTEM_CONFIG, setting.abi_encode()),
        (CONSENSUS, observer(7)),
        (PERMISSION, insert("t", &sender(9).to_string())),
        (LIFE_CYCLE, freeze(contract)),
        (
            CHAIN_GOVERNANCE,
            Committee::grantCommitteeMemberCall::new((sender(9),)).abi_encode(),
        ),
        (
            CHAIN_GOVERNANCE,
            Accounts::grantOperatorCall::new((sender(9),)).abi_encode(),
        ),
    ];
    for (nonce, (to, input)) in (0..).zip(calls) {
        let before = chain.group();
        let executed = chain.commit(&[Tx::call(sender(1), nonce, to, input.clone()).make()]);
        let receipt = &executed.receipts[0];
        assert_eq!(receipt.status, status::PRECOMPILED_ERROR, "{to}");
        let reason = decode_revert_reason(&receipt.output).unwrap();
        assert!(reason.contains("FISCO's format"), "{reason}");
        assert_eq!(chain.group(), before);
        assert_eq!(chain.code(1, to, input), 0, "{to}");
    }
}

#[test]
fn contract_gets_no_seat() {
    let mut chain = Chain::new();
    let vote = first_vote(ChangeRequest::Weight(place(1), 1), block_at(chain.height));
    assert_eq!(chain.code_and_reason(1, vote).1, "IsContract");
    let grant = Committee::grantCommitteeMemberCall::new((place(1),)).abi_encode();
    assert_eq!(chain.code(1, CHAIN_GOVERNANCE, grant), -50_000);
    assert!(chain.group().proposals().next().is_none());
}
