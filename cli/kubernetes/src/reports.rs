//! Fetches each node's status from its metrics port, which needs no certificate, and combines them with the
//! namespace's objects into an `Observation`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_cli::status::{
    Answer, Answers, Gap, KnownGroup, Listeners, NodeHealth, Observation, OwnNode, Platform, Unreachable,
};
use althing_client::http::Connection;
use althing_crds::v1alpha1::Node;
use althing_operator::lower::LiveValues;
use althing_operator::placement::placement;
use althing_operator::settings::Settings;
use althing_planner::genesis::consensus_kind;
use althing_planner::group_id;
use althing_planner::manifest::status::read_all;
use althing_planner::name::{AgencyName, NodeName};
use althing_planner::plan::Placement;
use althing_types::genesis::Cryptography;
use futures::future::join_all;
use kube::Client;

use crate::index::index;
use crate::snapshot::NamespaceSnapshot;
use crate::tunnels::{Endpoint, InPod, Tunnels, no_answer};

/// How long a command waits for a node to respond.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the endpoint, including the ports, that the operator assigns to each node of the namespace.
pub(crate) fn endpoints(snapshot: &NamespaceSnapshot) -> Placement {
    // The settings do not affect the ports.
    placement(&snapshot.manifests, &Settings::default(), &LiveValues::default())
}

/// Fetches the status of every node that runs in the namespace, over new port-forwards.
pub(crate) async fn fetch_all(client: &Client, snapshot: &NamespaceSnapshot) -> Answers {
    let tunnels = Tunnels::new(client, snapshot.manifests.namespace.as_str());
    fetch_through(&tunnels, snapshot, TIMEOUT).await
}

/// Fetches the status of the namespace's nodes concurrently over `tunnels`, allowing each the time
/// `timeout`. A node without a running pod is reported as unreachable.
pub(crate) async fn fetch_through(tunnels: &Tunnels, snapshot: &NamespaceSnapshot, timeout: Duration) -> Answers {
    let requests = endpoints(snapshot).into_iter().map(|(node, endpoint)| async move {
        let answer = match snapshot.pods.get(&node) {
            None if !snapshot.read_errors.is_empty() => Err(Unreachable::NoTunnel("its pod cannot be read".to_owned())),
            None => Err(Unreachable::Stopped("it has no pod".to_owned())),
            Some(pod) if !pod.is_running => Err(Unreachable::Stopped("its pod does not run".to_owned())),
            Some(_) => within(timeout, fetch_one(tunnels, &node, endpoint.ports.metrics, timeout)).await,
        };
        (node, answer.unwrap_or_else(Answer::silent))
    });
    join_all(requests.collect::<Vec<_>>()).await.into_iter().collect()
}

pub(crate) async fn within<T, E: From<Unreachable>>(
    timeout: Duration,
    request: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let answer = tokio::time::timeout(timeout, request).await;
    answer.map_err(|_| Unreachable::NoAnswer(format!("no answer within {} s", timeout.as_secs())))?
}

async fn fetch_one(tunnels: &Tunnels, node: &NodeName, port: u16, timeout: Duration) -> Result<Answer, Unreachable> {
    let status = get(tunnels, node, port, "/status", timeout).await?;
    Ok(Answer {
        report: serde_json::from_str(&status)
            .map_err(|error| no_answer(anyhow::Error::new(error).context("read /status"))),
    })
}

pub(crate) async fn get(
    tunnels: &Tunnels,
    node: &impl InPod,
    port: u16,
    path: &str,
    timeout: Duration,
) -> Result<String, Unreachable> {
    let connect = Box::pin(async {
        let (forward, stream) = tunnels.open(node, port, timeout).await?;
        Connection::over(stream, "localhost", forward).await.map_err(no_answer)
    });
    Ok(tunnels.send((node, Endpoint::Metrics), connect, path, None).await?)
}

/// Combines a namespace's objects and its nodes' responses into an `Observation`, without I/O. The bridge agents, and
/// the fields that come from ConfigMaps or Secrets, are left empty.
pub(crate) fn observation(snapshot: &NamespaceSnapshot, answers: Answers) -> Observation {
    let manifests = &snapshot.manifests;
    // Skip Groups without a recorded genesis. Nodes report groups by id, and a refused Group may have the id of
    // another.
    let groups = manifests.groups.iter().filter_map(|(name, group)| {
        group.status.as_ref()?.genesis_hash.as_ref()?;
        let protocol = consensus_kind(group.spec.genesis.consensus.kind);
        let known = KnownGroup {
            name: Some(name.clone()),
            protocol: Some(protocol),
            genesis: None,
        };
        Some((group_id(group)?, known))
    });
    let placement = endpoints(snapshot);
    let nodes = manifests.nodes.iter().filter_map(|(name, node)| {
        let answer = answers.get(name)?;
        Some((
            name.clone(),
            own_node(snapshot, name, node, placement.get(name), answer),
        ))
    });
    let is_forbidden = |answer: &Answer| matches!(answer.report, Err(Unreachable::Forbidden(_)));
    let forbidden = answers.values().any(is_forbidden).then_some(Gap::PortForward);
    let edition = manifests
        .consortiums
        .keys()
        .find_map(|name| manifests.edition(name.as_str()));
    let index = index(manifests);
    Observation {
        platform: Platform::Cluster,
        edition: edition.unwrap_or(Cryptography::Standard),
        manifests: Some(Arc::new(manifests.clone())),
        source: None,
        statuses: read_all(manifests),
        groups: groups.collect(),
        nodes: nodes.collect(),
        answers,
        agents: BTreeMap::new(),
        certificates: vec![],
        signers: BTreeSet::new(),
        gaps: snapshot
            .read_errors
            .iter()
            .cloned()
            .map(Gap::Other)
            .chain(forbidden)
            .collect(),
        index,
        chains: BTreeMap::new(),
    }
}

