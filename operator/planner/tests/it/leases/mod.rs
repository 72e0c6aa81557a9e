//! Leases between operators (spec/governance.md 2): single cases, then whole histories.

mod histories;
mod world;

use althing_governance::{LEASE_MS_MAX, LeaseRequest};
use althing_planner::governance::Call;
use althing_planner::restarts::{Disruption, Verdict};
use althing_planner::restarts::{LeasePlan, Rule};
use jiff::{SignedDuration, Timestamp};

use self::world::{FIRST_MS, MemberState, World, account, name};

/// Agency 0 runs nodes 0 and 1, agency 1 nodes 2 and 3, which seal one group.
fn two_agencies() -> World {
    World::new(&[0, 0, 1, 1], &[&[0, 1, 2, 3]])
}

fn verdict(decided: &[Disruption], i: usize) -> Result<(), (Rule, String)> {
    let found = decided.iter().find(|it| it.node == name(i)).unwrap();
    match &found.verdict {
        Verdict::Allowed => Ok(()),
        Verdict::Blocked { rule, why } => Err((*rule, why.clone())),
    }
}

/// Why the node waits for a lease.
fn waits(decided: &[Disruption], i: usize) -> String {
    let (rule, why) = verdict(decided, i).unwrap_err();
    assert_eq!(rule, Rule::LeaseFirst, "{why}");
    assert!(why.contains("; "), "it says what would unblock it: {why}");
    why
}

fn describe_transactions(taken: &LeasePlan) -> Vec<String> {
    taken.transactions.iter().map(ToString::to_string).collect()
}

fn minutes(minutes: i64) -> Timestamp {
    let first = Timestamp::from_millisecond(i64::try_from(FIRST_MS).unwrap()).unwrap();
    first + SignedDuration::from_mins(minutes)
}

impl World {
    /// Two blocks, so that every node had its turn to prove that it lives.
    fn blocks(&mut self) {
        for _ in 0..2 {
            self.block(5_000, |_| true);
        }
    }

    /// Asks for the node and waits until its operator has the lease.
    fn lease(&mut self, operator: usize, i: usize) {
        self.members[i].outdated = true;
        self.turn(operator, 0, 9);
        self.blocks();
        self.blocks();
        assert!(self.groups[0].chain().lease().unwrap().granted);
    }
}

#[test]
fn disruption_takes_and_releases_lease_when_group_is_shared() {
    let mut world = two_agencies();
    world.members[0].outdated = true;
    let (decided, taken) = world.turn(0, 0, 3);
    let why = waits(&decided, 0);
    assert!(why.contains("agency-0 has asked for its turn"), "{why}");
    assert_eq!(
        describe_transactions(&taken),
        [
            "agency-0 asks group-1 for a turn to take node-0 down, so that not too many sealers are down at once (the restart lease)"
        ]
    );
    world.block(5_000, |_| true);
    let (decided, taken) = world.turn(0, 0, 3);
    assert!(taken.transactions.is_empty(), "it is asked already: {taken:?}");
    let why = waits(&decided, 0);
    assert!(
        why.contains("when 3 other sealers of the group have proved their liveness"),
        "{why}"
    );
    world.blocks();
    let (decided, _) = world.turn(0, 0, 3);
    assert_eq!(verdict(&decided, 0), Ok(()));
    assert_eq!(world.members[0].is, MemberState::Disturbed(3));

    for _ in 0..4 {
        let (decided, taken) = world.turn(0, 0, 3);
        assert!(
            decided.is_empty() && taken.transactions.is_empty(),
            "it is away: {taken:?}"
        );
        assert!(taken.held[0].granted && taken.held[0].node == name(0));
        world.block(5_000, |_| true);
    }
    let (_, taken) = world.turn(0, 0, 3);
    assert_eq!(
        describe_transactions(&taken),
        ["agency-0 tells group-1 that node-0 no longer needs its turn to be down (the restart lease)"]
    );
    world.block(5_000, |_| true);
    let (_, taken) = world.turn(0, 0, 3);
    assert_eq!(
        describe_transactions(&taken),
        ["agency-0 gives back the restart lease of group-1 for node-0, so other sealers may restart"]
    );
    world.block(5_000, |_| true);
    assert!(world.is_idle());
    assert_eq!(world.turn(0, 0, 3).1, LeasePlan::default());
}

