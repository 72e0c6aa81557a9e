//! Tests a node's replacement pod with a dry run before the current pod is deleted or evicted.
//!
//! The API server can accept a StatefulSet and still reject its pods, because LimitRanges, quotas, Pod Security and
//! most policies check only pods. Without the test, a restart could leave the node with no pod.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;
use althing_planner::name::NodeName;
use althing_planner::plan::{PodProblem, ProcessState};
use althing_planner::restarts::{DisruptionReason, Verdict};
use futures::{StreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::snapshot::NamespaceSnapshot;
use super::{quota, user_secrets};
use crate::apply::{CONCURRENCY, WriteError, Writer};
use crate::child::{ChildKind, digest};
use crate::names;
use crate::observe::child;

/// How long the result of a pod's dry run is reused. It must expire, because no watch reports changes to admission
/// policies.
const VALIDITY: SignedDuration = SignedDuration::from_secs(10);

/// The latest dry-run result for the replacement pod of each node in a namespace that is about to be restarted.
#[derive(Debug, Default)]
pub struct DryRuns(BTreeMap<NodeName, DryRun>);

#[derive(Debug)]
struct DryRun {
    /// The digest of the pod that was submitted in the dry run.
    pod: B256,
    at: Timestamp,
    refusal: Option<String>,
}

impl DryRuns {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the nodes whose pod cannot be replaced at present, each with the reason.
    pub(super) fn refusals(&self) -> BTreeMap<NodeName, String> {
        let all = self.0.iter();
        all.filter_map(|(node, run)| Some((node.clone(), run.refusal.clone()?)))
            .collect()
    }

    /// Returns whether the pod that the node's StatefulSet would create now has passed a dry run.
    pub(super) fn has_passed(&self, snapshot: &NamespaceSnapshot, node: &NodeName) -> bool {
        let passed = self.0.get(node).filter(|run| run.refusal.is_none());
        passed.is_some_and(|run| successor(snapshot, node).as_ref().map(digest) == Some(run.pod))
    }

    /// Creates test results in which only the current replacement pod of `node` was tried, and has passed.
    #[cfg(test)]
    pub(super) fn passed(snapshot: &NamespaceSnapshot, node: &NodeName) -> Self {
        let run = DryRun {
            pod: digest(&successor(snapshot, node).unwrap()),
            at: snapshot.now,
            refusal: None,
        };
        Self([(node.clone(), run)].into())
    }

    /// Records that the API server refused to delete the node's pod, by marking the cached dry run of its replacement
    /// as failed. Until that result expires (`VALIDITY`), a rolling restart moves on to other nodes.
    pub(super) fn record_refused_deletion(&mut self, node: &NodeName, error: &WriteError) {
        if let Some(run) = self.0.get_mut(node) {
            run.refusal = Some(format!(
                "its pod cannot be replaced until the operator may delete it: {error}"
            ));
            run.at = Timestamp::now();
        }
    }

    /// Submits, concurrently, a dry-run creation of each replacement pod that has no valid cached result. Returns
    /// `true` if the caller must read the namespace again, because the rejections have changed or because a request was
    /// sent, which takes time.
    ///
    /// The age of a result is measured at `started`, the start of the reconciliation, so that one reconciliation waits
    /// for a slow admission webhook only once, however often it plans.
    pub(super) async fn refresh(&mut self, writer: &Writer, snapshot: &NamespaceSnapshot, started: Timestamp) -> bool {
        let namespace = snapshot.cached.manifests.namespace.as_str();
        let refused = self.refusals();
        let mut earlier = std::mem::take(&mut self.0);
        let pods = due_nodes(snapshot, &refused)
            .into_iter()
            .filter_map(|node| Some((node.clone(), digest(&successor(snapshot, node)?))));
        let mut has_requested = false;
        let runs = pods.map(|(node, pod)| {
            let valid = earlier
                .remove(&node)
                .filter(|run| run.pod == pod && started.duration_since(run.at) < VALIDITY && run.at <= snapshot.now);
            has_requested |= valid.is_none();
            async move {
                let run = match valid {
                    Some(run) => run,
                    None => DryRun {
                        refusal: match user_secrets::lacking(writer, snapshot, &node).await {
                            Some(why) => Some(why),
                            // Built again, so that only the pods in flight take memory.
                            None => refusal(writer, namespace, &node, &successor(snapshot, &node)?).await,
                        },
                        at: Timestamp::now(),
                        pod,
                    },
                };
                Some((node, run))
            }
        });
        self.0 = stream::iter(runs.collect::<Vec<_>>())
            .buffer_unordered(CONCURRENCY)
            .filter_map(std::future::ready)
            .collect()
            .await;
        self.refusals() != refused || has_requested
    }
}

/// Returns the nodes whose replacement pods must be tested with a dry-run creation.
///
/// Normally these are the running nodes that may restart now. If any node's replacement was `refused`, they are all
/// nodes that wait for a restart, since any could be next. A stopped node with an outdated pod or on a drained machine
/// is included too, because its current pod could still start and must not be given up for one that is rejected.
fn due_nodes<'a>(snapshot: &'a NamespaceSnapshot, refused: &BTreeMap<NodeName, String>) -> BTreeSet<&'a NodeName> {
    let is_stopped =
        |node: &NodeName| Some(snapshot.state.observed.nodes.processes.get(node)?.state == ProcessState::Stopped);
    let running = snapshot.plan.disruptions.iter().filter(|it| {
        (it.verdict == Verdict::Allowed || !refused.is_empty())
            && !matches!(it.reason, DisruptionReason::Removed | DisruptionReason::Suspended)
            && is_stopped(&it.node)
                .is_some_and(|is_stopped| !is_stopped || it.reason == DisruptionReason::MachineDrained)
    });
    let stopped = snapshot.plan.desired.processes.iter().filter(|wanted| {
        let found = snapshot.state.observed.nodes.processes.get(&wanted.node);
        found.is_some_and(|found| found.state == ProcessState::Stopped && found.process.needs_restart(wanted).is_some())
    });
    running.map(|it| &it.node).chain(stopped.map(|it| &it.node)).collect()
}

