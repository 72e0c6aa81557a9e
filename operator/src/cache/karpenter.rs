//! Finds the machines that the Karpenter autoscaler wants to replace. Karpenter sets the `Drifted` condition on their
//! NodeClaims before it considers any PodDisruptionBudget.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kube::api::ListParams;
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client};
use serde_json::Value;
use tracing::warn;

use super::store::ObjectCache;
use crate::queue::Queue;

/// The interval between two lists of Karpenter's NodeClaims. They are polled instead of watched, because most clusters
/// lack the kind and replacing a machine is not urgent.
const INTERVAL: Duration = Duration::from_secs(30);
const PAGE: u32 = 100;

/// Polls Karpenter's NodeClaims to keep [`super::ObservedMachine::is_drifted`] up to date, and enqueues the affected
/// namespaces. Never returns.
pub(super) async fn follow(client: Client, cache: Arc<ObjectCache>, queue: Arc<Queue>) -> super::StoreRestored {
    let kind = GroupVersionKind::gvk("karpenter.sh", "v1", "NodeClaim");
    let claims = Api::all_with(client, &ApiResource::from_gvk_with_plural(&kind, "nodeclaims"));
    loop {
        tokio::time::sleep(INTERVAL).await;
        // If the list fails, no machine counts as drifted, so that PodDisruptionBudgets block evictions again.
        let drifted = match tokio::time::timeout(INTERVAL, drifted(&claims)).await {
            Ok(Ok(machines)) => machines,
            // Karpenter is not installed, or the administrator has withheld the right.
            Ok(Err(kube::Error::Api(status))) if matches!(status.code, 403 | 404) => BTreeSet::new(),
            failure => {
                warn!("Karpenter's NodeClaims cannot be listed: {failure:?}");
                BTreeSet::new()
            }
        };
        for machine in cache.set_drifted(&drifted) {
            cache
                .namespaces_on(&machine)
                .iter()
                .for_each(|namespace| queue.push(namespace));
        }
    }
}

async fn drifted(claims: &Api<DynamicObject>) -> kube::Result<BTreeSet<String>> {
    let mut machines = BTreeSet::new();
    let mut parameters = ListParams::default().limit(PAGE);
    loop {
        let page = claims.list(&parameters).await?;
        machines.extend(
            page.items
                .iter()
                .filter_map(|claim| drifted_machine(&claim.data["status"])),
        );
        parameters.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if parameters.continue_token.is_none() {
            return Ok(machines);
        }
    }
}

fn drifted_machine(status: &Value) -> Option<String> {
    let mut conditions = status["conditions"].as_array()?.iter();
    conditions.find(|it| it["type"] == "Drifted" && it["status"] == "True")?;
    Some(status["nodeName"].as_str()?.to_owned())
}
