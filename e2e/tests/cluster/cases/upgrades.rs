//! Canaries of new images, a policy that rewrites them, suspension, and Karpenter.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{NodeProcess, Object, Options, is_up, pods};
use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde_json::{Value, json};

use super::rollout::{NEXT, load_next};
use super::scene::{CONVERGED, Scene};

const IMAGE: &str = "localhost/althing/node:0.1.0";
/// No machine has it: it runs only because the policy rewrites it.
const UPSTREAM: &str = "upstream.example/althing/node:next";
const TOLD: Duration = Duration::from_secs(30);

/// As a registry mirror's policy does. NAME is the namespace.
const MIRROR: &str = r#"apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: NAME}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAME}}
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [statefulsets]}]
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "replace", path: "/spec/template/spec/containers/0/image",
        value: object.spec.template.spec.containers[0].image.replace("upstream.example/", "localhost/")}]
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: NAME}
spec: {policyName: NAME}
"#;

fn with(variable: &str, value: &str) -> Options {
    Options {
        environment: vec![(variable.to_owned(), value.to_owned())],
        ..Options::default()
    }
}

pub(crate) async fn upgrade_stops_at_a_restart_and_passes_a_mirror_policy(case: Case) -> anyhow::Result<()> {
    if !load_next(&case).await? {
        return Ok(());
    }
    case.apply(&MIRROR.replace("NAME", case.namespace())).await?;
    let tried = upgrade(&case).await;
    let kinds = "mutatingadmissionpolicy,mutatingadmissionpolicybinding";
    case.kubectl(&["delete", kinds, case.namespace()]).await?;
    tried
}

async fn upgrade(case: &Case) -> anyhow::Result<()> {
    let scene = Scene::under(case, 4, with("ALTHING_CANARY_SECONDS", "25")).await?;
    let before = scene.uids().await?;
    let agency = Object::agency(case, "agency-a");
    agency.change(&json!({"spec": {"image": UPSTREAM}})).await?;
    let (first, _) = case
        .eventually("a node to run the new image", CONVERGED, || async {
            let mut all = pods(case).await?.into_iter();
            let has_it = |pod: &Pod| json!(pod)["spec"]["containers"][0]["image"] == NEXT;
            all.find(|(_, pod)| has_it(pod) && is_up(pod)).context("none yet")
        })
        .await?;
    NodeProcess::of(case, &first).await?.kill()?;
    let others: Vec<_> = scene.nodes.iter().filter(|node| **node != first).collect();
    for node in &others {
        let said = Object::node(case, node)
            .wait_for_condition("RestartPending", "UpgradeStopped", TOLD)
            .await?;
        ensure!(
            said.contains(&first) && said.contains(&format!("back to {IMAGE}")),
            "{said}"
        );
    }
    let after = scene.uids().await?;
    ensure!(
        others.iter().all(|node| before.get(*node) == after.get(*node)),
        "a second node was restarted"
    );

    case.kubectl(&["rollout", "restart", &format!("statefulset/{first}")])
        .await?;
    scene.replaced_all(&after).await?;
    let wide = case.kubectl(&["get", "ledgernodes", "--output=wide"]).await?;
    ensure!(wide.matches(UPSTREAM).count() == 4, "{wide}");

    let upgraded = scene.uids().await?;
    case.kubectl(&["set", "image", "statefulset/node-0", "node=localhost/other:1"])
        .await?;
    case.eventually("the edit to be undone", TOLD, || async {
        let set: Value = serde_json::from_str(&case.kubectl(&["get", "statefulset/node-0", "--output=json"]).await?)?;
        ensure!(
            set["spec"]["template"]["spec"]["containers"][0]["image"] == NEXT,
            "not yet"
        );
        Ok(())
    })
    .await?;
    scene.is_up().await?;
    ensure!(scene.uids().await? == upgraded, "a pod was restarted for the policy");
    scene.ends_well().await
}

