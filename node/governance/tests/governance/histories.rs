//! Random histories of votes, proofs, leases, deaths and returns: what must never happen does not.

use std::collections::BTreeSet;

use althing_governance::{
    BlockTime, Change, ChangeRequest, Governance, LeaseRequest, PROOF_AGE_MS_MAX, Proof, Proposal, Role, Subject, Value,
};
use althing_types::{Address, FaultModel, NodeId, SealerSet};
use proptest::prelude::*;

use crate::fixture::{Fixture, account, node};

const NODES: u8 = 8;

#[derive(Clone, Debug)]
enum Action {
    /// A seat votes for a list of changes. The number of the first is `ahead` too high.
    Vote {
        seat: u8,
        requests: Vec<ChangeRequest>,
        ahead: u64,
        force: bool,
    },
    Withdraw {
        seat: u8,
        index: usize,
    },
    /// Every node that lives proves it.
    Prove,
    /// A node dies or comes back.
    Turn(u8),
    Lease {
        seat: u8,
        number: u8,
        pause: bool,
    },
    Return {
        seat: u8,
        number: u8,
    },
    Advance {
        seat: u8,
    },
    /// Blocks pass.
    Wait {
        blocks: u64,
        ms: u64,
    },
}

/// The block in which the lease that is there was asked for.
fn asked_in(group: &Governance) -> u64 {
    group.lease().map_or(0, |lease| lease.asked.height)
}

fn request() -> impl Strategy<Value = ChangeRequest> {
    let role = prop_oneof![Just(Role::Free), Just(Role::Observer), Just(Role::Sealer)];
    prop_oneof![
        8 => (1..=NODES, role).prop_map(|(number, role)| ChangeRequest::Role(node(number), role)),
        1 => (1..=6_u8, 0..4_u32).prop_map(|(seat, weight)| ChangeRequest::Weight(account(seat), weight)),
        1 => (45..105_u32).prop_map(ChangeRequest::Threshold),
        2 => (1..=8_u8, any::<bool>()).prop_map(|(number, is)| ChangeRequest::Operator(account(number), is)),
        2 => (1..=8_u8, any::<bool>()).prop_map(|(number, is)| ChangeRequest::Frozen(account(number), is)),
    ]
}

/// Requests for different subjects. Some lists expel a seat with its node.
fn requests() -> impl Strategy<Value = Vec<ChangeRequest>> {
    let expulsion = (1..=4_u8).prop_map(|number| {
        vec![
            ChangeRequest::Role(node(number), Role::Free),
            ChangeRequest::Weight(account(number), 0),
            ChangeRequest::Frozen(account(number), true),
        ]
    });
    let lists = prop_oneof![
        6 => request().prop_map(|request| vec![request]),
        6 => prop::collection::vec(request(), 2..5),
        1 => expulsion,
    ];
    lists.prop_map(|mut requests| {
        requests.sort_by_key(ChangeRequest::subject);
        requests.dedup_by_key(|request| request.subject());
        requests
    })
}

fn proposal(group: &Governance, requests: &[ChangeRequest], ahead: u64, force: bool) -> Proposal {
    let changes = requests.iter().enumerate().map(|(index, request)| Change {
        request: request.clone(),
        number: group.next_number(&request.subject()) + if index == 0 { ahead } else { 0 },
        force: force && matches!(request, ChangeRequest::Role(..)),
    });
    Proposal::new("", changes.collect()).unwrap()
}

fn act() -> impl Strategy<Value = Action> {
    let seat = || 1..=6_u8;
    prop_oneof![
        12 => (seat(), requests(), prop_oneof![9 => Just(0_u64), 1 => 0..3_u64], prop::bool::weighted(0.1))
            .prop_map(|(seat, requests, ahead, force)| Action::Vote { seat, requests, ahead, force }),
        1 => (seat(), 0..4_usize).prop_map(|(seat, index)| Action::Withdraw { seat, index }),
        8 => Just(Action::Prove),
        2 => (1..=NODES).prop_map(Action::Turn),
        2 => (seat(), 1..=NODES, any::<bool>()).prop_map(|(seat, number, pause)| Action::Lease { seat, number, pause }),
        1 => (seat(), 1..=NODES).prop_map(|(seat, number)| Action::Return { seat, number }),
        1 => seat().prop_map(|seat| Action::Advance { seat }),
        6 => (1..20_u64, 0..90_000_u64).prop_map(|(blocks, ms)| Action::Wait { blocks, ms }),
        1 => (1..12_000_u64, 0..800_000_000_u64).prop_map(|(blocks, ms)| Action::Wait { blocks, ms }),
    ]
}

