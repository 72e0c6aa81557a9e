//! A node is taken away when it can come back, and when a person asks for it, in its turn.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Options, PodWatch, Watchdog, condition_of};
use anyhow::{Context, ensure};
use serde_json::json;

use super::consortium::{Running, delete_kept, node, pods, uid};
use super::kubectl::Plugin;
use super::scene::{CONVERGED, Scene};

const TOLD: Duration = Duration::from_secs(20);
/// The longest pause of a group of four that loses one: some rounds of view change.
const PAUSE: Duration = Duration::from_secs(40);

pub(crate) async fn a_restart_that_a_person_asks_for_waits_for_its_turn(case: Case) -> anyhow::Result<()> {
    let elected = Options {
        replica: Some("one".to_owned()),
        ..Options::default()
    };
    let scene = Scene::under(&case, 4, elected).await?;
    let watchdog = Watchdog::start(&scene.ledger).await?;
    let lease = "lease/althing-operator";
    let held = uid(&case, lease).await?.context("the operator's Lease")?;
    case.kubectl(&["delete", lease]).await?;
    case.eventually("the Lease to be there again", TOLD, || async {
        ensure!(
            uid(&case, lease).await?.context("no Lease")? != held,
            "it is the old one"
        );
        Ok(())
    })
    .await?;
    let before = scene.uids().await?;
    let watch = PodWatch::start(&case).await?;
    case.kubectl(&["rollout", "restart", "statefulset/node-1", "statefulset/node-2"])
        .await?;
    case.eventually("both pods to be replaced", CONVERGED, || async {
        let now = scene.uids().await?;
        for node in ["node-1", "node-2"] {
            let pod = now.get(node).with_context(|| format!("{node} has no pod"))?;
            ensure!(before.get(node) != Some(pod), "{node} is not restarted yet");
        }
        Ok(())
    })
    .await?;
    scene.is_up().await?;
    let now = scene.uids().await?;
    ensure!(
        ["node-0", "node-3"]
            .iter()
            .all(|node| before.get(*node) == now.get(*node)),
        "others were restarted"
    );
    let history = watch.finish().await?;
    history.one_at_a_time()?;
    ensure!(history.replaced.len() == 2, "replaced: {:?}", history.replaced);
    plugin_restarts_and_stops_one_node(&case, &scene).await?;
    watchdog.finish(PAUSE).await?;
    scene.ends_well().await?;
    let left = case.get(lease).await?.context("no Lease")?;
    ensure!(
        left["spec"]["holderIdentity"].is_null(),
        "the stopped operator holds {left}"
    );
    let why = Plugin::new(&case)?.run(&["doctor"]).await?;
    ensure!(
        why.code == Some(1) && why.out.contains("no operator has worked here"),
        "{why:?}"
    );
    Ok(())
}

async fn plugin_restarts_and_stops_one_node(case: &Case, scene: &Scene) -> anyhow::Result<()> {
    let plugin = Plugin::new(case)?;
    let succeeds = async |words: &[&str]| {
        let outcome = plugin.run(words).await?;
        ensure!(outcome.code == Some(0), "{words:?}: {outcome:?}");
        scene.uids().await
    };
    let before = scene.uids().await?;
    let after = succeeds(&["restart", "node-0"]).await?;
    let replaced: Vec<_> = before.keys().filter(|it| before.get(*it) != after.get(*it)).collect();
    ensure!(replaced == ["node-0"], "replaced: {replaced:?}");

    let with_three = succeeds(&["stop", "node-1"]).await?;
    ensure!(!with_three.contains_key("node-1"), "node-1 has a pod");
    let refused = plugin.run(&["stop", "node-2", "--timeout", "8"]).await?;
    ensure!(
        refused.code == Some(1) && refused.err.contains("quorum first") && refused.err.contains("was withdrawn"),
        "{refused:?}"
    );
    let node = case.get("ledgernode/node-2").await?.context("node-2")?;
    ensure!(
        node["spec"]["suspend"].is_null() && scene.uids().await? == with_three,
        "node-2 was stopped"
    );
    ensure!(succeeds(&["restart", "node-1"]).await?.len() == 4, "node-1 has no pod");
    Ok(())
}

