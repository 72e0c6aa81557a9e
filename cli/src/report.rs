//! Collects the status that the nodes of this machine report.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use althing_operator::edge::local::{LocalNode, LocalView};
use althing_operator::name::Namespace;
use althing_operator::plan::{self, ProcessState};
use althing_operator::status::ObjectRef;
use althing_types::FaultModel;
use althing_types::genesis::parse_genesis;
use serde::Serialize;
use serde_json::json;
use tokio::task::JoinSet;

use crate::metrics::{ABSTAINING, FORK, HALTED, REMOVED, STANDSTILL, STANDSTILL_SECONDS};
use crate::rpc::NodeClient;

/// Everything, for tables and for `-o json`.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MachineReport {
    pub nodes: Vec<NodeReport>,
    pub groups: Vec<GroupReport>,
    /// Only `althing status` asks for them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub permissions: Vec<PermissionReport>,
}

/// A permission in force in a group.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PermissionReport {
    pub namespace: String,
    pub group: String,
    #[serde(flatten)]
    pub status: althing_crds::v1alpha1::PermissionStatus,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeReport {
    pub namespace: String,
    pub name: String,
    pub agency: String,
    pub node_id: String,
    pub state: ProcessState,
    /// The body of `/readyz`, if the node runs and is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_ready: Option<String>,
    pub pid: Option<u32>,
    pub peers: Option<usize>,
    pub certificate_not_after: Option<jiff::Timestamp>,
    pub p2p: String,
    pub rpc: String,
    pub metrics: String,
    pub groups: Vec<MemberReport>,
}

/// A node in a group.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MemberReport {
    pub group: u32,
    /// `-` for a group that no manifest gives any node here.
    pub name: String,
    /// Whether the manifests give this node the group.
    pub declared: bool,
    /// `sealer`, `observer`, `joining`, `removed`, `free` for a node outside the group that does not answer, or `-` if unknown.
    pub role: String,
    pub height: Option<u64>,
    pub view: Option<u64>,
    /// Blocks behind the highest of this machine's nodes.
    pub lag: Option<u64>,
    /// Whether the group has halted on this node. It still answers readers then, and does not vote.
    pub halted: bool,
    /// Whether it seals and does not vote, because its votes may have been lost. It counts as down then.
    pub abstains: bool,
    /// Whether transactions have waited here for half a minute without a block.
    pub stands_still: bool,
    /// Whether it holds two certified blocks of one height.
    pub forked: bool,
    #[serde(skip)]
    removed: bool,
    #[serde(skip)]
    sealers: Vec<String>,
    #[serde(skip)]
    observers: Vec<String>,
    /// The sealers that it sees connected and in sync, itself included.
    #[serde(skip)]
    live: Vec<String>,
    #[serde(skip)]
    fault_model: FaultModel,
}

impl MemberReport {
    /// Whether the node can vote on the next block, if it seals.
    pub(crate) const fn can_vote(&self) -> bool {
        self.height.is_some() && !self.halted && !self.abstains
    }

    /// Whether the chain is known not to list the node.
    pub(crate) fn is_outside(&self) -> bool {
        ["joining", "removed", "free"].contains(&self.role.as_str())
    }

    /// Whether the chain has this node among its sealers.
    pub(crate) fn is_sealed_by(&self, node_id: &str) -> bool {
        self.sealers.iter().any(|id| id == node_id)
    }

    /// Whether the chain has this node among its sealers or observers.
    pub(crate) fn lists(&self, node_id: &str) -> bool {
        self.sealers.iter().chain(&self.observers).any(|id| id == node_id)
    }
}

