//! Reconciles a namespace: observes, plans and writes until nothing differs, then reports the status.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_planner::health::status::{ConditionType, ObjectStatus, Reason};
use althing_planner::name::Namespace;
use jiff::Timestamp;
use tracing::warn;

use super::backoff_key::BackoffKey;
use super::context::{Context, RetryState};
use super::failures::Failures;
use super::polling::poll_rate;
use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use super::written::WrittenChildren;
use super::{cluster_issuer, copy, endpoints, growth, history, key_backups, pods, statuses, stores, votes};
use crate::apply::WriteError;
use crate::diff::IncompleteNode;
use crate::metrics::Failure;
use crate::names;
use crate::node_client::PollRate;

/// The maximum number of plan-and-write rounds in one reconciliation. Keys, three levels of certificates, records and
/// generated objects each take a round, and the rest allows for concurrent changes.
const ROUNDS_MAX: usize = 16;
/// The interval at which an idle namespace is reconciled. It varies by up to 20% between namespaces, so that they are
/// not all due at once.
const REQUEUE_IDLE: Duration = Duration::from_secs(600);
/// The requeue delay while waiting for a change that no watch reports, such as a restored Secret.
const REQUEUE_UNWATCHED: Duration = Duration::from_secs(5);
/// The requeue delay for a namespace with a user-provided key and certificate. Their Secret is not watched, and its
/// issuer may renew it at any time.
const REQUEUE_PAIR: Duration = Duration::from_secs(15);
/// The requeue delay while a manifest is `Reconciling` or in a crash loop, because such a state can time out without
/// any watch event.
const REQUEUE_WAITING: Duration = Duration::from_secs(30);
/// The requeue delay while a node is starting or waits for a restart, a restart lease (on-chain permission to take a
/// node down) is held, or the dry run of a replacement pod is cached.
const REQUEUE_BLOCKED: Duration = Duration::from_secs(5);
/// The interval at which a namespace with an unreadable object is checked again, however often its objects change. Each
/// check sends a request and logs a warning.
const UNREADABLE_PAUSE: Duration = Duration::from_secs(5);

/// Reconciles a namespace once. Returns the delay after which the caller should requeue it, or `None` if that is
/// unnecessary or already scheduled.
pub async fn reconcile(context: &Context, namespace: &str) -> Option<Duration> {
    let name = match Namespace::new(namespace) {
        Ok(name) => name,
        Err(error) => {
            warn!("the manifests of a namespace are skipped: {error}");
            return None;
        }
    };
    if context.cache.is_forbidden(namespace) {
        warn!(%namespace, "not reconciled: the operator may not list its objects; install the operator's Role there again");
        context.metrics.count_failure(Failure::ForbiddenNamespace);
        // Removing the namespace's metrics fires the alert AlthingNamespaceWithoutOperator.
        context.metrics.forget(namespace);
        return Some(REQUEUE_WAITING);
    }
    let RetryState {
        backoff,
        incomplete,
        dry_runs,
        admitted,
        key_backup,
    } = context.retry_states.take(namespace);
    let mut reconciliation = Reconciliation {
        context,
        namespace: &name,
        backoff,
        failures: Failures::default(),
        incomplete,
        dry_runs,
        admitted,
        key_backup,
        written: WrittenChildren::default(),
    };
    let next = match reconciliation.run().await {
        Ok(next) => next,
        Err(unreadable @ WriteError::Unreadable { .. }) => {
            if let Err(error) = context.refuse(namespace, &unreadable).await {
                warn!(%namespace, "{error}");
            }
            context.queue.pause(namespace, UNREADABLE_PAUSE);
            None
        }
        Err(error) => Some(reconciliation.back_off_read(&error)),
    };
    let Reconciliation {
        backoff,
        incomplete,
        dry_runs,
        admitted,
        key_backup,
        ..
    } = reconciliation;
    context.retry_states.put(
        namespace,
        RetryState {
            backoff,
            incomplete,
            dry_runs,
            admitted,
            key_backup,
        },
    );
    next
}

