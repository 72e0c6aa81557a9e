//! The watches: label-selected, Secrets as metadata, each object parsed by itself, so that one that cannot be read stalls no other namespace.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use althing_crds::v1alpha1::{Agency, Consortium, Group, Node};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    ConfigMap, Node as Machine, PersistentVolumeClaim, Pod, Secret, Service, ServiceAccount,
};
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::{ClusterResourceScope, NamespaceResourceScope};
use kube::core::PartialObjectMeta;
use kube::runtime::watcher;
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tracing::warn;

use super::World;
use super::item::{Entry, Item, Kind, Manifest, PodFacts, SecretFacts, StatefulSetFacts, child_entry};
use super::lists::{Lists, StorePutBack};
use super::machine::MachineFacts;
use super::warning::{WarningKind, warning};
use crate::child::ChildKind;
use crate::driver::Queue;
use crate::json::Unparsed;
use crate::names::label;

/// Objects in one page of a list. A page is in memory before any budget applies, and an object may have 1.5 MiB.
const PAGE: u32 = 20;

/// The watches of one operator.
#[derive(Debug)]
pub struct Watching {
    /// The tasks; one ends only when it sees that the store was put back.
    pub tasks: JoinSet<StorePutBack>,
    /// Watches that have not had their first complete list.
    outstanding: Arc<AtomicUsize>,
    /// Told of each first list.
    first_list: Arc<Notify>,
}

impl Watching {
    /// Returns when every watch has had its first complete list: before, what is not seen may still be there.
    pub fn listed(&self) -> impl Future<Output = ()> + use<> {
        let (outstanding, first_list) = (Arc::clone(&self.outstanding), Arc::clone(&self.first_list));
        async move {
            while outstanding.load(Ordering::Acquire) > 0 {
                first_list.notified().await;
            }
        }
    }

    /// A view for the readiness probe: how many watches have not had their first complete list.
    pub fn outstanding(&self) -> Arc<AtomicUsize> {
        Arc::clone(&self.outstanding)
    }
}

/// The cluster-wide scope and the timeout of the watches.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    /// Whether the cluster's machines are watched.
    pub machines: bool,
    /// Seconds after which a watch is begun anew.
    pub seconds: u32,
}

/// Starts every watch: over all namespaces, or over each of the given ones.
pub fn start(
    client: &Client,
    namespaces: &[String],
    extent: &Extent,
    world: &Arc<World>,
    queue: &Arc<Queue>,
) -> Watching {
    let mut starter = Starter {
        client: client.clone(),
        seconds: extent.seconds,
        world: Arc::clone(world),
        queue: Arc::clone(queue),
        watching: Watching {
            tasks: JoinSet::new(),
            outstanding: Arc::default(),
            first_list: Arc::default(),
        },
    };
    let scopes = match namespaces {
        [] => vec![None],
        list => list.iter().cloned().map(Some).collect(),
    };
    for scope in scopes {
        starter.scope(scope.as_deref());
    }
    if extent.machines {
        starter.machines();
    }
    starter.watching
}

struct Starter {
    client: Client,
    seconds: u32,
    world: Arc<World>,
    queue: Arc<Queue>,
    watching: Watching,
}

impl Starter {
    fn scope(&mut self, scope: Option<&str>) {
        self.manifests::<Consortium>(scope, Kind::Consortium, Item::Consortium);
        self.manifests::<Agency>(scope, Kind::Agency, Item::Agency);
        self.manifests::<Group>(scope, Kind::Group, Item::Group);
        self.manifests::<Node>(scope, Kind::Node, Item::Node);
        self.children::<ServiceAccount>(scope, ChildKind::ServiceAccount);
        self.children::<Service>(scope, ChildKind::Service);
        self.children::<ConfigMap>(scope, ChildKind::ConfigMap);
        self.children::<PersistentVolumeClaim>(scope, ChildKind::PersistentVolumeClaim);
        self.children::<NetworkPolicy>(scope, ChildKind::NetworkPolicy);
        self.children::<PodDisruptionBudget>(scope, ChildKind::PodDisruptionBudget);
        let api = self.api::<StatefulSet>(scope);
        let config = self.owned();
        self.watch(scope, Kind::Child(ChildKind::StatefulSet), api, config, stateful_set);
        let api = self.api::<PartialObjectMeta<Secret>>(scope);
        let config = self.owned();
        self.watch(scope, Kind::Secret, api, config, |secret| {
            Some(Entry::of(
                &secret.metadata,
                Item::Secret(SecretFacts::of(&secret.metadata)),
            ))
        });
        let api = self.api::<Pod>(scope);
        let config = self.owned();
        self.watch(scope, Kind::Pod, api, config, |pod: &Pod| {
            Some(Entry::of(&pod.metadata, Item::Pod(Box::new(PodFacts::of(pod)))))
        });
        for kind in WarningKind::ALL {
            let (reason, regarding) = kind.events();
            let fields = format!("reason={reason},regarding.kind={regarding}");
            let (api, config) = (self.api::<Event>(scope), self.all().fields(&fields));
            self.watch(scope, Kind::Warning(kind), api, config, move |event| {
                warning(kind, event)
            });
        }
    }

