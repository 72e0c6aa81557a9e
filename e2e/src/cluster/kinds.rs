//! Objects by the words that kubectl takes, asked for without kubectl: cases look again and again, and each of its processes costs a
//! tenth of a second of computing.

use anyhow::Context;
use kube::Api;
use kube::api::{ApiResource, DeleteParams, DynamicObject, GetParams, ListParams, Patch, PatchParams};
use kube::core::{GroupVersionKind, Request};
use serde_json::Value;

use super::Case;

/// The kinds of manifest.
pub const MANIFESTS: [&str; 5] = ["Consortium", "Agency", "Group", "Node", "Bridge"];

/// Singular, plural, group, version and kind.
const KINDS: [[&str; 5]; 15] = [
    ["consortium", "consortiums", "althing.dev", "v1alpha1", "Consortium"],
    ["agency", "agencies", "althing.dev", "v1alpha1", "Agency"],
    ["ledgergroup", "ledgergroups", "althing.dev", "v1alpha1", "Group"],
    ["ledgernode", "ledgernodes", "althing.dev", "v1alpha1", "Node"],
    ["bridge", "bridges", "althing.dev", "v1alpha1", "Bridge"],
    ["configmap", "configmaps", "", "v1", "ConfigMap"],
    [
        "persistentvolumeclaim",
        "persistentvolumeclaims",
        "",
        "v1",
        "PersistentVolumeClaim",
    ],
    ["lease", "leases", "coordination.k8s.io", "v1", "Lease"],
    ["pod", "pods", "", "v1", "Pod"],
    ["secret", "secrets", "", "v1", "Secret"],
    ["service", "services", "", "v1", "Service"],
    ["serviceaccount", "serviceaccounts", "", "v1", "ServiceAccount"],
    ["statefulset", "statefulsets", "apps", "v1", "StatefulSet"],
    [
        "poddisruptionbudget",
        "poddisruptionbudgets",
        "policy",
        "v1",
        "PodDisruptionBudget",
    ],
    [
        "networkpolicy",
        "networkpolicies",
        "networking.k8s.io",
        "v1",
        "NetworkPolicy",
    ],
];

/// The kind that a word means: the singular, the plural or the kind itself.
fn resource(word: &str) -> anyhow::Result<ApiResource> {
    let known = KINDS
        .iter()
        .find(|[singular, plural, _, _, kind]| [singular, plural, kind].contains(&&word));
    let [_, plural, group, version, kind] = known.with_context(|| format!("{word:?} is no kind that cases know"))?;
    let kind = GroupVersionKind::gvk(group, version, kind);
    Ok(ApiResource::from_gvk_with_plural(&kind, plural))
}

impl Case {
    /// One object as `kubectl get KIND/NAME --output=json` prints it, such as `secret/node-0-key`; none when it is not there.
    pub async fn get(&self, object: &str) -> anyhow::Result<Option<Value>> {
        let (kind, name) = split(object)?;
        let request = self.request_of(&resource(kind)?).get(name, &GetParams::default())?;
        match self.client().request_text(request).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
            found => Ok(Some(found.with_context(|| format!("read {object}"))?.parse()?)),
        }
    }

    /// Every object of one kind in the case's namespace, by name.
    pub async fn list(&self, kind: &str) -> anyhow::Result<Vec<Value>> {
        let resource = resource(kind)?;
        let request = self.request_of(&resource).list(&ListParams::default())?;
        let found = self.client().request_text(request).await;
        let mut list: Value = found.with_context(|| format!("list {kind}"))?.parse()?;
        let mut objects = list["items"].as_array_mut().map(std::mem::take).unwrap_or_default();
        // Lists leave out the kind of their items.
        for object in &mut objects {
            object["apiVersion"] = resource.api_version.as_str().into();
            object["kind"] = resource.kind.as_str().into();
        }
        Ok(objects)
    }

    /// Merges this into an object, as `kubectl patch --type=merge` does.
    pub async fn patch(&self, object: &str, patch: &Value) -> anyhow::Result<()> {
        let (kind, name) = split(object)?;
        let patched = self.api_of(&resource(kind)?);
        let patched = patched.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        patched.map(drop).with_context(|| format!("change {object}"))
    }

    /// Deletes an object. It may be there until its finalizers have gone.
    pub async fn delete(&self, object: &str) -> anyhow::Result<()> {
        let (kind, name) = split(object)?;
        let deleted = self
            .api_of(&resource(kind)?)
            .delete(name, &DeleteParams::default())
            .await;
        deleted.map(drop).with_context(|| format!("delete {object}"))
    }

    /// Reads are answered as text and parsed by `str::parse`, which is compiled with `serde_json` and optimised with it. The generic
    /// deserialisation of `Api` is compiled here, unoptimised.
    fn request_of(&self, resource: &ApiResource) -> Request {
        Request::new(self.api_of(resource).resource_url())
    }

    fn api_of(&self, resource: &ApiResource) -> Api<DynamicObject> {
        Api::namespaced_with(self.client(), self.namespace(), resource)
    }
}

fn split(object: &str) -> anyhow::Result<(&str, &str)> {
    object
        .split_once('/')
        .with_context(|| format!("{object:?}: found no KIND/NAME"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_known_by_each_of_its_words() {
        for word in ["ledgernode", "ledgernodes", "Node"] {
            let found = resource(word).unwrap();
            assert_eq!((found.plural.as_str(), found.kind.as_str()), ("ledgernodes", "Node"));
        }
        assert!(resource("moons").unwrap_err().to_string().contains("moons"));
    }
}
