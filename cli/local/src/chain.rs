//! Reads the chain state of this machine's groups and submits the agencies' transactions.

use std::collections::BTreeMap;

use althing_local_edge::{LocalNode, LocalView};
use althing_planner::governance::{ChainView, GovernanceTransaction, by_account, keep_newest, rpc, sign_transactions};
use althing_planner::name::{GroupName, Namespace, NodeName};
use althing_planner::pki::PrivateKey;
use althing_types::GroupId;
use althing_types::status::NodeStatus;
use anyhow::Context;
use serde_json::{Value, json};

use crate::rpc::NodeClient;

/// Reads each group's chain state from the namespace's node with the highest block. Omits groups for which no node responds.
pub(crate) async fn fetch_chains(
    view: &LocalView,
    namespace: &Namespace,
) -> anyhow::Result<BTreeMap<GroupName, ChainView>> {
    let mut chains: BTreeMap<GroupName, ChainView> = BTreeMap::new();
    for node in running(view, namespace)? {
        for group in &node.process.groups {
            // A node that is still starting does not respond, or does not know the group yet.
            let Ok(answer) = post(&node, group.id, &rpc::state_request()).await else {
                continue;
            };
            let Ok(state) = rpc::parse_state(&answer) else {
                continue;
            };
            keep_newest(&mut chains, group.name.clone(), state);
        }
    }
    Ok(chains)
}

/// Fetches the status report of each running node in the namespace. Omits nodes that do not respond.
pub(crate) async fn fetch_reports(
    view: &LocalView,
    namespace: &Namespace,
) -> anyhow::Result<BTreeMap<NodeName, NodeStatus>> {
    let mut all = BTreeMap::new();
    for node in running(view, namespace)? {
        let ports = &node.process.ports;
        let client = NodeClient::new(ports.rpc, ports.metrics)?.with_admin_token(&node);
        if let Ok(report) = client.call("/", "althing_status", json!([])).await {
            all.insert(node.process.node, report);
        }
    }
    Ok(all)
}

/// Queries the running nodes for their statuses and for the governance state of their groups, as input for a plan.
pub(crate) async fn fetch_all(
    view: &LocalView,
    namespace: &Namespace,
) -> anyhow::Result<althing_local_edge::LocalReports> {
    Ok(althing_local_edge::LocalReports {
        chains: fetch_chains(view, namespace).await?,
        nodes: fetch_reports(view, namespace).await?,
        ..Default::default()
    })
}

/// Submits the agencies' transactions to the first node of each group that accepts them. Does not wait for a block.
pub(crate) async fn submit(
    view: &LocalView,
    namespace: &Namespace,
    transactions: &[GovernanceTransaction],
) -> anyhow::Result<()> {
    for ((_, agency), transactions) in by_account(transactions) {
        let key = view.governance_key(namespace, &agency)?;
        let mut refused = None;
        for node in running(view, namespace)? {
            match submit_to(&node, &key, &transactions).await {
                Some(Ok(())) => {
                    refused = None;
                    break;
                }
                Some(Err(error)) => refused = Some(error.context(format!("Node {}", node.process.node))),
                None => {}
            }
        }
        if let Some(error) = refused {
            return Err(error);
        }
    }
    Ok(())
}

/// Signs the governance transactions of one account in one group, and submits them to `node`. Returns `None` if the
/// node does not run that group.
async fn submit_to(
    node: &LocalNode,
    key: &PrivateKey,
    transactions: &[GovernanceTransaction],
) -> Option<anyhow::Result<()>> {
    let group = transactions.first()?.chain.group;
    let runs = node.process.groups.iter().any(|member| member.id == group);
    let sent = async {
        let signed = sign_transactions(transactions, key)?;
        let answer = post(node, group, &rpc::send(&signed)).await?;
        rpc::parse_submission(&answer, signed.len()).context("send a transaction")
    };
    if runs { Some(sent.await) } else { None }
}

fn running(view: &LocalView, namespace: &Namespace) -> anyhow::Result<Vec<LocalNode>> {
    let nodes = view.processes(namespace)?.into_iter();
    Ok(nodes.filter(|node| node.pid.is_some()).collect())
}

/// Posts a JSON-RPC request to one of a node's groups. It uses the admin token, because a node serves administrators
/// even when it is not a member of the group.
async fn post(node: &LocalNode, group: GroupId, request: &Value) -> anyhow::Result<Value> {
    let ports = &node.process.ports;
    NodeClient::new(ports.rpc, ports.metrics)?
        .with_admin_token(node)
        .post(&format!("/group/{group}"), request)
        .await
}
