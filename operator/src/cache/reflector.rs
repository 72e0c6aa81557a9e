//! Runs the watch for one kind: stores its objects in the cache, and enqueues their namespaces for reconciliation.
//!
//! A cluster-wide watch is a single stream, so one namespace's traffic delays the changes of all others. A namespace
//! that sends large objects or many bytes, or exceeds its memory budget, is therefore *isolated*: it is moved to a
//! watch of its own until the process exits (ADR 0046).

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::BoxFuture;
use k8s_openapi::NamespaceResourceScope;
use kube::runtime::watcher::{self, Event};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tracing::{info, warn};

use super::budget::is_cacheable;
use super::item::{Entry, Item, Kind, LogicalTime};
use super::list_throttle::ListThrottle;
use super::list_watch::{ListWatch, RELIST_INTERVAL_MIN, StoreRestored};
use super::paging::split_long_pages;
use super::stall::detect_stalls;
use super::store::ObjectCache;
use super::traffic::Traffic;
use crate::json::Unparsed;
use crate::queue::Queue;

/// The estimated parsed size of an object, in bytes, from which its namespace is moved to a separate watch. A page of
/// smaller objects stays within the size limit for responses.
const LARGE: usize = 512 << 10;
/// The maximum length of one object's JSON text. Only escape sequences can make an object longer. The limit matters
/// because each watch keeps a buffer as large as its longest object.
const OBJECT_BYTES_MAX: usize = 2 << 20;
/// How many bytes of an object's estimated parsed size count as one byte of watch traffic. This accounts for objects
/// with many small fields, which take longer to parse than their length suggests.
const COST_PER_BYTE: usize = 16;
/// The page size for listing a namespace that was moved to a separate watch. It is small because many such namespaces
/// may be listed at once.
const ISOLATED_PAGE: u32 = 1;
/// How long the operator's startup waits for the initial list of Events. Events only explain why a pod fails, and a
/// tenant can make that list slow.
const WARNINGS_TIMEOUT: Duration = Duration::from_secs(1);

/// A namespaced Kubernetes resource type that a `Reflector` can watch.
pub(super) trait WatchedResource:
    Resource<Scope = NamespaceResourceScope, DynamicType = ()> + DeserializeOwned + Clone + Debug + Send + Sync + 'static
{
}

impl<K> WatchedResource for K where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
        + DeserializeOwned
        + Clone
        + Debug
        + Send
        + Sync
        + 'static
{
}

type ToEntry<K> = Arc<dyn Fn(&K) -> Option<Entry> + Send + Sync>;

/// Keeps the cache up to date with the objects of one kind, and enqueues the namespaces in which they change.
#[derive(Clone)]
pub(super) struct Reflector<K> {
    pub client: Client,
    pub cache: Arc<ObjectCache>,
    pub queue: Arc<Queue>,
    pub throttle: Arc<ListThrottle>,
    pub kind: Kind,
    /// The namespace to watch, or `None` for the whole cluster.
    pub scope: Option<String>,
    pub config: watcher::Config,
    pub read: ToEntry<K>,
}

struct WatchState {
    first: Option<FirstList>,
    /// The cache's logical time just before the current list was requested.
    list_started: LogicalTime,
    listed: BTreeSet<(String, String)>,
    traffic: Traffic,
    /// The namespace and name of each object that the old watch delivered while a new full list was in progress, and
    /// that no list has contained since. That watch may have ended just before the object's deletion, so another list
    /// must check that it still exists.
    unconfirmed: BTreeSet<(String, String)>,
    isolated: BTreeSet<String>,
}

