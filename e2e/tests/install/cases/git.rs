//! From a Git repository, by Flux's kustomize-controller. The cases of Argo CD share the names and the edits of manifests.

use std::time::Duration;

use althing_e2e::operator::Watchdog;
use althing_servers::S3;
use anyhow::{bail, ensure};
use serde_json::json;

use crate::flux::Flux;
use crate::repository::Repository;
use crate::site::{CONVERGENCE, SAMPLE, Site, Traces};
use crate::snapshot;

/// How long group 1 may stand still: nothing here is about its members.
pub(super) const PAUSE: Duration = Duration::from_secs(20);
/// The Kustomization or Application of the sample, and the file in which its nodes are.
pub(super) const CONSORTIUM: &str = "four-agencies";
pub(super) const NODES: &str = "deploy/samples/four-agencies/nodes.yaml";
/// The file with the sample's Consortium.
const DECLARATION: &str = "deploy/samples/four-agencies/consortium.yaml";
/// The overlay that is copied for an agency.
const PER_AGENCY: &str = "deploy/kustomize/overlays/per-agency";
/// A node that takes part in group 2, and one that is in no group.
pub(super) const LIVE: &str = "node-4";
pub(super) const FREE: &str = "node-5";

pub(crate) async fn flux_syncs_repairs_prunes_and_reverts_from_a_git_repository(site: &Site) -> anyhow::Result<()> {
    site.has_reference().await?;
    let repository = Repository::new().await?;
    let flux = Flux::start(site).await?;
    sync(&flux, &repository).await?;
    site.is_whole().await?;
    snapshot::of(site).await?.agrees_with_kubectl()?;
    let watchdog = Watchdog::start(&site.ledger(1)).await?;
    let traces = site.traces().await?;

    drift(site, &flux).await?;
    site.is_untouched(&traces, "the drift").await?;
    prune_of_a_free_node(site, &flux, &repository, &traces).await?;
    prune_of_a_live_node(site, &flux, &repository).await?;
    flux.delete(CONSORTIUM).await?;
    site.is_whole().await?;
    snapshot::of(site).await?.agrees_with_kubectl()?;
    watchdog.finish(PAUSE).await.map(drop)
}

/// The overlay for one agency in a namespace that is there already, which the overlay then leaves out.
pub(crate) async fn flux_syncs_and_repairs_with_an_operator_of_one_namespace(site: &Site) -> anyhow::Result<()> {
    site.has_reference().await?;
    site.kubectl(&["create", "namespace", SAMPLE]).await?;
    let repository = Repository::new().await?;
    for file in ["kustomization", "operator-namespace", "role"] {
        repository.edit(&format!("{PER_AGENCY}/{file}.yaml"), |text| {
            text.replace("agency-a", SAMPLE).replace("  - namespace.yaml\n", "")
        })?;
    }
    repository.commit("An operator for the sample's namespace").await?;
    let flux = Flux::start(site).await?;
    sync(&flux, &repository).await?;
    site.is_whole().await?;
    snapshot::of(site).await?.agrees_with_kubectl()?;
    let traces = site.traces().await?;
    drift(site, &flux).await?;
    site.is_untouched(&traces, "the drift").await?;
    failing_backups(site, &flux, &repository).await
}

