//! Groups over nodes that run already, other parties' nodes, and volumes: nothing of it restarts a pod.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::keccak256;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Audit, Footprint, Ledger, Object, Operator, Watchdog, condition_of, footprints};
use althing_e2e::{GroupPlan, Manifests, StateKind};
use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim};
use serde_json::json;

use super::authority::Authority;
use super::consortium::{group, ledger, manifests, node};

/// How long a consortium may take to come up.
const CONVERGED: Duration = Duration::from_secs(180);
/// How soon a new group over running nodes has blocks on every member.
const JOINED: Duration = Duration::from_secs(30);
/// How soon it is said what stands in the way.
const TOLD: Duration = Duration::from_secs(10);
/// How long nothing is written, when all is done.
const QUIET: Duration = Duration::from_secs(10);

/// Waits until every node, and every pod of theirs, is ready; what a restart would change.
async fn converged(case: &Case, nodes: usize) -> anyhow::Result<BTreeMap<String, Footprint>> {
    for node in 0..nodes {
        let name = format!("node-{node}");
        Object::node(case, &name).is_ready(CONVERGED).await?;
        let pod = format!("{name}-0");
        case.condition("v1/Pod", &pod, "Ready", CONVERGED).await?;
    }
    footprints(case).await
}

/// The operator is at rest, and did everything by the rules.
async fn ends_well(case: &Case, operator: Operator, audit: Option<Audit>) -> anyhow::Result<()> {
    if let Some(audit) = audit {
        audit.settled(operator.user(), QUIET, Duration::from_secs(60)).await?;
        audit.check(operator.user(), &[case.namespace()])?;
    }
    operator.stop().await
}

/// Nothing was touched: the same pods, never restarted, under StatefulSets nobody wrote.
async fn untouched(case: &Case, before: &BTreeMap<String, Footprint>) -> anyhow::Result<()> {
    let after = footprints(case).await?;
    ensure!(after == *before, "before: {before:#?}\nafter: {after:#?}");
    Ok(())
}

/// The same pods, never restarted. Their StatefulSets know of the groups that were founded meanwhile, for the day on which a pod is placed.
async fn run_on(case: &Case, before: &BTreeMap<String, Footprint>) -> anyhow::Result<()> {
    let after = footprints(case).await?;
    let pods = |footprints: &BTreeMap<String, Footprint>| {
        let pods = footprints.iter();
        pods.map(|(node, found)| (node.clone(), found.pod.clone(), found.restarts))
            .collect::<Vec<_>>()
    };
    ensure!(pods(&after) == pods(before), "before: {before:#?}\nafter: {after:#?}");
    Ok(())
}

pub(crate) async fn a_new_group_over_running_nodes_restarts_nobody(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let mut manifests = Manifests::uniform(4, 1);
    case.apply(&manifests.render()).await?;
    let first = Ledger::new(&case, 1, &["node-0", "node-1", "node-2", "node-3"]);
    converged(&case, 4).await?;
    let watchdog = Watchdog::start(&first).await?;
    let before = footprints(&case).await?;

    manifests.groups.push(GroupPlan {
        consensus: "type: PBFT",
        id: 2,
        sealers: vec![0, 1, 2],
        state: StateKind::Mpt,
    });
    let second = Ledger::new(&case, 2, &["node-0", "node-1", "node-2"]);
    case.apply(&manifests.render()).await?;
    Object::group(&case, "group-2").is_ready(JOINED).await?;
    second.heights().await.context("it is Ready, and cannot be used")?;
    second.advance(JOINED).await?;
    run_on(&case, &before).await?;
    let node = Object::node(&case, "node-0").is_ready(TOLD).await?;
    ensure!(
        node["status"]["groups"] == json!(["group-1", "group-2"]),
        "status {}",
        node["status"]
    );
    // A node that is in none of its sealers' places has nothing of it.
    let config = config(&case, "node-3").await?;
    ensure!(!config.contains_key("group.2.genesis"), "node-3 holds group 2's files");
    let refused = Ledger::new(&case, 2, &["node-3"]).heights().await;
    ensure!(refused.is_err(), "node-3 answers for group 2: {refused:?}");

    let watched = watchdog.finish(TOLD).await?;
    ensure!(!watched.acknowledged.is_empty(), "group 1 stood still");
    ends_well(&case, operator, audit).await?;
    run_on(&case, &before).await
}

