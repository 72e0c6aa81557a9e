//! spec/governance.md 1.

use std::collections::BTreeSet;

use althing_governance::{
    Change, ChangeRequest, Event, GovernanceOutcome, GovernanceRefusal, Proposal, Role, SEEN_BLOCKS, SeenBlock,
    Subject, SystemConfig, VOTE_MS, Value,
};
use althing_types::B256;

use crate::fixture::{Fixture, account, genesis, node};

fn observer(number: u8) -> ChangeRequest {
    ChangeRequest::Role(node(number), Role::Observer)
}

#[test]
fn a_change_passes_strictly_above_the_threshold() {
    let mut fixture = Fixture::new(4, 4);
    assert_eq!(fixture.vote(1, observer(9)), Ok(GovernanceOutcome::Recorded));
    // Two of four are half of the weight, which is not above half.
    assert_eq!(fixture.vote(2, observer(9)), Ok(GovernanceOutcome::Recorded));
    assert_eq!(fixture.role(9), Role::Free);
    assert_eq!(fixture.vote(3, observer(9)), Ok(GovernanceOutcome::Passed));
    assert_eq!(fixture.role(9), Role::Observer);
}

#[test]
fn weight_counts_and_not_heads() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Weight(account(1), 10));
    assert_eq!(fixture.vote(1, observer(9)), Ok(GovernanceOutcome::Passed));
}

#[test]
fn vote_is_refused_when_account_has_no_seat() {
    let mut fixture = Fixture::new(4, 4);
    let before = fixture.group.clone();
    assert_eq!(fixture.vote(9, observer(9)), Err(GovernanceRefusal::NoSeat(account(9))));
    assert_eq!(fixture.group, before);
    assert_eq!(GovernanceRefusal::NoSeat(account(9)).code(), -50_000);
}

#[test]
fn a_vote_of_the_same_seat_counts_once_and_the_newest_is_it() {
    let mut fixture = Fixture::new(4, 4);
    for _ in 0..5 {
        assert_eq!(fixture.vote(1, observer(9)), Ok(GovernanceOutcome::Recorded));
    }
    fixture.vote(2, observer(9)).unwrap();
    fixture.vote(2, ChangeRequest::Role(node(9), Role::Sealer)).unwrap();
    assert_eq!(fixture.vote(3, observer(9)), Ok(GovernanceOutcome::Recorded));
    assert_eq!(fixture.vote(4, observer(9)), Ok(GovernanceOutcome::Passed));
}

#[test]
fn a_stale_manifest_votes_for_nothing() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&observer(9));
    let refused = fixture.ballot(1, ChangeRequest::Role(node(9), Role::Free), 1, false);
    assert_eq!(refused, Err(GovernanceRefusal::Number { found: 1, next: 2 }));
    let refused = fixture.ballot(1, ChangeRequest::Role(node(9), Role::Free), 3, false);
    assert_eq!(refused, Err(GovernanceRefusal::Number { found: 3, next: 2 }));
}

#[test]
fn passed_change_advances_counter_and_voids_rivals() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(4, ChangeRequest::Role(node(9), Role::Sealer)).unwrap();
    fixture.agree(&observer(9));
    assert_eq!(fixture.group.next_number(&Subject::Node(node(9))), 2);
    assert!(fixture.group.proposals().next().is_none());
}

#[test]
fn vote_is_refused_when_value_is_already_decided() {
    let mut fixture = Fixture::new(4, 4);
    let sealer = |number| ChangeRequest::Role(node(number), Role::Sealer);
    assert_eq!(fixture.vote(1, sealer(1)), Err(GovernanceRefusal::NoChange));
    // A decision counts even before it is applied.
    fixture.agree(&sealer(9));
    assert_eq!(fixture.role(9), Role::Observer);
    assert_eq!(fixture.vote(1, sealer(9)), Err(GovernanceRefusal::NoChange));
    // And it can be decided otherwise.
    fixture.agree(&observer(9));
    assert_eq!(
        fixture.group.target_value(&Subject::Node(node(9))),
        Value::Role(Role::Observer)
    );
    assert!(fixture.group.pending(fixture.now).is_empty());
}

