//! Applies the manifests of the commands that create or join a consortium, such as `init`, and the fields of a revocation.

use althing_crds::v1alpha1::{Agency, Consortium, Group, Node};
use althing_planner::health::status::ObjectRef;
use anyhow::{Context, anyhow};
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::Value;

use crate::bundle::cluster::FIELD_MANAGER;
use crate::snapshot::describe_api_error;

fn resource(kind: &str) -> anyhow::Result<ApiResource> {
    let known = [
        ApiResource::erase::<Consortium>(&()),
        ApiResource::erase::<Agency>(&()),
        ApiResource::erase::<Node>(&()),
        ApiResource::erase::<Group>(&()),
    ];
    known.into_iter().find(|it| it.kind == kind).context("an unknown kind")
}

/// Applies the objects, after a dry run of all of them.
///
/// If another field manager has set a field to a different value, that is an error.
pub(crate) async fn apply(client: &Client, namespace: &str, objects: &[Value]) -> anyhow::Result<()> {
    for dry_run in [true, false] {
        for object in objects {
            let kind = resource(object["kind"].as_str().unwrap_or_default())?;
            let name = object["metadata"]["name"]
                .as_str()
                .context("an object without a name")?;
            let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &kind);
            let mut params = PatchParams::apply(FIELD_MANAGER);
            params.dry_run = dry_run;
            api.patch(name, &params, &Patch::Apply(object)).await.map_err(|error| {
                let kind = &kind.kind;
                let why = describe_api_error(&error);
                let remedy = match &error {
                    kube::Error::Api(status) if status.code == 409 => "copy the cluster's value of that field into the folder",
                    _ => "correct the cause",
                };
                anyhow!("apply {kind}/{name}: {why}. The files in the folder have already been written; {remedy}, and repeat this command")
            })?;
        }
    }
    Ok(())
}

/// Changes an object by a merge patch. Unlike a server-side apply, that succeeds if an intruder or a GitOps controller has set
/// the same fields.
pub(crate) async fn patch(client: &Client, namespace: &str, object: &ObjectRef, patch: &Value) -> anyhow::Result<()> {
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource(object.kind())?);
    let params = PatchParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PatchParams::default()
    };
    let patched = api.patch(object.name(), &params, &Patch::Merge(patch)).await;
    patched.map(drop).map_err(|error| {
        let why = describe_api_error(&error);
        anyhow!(
            "change {object}: {why}. Its manifest has already been written; correct the cause, and repeat this command"
        )
    })
}
