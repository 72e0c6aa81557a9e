//! A mistake in one object costs the other objects nothing: they are repaired, restarted and served as before.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, condition_of};
use anyhow::{Context, ensure};
use serde_json::json;

use super::consortium::{CONVERGENCE, PROMISED, Running, delete_kept, group, node, node_id, uid};

/// How soon a restart begins, or a block is made, when nothing holds it.
const UNHINDERED: Duration = Duration::from_secs(30);

/// Deletes an object and waits until the operator has made it again.
pub(super) async fn delete_and_await_repair(case: &Case, object: &str) -> anyhow::Result<()> {
    let lost = uid(case, object).await?.context("the object to delete")?;
    delete_kept(case, object).await?;
    case.eventually(&format!("{object} to be made again"), PROMISED, || async {
        let found = uid(case, object).await?.context("it is gone")?;
        ensure!(found != lost, "it is not deleted yet");
        Ok(())
    })
    .await
}

/// Waits until the operator has planned the present manifest, and cannot carry it out.
async fn is_not_ready(object: Object<'_>, case: &Case) -> anyhow::Result<()> {
    case.eventually("the wrong object to say so", PROMISED, || async {
        let found = object.get().await?;
        let is_current = found["status"]["observedGeneration"] == found["metadata"]["generation"];
        ensure!(is_current && condition_of(&found, "Ready")?["status"] == "False");
        Ok(())
    })
    .await
}

pub(crate) async fn node_is_repaired_when_a_new_group_names_a_missing_sealer(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 1).await?;
    case.apply(&group("group-8", 8, "sealers: [node-0, node-9]")).await?;
    is_not_ready(Object::group(&case, "group-8"), &case).await?;
    delete_and_await_repair(&case, "service/node-0").await?;
    Object::node(&case, "node-0").is_ready(PROMISED).await?;
    running.ledger.advance(UNHINDERED).await.map(drop)
}

pub(crate) async fn node_stays_ready_when_a_new_node_wants_its_service_s_name(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 1).await?;
    case.apply(&node("shop-p2p", "")).await?;
    running.is_whole().await?;
    // Its second Service would be shop-p2p, and it comes first in the alphabet.
    case.apply(&node("shop", "")).await?;
    let newcomer = Object::node(&case, "shop");
    let said = newcomer.wait_for_condition("Stalled", "NameTaken", PROMISED).await?;
    delete_and_await_repair(&case, "poddisruptionbudget/shop-p2p").await?;
    Object::node(&case, "shop-p2p").is_ready(PROMISED).await?;
    ensure!(said.contains("shop-p2p"), "{said}");
    Ok(())
}

pub(crate) async fn restart_goes_on_when_allow_eviction_is_forgotten(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 4).await?;
    case.patch("ledgernode/node-1", &json!({"spec": {"allowEviction": true}}))
        .await?;
    case.kubectl(&["wait", "pdb/node-1", "--for=jsonpath={.spec.maxUnavailable}=1"])
        .await?;
    let before = uid(&case, "pod/node-0-0").await?;
    let memory = json!({"spec": {"resources": {"limits": {"memory": "1100Mi"}}}});
    Object::node(&case, "node-0").change(&memory).await?;
    case.eventually("node-0 to be restarted", CONVERGENCE, || async {
        let found = Object::node(&case, "node-0").get().await?;
        let is_restarted = uid(&case, "pod/node-0-0").await? != before;
        ensure!(is_restarted, "it says {}", found["status"]["conditions"]);
        Ok(())
    })
    .await?;
    running.is_whole().await
}

pub(crate) async fn group_goes_on_when_an_allow_list_omits_a_sealer(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 2).await?;
    case.apply(&node("free", "")).await?;
    running.is_whole().await?;
    let free = node_id(&case, "free").await?;
    let free = free.get(..8).context("a nodeID")?;
    is_logged(&case, &["peer up", free]).await?;
    let allow = json!({"spec": {"p2p": {"allow": [node_id(&case, "node-0").await?]}}});
    Object::node(&case, "node-0").change(&allow).await?;
    // The list is in force once it has shut out a node that seals nothing.
    is_logged(&case, &["were reloaded", free]).await?;
    running.ledger.advance(UNHINDERED).await?;
    // The message is at the top, as in the operator's log, and the line names its ledger.
    let summary = r#""level":"INFO","message":"blocks committed"#;
    is_logged(&case, &[summary, r#""chain":"#, r#""group":"1""#]).await
}

/// Waits for a line of node-0's log that has all these parts.
async fn is_logged(case: &Case, parts: &[&str]) -> anyhow::Result<()> {
    case.eventually(&format!("node-0 to log {parts:?}"), CONVERGENCE, || async {
        let log = case.kubectl(&["logs", "node-0-0"]).await?;
        ensure!(log.lines().any(|line| parts.iter().all(|part| line.contains(part))));
        Ok(())
    })
    .await
}
