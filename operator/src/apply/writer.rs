//! Sends requests to the API server, each with a timeout.
//!
//! The response to a write is stored in the object cache, so the next round of a reconciliation sees the write without
//! waiting for the watch.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use althing_planner::manifest::Manifest;
use k8s_openapi::api::core::v1::{Pod, ResourceQuota, Secret, ServiceAccount};
use kube::api::{DeleteParams, GetParams, ListParams, Patch, PatchParams, PostParams, Preconditions};
use kube::core::{ApiResource, DynamicObject, PartialObjectMeta, Request};
use kube::{Api, Client, Resource};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::WriteError;
use crate::cache::{Entry, Item, Kind, ObjectCache, ObservedPod, ObservedStatefulSet, SecretMetadata};
use crate::child::{Child, ChildKind};
use crate::diff::{LiveChild, Ownership, ownership, remedy};
use crate::events::truncate;
use crate::names::MANAGER;
use crate::unparsed::Unparsed;

/// The timeout of one request to the API server.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The kind of Kubernetes object that a request addresses.
#[derive(Clone, Debug)]
pub struct Target {
    /// The kind under which such objects are stored in the cache.
    pub kind: Kind,
    /// The API group, version and resource name of the kind.
    pub resource: ApiResource,
}

impl Target {
    /// Returns the request target for objects of `kind`.
    pub fn of(kind: Kind) -> Self {
        let plural_of_manifest;
        let (group, version, name, plural) = match kind {
            Kind::Manifest(kind) => {
                plural_of_manifest = kind.plural();
                (
                    althing_crds::GROUP,
                    althing_crds::VERSION,
                    kind.as_str(),
                    &*plural_of_manifest,
                )
            }
            Kind::Child(child) => (child.group(), child.version(), child.kind(), child.plural()),
            Kind::Secret => ("", "v1", "Secret", "secrets"),
            Kind::Pod => ("", "v1", "Pod", "pods"),
            Kind::Warning(_) => ("events.k8s.io", "v1", "Event", "events"),
        };
        let api_version = match group {
            "" => version.to_owned(),
            group => format!("{group}/{version}"),
        };
        Self {
            kind,
            resource: ApiResource {
                group: group.to_owned(),
                version: version.to_owned(),
                api_version,
                kind: name.to_owned(),
                plural: plural.to_owned(),
            },
        }
    }
}

/// The outcome of a request to create an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CreateOutcome {
    /// The object was created.
    Created,
    /// An object with that name already existed, and was left unchanged.
    AlreadyExists,
}

/// The client through which reconciliations write objects, and read those that the cache lacks.
///
/// A request that is rejected, fails or times out returns a `WriteError`.
#[derive(Clone)]
pub struct Writer {
    client: Client,
    cache: Arc<ObjectCache>,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Writer")
    }
}

impl Writer {
    /// Creates a writer that stores the responses to its writes in `cache`.
    pub fn new(client: Client, cache: Arc<ObjectCache>) -> Self {
        Self { client, cache }
    }

    fn api(&self, namespace: &str, target: &Target) -> Api<Unparsed<DynamicObject>> {
        Api::namespaced_with(self.client.clone(), namespace, &target.resource)
    }

    fn put_written(&self, namespace: &str, target: &Target, object: &Unparsed<DynamicObject>) {
        if let Some(entry) = object.parse().ok().and_then(|object| entry_of(target.kind, object)) {
            self.cache.put_written(namespace, entry);
        }
    }

    /// Creates the object `body`, unless an object with its name already exists.
    pub async fn create(&self, namespace: &str, target: &Target, body: &Value) -> Result<CreateOutcome, WriteError> {
        let Some(created) = self.post(namespace, target, body, PostParams::default()).await? else {
            return Ok(CreateOutcome::AlreadyExists);
        };
        self.put_written(namespace, target, &created);
        Ok(CreateOutcome::Created)
    }

