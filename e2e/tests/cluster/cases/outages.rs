//! Several machines: what is lost, closed, drained or cut off is named, costs no more than one sealer, and heals; so does a store that is put
//! back to an earlier day.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use althing_e2e::cluster::{Case, Machine};
use althing_e2e::operator::{Object, Options, Watchdog, condition_of, uid};
use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::{Node, Pod};
use kube::Api;
use kube::api::{EvictParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use super::consortium::{group, node};
use super::scene::{CONVERGED, Scene};

/// How many machines there are beside that of the control plane: a sealer each.
pub(super) const MACHINES: usize = 3;
/// How soon the operator says that a node does not answer any more: before Kubernetes misses the machine, which takes 40 s at least.
const SILENT: Duration = Duration::from_secs(35);
/// The longest pause of a group that loses one of four: the next leaders' timeouts.
const PAUSE: Duration = Duration::from_secs(60);
/// Additional permissions that let the operator watch machines.
pub(super) const RIGHTS: &str = "apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: machines}
rules: [{apiGroups: [''], resources: [nodes], verbs: [get, list, watch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: machines}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: machines}
subjects: [{kind: ServiceAccount, name: althing-operator, namespace: NAMESPACE}]
";

pub(crate) async fn lost_or_drained_machines_and_a_restored_store_stop_no_group(case: Case) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        // Power is cut on machines of our own only.
        return Ok(());
    }
    case.on_machines(MACHINES, async |case| {
        case.apply(&RIGHTS.replace("NAMESPACE", case.namespace())).await?;
        let options = Options {
            environment: vec![("ALTHING_WATCH_MACHINES".to_owned(), "true".to_owned())],
            ..Options::default()
        };
        let mut park = Park {
            scene: Scene::under(&case, 4, options).await?,
            machines: case.target().cluster().context("a cluster")?.machines()?,
        };
        let places: BTreeSet<String> = park.places().await?.into_values().collect();
        ensure!(places.len() == 4, "four sealers are on the machines {places:?}");
        let watchdog = Watchdog::start(&park.scene.ledger).await?;
        step("power cut", park.power_is_cut()).await?;
        step("cordon", park.a_closed_machine_keeps_its_node()).await?;
        step("requests", park.a_small_machine_keeps_its_node()).await?;
        step("drain", park.a_drain_is_made_way_for()).await?;
        step("cut off", park.wires_are_cut()).await?;
        let put_back = step("restore", park.store_is_put_back()).await;
        put_back.with_context(|| format!("the operator's log ends:\n{}", park.scene.operator.log_tail()))?;
        step("watchdog", watchdog.finish(PAUSE)).await?;
        step("zones", park.sealers_are_spread_over_zones()).await?;
        step("audit", park.scene.ends_well()).await
    })
    .await
}

/// Names the step that fails or hangs. The timeout of the whole case names none, and collects evidence from the wrong cluster.
fn step<T>(
    name: &'static str,
    work: impl Future<Output = anyhow::Result<T>>,
) -> impl Future<Output = anyhow::Result<T>> {
    let limited = tokio::time::timeout(2 * CONVERGED, Box::pin(work));
    async move { limited.await.context(name)?.context(name) }
}

struct Park {
    scene: Scene,
    machines: Vec<Machine>,
}

impl Park {
    fn case(&self) -> &Case {
        &self.scene.case
    }

    async fn pods(&self) -> anyhow::Result<BTreeMap<String, Pod>> {
        althing_e2e::operator::pods(self.case()).await
    }

    /// The machine of each node.
    async fn places(&self) -> anyhow::Result<BTreeMap<String, String>> {
        let place = |pod: Pod| pod.spec.and_then(|spec| spec.node_name).unwrap_or_default();
        Ok(self
            .pods()
            .await?
            .into_iter()
            .map(|(node, pod)| (node, place(pod)))
            .collect())
    }

    /// The machine of this place in the list, and the node on it.
    async fn at(&self, place: usize) -> anyhow::Result<(&Machine, String)> {
        let machine = self.machines.get(place).context("a machine")?;
        let mut places = self.places().await?.into_iter();
        let found = places.find(|(_, name)| name == machine.name());
        Ok((machine, found.context("a node on it")?.0))
    }

