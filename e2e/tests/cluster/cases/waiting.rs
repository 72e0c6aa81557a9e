//! An invalid or missing object is reported within ten seconds, with a remedy, and recovery is automatic once it is corrected.

use std::time::Duration;

use althing_e2e::Manifests;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Audit, Ledger, Object, Operator, definitions};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::authority::Authority;
use super::consortium::uid;

/// How long what is right may take to come up.
const CONVERGED: Duration = Duration::from_secs(120);
/// How soon it is said what stands in the way.
const TOLD: Duration = Duration::from_secs(10);
/// How long nothing is written, when all is done.
const QUIET: Duration = Duration::from_secs(10);
const MISSING: &str = "localhost/althing/node:does-not-exist";

/// A document of the kind: its spec as YAML in flow style, or JSON.
fn document(kind: &str, name: &str, spec: &str) -> String {
    format!("---\napiVersion: althing.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n")
}

fn consortium() -> String {
    document("Consortium", "trade", "{chainId: 20260, registrar: {managed: {}}}")
}

fn agency(name: &str) -> String {
    document("Agency", name, "{consortium: trade}")
}

fn group(sealers: &str, more: &str) -> String {
    let genesis = format!("{{timestamp: \"2026-01-01T00:00:00Z\", sealers: [{sealers}]{more}}}");
    document(
        "Group",
        "group-1",
        &format!("{{consortium: trade, groupId: 1, genesis: {genesis}}}"),
    )
}

/// The message holds all these words.
fn speaks_of(message: &str, words: &[&str]) -> anyhow::Result<()> {
    let lacking = words.iter().find(|word| !message.contains(**word));
    ensure!(lacking.is_none(), "nothing of {lacking:?} in: {message}");
    Ok(())
}

/// The operator is at rest, and did everything by the rules.
async fn ends_well(case: &Case, operator: Operator, audit: Option<Audit>) -> anyhow::Result<()> {
    if let Some(audit) = audit {
        audit.settled(operator.user(), QUIET, CONVERGED).await?;
        audit.check(operator.user(), &[case.namespace()])?;
    }
    operator.stop().await
}

pub(crate) async fn object_waits_when_its_reference_is_missing(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let node = document("Node", "node-0", "{agency: agency-z}");
    case.apply(&(agency("agency-y") + &node + &group("node-0, node-9", "")))
        .await?;
    let node = Object::node(&case, "node-0");
    let group = Object::group(&case, "group-1");
    let message = node.wait_for_condition("Reconciling", "ReferenceMissing", TOLD).await?;
    speaks_of(&message, &["spec.agency", "agency-z"])?;
    let message = group
        .wait_for_condition("Reconciling", "ReferenceMissing", TOLD)
        .await?;
    speaks_of(&message, &["spec.consortium", "trade"])?;
    let message = Object::agency(&case, "agency-y")
        .wait_for_condition("Reconciling", "ReferenceMissing", TOLD)
        .await?;
    speaks_of(&message, &["spec.consortium", "trade"])?;

    case.apply(&consortium()).await?;
    Object::agency(&case, "agency-y").is_ready(CONVERGED).await?;
    let message = group
        .wait_for_condition("Reconciling", "ReferenceMissing", TOLD)
        .await?;
    speaks_of(&message, &["node-9"])?;

    case.apply(&(agency("agency-z") + &document("Node", "node-9", "{agency: agency-z}")))
        .await?;
    node.is_ready(CONVERGED).await?;
    group.is_ready(CONVERGED).await?;
    Ledger::new(&case, 1, &["node-0", "node-9"]).advance(CONVERGED).await?;
    ends_well(&case, operator, audit).await
}

/// Waits until the kubelet reports that it cannot get this image. The operator's ten seconds begin then: binding, scheduling and pulling are
/// the cluster's time.
async fn kubelet_fails_on(case: &Case, image: &str) -> anyhow::Result<()> {
    case.eventually(&format!("the kubelet to fail on {image}"), CONVERGED, || async {
        let pod = case.get("pod/node-0-0").await?.context("no pod")?;
        let container = &pod["status"]["containerStatuses"][0];
        let reason = container["state"]["waiting"]["reason"].as_str().unwrap_or_default();
        ensure!(container["image"] == image && reason.contains("Image"), "{container}");
        Ok(())
    })
    .await
}

