//! Requests with a timeout and a rate limit. Responses to writes are cached, so that the next round does not depend on the watch.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_operator::manifest::Manifest;
use k8s_openapi::api::core::v1::{Pod, ResourceQuota, Secret};
use kube::api::{DeleteParams, GetParams, ListParams, Patch, PatchParams, PostParams, Preconditions};
use kube::core::{ApiResource, DynamicObject, PartialObjectMeta, Request};
use kube::{Api, Client, Resource};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::WriteError;
use super::rate_limit::{REQUEST_BYTES, RateLimiter};
use crate::cache::{Entry, Item, Kind, ObjectCache, ObservedPod, ObservedStatefulSet, SecretMetadata};
use crate::child::{Child, ChildKind};
use crate::diff::{LiveChild, Ownership, ownership, remedy};
use crate::json::{self, Unparsed};
use crate::names::MANAGER;
use crate::response::{LINE_BYTES_MAX, is_too_long};

/// How long one call may take.
const TIMEOUT: Duration = Duration::from_secs(15);

/// A kind of object in one namespace.
#[derive(Clone, Debug)]
pub struct Target {
    /// The kind under which it is cached.
    pub kind: Kind,
    /// How the API server serves it.
    pub resource: ApiResource,
}

impl Target {
    /// Of a kind.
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

/// The outcome of a POST.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CreateOutcome {
    /// It was made.
    Created,
    /// Something of that name was there already, and stays.
    AlreadyExists,
}

/// All writes to the API server go through this type.
#[derive(Clone)]
pub struct Writer {
    client: Client,
    cache: Arc<ObjectCache>,
    limiter: Arc<RateLimiter>,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Writer")
    }
}

impl Writer {
    /// A writer that stores responses in `cache`.
    pub fn new(client: Client, cache: Arc<ObjectCache>) -> Self {
        Self {
            client,
            cache,
            limiter: Arc::default(),
        }
    }

    /// Waits for the namespace's turn, then sends the request. The timeout does not include that wait.
    async fn send<T>(
        &self,
        namespace: &str,
        what: &str,
        body: &Value,
        request: impl Future<Output = kube::Result<T>>,
    ) -> Result<kube::Result<T>, WriteError> {
        let delay = self.charge(namespace, REQUEST_BYTES + json::weight(body));
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        let response = tokio::time::timeout(TIMEOUT, request).await;
        let bytes = match &response {
            // The causes repeat the message.
            Ok(Err(kube::Error::Api(status))) => 2 * status.message.len(),
            Ok(Err(error)) if is_too_long(error) => LINE_BYTES_MAX,
            _ => 0,
        };
        self.charge(namespace, bytes);
        response.map_err(|_| WriteError::TimedOut {
            what: what.to_owned(),
            after: TIMEOUT,
        })
    }

    fn charge(&self, namespace: &str, bytes: usize) -> Duration {
        self.limiter.charge(namespace, bytes, Instant::now())
    }

    fn api(&self, namespace: &str, target: &Target) -> Api<Unparsed<DynamicObject>> {
        Api::namespaced_with(self.client.clone(), namespace, &target.resource)
    }

    fn put_written(&self, namespace: &str, target: &Target, object: &Unparsed<DynamicObject>) {
        self.charge(namespace, object.bytes());
        if let Some(entry) = object.parse().ok().and_then(|object| entry_of(target.kind, object)) {
            self.cache.put_written(namespace, entry);
        }
    }

    /// Makes an object unless one of its name is there.
    pub async fn create(&self, namespace: &str, target: &Target, body: &Value) -> Result<CreateOutcome, WriteError> {
        let Some(created) = self.post(namespace, target, body, PostParams::default()).await? else {
            return Ok(CreateOutcome::AlreadyExists);
        };
        self.put_written(namespace, target, &created);
        Ok(CreateOutcome::Created)
    }

    /// Asks whether a pod would be admitted, and stores nothing. Admission runs before the name is looked up, so that a name in use is no refusal.
    pub async fn dry_run_pod(&self, namespace: &str, pod: &Value) -> Result<(), WriteError> {
        let parameters = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        let admitted = self.post(namespace, &Target::of(Kind::Pod), pod, parameters).await?;
        self.charge(namespace, admitted.map_or(0, |pod| pod.bytes()));
        Ok(())
    }

