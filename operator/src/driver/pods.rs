//! Deletes outdated pods, so that their StatefulSets recreate them. The `replacement` module selects the pods.
//!
//! Running pods are deleted one at a time, and only if a plan made from fresh node reports still allows it.

use std::time::Duration;

use althing_planner::health::status::ObjectRef;
use althing_planner::name::NodeName;
use tracing::{info, warn};

use super::polling;
use super::replacement::{self, OutdatedPod, Replacements};
use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use super::stores;
use crate::apply::Target;
use crate::cache::Kind;
use crate::metrics::Failure;

/// The delay after a refused pod deletion before the namespace is reconciled again, so that another node can be
/// restarted.
const RETRY: Duration = Duration::from_secs(2);

/// Deletes the pods that the plan replaces: all stopped ones, and at most one running one. Call this only after the
/// generated objects have been written.
pub(super) async fn replace(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    let Replacements { stopped, running } = replacement::replacements(snapshot);
    for pod in &stopped {
        delete(reconciliation, snapshot, pod).await;
    }
    if let Some(pod) = running
        && fresh_snapshot(reconciliation)
            .await
            .is_some_and(|fresh| replacement::is_still_allowed(pod.process, &fresh, &reconciliation.dry_runs))
    {
        delete(reconciliation, snapshot, &pod).await;
    }
}

/// Polls the nodes and plans again, because reports that are seconds old cannot justify a restart. Returns `None` if no
/// snapshot can be taken.
async fn fresh_snapshot(reconciliation: &Reconciliation<'_>) -> Option<NamespaceSnapshot> {
    let namespace = reconciliation.namespace.as_str();
    polling::poll_now(reconciliation.context, namespace).await;
    reconciliation.context.reports.mark_unresponsive(namespace);
    let fresh = reconciliation.take_snapshot().await;
    fresh.inspect_err(|error| warn!(%namespace, "{error}")).ok()?
}

async fn delete(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot, pod: &OutdatedPod<'_>) {
    let namespace = reconciliation.namespace.as_str();
    let node = &pod.process.node;
    if let Err(error) = reconciliation.context.leadership.confirm().await {
        warn!(%namespace, %node, "it is not restarted: {error:#}");
        return;
    }
    let entry = pod.entry;
    let why = replacement::reason(snapshot, pod);
    let target = Target::of(Kind::Pod);
    let deleted =
        reconciliation
            .context
            .writer
            .delete(namespace, &target, &entry.name, &entry.uid, &entry.resource_version);
    match deleted.await {
        Ok(()) => announce(reconciliation, snapshot, node, why).await,
        Err(error) => {
            reconciliation.context.metrics.count_failure(Failure::Pod(&error));
            if replacement::is_refusal(&error) {
                warn!(%namespace, %node, "{error}");
                reconciliation.dry_runs.record_refused_deletion(node, &error);
                reconciliation.context.queue.push_after(namespace, RETRY);
            } else {
                reconciliation.context.queue.push(namespace);
            }
        }
    }
}

/// Force-deletes the pods that have outlived their deletion grace period, for nodes whose ledgers are in an external
/// database. This is safe because the database locks out the old process once a new one takes over. The rules for
/// rolling restarts do not apply, because Kubernetes or a user has already decided to delete these pods.
pub(super) async fn abandon(reconciliation: &Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    let context = reconciliation.context;
    let namespace = reconciliation.namespace.as_str();
    for (node, entry) in stores::overdue(snapshot) {
        if let Err(error) = context.leadership.confirm().await {
            warn!(%namespace, %node, "its pod is not removed: {error:#}");
            return;
        }
        match context.writer.abandon_pod(namespace, entry).await {
            Ok(()) => {
                let why = "its machine has not terminated its pod in time; the node fails over to a new pod, which takes over the database";
                announce(reconciliation, snapshot, &node, why.to_owned()).await;
            }
            Err(error) => {
                context.metrics.count_failure(Failure::Pod(&error));
                warn!(%namespace, %node, "{error}");
            }
        }
    }
}