#[test]
fn a_vote_that_was_withdrawn_does_not_count() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(1, observer(9)).unwrap();
    fixture.vote(2, observer(9)).unwrap();
    let id = fixture.id(observer(9));
    let voted_in = fixture.now.height;
    let withdraw = |fixture: &mut Fixture| fixture.group.withdraw(fixture.now, account(1), id, voted_in);
    assert_eq!(withdraw(&mut fixture), Ok(GovernanceOutcome::Recorded));
    assert_eq!(withdraw(&mut fixture), Err(GovernanceRefusal::Unknown("vote")));
    assert_eq!(fixture.vote(3, observer(9)), Ok(GovernanceOutcome::Recorded));
}

#[test]
fn stale_withdrawal_leaves_newer_vote_in_place() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(1, observer(9)).unwrap();
    let seen = fixture.now.height;
    let id = fixture.id(observer(9));
    fixture.next_block(1_000);
    fixture.vote(1, observer(9)).unwrap();
    let refused = fixture.group.withdraw(fixture.now, account(1), id, seen);
    let found = fixture.now.height;
    let what = "vote";
    assert_eq!(refused, Err(GovernanceRefusal::VersionMismatch { what, seen, found }));
    assert!(fixture.group.vote_of(&id, &account(1)).is_some());
    let taken = fixture.group.withdraw(fixture.now, account(1), id, found);
    assert_eq!(taken, Ok(GovernanceOutcome::Recorded));
}

#[test]
fn a_late_copy_of_a_vote_that_was_taken_back_is_no_vote() {
    let mut fixture = Fixture::new(4, 4);
    let seen = fixture.now.height;
    let id = fixture.id(observer(9));
    fixture.next_block(1_000);
    fixture.vote(1, observer(9)).unwrap();
    let voted_in = fixture.now.height;
    fixture.next_block(1_000);
    fixture.group.withdraw(fixture.now, account(1), id, voted_in).unwrap();
    let height = fixture.now.height;
    for blocks in [0, 1, SEEN_BLOCKS - 2] {
        fixture.now.height = height + blocks;
        for seen in [seen, voted_in] {
            let what = "this account's vote on it ended";
            assert_eq!(
                fixture.vote_as_of(1, observer(9), seen),
                Err(GovernanceRefusal::StaleVote { seen, height, what })
            );
        }
        assert!(fixture.group.proposals().next().is_none());
    }
    // Others' votes are their own, and who decided anew may.
    assert_eq!(
        fixture.vote_as_of(2, observer(9), seen),
        Ok(GovernanceOutcome::Recorded)
    );
    assert_eq!(
        fixture.vote_as_of(1, observer(9), height),
        Ok(GovernanceOutcome::Recorded)
    );
}

#[test]
fn ended_vote_is_kept_while_earlier_votes_are_accepted() {
    let mut fixture = Fixture::new(4, 4);
    let seen = fixture.now.height - 1;
    let id = fixture.id(observer(9));
    fixture.vote(1, observer(9)).unwrap();
    let height = fixture.now.height;
    fixture.group.withdraw(fixture.now, account(1), id, height).unwrap();
    fixture.now.height = height + SEEN_BLOCKS - 1;
    assert!(matches!(
        fixture.vote_as_of(1, observer(9), seen),
        Err(GovernanceRefusal::StaleVote { .. })
    ));
    // Then it is forgotten, and so is whoever decided before it.
    fixture.now.height = height + SEEN_BLOCKS + 1;
    for seen in [0, seen, height] {
        let height = height + SEEN_BLOCKS + 1;
        let accepted = SEEN_BLOCKS;
        assert_eq!(
            fixture.vote_as_of(1, observer(9), seen),
            Err(GovernanceRefusal::VoteTooOld { seen, height, accepted })
        );
    }
    assert_eq!(
        fixture.vote_as_of(1, observer(9), height + 1),
        Ok(GovernanceOutcome::Recorded)
    );
}

