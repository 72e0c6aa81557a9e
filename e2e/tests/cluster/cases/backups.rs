//! A namespace is lost with all its volumes, and returns from Git, S3 and the backup of its keys (docs/operations/ledger-backups.md). The
//! S3 server runs on the host, which pods reach through their gateway.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator, Options};
use althing_e2e::{BackupPlan, Manifests, run};
use althing_servers::S3;
use anyhow::ensure;
use serde_json::json;
use tokio::process::Command;

use super::companies::succeeds;
use super::consortium::whole;
use super::deletion::ends;
use super::kubectl::Plugin;
use super::scene::{CONVERGED, Scene};

pub(crate) async fn deleted_namespace_returns_from_git_s3_and_its_keys(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let plan = BackupPlan {
        spec: json!({"target": format!("s3://{}/trade", S3::BUCKET), "endpoint": format!("http://{host}:{}", s3.port())}),
        secret: json!({"encryption-key": "k".repeat(32), "access-key-id": S3::ACCESS_KEY, "secret-access-key": S3::SECRET_KEY}),
    };
    let mut git = Manifests::uniform(4, 1);
    git.backups = (0..2).map(|node| (node, plan.clone())).collect();
    let namespace = case.another_namespace("lost").await?;
    let home = case.within(&namespace);
    let Scene { operator, ledger, .. } = Scene::from_manifests(&home, &git, Options::default()).await?;
    let plugin = Plugin::new(&home)?;

    let folder = tempfile::tempdir()?;
    let [identity, file] = ["backup.key", "trade.age"].map(|name| folder.path().join(name).display().to_string());
    run(Command::new("age-keygen").args(["-o", &identity]), CONVERGED).await?;
    let recipient = run(Command::new("age-keygen").args(["-y", &identity]), CONVERGED).await?;
    succeeds(&plugin, &["backup", &file, "--recipient", recipient.trim()]).await?;
    let acknowledged = ledger
        .commit(&ledger.account("before the loss").await?, CONVERGED)
        .await?;
    ledger.holds(&[acknowledged], CONVERGED).await?;
    succeeds(&plugin, &["backup", "now"]).await?;
    succeeds(&plugin, &["backup", "verify", "node-0"]).await?;
    case.eventually("the status and the files to record the blocks", CONVERGED, || async {
        let node = Object::node(&home, "node-0").get().await?;
        ensure!(node["status"]["lastBackupTime"].is_string(), "{}", node["status"]);
        let files = home.get("configmap/node-3-config").await?.unwrap_or_default();
        ensure!(
            files["data"]["group.1.begun"].is_string(),
            "node-3 has no group.1.begun"
        );
        Ok(())
    })
    .await?;

    case.kubectl(&["annotate", "namespace", &namespace, "althing.dev/allow-delete=true"])
        .await?;
    ends(&case, &namespace).await?;
    // Its rights went with the namespace.
    drop(operator);

    case.another_namespace("lost").await?;
    succeeds(&plugin, &["restore", &file, "--identity", &identity]).await?;
    let operator = Operator::start(&home).await?;
    git.backups.values_mut().for_each(|plan| plan.secret = json!(null));
    home.apply(&git.render()).await?;
    let sealers = "--sealers=node-0,node-1,node-2,node-3";
    let recover = ["recover", "group-1", "--restored", sealers, "--as=agency-a"];
    ledger.holds(&[acknowledged], CONVERGED).await?;
    let document = case
        .eventually("a signed recovery", CONVERGED, || succeeds(&plugin, &recover))
        .await?;
    ensure!(document.matches("ticket.").count() == 4, "{document}");
    git.recovery = Some(document);
    home.apply(&git.render()).await?;
    whole(&home, CONVERGED).await?;
    ledger.advance(CONVERGED).await?;
    ledger.holds(&[acknowledged], CONVERGED).await?;
    operator.stop().await
}
