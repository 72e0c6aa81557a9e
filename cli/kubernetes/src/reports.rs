//! Fetches metrics and readiness from nodes by port-forward, which needs neither a certificate nor access to the pod network.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_cli::metrics::{FORK, REMOVED, STANDSTILL, STANDSTILL_SECONDS, Sample, sample};
use althing_kubernetes::lower::LiveFacts;
use althing_kubernetes::names;
use althing_kubernetes::placement::placement;
use althing_kubernetes::settings::Settings;
use althing_operator::name::NodeName;
use anyhow::{Context, bail};
use futures::{StreamExt, stream};
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::{Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use k8s_openapi::api::core::v1::Pod;
use kube::api::Portforwarder;
use kube::client::UpgradeConnectionError;
use kube::{Api, Client};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::snapshot::NamespaceSnapshot;

/// How long one node may take.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);
/// Nodes asked at the same time.
pub(crate) const CONCURRENCY: usize = 16;
const NOT_ALLOWED: &str = "nodes are asked by port-forward, and you may not get and create pods/portforward here";
/// Bytes an answer may have.
const RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The answers of one namespace's own nodes.
pub(crate) type NodeReports = BTreeMap<NodeName, Result<NodeReport, FetchError>>;

/// The reason why there is no report of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FetchError {
    /// The API server opened no tunnel, so the node itself may be healthy.
    PortForward(String),
    /// The node does not run or does not respond.
    Node(String),
}

impl FetchError {
    pub(crate) fn message(&self) -> &str {
        let (Self::PortForward(message) | Self::Node(message)) = self;
        message
    }
}

/// One node's answer.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct NodeReport {
    pub samples: Vec<Sample>,
    /// Every group it runs, by number.
    pub groups: BTreeMap<u32, GroupReport>,
}

/// One group, as one node has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupReport {
    /// Its last block.
    pub height: Option<u64>,
    /// Blocks to the highest a peer announced.
    pub behind: Option<u64>,
    /// The view of its consensus.
    pub view: Option<u64>,
    /// Whether the node is a sealer of the group.
    pub is_sealer: bool,
    /// Whether it is neither sealer nor observer, although it has the ledger.
    pub is_free: bool,
    /// Whether it was a member before that.
    pub is_removed: bool,
    /// Whether it holds two certified blocks of one height.
    pub is_forked: bool,
    /// Whether transactions have waited half a minute for the next block.
    pub stands_still: bool,
    /// Whether it has the newest announced block and, as a sealer, votes.
    pub is_in_sync: bool,
    /// Whether the group has halted on this node.
    pub is_halted: bool,
    /// Whether it does not vote because it may have lost earlier votes.
    pub abstains: bool,
    /// Whether it has refused the group's recovery document.
    pub is_recovery_refused: bool,
    /// The sealers of the next block.
    pub sealers: Option<u64>,
    /// The sealers it sees connected and in sync, itself included when it is.
    pub sealers_live: Option<u64>,
    pub quorum: Option<u64>,
    /// Connected members of the group.
    pub peers: Option<u64>,
    /// The body of `/readyz`, if the group is not ready.
    pub not_ready: Option<String>,
}

/// Asks every own node of the namespace that has a pod. A node without one is silent.
pub(crate) async fn fetch_all(client: &Client, snapshot: &NamespaceSnapshot) -> NodeReports {
    // The settings do not affect the ports.
    let settings = Settings::default();
    let api: Api<Pod> = Api::namespaced(client.clone(), snapshot.manifests.namespace.as_str());
    let endpoints = placement(&snapshot.manifests, &settings, &LiveFacts::default());
    let requests = endpoints.into_iter().map(|(node, endpoint)| {
        let (api, pod) = (api.clone(), snapshot.pods.get(&node));
        async move {
            let answer = match pod {
                None => Err(FetchError::Node("it has no pod".to_owned())),
                Some(pod) if !pod.is_running => Err(FetchError::Node("its pod does not run".to_owned())),
                Some(_) => fetch_one(&api, &names::pod(&node), endpoint.ports.metrics).await,
            };
            (node, answer)
        }
    });
    let requests = stream::iter(requests.collect::<Vec<_>>());
    requests.buffer_unordered(CONCURRENCY).collect().await
}

async fn fetch_one(api: &Api<Pod>, pod: &str, port: u16) -> Result<NodeReport, FetchError> {
    let fetch = async {
        let opened = tunnel(api, pod, port).await;
        let (forwarder, stream) =
            opened.map_err(|error| FetchError::PortForward(althing_cli::describe_error(&error)))?;
        let report = fetch_over(stream).await;
        forwarder.abort();
        report.map_err(|error| FetchError::Node(althing_cli::describe_error(&error)))
    };
    let result = tokio::time::timeout(TIMEOUT, fetch).await;
    result.map_err(|_| FetchError::Node(format!("no answer within {} s", TIMEOUT.as_secs())))?
}

