//! Polls nodes for their status and the state of their chains, and enqueues a namespace when the results can change its
//! plan.
//!
//! Polling runs in the background, so that an unresponsive node does not delay reconciliation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_governance::logs::Removals;
use althing_planner::governance::{ChainView, Witnesses, sources};
use althing_planner::group_id;
use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_planner::plan::Identity;
use althing_types::status::NodeStatus;
use futures::stream::FuturesUnordered;
use futures::{StreamExt, stream};
use jiff::SignedDuration;
use rustls::ClientConfig;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::context::Context;
use super::snapshot::NamespaceSnapshot;
use crate::cache::{Item, Kind, NamespaceObjects};
use crate::lower::PodProcess;
use crate::names;
use crate::node_client::{
    GroupCounts, PARSED_BYTES_MAX, PollRate, PollResult, RequestError, RpcAddress, fetch_chain, fetch_removals,
    fetch_report,
};
use crate::observe::collect_manifests;
use crate::placement::ports;
use crate::secrets::{SecretContents, key_locations};

/// The interval at which the poller checks which namespaces are due.
const TICK: Duration = Duration::from_millis(200);
/// Idle namespaces are polled once in this many ticks.
const IDLE_TICKS: u32 = 25;
/// The period over which the polls that are due at one tick are spread, so that their connections are not all open at
/// once.
const SPREAD: Duration = Duration::from_secs(1);
/// How long after its start a pod that is not in sync is polled at the fastest rate. A node that takes longer is
/// waiting for peers or fetching blocks.
const STARTUP_PERIOD: SignedDuration = SignedDuration::from_secs(15);
/// The timeout for polling all nodes of one namespace.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum number of concurrent requests to the nodes of one namespace.
const CONCURRENCY: usize = 32;
/// The memory, in bytes, for all responses of one type in a namespace's poll. It is divided among the nodes or groups
/// that are queried.
const ANSWERS_BYTES: usize = 24 << 20;

/// Polls nodes and bridge agents until `stop` is cancelled. Nodes are polled at most every 200 ms, every second or
/// every five seconds, depending on their namespace's [`PollRate`].
pub async fn poll_nodes(context: Arc<Context>, stop: CancellationToken) {
    let due = |round: u32| {
        let mut namespaces = context.cache.namespaces();
        namespaces.retain(|namespace| match context.reports.poll_rate(namespace) {
            PollRate::Starting => true,
            PollRate::Waiting => round.is_multiple_of(5),
            PollRate::Idle => round == 0,
        });
        namespaces
    };
    let rounds = schedule(due, |namespace| poll_and_enqueue(Arc::clone(&context), namespace));
    let idle = |round: u32| if round == 0 { context.cache.namespaces() } else { vec![] };
    let of_agents = schedule(idle, |namespace| super::agents::poll(Arc::clone(&context), namespace));
    stop.run_until_cancelled(futures::future::join(rounds, of_agents)).await;
}

/// Calls `poll` at every tick for each namespace that `due` returns for the tick's number, unless its last poll is
/// still running. No namespace waits for another.
async fn schedule<F: Future<Output = ()>>(due: impl Fn(u32) -> Vec<String>, poll: impl Fn(String) -> F) {
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut open = BTreeSet::<String>::new();
    let mut answers = FuturesUnordered::new();
    let mut round = 0;
    loop {
        tokio::select! {
            _ = ticks.tick() => {
                let mut namespaces = due(round);
                namespaces.retain(|namespace| open.insert(namespace.clone()));
                let step = SPREAD.div_f64(namespaces.len().max(1) as f64);
                for (index, namespace) in (0..).zip(namespaces) {
                    let requests = poll(namespace.clone());
                    answers.push(async move {
                        tokio::time::sleep(step * index).await;
                        requests.await;
                        namespace
                    });
                }
                round = (round + 1) % IDLE_TICKS;
            }
            Some(namespace) = answers.next() => drop(open.remove(&namespace)),
        }
    }
}

pub(super) fn poll_rate(snapshot: &NamespaceSnapshot) -> PollRate {
    let observed = &snapshot.state.observed;
    let plan = &snapshot.plan;
    let pod = |node: &NodeName| match &snapshot.objects.get(&(Kind::Pod, names::pod(node)))?.item {
        Item::Pod(pod) if pod.is_running => Some(pod),
        _ => None,
    };
    let is_starting = |status: &ObjectStatus| {
        let ObjectRef::Node(node) = &status.object else {
            return false;
        };
        let started = pod(node).and_then(|pod| pod.started);
        !status.is(ConditionType::InSync) && started.is_some_and(|at| snapshot.now.duration_since(at) < STARTUP_PERIOD)
    };
    let has_new_pods = !observed.answers.unconfirmed.is_subset(&observed.answers.unresponsive);
    if plan.statuses.iter().any(is_starting) {
        PollRate::Starting
    } else if snapshot.awaits_first_poll || has_new_pods || !plan.transactions.is_empty() || !plan.leases.is_empty() {
        PollRate::Waiting
    } else {
        PollRate::Idle
    }
}

