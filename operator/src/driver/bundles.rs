//! Exchanges bundles (the signed certificates and addresses of agencies) with nodes during a poll. Nodes get the stored
//! bundles to gossip, and return those that their peers have sent.

use althing_planner::exchange::bundle_gossip::{Exchange, Received};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;

use super::polling::{NodeClient, collect_concurrently};
use crate::cache::NamespaceObjects;
use crate::node_client::exchange_bundles;
use crate::observe::bundles;

/// Sends the stored bundles (each agency's signed certificates and addresses) to `nodes`, and returns the bundles that
/// they have received from peers. Pass only nodes that have just responded, so that an unresponsive node does not cost
/// a second timeout.
pub(super) async fn exchange(
    client: NodeClient<'_>,
    manifests: &NamespaceManifests,
    objects: &NamespaceObjects,
    nodes: Vec<NodeName>,
) -> Received {
    let before = client.context.reports.of(client.namespace).received.clone();
    let Some(exchange) = Exchange::new(manifests, &bundles(objects), &before) else {
        return Received::new();
    };
    let shared = &exchange;
    let requests = nodes.into_iter().map(|node| async move {
        let (tls, address) = client.ok_or_log(&node, client.resolve(&node).await)?;
        let mut dialogue = shared.with(&node);
        while let Some(request) = dialogue.next_request() {
            dialogue.record(client.ok_or_log(&node, exchange_bundles(tls.clone(), address, &request).await)?);
        }
        Some((node, ()))
    });
    collect_concurrently(requests).await;
    exchange.received()
}