impl MachineReport {
    /// The nodes of a namespace that run a group or should, each with its part in it.
    pub(crate) fn members<'a>(
        &'a self,
        namespace: &'a str,
        id: u32,
    ) -> impl Iterator<Item = (&'a NodeReport, &'a MemberReport)> {
        let nodes = self.nodes.iter().filter(move |node| node.namespace == namespace);
        nodes.filter_map(move |node| Some((node, node.groups.iter().find(|member| member.group == id)?)))
    }

    /// Whether the chain lists none of the nodes here, so that they get no block before a vote.
    pub(crate) fn is_outside(&self, group: &GroupReport) -> bool {
        self.members(&group.namespace, group.id)
            .all(|(_, member)| member.is_outside())
    }

    /// The sealers that can vote, at most. Those elsewhere count unless a sealer here shows that they are not live.
    pub(crate) fn possible_voters(&self, group: &GroupReport) -> usize {
        let members = || self.members(&group.namespace, group.id);
        if members().any(|(_, member)| member.role == "sealer" && member.can_vote()) {
            return group.live_sealers;
        }
        let own = self
            .nodes
            .iter()
            .filter(|node| members().any(|(_, member)| member.is_sealed_by(&node.node_id)));
        let down = own.filter(|node| !node.groups.iter().any(|it| it.group == group.id && it.can_vote()));
        group.sealers.saturating_sub(down.count())
    }

    /// Whether a node here holds two certified blocks of one height.
    pub(crate) fn has_forked(&self, group: &GroupReport) -> bool {
        self.members(&group.namespace, group.id)
            .any(|(_, member)| member.forked)
    }

    /// Whether a member at the newest block reports that transactions wait and no block is made.
    pub(crate) fn stands_still(&self, group: &GroupReport) -> bool {
        let mut members = self.members(&group.namespace, group.id);
        members
            .any(|(_, member)| member.stands_still && !member.is_outside() && member.lag == Some(0) && !member.halted)
    }
}

/// A group, over all nodes of this machine.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct GroupReport {
    pub namespace: String,
    pub id: u32,
    pub name: String,
    /// Whether the manifests give the group to any node here.
    pub declared: bool,
    pub sealers: usize,
    pub live_sealers: usize,
    pub faults_tolerated: usize,
    pub height: Option<u64>,
    pub endpoint: Option<String>,
}

impl GroupReport {
    pub(crate) fn quorum(&self) -> usize {
        self.sealers.saturating_sub(self.faults_tolerated).max(1)
    }
}

/// Asks every node at the same time.
pub(crate) async fn fetch(view: &LocalView) -> anyhow::Result<MachineReport> {
    let mut requests = JoinSet::new();
    for (position, node) in view.nodes()?.into_iter().enumerate() {
        requests.spawn(async move { (position, fetch_node(node).await) });
    }
    let mut answers = BTreeMap::new();
    while let Some(answer) = requests.join_next().await {
        let (position, report) = answer?;
        answers.insert(position, report?);
    }
    let mut nodes: Vec<NodeReport> = answers.into_values().collect();
    for namespace in view.namespaces()? {
        add_expiry(view, &namespace, &mut nodes)?;
    }
    fill_roles_and_lag(&mut nodes);
    let groups = groups(&nodes);
    Ok(MachineReport {
        nodes,
        groups,
        permissions: vec![],
    })
}