    /// Creates an object that lacks the operator's label, and must therefore stay out of the cache.
    pub async fn create_unwatched(&self, namespace: &str, target: &Target, body: &Value) -> Result<(), WriteError> {
        self.post(namespace, target, body, PostParams::default()).await?;
        Ok(())
    }

    /// Deletes an object that [`Self::create_unwatched`] has created. Succeeds if the object is already gone.
    pub async fn delete_unwatched(&self, namespace: &str, target: &Target, name: &str) -> Result<(), WriteError> {
        let found = self.read::<PartialObjectMeta>(namespace, &target.resource, name);
        let Some(found) = found.await? else { return Ok(()) };
        let what = format!("delete {} {name}", target.resource.kind);
        let api = self.api(namespace, target);
        let parameters = DeleteParams::background().preconditions(Preconditions {
            uid: found.metadata.uid,
            resource_version: found.metadata.resource_version,
        });
        match send(&what, api.delete(name, &parameters)).await? {
            Ok(_) => Ok(()),
            Err(kube::Error::Api(status)) if status.is_not_found() => Ok(()),
            Err(error) => Err(WriteError::of(&what, &error)),
        }
    }

    /// Creates a pod as a dry run, which stores nothing. An existing pod with the same name is not an error, because
    /// the API server runs admission before it checks the name.
    ///
    /// # Errors
    ///
    /// Fails if the pod would not be admitted, or if the request fails.
    pub async fn dry_run_pod(&self, namespace: &str, pod: &Value) -> Result<(), WriteError> {
        let parameters = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        self.post(namespace, &Target::of(Kind::Pod), pod, parameters).await?;
        Ok(())
    }

    /// Sends a POST request. Returns the created object, or `None` if its name is already in use.
    async fn post(
        &self,
        namespace: &str,
        target: &Target,
        body: &Value,
        parameters: PostParams,
    ) -> Result<Option<Unparsed<DynamicObject>>, WriteError> {
        let what = describe("create", target, body);
        let object = serde_json::from_str(&body.to_string()).map_err(|error| WriteError::Refused {
            what: what.clone(),
            why: error.to_string(),
        })?;
        let parameters = PostParams {
            field_manager: Some(MANAGER.to_owned()),
            ..parameters
        };
        let api = self.api(namespace, target);
        match send(&what, api.create(&parameters, &object)).await? {
            Ok(created) => Ok(Some(created)),
            Err(kube::Error::Api(status)) if status.is_already_exists() => Ok(None),
            Err(error) => Err(WriteError::of(&what, &error)),
        }
    }

    /// Writes an object with forced server-side apply, then caches and returns the response.
    async fn apply(
        &self,
        namespace: &str,
        target: &Target,
        name: &str,
        body: &Value,
    ) -> Result<Unparsed<DynamicObject>, WriteError> {
        let what = describe("apply", target, body);
        let parameters = PatchParams::apply(MANAGER).force();
        let api = self.api(namespace, target);
        let applied = send(&what, api.patch(name, &parameters, &Patch::Apply(body))).await?;
        let applied = applied.map_err(|error| WriteError::of(&what, &error))?;
        self.put_written(namespace, target, &applied);
        Ok(applied)
    }

    /// Writes a generated object with server-side apply, after checking that it would not overwrite another owner's
    /// object.
    ///
    /// `known` is the cached object with the same name. If it is `None`, the API server is asked first, because the
    /// watches show only objects with the operator's label.
    ///
    /// # Errors
    ///
    /// Fails if the existing object has another owner or is being deleted, or if a request fails.
    pub async fn child(&self, namespace: &str, child: &Child, known: Option<&LiveChild>) -> Result<(), WriteError> {
        self.child_as_stored(namespace, child, known).await.map(drop)
    }

