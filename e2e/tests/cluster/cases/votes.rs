//! Membership changes by manifests and votes: the operator signs with its agency's governance key and reports each change's progress (issue
//! 5).

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::Watchdog;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::consortium::{CONVERGENCE, Running, gone, ledger, node_id, whole};

const GROUP: &str = "ledgergroup/group-1";
/// The longest pause of a group that a change passes through: one round of proofs of life.
const PAUSE: Duration = Duration::from_secs(20);

pub(crate) async fn a_role_declared_in_a_manifest_is_voted_for_and_carried_out(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 4).await?;
    let watchdog = Watchdog::start(&running.ledger).await?;
    let node = node_id(&case, "node-3").await?;

    declare(&case, "Observer", 1).await?;
    let status = agreed(&case).await?;
    ensure!(status["observers"] == json!([node]), "{status}");
    ensure!(status["sealers"].as_array().map(Vec::len) == Some(3), "{status}");

    declare(&case, "Sealer", 2).await?;
    let status = agreed(&case).await?;
    ensure!(status["sealers"].as_array().map(Vec::len) == Some(4), "{status}");

    // Somebody reverts to the first commit: nothing happens but that it is said.
    declare(&case, "Observer", 1).await?;
    case.eventually("the old manifest to be told", CONVERGENCE, || async {
        let status = group(&case).await?;
        let change = &status["changes"][0];
        ensure!(
            change["state"] == "StaleManifest" && change["subject"] == "node-3",
            "{status}"
        );
        let condition = in_sync(&status)?;
        ensure!(
            condition["status"] == "False" && condition["reason"] == "ChainDiffers",
            "{condition}"
        );
        Ok(())
    })
    .await?;
    running.ledger.advance(CONVERGENCE).await?;
    let status = group(&case).await?;
    ensure!(status["sealers"].as_array().map(Vec::len) == Some(4), "{status}");

    declare(&case, "Sealer", 2).await?;
    agreed(&case).await?;
    watchdog.finish(PAUSE).await?;
    founder_is_deleted_when_voted_out(&case).await?;
    running.ends_well().await
}

async fn founder_is_deleted_when_voted_out(case: &Case) -> anyhow::Result<()> {
    let delete = || case.kubectl(&["delete", "ledgernode/node-3", "--wait=false"]);
    ensure!(delete().await.is_err(), "a sealer was deleted");
    declare(case, "Free", 3).await?;
    agreed(case).await?;
    case.eventually("the guard to admit the deletion", CONVERGENCE, delete)
        .await?;
    gone(case, "pod/node-3-0", CONVERGENCE).await?;
    whole(case, CONVERGENCE).await?;
    ledger(case, 3).advance(CONVERGENCE).await.map(drop)
}

async fn declare(case: &Case, role: &str, change: i64) -> anyhow::Result<()> {
    let members = json!([{"node": "node-3", "role": role, "change": change}]);
    case.patch(GROUP, &json!({"spec": {"agreed": {"members": members}}}))
        .await
}

async fn group(case: &Case) -> anyhow::Result<Value> {
    let group = case.get(GROUP).await?.context("the group")?;
    let mut status = group["status"].clone();
    status["generation"] = group["metadata"]["generation"].clone();
    Ok(status)
}

fn in_sync(status: &Value) -> anyhow::Result<&Value> {
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    conditions.find(|found| found["type"] == "InSync").context("InSync")
}

/// Waits until the chain matches the manifest; the status then.
pub(super) async fn agreed(case: &Case) -> anyhow::Result<Value> {
    case.eventually("the chain to hold what is declared", CONVERGENCE, || async {
        let status = group(case).await?;
        let condition = in_sync(&status)?;
        ensure!(
            condition["status"] == "True" && condition["observedGeneration"] == status["generation"],
            "{condition}: {}",
            status["changes"]
        );
        Ok(status)
    })
    .await
}
