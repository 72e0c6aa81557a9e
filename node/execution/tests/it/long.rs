//! Reaches the documented limits of governance all at once, with transactions that fit the lowest `tx_gas_limit`.

use althing_execution::{GOVERNANCE, alive_call, alive_digest, status};
use althing_governance::{AccessRule, Change, ChangeRequest, GovernanceLimits, Proposal, Role, abi};
use althing_types::codec::SEALERS_MAX;
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, NodeId};

use crate::suite::support::{node_key, sender, suite, word};
use crate::suite::system::{BLOCK, Chain, GENESIS, block_at, node};

/// The number of calls in one block. It leaves each of them more than half of the lowest `tx_gas_limit` as work.
const CALLS_OF_A_BLOCK: usize = 16;

fn nth_node(number: usize) -> NodeId {
    NodeId::new(node_key(&word(number as u64 + 1)).public_key())
}

fn nth_account(number: usize) -> Address {
    Address::repeat_byte(0xac).create(number as u64)
}

/// Executes calls of 0x1100 in as few blocks as possible, and returns their codes and reasons.
fn call_all(chain: &mut Chain, calls: &[(Address, Option<Address>, Vec<u8>)]) -> Vec<(i64, String)> {
    let mut results = vec![];
    for calls in calls.chunks(CALLS_OF_A_BLOCK) {
        let executed = chain.block(calls);
        assert_eq!(executed.receipts.len(), calls.len());
        for receipt in &executed.receipts {
            assert_eq!(receipt.status, status::OK, "{}", receipt.gas_used);
            results.push(abi::decode_result(&receipt.output).unwrap());
        }
    }
    results
}

fn proposal(chain: &Chain, requests: impl IntoIterator<Item = ChangeRequest>) -> Proposal {
    let group = chain.group();
    Proposal::new("", requests.into_iter().map(|it| group.next_change(it)).collect()).unwrap()
}

fn vote(chain: &Chain, seat: u8, proposal: &Proposal) -> (Address, Option<Address>, Vec<u8>) {
    (
        sender(seat),
        Some(GOVERNANCE),
        abi::vote(proposal, block_at(chain.height)).into(),
    )
}

/// Lets seat 1 vote for `requests`.
fn propose(chain: &mut Chain, requests: impl IntoIterator<Item = ChangeRequest>) -> (i64, String) {
    let call = vote(chain, 1, &proposal(chain, requests));
    call_all(chain, &[call]).remove(0)
}

/// Lets seat 1, which decides alone, pass `requests` in lists of `length`.
fn pass_all(chain: &mut Chain, length: usize, requests: impl IntoIterator<Item = ChangeRequest>) {
    for list in Vec::from_iter(requests).chunks(length) {
        assert_eq!(propose(chain, list.to_vec()), (1, String::new()));
    }
}

fn assert_is_full(chain: &mut Chain, request: ChangeRequest, limit: usize) {
    assert_eq!(propose(chain, [request]).1, format!("LimitReached limit={limit}"));
}

/// Replaces the founders' nodes by the first 256 of [`nth_node`].
fn fill_sealers(chain: &mut Chain) {
    let added = (0..SEALERS_MAX).map(|number| (nth_node(number), Role::Sealer));
    let mut roles = Vec::from_iter(added);
    roles.splice(4..4, (1..=4).map(|number| (node(number), Role::Free)));
    let (first, others) = roles.split_at(8);
    for list in std::iter::once(first).chain(others.chunks(GovernanceLimits::CHANGES)) {
        let changes = Vec::from_iter(list.iter().map(|(node, role)| Change {
            request: ChangeRequest::Role(*node, *role),
            number: 1,
            force: true,
        }));
        let proposal = Proposal::new("", changes).unwrap();
        let id = chain.group().id_of(&proposal);
        assert_eq!(call_all(chain, &[vote(chain, 1, &proposal)])[0].0, 1);
        for _ in 1..list.len() {
            assert!(
                chain
                    .code_and_reason(1, abi::advance(id, block_at(chain.height)).into())
                    .0
                    >= 0
            );
        }
    }
    assert_eq!(chain.group().sealers().len(), SEALERS_MAX);
    assert_is_full(chain, ChangeRequest::Role(nth_node(9_999), Role::Sealer), SEALERS_MAX);
}

fn fill_accounts_and_permissions(chain: &mut Chain) {
    let operator = |number| ChangeRequest::Operator(nth_account(number), true);
    // Each operator is written into two tables as well, so 128 of them need more than the lowest gas limit.
    pass_all(chain, 64, (0..GovernanceLimits::OPERATORS).map(operator));
    assert_is_full(chain, operator(9_999), GovernanceLimits::OPERATORS);
    let freeze = |number| ChangeRequest::Frozen(nth_account(number), true);
    let others = GovernanceLimits::OPERATORS..GovernanceLimits::ACCOUNTS;
    pass_all(chain, GovernanceLimits::CHANGES, others.map(freeze));
    assert_is_full(chain, freeze(9_999), GovernanceLimits::ACCOUNTS);
    let permissions = Permission::ALL.map(|permission| {
        let grantee = if permission == Permission::Read {
            Grantee::Agency
        } else {
            Grantee::Account
        };
        let entries = (0..Grantees::COUNT_MAX).map(|number| grantee(nth_account(number)));
        ChangeRequest::Permission(permission, Grantees::new(entries).unwrap())
    });
    pass_all(chain, 1, permissions);
}