/// Acts, among them all seats agreeing on something.
fn acts() -> impl Strategy<Value = Vec<Action>> {
    let agree = requests().prop_map(|requests| {
        let vote = |seat| Action::Vote {
            seat,
            requests: requests.clone(),
            ahead: 0,
            force: false,
        };
        (1..=6).map(vote).collect()
    });
    let some = prop_oneof![5 => act().prop_map(|act| vec![act]), 1 => agree];
    prop::collection::vec(some, 1..100).prop_map(|acts| acts.concat())
}

/// The ground truth: the dead nodes, and the times of liveness proofs.
struct Model {
    fixture: Fixture,
    dead: BTreeSet<u8>,
    /// When each node last proved that it lives.
    proved: Vec<(NodeId, u64)>,
}

impl Model {
    fn act(&mut self, act: &Action) {
        let now = self.fixture.now;
        let group = &mut self.fixture.group;
        // A refusal leaves everything as it was but for what was too old.
        match act {
            Action::Vote {
                seat,
                requests,
                ahead,
                force,
            } => {
                let proposal = proposal(group, requests, *ahead, *force);
                drop(group.vote(now, account(*seat), &proposal, now.height));
            }
            Action::Withdraw { seat, index } => {
                let id = group.proposals().nth(*index).map_or_default(|open| open.id);
                let voted_in = group.vote_of(&id, &account(*seat)).map_or(0, |at| at.height);
                drop(group.withdraw(now, account(*seat), id, voted_in));
            }
            Action::Prove => {
                for number in (1..=NODES).filter(|number| !self.dead.contains(number)) {
                    let proof = Proof {
                        node: node(number),
                        height: now.height - 1,
                        unix_ms: now.unix_ms,
                        version: 1,
                        extensions: althing_types::extension::Extensions::NONE,
                    };
                    if self.fixture.group.alive(now, &proof).is_ok() {
                        self.proved.retain(|(node, _)| *node != proof.node);
                        self.proved.push((proof.node, now.unix_ms));
                    }
                }
            }
            Action::Turn(number) => {
                if !self.dead.remove(number) {
                    self.dead.insert(*number);
                }
            }
            Action::Lease { seat, number, pause } => {
                let request = LeaseRequest {
                    node: node(*number),
                    reason: "x".to_owned(),
                    until_ms: now.unix_ms + 300_000,
                    pause: *pause,
                    // Asking over the lease of another seat takes a place in line.
                    asked_in: if group.is_turn_of_another(&account(*seat)) {
                        0
                    } else {
                        asked_in(group)
                    },
                };
                drop(group.ask_lease(now, account(*seat), &request));
            }
            Action::Return { seat, number } => {
                let asked_in = asked_in(group);
                drop(group.return_lease(now, account(*seat), node(*number), asked_in));
            }
            Action::Advance { seat } => {
                for pending in group.pending(now) {
                    drop(group.advance(now, account(*seat), pending.id));
                }
            }
            Action::Wait { blocks, ms } => {
                self.fixture.now.height += blocks;
                self.fixture.now.unix_ms += ms;
            }
        }
    }

    fn proved_lately(&self, now: BlockTime) -> BTreeSet<NodeId> {
        let fresh = self
            .proved
            .iter()
            .filter(|(_, at)| at + PROOF_AGE_MS_MAX >= now.unix_ms);
        fresh.map(|(node, _)| *node).collect()
    }
}

/// The seats that voted for it, by weight, must be above the threshold: looked up in the value before the act.
fn majority_of(before: &Governance, seat: Address, proposal: &Proposal, now: BlockTime) -> bool {
    let votes = before
        .proposals()
        .filter(|open| open.proposal == *proposal)
        .flat_map(|open| open.votes);
    let is_old = |at: BlockTime| now.unix_ms - at.unix_ms >= althing_governance::VOTE_MS;
    let mut agreed: BTreeSet<Address> = votes
        .filter(|(_, at)| !is_old(*at))
        .map(|(account, _)| account)
        .collect();
    agreed.insert(seat);
    let weight = |account: &Address| u64::from(before.seats().get(account).copied().unwrap_or(0));
    let all: u64 = before.seats().values().map(|weight| u64::from(*weight)).sum();
    agreed.iter().map(weight).sum::<u64>() * 100 > u64::from(before.threshold()) * all
}