    /// Writes a generated object with server-side apply, with the same ownership check as `child`. Returns the stored
    /// object, including any changes by admission controllers.
    pub async fn child_as_stored(
        &self,
        namespace: &str,
        child: &Child,
        known: Option<&LiveChild>,
    ) -> Result<Value, WriteError> {
        let target = Target::of(Kind::from(child.kind));
        let fetched = match known {
            Some(_) => None,
            None => self.metadata(namespace, &target, child).await?,
        };
        let what = || format!("{} {}", child.kind, child.name);
        match known
            .or(fetched.as_ref())
            .map_or(Ownership::Owned, |live| ownership(child, live))
        {
            Ownership::Owned => Ok(stored(&self.apply(namespace, &target, &child.name, &child.body).await?)),
            Ownership::Foreign(by) => Err(WriteError::NameTaken {
                what: what(),
                by,
                remedy: remedy(child),
            }),
            Ownership::Terminating => Err(WriteError::Conflict {
                what: what(),
                why: "it is being deleted".to_owned(),
            }),
        }
    }

    /// Fetches the metadata of the existing object with `child`'s name. Returns `None` if there is no such object.
    async fn metadata(&self, namespace: &str, target: &Target, child: &Child) -> Result<Option<LiveChild>, WriteError> {
        let found = self
            .read::<PartialObjectMeta>(namespace, &target.resource, &child.name)
            .await?;
        Ok(found.map(|object| LiveChild::new(child.kind, &child.name, json!({ "metadata": object.metadata }))))
    }

    /// Applies a JSON merge patch to an object. A `uid` or `resourceVersion` in `patch.metadata` acts as a
    /// precondition.
    pub async fn merge(&self, namespace: &str, target: &Target, name: &str, patch: &Value) -> Result<(), WriteError> {
        self.merge_as_stored(namespace, target, name, patch).await.map(drop)
    }

    /// Applies a JSON merge patch to an object. Returns the stored object, including any changes by admission
    /// controllers.
    pub async fn merge_as_stored(
        &self,
        namespace: &str,
        target: &Target,
        name: &str,
        patch: &Value,
    ) -> Result<Value, WriteError> {
        let what = format!("patch {} {name}", target.resource.kind);
        let parameters = PatchParams {
            field_manager: Some(MANAGER.to_owned()),
            ..PatchParams::default()
        };
        let api = self.api(namespace, target);
        let merged = send(&what, api.patch(name, &parameters, &Patch::Merge(patch))).await?;
        let merged = merged.map_err(|error| WriteError::of(&what, &error))?;
        self.put_written(namespace, target, &merged);
        Ok(stored(&merged))
    }

    /// Writes an object's status subresource with forced server-side apply.
    pub async fn status(&self, namespace: &str, target: &Target, name: &str, body: &Value) -> Result<(), WriteError> {
        let what = describe("write the status of", target, body);
        let parameters = PatchParams::apply(MANAGER).force();
        let api = self.api(namespace, target);
        let written = send(&what, api.patch_status(name, &parameters, &Patch::Apply(body))).await?;
        self.put_written(
            namespace,
            target,
            &written.map_err(|error| WriteError::of(&what, &error))?,
        );
        Ok(())
    }

    /// Deletes an object, provided that it still has this UID and resource version. Succeeds if the object is already
    /// gone.
    pub async fn delete(
        &self,
        namespace: &str,
        target: &Target,
        name: &str,
        uid: &str,
        resource_version: &str,
    ) -> Result<(), WriteError> {
        let parameters = DeleteParams::background().preconditions(Preconditions {
            uid: Some(uid.to_owned()),
            resource_version: Some(resource_version.to_owned()),
        });
        self.delete_with(namespace, target, (name, uid), &parameters).await
    }

    /// Force-deletes a pod with a grace period of zero. This does not wait for the kubelet, so the pod's process may
    /// still be running afterwards.
    pub async fn abandon_pod(&self, namespace: &str, pod: &Entry) -> Result<(), WriteError> {
        let parameters = DeleteParams::background().grace_period(0).preconditions(Preconditions {
            uid: Some(pod.uid.clone()),
            resource_version: Some(pod.resource_version.clone()),
        });
        self.delete_with(namespace, &Target::of(Kind::Pod), (&pod.name, &pod.uid), &parameters)
            .await
    }

