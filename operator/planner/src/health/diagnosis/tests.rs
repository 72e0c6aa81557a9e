use std::collections::BTreeSet;

use althing_types::encryption::EncryptionStatus;
use althing_types::status::NodeStatus;
use althing_types::status::{FaultyTransaction, GroupRole, GroupStatus};
use althing_types::store::{StoreState, StoreStatus};
use althing_types::{GroupId, HaltCause, NodeId};
use jiff::Timestamp;

use super::*;
use crate::health::severity::Severity;
use crate::health::status::Reason;
use crate::name::{Namespace, NodeName};
use crate::plan::Platform;

const NAMES: [&str; 4] = ["a", "b", "c", "d"];
const NOW: i64 = 100_000;

fn id(index: usize) -> NodeId {
    NodeId::new([index as u8 + 1; 64])
}

fn first_group() -> GroupId {
    GroupId::try_from(1).unwrap()
}

/// The reports of the first `own` of a group's four healthy sealers.
struct Scene {
    platform: Platform,
    reports: Vec<NodeStatus>,
    absent: BTreeSet<NodeId>,
}

impl Scene {
    fn new(own: usize) -> Self {
        let group = GroupStatus {
            height: 7,
            role: Some(GroupRole::Sealer),
            in_sync: true,
            sealers: (0..4).map(id).collect(),
            live: (0..4).map(id).collect(),
            ..GroupStatus::default()
        };
        let report = NodeStatus {
            groups: [(first_group(), group)].into(),
            ..NodeStatus::default()
        };
        Self {
            platform: Platform::Machine,
            reports: vec![report; own],
            absent: BTreeSet::new(),
        }
    }

    fn group(&mut self, node: usize) -> &mut GroupStatus {
        self.reports[node].groups.get_mut(&first_group()).unwrap()
    }

    fn store(&mut self, node: usize, server: &str, state: StoreState) {
        let store = StoreStatus {
            engine: "postgresql".to_owned(),
            address: format!("{server}:5432"),
            server_id: Some(server.to_owned()),
            state,
            percent: None,
            message: Some("its \u{1b}words".to_owned()),
        };
        self.reports[node].stores.insert(first_group(), store);
    }

    fn problems(&self) -> Vec<Problem> {
        let names = NAMES.map(|it| NodeName::new(it).unwrap());
        let nodes = self.reports.iter().enumerate().map(|(index, report)| NodeEvidence {
            name: &names[index],
            id: Some(id(index)),
            pid: Some(4711),
            report,
        });
        let group = GroupEvidence {
            sealers: (0..4).map(id).collect(),
            absent: self.absent.clone(),
            ..GroupEvidence::default()
        };
        diagnose(&Evidence {
            platform: self.platform,
            namespace: &Namespace::new("trade").unwrap(),
            now: Timestamp::from_second(NOW).unwrap(),
            nodes: nodes.collect(),
            groups: [(first_group(), group)].into(),
            name_of: &|sealer| NAMES[(0..4).position(|it| id(it) == *sealer).unwrap()].to_owned(),
        })
    }

    fn reasons(&self) -> Vec<Reason> {
        self.problems().iter().map(|it| it.reason).collect()
    }

    #[track_caller]
    fn problem(&self, reason: Reason) -> Problem {
        self.problems().into_iter().find(|it| it.reason == reason).unwrap()
    }

    fn advice(&self, reason: Reason) -> String {
        self.problem(reason)
            .advice
            .unwrap_or_else(|| reason.remedy(self.platform))
    }
}

#[test]
fn sealers_that_are_down_are_named_until_the_quorum_is_lost() {
    let mut scene = Scene::new(1);
    assert_eq!(scene.reasons(), []);
    scene.group(0).live.remove(&id(3));
    let down = scene.problem(Reason::SealersDown);
    assert!(
        down.severity == Severity::Problem && down.cause.contains("down: d."),
        "{down:?}"
    );
    scene.absent.insert(id(2));
    scene.group(0).silent = [id(2), id(3)].into();
    assert_eq!(scene.reasons(), [Reason::NoQuorum]);
    assert_eq!(
        scene.problem(Reason::NoQuorum).cause,
        "2 of its 4 sealers are live, and a block needs 3; it waits for c, d"
    );
    scene.group(0).forked_at = Some(6);
    assert_eq!(
        scene.reasons(),
        [Reason::Forked],
        "the other branch only seems to be down"
    );
}