fn survives(sealers: &SealerSet, live: &BTreeSet<NodeId>) -> bool {
    sealers.as_slice().iter().filter(|node| live.contains(*node)).count() >= FaultModel::Byzantine.quorum(sealers.len())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn changes_need_current_majority_and_sealers_proven_quorum(acts in acts()) {
        let mut model = Model { fixture: Fixture::new(4, 4), dead: BTreeSet::new(), proved: vec![] };
        let mut forced = BTreeSet::new();
        let mut frozen = BTreeSet::new();
        let mut operators = BTreeSet::new();
        let mut parent = (0, model.fixture.group.sealers());
        for act in &acts {
            let before = model.fixture.group.clone();
            let now = model.fixture.now;
            if parent.0 != now.height {
                parent = (now.height, before.sealers());
            }
            model.act(act);
            let after = &mut model.fixture.group;
            let mut passed = vec![];
            for event in after.take_events() {
                use althing_governance::Event;
                if let Event::Passed { id } = event {
                    let Action::Vote { seat, requests, ahead, force } = act else {
                        return Err(TestCaseError::fail(format!("{act:?} passed a change")));
                    };
                    let proposal = proposal(&before, requests, *ahead, *force);
                    prop_assert!(majority_of(&before, account(*seat), &proposal, now), "{act:?} over {before:?}");
                    passed.clone_from(requests);
                    if *force {
                        forced.insert(id);
                    }
                }
                if let Event::Stepped { id, node, from, to } = event {
                    prop_assert_eq!(from.towards(to), to, "a step is one step");
                    if (from == Role::Sealer || to == Role::Sealer) && !forced.contains(&id) {
                        let live = model.proved_lately(now);
                        prop_assert!(survives(&model.fixture.group.sealers(), &live), "{act:?} made {:?}", model.fixture.sealers());
                        prop_assert!(to != Role::Sealer || live.contains(&node));
                    }
                }
            }
            let was = &parent.1;
            let is = model.fixture.group.sealers();
            prop_assert!(!is.is_empty());
            let changed = was.as_slice().iter().filter(|node| !is.contains(node)).count()
                + is.as_slice().iter().filter(|node| !was.contains(node)).count();
            prop_assert!(changed <= 1, "the sealers change one by one, block by block");
            prop_assert!(!model.fixture.group.seats().is_empty());
            let group = &model.fixture.group;
            for seat in group.seats().keys() {
                prop_assert!(!group.frozen().contains(seat) && !group.operators().contains_key(seat), "{act:?}");
            }
            prop_assert!(passed.iter().all(|request| group.is_in_force(request)), "a part of {act:?} is missing");
            prop_assert!(group.lease().iter().map(|it| it.holder).chain(group.line()).all(|it| group.may_decide(&it)));
            let subjects = (1..=NODES).flat_map(|it| [Subject::Node(node(it)), Subject::Seat(account(it))]);
            for subject in subjects.chain([Subject::Threshold]) {
                let has_passed = passed.iter().any(|request| request.subject() == subject);
                prop_assert_eq!(group.next_number(&subject), before.next_number(&subject) + u64::from(has_passed));
                // Only a promotion can expire.
                let target = before.target_value(&subject);
                let may_expire = target == Value::Role(Role::Sealer);
                prop_assert!(has_passed || may_expire || group.target_value(&subject) == target, "{act:?} changed {subject}");
            }
            let is_current = |change: &Change| change.number == group.next_number(&change.request.subject());
            prop_assert!(group.proposals().all(|open| open.proposal.changes().iter().all(is_current)));
            for number in 1..=8 {
                let account = account(number);
                for (subject, of) in [(Subject::Account(account), &mut frozen), (Subject::Operator(account), &mut operators)] {
                    let is = group.value(&subject) == Value::Flag(true);
                    let was = of.contains(&account);
                    // An account's status changes if and only if a change to it passes.
                    prop_assert_eq!(is != was, before.next_number(&subject) != group.next_number(&subject), "{:?}", act);
                    if is { of.insert(account) } else { of.remove(&account) };
                }
            }
            prop_assert!(group.is_plausible());
            prop_assert_eq!(&Governance::decode(&group.encode()).unwrap(), group);
        }
    }

    #[test]
    fn a_lease_never_leaves_a_group_without_a_proven_quorum(acts in acts()) {
        let mut model = Model { fixture: Fixture::new(7, 4), dead: BTreeSet::new(), proved: vec![] };
        for act in &acts {
            let now = model.fixture.now;
            model.act(act);
            for event in model.fixture.group.take_events() {
                let althing_governance::Event::LeaseGranted { node, .. } = event else { continue };
                let sealers = model.fixture.group.sealers();
                let mut live = model.proved_lately(now);
                if FaultModel::Byzantine.faults_tolerated(sealers.len()) > 0 {
                    live.remove(&node);
                }
                prop_assert!(survives(&sealers, &live) || !sealers.contains(&node), "{act:?}");
            }
        }
    }
}
