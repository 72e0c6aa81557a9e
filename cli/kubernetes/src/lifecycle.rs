//! `kubectl althing restart` and `stop`. They ask the operator, which takes the node down when the rules of a rolling restart
//! allow it, and wait for the result.

use std::sync::Arc;
use std::time::Duration;

use althing_cli::lifecycle::{self, LifecycleArgs, Request};
use althing_cli::members::restart_advice;
use althing_cli::status::{Platform, StatusClient, object_state};
use althing_cli::terminal::output::{self, Format};
use althing_crds::v1alpha1::Node;
use althing_operator::names;
use althing_planner::health::status::Reason;
use althing_planner::manifest::Object;
use althing_planner::name::NodeName;
use anyhow::{anyhow, bail};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::backend::{ClusterBackend, Purpose};
use crate::snapshot::describe_api_error;
use crate::target::Target;
use althing_cli::wait::Wait;

/// One Node of a cluster, with its pod.
struct Subject {
    backend: Arc<ClusterBackend>,
    node: NodeName,
    timeout: Duration,
}

/// Requests a restart or a stop of one node, and waits until the node is ready or stopped.
///
/// # Errors
///
/// Fails if the request is refused, or is not carried out in time. A stop is then withdrawn, and a restart stays in force.
pub(crate) async fn run(
    target: &Target,
    request: Request,
    args: &LifecycleArgs,
    format: Format,
) -> anyhow::Result<bool> {
    let backend = Arc::new(ClusterBackend::connect(target, Purpose::Command).await?);
    let snapshot = backend.snapshot();
    let manifests = &snapshot.manifests;
    let subject = Subject {
        backend,
        node: args.node(manifests)?,
        timeout: Duration::from_secs(args.timeout),
    };
    let node = &subject.node;
    let manifest = &manifests.nodes[node];
    // Read first, so that a user who may not see the result changes nothing.
    let is_running = subject
        .pod()
        .await?
        .is_some_and(|it| it.metadata.deletion_timestamp.is_none());
    let refusal = manifest
        .conditions()
        .iter()
        .find(|it| it.reason == Reason::InvalidSpec.as_str());
    if let Some(refusal) = refusal
        && (request == Request::Stop || manifest.spec.suspend)
    {
        bail!(
            "correct the manifest of {node} first, because the operator ignores changes to it until then: {}",
            refusal.message
        );
    }
    if request == Request::Stop {
        let status = StatusClient::new(Arc::<ClusterBackend>::clone(&subject.backend))
            .fetch()
            .await?;
        lifecycle::check_not_last_sealer(&status, node)?;
        subject.stop(manifest.spec.suspend).await?;
    } else {
        lifecycle::check_parents_run(manifests, node)?;
        if manifest.spec.suspend {
            subject.set_suspend(false).await?;
        }
        if manifest.spec.suspend && is_running {
            output::note(format!(
                "{node} had not stopped yet, so its stop was withdrawn and it was not restarted"
            ));
            return Ok(true);
        }
        let requested_at = if manifest.spec.suspend {
            None
        } else {
            Some(subject.request_restart().await?)
        };
        subject.until_ready(requested_at.as_ref()).await?;
    }
    let restart = Platform::Cluster.command(&manifests.namespace, &format!("restart {node}"));
    lifecycle::report(request, node, &restart, format)
}

impl Subject {
    /// Suspends the node, and waits until its pod is gone. `was_suspended` says that the manifest asked for that already.
    async fn stop(&self, was_suspended: bool) -> anyhow::Result<()> {
        self.set_suspend(true).await?;
        let mut wait = Wait::new(self.timeout);
        while let Some(pod) = self.pod().await? {
            let Err(error) = wait.pause(self.obstacle("its pod has not ended yet").await?).await else {
                continue;
            };
            if was_suspended || pod.metadata.deletion_timestamp.is_some() {
                return Err(error);
            }
            // Otherwise the node would stop at some later time, when nobody expects it.
            self.set_suspend(false).await?;
            bail!("{error}\nThe stop was withdrawn, and {} keeps running", self.node);
        }
        Ok(())
    }

    /// Waits until the node has a ready pod. With `requested_at`, that pod must be from after the request for a restart.
    async fn until_ready(&self, requested_at: Option<&String>) -> anyhow::Result<()> {
        let mut wait = Wait::new(self.timeout);
        loop {
            let is_new =
                |pod: &Pod| requested_at.is_none() || pod.annotations().get(names::RESTARTED_AT) == requested_at;
            let pod = self.pod().await?.filter(is_new);
            let mut conditions = pod
                .iter()
                .flat_map(|it| &it.status)
                .flat_map(|it| it.conditions.iter().flatten());
            if conditions.any(|it| it.type_ == "Ready" && it.status == "True") {
                return Ok(());
            }
            let (usual, outlook) = match pod {
                Some(_) => (
                    "its new pod is not ready yet",
                    "The node has its new pod, so do not restart it again",
                ),
                None => (
                    "it has no new pod yet",
                    "The request stays in force, and the operator carries it out when it can",
                ),
            };
            if let Err(error) = wait.pause(self.obstacle(usual).await?).await {
                let client = StatusClient::new(Arc::<ClusterBackend>::clone(&self.backend));
                let status = Box::pin(client.fetch()).await;
                let way_out = status.map(|it| restart_advice(&it, &self.node)).unwrap_or_default();
                bail!("{error}{way_out}\n{outlook}");
            }
        }
    }

    async fn set_suspend(&self, is_suspended: bool) -> anyhow::Result<()> {
        let patch = Patch::Merge(json!({"spec": {"suspend": is_suspended.then_some(true)}}));
        let api = self.backend.api::<Node>();
        let patched = api.patch(self.node.as_str(), &PatchParams::default(), &patch).await;
        patched
            .map(drop)
            .map_err(|error| anyhow!("change spec.suspend of {}: {}", self.node, describe_api_error(&error)))
    }

    /// Marks the node's StatefulSet as `kubectl rollout restart` does, and returns the mark.
    async fn request_restart(&self) -> anyhow::Result<String> {
        let now = Timestamp::now().to_string();
        let patch =
            Patch::Merge(json!({"spec": {"template": {"metadata": {"annotations": {names::RESTARTED_AT: now}}}}}));
        let api = self.backend.api::<StatefulSet>();
        api.patch(&names::node(&self.node), &PatchParams::default(), &patch)
            .await
            .map_err(|error| {
                anyhow!(
                    "nothing was done: {}. Without the right to patch StatefulSets, run stop {1} and then restart {1}",
                    describe_api_error(&error),
                    self.node
                )
            })?;
        Ok(now)
    }

    async fn pod(&self) -> anyhow::Result<Option<Pod>> {
        let pod = self.backend.api::<Pod>().get_opt(&names::pod(&self.node)).await;
        pod.map_err(|error| anyhow!("read the pod of {}: {}", self.node, describe_api_error(&error)))
    }

    /// Returns the operator's message on what the node waits for, or `usual` if it reports no problem.
    async fn obstacle(&self, usual: &str) -> anyhow::Result<String> {
        let node = &self.node;
        let object = self.backend.api::<Node>().get(node.as_str()).await;
        let object = object.map_err(|error| anyhow!("read Node {node}: {}", describe_api_error(&error)))?;
        let state = object_state(
            object.metadata.generation,
            object.observed_generation(),
            object.conditions(),
        );
        let message = if state.is_ready() {
            None
        } else {
            state.message.as_deref()
        };
        Ok(format!("{node}: {}", message.unwrap_or(usual)))
    }
}