/// Returns the `host:port` at which pods reach the JSON-RPC listener of `node`.
pub(crate) fn rpc_address(namespace: &althing_planner::name::Namespace, node: &NodeName, port: u16) -> String {
    format!("{}.{namespace}.svc:{port}", althing_operator::names::node(node))
}

fn own_node(
    snapshot: &NamespaceSnapshot,
    name: &NodeName,
    node: &Node,
    endpoint: Option<&althing_planner::plan::Endpoint>,
    answer: &Answer,
) -> OwnNode {
    let names = node.status.iter().flat_map(|status| &status.groups);
    let groups = names.filter_map(|name| group_id(snapshot.manifests.groups.get(name.as_str())?));
    let state = match (&answer.report, snapshot.pods.get(name)) {
        (Err(Unreachable::Stopped(_)), _) => NodeHealth::Stopped,
        (_, None) => NodeHealth::Unknown,
        (Err(Unreachable::NoAnswer(_)), _) => NodeHealth::Running,
        (_, Some(pod)) if pod.is_ready => NodeHealth::Ready,
        (_, Some(_)) => NodeHealth::Running,
    };
    let mut reported = answer.report.iter().flat_map(|report| report.groups.values());
    OwnNode {
        agency: AgencyName::new(&*node.spec.agency).ok(),
        state,
        not_ready: if state == NodeHealth::Running {
            reported.find_map(|group| group.not_ready.clone())
        } else {
            None
        },
        pid: None,
        listeners: Listeners {
            rpc_in_cluster: endpoint.map(|it| {
                format!(
                    "https://{}",
                    rpc_address(&snapshot.manifests.namespace, name, it.ports.rpc)
                )
            }),
            ..Listeners::default()
        },
        groups: groups.collect(),
    }
}

#[cfg(test)]
mod tests {
    use althing_cli::status::{ChainRole, NamespaceStatus, Verdict};
    use althing_crds::v1alpha1::ChangeStatus;

    use super::*;
    use crate::testing::{condition, healthy};

    #[test]
    fn user_without_port_forward_sees_what_the_statuses_hold() {
        let (mut snapshot, mut answers) = healthy();
        let forbidden = Answer::silent(Unreachable::Forbidden(String::new()));
        answers.values_mut().for_each(|answer| answer.clone_from(&forbidden));
        let recorded = snapshot
            .manifests
            .groups
            .get_mut("group-1")
            .unwrap()
            .status
            .as_mut()
            .unwrap();
        recorded
            .conditions
            .push(condition("QuorumAtRisk", "False", "FaultsTolerated", ""));
        recorded.changes.push(ChangeStatus {
            title: None,
            id: format!("0x{}", "cd".repeat(32)),
            subject: "node-3".into(),
            from: "Sealer".into(),
            to: "Free".into(),
            votes: 1,
            needed: 2,
            state: "Voting".into(),
            blocked_by: None,
        });
        let status = NamespaceStatus::of(&observation(&snapshot, answers));
        assert_eq!(status.gaps, [Gap::PortForward]);
        assert_eq!(
            (status.groups[0].verdict, &status.groups[0].source),
            (Verdict::Healthy, &None)
        );
        let node = &status.nodes[0];
        assert_eq!(
            (node.state, node.groups[0].role),
            (NodeHealth::Ready, ChainRole::Sealer)
        );
        let [approval] = status.approvals.as_slice() else {
            panic!("one change is open")
        };
        assert!(approval.risks[0].contains("fewer failed sealers") && approval.may_vote.is_empty());
    }

    #[test]
    fn recorded_verdict_is_not_trusted_against_unready_pods() {
        let verdict = |unready: usize| {
            let (mut snapshot, mut answers) = healthy();
            for answer in answers.values_mut() {
                *answer = Answer::silent(Unreachable::NoTunnel(String::new()));
            }
            for pod in snapshot.pods.values_mut().take(unready) {
                pod.is_ready = false;
            }
            let group = snapshot.manifests.groups.get_mut("group-1").unwrap();
            let conditions = &mut group.status.as_mut().unwrap().conditions;
            conditions.push(condition("QuorumAtRisk", "False", "FaultsTolerated", ""));
            NamespaceStatus::of(&observation(&snapshot, answers)).groups[0].verdict
        };
        assert_eq!([0, 2].map(verdict), [Verdict::Healthy, Verdict::Unknown]);
    }

    #[tokio::test]
    async fn node_is_not_blamed_when_its_tunnel_never_opens() {
        althing_operator::tls_provider::install();
        let mute = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("http://{}", mute.local_addr().unwrap());
        let client = Client::try_from(kube::Config::new(address.parse().unwrap())).unwrap();
        let tunnels = Tunnels::new(&client, "trade");
        let snapshot = healthy().0;
        let answers = fetch_through(&tunnels, &snapshot, Duration::from_secs(3)).await;
        assert_eq!(answers.len(), 4);
        for answer in answers.values() {
            assert!(matches!(answer.report, Err(Unreachable::NoTunnel(_))));
        }
    }
}