async fn poll_and_enqueue(context: Arc<Context>, namespace: String) {
    // A task of its own, so that long answers delay no other namespace.
    let requests = tokio::spawn(async move {
        if poll_now(&context, &namespace).await {
            context.queue.push(&namespace);
        }
    });
    let _ = requests.await;
}

/// Polls every running node of a namespace. Returns whether the result can change the plan.
pub(super) async fn poll_now(context: &Context, namespace: &str) -> bool {
    let Ok(name) = Namespace::new(namespace) else {
        return false;
    };
    let objects = context.cache.objects(namespace);
    if super::unreadable::check_readable(&objects).is_err() || context.foreign.lock().contains_key(namespace) {
        context.reports.forget(namespace);
        return false;
    }
    let manifests = collect_manifests(name, &objects).manifests;
    let node_endpoints = node_endpoints(&manifests, &objects);
    let agencies: BTreeSet<_> = node_endpoints.values().map(|endpoint| &endpoint.agency).collect();
    context.clients.retain(namespace, |agency| agencies.contains(agency));
    let answers = tokio::time::timeout(TIMEOUT, answers(context, &manifests, &objects, &node_endpoints)).await;
    // A failed poll must not leave older reports in place.
    let mut poll = answers.ok().flatten().unwrap_or_else(|| {
        debug!(%namespace, "its nodes could not be asked");
        PollResult {
            unanswered: node_endpoints.keys().cloned().collect(),
            ..PollResult::default()
        }
    });
    poll.unanswered.extend(nodes_without_agency(&manifests, &objects));
    let mut earlier = context.reports.of(namespace).pods.clone();
    earlier
        .retain(|node, _| manifests.nodes.contains_key(node) || objects.contains_key(&(Kind::Pod, names::pod(node))));
    poll.pods = earlier.into_iter().chain(poll.pods).collect();
    context.reports.set(namespace, poll)
}

/// Queries the nodes of a namespace for their status, their groups' governance state, the agencies' gossiped public
/// data, and the votes that removed nodes from groups. Returns `None` if the Secrets with the credentials cannot be
/// read.
async fn answers(
    context: &Context,
    manifests: &NamespaceManifests,
    objects: &NamespaceObjects,
    node_endpoints: &NodeEndpoints,
) -> Option<PollResult> {
    if node_endpoints.is_empty() {
        return Some(PollResult::default());
    }
    let namespace = manifests.namespace.as_str();
    let locations = key_locations(manifests);
    let contents = context
        .secrets
        .read(&context.writer, namespace, objects, &locations)
        .await;
    let contents = contents.inspect_err(|error| debug!(%namespace, "{error}")).ok()?;
    let client = NodeClient {
        context,
        namespace,
        contents: &contents,
        node_endpoints,
    };
    let mut groups = GroupCounts::new();
    for id in manifests.groups.values().filter_map(group_id) {
        *groups.entry(id).or_default() += 1;
    }
    let (reports, unanswered) = client.reports(&groups).await;
    let chains = client.chains(manifests, &reports).await;
    let pod = |node: &NodeName| Some((node.clone(), objects.get(&(Kind::Pod, names::pod(node)))?.uid.clone()));
    Some(PollResult {
        pods: reports.keys().filter_map(pod).collect(),
        received: super::bundles::exchange(client, manifests, objects, reports.keys().cloned().collect()).await,
        removals: client.removals(manifests, &reports).await,
        reports,
        chains,
        unanswered,
        ..PollResult::default()
    })
}

/// The RPC address of a running node in this namespace, with the identities that select the TLS credentials for it.
pub(super) struct NodeEndpoint {
    agency: AgencyName,
    /// The identity whose certificate the node presents on its RPC port.
    listener: Identity,
    address: RpcAddress,
}

pub(super) type NodeEndpoints = BTreeMap<NodeName, NodeEndpoint>;

/// Returns the running nodes of this namespace that cannot be polled, because their Agency manifest is missing.
fn nodes_without_agency(manifests: &NamespaceManifests, objects: &NamespaceObjects) -> BTreeSet<NodeName> {
    let runs = |node: &NodeName| {
        let pod = objects.get(&(Kind::Pod, names::pod(node)));
        pod.is_some_and(|pod| matches!(&pod.item, Item::Pod(pod) if pod.is_running))
    };
    let own = manifests.nodes.iter().filter(|(_, it)| it.spec.external.is_none());
    let orphans = own.filter(|(_, it)| !manifests.agencies.contains_key(it.spec.agency.as_str()));
    orphans.map(|(node, _)| node.clone()).filter(runs).collect()
}