async fn fetch_node(node: LocalNode) -> anyhow::Result<NodeReport> {
    let process = &node.process;
    let client = NodeClient::reader(&node)?;
    let mut groups = Vec::new();
    let mut peers = None;
    let samples = match node.pid {
        Some(_) => client.metrics().await.unwrap_or_default(),
        None => vec![],
    };
    let reaches = |gauge: &str, id: u32, value: f64| {
        let mut set = samples.iter().filter(|it| it.name == gauge && it.value >= value);
        set.any(|sample| sample.label("group") == id.to_string())
    };
    let declared = process.groups.iter().map(|group| (group.id.get(), Some(&group.name)));
    let mut names: BTreeMap<u32, _> = declared.collect();
    let mut status = plan::NodeReport::default();
    if node.pid.is_some() {
        status = client.call("/", "althing_status", json!([])).await.unwrap_or_default();
        let run: Vec<u32> = client.call("/", "getGroupList", json!([])).await.unwrap_or_default();
        for id in run {
            names.entry(id).or_default();
        }
    }
    for (id, name) in names {
        let mut reported = status.groups.iter().filter(|(group, _)| group.get() == id);
        let mut member = MemberReport {
            group: id,
            name: name.map_or_else(|| "-".to_owned(), ToString::to_string),
            declared: name.is_some(),
            role: "-".to_owned(),
            height: None,
            view: None,
            lag: None,
            halted: reaches(HALTED, id, 1.0),
            abstains: reaches(ABSTAINING, id, 1.0),
            stands_still: reaches(STANDSTILL, id, STANDSTILL_SECONDS),
            forked: reaches(FORK, id, 1.0),
            removed: reaches(REMOVED, id, 1.0),
            sealers: Vec::new(),
            observers: Vec::new(),
            live: reported
                .clone()
                .flat_map(|(_, it)| &it.live)
                .map(ToString::to_string)
                .collect(),
            fault_model: fault_model(&node, id).unwrap_or_default(),
        };
        if node.pid.is_some() {
            member.height = client.quantity("/", "getBlockNumber", json!([id])).await.ok();
            // `getPbftView` tells a pulse, and nothing of Raft.
            member.view = reported.next().map(|(_, it)| it.view);
            member.sealers = client.call("/", "getSealerList", json!([id])).await.unwrap_or_default();
            member.observers = client
                .call("/", "getObserverList", json!([id]))
                .await
                .unwrap_or_default();
            let connected: Option<Vec<serde_json::Value>> = client.call("/", "getPeers", json!([id])).await.ok();
            peers = connected.map(|list| list.len()).or(peers);
        }
        groups.push(member);
    }
    let not_ready = match node.state {
        ProcessState::Running => {
            // It may have become ready since its state was taken.
            let answer = client.readiness().await.ok().filter(|(is_ready, _)| !is_ready);
            answer.map(|(_, text)| text.trim().to_owned())
        }
        ProcessState::Ready | ProcessState::Stopped => None,
    };
    Ok(NodeReport {
        namespace: process.namespace.to_string(),
        name: process.node.to_string(),
        agency: process.agency.to_string(),
        node_id: process.node_id.to_string(),
        state: node.state,
        not_ready,
        pid: node.pid,
        peers,
        certificate_not_after: None,
        p2p: SocketAddr::new(
            p2p_ip(&node).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
            process.ports.p2p,
        )
        .to_string(),
        rpc: format!("http://127.0.0.1:{}", process.ports.rpc),
        metrics: format!("http://127.0.0.1:{}/metrics", process.ports.metrics),
        groups,
    })
}

/// From the file, because a stopped node reports nothing.
fn fault_model(node: &LocalNode, group: u32) -> Option<FaultModel> {
    let file = format!("conf/group.{group}.genesis");
    let text = std::fs::read_to_string(node.folder.join(&file)).ok()?;
    Some(parse_genesis(&file, &text).ok()?.consensus.kind.fault_model())
}

fn p2p_ip(node: &LocalNode) -> Option<IpAddr> {
    let text = std::fs::read_to_string(node.folder.join("config.ini")).ok()?;
    Some(
        althing_types::config::parse_node_config("config.ini", &text)
            .ok()?
            .p2p
            .listen_ip,
    )
}

fn add_expiry(view: &LocalView, namespace: &Namespace, nodes: &mut [NodeReport]) -> anyhow::Result<()> {
    for status in view.statuses(namespace)? {
        let ObjectRef::Node(name) = &status.object else {
            continue;
        };
        let of_it = |node: &&mut NodeReport| node.namespace == namespace.as_str() && node.name == name.as_str();
        if let Some(node) = nodes.iter_mut().find(of_it) {
            node.certificate_not_after = status.facts.certificate_not_after;
        }
    }
    Ok(())
}

/// The height at which a group's sealers and observers are these.
type Members = (Option<u64>, Vec<String>, Vec<String>);

/// Lag, and the role of a node that does not respond, follow from the reports of the other nodes.
fn fill_roles_and_lag(nodes: &mut [NodeReport]) {
    let mut lists: BTreeMap<(String, u32), Members> = BTreeMap::new();
    for node in nodes.iter() {
        for member in &node.groups {
            let list = lists.entry((node.namespace.clone(), member.group)).or_default();
            // The node with the highest block has the newest lists.
            if member.height.is_some() && (list.1.is_empty() || member.height > list.0) {
                *list = (member.height, member.sealers.clone(), member.observers.clone());
            }
        }
    }
    for node in nodes {
        for member in &mut node.groups {
            let Some((highest, sealers, observers)) = lists.get(&(node.namespace.clone(), member.group)) else {
                continue;
            };
            member.lag = highest
                .zip(member.height)
                .map(|(highest, own)| highest.saturating_sub(own));
            member.role = match node.node_id.as_str() {
                id if sealers.iter().any(|sealer| sealer == id) => "sealer".to_owned(),
                id if observers.iter().any(|observer| observer == id) => "observer".to_owned(),
                // In no list of the group: it gets nothing of it any more.
                _ if !sealers.is_empty() => {
                    member.lag = None;
                    // A node that has missed its removal still lists itself.
                    let was_member = member.removed || member.lists(&node.node_id);
                    match member.height {
                        None => "free",
                        Some(_) if was_member => "removed",
                        Some(_) => "joining",
                    }
                    .to_owned()
                }
                _ => member.role.clone(),
            };
            (member.sealers, member.observers) = (sealers.clone(), observers.clone());
        }
    }
}

