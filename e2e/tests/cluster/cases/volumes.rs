//! Volumes that may grow by themselves (docs/guides/platform.md).

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Options};
use anyhow::{Context, ensure};
use rustix::fs::{FallocateFlags, fallocate, statvfs};

use super::consortium::{CONVERGENCE, Running, manifests, node, pods};
use super::scene::Scene;

const CLAIM: &str = "persistentvolumeclaim/node-0-data";
const MIB: u64 = 1 << 20;

/// The class `bounded` gives each volume a file system of its own, which the case fills from outside the pod.
pub(crate) async fn volume_that_is_short_of_space_grows_under_its_node(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let storage = "storage: {size: 512Mi, maxSize: 900Mi, storageClassName: bounded}";
    let git = manifests(1).replace("storage: {size: 1Gi}", storage);
    let scene = Scene::from_text(&case, &git, 1, Options::default()).await?;
    let before = pods(&case).await?;
    let claim = case.get(CLAIM).await?.context("no claim")?;
    ensure!(claim["status"]["capacity"]["storage"] == "512Mi", "{claim}");
    let folder = cluster.volume(claim["spec"]["volumeName"].as_str().context("no volume")?)?;

    let disk = statvfs(&folder)?;
    let ballast = std::fs::File::create(folder.join("ballast"))?;
    let bytes = disk.f_bavail * disk.f_frsize - 90 * MIB;
    fallocate(&ballast, FallocateFlags::empty(), 0, bytes)?;
    drop(ballast);
    case.eventually("the volume to grow to its limit", CONVERGENCE, || async {
        let claim = case.get(CLAIM).await?.unwrap_or_default();
        ensure!(claim["status"]["capacity"]["storage"] == "900Mi", "{claim}");
        Ok(())
    })
    .await?;
    let disk = statvfs(&folder)?;
    ensure!(disk.f_blocks * disk.f_frsize == 900 * MIB);

    // Git still declares the first size.
    case.apply(&git).await?;
    scene.is_up().await?;
    scene.ledger.advance(CONVERGENCE).await?;
    ensure!(pods(&case).await? == before, "the expansion restarted the node");
    scene.ends_well().await
}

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