/// Returns the RPC endpoints of the nodes that are running in this namespace.
pub(super) fn node_endpoints(manifests: &NamespaceManifests, objects: &NamespaceObjects) -> NodeEndpoints {
    let namespace = &manifests.namespace;
    let own = manifests
        .nodes
        .iter()
        .filter(|(_, object)| object.spec.external.is_none());
    let response_bytes_max = answer_bytes_max(own.clone().count());
    let own = own.filter_map(|(node, object)| {
        let Item::Pod(pod) = &objects.get(&(Kind::Pod, names::pod(node)))?.item else {
            return None;
        };
        if !pod.is_running {
            return None;
        }
        let ip = pod.address?;
        let running = pod.process.as_deref().and_then(|text| PodProcess::read(text).ok());
        let agency = manifests.agencies.get_key_value(object.spec.agency.as_str())?.0;
        let address = RpcAddress {
            host: format!("{}.{namespace}.svc", names::node(node)),
            ip,
            response_bytes_max,
            // The port that it was started with; the manifest may have another one by now.
            port: running.map_or_else(|| ports(object), |process| process.ports).rpc,
        };
        let endpoint = NodeEndpoint {
            agency: agency.clone(),
            listener: Identity::Listener(node.clone()),
            address,
        };
        Some((node.clone(), endpoint))
    });
    own.collect()
}

fn answer_bytes_max(requests: usize) -> usize {
    (ANSWERS_BYTES / requests.max(1)).min(PARSED_BYTES_MAX)
}

/// Returns `address` with its response size limit set to an equal share of the poll's memory (`ANSWERS_BYTES`) for each
/// of `requests` requests. One node may be queried about every group, so a share for each node would not bound the total.
fn with_group_share(address: &RpcAddress, requests: usize) -> RpcAddress {
    RpcAddress {
        response_bytes_max: answer_bytes_max(requests),
        ..address.clone()
    }
}

/// The context for querying the nodes of a namespace.
#[derive(Clone, Copy)]
pub(super) struct NodeClient<'a> {
    pub(super) context: &'a Context,
    pub(super) namespace: &'a str,
    pub(super) contents: &'a SecretContents,
    pub(super) node_endpoints: &'a NodeEndpoints,
}

impl<'a> NodeClient<'a> {
    /// Fetches the status of every running node. Returns the reports, and the nodes that did not respond or for which
    /// credentials are missing.
    async fn reports(self, groups: &GroupCounts) -> (BTreeMap<NodeName, NodeStatus>, BTreeSet<NodeName>) {
        let requests = self.node_endpoints.keys().map(|node| async move {
            let answer = match self.resolve(node).await {
                Ok((tls, address)) => fetch_report(tls, address, groups).await,
                Err(error) => Err(error),
            };
            Some((node.clone(), self.ok_or_log(node, answer)))
        });
        let answers: BTreeMap<_, _> = collect_concurrently(requests).await;
        let is_silent = |(node, answer): (&NodeName, &Option<NodeStatus>)| answer.is_none().then(|| node.clone());
        let silent = answers.iter().filter_map(is_silent).collect();
        let reports = answers.into_iter().filter_map(|(node, answer)| Some((node, answer?)));
        (reports.collect(), silent)
    }

    /// Fetches the governance state of each group on which enough of its nodes agree.
    async fn chains(
        self,
        manifests: &NamespaceManifests,
        reports: &BTreeMap<NodeName, NodeStatus>,
    ) -> BTreeMap<GroupName, ChainView> {
        let mut groups = BTreeMap::new();
        let mut asked = vec![];
        for (name, object) in &manifests.groups {
            let Some(id) = group_id(object) else { continue };
            let witnesses = Witnesses::from_statuses(manifests, object);
            let mut nodes = sources(reports, id);
            if witnesses.suffice(nodes.first().copied()) {
                nodes.truncate(1);
            }
            asked.extend(nodes.into_iter().map(|node| (name, id, node)));
            groups.insert(name, (witnesses, BTreeMap::new()));
        }
        let count = asked.len();
        let requests = asked.into_iter().map(|(name, id, node)| async move {
            let answer = match self.resolve(node).await {
                Ok((tls, address)) => fetch_chain(tls, &with_group_share(address, count), id).await,
                Err(error) => Err(error),
            };
            let chain = self.ok_or_log(node, answer)?;
            Some(((name.clone(), node.clone()), chain))
        });
        for ((name, node), chain) in collect_concurrently(requests).await {
            if let Some((_, answers)) = groups.get_mut(&name) {
                answers.insert(node, chain);
            }
        }
        groups
            .into_iter()
            .filter_map(|(name, (witnesses, answers))| Some((name.clone(), witnesses.agreed_view(&answers)?)))
            .collect()
    }

