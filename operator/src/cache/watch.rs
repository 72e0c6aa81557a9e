//! Starts the watches for manifests, generated objects, pods, warning Events and machines.
//!
//! Generated objects and pods are selected by the operator's label, and only the metadata of Secrets is requested. Each
//! object is parsed separately, so an unreadable one does not stall other namespaces.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use althing_crds::{Kind as ManifestKind, v1alpha1};
use althing_planner::manifest::Manifest;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    ConfigMap, Node as Machine, PersistentVolumeClaim, Pod, Secret, Service, ServiceAccount,
};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::core::PartialObjectMeta;
use kube::runtime::watcher;
use kube::{Api, Client, ResourceExt};
use serde::Serialize;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tracing::warn;

use super::item::{Entry, Item, Kind, ObservedPod, ObservedStatefulSet, SecretMetadata, child_entry};
use super::list_watch::{ListWatch, StoreRestored};
use super::machine::ObservedMachine;
use super::reflector::{FirstList, Reflector, WatchedResource, is_forbidden};
use super::store::ObjectCache;
use super::warning::{WarningKind, warning};
use crate::child::ChildKind;
use crate::names::label;
use crate::queue::Queue;

/// The number of objects in one page of a list. It is small because a page is held in memory as a whole and must fit
/// into the size limit of a response, while a node's ConfigMap can have 1 MiB.
const PAGE: u32 = 20;

/// A handle to the operator's running watches.
#[derive(Debug)]
pub struct Watches {
    /// The tasks that run the watches. A task returns only when it detects that etcd was restored from a backup.
    pub tasks: JoinSet<StoreRestored>,
    /// The number of watches that have not finished their initial list.
    outstanding: Arc<AtomicUsize>,
    /// Notified whenever a watch finishes its initial list.
    first_list: Arc<Notify>,
}

impl Watches {
    /// Waits until the watches have finished their initial lists. It does not wait for slow lists of Events.
    pub fn listed(&self) -> impl Future<Output = ()> + use<> {
        let outstanding = Arc::clone(&self.outstanding);
        let first_list = Arc::clone(&self.first_list);
        async move {
            while outstanding.load(Ordering::Acquire) > 0 {
                first_list.notified().await;
            }
        }
    }

    /// Returns the shared count of watches that have not finished their initial list, for the readiness probe.
    pub fn outstanding(&self) -> Arc<AtomicUsize> {
        Arc::clone(&self.outstanding)
    }
}

/// The options for starting the operator's watches.
#[derive(Clone, Copy, Debug)]
pub struct WatchOptions {
    /// Whether to watch the cluster's machines (Kubernetes nodes).
    pub machines: bool,
    /// The timeout of a watch request in seconds, after which the watch reconnects.
    pub seconds: u32,
}