impl<K: WatchedResource> Reflector<K> {
    /// Runs the watch until it detects that etcd was restored. `first` tells the operator's startup that the initial
    /// list has finished, and is `None` for a namespace that was moved to a separate watch.
    ///
    /// The future is boxed because it spawns itself for each such namespace.
    pub(super) fn run(self, first: Option<FirstList>) -> BoxFuture<'static, StoreRestored> {
        self.watch(first).boxed()
    }

    async fn watch(self, first: Option<FirstList>) -> StoreRestored {
        let is_warning = matches!(self.kind, Kind::Warning(_));
        let warnings_deadline = tokio::time::Instant::now() + WARNINGS_TIMEOUT;
        let is_isolated = first.is_none();
        let client = if is_warning || is_isolated {
            self.throttle.wrap(self.client.clone(), self.scope.clone(), is_warning)
        } else {
            self.client.clone()
        };
        let client = detect_stalls(split_long_pages(client), &self.config);
        let api = match &self.scope {
            Some(namespace) => Api::namespaced(client, namespace),
            None => Api::all(client),
        };
        let mut list_watch = ListWatch::new(api, self.config.clone());
        let mut others = JoinSet::new();
        let mut state = WatchState {
            first,
            list_started: self.cache.now(),
            listed: BTreeSet::new(),
            traffic: Traffic::default(),
            unconfirmed: BTreeSet::new(),
            isolated: BTreeSet::new(),
        };
        loop {
            let needs_list =
                || !state.unconfirmed.is_empty() || self.cache.needs_list(|it| self.covers(&state, it), self.kind);
            let event = tokio::select! {
                event = list_watch.next_or_list(needs_list) => event,
                () = tokio::time::sleep_until(warnings_deadline), if is_warning && state.first.is_some() => {
                    state.first.take().into_iter().for_each(FirstList::end);
                    continue;
                }
                Some(ended) = others.join_next() => match ended {
                    Ok(restored) => return restored,
                    Err(error) => std::panic::resume_unwind(Box::new(error)),
                },
            };
            if let Some(restored) = self.apply(&mut state, &event, list_watch.is_listing()) {
                return restored;
            }
            let (object, is_change) = match &event {
                Ok(Event::InitApply(object)) => (object, false),
                Ok(Event::Apply(object)) => (object, true),
                // A deletion carries the whole object too.
                Ok(Event::Delete(object)) if self.scope.is_none() => (object, true),
                _ => continue,
            };
            let sender = object.namespace().unwrap_or_default();
            let bytes = object.bytes().max(object.cost() / COST_PER_BYTE);
            if is_change {
                state.traffic.count_change(sender, bytes, Instant::now())
            } else {
                state.traffic.count_listed(sender, bytes)
            }
            let Some(namespace) = self.costly_namespace(&state, object) else {
                continue;
            };
            let is_unusable = object.bytes() > OBJECT_BYTES_MAX || !is_cacheable(&object.name_any());
            // The namespace's list may never finish, so no other namespace must wait for it.
            if self.scope.is_none() {
                info!(%namespace, kind = ?self.kind, "the namespace gets a watch of its own, so that its objects do not delay other namespaces");
                self.set_unlisted(&namespace);
                let version = if is_change { object.resource_version() } else { None };
                list_watch.exclude(&namespace, version);
                state.isolated.insert(namespace.clone());
                let isolated = Self {
                    scope: Some(namespace),
                    config: self.config.clone().page_size(ISOLATED_PAGE),
                    ..self.clone()
                };
                others.spawn(async move {
                    // An immediate list would only make the API server encode the same object again.
                    if is_unusable {
                        tokio::time::sleep(RELIST_INTERVAL_MIN).await;
                    }
                    isolated.run(None).await
                });
            } else if is_unusable || state.first.is_some() {
                if is_unusable {
                    warn!(%namespace, "a watch is suspended until {} {:.253} is deleted: the object is too large, or its name is too long \
                        or not ASCII", K::kind(&()), object.name_any());
                    list_watch.suspend();
                }
                self.set_unlisted(&namespace);
                state.first.take().into_iter().for_each(FirstList::end);
            }
        }
    }

    fn covers(&self, state: &WatchState, namespace: &str) -> bool {
        self.scope.as_ref().is_none_or(|only| only == namespace) && !state.isolated.contains(namespace)
    }

    /// Returns the object's namespace if that namespace could delay the listing of others. That is the case if the
    /// object is large or over the memory budget, if the namespace causes too much watch traffic, or if the object's
    /// name is overlong or not ASCII. An overlong name makes the URL of the list's next page invalid.
    fn costly_namespace(&self, state: &WatchState, object: &Unparsed<K>) -> Option<String> {
        object.namespace().filter(|namespace| {
            object.cost() >= LARGE
                || state.traffic.is_excessive(namespace)
                || !is_cacheable(&object.name_any())
                || self.cache.is_dropped(namespace, self.kind, &self.name(object))
        })
    }

    fn apply(
        &self,
        state: &mut WatchState,
        event: &watcher::Result<Event<Unparsed<K>>>,
        is_listing: bool,
    ) -> Option<StoreRestored> {
        let cache = &self.cache;
        let kind = self.kind;
        match event {
            Ok(Event::Init) => {
                state.list_started = cache.now();
                state.listed.clear();
                state.unconfirmed.clear();
                state.traffic = Traffic::default();
            }
            Ok(Event::InitApply(object)) => {
                let namespace = object.namespace().unwrap_or_default();
                let entry = self.entry(object)?;
                if let Some(before) = cache.version_before(&namespace, &entry, state.list_started) {
                    let object = format!("{} {namespace}/{}", K::kind(&()), entry.name);
                    return Some(StoreRestored {
                        object,
                        before,
                        now: entry.resource_version,
                    });
                }
                let name = entry.name.clone();
                self.put(&namespace, entry);
                if cache.entry(&namespace, kind, &name).is_some() {
                    state.listed.insert((namespace, name));
                }
            }
            Ok(Event::InitDone) => {
                let listed = std::mem::take(&mut state.listed);
                state.unconfirmed.retain(|key| !listed.contains(key));
                for namespace in cache.retain(|it| self.covers(state, it), kind, &listed, state.list_started) {
                    self.queue.push(&namespace);
                }
                if let Some(namespace) = &self.scope
                    && cache.unlisted().remove(&(namespace.clone(), kind))
                {
                    self.queue.push(namespace);
                }
                self.set_forbidden(false);
                state.first.take().into_iter().for_each(FirstList::end);
            }
            Ok(Event::Apply(object)) => {
                let entry = self.entry(object)?;
                let key = (object.namespace().unwrap_or_default(), entry.name.clone());
                self.put(&key.0, entry);
                if is_listing && cache.entry(&key.0, kind, &key.1).is_some() {
                    state.unconfirmed.insert(key);
                } else {
                    state.unconfirmed.remove(&key);
                }
            }
            Ok(Event::Delete(object)) => {
                let name = self.name(object);
                let [namespace, uid, version] =
                    [object.namespace(), object.uid(), object.resource_version()].map(Option::unwrap_or_default);
                if cache.record_deletion(&namespace, kind, &name, &uid, &version) {
                    state.unconfirmed.remove(&(namespace.clone(), name));
                    self.queue.push(&namespace);
                }
            }
            Err(error) => {
                warn!(?kind, "a watch was interrupted and resumes: {error}");
                // A namespace that was deleted has lost the operator's Role. The others do not wait for it.
                if self.scope.is_some() && is_forbidden(error) {
                    self.set_forbidden(true);
                    state.first.take().into_iter().for_each(FirstList::end);
                }
            }
        }
        None
    }

    /// Returns the name under which an object is cached. An Event is cached under the name of the object that it is
    /// about.
    fn name(&self, object: &Unparsed<K>) -> String {
        let entry = matches!(self.kind, Kind::Warning(_)).then(|| self.entry(object));
        entry.flatten().map_or_else(|| object.name_any(), |entry| entry.name)
    }

    fn entry(&self, object: &Unparsed<K>) -> Option<Entry> {
        if object.bytes() > OBJECT_BYTES_MAX {
            // The watch will be suspended, so even for a manifest the whole namespace must stop being reconciled.
            let why = format!(
                "its JSON exceeds {} MiB; the operator's log names any other such object",
                OBJECT_BYTES_MAX >> 20
            );
            return (!matches!(self.kind, Kind::Warning(_)))
                .then(|| Entry::of(object.meta(), Item::Unreadable(self.kind, why)));
        }
        match object.parse() {
            Ok(object) => (self.read)(&object),
            Err(why) => Some(Entry::of(object.meta(), Item::unreadable(self.kind, why.to_string())?)),
        }
    }

    fn put(&self, namespace: &str, entry: Entry) {
        if self.cache.put(namespace, entry) {
            self.queue.push(namespace);
        }
    }

    fn set_unlisted(&self, namespace: &str) {
        if self.cache.unlisted().insert((namespace.to_owned(), self.kind)) {
            self.queue.push(namespace);
        }
    }

    fn set_forbidden(&self, is_forbidden: bool) {
        let Some(namespace) = &self.scope else { return };
        let key = (namespace.clone(), self.kind);
        let is_changed = if is_forbidden {
            self.cache.forbidden().insert(key)
        } else {
            self.cache.forbidden().remove(&key)
        };
        if is_changed {
            self.queue.push(namespace);
        }
    }
}

