//! Deletes objects that admission policies protect: what an abandoned group has left, and a stolen secret of the backups.

use althing_crds::ALLOW_DELETE_ANNOTATION;
use althing_crds::v1alpha1::{Agency, Group, Node};
use althing_operator::names;
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::GroupName;
use anyhow::{anyhow, bail};
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{ApiResource, DeleteParams, DynamicObject, Patch, PatchParams};
use kube::{Api, Client, Resource};
use serde_json::{Value, json};

use crate::snapshot::describe_api_error;

/// An object that may no longer exist, in which case changing it succeeds.
struct Target {
    api: Api<DynamicObject>,
    kind: String,
    name: String,
}

impl Target {
    fn new<K: Resource<DynamicType = ()>>(client: &Client, namespace: &str, name: &str) -> Self {
        let resource = ApiResource::erase::<K>(&());
        Self {
            api: Api::namespaced_with(client.clone(), namespace, &resource),
            kind: resource.kind,
            name: name.to_owned(),
        }
    }

    fn outcome<T>(&self, verb: &str, result: kube::Result<T>) -> anyhow::Result<()> {
        match result {
            Ok(_) => Ok(()),
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            Err(error) => Err(anyhow!(
                "{verb} {}/{}: {}. Correct the cause, and repeat this command",
                self.kind,
                self.name,
                describe_api_error(&error)
            )),
        }
    }

    async fn patch(&self, patch: Value) -> anyhow::Result<()> {
        let patched = self
            .api
            .patch(&self.name, &PatchParams::default(), &Patch::Merge(patch))
            .await;
        self.outcome("change", patched)
    }

    async fn annotate(&self, annotation: &str) -> anyhow::Result<()> {
        self.patch(json!({"metadata": {"annotations": {annotation: "true"}}}))
            .await
    }

    async fn delete(&self) -> anyhow::Result<()> {
        self.outcome("delete", self.api.delete(&self.name, &DeleteParams::default()).await)
    }

    async fn delete_protected(&self) -> anyhow::Result<()> {
        self.annotate(ALLOW_DELETE_ANNOTATION).await?;
        self.delete().await
    }
}

/// Deletes Groups and external Nodes and Agencies, and marks the Groups' recorded genesis as ended.
pub(crate) async fn discard(client: &Client, namespace: &str, objects: &[ObjectRef]) -> anyhow::Result<()> {
    for object in objects {
        let name = object.name();
        match object {
            ObjectRef::Group(group) => {
                // The mark has no effect while the Group exists, so an interruption leaves no group half ended.
                let record = Target::new::<ConfigMap>(client, namespace, &names::genesis(group));
                record.annotate(names::annotation::ENDED).await?;
                let group = Target::new::<Group>(client, namespace, name);
                group.patch(json!({"spec": {"local": {"allowDelete": true}}})).await?;
                group.delete().await?;
            }
            ObjectRef::Node(_) => {
                let node = Target::new::<Node>(client, namespace, name);
                node.patch(json!({"spec": {"allowDelete": true}})).await?;
                node.delete().await?;
            }
            ObjectRef::Agency(_) => {
                let agency = Target::new::<Agency>(client, namespace, name);
                agency.delete_protected().await?;
            }
            ObjectRef::Consortium(_) | ObjectRef::Bridge(_) => bail!("{object} cannot be removed by this command"),
        }
    }
    Ok(())
}

/// Deletes the recorded genesis of a group.
pub(crate) async fn forget_genesis(client: &Client, namespace: &str, group: &GroupName) -> anyhow::Result<()> {
    let record = Target::new::<ConfigMap>(client, namespace, &names::genesis(group));
    record.delete_protected().await
}

/// Deletes the secret of the Consortium's backups.
pub(crate) async fn delete_backup_secret(client: &Client, namespace: &str) -> anyhow::Result<()> {
    let secret = Target::new::<Secret>(client, namespace, BACKUP_SECRET);
    secret.delete_protected().await
}