#[test]
fn a_late_copy_of_a_vote_does_not_overwrite_a_newer_one() {
    let mut fixture = Fixture::new(4, 4);
    let seen = fixture.now.height;
    fixture.next_block(1_000);
    fixture.vote(1, observer(9)).unwrap();
    fixture.next_block(1_000);
    fixture.vote(1, ChangeRequest::Role(node(9), Role::Sealer)).unwrap();
    let height = fixture.now.height;
    let what = "this account voted on it";
    fixture.next_block(1_000);
    assert_eq!(
        fixture.vote_as_of(1, observer(9), seen),
        Err(GovernanceRefusal::StaleVote { seen, height, what })
    );
    let votes = fixture.group.single_votes(&Subject::Node(node(9)));
    assert_eq!(votes, [(account(1), Value::Role(Role::Sealer))].into());
}

#[test]
fn a_late_copy_of_a_vote_that_expired_is_no_vote() {
    let mut fixture = Fixture::new(4, 4);
    let seen = fixture.now.height;
    fixture.next_block(1_000);
    fixture.vote(1, observer(9)).unwrap();
    let height = fixture.now.height;
    // An idle group: a week and one block.
    fixture.next_block(VOTE_MS);
    let check = |height| {
        let hash = B256::ZERO;
        let ancestor = |_| Ok::<_, ()>(Some((hash, fixture.now.unix_ms - VOTE_MS)));
        let seen = SeenBlock { height, hash };
        fixture
            .group
            .check_seen(fixture.now, &account(1), seen, ancestor)
            .unwrap()
    };
    assert_eq!(check(seen), Err(GovernanceRefusal::CallExpired(seen)));
    assert_eq!(check(height), Ok(()));
    // A ballot signed after seeing the vote's block is a new decision.
    assert_eq!(
        fixture.vote_as_of(1, observer(9), height),
        Ok(GovernanceOutcome::Recorded)
    );
}

#[test]
fn late_vote_is_void_when_signed_under_another_committee() {
    let mut fixture = Fixture::new(4, 4);
    let seen = fixture.now.height;
    fixture.next_block(1_000);
    fixture.agree(&ChangeRequest::Weight(account(4), 0));
    let height = fixture.now.height;
    let what = "the committee was changed";
    fixture.next_block(1_000);
    assert_eq!(
        fixture.vote_as_of(1, observer(9), seen),
        Err(GovernanceRefusal::StaleVote { seen, height, what })
    );
    assert_eq!(
        fixture.vote_as_of(1, observer(9), height),
        Ok(GovernanceOutcome::Recorded)
    );
}

#[test]
fn votes_that_ended_lately_take_the_room_of_open_ones() {
    let mut fixture = Fixture::new(4, 4);
    for number in 100..116 {
        fixture.vote(1, observer(number)).unwrap();
        let now = fixture.now;
        let id = fixture.id(observer(number));
        fixture.group.withdraw(now, account(1), id, now.height).unwrap();
    }
    let refused = fixture.vote(1, observer(200)).unwrap_err();
    assert!(
        matches!(refused, GovernanceRefusal::Full { found: 17, .. }),
        "{refused}"
    );
    // On the same subjects there is room.
    fixture.vote(1, observer(100)).unwrap();
    fixture.now.height += SEEN_BLOCKS + 1;
    fixture.vote(1, observer(200)).unwrap();
}

#[test]
fn a_vote_expires_after_a_week() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(1, observer(9)).unwrap();
    fixture.vote(2, observer(9)).unwrap();
    fixture.next_block(VOTE_MS);
    assert_eq!(fixture.vote(3, observer(9)), Ok(GovernanceOutcome::Recorded));
    // Voting again is allowed.
    fixture.vote(1, observer(9)).unwrap();
    assert_eq!(fixture.vote(2, observer(9)), Ok(GovernanceOutcome::Passed));
}

#[test]
fn a_vote_counts_for_a_week_of_any_number_of_blocks() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(1, observer(9)).unwrap();
    fixture.vote(2, observer(9)).unwrap();
    fixture.now.height += 6_000_000;
    fixture.now.unix_ms += VOTE_MS - 1;
    assert_eq!(fixture.vote(3, observer(9)), Ok(GovernanceOutcome::Passed));
}

