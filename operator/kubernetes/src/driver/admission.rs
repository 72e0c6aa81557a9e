//! The successor of a running pod is created in a dry run before that pod is taken away.
//!
//! The API server accepts a StatefulSet whose pods it refuses: LimitRanges, quotas, Pod Security and most policies judge pods only.

use std::collections::BTreeMap;

use althing_operator::name::NodeName;
use althing_operator::plan::{DisruptionReason, ProcessState, Verdict};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use tracing::warn;

use super::look::Picture;
use super::quota;
use crate::apply::{WriteError, Writer};
use crate::child::ChildKind;
use crate::names;
use crate::observe::child;

/// How long the result of a dry run stands. No watch reports that a policy has changed.
const VALIDITY: SignedDuration = SignedDuration::from_secs(10);

/// The dry runs of one namespace.
#[derive(Debug, Default)]
pub struct DryRuns(BTreeMap<NodeName, DryRun>);

#[derive(Debug)]
struct DryRun {
    pod: Value,
    at: Timestamp,
    refusal: Option<String>,
}

impl DryRuns {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The nodes whose next pod would be refused, with the API server's reason.
    pub(super) fn refusals(&self) -> BTreeMap<NodeName, String> {
        let all = self.0.iter();
        all.filter_map(|(node, run)| Some((node.clone(), run.refusal.clone()?)))
            .collect()
    }

    /// Tries the nodes that may go now, and those that wait because they were refused. Returns whether the refusals have changed.
    pub(super) async fn refresh(&mut self, writer: &Writer, picture: &Picture) -> bool {
        let namespace = picture.gathered.manifests.namespace.as_str();
        let refused = self.refusals();
        let mut earlier = std::mem::take(&mut self.0);
        for disruption in &picture.plan.disruptions {
            let node = &disruption.node;
            let process = picture.sight.observed.processes.get(node);
            let is_due = (disruption.verdict == Verdict::Allowed || refused.contains_key(node))
                && disruption.reason != DisruptionReason::Removed
                && process.is_some_and(|found| found.state != ProcessState::Stopped)
                && !self.0.contains_key(node);
            let Some(pod) = is_due.then(|| successor(picture, node)).flatten() else {
                continue;
            };
            let run = match earlier.remove(node) {
                Some(run) if run.pod == pod && picture.now.duration_since(run.at) < VALIDITY => run,
                _ => DryRun {
                    refusal: refusal(writer, namespace, node, &pod).await,
                    at: picture.now,
                    pod,
                },
            };
            self.0.insert(node.clone(), run);
        }
        self.refusals() != refused
    }
}

/// The pod that the node's StatefulSet would make now. It names its owner, because policies commonly refuse bare pods.
fn successor(picture: &Picture, node: &NodeName) -> Option<Value> {
    let set = child(&picture.shelf, ChildKind::StatefulSet, &names::node(node))?;
    let template = set.pointer("/spec/template")?;
    let owner = json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "controller": true,
        "name": names::node(node), "uid": set.pointer("/metadata/uid"),
    });
    let metadata = json!({
        "name": names::pod(node), "ownerReferences": [owner],
        "labels": template.pointer("/metadata/labels"), "annotations": template.pointer("/metadata/annotations"),
    });
    Some(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template.get("spec")}))
}

/// The reason for which the API server would refuse the pod once its predecessor is gone.
async fn refusal(writer: &Writer, namespace: &str, node: &NodeName, pod: &Value) -> Option<String> {
    match writer.dry_run_pod(namespace, pod).await.err()? {
        // An administrator may withhold the right, where a policy admits pods from controllers only.
        error @ WriteError::Forbidden { .. } => {
            warn!(%namespace, %node, "its next pod is not tried against admission: {error}");
            None
        }
        WriteError::Refused { why, .. } => {
            let Some(excess) = quota::Excess::parse(&why) else {
                return Some(why);
            };
            let running = writer.pod(namespace, &names::pod(node)).await;
            let fits = running.is_ok_and(|running| excess.fits_without(&running));
            (!fits).then_some(why)
        }
        // A webhook that does not answer refuses the StatefulSet's controller too.
        error => Some(error.to_string()),
    }
}
