//! A consortium that runs, for cases that disturb it: one agency, a group of as many sealers as asked for, its operator.

use std::time::Duration;

use althing_e2e::Manifests;
use althing_e2e::cluster::{Case, MANIFESTS};
use althing_e2e::operator::{Audit, Ledger, Operator};
use anyhow::{Context, bail, ensure};
use kube::api::ListParams;
use serde_json::{Value, json};

/// From a manifest to a ledger, or back to one, on a busy machine.
pub(crate) const CONVERGENCE: Duration = Duration::from_secs(120);
/// How soon what only the operator can see must be said, and what drifted be repaired.
pub(crate) const PROMISED: Duration = Duration::from_secs(10);
/// How long nothing may be written once all is as it should be.
const QUIET: Duration = Duration::from_secs(10);
/// Small requests, so that many nodes fit on one machine.
pub(crate) const RESOURCES: &str = "{requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 1Gi}}";

/// A running consortium.
pub(crate) struct Running {
    pub(crate) case: Case,
    pub(crate) operator: Operator,
    /// Its group 1.
    pub(crate) ledger: Ledger,
    audit: Option<Audit>,
}

impl Running {
    /// One whose group has as many sealers, `node-0` and on; every object Ready and a first transaction on every node.
    pub(crate) async fn start(case: &Case, sealers: usize) -> anyhow::Result<Self> {
        let audit = Audit::begin(case)?;
        let operator = Operator::start(case).await?;
        case.apply(&manifests(sealers)).await?;
        let running = Self {
            ledger: ledger(case, sealers),
            case: case.clone(),
            operator,
            audit,
        };
        running.is_whole().await?;
        Ok(running)
    }

    /// Waits until every object is Ready for its present generation, every node in sync, and a transaction on every node.
    pub(crate) async fn is_whole(&self) -> anyhow::Result<()> {
        whole(&self.case, CONVERGENCE).await?;
        self.ledger.advance(CONVERGENCE).await.map(drop)
    }

    /// The rules that hold whatever happened; and after all of it the operator comes to rest.
    pub(crate) async fn ends_well(&self) -> anyhow::Result<()> {
        let Some(audit) = &self.audit else { return Ok(()) };
        audit.settled(self.operator.user(), QUIET, CONVERGENCE).await?;
        audit.check(self.operator.user(), &[self.case.namespace()]).map(drop)
    }
}

/// The manifests of a consortium whose group has as many sealers.
pub(crate) fn manifests(sealers: usize) -> String {
    let plain = Manifests::uniform(sealers, 1).render();
    plain.replace(
        "spec: {agency: agency-a}",
        &format!("spec: {{agency: agency-a, resources: {RESOURCES}, storage: {{size: 1Gi}}}}"),
    )
}

/// The manifest of one node, with more fields of its spec.
pub(crate) fn node(name: &str, more: &str) -> String {
    let comma = if more.is_empty() { "" } else { ", " };
    format!(
        "{{apiVersion: althing.dev/v1alpha1, kind: Node, metadata: {{name: {name}}}, \
         spec: {{agency: agency-a, resources: {RESOURCES}{comma}{more}}}}}\n"
    )
}

/// The first line of a manifest.
pub(crate) const API: &str = "apiVersion: althing.dev/v1alpha1";

/// The manifest of one more group; `more` is the rest of its genesis.
pub(crate) fn group(name: &str, id: u32, more: &str) -> String {
    format!(
        "{API}\nkind: Group\nmetadata: {{name: {name}}}\nspec:\n  consortium: trade\n  groupId: {id}\n  genesis:\n    \
         timestamp: \"2026-01-01T00:00:00Z\"\n    {more}\n"
    )
}