#[test]
fn second_agency_waits_and_names_holder_when_lease_is_contended() {
    let mut world = two_agencies();
    (world.members[0].outdated, world.members[3].outdated) = (true, true);
    world.turn(0, 0, 9);
    world.turn(1, 0, 9);
    world.blocks();
    let (decided, taken) = world.turn(1, 0, 9);
    assert!(taken.transactions.is_empty(), "{taken:?}");
    let why = waits(&decided, 3);
    assert!(
        why.contains("node-0 has its lease (agency-0, until ") || why.contains("node-0 waits for its lease"),
        "{why}"
    );
    assert!(why.contains("\"ConfigurationChanged\"); node-3 follows"), "{why}");
}

#[test]
fn node_is_restarted_when_a_seat_keeps_renewing_a_lease_on_it() {
    let mut world = two_agencies();
    world.members[0].outdated = true;
    while world.members[0].outdated {
        let view = &mut world.groups[0].blocks.last_mut().unwrap().view;
        assert!(view.now.unix_ms < FIRST_MS + LEASE_MS_MAX + 120_000);
        let own = view.governance.lease().filter(|lease| lease.holder == account(1));
        let request = LeaseRequest {
            node: world_id(),
            reason: "for ever".to_owned(),
            until_ms: view.now.unix_ms + LEASE_MS_MAX,
            pause: false,
            asked_in: own.map_or(0, |lease| lease.asked.height),
        };
        drop(view.governance.ask_lease(view.now, account(1), &request));
        world.turn(0, 0, 3);
        world.block(1, |_| true);
        world.blocks();
    }
}

#[test]
fn short_lease_is_released_when_another_agency_is_in_line() {
    let mut world = two_agencies();
    world.lease(0, 0);
    world.members[3].outdated = true;
    assert_eq!(world.turn(1, 0, 9).1.transactions.len(), 1);
    let until = world.groups[0].chain().lease().unwrap().until_ms;
    world.block(until - 19 * 60_000 - world.groups[0].newest().view.now.unix_ms, |_| {
        true
    });
    for _ in 0..2 {
        let why = waits(&world.turn(0, 0, 9).0, 0);
        assert!(why.contains("cannot be extended"), "{why}");
        world.block(5_000, |_| true);
    }
    let why = waits(&world.turn(0, 0, 9).0, 0);
    assert!(why.contains("agency-1 is first in the queue"), "{why}");
    world.lease(1, 3);
    assert_eq!(verdict(&world.turn(1, 0, 9).0, 3), Ok(()));
}

#[test]
fn within_one_operator_no_chain_is_asked() {
    let mut world = World::new(&[0, 0, 0, 0], &[&[0, 1, 2, 3]]);
    world.members[2].outdated = true;
    world.operators[0].lacks_chain_view = true;
    let (decided, taken) = world.turn(0, 0, 3);
    assert_eq!((verdict(&decided, 2), taken), (Ok(()), LeasePlan::default()));
}

#[test]
fn non_voting_node_needs_no_lease() {
    let mut world = two_agencies();
    (world.members[1].outdated, world.members[1].is) = (true, MemberState::Crashed);
    world.operators[0].lacks_chain_view = true;
    let (decided, taken) = world.turn(0, 0, 3);
    assert_eq!((verdict(&decided, 1), taken.transactions.len()), (Ok(()), 0));
}

#[test]
fn unresponsive_node_counts_as_voter_when_peers_report_it() {
    let mut world = two_agencies();
    (world.members[1].outdated, world.members[1].is, world.members[1].answers) = (true, MemberState::Crashed, false);
    waits(&world.turn(0, 0, 3).0, 1);
    // The node is no longer seen as live.
    world.block(5_000, |_| true);
    assert_eq!(verdict(&world.turn(0, 0, 3).0, 1), Ok(()));
}

#[test]
fn live_node_is_blocked_when_chain_is_unreported() {
    let mut world = two_agencies();
    world.members[0].outdated = true;
    world.operators[0].lacks_chain_view = true;
    let (decided, taken) = world.turn(0, 0, 3);
    assert!(taken.transactions.is_empty());
    let why = waits(&decided, 0);
    assert!(why.contains("too few own nodes that are in sync there report"), "{why}");
}