/// Opens a connection to a port of a pod. The caller aborts the forwarder afterwards.
pub(crate) async fn tunnel(
    api: &Api<Pod>,
    pod: &str,
    port: u16,
) -> anyhow::Result<(Portforwarder, impl AsyncRead + AsyncWrite + Unpin + use<>)> {
    let mut forwarder = match api.portforward(pod, &[port]).await {
        Ok(forwarder) => forwarder,
        Err(kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(StatusCode::FORBIDDEN))) => {
            bail!("{NOT_ALLOWED}")
        }
        Err(kube::Error::Api(status)) if status.is_forbidden() => bail!("{NOT_ALLOWED}"),
        Err(error) => bail!("port-forward: {}", crate::snapshot::describe_api_error(&error)),
    };
    let stream = forwarder.take_stream(port).context("the port is not forwarded")?;
    Ok((forwarder, stream))
}

async fn fetch_over(tunnel: impl AsyncRead + AsyncWrite + Unpin) -> anyhow::Result<NodeReport> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(tunnel)).await?;
    let exchange = async {
        let (_, text) = get(&mut sender, "/metrics").await?;
        let mut report = summarize(text.lines().filter_map(sample));
        for (group, found) in report
            .groups
            .iter_mut()
            .filter(|(_, found)| !found.is_in_sync || found.is_halted)
        {
            let (is_ready, body) = get(&mut sender, &format!("/readyz?group={group}")).await?;
            found.not_ready = (!is_ready).then(|| body.trim().to_owned());
        }
        Ok::<_, anyhow::Error>(report)
    };
    tokio::pin!(connection);
    tokio::pin!(exchange);
    // Requests progress only while the connection is polled. It may close before the last response has been read.
    let report = tokio::select! {
        report = &mut exchange => report?,
        closed = &mut connection => {
            closed?;
            exchange.await?
        }
    };
    Ok(report)
}

async fn get(sender: &mut SendRequest<Empty<Bytes>>, path: &str) -> anyhow::Result<(bool, String)> {
    let request = Request::get(path)
        .header(header::HOST, "localhost")
        .body(Empty::new())?;
    sender.ready().await?;
    let response = sender.send_request(request).await?;
    let is_success = response.status().is_success();
    let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX).collect().await;
    let bytes = body.map_err(|error| anyhow::anyhow!("{path}: {error}"))?.to_bytes();
    Ok((is_success, String::from_utf8_lossy(&bytes).into_owned()))
}

/// Summarises the samples by group.
fn summarize(samples: impl Iterator<Item = Sample>) -> NodeReport {
    let mut report = NodeReport {
        samples: samples.collect(),
        ..NodeReport::default()
    };
    for sample in &report.samples {
        let Ok(id) = sample.label("group").parse::<u32>() else {
            continue;
        };
        let (is_set, number) = (sample.value > 0.0, Some(to_count(sample.value)));
        let group = report.groups.entry(id).or_default();
        match sample.name.as_str() {
            "althing_block_height" => group.height = number,
            "althing_blocks_behind" => group.behind = number,
            "althing_view" => group.view = number,
            "althing_sealing" => group.is_sealer = is_set,
            "althing_member" => group.is_free = !is_set,
            REMOVED => group.is_removed = is_set,
            FORK => group.is_forked = is_set,
            STANDSTILL => group.stands_still = sample.value >= STANDSTILL_SECONDS,
            // Readiness also requires a connected quorum. A lag of zero is not enough: a node without peers has that too.
            "althing_group_ready" => group.is_in_sync = is_set,
            "althing_group_halted" => group.is_halted = is_set,
            "althing_abstaining" => group.abstains = is_set,
            "althing_recovery_refused" => group.is_recovery_refused = is_set,
            "althing_quorum" => group.quorum = number,
            "althing_sealers" => group.sealers = number,
            "althing_sealers_live" => group.sealers_live = number,
            "althing_group_peers" => group.peers = number,
            _ => {}
        }
    }
    report
}

/// A gauge as a count. Heights stay far below what a float holds exactly.
#[allow(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "negative and fractional counts are none"
)]
fn to_count(value: f64) -> u64 {
    value.max(0.0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_summarized_by_group() {
        let page = "# TYPE althing_block_height gauge\n\
            althing_block_height{group=\"1\"} 12\nalthing_sealing{group=\"1\"} 1\nalthing_group_ready{group=\"1\"} 1\n\
            althing_sealers{group=\"1\"} 4\nalthing_sealers_live{group=\"1\"} 3\nalthing_view{group=\"1\"} 2\n\
            althing_block_height{group=\"7\"} 3\nalthing_blocks_behind{group=\"7\"} 5\nalthing_group_halted{group=\"7\"} 1\n\
            althing_data_free_bytes 10\n";
        let report = summarize(page.lines().filter_map(sample));
        let first = GroupReport {
            height: Some(12),
            view: Some(2),
            is_sealer: true,
            is_in_sync: true,
            sealers: Some(4),
            sealers_live: Some(3),
            ..GroupReport::default()
        };
        let seventh = GroupReport {
            height: Some(3),
            behind: Some(5),
            is_halted: true,
            ..GroupReport::default()
        };
        assert_eq!(report.groups, BTreeMap::from([(1, first), (7, seventh)]));
    }
}