    async fn delete_with(
        &self,
        namespace: &str,
        target: &Target,
        (name, uid): (&str, &str),
        parameters: &DeleteParams,
    ) -> Result<(), WriteError> {
        let what = format!("delete {} {name}", target.resource.kind);
        let api = self.api(namespace, target);
        match send(&what, api.delete(name, parameters)).await? {
            Ok(answer) => {
                // Record at once that the object is terminating: the watch may report it late.
                if let Some(terminating) = answer.left() {
                    self.put_written(namespace, target, &terminating);
                }
                Ok(())
            }
            Err(kube::Error::Api(status)) if status.is_not_found() => {
                self.cache.remove(namespace, target.kind, name, Some(uid));
                Ok(())
            }
            Err(error) => Err(WriteError::of(&what, &error)),
        }
    }

    /// Fetches an object from the API server, bypassing the cache. Returns `None` if it does not exist.
    pub async fn get(&self, namespace: &str, target: &Target, name: &str) -> Result<Option<Value>, WriteError> {
        let found = self.read::<DynamicObject>(namespace, &target.resource, name).await?;
        Ok(found.map(|object| json!(object)))
    }

    /// Fetches the labels of a Secret without its data. Returns `None` if the Secret does not exist.
    pub async fn secret_labels(
        &self,
        namespace: &str,
        name: &str,
    ) -> Result<Option<BTreeMap<String, String>>, WriteError> {
        let found = self.read::<PartialObjectMeta<Secret>>(namespace, &(), name).await?;
        Ok(found.map(|secret| secret.metadata.labels.unwrap_or_default()))
    }

    /// Fetches the metadata of a ServiceAccount. Returns `None` if it does not exist.
    pub async fn account(&self, namespace: &str, name: &str) -> Result<Option<kube::core::ObjectMeta>, WriteError> {
        let found = self
            .read::<PartialObjectMeta<ServiceAccount>>(namespace, &(), name)
            .await?;
        Ok(found.map(|account| account.metadata))
    }

    /// Returns whether an object exists, whatever the cache shows.
    pub async fn exists(&self, namespace: &str, target: &Target, name: &str) -> Result<bool, WriteError> {
        let found = self
            .read::<PartialObjectMeta>(namespace, &target.resource, name)
            .await?;
        Ok(found.is_some())
    }

    async fn read<K>(&self, namespace: &str, kind: &K::DynamicType, name: &str) -> Result<Option<K>, WriteError>
    where
        K: Resource + DeserializeOwned,
    {
        // The client copies the name into the URL, where `../` or `?watch=true` would make another request of it.
        if !is_object_name(name) {
            return Ok(None);
        }
        let what = format!("read {} {name}", K::kind(kind));
        let request = Request::new(K::url_path(kind, Some(namespace)));
        let request = if K::metadata_api() {
            request.get_metadata(name, &GetParams::default())
        } else {
            request.get(name, &GetParams::default())
        };
        let request = request.map_err(|error| WriteError::of(&what, &kube::Error::BuildRequest(error)))?;
        match send(&what, self.client.request_text(request)).await? {
            Ok(text) => serde_json::from_str(&text).map_err(|error| WriteError::Refused {
                what,
                why: truncate(&error.to_string()),
            }),
            Err(kube::Error::Api(status)) if status.is_not_found() => Ok(None),
            Err(error) => Err(WriteError::of(&what, &error)),
        }
    }

    /// Fetches a complete pod from the API server. The cache keeps only a few fields of each pod.
    pub async fn pod(&self, namespace: &str, name: &str) -> Result<Pod, WriteError> {
        let what = format!("read Pod {name}");
        let api: Api<Unparsed<Pod>> = Api::namespaced(self.client.clone(), namespace);
        let pod = send(&what, api.get(name))
            .await?
            .map_err(|error| WriteError::of(&what, &error))?;
        pod.parse().map_err(|why| WriteError::Refused { what, why })
    }

