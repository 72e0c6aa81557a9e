//! Signs the planned governance transactions, such as votes, with the keys of this namespace's agencies, and submits
//! them to its nodes in the group.

use std::collections::BTreeSet;

use althing_planner::governance::{GovernanceTransaction, by_account, sources};
use althing_planner::name::{AgencyName, NodeName};
use althing_types::status::GroupRole;
use futures::future::join_all;
use tracing::{info, warn};

use super::backoff_key::BackoffKey;
use super::polling::{NodeClient, NodeEndpoints, node_endpoints};
use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::Signer;
use crate::metrics::Failure;
use crate::node_client::{RequestError, send};

/// Signs and submits the plan's governance calls, such as votes and requests for a restart lease (permission to take a
/// node down). They are idempotent, and are submitted again until a poll finds them on the chain.
pub(super) async fn cast(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    if snapshot.plan.transactions.is_empty() {
        return;
    }
    let node_endpoints = node_endpoints(&snapshot.cached.manifests, &snapshot.objects);
    for ((_, agency), transactions) in by_account(&snapshot.plan.transactions) {
        let due = |transaction: &&GovernanceTransaction| {
            reconciliation
                .backoff
                .is_due(&BackoffKey::of_transaction(transaction), "", snapshot.now)
        };
        let Some(first) = transactions.first().filter(due) else {
            continue;
        };
        match submit(reconciliation, snapshot, &node_endpoints, &agency, &transactions).await {
            Ok(()) => transactions
                .iter()
                .for_each(|transaction| info!(namespace = %reconciliation.namespace, "sent: {transaction}")),
            Err(error) => {
                warn!(namespace = %reconciliation.namespace, "{first} is not sent yet: {error}");
                reconciliation.context.metrics.count_failure(Failure::UnsentVote);
                reconciliation
                    .backoff
                    .record_failure(BackoffKey::of_transaction(first), "", snapshot.now, None);
            }
        }
    }
}

async fn submit(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    node_endpoints: &NodeEndpoints,
    agency: &AgencyName,
    transactions: &[GovernanceTransaction],
) -> Result<(), RequestError> {
    let refused = |error: &dyn std::fmt::Display| RequestError::Answer(error.to_string());
    let Some(group) = transactions.first().map(|transaction| transaction.chain.group) else {
        return Ok(());
    };
    let reports = &snapshot.state.observed.answers.reports;
    let manifests = &snapshot.cached.manifests;
    let agency_of = |node: &NodeName| manifests.nodes.get(node).map(|it| it.spec.agency.as_str());
    let is_own_sealer = |node: &NodeName| {
        let report = reports.get(node).and_then(|it| it.groups.get(&group));
        agency_of(node) == Some(agency.as_str())
            && report.is_some_and(|it| it.takes_part() && it.role == Some(GroupRole::Sealer))
    };
    // Another agency's node could drop the transactions. Without an own sealer, one node of every agency gets them.
    let mut nodes = sources(reports, group);
    if nodes.iter().any(|node| is_own_sealer(node)) {
        nodes.retain(|node| is_own_sealer(node));
    }
    let mut agencies = BTreeSet::new();
    nodes.retain(|node| agencies.insert(agency_of(node)));
    if nodes.is_empty() {
        return Err(refused(&"no local node is in sync"));
    }
    let client = NodeClient {
        context: reconciliation.context,
        namespace: reconciliation.namespace.as_str(),
        contents: &snapshot.state.contents,
        node_endpoints,
    };
    let state = &snapshot.state;
    let writer = &reconciliation.context.writer;
    let signer = Signer::new(writer, &snapshot.cached.manifests, &state.observed, &state.locations);
    let key = manifests.voting_key(agency);
    let signed = signer.governance_transactions(&key, transactions).await?;
    let signed = &signed;
    let mut requests = vec![];
    for node in nodes {
        requests.push(async move {
            let (tls, address) = client.resolve(node).await?;
            send(tls, address, group, signed).await
        });
    }
    let results = join_all(requests).await;
    results.into_iter().reduce(Result::or).unwrap_or(Ok(()))
}
