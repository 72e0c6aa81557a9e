//! Faults of the machines that do not run the control plane.

use std::time::{Duration, Instant};

use althing_e2e::SeededRng;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, condition_of, pods};
use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::EvictParams;
use serde_json::json;

use super::super::consortium::CONVERGENCE;
use super::super::outages::change_machine;
use super::super::rollout::evictions;

/// The longest duration of an outage.
pub(super) const OUTAGE_MILLISECONDS: u64 = 15_000;
/// The pause after a refused eviction.
const RETRY: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug)]
pub(super) enum MachineFault {
    PowerCut,
    LinksCut,
    Drain,
}

impl MachineFault {
    /// Inflicts the fault on a random machine, and ends it after a random time.
    pub(super) async fn strike(self, case: &Case, random: &mut SeededRng) -> anyhow::Result<()> {
        let machines = case.target().cluster().context("a cluster")?.machines()?;
        let machine = machines.get(random.index(machines.len())).context("a machine")?;
        let outage = random.milliseconds(OUTAGE_MILLISECONDS);
        match self {
            Self::PowerCut => {
                machine.turn_off().await?;
                tokio::time::sleep(outage).await;
                machine.turn_on().await
            }
            Self::LinksCut => {
                machine.cut_off().await?;
                tokio::time::sleep(outage).await;
                machine.join_again().await
            }
            Self::Drain => drain(case, machine.name()).await,
        }
    }
}

/// Closes a machine and evicts the nodes on it, as `kubectl drain` does.
async fn drain(case: &Case, machine: &str) -> anyhow::Result<()> {
    change_machine(case, machine, &json!({"spec": {"unschedulable": true}})).await?;
    let on_it = |pod: &Pod| pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref()) == Some(machine);
    let mut left: Vec<String> = pods(case)
        .await?
        .into_iter()
        .filter(|(_, pod)| on_it(pod))
        .map(|(node, _)| node)
        .collect();
    let evictions = evictions(case).await?;
    let deadline = Instant::now() + CONVERGENCE;
    // In any order: the operator lets them go one after the other, and says which.
    while let Some(node) = left.pop() {
        // Never cancelled: an eviction that is counted and not carried out closes the budget for two minutes.
        let evicted = evictions.evict(&format!("{node}-0"), &EvictParams::default()).await;
        // The pod of a Node that the last event deleted may have ended meanwhile.
        let is_gone = matches!(&evicted, Err(kube::Error::Api(status)) if status.is_not_found());
        if !is_gone && evicted.is_err() {
            tokio::time::sleep(RETRY).await;
            left.insert(0, node.clone());
            if Instant::now() > deadline {
                // A node whose group cannot spare it says so; a person then opens the machine again.
                let found = Object::node(case, &node).get().await?;
                let told = condition_of(&found, "RestartPending")?["message"].to_string();
                ensure!(
                    told.contains("the drain of its machine waits"),
                    "{node} is not evicted, and says {told}: {evicted:?}"
                );
                break;
            }
        }
    }
    change_machine(case, machine, &json!({"spec": {"unschedulable": null}})).await
}