    fn all(&self) -> watcher::Config {
        watcher::Config::default().timeout(self.seconds).page_size(PAGE)
    }

    fn owned(&self) -> watcher::Config {
        self.all().labels(&format!("{}={}", label::MANAGED_BY, label::ALTHING))
    }

    fn api<K>(&self, scope: Option<&str>) -> Api<Unparsed<K>>
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
    {
        match scope {
            Some(namespace) => Api::namespaced(self.client.clone(), namespace),
            None => Api::all(self.client.clone()),
        }
    }

    fn manifests<K>(&mut self, scope: Option<&str>, kind: Kind, item: fn(Manifest<K>) -> Item)
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
            + DeserializeOwned
            + Clone
            + Debug
            + Send
            + Sync
            + 'static,
    {
        let api = self.api::<K>(scope);
        let config = self.all();
        self.watch(scope, kind, api, config, move |object: &K| {
            let mut manifest = Box::new(object.clone());
            manifest.meta_mut().managed_fields = None;
            Some(Entry::of(object.meta(), item(Ok(manifest))))
        });
    }

    fn children<K>(&mut self, scope: Option<&str>, kind: ChildKind)
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
            + DeserializeOwned
            + Serialize
            + Clone
            + Debug
            + Send
            + Sync
            + 'static,
    {
        let api = self.api::<K>(scope);
        let config = self.owned();
        self.watch(scope, Kind::Child(kind), api, config, move |object: &K| {
            child(kind, object, None)
        });
    }

    /// One watch: into the world, and the namespace into the queue.
    fn watch<K>(
        &mut self,
        scope: Option<&str>,
        kind: Kind,
        api: Api<Unparsed<K>>,
        config: watcher::Config,
        read: impl Fn(&K) -> Option<Entry> + Send + 'static,
    ) where
        K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug + Send + Sync + 'static,
    {
        let read = move |object: &Unparsed<K>| match object.parse() {
            Ok(object) => read(&object),
            Err(why) => Some(Entry::of(object.meta(), Item::unreadable(kind, why)?)),
        };
        let mut first = Some(FirstList::of(&self.watching));
        let (world, queue) = (Arc::clone(&self.world), Arc::clone(&self.queue));
        let scope = scope.map(str::to_owned);
        self.watching.tasks.spawn(async move {
            let (mut asked, mut listed) = (world.now(), BTreeSet::new());
            let mut lists = Lists::new(api, config);
            loop {
                match lists.next_or_list(|| world.needs_list(scope.as_deref(), kind)).await {
                    Ok(watcher::Event::Init) => {
                        asked = world.now();
                        listed.clear();
                    }
                    Ok(watcher::Event::InitApply(object)) => {
                        let entry = read(&object);
                        let namespace = object.namespace().unwrap_or_default();
                        if let Some(entry) = &entry
                            && let Some(before) = world.version_before(&namespace, entry, asked)
                        {
                            return StorePutBack {
                                object: format!("{} {namespace}/{}", K::kind(&()), entry.name),
                                before,
                                now: entry.resource_version.clone(),
                            };
                        }
                        listed.insert((namespace, kept_as(&object, entry.as_ref())));
                        take_in(&world, &queue, &object, entry);
                    }
                    Ok(watcher::Event::InitDone) => {
                        for namespace in world.retain(scope.as_deref(), kind, &listed, asked) {
                            queue.push(&namespace);
                        }
                        set_forbidden(&world, &queue, scope.as_deref(), kind, false);
                        first.take().into_iter().for_each(FirstList::end);
                    }
                    Ok(watcher::Event::Apply(object)) => take_in(&world, &queue, &object, read(&object)),
                    Ok(watcher::Event::Delete(object)) => {
                        let namespace = object.namespace().unwrap_or_default();
                        let name = kept_as(&object, read(&object).as_ref());
                        if world.end(
                            &namespace,
                            kind,
                            &name,
                            &object.uid().unwrap_or_default(),
                            &object.resource_version().unwrap_or_default(),
                        ) {
                            queue.push(&namespace);
                        }
                    }
                    Err(error) => {
                        warn!(?kind, "a watch was interrupted and goes on: {error}");
                        // A namespace that was deleted has lost the operator's Role. The others do not wait for it.
                        if let Some(first) = first.take_if(|_| scope.is_some() && is_forbidden(&error)) {
                            set_forbidden(&world, &queue, scope.as_deref(), kind, true);
                            first.end();
                        }
                    }
                }
            }
        });
    }