#[test]
fn views_of_two_nodes_are_not_added_up() {
    let mut scene = Scene::new(2);
    scene.group(0).live = [id(0), id(2)].into();
    scene.group(1).live = [id(1), id(3)].into();
    assert_eq!(scene.reasons(), [Reason::NoQuorum]);
}

#[test]
fn node_that_does_not_vote_cannot_tell_that_partners_are_down() {
    let mut scene = Scene::new(1);
    scene.group(0).in_sync = false;
    scene.group(0).live.clear();
    assert_eq!(scene.reasons(), []);
    scene.group(0).height = 0;
    scene.group(0).silent = [id(3)].into();
    scene.group(0).incarnation = Some(Default::default());
    assert_eq!(scene.reasons(), [Reason::NoQuorum], "a new group waits for them");
    let cause = scene.problem(Reason::NoQuorum).cause;
    assert!(
        cause.ends_with("all of its 4 sealers to begin; it waits for d"),
        "{cause}"
    );
}

#[test]
fn member_with_other_blocks_is_named() {
    let mut scene = Scene::new(1);
    scene.group(0).on_other_branches = vec![id(3)];
    assert_eq!(
        scene.problem(Reason::OtherBranch).cause,
        "the newest block of d differs from yours at the same height"
    );
}

#[test]
fn expired_link_is_a_problem_unless_a_vote_has_closed_it() {
    let mut scene = Scene::new(1);
    scene.group(0).links = vec![althing_types::status::LinkStatus::default()];
    assert_eq!(scene.reasons(), [Reason::LinkStopped]);
    scene.group(0).links[0].closed = true;
    assert_eq!(scene.reasons(), []);
}

#[test]
fn slow_sealer_is_named_unless_it_is_down() {
    let mut scene = Scene::new(1);
    scene.group(0).slow_sealers = vec![althing_types::status::SlowSealer {
        sealer: id(3),
        turn_ms: 2_500,
        others_ms: 100,
    }];
    assert_eq!(
        scene.problem(Reason::SlowSealer).cause,
        "transactions wait 2.5 s in the turns of d, and 0.1 s in those of the other sealers"
    );
    scene.group(0).live.remove(&id(3));
    assert_eq!(scene.reasons(), [Reason::SealersDown]);
}

#[test]
fn advice_for_a_halt_follows_its_cause_and_not_its_words() {
    let advice = |cause| {
        let mut scene = Scene::new(1);
        scene.group(0).halted = Some("No space left on device".to_owned());
        scene.group(0).halt_cause = Some(cause);
        scene.advice(Reason::Halted)
    };
    for (cause, wanted, unwanted) in [
        (HaltCause::DiskFull, "leave them where they are", "move it away"),
        (HaltCause::DiskFull, "kill 4711", "kubectl"),
        (HaltCause::Format, "leave them where they are", "move it away"),
        (HaltCause::Storage, "move it away", "sound"),
        (HaltCause::Checkpoint, "empty database", "sound"),
        (HaltCause::Divergence, "backups aside", "sound"),
        (HaltCause::Configuration, "says so", "leave them"),
        (HaltCause::Internal, "a bug", "move it away"),
    ] {
        let advice = advice(cause);
        assert!(advice.contains(wanted) && !advice.contains(unwanted), "{advice}");
    }
}

#[test]
fn stopped_group_is_distinguished_from_a_halted_one() {
    let mut scene = Scene::new(1);
    *scene.group(0) = GroupStatus {
        halted: Some(String::new()),
        stopped: true,
        ..GroupStatus::default()
    };
    assert_eq!(scene.reasons(), [Reason::GroupStopped]);
}

