//! One watch of one kind: its objects go into the world, and their namespaces into the queue.
//!
//! In a watch of all namespaces every change waits behind the bytes before it. A namespace that sends large objects, or exceeds its budget, is
//! therefore moved to a watch of its own for as long as the process runs (ADR 0046).

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::FutureExt;
use futures::future::BoxFuture;
use k8s_openapi::NamespaceResourceScope;
use kube::runtime::watcher::{self, Event};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tracing::{info, warn};

use super::World;
use super::item::{Entry, Item, Kind, Moment};
use super::lists::{Lists, StorePutBack};
use crate::driver::Queue;
use crate::json::Unparsed;

/// The cost from which an object is large. A page of smaller ones stays within the bound on responses.
const LARGE: usize = 512 << 10;
/// Objects in a page of an isolated namespace. Many such lists may run at once.
const ISOLATED_PAGE: u32 = 1;

pub(super) trait Watched:
    Resource<Scope = NamespaceResourceScope, DynamicType = ()> + DeserializeOwned + Clone + Debug + Send + Sync + 'static
{
}

impl<K> Watched for K where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
        + DeserializeOwned
        + Clone
        + Debug
        + Send
        + Sync
        + 'static
{
}

type Read<K> = Arc<dyn Fn(&K) -> Option<Entry> + Send + Sync>;

#[derive(Clone)]
pub(super) struct Feed<K> {
    pub client: Client,
    pub world: Arc<World>,
    pub queue: Arc<Queue>,
    pub kind: Kind,
    /// None for all namespaces.
    pub scope: Option<String>,
    pub config: watcher::Config,
    pub read: Read<K>,
}

struct Progress {
    first: Option<FirstList>,
    /// The moment before the current list was requested.
    asked: Moment,
    listed: BTreeSet<(String, String)>,
    isolated: BTreeSet<String>,
}

impl<K: Watched> Feed<K> {
    /// Boxed, because it starts itself for each isolated namespace.
    pub(super) fn run(self, first: Option<FirstList>) -> BoxFuture<'static, StorePutBack> {
        self.follow(first).boxed()
    }

    async fn follow(self, first: Option<FirstList>) -> StorePutBack {
        let api = match &self.scope {
            Some(namespace) => Api::namespaced(self.client.clone(), namespace),
            None => Api::all(self.client.clone()),
        };
        let (mut lists, mut others) = (Lists::new(api, self.config.clone()), JoinSet::new());
        let mut progress = Progress {
            first,
            asked: self.world.now(),
            listed: BTreeSet::new(),
            isolated: BTreeSet::new(),
        };
        loop {
            let needs_list = || self.world.needs_list(|it| self.covers(&progress, it), self.kind);
            let event = tokio::select! {
                event = lists.next_or_list(needs_list) => event,
                Some(ended) = others.join_next() => match ended {
                    Ok(put_back) => return put_back,
                    Err(error) => std::panic::resume_unwind(Box::new(error)),
                },
            };
            if let Some(put_back) = self.apply(&mut progress, &event) {
                return put_back;
            }
            if let Ok(Event::Apply(object) | Event::InitApply(object)) = &event
                && let Some(namespace) = self.heavy_namespace(object)
            {
                info!(%namespace, kind = ?self.kind, "the namespace gets a watch of its own");
                lists.exclude(&namespace);
                progress.isolated.insert(namespace.clone());
                // No plan may be made from a part of the namespace.
                let first = progress.first.as_ref().map(FirstList::another);
                others.spawn(
                    Self {
                        scope: Some(namespace),
                        config: self.config.clone().page_size(ISOLATED_PAGE),
                        ..self.clone()
                    }
                    .run(first),
                );
            }
        }
    }

    fn covers(&self, progress: &Progress, namespace: &str) -> bool {
        self.scope.as_ref().is_none_or(|only| only == namespace) && !progress.isolated.contains(namespace)
    }

    fn heavy_namespace(&self, object: &Unparsed<K>) -> Option<String> {
        let namespace = object.namespace().filter(|_| self.scope.is_none())?;
        let entry = self.world.entry(&namespace, self.kind, &self.name(object));
        (object.cost() >= LARGE || entry.is_some_and(|it| matches!(it.item, Item::Dropped(_)))).then_some(namespace)
    }

    fn apply(&self, progress: &mut Progress, event: &watcher::Result<Event<Unparsed<K>>>) -> Option<StorePutBack> {
        let (world, kind) = (&self.world, self.kind);
        match event {
            Ok(Event::Init) => {
                progress.asked = world.now();
                progress.listed.clear();
            }
            Ok(Event::InitApply(object)) => {
                let (namespace, entry) = (object.namespace().unwrap_or_default(), self.entry(object)?);
                if let Some(before) = world.version_before(&namespace, &entry, progress.asked) {
                    let object = format!("{} {namespace}/{}", K::kind(&()), entry.name);
                    return Some(StorePutBack {
                        object,
                        before,
                        now: entry.resource_version,
                    });
                }
                progress.listed.insert((namespace.clone(), entry.name.clone()));
                self.put(&namespace, entry);
            }
            Ok(Event::InitDone) => {
                for namespace in world.retain(|it| self.covers(progress, it), kind, &progress.listed, progress.asked) {
                    self.queue.push(&namespace);
                }
                self.set_forbidden(false);
                progress.first.take().into_iter().for_each(FirstList::end);
            }
            Ok(Event::Apply(object)) => self.put(&object.namespace().unwrap_or_default(), self.entry(object)?),
            Ok(Event::Delete(object)) => {
                let name = self.name(object);
                let [namespace, uid, version] =
                    [object.namespace(), object.uid(), object.resource_version()].map(Option::unwrap_or_default);
                if world.end(&namespace, kind, &name, &uid, &version) {
                    self.queue.push(&namespace);
                }
            }
            Err(error) => {
                warn!(?kind, "a watch was interrupted and goes on: {error}");
                // A namespace that was deleted has lost the operator's Role. The others do not wait for it.
                if self.scope.is_some() && is_forbidden(error) {
                    self.set_forbidden(true);
                    progress.first.take().into_iter().for_each(FirstList::end);
                }
            }
        }
        None
    }

    /// An event is kept under the name of the object that it is about.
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
        if self.world.put(namespace, entry) {
            self.queue.push(namespace);
        }
    }

    fn set_forbidden(&self, is_forbidden: bool) {
        let Some(namespace) = &self.scope else { return };
        let key = (namespace.clone(), self.kind);
        let is_news = match is_forbidden {
            true => self.world.forbidden().insert(key),
            false => self.world.forbidden().remove(&key),
        };
        if is_news {
            self.queue.push(namespace);
        }
    }
}

/// A first list for which the start of the operator waits.
pub(super) struct FirstList(Arc<AtomicUsize>, Arc<Notify>);

impl FirstList {
    pub(super) fn begin(outstanding: &Arc<AtomicUsize>, ended: &Arc<Notify>) -> Self {
        outstanding.fetch_add(1, Ordering::AcqRel);
        Self(Arc::clone(outstanding), Arc::clone(ended))
    }

    fn another(&self) -> Self {
        Self::begin(&self.0, &self.1)
    }

    fn end(self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
        self.1.notify_one();
    }
}

fn is_forbidden(error: &watcher::Error) -> bool {
    matches!(error, watcher::Error::InitialListFailed(kube::Error::Api(status)) if status.is_forbidden())
}
