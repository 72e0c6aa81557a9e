//! Nodes whose ledgers are in PostgreSQL. The server runs on the host, which pods reach through their gateway.

use std::time::Duration;

use althing_e2e::Manifests;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Options, Watchdog, is_up, pods, uid};
use althing_servers::{Engine, PASSWORD, Server};
use anyhow::{Context, ensure};
use serde_json::json;

use super::scene::{CONVERGED, Scene};

/// Kubernetes misses the machine, the pod's toleration and its grace period end, and the next pod starts.
const SUCCEEDED: Duration = Duration::from_secs(300);
/// The longest pause of a group of four whose sealer restarts.
const PAUSE: Duration = Duration::from_secs(60);

/// A server that pods can reach, and its address.
pub(super) struct Store(Server, String);

impl Store {
    /// None on a cluster that is elsewhere.
    pub(super) fn start(case: &Case) -> anyhow::Result<Option<Self>> {
        let Some(cluster) = case.target().cluster() else {
            return Ok(None);
        };
        let host = cluster.network().gateway().to_string();
        let options = althing_servers::Options {
            settings: vec![format!("listen_addresses=127.0.0.1,{host}")],
            ..Default::default()
        };
        Ok(Some(Self(Server::start_with(Engine::PostgreSql, &options)?, host)))
    }

    /// Makes the node's database and its Secret, labelled for `user`.
    pub(super) async fn offer(&self, case: &Case, node: &str, user: &str) -> anyhow::Result<()> {
        let uri = self.0.uri(&node.replace('-', "_"))?.replace("127.0.0.1", &self.1);
        let metadata =
            json!({"name": format!("{node}-store"), "labels": {"althing.dev/secret-of": format!("node.{user}")}});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"uri": uri}});
        case.apply(&secret.to_string()).await.map(drop)
    }
}

pub(super) fn storage(node: &str) -> serde_json::Value {
    json!({"engine": "PostgreSQL", "connection": {"secretName": format!("{node}-store")}})
}

/// Our kubelets do not account for ephemeral storage, so a pod that requests any finds no machine.
fn resources() -> serde_json::Value {
    json!({
        "requests": {"cpu": "100m", "memory": "256Mi", "ephemeral-storage": "0"},
        "limits": {"cpu": "2", "memory": "1Gi"},
    })
}

async fn reaches(case: &Case, node: &str, phase: &str) -> anyhow::Result<()> {
    case.eventually(&format!("{node} to be {phase}"), CONVERGED, || async {
        let found = Object::node(case, node).get().await?;
        ensure!(
            found["status"]["store"]["phase"] == phase,
            "{}",
            found["status"]["conditions"]
        );
        Ok(())
    })
    .await
}

async fn is_succeeded(case: &Case, node: &str, former: &str, bound: Duration) -> anyhow::Result<()> {
    case.eventually(&format!("another pod of {node} to be up"), bound, || async {
        let pod = pods(case).await?.remove(node).context("it has no pod")?;
        ensure!(uid(&pod) != former, "it has its former pod");
        ensure!(is_up(&pod), "its new pod is not ready");
        Ok(())
    })
    .await
}

pub(crate) async fn two_sealers_on_stores_go_on_when_a_machine_dies(case: Case) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        // Power is cut on machines of our own only.
        return Ok(());
    }
    case.on_machines(1, async |case| {
        let store = Store::start(&case)?.context("a cluster")?;
        let manifests = Manifests::uniform(2, 1);
        let mut text = manifests.render();
        for node in ["node-0", "node-1"] {
            store.offer(&case, node, node).await?;
            let plain = format!("{{name: {node}}}\nspec: {{agency: agency-a");
            let storage = storage(node);
            let resources = resources();
            text = text.replace(&plain, &format!("{plain}, storage: {storage}, resources: {resources}"));
        }
        let scene = Scene::from_text(&case, &text, 2, Options::default()).await?;
        let claims = case.kubectl(&["get", "pvc", "--output=name"]).await?;
        ensure!(claims.trim().is_empty(), "nodes on stores have claims: {claims}");
        let account = scene.ledger.account("before the loss").await?;
        let acknowledged = scene.ledger.commit(&account, CONVERGED).await?;

        let machines = case.target().cluster().context("a cluster")?.machines()?;
        let machine = machines.first().context("a second machine")?;
        let mut all = pods(&case).await?.into_iter();
        let there =
            all.find(|(_, pod)| pod.spec.as_ref().and_then(|it| it.node_name.as_deref()) == Some(machine.name()));
        let (node, pod) = there.context("a sealer on the second machine")?;
        let died = std::time::Instant::now();
        machine.turn_off().await?;
        is_succeeded(&case, &node, &uid(&pod), SUCCEEDED).await?;
        scene.ledger.advance(CONVERGED).await?;
        eprintln!("    a block {:.0?} after the machine died", died.elapsed());
        scene.ledger.holds(&[acknowledged], CONVERGED).await?;
        scene.is_up().await?;
        scene.ends_well().await
    })
    .await
}

pub(crate) async fn node_moves_into_a_store_and_back_while_blocks_go_on(case: Case) -> anyhow::Result<()> {
    let Some(store) = Store::start(&case)? else {
        return Ok(());
    };
    let scene = Scene::of(&case, 4).await?;
    let watchdog = Watchdog::start(&scene.ledger).await?;
    let node = Object::node(&case, "node-0");
    let change = async |storage| node.change(&json!({"spec": {"storage": storage}})).await;
    let pod = async || scene.uids().await?.remove("node-0").context("its pod");

    store.offer(&case, "node-0", "node-1").await?;
    node.change(&json!({"spec": {"storage": storage("node-0"), "resources": resources()}}))
        .await?;
    let refusal = node
        .wait_for_condition("Stalled", "ReferenceMissing", CONVERGED)
        .await?;
    ensure!(refusal.contains("althing.dev/secret-of=node.node-0"), "{refusal}");
    store.offer(&case, "node-0", "node-0").await?;
    reaches(&case, "node-0", "Stored").await?;
    scene.is_up().await?;

    let on_volume = pod().await?;
    case.kubectl(&["rollout", "restart", "statefulset/node-0"]).await?;
    is_succeeded(&case, "node-0", &on_volume, CONVERGED).await?;
    change(json!({"engine": "RocksDB"})).await?;
    let refusal = node.wait_for_condition("Stalled", "InvalidSpec", CONVERGED).await?;
    ensure!(refusal.contains("delete pvc node-0-data"), "{refusal}");
    let readable = case
        .kubectl(&["get", "ledgernodes,configmaps,statefulsets,events", "--output=yaml"])
        .await?;
    let logs = case.kubectl(&["logs", "node-0-0"]).await? + &std::fs::read_to_string(scene.operator.log())?;
    ensure!(!(readable + &logs).contains(PASSWORD), "the password can be read");
    case.kubectl(&["delete", "pvc", "node-0-data"]).await?;
    reaches(&case, "node-0", "MovedOut").await?;

    let connected = pod().await?;
    change(json!({"connection": null})).await?;
    is_succeeded(&case, "node-0", &connected, CONVERGED).await?;
    drop(store);
    scene.is_up().await?;
    scene.ledger.advance(CONVERGED).await?;
    watchdog.finish(PAUSE).await?;
    scene.ends_well().await
}