/// Quotas that the four pods fill but for 100 MiB, and a bound for each.
const LIMITS: &str = "apiVersion: v1
kind: ResourceQuota
metadata: {name: tight}
spec: {hard: {pods: '4'}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: memory}
spec: {hard: {limits.memory: 4196Mi}}
---
apiVersion: v1
kind: LimitRange
metadata: {name: each}
spec: {limits: [{type: Container, max: {memory: 2Gi}}]}
";

pub(crate) async fn a_pod_stays_when_admission_would_refuse_its_successor(case: Case) -> anyhow::Result<()> {
    let scene = Scene::of(&case, 4).await?;
    case.apply(LIMITS).await?;
    case.kubectl(&["wait", "resourcequota/tight", "--for=jsonpath={.status.used.pods}=4"])
        .await?;
    let node = Object::node(&case, "node-0");
    let before = scene.uids().await?;
    let limit = |memory: &str| json!({"spec": {"resources": {"limits": {"memory": memory}}}});
    for (memory, reason) in [("3Gi", "maximum memory usage"), ("1200Mi", "exceeded quota")] {
        node.change(&limit(memory)).await?;
        case.eventually(reason, TOLD, || async {
            let said = node
                .wait_for_condition("RestartPending", "DisruptionBlocked", TOLD)
                .await?;
            ensure!(said.contains(reason), "{said}");
            Ok(())
        })
        .await?;
        ensure!(scene.uids().await? == before, "a pod was taken away");
    }
    node.change(&limit("1100Mi")).await?;
    case.eventually("the restart within the quota", CONVERGED, || async {
        ensure!(scene.uids().await? != before, "not yet");
        Ok(())
    })
    .await?;
    scene.is_up().await?;
    scene.ends_well().await
}

/// A class whose volumes cannot grow, and a policy on the images and pods of one namespace. NAME is that namespace.
const RESTRICTIONS: &str = "apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: NAME}
provisioner: PROVISIONER
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: NAME}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAME}}
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets]}
    - {apiGroups: [''], apiVersions: [v1], operations: [DELETE], resources: [pods]}
  validations:
  - {expression: 'oldObject.metadata.name != \"frozen-0\"', message: this pod is frozen}
  - {expression: 'object == null || !object.spec.template.spec.containers[0].image.endsWith(\":unsigned\")', message: signed images only}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: NAME}
spec: {policyName: NAME, validationActions: [Deny]}
";

pub(crate) async fn pod_stays_when_a_write_for_its_restart_is_refused(case: Case) -> anyhow::Result<()> {
    let name = case.namespace();
    let provisioner = case
        .kubectl(&[
            "get",
            "storageclasses",
            "--sort-by=.metadata.creationTimestamp",
            "--output=jsonpath={.items[0].provisioner}",
        ])
        .await?;
    case.apply(
        &RESTRICTIONS
            .replace("NAME", name)
            .replace("PROVISIONER", provisioner.trim()),
    )
    .await?;
    let tried = try_refused_changes(&case).await;
    let kinds = "storageclass,validatingadmissionpolicy,validatingadmissionpolicybinding";
    case.kubectl(&["delete", kinds, name]).await?;
    tried
}

/// The node is in no group, so that only the refusal holds its restart.
async fn try_refused_changes(case: &Case) -> anyhow::Result<()> {
    let running = Running::start(case, 1).await?;
    let storage = format!("storage: {{size: 1Gi, storageClassName: {}}}", case.namespace());
    let usual = node("free", &storage);
    case.apply(&usual).await?;
    running.is_whole().await?;
    let before = pods(case).await?;
    let other_image = node("free", &format!("{storage}, image: 'localhost/althing/node:unsigned'"));
    let more_disk_and_memory = usual.replace("1Gi", "2Gi");
    for (changed, reason) in [(other_image, "signed images only"), (more_disk_and_memory, "resize")] {
        case.apply(&changed).await?;
        let said = Object::node(case, "free")
            .wait_for_condition("Reconciling", "ApplyRefused", TOLD)
            .await?;
        ensure!(said.contains(reason), "{said}");
        case.apply(&usual).await?;
        running.is_whole().await?;
        ensure!(pods(case).await? == before, "{reason}: a pod was taken away");
    }
    turn_passes_when_a_pod_may_not_be_deleted(&running).await
}

