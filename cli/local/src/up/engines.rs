//! Refuses to run a node that needs MongoDB with an `althing-node` that was built without it. The node would refuse too,
//! but only after its working process has been stopped.

use std::path::Path;
use std::process::Command;

use althing_crds::v1alpha1::{NodeStoreStatus, StorageEngine, StorePhase};
use althing_local_edge::{LocalSettings, LocalView};
use althing_planner::health::status::ObjectRef;
use althing_types::store::BUILT_WITHOUT_MONGODB;
use anyhow::{Context, bail, ensure};

use super::manifests::Declaration;

/// Fails if a node of this machine needs MongoDB, and the node's program lacks it. That program is asked, because it
/// may come from another build than `althing`.
pub(super) fn check(settings: &LocalSettings, declaration: &Declaration) -> anyhow::Result<()> {
    let statuses = LocalView::new(&settings.state).statuses(&declaration.namespace)?;
    let nodes = declaration.manifests().nodes.iter();
    let mut local_nodes = nodes.filter(|(_, node)| node.spec.external.is_none());
    let first_user = local_nodes.find_map(|(name, node)| {
        let object = ObjectRef::Node(name.clone());
        let status = statuses.iter().find(|status| status.object == object);
        let recorded = status.and_then(|status| status.details.store);
        let engine = node.spec.storage.as_ref().and_then(|storage| storage.engine);
        why_mongodb_is_needed(engine, recorded).map(|reason| (object, reason))
    });
    if let Some((object, reason)) = first_user
        && !supports_mongodb(&settings.node_binary)?
    {
        bail!(
            "{}, but {} {BUILT_WITHOUT_MONGODB}. Nothing was done",
            declaration.describe(&object, reason),
            settings.node_binary.display()
        );
    }
    Ok(())
}

/// Returns why a node connects to MongoDB, or `None` if it does not. `recorded` is the status of its external database
/// after the last `up`, which tells what a node that moves back to RocksDB reads from.
fn why_mongodb_is_needed(engine: Option<StorageEngine>, recorded: Option<NodeStoreStatus>) -> Option<&'static str> {
    if engine == Some(StorageEngine::MongoDB) {
        return Some("spec.storage.engine is MongoDB");
    }
    let is_leaving =
        recorded.is_some_and(|it| it.engine == Some(StorageEngine::MongoDB) && it.phase != StorePhase::MovedOut);
    is_leaving.then_some("its ledgers have not moved out of MongoDB yet")
}

fn supports_mongodb(program: &Path) -> anyhow::Result<bool> {
    let command = format!("{} supports", program.display());
    let ended = Command::new(program).arg("supports").output();
    let ended = ended.with_context(|| format!("run `{command}`"))?;
    ensure!(
        ended.status.success(),
        "`{command}` ended with {}; check that this program is althing-node: {}",
        ended.status,
        String::from_utf8_lossy(&ended.stderr).trim_end()
    );
    let printed = String::from_utf8_lossy(&ended.stdout);
    Ok(printed.split_whitespace().any(|word| word == "mongodb"))
}

#[cfg(test)]
mod tests {
    use StorageEngine::{MongoDB, PostgreSQL, RocksDB};
    use StorePhase::{MovedOut, MovingOut, Stored};

    use super::*;

    #[test]
    fn mongodb_is_needed_until_the_ledgers_have_moved_out() {
        for (engine, recorded, is_needed) in [
            (None, None, false),
            (Some(PostgreSQL), None, false),
            (Some(MongoDB), None, true),
            (None, Some((MongoDB, Stored)), true),
            (Some(RocksDB), Some((MongoDB, MovingOut)), true),
            (Some(RocksDB), Some((MongoDB, MovedOut)), false),
            (Some(RocksDB), Some((PostgreSQL, MovingOut)), false),
        ] {
            let status = recorded.map(|(engine, phase)| NodeStoreStatus {
                engine: Some(engine),
                phase,
            });
            let reason = why_mongodb_is_needed(engine, status);
            assert_eq!(reason.is_some(), is_needed, "{engine:?} after {recorded:?}");
        }
    }
}