#[test]
fn proposal_id_depends_on_every_part_but_not_on_vote_order() {
    let fixture = Fixture::new(4, 4);
    let first = fixture.proposal([observer(9)]);
    let mut all = vec![fixture.group.id_of(&first)];
    let other = |title: &str, last: Change| {
        let proposal = Proposal::new(title, vec![first.changes()[0].clone(), last]).unwrap();
        fixture.group.id_of(&proposal)
    };
    let change = |request, number, force| Change { request, number, force };
    all.extend([
        other("", change(observer(10), 1, false)),
        other("a", change(observer(10), 1, false)),
        other("b", change(observer(10), 1, false)),
        other("", change(observer(11), 1, false)),
        other("", change(ChangeRequest::Role(node(10), Role::Sealer), 1, false)),
        other("", change(observer(10), 2, false)),
        other("", change(observer(10), 1, true)),
        other("", change(ChangeRequest::Frozen(account(9), true), 1, false)),
        other("", change(ChangeRequest::Operator(account(9), true), 1, false)),
    ]);
    all.push(first.id(fixture.group.genesis(), fixture.group.epoch() + 1));
    all.push(first.id(B256::ZERO, fixture.group.epoch()));
    let different: BTreeSet<_> = all.iter().collect();
    assert_eq!(different.len(), all.len(), "{all:?}");
    // The change is the same whichever seat votes first.
    let passed_by = |seats: [u8; 3]| {
        let mut fixture = Fixture::new(4, 4);
        for seat in seats {
            fixture.vote(seat, observer(9)).unwrap();
        }
        fixture.group.take_events().into_iter().find_map(|event| match event {
            Event::Passed { id } => Some(id),
            _ => None,
        })
    };
    assert_eq!(passed_by([1, 2, 3]), all.first().copied());
    assert_eq!(passed_by([4, 3, 1]), all.first().copied());
}

#[test]
fn tally_uses_current_weights() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Weight(account(1), 4));
    // Four of seven.
    assert_eq!(fixture.vote(1, observer(9)), Ok(GovernanceOutcome::Passed));
    assert_eq!(
        fixture.vote(1, ChangeRequest::Weight(account(1), 1)),
        Ok(GovernanceOutcome::Passed)
    );
    assert_eq!(fixture.vote(1, observer(8)), Ok(GovernanceOutcome::Recorded));
    assert_eq!(fixture.group.weight_for(&fixture.id(observer(8))), 1);
    assert_eq!(fixture.group.required_weight(), 3);
}

#[test]
fn a_committee_change_voids_all_open_votes_and_every_identity() {
    let mut fixture = Fixture::new(4, 4);
    let change = fixture.proposal([observer(9)]);
    let id = fixture.group.id_of(&change);
    fixture.vote(1, observer(9)).unwrap();
    fixture.vote(2, observer(9)).unwrap();
    fixture.vote(4, ChangeRequest::Threshold(60)).unwrap();
    fixture.agree(&ChangeRequest::Weight(account(7), 1));
    assert_eq!(fixture.group.epoch(), 1);
    assert!(fixture.group.proposals().next().is_none());
    assert_eq!(fixture.vote(3, observer(9)), Ok(GovernanceOutcome::Recorded));
    assert_ne!(fixture.group.id_of(&change), id);
}

#[test]
fn a_seat_that_goes_has_no_voice() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Weight(account(4), 0));
    assert_eq!(fixture.vote(4, observer(9)), Err(GovernanceRefusal::NoSeat(account(4))));
}

#[test]
fn the_last_seat_stays() {
    let mut fixture = Fixture::new(4, 1);
    assert_eq!(
        fixture.vote(1, ChangeRequest::Weight(account(1), 0)),
        Err(GovernanceRefusal::LastSeat)
    );
}

#[test]
fn a_threshold_below_half_is_refused() {
    let mut fixture = Fixture::new(4, 4);
    for percent in [0, 49, 100] {
        let refused = fixture.vote(1, ChangeRequest::Threshold(percent)).unwrap_err();
        assert_eq!(refused.code(), -52_003, "{refused}");
    }
    fixture.vote(4, observer(9)).unwrap();
    fixture.agree(&ChangeRequest::Threshold(80));
    assert_eq!(fixture.group.threshold(), 80);
    assert_eq!(
        (fixture.group.epoch(), fixture.group.proposals().count()),
        (1, 0),
        "it is a change of the committee"
    );
    for seat in 1..=3 {
        assert_eq!(fixture.vote(seat, observer(9)), Ok(GovernanceOutcome::Recorded));
    }
    assert_eq!(fixture.vote(4, observer(9)), Ok(GovernanceOutcome::Passed));
}