/// The health checks of the example fail for a Node whose ledgers are not backed up, and for a Consortium whose keys are not.
async fn failing_backups(site: &Site, flux: &Flux<'_>, repository: &Repository) -> anyhow::Result<()> {
    let Some(cluster) = site.case().target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let endpoint = format!("http://{host}:{}", s3.port());
    let sample = site.case().within(SAMPLE);
    for (name, user) in [("keys", "consortium.trade"), ("ledgers", "node.node-0")] {
        let entries = json!({
            "access-key-id": S3::ACCESS_KEY, "secret-access-key": S3::SECRET_KEY, "encryption-key": "k".repeat(32),
        });
        let metadata = json!({"name": name, "labels": {"althing.dev/secret-of": user}});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": entries});
        sample.apply(&secret.to_string()).await?;
    }
    let target =
        |bucket, secret| json!({"s3": {"bucket": bucket, "endpoint": endpoint}, "credentialsSecretName": secret});
    let recipient = "age1p25fsc8p7kwt6dqe88cwvv2lp5lkv9x45kzw2kz85zkr7tj6eddsjrhzgx";
    let keys = json!({"target": target(S3::BUCKET, "keys"), "recipients": [recipient]});
    let disabled = r#"{"disabled":true}"#;
    let with_backup = |text: String, backup: &str| text.replace("\nspec:\n", &format!("\nspec:\n  backup: {backup}\n"));
    repository.edit(DECLARATION, |text| with_backup(text, &keys.to_string()))?;
    repository.edit(NODES, |text| with_backup(text, disabled))?;
    repository.commit("Back up the keys").await?;
    sync(flux, repository).await?;

    let ledgers = json!({"target": target("no-such-bucket", "ledgers"), "encryptionKeySecretName": "ledgers"});
    repository.edit(NODES, |text| text.replacen(disabled, &ledgers.to_string(), 1))?;
    repository.commit("Back up a ledger to a wrong bucket").await?;
    fails_for(site, flux, repository, "Node/trade/node-0", "LedgersBackedUp").await?;
    repository.revert(1).await?;
    sync(flux, repository).await?;

    let bucket = format!(r#""bucket":"{}""#, S3::BUCKET);
    repository.edit(DECLARATION, |text| {
        text.replace(&bucket, r#""bucket":"no-such-bucket""#)
    })?;
    repository.commit("Back up the keys to a wrong bucket").await?;
    fails_for(site, flux, repository, "Consortium/trade/trade", "KeysBackedUp").await?;
    repository.revert(1).await?;
    sync(flux, repository).await
}

/// Publishes the last commit, and waits until `condition` of `object` (`Kind/namespace/name`) is false and Flux reports that
/// object as failed.
async fn fails_for(
    site: &Site,
    flux: &Flux<'_>,
    repository: &Repository,
    object: &str,
    condition: &str,
) -> anyhow::Result<()> {
    let artifact = repository.publish().await?;
    flux.publish(&artifact).await?;
    let resource = object.replace("Node/", "ledgernode/").replacen("/trade/", "/", 1);
    let is_false = format!("--for=condition={condition}=False");
    site.kubectl(&["wait", &resource, &is_false, "--timeout=180s"]).await?;
    // The object was healthy when Flux applied it.
    flux.request(CONSORTIUM).await?;
    let said = flux.refuses(CONSORTIUM, &artifact, "HealthCheckFailed").await?;
    ensure!(
        said.contains(&format!("{object} status: 'Failed'")),
        "Flux says: {said}"
    );
    Ok(())
}

/// Publishes the last commit and waits until the consortium is as it says.
async fn sync(flux: &Flux<'_>, repository: &Repository) -> anyhow::Result<()> {
    let artifact = repository.publish().await?;
    flux.publish(&artifact).await?;
    flux.has_applied(CONSORTIUM, &artifact).await
}

/// The next reconciliation restores manually changed or deleted objects from Git.
async fn drift(site: &Site, flux: &Flux<'_>) -> anyhow::Result<()> {
    let edit = r#"--patch={"spec":{"approval":"Manual"}}"#;
    site.kubectl(&["patch", "agency", "agency-d", "--type=merge", edit])
        .await?;
    site.kubectl(&["annotate", "agency", "agency-c", "althing.dev/allow-delete=true"])
        .await?;
    site.kubectl(&["delete", "agency", "agency-c"]).await?;
    flux.reconcile(CONSORTIUM).await?;
    let approval = "--output=jsonpath={.spec.approval}";
    let repaired = site.kubectl(&["get", "agency", "agency-d", approval]).await?;
    ensure!(repaired == "Manifest", "agency-d's approval is {repaired}");
    site.is_whole().await
}

/// A free node is pruned with its manifest. Its key and volume remain, so restoring the manifest restores the node.
async fn prune_of_a_free_node(
    site: &Site,
    flux: &Flux<'_>,
    repository: &Repository,
    traces: &Traces,
) -> anyhow::Result<()> {
    repository.edit(NODES, |nodes| without(&nodes, FREE))?;
    repository.commit("No free node").await?;
    sync(flux, repository).await?;
    is_gone(site, FREE).await?;
    repository.revert(1).await?;
    sync(flux, repository).await?;
    site.is_whole().await?;
    site.traces().await?.are(traces, FREE)
}

/// Its group needs it: pruning is refused and Flux says so, until Git says that it may go.
async fn prune_of_a_live_node(site: &Site, flux: &Flux<'_>, repository: &Repository) -> anyhow::Result<()> {
    let before = site.traces().await?;
    repository.edit(NODES, |nodes| without(&nodes, LIVE))?;
    repository.commit("Without a node that its group needs").await?;
    let artifact = repository.publish().await?;
    flux.publish(&artifact).await?;
    let said = flux.refuses(CONSORTIUM, &artifact, "PruneFailed").await?;
    ensure!(
        said.contains("takes part in group-2") && said.contains("allowDelete"),
        "Flux says: {said}"
    );
    site.ledger(2).advance(CONVERGENCE).await?;
    site.is_untouched(&before, "a prune that was refused").await?;

    repository.revert(1).await?;
    sync(flux, repository).await?;
    repository.edit(NODES, |nodes| with_field(&nodes, LIVE, "allowDelete: true"))?;
    repository.commit("The node may go").await?;
    sync(flux, repository).await?;
    repository.edit(NODES, |nodes| without(&nodes, LIVE))?;
    repository.commit("The node goes").await?;
    flux.publish(&repository.publish().await?).await?;
    is_gone(site, LIVE).await?;

    repository.revert(2).await?;
    sync(flux, repository).await?;
    site.is_whole().await?;
    site.traces().await?.are(&before, LIVE)
}

/// Waits until a Node and its pod are gone; its key and its volume are there.
pub(super) async fn is_gone(site: &Site, node: &str) -> anyhow::Result<()> {
    let objects = [format!("ledgernode/{node}"), format!("pod/{node}-0")];
    let case = site.case();
    case.eventually(&format!("{node} to be gone"), CONVERGENCE, || async {
        for object in &objects {
            let found = site
                .kubectl(&["get", object, "--ignore-not-found", "--output=name"])
                .await?;
            if !found.is_empty() {
                bail!("{} is there", found.trim());
            }
        }
        Ok(())
    })
    .await?;
    let kept = [
        format!("secret/{node}-key"),
        format!("persistentvolumeclaim/{node}-data"),
    ];
    site.kubectl(&["get", &kept[0], &kept[1]]).await.map(drop)
}

/// The manifests without one of them.
pub(super) fn without(manifests: &str, name: &str) -> String {
    let documents: Vec<&str> = manifests
        .split("---\n")
        .filter(|document| !is_of(document, name))
        .collect();
    documents.join("---\n")
}

/// The manifests with one of them changed.
pub(super) fn edited(manifests: &str, name: &str, change: impl Fn(&str) -> String) -> String {
    let documents: Vec<String> = manifests
        .split("---\n")
        .map(|document| {
            if is_of(document, name) {
                change(document)
            } else {
                document.to_owned()
            }
        })
        .collect();
    documents.join("---\n")
}

/// The manifests with one more field, given as a line of YAML, in the spec of one of them.
pub(super) fn with_field(manifests: &str, name: &str, field: &str) -> String {
    edited(manifests, name, |manifest| {
        manifest.replace("\nspec:\n", &format!("\nspec:\n  {field}\n"))
    })
}

fn is_of(document: &str, name: &str) -> bool {
    document.lines().any(|line| line == format!("  name: {name}"))
}
