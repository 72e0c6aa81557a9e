//! Tests of the conclusions that a status draws from an observation.

use althing_types::genesis::ConsensusKind;
use althing_types::status::{GroupRole, NodeStatus};
use althing_types::store::{StoreState, StoreStatus};

use super::*;
use crate::testing::status::{TestNode, first_group, id, node, observation, status_of};

fn group(nodes: Vec<TestNode>) -> GroupState {
    status_of(nodes).groups.remove(0)
}

fn roles(status: &NamespaceStatus) -> Vec<(&'static str, Option<u64>)> {
    status
        .members(first_group())
        .map(|(_, it)| (it.role.into(), it.lag))
        .collect()
}

#[test]
fn role_comes_from_other_nodes_when_a_node_is_down() {
    let status = status_of(vec![
        node("a", Some(7), &["a", "b"]),
        node("b", None, &[]),
        node("c", Some(5), &["a"]),
    ]);
    assert_eq!(
        roles(&status),
        [("sealer", Some(0)), ("sealer", None), ("observer", Some(2))]
    );
    let group = &status.groups[0];
    assert_eq!((group.sealers.len(), group.live.len(), group.height), (2, 1, Some(7)));
    assert_eq!(group.endpoint.as_deref(), Some("http://a/group/1"));
}

#[test]
fn node_outside_the_group_is_joining_removed_or_silent() {
    let status = status_of(vec![
        node("a", Some(7), &["a"]),
        node("down", None, &[]),
        node("late", Some(3), &["a", "late"]),
        node("new", Some(0), &["a", "late"]),
        node("told", Some(5), &["a"]).with(|it| it.role = Some(GroupRole::Removed)),
    ]);
    let roles: Vec<_> = roles(&status).into_iter().map(|(role, _)| role).collect();
    assert_eq!(roles, ["sealer", "free", "removed", "joining", "removed"]);
}

#[test]
fn verdict_follows_from_the_live_sealers_and_the_protocol() {
    let verdict = |protocol, live: usize| {
        let all = ["a", "b", "d", "e", "f"];
        let mut observation = observation(vec![node("a", Some(7), &all).seeing(&all[..live])]);
        observation.groups.get_mut(&first_group()).unwrap().protocol = Some(protocol);
        NamespaceStatus::of(&observation).groups[0].verdict
    };
    let wanted = [Verdict::Healthy, Verdict::AtRisk, Verdict::Stalled];
    assert_eq!([5, 4, 3].map(|live| verdict(ConsensusKind::Pbft, live)), wanted);
    assert_eq!([4, 3, 2].map(|live| verdict(ConsensusKind::Raft, live)), wanted);
    assert_eq!(group(vec![node("a", None, &[])]).verdict, Verdict::Unknown);
}

#[test]
fn only_a_sealer_shows_that_sealers_elsewhere_are_gone() {
    for (name, voters, verdict) in [
        ("a", 1, Verdict::Stalled),
        ("c", 2, Verdict::Unknown),
        ("joiner", 2, Verdict::Unknown),
    ] {
        let group = group(vec![node(name, Some(0), &["a", "elsewhere"])]);
        assert_eq!((group.possible_voters, group.verdict), (voters, verdict), "{name}");
    }
}

#[test]
fn group_is_stalled_only_when_a_member_at_its_head_says_so() {
    let stalled = |reporter: usize| {
        let mut nodes = [("a", 7), ("b", 5), ("free", 7)].map(|(name, height)| node(name, Some(height), &["a", "b"]));
        nodes[reporter].report.as_mut().unwrap().stalled = true;
        group(nodes.to_vec()).stalled
    };
    assert_eq!([0, 1, 2].map(stalled), [true, false, false]);
}

