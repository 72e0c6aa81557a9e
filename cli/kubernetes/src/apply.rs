//! Applies the manifests of the commands that create or join a consortium, such as `init`, and the fields of a revocation.

use althing_crds::ALLOW_DELETE_ANNOTATION;
use althing_crds::v1alpha1::{Agency, Consortium, Group, Node};
use althing_operator::names;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::AgencyName;
use anyhow::{Context, anyhow, bail};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ApiResource, DeleteParams, DynamicObject, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::{Value, json};

use crate::bundle::cluster::FIELD_MANAGER;
use crate::snapshot::describe_api_error;

/// Applies the objects, after a dry run of all of them.
///
/// If another field manager has set a field to a different value, that is an error.
pub(crate) async fn apply(client: &Client, namespace: &str, objects: &[Value]) -> anyhow::Result<()> {
    let kinds = [
        ApiResource::erase::<Consortium>(&()),
        ApiResource::erase::<Agency>(&()),
        ApiResource::erase::<Node>(&()),
        ApiResource::erase::<Group>(&()),
    ];
    for dry_run in [true, false] {
        for object in objects {
            let kind = kinds
                .iter()
                .find(|it| object["kind"] == it.kind)
                .context("an unknown kind")?;
            let name = object["metadata"]["name"]
                .as_str()
                .context("an object without a name")?;
            let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, kind);
            let mut params = PatchParams::apply(FIELD_MANAGER);
            params.dry_run = dry_run;
            api.patch(name, &params, &Patch::Apply(object)).await.map_err(|error| {
                let kind = &kind.kind;
                let why = describe_api_error(&error);
                anyhow!("apply {kind}/{name}: {why}. The files in the folder have already been written; correct the cause, and repeat this command")
            })?;
        }
    }
    Ok(())
}

/// Deletes Groups with their recorded genesis, and external Nodes and Agencies, despite the admission policies that protect
/// them. An object that is already gone is skipped.
pub(crate) async fn discard(client: &Client, namespace: &str, objects: &[ObjectRef]) -> anyhow::Result<()> {
    let annotation = json!({"metadata": {"annotations": {ALLOW_DELETE_ANNOTATION: "true"}}});
    let delete = async |kind: ApiResource, name: &str, permission: Option<&Value>| {
        let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &kind);
        let deleted = async {
            if let Some(patch) = permission {
                api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await?;
            }
            api.delete(name, &DeleteParams::default()).await
        };
        match deleted.await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            other => other.map(drop).map_err(|error| {
                let why = describe_api_error(&error);
                anyhow!(
                    "delete {}/{name}: {why}. Correct the cause, and repeat this command",
                    kind.kind
                )
            }),
        }
    };
    for object in objects {
        let name = object.name();
        match object {
            ObjectRef::Group(group) => {
                let permission = json!({"spec": {"local": {"allowDelete": true}}});
                delete(ApiResource::erase::<Group>(&()), name, Some(&permission)).await?;
                delete(
                    ApiResource::erase::<ConfigMap>(&()),
                    &names::genesis(group),
                    Some(&annotation),
                )
                .await?;
            }
            ObjectRef::Node(_) => delete(ApiResource::erase::<Node>(&()), name, None).await?,
            ObjectRef::Agency(_) => delete(ApiResource::erase::<Agency>(&()), name, Some(&annotation)).await?,
            ObjectRef::Consortium(_) | ObjectRef::Bridge(_) => bail!("{object} cannot be removed by this command"),
        }
    }
    Ok(())
}

/// Changes an Agency by a merge patch. Unlike a server-side apply, that succeeds if an intruder or a GitOps controller has set
/// the same fields.
pub(crate) async fn patch_agency(
    client: &Client,
    namespace: &str,
    agency: &AgencyName,
    patch: &Value,
) -> anyhow::Result<()> {
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &ApiResource::erase::<Agency>(&()));
    let params = PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    let patched = api.patch(agency.as_str(), &params, &Patch::Merge(patch)).await;
    patched.map(drop).map_err(|error| {
        let why = describe_api_error(&error);
        anyhow!("change Agency/{agency}: {why}. Its manifest has already been written; correct the cause, and repeat this command")
    })
}
