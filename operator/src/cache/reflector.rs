//! Runs the watch for one kind: stores its objects in the cache, and enqueues their namespaces for reconciliation.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use kube::runtime::watcher::{self, Event};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::sync::Notify;
use tracing::warn;

use super::item::{Entry, Item, Kind, LogicalTime};
use super::list_watch::{ListWatch, StoreRestored};
use super::stall::detect_stalls;
use super::store::ObjectCache;
use crate::queue::Queue;
use crate::unparsed::Unparsed;

/// How long the operator's startup waits for the initial list of Events. Events only explain why a pod fails, and
/// listing them is slow in a cluster that has many, because the API server does not cache them.
const WARNINGS_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a new watch may take to show the objects that were created during its list, before another list is made.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(15);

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

type ToEntry<K> = Box<dyn Fn(&K) -> Option<Entry> + Send + Sync>;

/// Keeps the cache up to date with the objects of one kind, and enqueues the namespaces in which they change.
pub(super) struct Reflector<K> {
    pub client: Client,
    pub cache: Arc<ObjectCache>,
    pub queue: Arc<Queue>,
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
    /// The namespace and name of each object that the previous watch delivered during a list, and that neither a list
    /// nor the new watch has shown since. The previous watch may have ended just before the object's deletion, so
    /// another list must check that it still exists.
    unconfirmed: BTreeSet<(String, String)>,
}

impl<K: WatchedResource> Reflector<K> {
    /// Runs the watch until it detects that etcd was restored. `first` tells the operator's startup that the initial
    /// list has finished.
    pub(super) async fn run(self, first: FirstList) -> StoreRestored {
        let is_warning = matches!(self.kind, Kind::Warning(_));
        let warnings_deadline = tokio::time::Instant::now() + WARNINGS_TIMEOUT;
        let client = detect_stalls(self.client.clone(), &self.config);
        let api = match &self.scope {
            Some(namespace) => Api::namespaced(client, namespace),
            None => Api::all(client),
        };
        let mut list_watch = ListWatch::new(api, self.config.clone());
        let mut state = WatchState {
            first: Some(first),
            list_started: self.cache.now(),
            listed: BTreeSet::new(),
            unconfirmed: BTreeSet::new(),
        };
        let mut confirmation_deadline = tokio::time::Instant::now();
        loop {
            let awaits_confirmation = !state.unconfirmed.is_empty() && !list_watch.is_listing();
            tokio::select! {
                event = list_watch.next() => {
                    if let Some(restored) = self.apply(&mut state, &event, list_watch.is_listing()) {
                        return restored;
                    }
                    if matches!(event, Ok(Event::InitDone)) {
                        confirmation_deadline = tokio::time::Instant::now() + CONFIRMATION_TIMEOUT;
                    }
                }
                () = tokio::time::sleep_until(confirmation_deadline), if awaits_confirmation => list_watch.list_now(),
                () = tokio::time::sleep_until(warnings_deadline), if is_warning && state.first.is_some() => {
                    state.first.take().into_iter().for_each(FirstList::end);
                }
            }
        }
    }

    fn covers(&self, namespace: &str) -> bool {
        self.scope.as_ref().is_none_or(|only| only == namespace)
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
                state.listed.insert((namespace.clone(), entry.name.clone()));
                self.put(&namespace, entry);
            }
            Ok(Event::InitDone) => {
                let listed = std::mem::take(&mut state.listed);
                state.unconfirmed.retain(|key| !listed.contains(key));
                for namespace in cache.retain(|it| self.covers(it), kind, &listed, state.list_started) {
                    self.queue.push(&namespace);
                }
                self.set_forbidden(false);
                state.first.take().into_iter().for_each(FirstList::end);
            }
            Ok(Event::Apply(object)) => {
                let entry = self.entry(object)?;
                let key = (object.namespace().unwrap_or_default(), entry.name.clone());
                self.put(&key.0, entry);
                if is_listing {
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
                    self.queue.push(&namespace);
                }
                state.unconfirmed.remove(&(namespace, name));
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
        match object.parse() {
            Ok(object) => (self.read)(&object),
            Err(why) => Some(Entry::of(object.meta(), Item::unreadable(self.kind, why)?)),
        }
    }

    fn put(&self, namespace: &str, entry: Entry) {
        if self.cache.put(namespace, entry) {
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