    /// Returns the object that was made; none when its name is in use.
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
        match self
            .send(namespace, &what, body, api.create(&parameters, &object))
            .await?
        {
            Ok(created) => Ok(Some(created)),
            Err(kube::Error::Api(status)) if status.is_already_exists() => Ok(None),
            Err(error) => Err(WriteError::of(&what, &error)),
        }
    }

    /// Server-side apply, forced.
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
        let applied = self
            .send(
                namespace,
                &what,
                body,
                api.patch(name, &parameters, &Patch::Apply(body)),
            )
            .await?;
        let applied = applied.map_err(|error| WriteError::of(&what, &error))?;
        self.put_written(namespace, target, &applied);
        Ok(applied)
    }

    /// Applies a child. `known` is the object that has its name, as far as the watches show one: before the first write the API
    /// server is asked, because an object that is not the operator's is never written over.
    pub async fn child(&self, namespace: &str, child: &Child, known: Option<&LiveChild>) -> Result<(), WriteError> {
        self.child_as_stored(namespace, child, known).await.map(drop)
    }

    /// The same; returns the object as admission has left it.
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

    /// The object that has the name of a child, without its content; none when there is no such object.
    async fn metadata(&self, namespace: &str, target: &Target, child: &Child) -> Result<Option<LiveChild>, WriteError> {
        let found = self
            .read::<PartialObjectMeta>(namespace, &target.resource, &child.name)
            .await?;
        Ok(found.map(|object| LiveChild::new(child.kind, &child.name, json!({ "metadata": object.metadata }))))
    }

    /// A JSON merge patch; `patch.metadata` names the uid or resourceVersion it holds for.
    pub async fn merge(&self, namespace: &str, target: &Target, name: &str, patch: &Value) -> Result<(), WriteError> {
        self.merge_as_stored(namespace, target, name, patch).await.map(drop)
    }

    /// The same; returns the object as admission has left it.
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
        let merged = self
            .send(
                namespace,
                &what,
                patch,
                api.patch(name, &parameters, &Patch::Merge(patch)),
            )
            .await?;
        let merged = merged.map_err(|error| WriteError::of(&what, &error))?;
        self.put_written(namespace, target, &merged);
        Ok(stored(&merged))
    }

    /// Server-side apply of the status.
    pub async fn status(&self, namespace: &str, target: &Target, name: &str, body: &Value) -> Result<(), WriteError> {
        let what = describe("write the status of", target, body);
        let parameters = PatchParams::apply(MANAGER).force();
        let api = self.api(namespace, target);
        let written = self
            .send(
                namespace,
                &what,
                body,
                api.patch_status(name, &parameters, &Patch::Apply(body)),
            )
            .await?;
        self.put_written(
            namespace,
            target,
            &written.map_err(|error| WriteError::of(&what, &error))?,
        );
        Ok(())
    }

    /// Deletes exactly this version of exactly this object; that it is gone already is no failure.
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

    /// Removes a pod without waiting for its kubelet, so that its process may still run.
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
        match self
            .send(namespace, &what, &Value::Null, api.delete(name, parameters))
            .await?
        {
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

    /// Reads an object that the watches may not show; none when there is none.
    pub async fn get(&self, namespace: &str, target: &Target, name: &str) -> Result<Option<Value>, WriteError> {
        let found = self.read::<DynamicObject>(namespace, &target.resource, name).await?;
        Ok(found.map(|object| json!(object)))
    }

    /// The labels of a Secret, whose contents are not requested; none when there is no such Secret.
    pub async fn secret_labels(
        &self,
        namespace: &str,
        name: &str,
    ) -> Result<Option<BTreeMap<String, String>>, WriteError> {
        let found = self.read::<PartialObjectMeta<Secret>>(namespace, &(), name).await?;
        Ok(found.map(|secret| secret.metadata.labels.unwrap_or_default()))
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
        match self
            .send(namespace, &what, &Value::Null, self.client.request_text(request))
            .await?
        {
            Ok(text) => {
                self.charge(namespace, text.len());
                json::parse(&text, json::COST_MAX).map_err(|error| WriteError::Refused {
                    what,
                    why: error.to_string(),
                })
            }
            Err(kube::Error::Api(status)) if status.is_not_found() => Ok(None),
            Err(error) => Err(WriteError::of(&what, &error)),
        }
    }

    /// Reads a whole pod; the cache keeps only some facts of it.
    pub async fn pod(&self, namespace: &str, name: &str) -> Result<Pod, WriteError> {
        let what = format!("read Pod {name}");
        let api: Api<Unparsed<Pod>> = Api::namespaced(self.client.clone(), namespace);
        let pod = self
            .send(namespace, &what, &Value::Null, api.get(name))
            .await?
            .map_err(|error| WriteError::of(&what, &error))?;
        self.charge(namespace, pod.bytes());
        pod.parse().map_err(|error| WriteError::Refused {
            what,
            why: error.to_string(),
        })
    }

    /// Lists the quotas of a namespace.
    pub async fn quotas(&self, namespace: &str) -> Result<Vec<ResourceQuota>, WriteError> {
        let what = "list ResourceQuotas";
        let api: Api<ResourceQuota> = Api::namespaced(self.client.clone(), namespace);
        let listed = self
            .send(namespace, what, &Value::Null, api.list(&ListParams::default()))
            .await?;
        Ok(listed.map_err(|error| WriteError::of(what, &error))?.items)
    }

    /// Reads a Secret; `None` if it does not exist.
    pub async fn secret(&self, namespace: &str, name: &str) -> Result<Option<Secret>, WriteError> {
        self.read(namespace, &(), name).await
    }
}

/// Null if the response cannot be parsed.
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
            let facts = match child {
                ChildKind::StatefulSet => Some(ObservedStatefulSet::of(&typed(&object)?)),
                _ => None,
            };
            return crate::cache::child_entry(child, object, facts);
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
    async fn write_is_delayed_when_earlier_bodies_exceed_the_burst() {
        let body = json!({"metadata": {"name": "a"}, "data": {"a": "x".repeat(1 << 20)}});
        let text = body.to_string();
        let server = tower::service_fn(move |_| {
            let response = hyper::Response::new(kube::client::Body::from(text.clone().into_bytes()));
            std::future::ready(Ok::<_, tower::BoxError>(response))
        });
        let writer = Writer::new(Client::new(server, "tenant"), Arc::default());
        let target = Target::of(ChildKind::ConfigMap.into());
        let start = Instant::now();
        for _ in 0..3 {
            writer.apply("tenant", &target, "a", &body).await.unwrap();
        }
        // Two requests and two responses, less the burst. A lower bound holds on a busy machine too.
        assert!(start.elapsed() >= Duration::from_millis(1500));
    }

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