#[test]
fn system_configuration_is_voted_on_and_written_in_one_way() {
    let mut fixture = Fixture::new(4, 4);
    let set = |key: &str, value: &str| ChangeRequest::Config(key.to_owned(), value.to_owned());
    for (key, value) in [
        ("tx_count_limit", "0"),
        ("tx_count_limit", "0100"),
        ("tx_count_limit", "many"),
        ("tx_count_limit", "100001"),
        ("tx_gas_limit", "9999999"),
        ("tx_gas_limit", "9007199254740992"),
        ("consensus_timeout", "2"),
        ("consensus_timeout", "61"),
        ("consensus_timeout", "3.5"),
        ("colour", "red"),
    ] {
        let refused = fixture.vote(1, set(key, value)).unwrap_err();
        assert_eq!(refused.code(), -51_300, "{refused}");
    }
    fixture.agree(&set("tx_count_limit", "500"));
    assert_eq!(fixture.group.config("tx_count_limit"), Some("500"));
}

#[test]
fn voted_settings_override_genesis_from_the_next_block() {
    let mut fixture = Fixture::new(4, 4);
    let genesis = SystemConfig::from(&genesis(4, 4));
    assert_eq!(fixture.group.system_config(&genesis), genesis);
    assert_eq!(fixture.group.setting("tx_gas_limit"), None);
    let set = |key: &str, value: &str| ChangeRequest::Config(key.to_owned(), value.to_owned());
    fixture.agree(&set("tx_count_limit", "7"));
    fixture.agree(&set("consensus_timeout", "5"));
    let expected = SystemConfig {
        transactions: 7,
        timeout_ms: 5_000,
        ..genesis
    };
    assert_eq!(fixture.group.system_config(&genesis), expected);
    let setting = fixture.group.setting("tx_count_limit").unwrap();
    assert_eq!((setting.value.as_str(), setting.since), ("7", fixture.now.height + 1));
    assert_eq!(expected.text("consensus_timeout").unwrap(), "5");
    assert_eq!(expected.text("colour"), None);
    assert_eq!(
        fixture.vote(1, set("tx_count_limit", "7")),
        Err(GovernanceRefusal::NoChange)
    );
}

#[test]
fn any_account_acts_but_gets_no_seat_without_a_committee() {
    let mut fixture = Fixture::new(4, 0);
    assert_eq!(fixture.vote(9, observer(9)), Ok(GovernanceOutcome::Passed));
    assert_eq!(
        fixture.vote(9, ChangeRequest::Weight(account(9), 1)),
        Err(GovernanceRefusal::NoCommittee)
    );
    assert_eq!(
        fixture.vote(9, ChangeRequest::Threshold(60)),
        Err(GovernanceRefusal::NoCommittee)
    );
}

#[test]
fn an_account_cannot_open_votes_without_end() {
    let mut fixture = Fixture::new(4, 4);
    for number in 100..116 {
        fixture.vote(1, observer(number)).unwrap();
    }
    let refused = fixture.vote(1, observer(200)).unwrap_err();
    assert!(
        matches!(refused, GovernanceRefusal::Full { found: 17, .. }),
        "{refused}"
    );
    // Others still can, and it can still say otherwise about what it has voted on.
    fixture.vote(2, observer(200)).unwrap();
    fixture.vote(1, ChangeRequest::Role(node(100), Role::Sealer)).unwrap();
}

#[test]
fn events_are_reported_once_and_in_order() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&observer(9));
    let told = fixture.group.take_events();
    let names: Vec<_> = told
        .iter()
        .map(|event| match event {
            Event::Proposed { .. } => "proposed",
            Event::Voted { .. } => "voted",
            Event::Passed { .. } => "passed",
            Event::Stepped { .. } => "stepped",
            Event::Done { .. } => "done",
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(
        names,
        ["proposed", "voted", "voted", "voted", "passed", "stepped", "done"]
    );
    assert!(fixture.group.take_events().is_empty());
}