/// The files of a node's ConfigMap.
async fn config(case: &Case, node: &str) -> anyhow::Result<BTreeMap<String, String>> {
    let config = case.api::<ConfigMap>().get(&format!("{node}-config")).await?;
    config.data.context("a ConfigMap without data")
}

pub(crate) async fn the_hash_of_a_genesis_is_told_and_may_be_pinned_once(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    case.apply(&Manifests::uniform(2, 1).render()).await?;
    let before = converged(&case, 2).await?;
    let group = Object::group(&case, "group-1");
    let ready = group.is_ready(CONVERGED).await?;
    let hash = ready["status"]["genesisHash"].as_str().context("a hash")?.to_owned();
    // It is that of the recorded document, which nobody may change.
    let record = case.api::<ConfigMap>().get("group-1-genesis").await?;
    ensure!(record.immutable == Some(true), "the record can be changed");
    let document = record.data.and_then(|mut data| data.remove("genesis.json"));
    let digest = keccak256(document.context("a document")?).to_string();
    ensure!(digest == hash, "the record has {digest}, the status says {hash}");
    let ledger = Ledger::new(&case, 1, &["node-0", "node-1"]);
    group.change(&json!({"spec": {"genesis": {"hash": hash}}})).await?;
    let pinned = group.is_ready(CONVERGED).await?;
    ensure!(pinned["status"]["genesisHash"] == hash, "status {}", pinned["status"]);
    for other in [json!(null), json!(format!("0x{}", "ab".repeat(32)))] {
        let moved = group.change(&json!({"spec": {"genesis": {"hash": other}}})).await;
        let refusal = format!("{:#}", moved.err().context("a pinned hash was moved")?);
        ensure!(refusal.contains("spec.genesis is immutable"), "{refusal}");
    }
    ledger.advance(CONVERGED).await?;
    untouched(&case, &before).await?;
    ends_well(&case, operator, audit).await
}

pub(crate) async fn somebody_else_s_node_is_dialled_and_never_run(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    // Seven sealers, of which one is another agency's: the smallest group that begins without one of its sealers.
    let own = ["node-0", "node-1", "node-2", "node-3", "node-4", "node-5"];
    let manifests = Manifests {
        groups: vec![],
        ..Manifests::uniform(own.len(), 1)
    };
    case.apply(&manifests.render()).await?;
    let before = converged(&case, own.len()).await?;
    let sealers = [&own[..], &["node-b"]].concat();
    let agency = chain(&case).await?.agency("agency-b")?;
    let address = "node-b.agency-b.example:30300";
    let (mut public_data, id) = agency.node("node-b", address)?;
    public_data["nodeId"] = json!(id);
    let external = agency.as_external("agency-b")?;
    let external_node = agency.node_as_external("node-b", "agency-b", &public_data)?;
    let documents = json!([
        {"kind": "Agency", "name": "agency-b", "spec": {
            "consortium": "trade", "external": external,
        }},
        {"kind": "Node", "name": "node-b", "spec": {
            "agency": "agency-b", "external": external_node,
        }},
        {"kind": "Group", "name": "group-1", "spec": {
            "consortium": "trade", "groupId": 1, "genesis": {
                "timestamp": "2026-01-01T00:00:00Z", "sealers": sealers,
            },
        }},
    ]);
    for document in documents.as_array().into_iter().flatten() {
        let object = json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": document["kind"],
            "metadata": {"name": document["name"]}, "spec": document["spec"],
        });
        case.apply(&object.to_string()).await?;
    }
    Object::agency(&case, "agency-b").is_ready(TOLD).await?;
    let external = Object::node(&case, "node-b").is_ready(TOLD).await?;
    ensure!(external["status"]["nodeId"] == id, "status {}", external["status"]);

    // The group starts only after all agencies confirm the same genesis.
    let group = Object::group(&case, "group-1");
    let message = group
        .wait_for_condition("Reconciling", "GenesisUnconfirmed", TOLD)
        .await?;
    ensure!(message.contains("spec.genesis.hash"), "it says: {message}");
    let hash = message.split("have the hash ").nth(1).and_then(|rest| rest.get(..66));
    let hash = hash.context("a hash in the message")?;
    ensure!(
        !config(&case, "node-0").await?.contains_key("group.1.genesis"),
        "it was started unconfirmed"
    );
    group.change(&json!({"spec": {"genesis": {"hash": hash}}})).await?;
    // Its files reach the running nodes when their kubelet looks again.
    group.is_ready(CONVERGED).await?;
    Ledger::new(&case, 1, &own).advance(CONVERGED).await?;
    for node in own {
        let files = config(&case, node).await?;
        let peers = files.get("nodes.json").context("nodes.json")?;
        ensure!(peers.contains(address), "{node} dials {peers}");
        let genesis = files.get("group.1.genesis").context("group.1.genesis")?;
        ensure!(genesis.contains(&id), "{node} has another genesis: {genesis}");
    }
    let made =
        "statefulsets,pods,services,secrets,configmaps,persistentvolumeclaims,poddisruptionbudgets,networkpolicies";
    let made = case
        .kubectl(&[
            "get",
            made,
            "--selector=althing.dev/owner in (node-b, agency-b)",
            "--output=name",
        ])
        .await?;
    ensure!(made.trim().is_empty(), "of other parties' objects was made: {made}");
    run_on(&case, &before).await?;
    ends_well(&case, operator, audit).await
}

