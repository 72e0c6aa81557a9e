//! Signs the planned governance calls (*acts*, such as votes) with the keys of this namespace's agencies, and submits
//! them to one of its nodes in the group.

use althing_operator::governance::{Act, best_source, by_account};
use althing_operator::name::AgencyName;
use althing_operator::plan::Identity;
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
    if snapshot.plan.acts.is_empty() {
        return;
    }
    let node_endpoints = node_endpoints(&snapshot.cached.manifests, &snapshot.objects);
    for ((_, agency), acts) in by_account(&snapshot.plan.acts) {
        let due = |act: &&Act| {
            reconciliation
                .backoff
                .is_due(&BackoffKey::of_act(act), "", snapshot.now)
        };
        let Some(first) = acts.first().filter(due) else {
            continue;
        };
        match submit(reconciliation, snapshot, &node_endpoints, &agency, &acts).await {
            Ok(()) => acts
                .iter()
                .for_each(|act| info!(namespace = %reconciliation.namespace, "sent: {act}")),
            Err(error) => {
                warn!(namespace = %reconciliation.namespace, "{first} is not sent yet: {error}");
                reconciliation.context.metrics.count_failure(Failure::UnsentVote);
                reconciliation
                    .backoff
                    .record_failure(BackoffKey::of_act(first), "", snapshot.now, None);
            }
        }
    }
}

async fn submit(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    node_endpoints: &NodeEndpoints,
    agency: &AgencyName,
    acts: &[Act],
) -> Result<(), RequestError> {
    let refused = |error: &dyn std::fmt::Display| RequestError::Answer(error.to_string());
    let Some(group) = acts.first().map(|act| act.chain.group) else {
        return Ok(());
    };
    let node =
        best_source(&snapshot.state.observed.reports, group).ok_or_else(|| refused(&"no local node is in sync"))?;
    let client = NodeClient {
        context: reconciliation.context,
        namespace: reconciliation.namespace.as_str(),
        contents: &snapshot.state.contents,
        node_endpoints,
    };
    let (tls, address) = client.resolve(node).await?;
    let state = &snapshot.state;
    let writer = &reconciliation.context.writer;
    let signer = Signer::new(writer, &snapshot.cached.manifests, &state.observed, &state.locations);
    let signed = signer.acts(&Identity::Governance(agency.clone()), acts).await?;
    send(tls, address, group, &signed).await
}
