//! A node reaches S3 without static credentials (docs/guides/backup.md). The server runs on the host, and
//! trusts the keys with which the cluster signs the tokens of ServiceAccounts.

use althing_e2e::cluster::Case;
use althing_e2e::operator::Options;
use althing_servers::S3;
use anyhow::ensure;
use serde_json::json;

use super::backups::{NODE_0, Reader, with_key_backups};
use super::consortium::manifests;
use super::kubectl::Plugin;
use super::scene::{CONVERGED, Scene};

pub(crate) async fn node_backs_up_with_a_role_and_its_projected_token(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let keys = case.kubectl(&["get", "--raw", "/openid/v1/jwks"]).await?;
    let subject = format!("system:serviceaccount:{}:node-0", case.namespace());
    let s3 = S3::start_with_role(&host, &keys, &subject)?;

    let secret = json!({
        "apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "ledger-backups", "labels": {"althing.dev/secret-of": "node.node-0"}},
        "stringData": {"encryption-key": "k".repeat(32)},
    });
    case.apply(&secret.to_string()).await?;
    let endpoint = format!("http://{host}:{}", s3.port());
    let bucket = json!({"bucket": S3::BUCKET, "endpoint": endpoint, "roleArn": S3::ROLE, "stsEndpoint": endpoint});
    let backup = json!({"target": {"s3": bucket}, "encryptionKeySecretName": "ledger-backups"});
    let git = manifests(1).replace(NODE_0, &format!("{NODE_0}backup: {backup}, "));
    let git = with_key_backups(&case, &Reader::of(&case)?, &git, &endpoint).await?;
    let _scene = Scene::from_text(&case, &git, 1, Options::default()).await?;

    let plugin = Plugin::new(&case)?;
    let taken = plugin.run(&["backup", "now"]).await?;
    ensure!(taken.code == Some(0), "{taken:?}");
    case.condition("althing.dev/v1alpha1/Node", "node-0", "LedgersBackedUp", CONVERGED)
        .await
}