pub(crate) async fn suspended_node_and_consortium_keep_their_ledgers(case: Case) -> anyhow::Result<()> {
    let scene = Scene::of(&case, 4).await?;
    let suspend = |value: Value| json!({"spec": {"suspend": value}});
    let block = async || {
        scene
            .ledger
            .rpc("node-1")
            .await?
            .block_hash(1)
            .await?
            .context("block 1")
    };
    let first = case.eventually("block 1", TOLD, block).await?;
    let one = Object::node(&case, "node-1");
    let two = Object::node(&case, "node-2");
    one.change(&suspend(json!(true))).await?;
    one.wait_for_condition("Suspended", "Suspended", CONVERGED).await?;
    two.change(&suspend(json!(true))).await?;
    let said = two
        .wait_for_condition("RestartPending", "DisruptionBlocked", TOLD)
        .await?;
    ensure!(said.contains("its suspension waits"), "{said}");
    ensure!(pods(&case).await?.len() == 3, "not exactly one pod is gone");

    let consortium = Object::of(&case, "consortiums", "trade");
    consortium.change(&suspend(json!(true))).await?;
    consortium
        .wait_for_condition("Suspended", "Suspended", CONVERGED)
        .await?;
    Object::group(&case, "group-1")
        .wait_for_condition("Suspended", "Suspended", TOLD)
        .await?;
    ensure!(pods(&case).await?.is_empty(), "a pod is left");
    let metrics = scene.operator.page("/metrics").await?;
    ensure!(
        !metrics.contains("althing_node_running{"),
        "an alert would fire:\n{metrics}"
    );

    for object in [one, two, consortium] {
        object.change(&suspend(Value::Null)).await?;
    }
    scene.is_up().await?;
    ensure!(
        case.eventually("block 1", TOLD, block).await? == first,
        "the ledger is another one"
    );
    scene.ledger.advance(CONVERGED).await?;
    scene.ends_well().await
}

/// The part of Karpenter's kind that the operator reads, and the rights to read it. NAME is the namespace.
const KARPENTER: &str = "apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: nodeclaims.karpenter.sh}
spec:
  group: karpenter.sh
  scope: Cluster
  names: {kind: NodeClaim, plural: nodeclaims}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: NAME}
rules:
- {apiGroups: [''], resources: [nodes], verbs: [get, list, watch]}
- {apiGroups: [karpenter.sh], resources: [nodeclaims], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: NAME}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: NAME}
subjects: [{kind: ServiceAccount, name: althing-operator, namespace: NAME}]
";

pub(crate) async fn budget_opens_for_a_machine_that_karpenter_finds_drifted(case: Case) -> anyhow::Result<()> {
    // The kind would be a real Karpenter's on any other cluster.
    if case.target().cluster().is_none() {
        return Ok(());
    }
    case.apply(&KARPENTER.replace("NAME", case.namespace())).await?;
    let tried = drift(&case).await;
    case.kubectl(&["delete", "crd/nodeclaims.karpenter.sh"]).await?;
    case.kubectl(&["delete", "clusterrole,clusterrolebinding", case.namespace()])
        .await?;
    tried
}

async fn drift(case: &Case) -> anyhow::Result<()> {
    let scene = Scene::under(case, 1, with("ALTHING_WATCH_MACHINES", "true")).await?;
    let pause = json!({"spec": {"local": {"pauseUntil": "2999-01-01T00:00:00Z"}}});
    Object::group(case, "group-1").change(&pause).await?;
    let pod = json!(pods(case).await?.into_values().next());
    for (drifted, allowed) in [("True", 1), ("False", 0)] {
        let status =
            json!({"nodeName": pod["spec"]["nodeName"], "conditions": [{"type": "Drifted", "status": drifted}]});
        let claim = json!({"apiVersion": "karpenter.sh/v1", "kind": "NodeClaim", "metadata": {"name": "claim"}, "status": status});
        case.apply(&claim.to_string()).await?;
        // Karpenter reads this number.
        case.eventually(&format!("the budget to allow {allowed}"), CONVERGED, || async {
            let budget = json!(case.api::<PodDisruptionBudget>().get("node-0").await?);
            ensure!(
                budget["status"]["disruptionsAllowed"] == allowed,
                "{}",
                budget["status"]
            );
            Ok(())
        })
        .await?;
    }
    scene.operator.stop().await
}
