//! Waits for bridge agents to catch up with their chains during `up`, and finds agents whose Bridge is no longer
//! declared.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use althing_cli::status::{AgentHealth, BridgeState, StatusClient, Unreachable};
use althing_cli::terminal::progress::Progress;
use althing_local_edge::LocalView;
use althing_planner::manifest::Manifests;

use crate::namespace;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Waits up to `timeout` for the bridge agents to start. Returns whether any agents exist on this machine.
///
/// A slow or failing agent is not an error here, because the Bridge's conditions report it.
pub(super) async fn wait(view: &LocalView, timeout: Duration, progress: &mut Progress) -> anyhow::Result<bool> {
    let started = Instant::now();
    let clients = namespace::clients(view)?;
    loop {
        let statuses = StatusClient::fetch_all(&clients).await?;
        let bridges = || statuses.iter().flat_map(|status| &status.bridges);
        let waits: Vec<_> = bridges().filter_map(awaited).collect();
        if waits.is_empty() || started.elapsed() > timeout {
            return Ok(bridges().flat_map(|it| &it.signers).any(|it| it.log.is_some()));
        }
        progress.waiting_since(started, &format!("waiting: {}", waits.join(", ")));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the bridges, as `NAMESPACE/NAME`, that have agents on this machine but are not in `manifests`.
pub(super) fn undeclared(view: &LocalView, manifests: &Manifests) -> BTreeSet<String> {
    let mut bridges = BTreeSet::new();
    for namespace in view.namespaces().unwrap_or_default() {
        let declared = manifests.namespaces.get(&namespace);
        for agent in view.agents(&namespace).unwrap_or_default() {
            let name = agent.name.bridge();
            if declared.is_none_or(|it| !it.bridges.contains_key(name)) {
                bridges.insert(name.to_string());
            }
        }
    }
    bridges
}

fn awaited(bridge: &BridgeState) -> Option<String> {
    let late = (bridge.signers.iter())
        .filter(|it| it.state == AgentHealth::Starting || matches!(it.unreachable, Some(Unreachable::NoAnswer(_))));
    let late: Vec<_> = late.map(|it| it.agency.as_str()).collect();
    (!late.is_empty()).then(|| format!("bridge {} starts at {}", bridge.name, late.join(", ")))
}

#[cfg(test)]
mod tests {
    use althing_bridge_types::Cause;

    use super::*;
    use crate::testing::status::bridge_status;

    #[test]
    fn only_that_which_ends_by_itself_is_awaited() {
        let bridge = |third| {
            bridge_status([Some(&[]), Some(&[Cause::NoGas]), third])
                .bridges
                .remove(0)
        };
        assert!(awaited(&bridge(Some(&[Cause::CatchingUp]))).is_some());
        for third in [Some(&[Cause::SettingsDiffer][..]), None] {
            assert_eq!(awaited(&bridge(third)), None);
        }
    }
}