/// Builds the pod that the node's StatefulSet would create now. It has an owner reference, because policies commonly
/// reject pods without one.
fn successor(snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<Value> {
    let set = child(&snapshot.objects, ChildKind::StatefulSet, &names::node(node))?;
    let template = set.pointer("/spec/template")?;
    let owner = json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "controller": true,
        "name": names::node(node), "uid": set.pointer("/metadata/uid"),
    });
    let name = names::pod(node);
    let with = |pointer: &str, added: [(&str, &str); 2]| {
        let mut fields = template.pointer(pointer)?.as_object()?.clone();
        fields.extend(added.map(|(key, value)| (key.to_owned(), json!(value))));
        Some(fields)
    };
    let labels = with(
        "/metadata/labels",
        [
            ("statefulset.kubernetes.io/pod-name", &name),
            ("apps.kubernetes.io/pod-index", "0"),
        ],
    )?;
    let spec = with("/spec", [("hostname", &name), ("subdomain", &names::p2p_service(node))])?;
    let annotations = template.pointer("/metadata/annotations");
    let metadata = json!({"name": name, "ownerReferences": [owner], "labels": labels, "annotations": annotations});
    Some(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}))
}

/// Dry-runs the replacement `pod`. Returns a message that explains why the current pod must be kept, or `None` if the
/// replacement would be admitted.
async fn refusal(writer: &Writer, namespace: &str, node: &NodeName, pod: &Value) -> Option<String> {
    Some(match dry_run(writer, namespace, node, pod).await.transpose()? {
        Ok(why) => format!(
            "its next pod would not be admitted: {why}; {}",
            PodProblem::remedy_for_refusal(&why)
        ),
        // A webhook that does not answer fails the StatefulSet's controller too.
        Err(error) => format!("its next pod cannot be tried in a dry run: {error}"),
    })
}

/// Returns the reason why the API server would reject `pod` once the node's current pod is gone, or `None` if it would
/// be admitted.
async fn dry_run(writer: &Writer, namespace: &str, node: &NodeName, pod: &Value) -> Result<Option<String>, WriteError> {
    let why = match writer.dry_run_pod(namespace, pod).await {
        Err(WriteError::Refused { why, .. }) => why,
        other => return other.map(|()| None),
    };
    // Quotas come last in admission: everything else has passed.
    let Some(named) = quota::named_in(&why) else {
        return Ok(Some(why));
    };
    let quotas = writer.quotas(namespace).await?;
    let running = writer.pod(namespace, &names::pod(node)).await?;
    Ok(match serde_json::from_value(pod.clone()) {
        Ok(next) => quota::exceeded(&quotas, named, &running, &next),
        Err(_) => Some(why),
    })
}