#[test]
fn node_that_has_left_is_neither_source_nor_endpoint() {
    let left = || node("a", Some(7), &["b"]).with(|it| it.role = Some(GroupRole::Removed));
    let both = group(vec![left(), node("b", Some(6), &["b"])]);
    assert_eq!(both.source.unwrap().as_str(), "b");
    assert_eq!(both.endpoint.as_deref(), Some("http://b/group/1"));
    let alone = group(vec![left()]);
    assert_eq!((alone.source, alone.endpoint), (None, None));
}

#[test]
fn sealer_is_not_live_when_its_group_has_halted() {
    let group = group(vec![
        node("a", Some(7), &["a"]).with(|it| it.halted = Some("full".into())),
    ]);
    assert_eq!((group.live.len(), group.endpoint), (0, None));
}

#[test]
fn peers_vouch_for_a_sealer_unless_it_is_known_to_be_down() {
    let mut observation = observation(vec![
        node("a", Some(7), &["a", "b", "elsewhere", "away"]).seeing(&["a", "b", "elsewhere", "stranger"]),
        node("b", None, &[]),
    ]);
    assert_eq!(
        NamespaceStatus::of(&observation).groups[0].live,
        [id("a"), id("elsewhere")]
    );
    *observation.answers.get_mut("b").unwrap() = Answer::silent(Unreachable::Forbidden(String::new()));
    let status = NamespaceStatus::of(&observation);
    assert_eq!(status.groups[0].live.len(), 3);
    assert_eq!(status.node("b").unwrap().groups[0].health, MemberHealth::InSync);
}

#[test]
fn sealers_that_answer_are_live_only_when_they_see_each_other() {
    let [a, b, c] = ["a", "b", "c"].map(|name| node(name, Some(7), &["a", "b"]));
    let c = c.seeing(&["a", "b"]);
    assert_eq!(group(vec![a.clone(), b.clone(), c.clone()]).live.len(), 1);
    // The observer's word counts where no sealer has one.
    assert_eq!(group(vec![c.clone()]).live.len(), 2);
    assert_eq!(group(vec![a, b.seeing(&["a", "b"]), c]).live.len(), 2);
}

#[test]
fn member_is_shown_when_the_chain_lists_it_without_files() {
    let mut observation = observation(vec![node("a", Some(7), &["a", "b"]), node("b", Some(0), &[])]);
    observation.nodes.get_mut("b").unwrap().groups.clear();
    observation.answers.get_mut("b").unwrap().report = Ok(NodeStatus::default());
    let status = NamespaceStatus::of(&observation);
    let member = &status.node("b").unwrap().groups[0];
    assert_eq!(
        (member.role, member.health),
        (ChainRole::Sealer, MemberHealth::NotRunning)
    );
    assert!(!member.is_hosted());
}

#[test]
fn node_ids_in_the_words_of_a_node_get_their_names() {
    let lonely = node("a", Some(7), &["a", "b"]).with(|it| it.not_ready = Some("not connected: 62000000".into()));
    let message = status_of(vec![lonely, node("b", None, &[])]).nodes[0].groups[0]
        .message
        .clone();
    assert_eq!(message.as_deref(), Some("not connected: b (62000000)"));
}

#[test]
fn sealer_is_not_live_when_it_lacks_its_store() {
    for (state, verdict) in [
        (StoreState::Slow, Verdict::AtRisk),
        (StoreState::Unreachable, Verdict::Stalled),
        (StoreState::Refused, Verdict::Stalled),
        (StoreState::Fenced, Verdict::Stalled),
    ] {
        let mut observation = observation(vec![node("a", Some(7), &["a"])]);
        let store = StoreStatus {
            engine: "postgresql".into(),
            address: "db:5432".into(),
            server_id: None,
            state,
            percent: None,
            message: None,
        };
        let report = observation.answers.get_mut("a").unwrap().report.as_mut().unwrap();
        report.stores.insert(first_group(), store);
        assert_eq!(
            NamespaceStatus::of(&observation).groups[0].verdict,
            verdict,
            "{state:?}"
        );
    }
}