    /// Machines are only asked whether they take new pods: before a drain, the budget of one node at a time is opened.
    fn machines(&mut self) {
        let mut lists = Lists::new(cluster_api::<Machine>(&self.client), self.all());
        let (world, queue) = (Arc::clone(&self.world), Arc::clone(&self.queue));
        self.watching.tasks.spawn(async move {
            let set = |name: &str, facts: MachineFacts| {
                if world.set_machine(name, facts) {
                    world
                        .namespaces_on(name)
                        .iter()
                        .for_each(|namespace| queue.push(namespace));
                }
            };
            // A machine that a complete list lacks was deleted while nobody watched.
            let mut unlisted = std::collections::BTreeMap::new();
            loop {
                match lists.next().await {
                    Ok(watcher::Event::Init) => unlisted = Arc::unwrap_or_clone(world.machines()),
                    Ok(watcher::Event::Apply(machine) | watcher::Event::InitApply(machine)) => {
                        unlisted.remove(&machine.name_any());
                        set(&machine.name_any(), MachineFacts::of(&machine));
                    }
                    Ok(watcher::Event::InitDone) => unlisted.keys().for_each(|name| set(name, MachineFacts::default())),
                    Ok(watcher::Event::Delete(machine)) => set(&machine.name_any(), MachineFacts::default()),
                    Err(error) => warn!("the watch over machines was interrupted and goes on: {error}"),
                }
            }
        });
    }
}

/// A first list for which the start of the operator waits.
struct FirstList(Arc<AtomicUsize>, Arc<Notify>);

impl FirstList {
    fn of(watching: &Watching) -> Self {
        watching.outstanding.fetch_add(1, Ordering::AcqRel);
        Self(Arc::clone(&watching.outstanding), Arc::clone(&watching.first_list))
    }

    fn end(self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
        self.1.notify_one();
    }
}

fn is_forbidden(error: &watcher::Error) -> bool {
    matches!(error, watcher::Error::InitialListFailed(kube::Error::Api(status)) if status.is_forbidden())
}

fn set_forbidden(world: &World, queue: &Queue, scope: Option<&str>, kind: Kind, is_forbidden: bool) {
    let Some(namespace) = scope else { return };
    let key = (namespace.to_owned(), kind);
    let is_news = match is_forbidden {
        true => world.forbidden().insert(key),
        false => world.forbidden().remove(&key),
    };
    if is_news {
        queue.push(namespace);
    }
}

fn cluster_api<K: Resource<Scope = ClusterResourceScope, DynamicType = ()>>(client: &Client) -> Api<K> {
    Api::all(client.clone())
}

/// The name under which the world keeps an object: its own, or that of the child it is about.
fn kept_as<K: Resource<DynamicType = ()>>(object: &K, entry: Option<&Entry>) -> String {
    entry.map_or_else(|| object.name_any(), |entry| entry.name.clone())
}

fn take_in<K: Resource<DynamicType = ()>>(world: &World, queue: &Queue, object: &K, entry: Option<Entry>) {
    let namespace = object.namespace().unwrap_or_default();
    if let Some(entry) = entry
        && world.put(&namespace, entry)
    {
        queue.push(&namespace);
    }
}

fn stateful_set(set: &StatefulSet) -> Option<Entry> {
    child(ChildKind::StatefulSet, set, Some(StatefulSetFacts::of(set)))
}

fn child<K: Serialize>(kind: ChildKind, object: &K, facts: Option<StatefulSetFacts>) -> Option<Entry> {
    let object = serde_json::from_value(serde_json::to_value(object).ok()?).ok()?;
    child_entry(kind, object, facts)
}