impl Reconciliation<'_> {
    async fn run(&mut self) -> Result<Option<Duration>, WriteError> {
        let started = Timestamp::now();
        let mut was_refused = false;
        for _ in 0..ROUNDS_MAX {
            let Some(mut snapshot) = self.take_snapshot().await? else {
                (self.backoff, self.incomplete, self.dry_runs, self.admitted) = Default::default();
                self.key_backup = None;
                return Ok(None);
            };
            if snapshot
                .state
                .observed
                .keys
                .restore
                .as_ref()
                .is_some_and(|it| !it.is_declared)
            {
                if Box::pin(history::accept_stray_record(
                    self.context,
                    self.namespace.as_str(),
                    &snapshot,
                ))
                .await?
                {
                    continue;
                }
                Box::pin(copy::report(self, &snapshot)).await;
                return Ok(Some(REQUEUE_WAITING));
            }
            // Dry runs come before the writes, which may allow an eviction for a drain.
            if self.dry_runs.refresh(&self.context.writer, &snapshot, started).await {
                continue;
            }
            self.failures = Failures::default();
            let Some(children) = self.write(&snapshot).await? else {
                continue;
            };
            let failed = self.failures.incomplete(&self.backoff).into_iter();
            let incomplete: BTreeMap<_, _> = failed
                .map(|(node, why)| {
                    (
                        node.clone(),
                        IncompleteNode::of(&node, why, &children, &snapshot.state.live),
                    )
                })
                .collect();
            if incomplete != self.incomplete {
                // Plan again, because failed writes affect which node may restart next.
                self.incomplete = incomplete;
                continue;
            }
            let refusals = self.dry_runs.refusals();
            // One refused deletion per reconciliation, so that statuses are written however many pods a policy protects.
            if !was_refused {
                pods::replace(self, &snapshot).await;
            }
            if self.dry_runs.refusals() != refusals {
                was_refused = true;
                continue;
            }
            pods::abandon(self, &snapshot).await;
            endpoints::report_excess(self, &snapshot);
            endpoints::label(self, &snapshot).await;
            votes::cast(self, &snapshot).await;
            growth::enlarge(self, &snapshot).await;
            history::annotate(self.context, self.namespace.as_str(), &snapshot).await;
            if Box::pin(key_backups::advance(self, &mut snapshot)).await {
                continue;
            }
            return Ok(Some(self.report(&snapshot).await));
        }
        // Another writer keeps changing these objects. The pause frees the worker for other namespaces.
        warn!(namespace = %self.namespace, "still writing after {ROUNDS_MAX} rounds");
        self.context
            .queue
            .pause(self.namespace.as_str(), Duration::from_secs(1));
        Ok(None)
    }

    /// Records that the namespace could not be read from the API server, and returns the delay before the retry.
    /// Planning from a partial snapshot would be unsafe.
    fn back_off_read(&mut self, error: &WriteError) -> Duration {
        warn!(namespace = %self.namespace, "{error}");
        self.context.metrics.count_failure(Failure::Namespace(error));
        let now = Timestamp::now();
        self.backoff.record_failure(BackoffKey::ReadNamespace, "", now, None);
        self.backoff.next(now).unwrap_or(REQUEUE_UNWATCHED)
    }

    /// Writes statuses and events and exports metrics. Returns the requeue delay.
    async fn report(&mut self, snapshot: &NamespaceSnapshot) -> Duration {
        let mut plan = snapshot.plan.clone();
        self.failures.add_unresolved(&self.backoff);
        plan.statuses = self
            .failures
            .apply_to(plan.statuses, &snapshot.state.observed.records.statuses, snapshot.now);
        self.context.metrics.export(&plan, &snapshot.state.observed);
        for unreadable in &snapshot.cached.unreadable {
            let kind = unreadable.kind;
            let name = &unreadable.name;
            let why = &unreadable.why;
            warn!(namespace = %self.namespace, "{kind} {name} cannot be read and is skipped: {why}");
            self.context.metrics.count_failure(Failure::UnreadableManifest(kind));
        }
        if !snapshot.awaits_first_poll {
            Box::pin(super::verification::advance(self.context, snapshot, &mut plan.statuses)).await;
            statuses::write(self, snapshot, &plan.statuses).await;
        }
        let poll_rate = poll_rate(snapshot);
        self.context.reports.set_poll_rate(self.namespace.as_str(), poll_rate);
        let mut next = REQUEUE_IDLE.mul_f64(0.8 + 0.4 * jitter(self.namespace.as_str()));
        let stalled_by_key = plan.statuses.iter().any(|status| {
            let stalled = status.condition(ConditionType::Stalled);
            stalled.is_some_and(|condition| matches!(condition.reason, Reason::KeyMissing | Reason::KeyUnreadable))
        });
        // A user-provided key and certificate are not watched, and may be missing or wrong in many ways.
        let awaits_pair = plan.statuses.iter().any(|status| {
            let mut provided = snapshot
                .state
                .locations
                .iter()
                .filter(|(_, location)| location.is_provided);
            !status.is(ConditionType::Ready) && provided.any(|(identity, _)| names::owner_of(identity) == status.object)
        });
        let awaits_secret = !snapshot.state.observed.credentials.secret_faults.is_empty();
        let awaits_account = !snapshot.state.observed.credentials.account_faults.is_empty();
        if stalled_by_key || awaits_pair || awaits_secret || awaits_account || stores::is_waiting(snapshot) {
            next = next.min(REQUEUE_UNWATCHED);
        }
        if snapshot.state.locations.values().any(|location| location.is_provided) {
            next = next.min(REQUEUE_PAIR);
        }
        if snapshot.state.observed.credentials.cluster_issuer.is_some() {
            next = next.min(cluster_issuer::REFRESH);
        }
        if !plan.disruptions.is_empty() || poll_rate != PollRate::Idle || !self.dry_runs.is_empty() {
            next = next.min(REQUEUE_BLOCKED);
        }
        let is_waiting =
            |status: &ObjectStatus| status.is(ConditionType::Reconciling) || status.is(ConditionType::CrashLoop);
        if plan.statuses.iter().any(is_waiting) {
            next = next.min(REQUEUE_WAITING);
        }
        match self.backoff.next(snapshot.now) {
            Some(pause) => next.min(pause.max(Duration::from_millis(100))),
            None => next,
        }
    }
}

/// Returns a pseudo-random number in `[0, 1)` that depends only on the namespace's name.
fn jitter(namespace: &str) -> f64 {
    let digest = alloy_primitives::keccak256(namespace);
    f64::from(digest.first().copied().unwrap_or_default()) / 256.0
}