    /// Fetches the votes that removed this namespace's nodes from groups, if the Group's status does not name the
    /// voters yet. It asks a removed node, which keeps its ledger open until it restarts and has the votes in its last
    /// blocks.
    async fn removals(
        self,
        manifests: &NamespaceManifests,
        reports: &BTreeMap<NodeName, NodeStatus>,
    ) -> BTreeMap<GroupName, Removals> {
        let unexplained = manifests.groups.iter().filter_map(|(name, object)| {
            let status = object.status.as_ref()?;
            (!status.voted_out.is_empty() && status.voted_out_by.is_empty()).then_some((name, object, status))
        });
        let count = unexplained.clone().count();
        let requests = unexplained.map(|(name, object, status)| async move {
            // Reuse the last result, so that a ledger that lacks the votes is searched only once.
            if let Some(known) = self.context.reports.removals(self.namespace, name) {
                return Some((name.clone(), known));
            }
            let id = group_id(object)?;
            let removed = status
                .voted_out
                .iter()
                .filter_map(|node| reports.get_key_value(node.as_str()));
            let (height, node) = removed
                .filter_map(|(node, report)| Some((report.groups.get(&id)?.height, node)))
                .max()?;
            let (tls, address) = self.ok_or_log(node, self.resolve(node).await)?;
            Some((
                name.clone(),
                self.ok_or_log(
                    node,
                    fetch_removals(tls, &with_group_share(address, count), id, height).await,
                )?,
            ))
        });
        collect_concurrently(requests).await
    }

    /// Returns the TLS configuration and the address for a request to `node`. Fails if the node is not running or the
    /// credentials are unavailable.
    pub(super) async fn resolve(self, node: &NodeName) -> Result<(Arc<ClientConfig>, &'a RpcAddress), RequestError> {
        let not_running = || RequestError::Answer(format!("Node {node} does not run"));
        let NodeEndpoint {
            agency,
            listener,
            address,
        } = self.node_endpoints.get(node).ok_or_else(not_running)?;
        let none = |of: &str| RequestError::NoCertificate {
            agency: agency.clone(),
            why: format!("{of} is not there yet"),
        };
        let files = |identity: &Identity| {
            let name = names::certificate_secret(identity)?;
            self.contents.public.get(&name).cloned()
        };
        let admin = files(&Identity::Admin(agency.clone())).ok_or_else(|| none("it"))?;
        let trust = files(listener);
        let trust = trust.and_then(|files| files.get(names::TRUST_FILE).cloned());
        let trust = trust.ok_or_else(|| none("the certificate of its node's listener"))?;
        let context = self.context;
        let namespace = self.namespace;
        let tls = context
            .clients
            .of(&context.writer, namespace, agency, &admin, &trust)
            .await?;
        Ok((tls, address))
    }

    pub(super) fn ok_or_log<T>(self, node: &NodeName, answer: Result<T, RequestError>) -> Option<T> {
        answer
            .inspect_err(|error| debug!(namespace = %self.namespace, %node, "no answer: {error}"))
            .ok()
    }
}

/// Runs the queries concurrently and collects the answers of those that succeed.
pub(super) async fn collect_concurrently<K: Ord, V>(
    requests: impl Iterator<Item = impl Future<Output = Option<(K, V)>>>,
) -> BTreeMap<K, V> {
    stream::iter(requests.collect::<Vec<_>>())
        .buffer_unordered(CONCURRENCY)
        .filter_map(std::future::ready)
        .collect()
        .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::PATIENCE;

    #[tokio::test]
    async fn a_namespace_is_asked_again_when_another_never_answers() {
        let (sender, receiver) = futures::channel::mpsc::unbounded();
        let poll = |namespace: String| {
            let is_silent = namespace == "silent";
            sender.unbounded_send(namespace).unwrap();
            async move {
                if is_silent {
                    std::future::pending::<()>().await;
                }
            }
        };
        let rounds = schedule(|_| vec!["healthy".to_owned(), "silent".to_owned()], poll);
        tokio::select! {
            _ = tokio::time::timeout(PATIENCE, rounds) => panic!("the silent namespace holds up the other"),
            requests = receiver.take(4).collect::<Vec<_>>() => assert_eq!(requests, ["healthy", "silent", "healthy", "healthy"]),
        }
    }
}
