//! Volumes that may grow by themselves (docs/operations/planning.md).

use althing_e2e::cluster::Case;
use althing_e2e::operator::Object;
use anyhow::ensure;

use super::consortium::{CONVERGENCE, Running, node, pods};

/// The volumes of our own cluster are folders, which the operator can tell only from the node's status. The node is in
/// no group, so it has not created its data folder.
pub(crate) async fn volume_that_is_a_folder_is_reported_as_unable_to_grow(case: Case) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        return Ok(());
    }
    let running = Running::start(&case, 1).await?;
    case.apply(&node("free", "storage: {size: 1Gi}")).await?;
    running.is_whole().await?;
    let before = pods(&case).await?;
    case.apply(&node("free", "storage: {size: 1Gi, maxSize: 5Gi}")).await?;
    let free = Object::node(&case, "free");
    case.eventually("the node to say that its volume cannot grow", CONVERGENCE, || async {
        let conditions = free.get().await?["status"]["conditions"].to_string();
        ensure!(conditions.contains("part of a larger file system"), "{conditions}");
        Ok(())
    })
    .await?;
    running.ends_well().await?;
    ensure!(pods(&case).await? == before, "a limit for its volume restarted a node");
    Ok(())
}
