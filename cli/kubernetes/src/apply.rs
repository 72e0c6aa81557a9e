//! Applies the manifests of the commands that create or join a consortium, such as `init`, and of revocations, by server-side apply.

use althing_crds::v1alpha1::{Agency, Consortium, Group, Node};
use anyhow::{Context, anyhow};
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::Value;

use crate::bundle::cluster::FIELD_MANAGER;
use crate::snapshot::describe_api_error;

/// Applies the objects, after a dry run of all of them.
///
/// If another field manager has set a field to a different value, that is an error unless `force` is set.
pub(crate) async fn apply(client: &Client, namespace: &str, objects: &[Value], force: bool) -> anyhow::Result<()> {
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
            params.force = force;
            api.patch(name, &params, &Patch::Apply(object)).await.map_err(|error| {
                let kind = &kind.kind;
                let why = describe_api_error(&error);
                anyhow!("apply {kind}/{name}: {why}. The files in the folder have already been written; correct the cause, and repeat this command")
            })?;
        }
    }
    Ok(())
}