/// A token for the initial list of one watch. The operator starts reconciling once `end` has been called on every
/// token.
pub(super) struct FirstList(Arc<AtomicUsize>, Arc<Notify>);

impl FirstList {
    pub(super) fn begin(outstanding: &Arc<AtomicUsize>, ended: &Arc<Notify>) -> Self {
        outstanding.fetch_add(1, Ordering::AcqRel);
        Self(Arc::clone(outstanding), Arc::clone(ended))
    }

    pub(super) fn end(self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
        self.1.notify_one();
    }
}

pub(super) fn is_forbidden(error: &watcher::Error) -> bool {
    matches!(error, watcher::Error::InitialListFailed(kube::Error::Api(status)) if status.is_forbidden())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Secret;
    use serde_json::json;

    use super::*;
    use crate::testing::PATIENCE;

    #[tokio::test]
    async fn namespace_is_isolated_when_its_small_objects_add_up() {
        for change in ["MODIFIED", "DELETED"] {
            let (uris, mut requested) = tokio::sync::mpsc::unbounded_channel();
            let server = tower::service_fn(move |request: hyper::Request<_>| {
                let metadata = json!({"namespace": "tenant", "name": "a", "resourceVersion": "2"});
                let object = json!({"metadata": metadata, "type": "x".repeat(400_000)});
                let text = if super::super::stall::is_watch(request.uri()) {
                    format!("{{\"type\": \"{change}\", \"object\": {object}}}\n").repeat(30)
                } else {
                    json!({"metadata": {"resourceVersion": "1"}, "items": []}).to_string()
                };
                std::future::ready(uris.send(request.uri().clone()).map(|()| hyper::Response::new(text)))
            });
            let reflector = Reflector::<Secret> {
                client: Client::new(server, ""),
                cache: Arc::default(),
                queue: Arc::default(),
                throttle: Arc::default(),
                kind: Kind::Secret,
                scope: None,
                config: watcher::Config::default(),
                read: Arc::new(|_| None),
            };
            let task = tokio::spawn(reflector.run(None));
            let isolated = async { while !requested.recv().await.unwrap().path().contains("/tenant/") {} };
            tokio::time::timeout(PATIENCE, isolated).await.expect(change);
            task.abort();
        }
    }
}
