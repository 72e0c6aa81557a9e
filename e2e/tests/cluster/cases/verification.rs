//! Backups are verified on a schedule, rehearsed, and restored to a height, each in a pod of its own
//! (docs/guides/backup.md, docs/guides/drills.md, docs/guides/disaster-recovery.md).

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Options};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::json;

use super::backups::{Reader, block, with_key_backups};
use super::consortium::manifests;
use super::scene::{CONVERGED, Scene};

const PAGE: &str = "guides/drills.md";
const RECOVERY_PAGE: &str = "guides/disaster-recovery.md";

pub(crate) async fn backups_are_verified_rehearsed_and_restored_to_a_height(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let reader = Reader::of(&case)?;
    let endpoint = format!("http://{host}:{}", s3.port());
    let git = with_key_backups(&case, &reader, &manifests(1), &endpoint).await?;
    reader.types("mv recipient.key backup.key").await?;
    let mut scene = Scene::from_text(&case, &git, 1, Options::default()).await?;
    let height = scene.ledger.advance(CONVERGED).await?;
    scene.ledger.advance(CONVERGED).await?;
    reader.types("kubectl althing backup now -n trade").await?;
    let pods = scene.uids().await?;

    // An idle node checks its target only once an hour, so only a verification notices the wrong password.
    let password = |text: &str| json!({"stringData": {"secret-access-key": text}});
    let every = |interval: &str| json!({"backup": {"schedule": {"verifyEvery": interval}}});
    case.patch("secret/bucket", &password("wrong")).await?;
    scene.change(&every("10s")).await?;
    reports(&case, "False", "the verification of the backups has failed").await?;
    let node = Object::node(&case, "node-0");
    node.wait_for_event("BackupFailed").await?;
    scene.operator.halt().await?;
    case.patch("secret/bucket", &password(S3::SECRET_KEY)).await?;
    scene.operator.restart()?;
    reports(&case, "True", "recent backup").await?;
    ensure!(node.get().await?["status"]["lastVerifiedTime"].is_string());
    scene.change(&every("7d")).await?;
    case.eventually("the pod and its volume to be deleted", CONVERGED, || async {
        let left = reader.types("kubectl get -n trade pods,pvc -o name").await?;
        ensure!(!left.contains("althing-verify"), "{left}");
        Ok(())
    })
    .await?;

    let said = reader.types(&block(PAGE, "## Rehearse a restore", "sh")?).await?;
    ensure!(said.contains("Rehearsal:  passed"), "{said}");
    let refused = reader
        .types("! kubectl althing backup restore -n trade node-0 2>&1")
        .await?;
    ensure!(refused.contains("is not stopped"), "{refused}");
    ensure!(scene.uids().await? == pods, "the node was restarted");

    let restore = block(RECOVERY_PAGE, "## Restore to a height", "sh")?.replace("1200", &height.to_string());
    let said = reader.types(&restore).await?;
    ensure!(said.contains(&format!("restored to block {height} ")), "{said}");
    case.eventually("the node to start at that height", CONVERGED, || async {
        let nodes = reader.nodes().await?;
        ensure!(nodes[0]["groups"][0]["height"] == height, "{nodes}");
        Ok(())
    })
    .await?;
    scene.operator.stop().await
}

/// Waits until the node's condition `LedgersBackedUp` has `status`, and a message with `words`.
async fn reports(case: &Case, status: &str, words: &str) -> anyhow::Result<()> {
    case.eventually(words, CONVERGED, || async {
        let node = Object::node(case, "node-0").get().await?;
        let mut conditions = node["status"]["conditions"].as_array().into_iter().flatten();
        let found = conditions
            .find(|it| it["type"] == "LedgersBackedUp")
            .context("no condition")?;
        ensure!(
            found["status"] == status && found["message"].to_string().contains(words),
            "{found}"
        );
        Ok(())
    })
    .await
}