fn groups(nodes: &[NodeReport]) -> Vec<GroupReport> {
    let mut found: BTreeMap<(String, u32), GroupReport> = BTreeMap::new();
    for node in nodes {
        for member in &node.groups {
            let group = found
                .entry((node.namespace.clone(), member.group))
                .or_insert_with(|| GroupReport {
                    namespace: node.namespace.clone(),
                    id: member.group,
                    name: member.name.clone(),
                    declared: false,
                    sealers: member.sealers.len(),
                    live_sealers: 0,
                    faults_tolerated: member.fault_model.faults_tolerated(member.sealers.len()),
                    height: None,
                    endpoint: None,
                });
            if member.declared {
                (group.name, group.declared) = (member.name.clone(), true);
            }
            group.height = group.height.max(member.height);
            let is_live = node.pid.is_some() && member.height.is_some() && !member.halted;
            if is_live && !member.is_outside() && group.endpoint.is_none() {
                group.endpoint = Some(format!("{}/group/{}", node.rpc, member.group));
            }
        }
    }
    for group in found.values_mut() {
        group.live_sealers = live_sealers(nodes, group);
    }
    found.into_values().collect()
}

/// The most sealers that one node here sees live. Voting sealers go first: an observer may reach two that do not reach each other.
fn live_sealers(nodes: &[NodeReport], group: &GroupReport) -> usize {
    let here = || nodes.iter().filter(|node| node.namespace == group.namespace);
    // Peers count a node that hangs for some seconds more.
    let is_down = |id: &String| {
        here().any(|node| node.node_id == *id && !node.groups.iter().any(|it| it.group == group.id && it.can_vote()))
    };
    let members = here().flat_map(|node| &node.groups).filter(|it| it.group == group.id);
    let views = members.map(|member| {
        let live = member.live.iter().filter(|id| member.is_sealed_by(id) && !is_down(id));
        (member.role == "sealer" && member.can_vote(), live.count())
    });
    views.max().map_or(0, |(_, count)| count)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn report(mut nodes: Vec<NodeReport>) -> MachineReport {
        fill_roles_and_lag(&mut nodes);
        MachineReport {
            permissions: vec![],
            groups: groups(&nodes),
            nodes,
        }
    }

    pub(crate) fn node(name: &str, height: Option<u64>, sealers: &[&str]) -> NodeReport {
        NodeReport {
            namespace: "trade".into(),
            name: name.into(),
            agency: "a".into(),
            node_id: name.into(),
            state: ProcessState::Ready,
            not_ready: None,
            pid: height.map(|_| 1),
            peers: None,
            certificate_not_after: None,
            p2p: String::new(),
            rpc: "http://127.0.0.1:1".into(),
            metrics: String::new(),
            groups: vec![MemberReport {
                group: 1,
                name: "group-1".into(),
                role: "-".into(),
                height,
                view: None,
                lag: None,
                halted: false,
                abstains: false,
                declared: true,
                stands_still: false,
                forked: false,
                removed: false,
                sealers: sealers.iter().map(|sealer| (*sealer).to_owned()).collect(),
                observers: vec!["c".into()],
                live: vec![name.into()],
                fault_model: FaultModel::Byzantine,
            }],
        }
    }

    #[test]
    fn role_comes_from_other_nodes_when_a_node_is_down() {
        let mut nodes = vec![
            node("a", Some(7), &["a", "b"]),
            node("b", None, &[]),
            node("c", Some(5), &["a"]),
        ];
        fill_roles_and_lag(&mut nodes);
        let seen: Vec<_> = nodes
            .iter()
            .map(|node| (node.groups[0].role.as_str(), node.groups[0].lag))
            .collect();
        assert_eq!(seen, [("sealer", Some(0)), ("sealer", None), ("observer", Some(2))]);
        let group = &groups(&nodes)[0];
        assert_eq!(
            (group.sealers, group.live_sealers, group.faults_tolerated, group.height),
            (2, 1, 0, Some(7))
        );
        assert_eq!(group.endpoint.as_deref(), Some("http://127.0.0.1:1/group/1"));
    }

    #[test]
    fn node_outside_the_group_is_joining_removed_or_silent() {
        let mut nodes = vec![
            node("a", Some(7), &["a"]),
            node("new", Some(0), &["a", "late"]),
            node("late", Some(3), &["a", "late"]),
            node("told", Some(5), &["a"]),
            node("down", None, &[]),
        ];
        nodes[3].groups[0].removed = true;
        let nodes = report(nodes).nodes;
        let roles: Vec<_> = nodes.iter().map(|node| node.groups[0].role.as_str()).collect();
        assert_eq!(roles, ["sealer", "joining", "removed", "removed", "free"]);
    }

    #[test]
    fn only_a_sealer_shows_that_sealers_elsewhere_are_gone() {
        for (name, is_outside, voters) in [("a", false, 1), ("c", false, 2), ("joiner", true, 2)] {
            let report = report(vec![node(name, Some(0), &["a", "elsewhere"])]);
            assert_eq!(report.is_outside(&report.groups[0]), is_outside, "{name}");
            assert_eq!(report.possible_voters(&report.groups[0]), voters, "{name}");
        }
    }

    #[test]
    fn group_stands_still_only_when_a_member_at_its_head_says_so() {
        let stands_still = |reporter: usize| {
            let mut nodes = vec![
                node("a", Some(7), &["a", "b"]),
                node("b", Some(5), &["a", "b"]),
                node("free", Some(7), &["a", "b"]),
            ];
            nodes[reporter].groups[0].stands_still = true;
            let report = report(nodes);
            report.stands_still(&report.groups[0])
        };
        assert_eq!([0, 1, 2].map(stands_still), [true, false, false]);
    }

    #[test]
    fn endpoint_is_a_member_when_the_first_node_was_removed() {
        let mut nodes = vec![node("free", Some(7), &["a"]), node("a", Some(7), &["a"])];
        nodes[1].rpc = "http://127.0.0.1:2".into();
        fill_roles_and_lag(&mut nodes);
        assert_eq!(
            groups(&nodes)[0].endpoint.as_deref(),
            Some("http://127.0.0.1:2/group/1")
        );
    }

    #[test]
    fn sealer_is_not_live_when_its_group_has_halted() {
        let mut nodes = vec![node("a", Some(7), &["a"])];
        nodes[0].groups[0].halted = true;
        fill_roles_and_lag(&mut nodes);
        let group = &groups(&nodes)[0];
        assert_eq!((group.live_sealers, &group.endpoint), (0, &None));
    }

    #[test]
    fn remote_sealer_is_live_when_a_local_node_says_so() {
        let mut nodes = vec![
            node("a", Some(7), &["a", "b", "elsewhere", "away"]),
            node("b", None, &["a", "b", "elsewhere", "away"]),
        ];
        nodes[0].groups[0].live = ["a", "b", "elsewhere", "stranger"].map(str::to_owned).to_vec();
        fill_roles_and_lag(&mut nodes);
        // Node b is connected, but it is local and does not respond.
        assert_eq!(groups(&nodes)[0].live_sealers, 2);
    }

    #[test]
    fn sealers_that_answer_are_live_only_when_they_see_each_other() {
        let mut nodes = ["a", "b", "c"].map(|name| node(name, Some(7), &["a", "b"])).to_vec();
        let both = ["a", "b"].map(str::to_owned).to_vec();
        nodes[2].groups[0].live.clone_from(&both);
        let live = |nodes: &[NodeReport]| report(nodes.to_vec()).groups[0].live_sealers;
        assert_eq!(live(&nodes), 1);
        // The observer's word counts where no sealer has one.
        assert_eq!(live(&nodes[2..]), 2);
        nodes[1].groups[0].live = both;
        assert_eq!(live(&nodes), 2);
    }
}