#[test]
fn fault_of_a_database_replaces_the_halt_that_it_causes() {
    let mut scene = Scene::new(1);
    scene.store(0, "one", StoreState::Fenced);
    scene.group(0).halted = Some(String::new());
    assert_eq!(scene.reasons(), [Reason::SealersDown, Reason::Fenced]);
    assert_eq!(
        scene.problem(Reason::Fenced).cause,
        "postgresql at one:5432: its  words"
    );
    assert!(
        scene
            .advice(Reason::Fenced)
            .contains("althing stop a, move its data/group1")
    );
}

#[test]
fn server_is_reported_when_it_has_more_sealers_than_may_fail() {
    let beside = |server, state| {
        let mut scene = Scene::new(2);
        scene.store(0, "one", StoreState::Ready);
        scene.store(1, server, state);
        scene.reasons()
    };
    assert_eq!(beside("one", StoreState::Ready), [Reason::SealersShareStore]);
    assert_eq!(beside("two", StoreState::Ready), []);
    assert_eq!(beside("one", StoreState::MovedOut), []);
}

#[test]
fn node_that_waits_for_its_data_key_is_told_from_one_at_risk() {
    for (cipher, problem, expected) in [
        (Some("SM4-GCM"), None, None),
        (Some("SM4-GCM"), Some("sealed"), Some(Reason::DataKeyAtRisk)),
        (None, Some("sealed"), Some(Reason::DataKeyUnavailable)),
    ] {
        let mut scene = Scene::new(1);
        scene.reports[0].encryption = Some(EncryptionStatus {
            cipher: cipher.map(str::to_owned),
            wrapped_by: None,
            vault_key: None,
            problem: problem.map(str::to_owned),
        });
        assert_eq!(scene.reasons(), Vec::from_iter(expected));
    }
}

#[test]
fn clocks_are_reported_beyond_their_limits() {
    let mut scene = Scene::new(1);
    scene.group(0).clock_offset_ms = -5_000;
    scene.group(0).block_time_ms = (NOW as u64 + 60) * 1_000;
    assert_eq!(scene.reasons(), []);
    scene.group(0).clock_offset_ms = 299_800;
    scene.group(0).block_time_ms += 1_000;
    assert!(scene.problem(Reason::ClockSkew).cause.contains("300 s behind"));
    assert!(scene.problem(Reason::BlockTimeAhead).cause.contains("61 s ahead"));
    scene.group(0).clock_offset_ms = i64::MIN;
    assert!(scene.problem(Reason::ClockSkew).cause.contains("ahead of"));
}

#[test]
fn faulty_transaction_is_reported_for_a_day() {
    let mut scene = Scene::new(1);
    scene.group(0).faulty_transactions = Vec::from([86_399, 86_400].map(|age| FaultyTransaction {
        cause: "panic".to_owned(),
        found_at: NOW - age,
        ..FaultyTransaction::default()
    }));
    assert_eq!(scene.reasons(), [Reason::FaultyTransaction]);
    assert!(
        scene
            .problem(Reason::FaultyTransaction)
            .cause
            .ends_with("caused a panic")
    );
}

#[test]
fn no_peer_is_to_be_voted_out_during_a_fork() {
    let mut scene = Scene::new(1);
    scene.reports[0].refused_peers.insert("penalty".to_owned(), 3);
    assert!(scene.advice(Reason::RefusedPeers).contains("vote"));
    scene.group(0).forked_at = Some(6);
    assert!(!scene.advice(Reason::RefusedPeers).contains("vote"));
    assert!(scene.problem(Reason::Forked).cause.contains("data/group1/fork-6.json"));
}

#[test]
fn advice_on_a_cluster_names_no_local_files_or_commands() {
    let mut scene = Scene::new(1);
    scene.platform = Platform::Cluster;
    scene.group(0).recovery_refused = true;
    scene.group(0).halted = Some(String::new());
    scene.group(0).halt_cause = Some(HaltCause::Storage);
    scene.reports[0].refused_peers = ["expired", "foreign_chain"].map(|it| (it.to_owned(), 1)).into();
    let problems = scene.problems();
    assert_eq!(problems.len(), 5);
    for advice in problems.into_iter().filter_map(|it| it.advice) {
        assert!(
            !["althing up", "conf/", "data/"].iter().any(|it| advice.contains(it)),
            "{advice}"
        );
    }
}