pub(crate) async fn an_image_that_cannot_be_pulled_is_named_and_replaced(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let node = document("Node", "node-0", &format!("{{agency: agency-a, image: \"{MISSING}\"}}"));
    case.apply(&(consortium() + &agency("agency-a") + &node + &group("node-0", "")))
        .await?;
    let node = Object::node(&case, "node-0");
    kubelet_fails_on(&case, MISSING).await?;
    let message = node
        .wait_for_condition("Reconciling", "ImageCannotBePulled", TOLD)
        .await?;
    speaks_of(&message, &[MISSING, "spec.image"])?;
    node.change(&json!({"spec": {"image": "Not An Image"}})).await?;
    kubelet_fails_on(&case, "Not An Image").await?;
    case.eventually("the name that is none to be told", TOLD, || async {
        let message = node
            .wait_for_condition("Reconciling", "ImageCannotBePulled", TOLD)
            .await?;
        speaks_of(&message, &["Not An Image", "spec.image"])
    })
    .await?;
    node.change(&json!({"spec": {"image": null}})).await?;
    node.is_ready(CONVERGED).await?;
    Ledger::new(&case, 1, &["node-0"]).advance(CONVERGED).await?;
    ends_well(&case, operator, audit).await
}

pub(crate) async fn a_volume_that_cannot_bind_is_named_and_made_again(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let node = |storage: &str| {
        let spec = format!("{{agency: agency-a, deletionPolicy: Delete, storage: {{size: 1Gi{storage}}}}}");
        document("Node", "node-0", &spec)
    };
    let wrong = node(", storageClassName: no-such-class");
    let right = node("");
    let claim = "persistentvolumeclaim/node-0-data";
    case.apply(&(consortium() + &agency("agency-a") + &wrong)).await?;
    let object = Object::node(&case, "node-0");
    let message = object
        .wait_for_condition("Reconciling", "VolumeCannotBind", TOLD)
        .await?;
    speaks_of(&message, &["spec.storage"])?;
    // A claim that never had a volume holds nothing: the corrected manifest is all that is needed.
    let without_volume = uid(&case, claim).await?.context("a claim")?;
    case.apply(&right).await?;
    object.is_ready(CONVERGED).await?;
    let with_volume = uid(&case, claim).await?.context("a claim")?;
    ensure!(with_volume != without_volume, "it is the claim of before");
    ends_well(&case, operator, audit).await
}

pub(crate) async fn a_node_that_finds_no_room_says_so_though_its_claim_waits(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let resources = "resources: {requests: {memory: 100Ti}, limits: {memory: 100Ti}}";
    let node = document("Node", "node-0", &format!("{{agency: agency-a, {resources}}}"));
    case.apply(&(consortium() + &agency("agency-a") + &node + &group("node-0", "")))
        .await?;
    let object = Object::node(&case, "node-0");
    let message = object.wait_for_condition("Reconciling", "Unschedulable", TOLD).await?;
    speaks_of(&message, &["Insufficient memory", "spec.resources"])?;
    // The claim is bound when the pod has a machine: that it waits is no trouble of its own.
    let path = "--output=jsonpath={.status.phase}";
    let phase = case
        .kubectl(&["get", "persistentvolumeclaim", "node-0-data", path])
        .await?;
    ensure!(phase == "Pending", "the claim is {phase}");
    object.change(&json!({"spec": {"resources": null}})).await?;
    object.is_ready(CONVERGED).await?;
    ends_well(&case, operator, audit).await
}

/// A quota on pods that the API server holds to already.
async fn quota(case: &Case, pods: u8) -> anyhow::Result<()> {
    let spec = json!({"hard": {"pods": pods.to_string()}});
    let quota = json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}, "spec": spec});
    case.apply(&quota.to_string()).await?;
    let counted = format!("--for=jsonpath={{.status.hard.pods}}={pods}");
    case.kubectl(&["wait", "resourcequota/pods", &counted, "--timeout=30s"])
        .await
        .map(drop)
}

pub(crate) async fn pod_over_quota_is_reported_and_starts_when_allowed(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    quota(&case, 0).await?;
    let node = document("Node", "node-0", "{agency: agency-a}");
    case.apply(&(consortium() + &agency("agency-a") + &node + &group("node-0", "")))
        .await?;
    let object = Object::node(&case, "node-0");
    let message = object.wait_for_condition("Reconciling", "PodRefused", TOLD).await?;
    speaks_of(&message, &["node-0-0", "exceeded quota: pods", "the namespace's quota"])?;
    quota(&case, 1).await?;
    object.is_ready(CONVERGED).await?;
    Ledger::new(&case, 1, &["node-0"]).advance(CONVERGED).await?;
    // The refusals are still told in events; the next operator reads them again, and makes nothing of them.
    if let Some(audit) = &audit {
        audit.settled(operator.user(), QUIET, CONVERGED).await?;
    }
    let restarted = Audit::begin(&case)?;
    let mut operator = operator;
    operator.halt().await?;
    operator.restart()?;
    operator.ready().await?;
    if let Some(restarted) = restarted {
        restarted.is_quiet(operator.user(), QUIET).await?;
    }
    object.is_ready(TOLD).await?;
    ends_well(&case, operator, audit).await
}