    /// Waits until a node is said not to answer, on that machine, and nobody else is accused.
    async fn is_silent(&self, node: &str, machine: &str) -> anyhow::Result<()> {
        let what = format!("{node} to be said not to answer");
        self.case()
            .eventually(&what, SILENT, || async {
                let found = Object::node(self.case(), node).get().await?;
                let told = condition_of(&found, "InSync")?;
                ensure!(told["status"] != "True", "{told}");
                let text = told["message"].as_str().unwrap_or_default();
                ensure!(text.contains("does not answer") && text.contains(machine), "{told}");
                Ok(())
            })
            .await?;
        let is_ready = self.pods().await?.get(node).is_some_and(althing_e2e::operator::is_up);
        ensure!(is_ready, "Kubernetes missed {node} before the operator did");
        // Statuses are written side by side.
        let what = format!("only {node} to be missed");
        self.case()
            .eventually(&what, SILENT, || async {
                for other in self.scene.nodes.iter().filter(|other| *other != node) {
                    let found = Object::node(self.case(), other).get().await?;
                    ensure!(
                        condition_of(&found, "InSync")?["status"] == "True",
                        "{other}: {}",
                        found["status"]
                    );
                }
                let group = Object::group(self.case(), "group-1").get().await?;
                ensure!(
                    condition_of(&group, "Ready")?["status"] == "True",
                    "{}",
                    group["status"]
                );
                let risk = condition_of(&group, "QuorumAtRisk")?;
                let text = risk["message"].as_str().unwrap_or_default();
                ensure!(risk["status"] == "True" && text.contains(node), "{risk}");
                let of_group = ["get", "events", "--field-selector=involvedObject.name=group-1"];
                let events = self.case().kubectl(&of_group).await?;
                ensure!(events.contains(&format!("down: {node}")), "{events}");
                Ok(())
            })
            .await
    }

    async fn power_is_cut(&self) -> anyhow::Result<()> {
        let (machine, node) = self.at(0).await?;
        machine.turn_off().await?;
        self.is_silent(&node, machine.name()).await?;
        machine.turn_on().await?;
        self.scene.is_up().await?;
        self.scene.ledger.advance(CONVERGED).await.map(drop)
    }

    async fn wires_are_cut(&self) -> anyhow::Result<()> {
        let (machine, node) = self.at(2).await?;
        machine.cut_off().await?;
        let told = self.is_silent(&node, machine.name()).await;
        machine.join_again().await?;
        told?;
        self.scene.is_up().await?;
        self.scene.ledger.advance(CONVERGED).await.map(drop)
    }

    /// The files that the operator wrote for node-0.
    async fn files(&self) -> anyhow::Result<Value> {
        let files = self.case().get("configmap/node-0-config").await?;
        Ok(files.context("its files")?["data"].take())
    }

    /// The operator takes notice at once that its last change has never been, although many later ones were written since.
    async fn store_is_put_back(&mut self) -> anyhow::Result<()> {
        let cluster = self.case().target().cluster().context("a cluster")?.clone();
        let copied = self.files().await?;
        let copy = cluster.copy_store().await?;
        let node = Object::node(self.case(), "node-0");
        node.change(&json!({"spec": {"settings": {"log.level": "debug"}}}))
            .await?;
        node.is_ready(CONVERGED).await?;
        cluster.put_store_back(copy.path()).await?;
        self.scene.operator.restart_after_exit().await?;
        self.scene.is_up().await?;
        self.case()
            .eventually("node-0 to have the files of that day", CONVERGED, || async {
                ensure!(self.files().await? == copied, "it has others");
                Ok(())
            })
            .await
    }

    /// A machine that takes no new pods keeps the one it has, although its node's resources change; everybody else's change goes on.
    async fn a_closed_machine_keeps_its_node(&self) -> anyhow::Result<()> {
        let (machine, node) = self.at(1).await?;
        let other = self
            .scene
            .nodes
            .iter()
            .find(|other| **other != node)
            .context("another node")?;
        let before = self.scene.uids().await?;
        change_machine(self.case(), machine.name(), &json!({"spec": {"unschedulable": true}})).await?;
        let memory = json!({"spec": {"resources": {"limits": {"memory": "900Mi"}}}});
        for node in [&node, other] {
            Object::node(self.case(), node).change(&memory).await?;
        }
        let what = format!("{other} to be restarted");
        self.case()
            .eventually(&what, CONVERGED, || async {
                ensure!(
                    self.scene.uids().await?.get(other) != before.get(other),
                    "it is the old pod"
                );
                Ok(())
            })
            .await?;
        self.scene.is_up().await?;
        self.case()
            .eventually(&format!("{node} to wait for its machine"), CONVERGED, || async {
                let found = Object::node(self.case(), &node).get().await?;
                let waits = condition_of(&found, "RestartPending")?;
                let text = waits["message"].as_str().unwrap_or_default();
                ensure!(waits["status"] == "True" && text.contains(machine.name()), "{waits}");
                Ok(())
            })
            .await?;
        ensure!(
            self.scene.uids().await?.get(&node) == before.get(&node),
            "{node} was taken away"
        );
        change_machine(self.case(), machine.name(), &json!({"spec": {"unschedulable": null}})).await?;
        self.case()
            .eventually(&format!("{node} to be restarted"), CONVERGED, || async {
                ensure!(
                    self.scene.uids().await?.get(&node) != before.get(&node),
                    "it is the old pod"
                );
                Ok(())
            })
            .await?;
        self.scene.is_up().await
    }