fn fill_seats_and_members(chain: &mut Chain) {
    let seats = (0..=255).filter(|number| !(1..=4).contains(number));
    pass_all(
        chain,
        GovernanceLimits::CHANGES,
        seats.map(|it| ChangeRequest::Weight(sender(it), 1)),
    );
    assert_is_full(
        chain,
        ChangeRequest::Weight(nth_account(9_999), 1),
        GovernanceLimits::SEATS,
    );
    let role = |role| move |number| ChangeRequest::Role(nth_node(number), role);
    // The seats 2 to 4 have no counter, and the founders' nodes have one.
    let former_count =
        GovernanceLimits::NODES_AND_SEATS - GovernanceLimits::MEMBERS - (GovernanceLimits::SEATS - 3) - 4;
    let former = 2_000..2_000 + former_count;
    pass_all(
        chain,
        GovernanceLimits::CHANGES,
        former.clone().map(role(Role::Observer)),
    );
    pass_all(chain, GovernanceLimits::CHANGES, former.map(role(Role::Free)));
    let observers = SEALERS_MAX..GovernanceLimits::MEMBERS;
    pass_all(chain, GovernanceLimits::CHANGES, observers.map(role(Role::Observer)));
    assert_is_full(chain, role(Role::Observer)(2_000), GovernanceLimits::MEMBERS);
}

fn attest(chain: &mut Chain, numbers: std::ops::Range<usize>) {
    let height = chain.height;
    let calls = numbers.map(|number| {
        let node = nth_node(number);
        let digest = alive_digest(
            suite().hash_fn(),
            &GENESIS,
            &node,
            height,
            &BLOCK,
            1,
            &althing_types::extension::Extensions::NONE,
        );
        let signature = node_key(&word(number as u64 + 1)).sign(&digest);
        (
            sender(1),
            Some(GOVERNANCE),
            alive_call(&node, height, BLOCK, 1, &signature).into(),
        )
    });
    assert!(
        call_all(chain, &Vec::from_iter(calls))
            .iter()
            .all(|(code, _)| *code == 1)
    );
}

/// Returns a chain on which seat 1 decides alone.
fn chain_with_heavy_seat() -> Chain {
    let mut chain = Chain::new();
    let heavy = proposal(&chain, [ChangeRequest::Weight(sender(1), 1_000_000)]);
    let votes = [1, 2, 3].map(|seat| vote(&chain, seat, &heavy));
    call_all(&mut chain, &votes);
    chain
}

#[test]
fn limit_of_a_tables_writers_applies_to_the_result_of_the_whole_list() {
    let chain = &mut chain_with_heavy_seat();
    let writer = |number, is_set| ChangeRequest::Access(AccessRule::writer("t", nth_account(number)).unwrap(), is_set);
    pass_all(
        chain,
        GovernanceLimits::CHANGES,
        (0..767).map(|number| writer(number, true)),
    );
    let two_more = [writer(767, true), writer(768, true)];
    assert_eq!(
        propose(chain, two_more.clone()),
        (-50_000, "NotApplicable change=1".to_owned())
    );
    assert_eq!(propose(chain, two_more.into_iter().chain([writer(0, false)])).0, 1);
    assert_eq!(propose(chain, [writer(0, true)]).1, "NotApplicable");
}

#[test]
fn member_is_expelled_at_all_limits_while_a_third_of_the_seats_obstruct() {
    let chain = &mut chain_with_heavy_seat();
    fill_sealers(chain);
    fill_accounts_and_permissions(chain);
    fill_seats_and_members(chain);
    // 250 of 505, so that the votes of three more seats decide.
    pass_all(chain, 1, [ChangeRequest::Weight(sender(1), 250)]);

    let removals = |nodes: std::ops::Range<usize>| nodes.map(|it| ChangeRequest::Role(nth_node(it), Role::Free));
    let too_long = vote(chain, 255, &proposal(chain, removals(300..327)));
    assert_eq!(call_all(chain, &[too_long])[0].1, "LimitReached limit=2048");
    let rivals = (170..=255).map(|seat| {
        let first = 300 + usize::from(seat);
        vote(chain, seat, &proposal(chain, removals(first..first + 26)))
    });
    let rivals = Vec::from_iter(rivals);
    assert!(call_all(chain, &rivals).iter().all(|(code, _)| *code == 0));

    let rights = [
        ChangeRequest::Weight(sender(255), 0),
        ChangeRequest::Frozen(sender(255), true),
    ];
    let expulsion = proposal(chain, removals(254..270).chain(rights));
    let results = call_all(chain, &[2, 3, 4].map(|seat| vote(chain, seat, &expulsion)));
    assert!(results.iter().all(|(code, _)| *code == 0), "{results:?}");
    attest(chain, 0..170);
    assert_eq!(call_all(chain, &[vote(chain, 1, &expulsion)])[0].0, 1);
    attest(chain, 170..172);
    attest(chain, 172..173);
    let group = chain.group();
    assert_eq!(group.members().len(), GovernanceLimits::MEMBERS - 16);
    assert_eq!(group.proposals().count(), 0);
    let newcomer = ChangeRequest::Role(nth_node(9_999), Role::Observer);
    assert_is_full(chain, newcomer, GovernanceLimits::NODES_AND_SEATS);
}