/// Starts all watches for each of `namespaces`, or for the whole cluster if the slice is empty. The watches fill
/// `cache` and push changed namespaces to `queue`.
pub fn start(
    client: &Client,
    namespaces: &[String],
    options: &WatchOptions,
    cache: &Arc<ObjectCache>,
    queue: &Arc<Queue>,
) -> Watches {
    let mut builder = WatchBuilder {
        client: client.clone(),
        seconds: options.seconds,
        cache: Arc::clone(cache),
        queue: Arc::clone(queue),
        watches: Watches {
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
        builder.scope(scope.as_deref());
    }
    if options.machines {
        builder.machines();
        let claims = super::karpenter::follow(client.clone(), Arc::clone(cache), Arc::clone(queue));
        builder.watches.tasks.spawn(claims);
    }
    builder.watches
}

struct WatchBuilder {
    client: Client,
    seconds: u32,
    cache: Arc<ObjectCache>,
    queue: Arc<Queue>,
    watches: Watches,
}

impl WatchBuilder {
    fn scope(&mut self, scope: Option<&str>) {
        macro_rules! watch_manifests {
            ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
                $(self.manifests::<v1alpha1::$kind>(scope, ManifestKind::$kind);)*
            };
        }
        althing_crds::kinds!(watch_manifests);
        self.children::<ServiceAccount>(scope, ChildKind::ServiceAccount);
        self.children::<Service>(scope, ChildKind::Service);
        self.children::<ConfigMap>(scope, ChildKind::ConfigMap);
        self.children::<PersistentVolumeClaim>(scope, ChildKind::PersistentVolumeClaim);
        self.children::<NetworkPolicy>(scope, ChildKind::NetworkPolicy);
        self.children::<PodDisruptionBudget>(scope, ChildKind::PodDisruptionBudget);
        self.children::<RoleBinding>(scope, ChildKind::RoleBinding);
        self.watch(scope, Kind::Child(ChildKind::StatefulSet), self.owned(), stateful_set);
        self.watch(
            scope,
            Kind::Secret,
            self.owned(),
            |secret: &PartialObjectMeta<Secret>| {
                Some(Entry::of(
                    &secret.metadata,
                    Item::Secret(SecretMetadata::of(&secret.metadata)),
                ))
            },
        );
        self.watch(scope, Kind::Pod, self.owned(), |pod: &Pod| {
            Some(Entry::of(&pod.metadata, Item::Pod(Box::new(ObservedPod::of(pod)))))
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

    fn manifests<K: WatchedResource + Into<Manifest>>(&mut self, scope: Option<&str>, kind: ManifestKind) {
        self.watch(scope, Kind::Manifest(kind), self.all(), move |object: &K| {
            let mut manifest = object.clone();
            manifest.meta_mut().managed_fields = None;
            Some(Entry::of(object.meta(), Item::Manifest(manifest.into())))
        });
    }

    fn children<K: WatchedResource + Serialize>(&mut self, scope: Option<&str>, kind: ChildKind) {
        self.watch(scope, Kind::Child(kind), self.owned(), move |object: &K| {
            child(kind, object, None)
        });
    }

    fn watch<K: WatchedResource>(
        &mut self,
        scope: Option<&str>,
        kind: Kind,
        config: watcher::Config,
        read: impl Fn(&K) -> Option<Entry> + Send + Sync + 'static,
    ) {
        let reflector = self.reflector(scope, kind, config, read);
        let first = FirstList::begin(&self.watches.outstanding, &self.watches.first_list);
        self.watches.tasks.spawn(reflector.run(first));
    }

    fn reflector<K: WatchedResource>(
        &self,
        scope: Option<&str>,
        kind: Kind,
        config: watcher::Config,
        read: impl Fn(&K) -> Option<Entry> + Send + Sync + 'static,
    ) -> Reflector<K> {
        Reflector {
            client: self.client.clone(),
            cache: Arc::clone(&self.cache),
            queue: Arc::clone(&self.queue),
            kind,
            scope: scope.map(str::to_owned),
            config,
            read: Box::new(read),
        }
    }

    /// Starts the watch of the cluster's machines. It reveals drains, during which the operator allows the eviction of
    /// one ledger node at a time.
    fn machines(&mut self) {
        let mut list_watch = ListWatch::new(Api::<Machine>::all(self.client.clone()), self.all());
        // Startup waits for this list. An unknown machine counts as schedulable, so an earlier plan could delete a pod
        // whose replacement cannot start.
        let mut first = Some(FirstList::begin(&self.watches.outstanding, &self.watches.first_list));
        let cache = Arc::clone(&self.cache);
        let queue = Arc::clone(&self.queue);
        self.watches.tasks.spawn(async move {
            let set = |name: &str, summary: ObservedMachine| {
                if cache.set_machine(name, summary) {
                    cache
                        .namespaces_on(name)
                        .iter()
                        .for_each(|namespace| queue.push(namespace));
                }
            };
            // A machine that a complete list lacks was deleted while the watch was interrupted.
            let mut unlisted = std::collections::BTreeMap::new();
            loop {
                let event = list_watch.next().await;
                if matches!(event, Ok(watcher::Event::InitDone)) || event.as_ref().is_err_and(is_forbidden) {
                    first.take().into_iter().for_each(FirstList::end);
                }
                match event {
                    Ok(watcher::Event::Init) => unlisted = Arc::unwrap_or_clone(cache.machines()),
                    Ok(watcher::Event::Apply(machine) | watcher::Event::InitApply(machine)) => {
                        unlisted.remove(&machine.name_any());
                        set(&machine.name_any(), ObservedMachine::of(&machine));
                    }
                    Ok(watcher::Event::InitDone) => {
                        unlisted.keys().for_each(|name| set(name, ObservedMachine::default()))
                    }
                    Ok(watcher::Event::Delete(machine)) => set(&machine.name_any(), ObservedMachine::default()),
                    Err(error) => warn!("the watch over machines was interrupted and resumes: {error}"),
                }
            }
        });
    }
}

fn stateful_set(set: &StatefulSet) -> Option<Entry> {
    child(ChildKind::StatefulSet, set, Some(ObservedStatefulSet::of(set)))
}

fn child<K: Serialize>(kind: ChildKind, object: &K, summary: Option<ObservedStatefulSet>) -> Option<Entry> {
    let object = serde_json::from_value(serde_json::to_value(object).ok()?).ok()?;
    child_entry(kind, object, summary)
}

#[cfg(test)]
mod tests {
    use super::super::stall::is_watch;
    use super::*;
    use crate::testing::PATIENCE;

    #[tokio::test]
    async fn start_waits_for_machines_but_not_for_slow_events() {
        let machines_gate = Arc::new(Notify::new());
        let gate = Arc::clone(&machines_gate);
        let server = tower::service_fn(move |request: hyper::Request<_>| {
            let machines_gate = Arc::clone(&gate);
            let uri = request.uri().clone();
            async move {
                if uri.path().ends_with("/events") || is_watch(&uri) {
                    std::future::pending::<()>().await;
                } else if uri.path() == "/api/v1/nodes" {
                    machines_gate.notified().await;
                }
                let list = r#"{"metadata": {"resourceVersion": "1"}, "items": []}"#;
                Ok::<_, tower::BoxError>(hyper::Response::new(list.to_owned()))
            }
        });
        let options = WatchOptions {
            machines: true,
            seconds: 60,
        };
        let watches = start(
            &Client::new(server, ""),
            &[],
            &options,
            &Arc::default(),
            &Arc::default(),
        );
        let outstanding = || watches.outstanding.load(Ordering::Acquire);
        let scenario = async {
            while outstanding() > 1 {
                watches.first_list.notified().await;
            }
            assert_eq!(outstanding(), 1);
            machines_gate.notify_one();
            watches.listed().await;
        };
        tokio::time::timeout(PATIENCE, scenario).await.unwrap();
    }
}