    async fn a_small_machine_keeps_its_node(&self) -> anyhow::Result<()> {
        let node = Object::node(self.case(), "node-0");
        let before = self.scene.uids().await?;
        let usual = node.get().await?["spec"]["resources"].take();
        let requests = json!({"spec": {"resources": {"requests": {"cpu": "1000"}}}});
        node.change(&requests).await?;
        let said = node
            .wait_for_condition("RestartPending", "DisruptionBlocked", CONVERGED)
            .await?;
        ensure!(said.contains("no machine has the cpu"), "{said}");
        let undo = json!([{"op": "replace", "path": "/spec/resources", "value": usual}]).to_string();
        self.case()
            .kubectl(&["patch", "ledgernode/node-0", "--type=json", "-p", &undo])
            .await?;
        self.scene.is_up().await?;
        ensure!(self.scene.uids().await? == before, "a pod was taken away");
        Ok(())
    }

    /// One machine is a zone of its own. A sealer of a new pair goes there always if zones count, and half of the time if they do not.
    async fn sealers_are_spread_over_zones(&self) -> anyhow::Result<()> {
        let (apart, _) = self.at(2).await?;
        for machine in self.places().await?.into_values() {
            let zone = if machine == apart.name() { "east" } else { "west" };
            let labels = json!({"metadata": {"labels": {"topology.kubernetes.io/zone": zone}}});
            change_machine(self.case(), &machine, &labels).await?;
        }
        let pair = ["left", "right"];
        self.case()
            .apply(&group("group-2", 2, "sealers: [left, right]"))
            .await?;
        for name in pair {
            self.case().apply(&node(name, "")).await?;
        }
        Object::group(self.case(), "group-2").is_ready(CONVERGED).await?;
        let places = self.places().await?;
        let is_apart = pair.map(|name| places.get(name).is_some_and(|place| place == apart.name()));
        ensure!(matches!(is_apart, [true, false] | [false, true]), "{places:?}");
        Ok(())
    }

    /// Karpenter taints a machine and evicts what is on it.
    async fn a_drain_is_made_way_for(&self) -> anyhow::Result<()> {
        let (machine, node) = self.at(1).await?;
        let taint = json!({"key": "karpenter.sh/disrupted", "effect": "NoSchedule"});
        change_machine(self.case(), machine.name(), &json!({"spec": {"taints": [taint]}})).await?;
        let pods = self.case().api::<Pod>();
        let before = pods.list(&ListParams::default()).await?;
        let name = format!("{node}-0");
        let before = before
            .iter()
            .find(|pod| pod.metadata.name.as_ref() == Some(&name))
            .map(uid);
        self.case()
            .eventually(&format!("{node} to be evicted"), CONVERGED, || async {
                Ok(pods.evict(&name, &EvictParams::default()).await.map(drop)?)
            })
            .await?;
        change_machine(self.case(), machine.name(), &json!({"spec": {"taints": null}})).await?;
        self.case()
            .eventually(&format!("{node} to come back"), CONVERGED, || async {
                let pod = pods.get(&name).await?;
                ensure!(Some(uid(&pod)) != before, "it is the old pod");
                Ok(())
            })
            .await?;
        self.scene.is_up().await
    }
}

/// Changes the Kubernetes node that a machine is.
pub(super) async fn change_machine(case: &Case, machine: &str, patch: &Value) -> anyhow::Result<()> {
    let machines: Api<Node> = Api::all(case.client());
    let patched = machines
        .patch(machine, &PatchParams::default(), &Patch::Merge(patch))
        .await;
    Ok(patched.map(drop)?)
}