async fn turn_passes_when_a_pod_may_not_be_deleted(running: &Running) -> anyhow::Result<()> {
    let case = &running.case;
    let frozen = node("frozen", "");
    let next = node("next", "");
    case.apply(&frozen).await?;
    case.apply(&next).await?;
    running.is_whole().await?;
    let before = uid(case, "pod/next-0").await?;
    for manifest in [frozen, next] {
        case.apply(&manifest.replace("memory: 1Gi", "memory: 2Gi")).await?;
    }
    case.eventually("the next node to be restarted", CONVERGED, || async {
        ensure!(uid(case, "pod/next-0").await? != before, "not yet");
        let said = Object::node(case, "frozen")
            .wait_for_condition("RestartPending", "DisruptionBlocked", TOLD)
            .await?;
        ensure!(said.contains("this pod is frozen"), "{said}");
        Ok(())
    })
    .await
}

/// Follows "Reattach a volume whose claim was deleted" in docs/guides/disaster-recovery.md.
pub(crate) async fn a_stopped_group_goes_on_when_the_old_volume_is_bound_again(case: Case) -> anyhow::Result<()> {
    let scene = Scene::of(&case, 2).await?;
    let claim = "persistentvolumeclaim/node-0-data";
    let found = case.get(claim).await?.context("no claim")?;
    let volume = found["spec"]["volumeName"].as_str().context("no volume")?;
    let deleted = case.kubectl(&["delete", claim, "--dry-run=server"]).await;
    let refusal = format!(
        "{:#}",
        deleted.err().context("the claim may be deleted without a warning")?
    );
    ensure!(
        refusal.contains("stops for good") && refusal.contains("disaster-recovery.md"),
        "{refusal}"
    );
    let delete_claim_after = async |spec: serde_json::Value| {
        let patch = json!({"spec": spec}).to_string();
        case.kubectl(&["patch", "pv", volume, "--type=merge", "-p", &patch])
            .await?;
        delete_kept(&case, claim).await?;
        case.kubectl(&["delete", "pod/node-0-0", "--wait=false"]).await
    };
    delete_claim_after(json!({"persistentVolumeReclaimPolicy": "Retain"})).await?;
    case.eventually("the node to name both remedies", CONVERGED, || async {
        let node = Object::node(&case, "node-0").get().await?;
        let said = condition_of(&node, "InSync")?["message"].to_string();
        ensure!(
            said.contains("recover the group") && said.contains("disaster-recovery.md"),
            "{said}"
        );
        Ok(())
    })
    .await?;
    delete_claim_after(json!({"claimRef": {"uid": null, "resourceVersion": null}})).await?;
    scene.is_up().await?;
    scene.ledger.advance(CONVERGED).await?;
    scene.ends_well().await
}

pub(crate) async fn a_node_whose_claim_is_being_deleted_is_not_restarted(case: Case) -> anyhow::Result<()> {
    let scene = Scene::of(&case, 4).await?;
    let watchdog = Watchdog::start(&scene.ledger).await?;
    let (node, claim) = (Object::node(&case, "node-0"), "persistentvolumeclaim/node-0-data");
    let lost = uid(&case, claim).await?.context("a claim")?;
    delete_kept(&case, claim).await?;
    let said = node.wait_for_condition("Stalled", "VolumeDeleted", TOLD).await?;
    ensure!(said.contains("node-0-data") && said.contains("Retain"), "{said}");
    let before = scene.uids().await?;
    let change = json!({"spec": {"resources": {"limits": {"memory": "1100Mi"}}}});
    for name in ["node-0", "node-1"] {
        Object::node(&case, name).change(&change).await?;
    }
    case.eventually("the other node to be restarted", CONVERGED, || async {
        ensure!(scene.uids().await?.get("node-1") != before.get("node-1"), "not yet");
        Ok(())
    })
    .await?;
    Object::node(&case, "node-1").is_ready(CONVERGED).await?;
    ensure!(
        scene.uids().await?.get("node-0") == before.get("node-0"),
        "its ledger was thrown away"
    );
    // A person decides that the ledger may go: all others are in sync.
    case.kubectl(&["delete", "pod/node-0-0", "--wait=false"]).await?;
    case.eventually("a new claim", CONVERGED, || async {
        let found = case.get(claim).await?.context("no claim")?;
        ensure!(found["metadata"]["uid"] != lost, "it is the old one");
        Ok(())
    })
    .await?;
    scene.is_up().await?;
    watchdog.finish(PAUSE).await?;
    scene.ends_well().await
}