#[test]
fn agency_cannot_take_lease_when_it_has_no_seat() {
    let mut world = World::with_seats(&[0, 0, 1, 1], &[&[0, 1, 2, 3]], &[0]);
    world.members[3].outdated = true;
    let (decided, taken) = world.turn(1, 0, 3);
    assert!(taken.transactions.is_empty());
    let why = waits(&decided, 3);
    assert!(
        why.contains("neither agency-1 nor") && why.contains("spec.agreed.committee"),
        "{why}"
    );
}

#[test]
fn without_a_committee_anybody_takes_a_lease() {
    let mut world = World::with_seats(&[0, 0, 1, 1], &[&[0, 1, 2, 3]], &[]);
    world.lease(1, 3);
    assert_eq!(world.groups[0].chain().lease().unwrap().holder, account(1));
}

#[test]
fn leases_are_taken_one_by_one_in_group_order() {
    let mut world = World::new(&[0, 0, 1, 1], &[&[0, 1, 2, 3], &[0, 1, 2, 3]]);
    world.members[0].outdated = true;
    let (_, taken) = world.turn(0, 0, 9);
    assert_eq!(taken.transactions.len(), 1);
    assert_eq!(taken.transactions[0].group.as_str(), "group-1");
    world.block(5_000, |_| true);
    assert!(world.turn(0, 0, 9).1.transactions.is_empty(), "it is not granted yet");
    world.blocks();
    let (decided, taken) = world.turn(0, 0, 9);
    assert!(waits(&decided, 0).contains("group-2"));
    assert_eq!(
        (taken.transactions.len(), taken.transactions[0].group.as_str()),
        (1, "group-2")
    );
    world.blocks();
    world.blocks();
    assert_eq!(verdict(&world.turn(0, 0, 9).0, 0), Ok(()));
}

#[test]
fn higher_lease_is_released_when_a_lower_one_is_missing() {
    let mut world = World::new(&[0, 0, 1, 1], &[&[0, 1, 2, 3], &[0, 1, 2, 3]]);
    world.members[0].outdated = true;
    for _ in 0..2 {
        world.turn(0, 0, 9);
        world.blocks();
        world.blocks();
    }
    assert!(world.groups[1].chain().lease().is_some());
    // The first one runs out while nothing is looked at, and somebody else takes it.
    let lease = world.groups[0].chain().lease().cloned().unwrap();
    let block = world.groups[0].blocks.last_mut().unwrap();
    block.view.now.unix_ms = lease.until_ms;
    block.view.governance = block.view.governance.clone().as_of(block.view.now);
    world.members[2].outdated = true;
    world.turn(1, 0, 9);
    world.block(5_000, |_| true);
    let (decided, taken) = world.turn(0, 0, 9);
    assert!(waits(&decided, 0).contains("node-2"));
    assert_eq!(
        describe_transactions(&taken),
        [
            "agency-0 asks group-1 for a turn to take node-0 down, so that not too many sealers are down at once (the restart lease)",
            "agency-0 tells group-2 that node-0 no longer needs its turn to be down (the restart lease)"
        ]
    );
}

#[test]
fn lease_is_released_and_retaken_when_request_ends_and_returns() {
    let mut world = two_agencies();
    world.lease(0, 0);
    world.members[0].outdated = false;
    let (_, taken) = world.turn(0, 0, 9);
    assert!(
        matches!(&taken.transactions[..], [only] if matches!(&only.call, Call::RequestLease(request) if request.reason == "Returning")),
        "{taken:?}"
    );
    world.block(5_000, |_| true);
    world.members[0].outdated = true;
    let (decided, taken) = world.turn(0, 0, 9);
    assert!(
        waits(&decided, 0).contains("agency-0 has asked"),
        "a marked lease is none"
    );
    assert_eq!(taken.transactions.len(), 1);
    world.block(5_000, |_| true);
    assert_eq!(verdict(&world.turn(0, 0, 9).0, 0), Ok(()));
}

#[test]
fn expiring_lease_is_renewed_before_disruption() {
    let mut world = two_agencies();
    world.lease(0, 0);
    let until = world.groups[0].chain().lease().unwrap().until_ms;
    world.block(until - 19 * 60_000 - world.groups[0].newest().view.now.unix_ms, |_| {
        true
    });
    let (decided, taken) = world.turn(0, 0, 9);
    waits(&decided, 0);
    assert_eq!(taken.transactions.len(), 1);
    assert_eq!(
        world.turn(0, 0, 9).1,
        taken,
        "the same transaction until the chain shows it"
    );
    world.block(5_000, |_| true);
    let lease = world.groups[0].chain().lease().unwrap();
    assert!(lease.granted && lease.until_ms > until);
    assert_eq!(verdict(&world.turn(0, 0, 9).0, 0), Ok(()));
}

