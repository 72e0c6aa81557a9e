//! The watches: label-selected, Secrets as metadata, each object parsed by itself, so that one that cannot be read stalls no other namespace.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use althing_crds::v1alpha1::{Agency, Consortium, Group, Node};
use k8s_openapi::ClusterResourceScope;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    ConfigMap, Node as Machine, PersistentVolumeClaim, Pod, Secret, Service, ServiceAccount,
};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::core::PartialObjectMeta;
use kube::runtime::watcher;
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tracing::warn;

use super::World;
use super::feed::{Feed, FirstList, Watched};
use super::item::{Entry, Item, Kind, Manifest, PodFacts, SecretFacts, StatefulSetFacts, child_entry};
use super::lists::{Lists, StorePutBack};
use super::machine::MachineFacts;
use super::warning::{WarningKind, warning};
use crate::child::ChildKind;
use crate::driver::Queue;
use crate::names::label;

/// Objects in one page of a list. A page is in memory before any budget applies; `lists` shortens one that is too long.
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
        self.watch(scope, Kind::Child(ChildKind::StatefulSet), self.owned(), stateful_set);
        self.watch(
            scope,
            Kind::Secret,
            self.owned(),
            |secret: &PartialObjectMeta<Secret>| {
                Some(Entry::of(
                    &secret.metadata,
                    Item::Secret(SecretFacts::of(&secret.metadata)),
                ))
            },
        );
        self.watch(scope, Kind::Pod, self.owned(), |pod: &Pod| {
            Some(Entry::of(&pod.metadata, Item::Pod(Box::new(PodFacts::of(pod)))))
        });
        for kind in WarningKind::ALL {
            let (reason, regarding) = kind.events();
            let fields = format!("reason={reason},regarding.kind={regarding}");

            self.watch(scope, Kind::Warning(kind), self.all().fields(&fields), move |event| {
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

    fn manifests<K: Watched>(&mut self, scope: Option<&str>, kind: Kind, item: fn(Manifest<K>) -> Item) {
        self.watch(scope, kind, self.all(), move |object: &K| {
            let mut manifest = Box::new(object.clone());
            manifest.meta_mut().managed_fields = None;
            Some(Entry::of(object.meta(), item(Ok(manifest))))
        });
    }

    fn children<K: Watched + Serialize>(&mut self, scope: Option<&str>, kind: ChildKind) {
        self.watch(scope, Kind::Child(kind), self.owned(), move |object: &K| {
            child(kind, object, None)
        });
    }

    fn watch<K: Watched>(
        &mut self,
        scope: Option<&str>,
        kind: Kind,
        config: watcher::Config,
        read: impl Fn(&K) -> Option<Entry> + Send + Sync + 'static,
    ) {
        let feed = Feed {
            client: self.client.clone(),
            world: Arc::clone(&self.world),
            queue: Arc::clone(&self.queue),
            kind,
            scope: scope.map(str::to_owned),
            config,
            read: Arc::new(read),
        };
        let first = FirstList::begin(&self.watching.outstanding, &self.watching.first_list);
        self.watching.tasks.spawn(feed.run(Some(first)));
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

fn cluster_api<K: Resource<Scope = ClusterResourceScope, DynamicType = ()>>(client: &Client) -> Api<K> {
    Api::all(client.clone())
}

fn stateful_set(set: &StatefulSet) -> Option<Entry> {
    child(ChildKind::StatefulSet, set, Some(StatefulSetFacts::of(set)))
}

fn child<K: Serialize>(kind: ChildKind, object: &K, facts: Option<StatefulSetFacts>) -> Option<Entry> {
    let object = serde_json::from_value(serde_json::to_value(object).ok()?).ok()?;
    child_entry(kind, object, facts)
}