    /// Fetches a JSON document that is no object of the cluster.
    pub async fn document(&self, path: &'static str) -> Result<Value, WriteError> {
        let what = format!("read {path}");
        let failed = |error| WriteError::of(&what, &error);
        let request = http::Request::get(path).body(vec![]);
        let request = request.map_err(|error| failed(kube::Error::HttpError(error)))?;
        let response = send(&what, self.client.request(request));
        response.await?.map_err(failed)
    }

    /// Lists the ResourceQuotas of a namespace.
    pub async fn quotas(&self, namespace: &str) -> Result<Vec<ResourceQuota>, WriteError> {
        let what = "list ResourceQuotas";
        let api: Api<ResourceQuota> = Api::namespaced(self.client.clone(), namespace);
        let listed = send(what, api.list(&ListParams::default())).await?;
        Ok(listed.map_err(|error| WriteError::of(what, &error))?.items)
    }

    /// Fetches a Secret with its data. Returns `None` if it does not exist.
    pub async fn secret(&self, namespace: &str, name: &str) -> Result<Option<Secret>, WriteError> {
        self.read(namespace, &(), name).await
    }
}

/// Sends a request. The outer error is a timeout, and the inner result is the API server's response.
async fn send<T>(what: &str, request: impl Future<Output = kube::Result<T>>) -> Result<kube::Result<T>, WriteError> {
    let response = tokio::time::timeout(TIMEOUT, request).await;
    response.map_err(|_| WriteError::TimedOut {
        what: what.to_owned(),
        after: TIMEOUT,
    })
}

/// Returns the object in the response to a write as JSON, or null if it cannot be parsed.
fn stored(response: &Unparsed<DynamicObject>) -> Value {
    response.parse().map(|object| json!(object)).unwrap_or_default()
}

fn is_object_name(name: &str) -> bool {
    !name.starts_with('.')
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
}

fn describe(verb: &str, target: &Target, body: &Value) -> String {
    let name = body
        .pointer("/metadata/name")
        .and_then(Value::as_str)
        .unwrap_or_default();
    format!("{verb} {} {name}", target.resource.kind)
}

/// Converts a response of the API server to a cache entry.
fn entry_of(kind: Kind, mut object: DynamicObject) -> Option<Entry> {
    fn typed<T: serde::de::DeserializeOwned>(object: &DynamicObject) -> Option<T> {
        serde_json::from_value(serde_json::to_value(object).ok()?).ok()
    }
    object.metadata.managed_fields = None;
    let metadata = object.metadata.clone();
    let item = match kind {
        Kind::Manifest(kind) => Item::Manifest(Manifest::parse(kind, serde_json::to_value(object).ok()?).ok()?),
        Kind::Child(child) => {
            let summary = match child {
                ChildKind::StatefulSet => Some(ObservedStatefulSet::of(&typed(&object)?)),
                _ => None,
            };
            return crate::cache::child_entry(child, object, summary);
        }
        Kind::Secret => Item::Secret(SecretMetadata::of(&metadata)),
        Kind::Pod => Item::Pod(Box::new(ObservedPod::of(&typed(&object)?))),
        Kind::Warning(child) => return crate::cache::warning(child, &typed(&object)?),
    };
    Some(Entry::of(&metadata, item))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn secret_is_not_requested_when_its_name_would_change_the_url() {
        let unreachable = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
        crate::tls_provider::install();
        let writer = Writer::new(Client::try_from(unreachable).unwrap(), Arc::default());
        assert!(writer.secret("tenant", "chain-1.key").await.is_err());
        for name in ["?watch=true", "a/../../../trade/secrets/key", "..", "%2e%2e"] {
            assert_eq!(writer.secret("tenant", name).await, Ok(None), "{name}");
        }
    }
}
