//! The pages of a consortium far larger than any that a test can start.

use std::collections::{BTreeMap, BTreeSet};

use althing_cli::status::NamespaceIndex;
use althing_cli::status::{
    Answer, Gap, KnownGroup, Listeners, NamespaceStatus, NodeHealth, Observation, OwnNode, Platform, Unreachable,
};
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::genesis::{ConsensusKind, Cryptography};
use althing_types::status::{GroupRole, GroupStatus, NodeStatus};
use althing_types::{GroupId, NodeId};

use crate::context::Context;
use crate::layout::{Frame, document};
use crate::page;

/// Agencies of ten nodes. Three groups have 40 sealers each, and the other nodes observe. Every 47th node is stopped.
pub(crate) fn consortium(size: usize) -> NamespaceStatus {
    NamespaceStatus::of(&observation(size))
}

/// The observation from which [`consortium`] is built.
pub(crate) fn observation(size: usize) -> Observation {
    let id = |node: usize| format!("{node:0128x}").parse::<NodeId>().unwrap();
    let name = |node| NodeName::new(format!("node-{node:03}")).unwrap();
    let group = |node: usize| GroupId::try_from((node * 3 / size + 1) as u32).unwrap();
    let is_up = |node: &usize| node % 47 != 46;
    let answer = |node: usize| {
        let sealers = || (0..size).filter(|it| group(*it) == group(node)).take(40);
        let is_sealer = sealers().any(|it| it == node);
        let state = GroupStatus {
            height: 10_000,
            leader: sealers().next().map(id),
            sealers: sealers().map(id).collect(),
            live: sealers().filter(is_up).map(id).collect(),
            role: Some(if is_sealer {
                GroupRole::Sealer
            } else {
                GroupRole::Observer
            }),
            in_sync: true,
            ..GroupStatus::default()
        };
        let mut report = NodeStatus::default();
        report.groups.insert(group(node), state);
        let peers = (0..size).filter(|it| is_up(it) && *it != node);
        report.tls.peers.extend(peers.map(|it| (id(it), Default::default())));
        let report = is_up(&node)
            .then_some(report)
            .ok_or(Unreachable::Stopped(String::new()));
        Answer { report }
    };
    let own = |node: usize| OwnNode {
        agency: AgencyName::new(format!("bank-{:02}", node / 10)).ok(),
        state: if is_up(&node) {
            NodeHealth::Ready
        } else {
            NodeHealth::Stopped
        },
        not_ready: None,
        pid: None,
        listeners: Listeners::default(),
        groups: [group(node)].into(),
    };
    let known = |node| KnownGroup {
        name: GroupName::new(format!("group-{}", group(node))).ok(),
        protocol: Some(ConsensusKind::Pbft),
        genesis: None,
    };
    Observation {
        platform: Platform::Machine,
        edition: Cryptography::Standard,
        index: NamespaceIndex {
            namespace: Namespace::new("trade").unwrap(),
            nodes: (0..size).map(|it| (name(it), id(it))).collect(),
            accounts: BTreeMap::new(),
            own: BTreeSet::new(),
            agreed: BTreeMap::new(),
            asks: BTreeMap::new(),
            remedy: "",
        },
        manifests: None,
        source: None,
        statuses: vec![],
        groups: (0..size).map(|it| (group(it), known(it))).collect(),
        nodes: (0..size).map(|it| (name(it), own(it))).collect(),
        answers: (0..size).map(|it| (name(it), answer(it))).collect(),
        agents: BTreeMap::new(),
        certificates: vec![],
        signers: BTreeSet::new(),
        gaps: vec![],
        chains: BTreeMap::new(),
    }
}

#[test]
fn pages_of_300_nodes_are_small_and_show_the_faults_first() {
    let status = consortium(300);
    let html = |path| {
        let cx = Context::of(status.clone(), path);
        let page = match path {
            "/" => crate::overview::page(&cx, &maud::html! {}),
            _ => match super::route(&cx) {
                page::Answer::Page(page) => *page,
                _ => panic!("{path} is not a page"),
            },
        };
        let html = document(&cx, &Frame::default(), &page).0;
        assert!(html.len() < 200_000, "{path} has {} bytes", html.len());
        html
    };
    for path in ["/", "/network/groups/1", "/network/nodes/node-000"] {
        assert!(html(path).contains("6 of 300 nodes do not answer"), "{path}");
    }
    let network = html("/network");
    assert_eq!(network.matches("class=\"dot ").count(), 300);
    assert_eq!(network.matches("class=\"dot bad\"").count(), 6);
    assert_eq!(network.matches("<tr data-key").count(), 50);
    assert!(network.contains("<tr data-key=\"node-281\""));
    // Without a chain, only the stopped sealer is known to be a member. It has lost its 98 running fellows.
    assert!(network.contains("Links down: 98<"));
}

#[test]
fn votes_are_not_known_when_the_manifests_cannot_be_read() {
    let mut status = consortium(3);
    status.gaps.push(Gap::Manifests("declared twice".into()));
    let cx = Context::of(status, "/approvals");
    let page::Answer::Page(approvals) = crate::approvals::route(&cx) else {
        panic!("the list is a page")
    };
    for page in [crate::overview::page(&cx, &maud::html! {}), *approvals] {
        let html = document(&cx, &Frame::default(), &page).0;
        assert!(html.contains("may wait for your vote") && !html.contains("declared twice"));
    }
}

#[test]
fn group_page_names_silent_sealers() {
    let mut status = consortium(12);
    status.groups[0].silent = vec![status.index.nodes["node-001"]];
    let cx = Context::of(status, "/network");
    let html = super::group::page(&cx, &cx.status.groups[0]).body.0;
    assert!(html.contains("Silent sealers"), "{html}");
}

#[test]
fn overview_is_named_after_the_namespace_without_manifests_and_has_no_empty_card() {
    let cx = Context::of(consortium(3), "/");
    let page = crate::overview::page(&cx, &maud::html! { p #latest {} });
    assert_eq!(page.title, "trade");
    assert!(page.body.0.contains("id=\"latest\""));
    assert!(!page.body.0.contains("id=\"findings\""));
}
