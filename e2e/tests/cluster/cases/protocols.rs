//! The protocols beside PBFT, under load: a vote, a rolling restart and a killed leader lose no acknowledged transaction.

use althing_e2e::Manifests;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{NodeProcess, Object, Options, PodWatch, Watchdog};
use anyhow::ensure;
use serde_json::json;

use super::rollout::{ONE_SEALER_AWAY, leader, more_memory, names};
use super::scene::{CONVERGED, Scene};
use super::votes::agreed;

pub(crate) async fn raft_survives_a_vote_a_rollout_and_a_killed_leader(case: Case) -> anyhow::Result<()> {
    survives(&case, "type: Raft", 3).await
}

pub(crate) async fn aura_survives_a_vote_a_rollout_and_a_killed_leader(case: Case) -> anyhow::Result<()> {
    survives(&case, "type: Aura, stepDuration: 1s", 4).await
}

/// `sealers` is the least number that tolerates a fault, so the operator restarts them only if it uses the protocol's own fault model.
async fn survives(case: &Case, consensus: &'static str, sealers: usize) -> anyhow::Result<()> {
    let mut manifests = Manifests::uniform(sealers, 1);
    manifests.groups[0].consensus = consensus;
    let scene = Scene::from_manifests(case, &manifests, Options::default()).await?;
    let names = names(&scene).await?;
    let leader = || case.eventually("a leader", CONVERGED, || leader(&scene, &names));
    let watchdog = Watchdog::start(&scene.ledger).await?;

    let group = Object::group(case, "group-1");
    let node = leader().await?;
    for (change, role, count) in [(1, "Observer", sealers - 1), (2, "Sealer", sealers)] {
        let members = json!([{"node": node, "role": role, "change": change}]);
        group.change(&json!({"spec": {"agreed": {"members": members}}})).await?;
        let status = agreed(case).await?;
        ensure!(status["sealers"].as_array().map(Vec::len) == Some(count), "{status}");
    }

    let before = scene.uids().await?;
    let watch = PodWatch::start(case).await?;
    scene.change(&more_memory(1100)).await?;
    scene.replaced_all(&before).await?;
    watch.finish().await?.one_at_a_time()?;

    // The process of another's pod is out of reach on a cluster that was given.
    if case.target().cluster().is_some() {
        NodeProcess::of(case, &leader().await?).await?.kill()?;
    }
    scene.ledger.advance(CONVERGED).await?;
    watchdog.finish(ONE_SEALER_AWAY).await?;
    scene.is_up().await?;
    scene.ends_well().await
}