/// The chain of the case's consortium, from the Secrets its operator keeps.
async fn chain(case: &Case) -> anyhow::Result<Authority> {
    let key = super::certificates::text(case, "trade-chain-key", "key.pem").await?;
    let certificate = super::certificates::text(case, "trade-chain", "tls.crt").await?;
    Authority::of(&key, &certificate)
}

pub(crate) async fn a_volume_grows_under_a_running_node(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    case.apply(&Manifests::uniform(1, 1).render()).await?;
    let node = Object::node(&case, "node-0");
    let before = converged(&case, 1).await?;
    let has = |size: &'static str| {
        let claims = case.api::<PersistentVolumeClaim>();
        let case = case.clone();
        async move {
            case.eventually(&format!("the volume to have {size}"), CONVERGED, || async {
                let claim = serde_json::to_value(claims.get("node-0-data").await?)?;
                let asked = &claim["spec"]["resources"]["requests"]["storage"];
                let given = &claim["status"]["capacity"]["storage"];
                ensure!(asked == size && given == size, "asked for {asked}, given {given}");
                Ok(())
            })
            .await
        }
    };
    has("10Gi").await?;
    node.change(&json!({"spec": {"storage": {"size": "12Gi"}}})).await?;
    has("12Gi").await?;
    node.is_ready(TOLD).await?;
    // A volume never shrinks: a request for a smaller one cannot be met.
    node.change(&json!({"spec": {"storage": {"size": "11Gi"}}})).await?;
    node.is_ready(TOLD).await?;
    has("12Gi").await?;
    untouched(&case, &before).await?;
    Ledger::new(&case, 1, &["node-0"]).advance(CONVERGED).await?;
    ends_well(&case, operator, audit).await
}

pub(crate) async fn group_is_served_when_another_has_no_quorum(case: Case) -> anyhow::Result<()> {
    let _operator = Operator::start(&case).await?;
    case.apply(&node("absent", "image: 'localhost/althing/none:1'")).await?;
    case.apply(&group("group-2", 2, "sealers: [node-0, absent]")).await?;
    case.apply(&manifests(1)).await?;
    let in_sync = async || {
        let found = Object::node(&case, "node-0").get().await?;
        anyhow::Ok(condition_of(&found, "InSync")?["message"].to_string())
    };
    case.eventually("node-0 to run both groups", CONVERGED, || async {
        let said = in_sync().await?;
        ensure!(said.contains("group 2"), "{said}");
        Ok(())
    })
    .await?;
    let endpoint_is_ready = [
        "wait",
        "endpointslices",
        "--selector=kubernetes.io/service-name=node-0",
        "--for=jsonpath={.endpoints[0].conditions.ready}=true",
    ];
    let served = case.kubectl(&endpoint_is_ready).await;
    served.context("the Service of node-0 has no ready endpoint")?;
    Object::group(&case, "group-1").is_ready(CONVERGED).await?;
    ledger(&case, 1).advance(CONVERGED).await?;
    case.eventually("the absent sealer to be named", CONVERGED, || async {
        let said = in_sync().await?;
        ensure!(said.contains("cannot dial absent"), "{said}");
        let said = Object::group(&case, "group-2")
            .wait_for_condition("Reconciling", "NoQuorum", CONVERGED)
            .await?;
        ensure!(said.contains("bring back absent (running"), "{said}");
        Ok(())
    })
    .await
}