/// Group 1 on `node-0` and on.
pub(crate) fn ledger(case: &Case, sealers: usize) -> Ledger {
    let names: Vec<String> = (0..sealers).map(|node| format!("node-{node}")).collect();
    Ledger::new(case, 1, &names.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Waits until every object of the namespace is Ready for its present generation, and every node in sync.
pub(crate) async fn whole(case: &Case, patience: Duration) -> anyhow::Result<()> {
    case.eventually("every object to be Ready and every node in sync", patience, || async {
        for kind in MANIFESTS {
            for object in case.list(kind).await? {
                let told = || format!("{kind} {}: {}", object["metadata"]["name"], object["status"]);
                ensure!(says(&object, "Ready"), "{}", told()); // Nothing here can tell whether another company's node is in sync.
                let is_own_node = kind == "Node" && object["spec"]["external"].is_null();
                ensure!(!is_own_node || says(&object, "InSync"), "{}", told());
            }
        }
        Ok(())
    })
    .await
}

/// Whether the condition of this type is `True` for the object's present generation.
fn says(object: &Value, condition: &str) -> bool {
    let generation = object["metadata"]["generation"].as_i64().unwrap_or_default();
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|found| {
        found["type"] == condition
            && found["status"] == "True"
            && found["observedGeneration"]
                .as_i64()
                .is_none_or(|seen| seen >= generation)
    })
}

/// The nodeID a Node's status shows.
pub(crate) async fn node_id(case: &Case, name: &str) -> anyhow::Result<String> {
    let node = case
        .get(&format!("ledgernode/{name}"))
        .await?
        .context("it is not there")?;
    let id = node["status"]["nodeId"].as_str();
    Ok(id.with_context(|| format!("{name} has no nodeID yet"))?.to_owned())
}

/// The uid of any object, as `kubectl get` names it; none when it is not there.
pub(crate) async fn uid(case: &Case, object: &str) -> anyhow::Result<Option<String>> {
    let found = case.get(object).await?;
    Ok(found.and_then(|found| found.pointer("/metadata/uid")?.as_str().map(str::to_owned)))
}

/// An object so that it can be applied again, without what the API server made of it.
pub(crate) fn bare(mut object: Value) -> Value {
    if let Some(metadata) = object["metadata"].as_object_mut() {
        metadata.retain(|key, _| ["name", "namespace", "labels", "annotations"].contains(&key.as_str()));
    }
    if let Some(fields) = object.as_object_mut() {
        fields.remove("status");
    }
    object
}

/// Every pod of the namespace with its uid and how often its container was started again.
pub(crate) async fn pods(case: &Case) -> anyhow::Result<std::collections::BTreeMap<String, (String, i32)>> {
    let pods = case.api::<k8s_openapi::api::core::v1::Pod>();
    let facts = pods.list(&ListParams::default()).await?.into_iter().map(|pod| {
        let statuses = pod
            .status
            .and_then(|status| status.container_statuses)
            .unwrap_or_default();
        let restarts = statuses.first().map_or(0, |status| status.restart_count);
        let metadata = pod.metadata;
        (
            metadata.name.unwrap_or_default(),
            (metadata.uid.unwrap_or_default(), restarts),
        )
    });
    Ok(facts.collect())
}

/// Waits until an object is gone.
pub(crate) async fn gone(case: &Case, object: &str, patience: Duration) -> anyhow::Result<()> {
    case.eventually(&format!("{object} to be gone"), patience, || async {
        match uid(case, object).await? {
            None => Ok(()),
            Some(uid) => bail!("it is there with uid {uid}"),
        }
    })
    .await
}

/// Deletes what the API server keeps until a person allows its deletion. Not waited for.
pub(crate) async fn delete_kept(case: &Case, object: &str) -> anyhow::Result<()> {
    allow_delete(case, object).await?;
    case.kubectl(&["delete", object, "--wait=false"]).await.map(drop)
}

/// Lifts the deletion protection of `object`, which is given as `kind/name`.
pub(crate) async fn allow_delete(case: &Case, object: &str) -> anyhow::Result<()> {
    let (kind, _) = object.split_once('/').unwrap_or_default();
    let allow = match kind.to_lowercase().trim_end_matches('s') {
        "node" | "ledgernode" | "bridge" => json!({"spec": {"allowDelete": true}}),
        "group" | "ledgergroup" => json!({"spec": {"local": {"allowDelete": true}}}),
        _ => json!({"metadata": {"annotations": {"althing.dev/allow-delete": "true"}}}),
    };
    case.patch(object, &allow).await
}

/// Deletes a Group and writes on the record of its genesis, where there is one, that it has ended here.
pub(crate) async fn end_group(case: &Case, name: &str) -> anyhow::Result<()> {
    let group = format!("ledgergroup/{name}");
    allow_delete(case, &group).await?;
    case.delete(&group).await?;
    let record = format!("configmap/{name}-genesis");
    if case.get(&record).await?.is_none() {
        return Ok(());
    }
    let ended = json!({"metadata": {"annotations": {"althing.dev/ended": "true"}}});
    case.patch(&record, &ended).await
}