pub(crate) async fn a_certificate_that_does_not_chain_is_refused_until_it_does(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let chain = Authority::chain()?;
    let stranger = Authority::chain()?;
    let agency_b = chain.agency("agency-b")?;
    let impostor = stranger.agency("agency-b")?;
    let trust = json!({"chainId": 20260, "trust": {"certificates": [chain.certificate]}});
    let external = json!({"consortium": "trade", "external": impostor.as_external("agency-b")?});
    let (good, id) = agency_b.node("node-b", "node-b.example:30300")?;
    let (bad, _) = impostor.node("node-b", "node-b.example:30300")?;
    let bad = impostor.node_as_external("node-b", "agency-b", &bad)?;
    let good = agency_b.node_as_external("node-b", "agency-b", &good)?;
    let node = json!({"agency": "agency-b", "external": bad});
    // Ours, whose answer from the registrar is another agency's certificate.
    let own = json!({"consortium": "trade", "certificate": agency_b.certificate});
    case.apply(
        &(document("Consortium", "trade", &trust.to_string())
            + &document("Agency", "agency-b", &external.to_string())
            + &document("Agency", "agency-c", &own.to_string())
            + &document("Node", "node-b", &node.to_string())),
    )
    .await?;
    let agency = Object::agency(&case, "agency-b");
    let node = Object::node(&case, "node-b");
    let message = agency.wait_for_condition("Stalled", "CertificateInvalid", TOLD).await?;
    speaks_of(&message, &["spec.external.certificate", "trade"])?;
    let message = node
        .wait_for_condition("Reconciling", "DependencyNotReady", TOLD)
        .await?;
    speaks_of(&message, &["agency-b"])?;
    let message = Object::agency(&case, "agency-c")
        .wait_for_condition("Stalled", "InvalidSpec", TOLD)
        .await?;
    speaks_of(&message, &["spec.certificate", "status.certificateSigningRequest"])?;

    let certificate = json!({"spec": {"external": agency_b.as_external("agency-b")?}});
    agency.change(&certificate).await?;
    agency.is_ready(TOLD).await?;
    let message = node.wait_for_condition("Stalled", "CertificateInvalid", TOLD).await?;
    speaks_of(&message, &["spec.external.certificate", "agency-b"])?;
    node.change(&json!({"spec": {"external": good}})).await?;
    let ready = node.is_ready(TOLD).await?;
    ensure!(ready["status"]["nodeId"] == id, "status {}", ready["status"]);
    Object::agency(&case, "agency-c")
        .change(&json!({"spec": {"certificate": null}}))
        .await?;
    Object::agency(&case, "agency-c")
        .wait_for_condition("Reconciling", "AwaitingCertificate", TOLD)
        .await?;
    ends_well(&case, operator, audit).await
}

pub(crate) async fn a_genesis_that_differs_from_its_pin_starts_nothing(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    let pinned = group("node-0", &format!(", hash: \"0x{}\"", "ab".repeat(32)));
    let node = document("Node", "node-0", "{agency: agency-a}");
    case.apply(&(consortium() + &agency("agency-a") + &node + &pinned))
        .await?;
    let object = Object::group(&case, "group-1");
    let message = object.wait_for_condition("Stalled", "GenesisHashDiffers", TOLD).await?;
    speaks_of(&message, &["spec.genesis.hash", "0xabab", "the genesis has 0x"])?;
    let records = case.kubectl(&["get", "configmaps", "--output=name"]).await?;
    ensure!(!records.contains("group-1-genesis"), "it was recorded: {records}");
    // The hash that the message names is the right one, and what is not recorded can be corrected.
    let (_, hash) = message.split_once("the genesis has ").context("a hash")?;
    let hash = hash.get(..66).context("64 hex digits")?;
    case.apply(&group("node-0", &format!(", hash: \"{hash}\""))).await?;
    let ready = object.is_ready(CONVERGED).await?;
    ensure!(ready["status"]["genesisHash"] == hash, "status {}", ready["status"]);
    let refusal = case.refused(&group("node-0", "")).await?;
    speaks_of(&refusal, &["spec.genesis is immutable"])?;
    Ledger::new(&case, 1, &["node-0"]).advance(CONVERGED).await?;
    ends_well(&case, operator, audit).await
}

