//! Looks for signs that the namespace from which keys were taken still runs: in this cluster, in the backup target, and at the
//! nodes' public addresses. `provenance` judges them.

use althing_cli::peer_probe::answering_nodes;
use althing_cli::terminal::output;
use althing_key_backup::provenance::time_to_watch;
use althing_operator::key_backup::archive::Archive;
use althing_operator::names;
use althing_planner::manifest::NamespaceManifests;
use anyhow::{anyhow, bail};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use super::{Store, download};
use crate::snapshot::describe_api_error;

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
    let addresses = archive.public_node_keys().into_iter().filter_map(|(name, key)| {
        let address = manifests.nodes.get(&name)?.spec.p2p.as_ref()?.advertise.clone()?;
        Some((name, key, address))
    });
    answering_nodes(addresses).await
}

/// Returns when the target was last written to. If `last_write` is so recent that a running node would not have written again
/// yet, this waits until it would, and asks once more.
pub(super) async fn watch_target(
    store: &Store,
    manifests: &NamespaceManifests,
    last_write: Timestamp,
) -> anyhow::Result<Timestamp> {
    let Some(remaining) = time_to_watch(manifests, last_write, Timestamp::now()) else {
        return Ok(last_write);
    };
    output::line_to_stderr(&format!(
        "waiting {} s to see whether the original still writes backups",
        remaining.as_secs() + 1
    ));
    tokio::time::sleep(remaining).await;
    Box::pin(download::last_write(&store.client, &store.namespace)).await
}
