//! Verifies and restores the ledger backups of a node in a pod of their own. A verification then takes nothing from a
//! running node, and a restore reaches the volume of a stopped one.

use althing_cli::describe_error;
use althing_cli::terminal::output;
use althing_operator::backup_pod::{BackupPod, Scratch, in_place_of, is_applied};
use althing_operator::lower::{CONTAINER, DATA_VOLUME};
use althing_operator::names;
use althing_planner::backup::target::of_node;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use anyhow::{Context, anyhow, ensure};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod, PodSpec};
use kube::core::NamespaceResourceScope;
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::json;

use super::pod;
use crate::snapshot::describe_api_error;

/// The time within which a restore must start. If the node is resumed first and the command is interrupted, the pod keeps
/// waiting for the volume, and must not replace the ledger at the node's next restart.
const RESTORE_START_LIMIT: SignedDuration = SignedDuration::from_mins(10);

/// Runs backup commands for one node. Each returns whether it succeeded, and its report.
pub(crate) struct LedgerPods<'a> {
    pub(crate) client: &'a Client,
    pub(crate) manifests: &'a NamespaceManifests,
    pub(crate) node: &'a NodeName,
}

impl LedgerPods<'_> {
    /// Runs `althing-node backup verify` with `options` on a scratch volume.
    pub(crate) async fn verify(&self, options: &[String]) -> anyhow::Result<(bool, String)> {
        Ok(match Box::pin(self.verification(options)).await? {
            Some(pod) => Box::pin(self.run(*pod)).await,
            None => (true, "it is in no group, so it has no ledger".to_owned()),
        })
    }

    /// Builds the pod of [`Self::verify`]. Returns `None` if the node is in no group.
    pub(super) async fn verification(&self, options: &[String]) -> anyhow::Result<Option<Box<Pod>>> {
        let node = self.node;
        ensure!(
            options.iter().all(|it| !it.starts_with("--scratch=")),
            "on Kubernetes, a verification gets a volume of its own; remove --scratch"
        );
        let object = self.manifests.nodes.get(node).context("there is no such Node")?;
        let status = object.status.as_ref();
        let own = status.and_then(|it| it.node_id.as_deref());
        let other = options.iter().find_map(|it| it.strip_prefix("--from="));
        let from = other
            .or(own)
            .with_context(|| format!("{node} has no nodeID yet; kubectl althing doctor names the cause"))?;
        if status.is_some_and(|it| it.node_id.is_some() && it.groups.is_empty()) {
            return Ok(None);
        }
        let access = of_node(self.manifests, node).map_err(|why| anyhow!("{node}: {why}"))?;
        let access = access.with_context(|| format!("{node} has no backups"))?;
        let claim = self.get::<PersistentVolumeClaim>(&names::data(node)).await?;
        let (set, template) = self.stateful_set().await?;
        // The manifest may be one that the operator refuses. Only what is in the StatefulSet has passed its checks.
        ensure!(
            is_applied(&access, &json!(set)),
            "the operator has not applied spec.backup of {node}; kubectl althing doctor names the cause"
        );
        let container = template.containers.iter().find(|it| it.name == CONTAINER);
        let image = container
            .and_then(|it| it.image.clone())
            .context("the node has no image")?;
        let scratch = Scratch::like(object, claim.and_then(|it| it.spec));
        let mut wanted = BackupPod::verification(format!("{node}-verify"), node, from, image, &access, scratch);
        wanted
            .args
            .extend(options.iter().filter(|it| !it.starts_with("--from=")).cloned());
        let mut pod = Box::new(wanted.to_pod(self.manifests));
        if let Some(spec) = &mut pod.spec {
            spec.service_account_name.clone_from(&template.service_account_name);
            spec.security_context.clone_from(&template.security_context);
        }
        pod.annotations_mut()
            .insert(names::annotation::DISPOSABLE.to_owned(), "true".to_owned());
        Ok(Some(pod))
    }

    /// Runs `althing-node` with `arguments`, which ask for a restore, on the volume of the suspended node.
    pub(crate) async fn restore(&self, arguments: &[String]) -> anyhow::Result<(bool, String)> {
        let node = self.node;
        let (set, template) = self.stateful_set().await?;
        let mut volumes = template.volumes.iter().flatten();
        ensure!(
            volumes.any(|it| it.name == DATA_VOLUME && it.persistent_volume_claim.is_some()),
            "{node} keeps its ledgers in an external database, so it has no volume to restore to; see \
             docs/guides/disaster-recovery.md#replace-a-lost-disk"
        );
        let has_pod = self.get::<Pod>(&names::pod(node)).await?.is_some();
        ensure!(
            set.spec.replicas == Some(0) && !has_pod,
            "{node} is not stopped; set its spec.suspend, and wait for the condition Suspended"
        );
        let mut arguments = arguments.to_vec();
        arguments.push(format!("--start-by={}", Timestamp::now() + RESTORE_START_LIMIT));
        let pod = in_place_of(self.manifests, node, &format!("{node}-restore"), *template, &arguments);
        Ok(Box::pin(self.run(pod)).await)
    }

    /// Runs the pod. A failure is printed instead of returned, so that the command continues with the next node.
    async fn run(&self, manifest: Pod) -> (bool, String) {
        match Box::pin(pod::run(self.client, self.manifests.namespace.as_str(), manifest)).await {
            Ok(finished) => (true, finished.result),
            Err(error) => {
                output::line_to_stderr(&format!("{}: {}", self.node, describe_error(&error)));
                (false, String::new())
            }
        }
    }

    /// Returns the node's StatefulSet, and the spec in its pod template.
    async fn stateful_set(&self) -> anyhow::Result<(Box<StatefulSet>, Box<PodSpec>)> {
        let missing = || {
            format!(
                "{} has no StatefulSet; kubectl althing doctor names the cause",
                self.node
            )
        };
        let set = self
            .get::<StatefulSet>(&names::node(self.node))
            .await?
            .with_context(missing)?;
        let template = set.spec.template.spec.clone().with_context(missing)?;
        Ok((set, Box::new(template)))
    }

    async fn get<K>(&self, name: &str) -> anyhow::Result<Option<Box<K>>>
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
    {
        let api = Api::<K>::namespaced(self.client.clone(), self.manifests.namespace.as_str());
        let found = api.get_opt(name).await;
        let found = found.map_err(|error| anyhow!("read {} {name}: {}", K::kind(&()), describe_api_error(&error)))?;
        Ok(found.map(Box::new))
    }
}
