//! From nothing to running ledgers by three lines of kubectl.

use std::time::{Duration, Instant};

use althing_e2e::report_time;
use anyhow::{Context, ensure};
use serde_json::json;

use crate::site::Site;
use crate::snapshot;

/// From the first apply to a second block on every member.
const PROMISED: Duration = Duration::from_secs(180);
/// The variable with another number of rounds.
const VARIABLE: &str = "ALTHING_SAMPLE_ROUNDS";
/// How many rounds there are otherwise.
const ROUNDS: usize = 3;

/// How many times the sample is made from nothing.
pub(crate) fn rounds() -> usize {
    let named = std::env::var(VARIABLE).ok();
    named.and_then(|rounds| rounds.parse().ok()).unwrap_or(ROUNDS)
}

pub(crate) async fn sample_is_ready_and_seals_within_three_minutes(site: &Site) -> anyhow::Result<()> {
    let started = Instant::now();
    site.install_by_kubectl().await?;
    site.apply_sample().await?;
    site.is_ready().await?;
    site.is_past_block_1().await?;
    report_time(
        "from kubectl apply to block 2 on every member",
        started.elapsed(),
        PROMISED,
    )?;
    site.is_in_sync().await?;
    snapshot::of(site).await?.agrees_with_kubectl()
}

pub(crate) async fn an_operator_of_one_namespace_does_the_same(site: &Site) -> anyhow::Result<()> {
    sample_is_ready_and_seals_within_three_minutes(site).await?;
    blank_permissions_are_refused(site).await?;
    deletion_of_the_folder_keeps_keys_and_ledgers(site).await
}

/// A `permissions:` whose lines are all commented out must not open a group, whichever way kubectl sends it.
async fn blank_permissions_are_refused(site: &Site) -> anyhow::Result<()> {
    let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": ["node-0"], "permissions": null});
    let spec = json!({"consortium": "trade", "groupId": 9, "genesis": genesis});
    let group =
        json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Group", "metadata": {"name": "blank"}, "spec": spec});
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, group.to_string())?;
    let path = file.path().to_string_lossy();
    for mode in ["--server-side=false", "--server-side=true"] {
        let outcome = site.kubectl(&["apply", mode, "--dry-run=server", "-f", &path]).await;
        let refusal = format!("{:#}", outcome.err().context("blank permissions were accepted")?);
        ensure!(refusal.contains("permissions is blank"), "{mode}: {refusal}");
    }
    Ok(())
}

/// `kubectl delete -f` of the sample's folder is refused for every object that cannot be created again.
async fn deletion_of_the_folder_keeps_keys_and_ledgers(site: &Site) -> anyhow::Result<()> {
    let kept = [
        "get",
        "secrets,persistentvolumeclaims,configmaps",
        "--selector=althing.dev/keep=true",
        "--output=jsonpath={.items[*].metadata.uid}",
    ];
    let before = site.case().kubectl(&kept).await?;
    ensure!(!before.is_empty(), "nothing is kept");
    let folder = althing_e2e::repository().join("deploy/samples/four-agencies");
    let deleted = site
        .kubectl(&["delete", "--wait=false", "-f", &folder.to_string_lossy()])
        .await;
    let refusal = format!("{:#}", deleted.err().context("everything was deleted")?);
    for policy in ["kept-namespaces", "live-consortiums", "live-agencies"] {
        ensure!(refusal.contains(policy), "{policy}: {refusal}");
    }
    site.apply_sample().await?;
    site.is_whole().await?;
    ensure!(
        site.case().kubectl(&kept).await? == before,
        "a key or a ledger is another one"
    );
    Ok(())
}