#[test]
fn lease_is_neither_used_nor_released_when_taken_by_hand() {
    let mut world = two_agencies();
    let block = world.groups[0].blocks.last_mut().unwrap();
    let now = block.view.now;
    let id = world_id();
    let until = now.unix_ms + LEASE_MS_MAX;
    let chain = &mut block.view.governance;
    let request = LeaseRequest {
        node: id,
        reason: "a new disk".to_owned(),
        until_ms: until,
        pause: false,
        asked_in: 0,
    };
    chain.ask_lease(now, account(0), &request).unwrap();
    assert_eq!(world.turn(0, 0, 9).1, LeasePlan::default());
    world.members[0].outdated = true;
    let (decided, taken) = world.turn(0, 0, 9);
    assert!(waits(&decided, 0).contains("\"a new disk\""));
    assert!(taken.transactions.is_empty());
}

/// Node 0's.
fn world_id() -> althing_types::NodeId {
    althing_types::NodeId::new([1; 64])
}

#[test]
fn lease_is_limited_to_pause_when_group_tolerates_no_fault() {
    let mut world = World::new(&[0, 1], &[&[0, 1]]);
    world.members[0].outdated = true;
    let (decided, taken) = world.turn(0, 0, 9);
    assert_eq!(verdict(&decided, 0).unwrap_err().0, Rule::AnnouncedPauseOnly);
    assert!(taken.transactions.is_empty());
    world.groups[0].pause_until = Some(minutes(7));
    let (_, taken) = world.turn(0, 0, 9);
    let [transaction] = &taken.transactions[..] else {
        panic!("{taken:?}")
    };
    let Call::RequestLease(request) = &transaction.call else {
        panic!("{transaction}")
    };
    assert_eq!((request.until_ms, request.pause), (FIRST_MS + 7 * 60_000, true));
    world.blocks();
    world.blocks();
    let (decided, taken) = world.turn(0, 0, 9);
    assert_eq!((verdict(&decided, 0), taken.transactions.len()), (Ok(()), 0));
}

/// Four agencies seal the first group, and the first two of them a private group that pauses for restarts.
fn with_private_group() -> World {
    let mut world = World::new(&[0, 1, 2, 3], &[&[0, 1, 2, 3], &[0, 1]]);
    world.groups[1].pause_for_restarts = true;
    world
}

#[test]
fn private_group_pauses_for_one_restart_at_a_time_under_both_leases() {
    let mut world = with_private_group();
    world.members[0].outdated = true;
    for _ in 0..2 {
        waits(&world.turn(0, 0, 9).0, 0);
        world.blocks();
        world.blocks();
    }
    let pauses = world.groups.iter().map(|it| it.chain().lease().unwrap().pause);
    assert_eq!(Vec::from_iter(pauses), [false, true]);
    world.members[1].outdated = true;
    waits(&world.turn(1, 0, 9).0, 1);
    assert_eq!(verdict(&world.turn(0, 0, 9).0, 0), Ok(()));
}

#[test]
fn pause_for_restarts_costs_no_group_that_tolerates_a_fault_its_quorum() {
    let mut world = with_private_group();
    world.groups[0].pause_for_restarts = true;
    world.members[0].outdated = true;
    world.members[3].is = MemberState::Crashed;
    world.blocks();
    let (rule, why) = verdict(&world.turn(0, 0, 9).0, 0).unwrap_err();
    assert_eq!(rule, Rule::QuorumFirst);
    assert!(why.starts_with("group group-1 needs 3 live sealers"), "{why}");
}

#[test]
fn lease_is_kept_while_node_may_be_evicted() {
    let mut world = two_agencies();
    world.members[0].drained = true;
    world.turn(0, 0, 9);
    world.blocks();
    world.blocks();
    assert_eq!(verdict(&world.turn(0, 0, 9).0, 0), Ok(()));
    assert!(world.operators[0].evictable.contains(&0));
    world.members[0].drained = false;
    assert!(world.plan(0).1.transactions.is_empty(), "the budget is still open");
    world.turn(0, 0, 9);
    assert_eq!(world.turn(0, 0, 9).1.transactions.len(), 1, "it is closed now");
}