async fn announce(reconciliation: &Reconciliation<'_>, snapshot: &NamespaceSnapshot, node: &NodeName, why: String) {
    let context = reconciliation.context;
    let namespace = reconciliation.namespace.as_str();
    info!(%namespace, %node, "restarted: {why}");
    context.metrics.count_write();
    let object = ObjectRef::Node(node.clone());
    let metadata = snapshot.cached.manifests.metadata(&object);
    let uid = metadata.and_then(|it| it.uid.clone()).unwrap_or_default();
    context.events.publish_restart(namespace, &uid, &object, why).await;
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, mpsc};

    use althing_crds::v1alpha1::StoreConnection;
    use althing_planner::plan::{ObservedProcess, ProcessState, UserSecret};
    use althing_planner::restarts::{Disruption, DisruptionReason, Verdict};
    use http_body_util::BodyExt;
    use hyper::{Method, Request, Response};
    use kube::Client;
    use kube::client::Body;
    use serde_json::{Value, json};

    use super::super::admission::DryRuns;
    use super::super::context::Context;
    use super::*;
    use crate::apply::Writer;
    use crate::events::Events;
    use crate::leader::Leadership;
    use crate::metrics::Metrics;
    use crate::testing::{Fixture, node};

    const THIS_REPLICA: &str = "operator-0";

    /// An API server whose Lease has this holder and which answers all else with this status; and the deletions that it receives.
    fn api_server(holder: &'static str, status: Value) -> (Client, mpsc::Receiver<Value>) {
        let (sender, deletions) = mpsc::channel();
        let server = tower::service_fn(move |request: Request<Body>| {
            let sender = sender.clone();
            let status = status.clone();
            async move {
                let response = Response::builder();
                if request.uri().path().contains("/leases/") {
                    return response.body(json!({"spec": {"holderIdentity": holder}}).to_string());
                }
                if request.method() == Method::DELETE {
                    let body = request.into_body().collect().await.unwrap().to_bytes();
                    sender.send(serde_json::from_slice(&body).unwrap()).unwrap();
                }
                let code = status["code"].to_string();
                response.status(code.as_str()).body(status.to_string())
            }
        });
        (Client::new(server, ""), deletions)
    }

    fn status(code: u16, reason: &str, message: &str) -> Value {
        json!({"kind": "Status", "code": code, "reason": reason, "message": message})
    }

    /// Carries out a restart of node-0. The cache is empty, so no fresh plan has it. Returns the deletions, and whether node-0 counts as refused.
    async fn restart(is_running: bool, holder: &'static str, status: Value) -> (Vec<Value>, bool) {
        let mut snapshot = NamespaceSnapshot::restarting(&["node-0"]);
        snapshot.edit_pod("node-0", |pod| pod.is_running = is_running);
        let (client, deletions) = api_server(holder, status);
        let context = Context {
            cache: Arc::default(),
            queue: Arc::default(),
            writer: Writer::new(client.clone(), Arc::default()),
            secrets: Default::default(),
            reports: Default::default(),
            clients: Default::default(),
            events: Events::new(client.clone(), THIS_REPLICA),
            metrics: Metrics::register(&mut Default::default()),
            settings: Fixture::four_agencies().settings,
            leadership: Leadership::Elected {
                client,
                namespace: "althing-system".to_owned(),
                identity: THIS_REPLICA.to_owned(),
                held: tokio::sync::watch::channel(true).1,
                renewal: tokio::spawn(async {}).abort_handle(),
            },
            retry_states: Default::default(),
            foreign: Default::default(),
            cluster_issuer: Default::default(),
        };
        let mut reconciliation = Reconciliation {
            context: &context,
            namespace: &snapshot.plan.namespace,
            backoff: Default::default(),
            failures: Default::default(),
            incomplete: Default::default(),
            dry_runs: DryRuns::passed(&snapshot, &node("node-0")),
            written: Default::default(),
            admitted: Default::default(),
            key_backup: None,
        };
        replace(&mut reconciliation, &snapshot).await;
        let is_refused = !reconciliation.dry_runs.refusals().is_empty();
        (deletions.try_iter().collect(), is_refused)
    }

    #[tokio::test]
    async fn deletion_names_the_uid_and_version_that_the_plan_saw() {
        let (deletions, _) = restart(false, THIS_REPLICA, status(200, "", "")).await;
        let preconditions: Vec<_> = deletions.iter().map(|options| &options["preconditions"]).collect();
        assert_eq!(
            preconditions,
            [&json!({"uid": "uid-of-node-0-0", "resourceVersion": "7"})]
        );
    }

    #[tokio::test]
    async fn pod_is_kept_when_another_replica_holds_the_lease() {
        assert_eq!(restart(false, "operator-1", status(200, "", "")).await, (vec![], false));
    }

    #[tokio::test]
    async fn running_pod_is_kept_when_there_is_no_fresh_plan() {
        assert_eq!(restart(true, THIS_REPLICA, status(200, "", "")).await, (vec![], false));
    }

    #[tokio::test]
    async fn node_gives_up_its_turn_only_when_its_deletion_is_refused() {
        let denial = r#"User "operator" cannot delete resource "pods" in API group """#;
        for (status, is_refusal) in [
            (status(403, "Forbidden", denial), true),
            (status(422, "Invalid", "a policy protects it"), true),
            (status(409, "Conflict", "the pod has changed"), false),
            (status(500, "InternalError", "etcd is away"), false),
        ] {
            let (deletions, is_refused) = restart(false, THIS_REPLICA, status.clone()).await;
            assert_eq!((deletions.len(), is_refused), (1, is_refusal), "{status}");
        }
    }

    #[tokio::test]
    async fn pod_is_kept_when_the_secret_of_its_store_is_gone() {
        let mut snapshot = NamespaceSnapshot::restarting(&["node-0"]);
        let connection = StoreConnection {
            secret_name: "database".to_owned(),
            ca_secret_name: None,
        };
        let secrets = UserSecret::of_connection(&connection, "store");
        snapshot.plan.desired.secrets.insert(node("node-0"), secrets);
        let running = ObservedProcess {
            process: snapshot.process("node-0"),
            state: ProcessState::Ready,
        };
        snapshot.state.observed.nodes.processes.insert(node("node-0"), running);
        snapshot.plan.disruptions = vec![Disruption {
            node: node("node-0"),
            reason: DisruptionReason::RestartRequested,
            verdict: Verdict::Allowed,
        }];
        let (client, _deletions) = api_server(THIS_REPLICA, status(404, "NotFound", "it is gone"));
        let writer = Writer::new(client, Arc::default());
        let mut runs = DryRuns::default();
        assert!(runs.refresh(&writer, &snapshot, snapshot.now).await);
        let refusals = runs.refusals();
        assert!(refusals[&node("node-0")].contains("Secret database"), "{refusals:?}");
    }
}
