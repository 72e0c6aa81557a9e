//! Looks for signs that the namespace from which keys were taken still runs: in this cluster, in the backup target, and at the
//! nodes' public addresses. `provenance` judges them.

use althing_cli::peer_probe::presented_node_id;
use althing_cli::terminal::output;
use althing_operator::key_backup::archive::Archive;
use althing_operator::names;
use althing_planner::backup::target::of_node;
use althing_planner::manifest::NamespaceManifests;
use anyhow::{anyhow, bail};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use super::{Store, download};
use crate::snapshot::describe_api_error;

/// The time that a node may need to upload a backup.
const UPLOAD_TIME: SignedDuration = SignedDuration::from_secs(15);
/// The longest interval between backups for which the target is watched.
const WATCHED_INTERVAL_MAX: SignedDuration = SignedDuration::from_mins(1);

/// Describes the nodes that have a pod and a key of `archive` in another namespace of this cluster. Namespaces whose Secrets the
/// user may not read are left out.
pub(super) async fn nodes_in_cluster(store: &Store, archive: &Archive) -> anyhow::Result<Vec<String>> {
    let mut running = vec![];
    for (node, key) in archive.node_keys() {
        let secret = &key.metadata.name;
        let named = ListParams::default().fields(&format!("metadata.name={secret}"));
        let namespaces = match Api::<Secret>::all(store.client.clone()).list_metadata(&named).await {
            Ok(found) => found.iter().filter_map(ResourceExt::namespace).collect(),
            Err(kube::Error::Api(status)) if status.code == 403 => vec![archive.namespace.to_string()],
            Err(error) => bail!("list the Secrets named {secret}: {}", describe_api_error(&error)),
        };
        for namespace in namespaces.iter().filter(|it| **it != store.namespace) {
            let live = store.secret_in(namespace, secret).await?;
            if live.is_none_or(|live| key.conflicts_with(&live)) {
                continue;
            }
            let name = names::pod(&node);
            let pod = Api::<Pod>::namespaced(store.client.clone(), namespace)
                .get_metadata_opt(&name)
                .await;
            let pod = pod.map_err(|error| {
                anyhow!(
                    "read Pod {name} in namespace {namespace}: {}",
                    describe_api_error(&error)
                )
            })?;
            running.extend(pod.map(|_| format!("{node} in namespace {namespace}")));
        }
    }
    Ok(running)
}

/// Describes the nodes that answer with a key of `archive` at the address that `manifests` advertise for them.
pub(super) async fn nodes_at_their_addresses(archive: &Archive, manifests: &NamespaceManifests) -> Vec<String> {
    let probes = archive.public_node_keys().into_iter().map(async |(name, key)| {
        let node = manifests.nodes.get(&name)?;
        let address = node.spec.p2p.as_ref()?.advertise.as_ref()?;
        let presented = presented_node_id(address, key.kind().cryptography()).await;
        (presented == Some(key.node_id()?)).then(|| format!("{name} at {address}"))
    });
    futures::future::join_all(probes).await.into_iter().flatten().collect()
}

/// Returns when the target was last written to. If `last_write` is so recent that a running node would not have written again
/// yet, this waits until it would, and asks once more.
pub(super) async fn watch_target(
    store: &Store,
    manifests: &NamespaceManifests,
    last_write: Timestamp,
) -> anyhow::Result<Timestamp> {
    let accesses = manifests.nodes.keys().filter_map(|node| of_node(manifests, node).ok()?);
    let shortest = accesses.map(|it| it.config.interval_seconds).min();
    let interval = shortest
        .and_then(|it| i64::try_from(it).ok())
        .map_or(WATCHED_INTERVAL_MAX, SignedDuration::from_secs);
    let window = interval.min(WATCHED_INTERVAL_MAX) + UPLOAD_TIME;
    let remaining = (window - Timestamp::now().duration_since(last_write)).min(window);
    if !remaining.is_positive() {
        return Ok(last_write);
    }
    output::line_to_stderr(&format!(
        "waiting {} s to see whether the original still writes backups",
        remaining.as_secs() + 1
    ));
    tokio::time::sleep(remaining.unsigned_abs()).await;
    Box::pin(download::last_write(&store.client, &store.namespace)).await
}
