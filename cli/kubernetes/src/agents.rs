//! Fetches the status of a namespace's bridge agents by port-forward. This needs neither a certificate nor access to a
//! Secret.

use std::time::Duration;

use althing_bridge_types::{PORT, STATUS_PATH};
use althing_cli::status::{Agents, OwnAgent};
use althing_operator::names;
use futures::future::join_all;

use crate::reports::{self, within};
use crate::snapshot::NamespaceSnapshot;
use crate::tunnels::{Tunnels, no_answer};

/// Queries the namespace's agents of all deployed bridges concurrently, allowing each the time `timeout`. If an
/// agent's pod is missing, its port-forward fails, and the status falls back on what the operator has recorded.
pub(crate) async fn fetch(tunnels: &Tunnels, snapshot: &NamespaceSnapshot, timeout: Duration) -> Agents {
    let manifests = &snapshot.manifests;
    let mut requests = vec![];
    for (bridge, _) in manifests.bridges.iter().filter(|(_, it)| it.spec.contracts.is_some()) {
        for name in manifests.agents_of(bridge) {
            requests.push(async move {
                let pod = names::agent_pod(&name);
                let text = within(timeout, reports::get(tunnels, &pod, PORT, STATUS_PATH, timeout)).await;
                let report = text.and_then(|text| serde_json::from_str(&text).map_err(no_answer));
                (name, OwnAgent { log: None, report })
            });
        }
    }
    join_all(requests).await.into_iter().collect()
}