/// Invalid manifests, each with the text expected in the API server's error.
fn refused() -> Vec<(String, &'static str)> {
    let external = |more: &str| format!("{{agency: agency-b, external: {{address: \"b.example:30300\"}}{more}}}");
    let registrar = "{chainId: 7, registrar: {}}";
    let aura = ", consensus: {type: Aura}";
    vec![
        (
            document("Node", &"n".repeat(41), "{agency: agency-a}"),
            "metadata.name: 1 to 40 of a-z, 0-9 and '-'",
        ),
        (
            document("Consortium", "other", "{chainId: 7}"),
            "spec.registrar (the chain key is kept here) or spec.trust",
        ),
        (
            document("Consortium", "other", registrar),
            "at least one of managed and secretName",
        ),
        (
            document("Consortium", "trade", "{chainId: 20261, registrar: {managed: {}}}"),
            "spec.chainId is immutable: it is part of every genesis",
        ),
        (
            document("Agency", "agency-b", "{consortium: trade, external: {}}"),
            "certificate or certificateSigningRequest must be given",
        ),
        (
            document("Node", "node-b", &external(", image: mine")),
            "spec.external excludes image",
        ),
        (
            document("Node", "node-0", &external("")),
            "a node cannot change between local and external",
        ),
        (
            document("Node", "node-0", "{agency: agency-b}"),
            "spec.agency is immutable: the node's certificate is the agency's",
        ),
        (
            document("Node", "node-1", "{agency: agency-a, storage: {size: lots}}"),
            "spec.storage.size",
        ),
        (
            document("Node", "node-1", "{agency: agency-a, p2p: {advertise: nowhere}}"),
            "spec.p2p.advertise",
        ),
        (group("node-0", aura), "Aura needs stepDuration"),
        (
            document("Node", "node-1", "{agency: agency-a, rpc: {port: 9545}}"),
            "rpc.port (8545), channel.port (20200) and metrics.port (9545) must differ",
        ),
        (
            group("node-0", "").replace("groupId: 1", "groupId: 2"),
            "spec.groupId is immutable",
        ),
        (
            document("Group", "group-9", "{consortium: trade, groupId: 0, genesis: {}}"),
            "spec.groupId",
        ),
    ]
}

pub(crate) async fn invalid_object_is_refused_with_the_accepted_values(case: Case) -> anyhow::Result<()> {
    definitions(&case).await?;
    let node = document("Node", "node-0", "{agency: agency-a}");
    case.apply(&(consortium() + &agency("agency-a") + &node + &group("node-0", "")))
        .await?;
    for (document, words) in refused() {
        let refusal = case.refused(&document).await?;
        speaks_of(&refusal, &[words])?;
    }
    Ok(())
}

pub(crate) async fn kubectl_wait_waits_for_what_is_ready(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let audit = Audit::begin(&case)?;
    case.apply(&Manifests::uniform(2, 1).render()).await?;
    for objects in [
        ["consortium/trade", "agency/agency-a"],
        ["ledgernode/node-0", "ledgernode/node-1"],
        ["ledgergroup/group-1", "lnode/node-0"],
    ] {
        let mut wait = vec!["wait", "--for=condition=Ready", "--timeout=55s"];
        wait.extend(objects);
        case.kubectl(&wait).await?;
    }
    for object in [
        Object::of(&case, "consortiums", "trade"),
        Object::agency(&case, "agency-a"),
        Object::node(&case, "node-1"),
        Object::group(&case, "group-1"),
    ] {
        object.is_ready(CONVERGED).await?;
    }
    Ledger::new(&case, 1, &["node-0", "node-1"]).advance(CONVERGED).await?;
    // A new generation is never said to be ready before it was looked at.
    let node = Object::node(&case, "node-0");
    node.change(&json!({"spec": {"resources": {"limits": {"memory": "1100Mi"}}}}))
        .await?;
    node.wait_for_condition("RestartPending", "DisruptionBlocked", TOLD)
        .await?;
    let generation = node.get().await?["metadata"]["generation"].clone();
    ensure!(generation == json!(2), "generation {generation}");
    node.change(&json!({"spec": {"resources": Value::Null}})).await?;
    node.is_ready(TOLD).await?;
    ends_well(&case, operator, audit).await
}
