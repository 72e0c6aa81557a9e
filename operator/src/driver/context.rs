//! The caches, clients and retry state that all reconciliations share.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use althing_planner::health::status::ConditionUpdate;
use althing_planner::name::NodeName;
use jiff::Timestamp;

use super::admission::DryRuns;
use super::backoff::Backoff;
use super::cluster_issuer::ClusterIssuerCache;
use crate::apply::Writer;
use crate::cache::ObjectCache;
use crate::diff::{Admitted, IncompleteNode};
use crate::events::Events;
use crate::leader::Leadership;
use crate::metrics::Metrics;
use crate::node_client::{ReportCache, TlsConfigCache};
use crate::queue::Queue;
use crate::secret_cache::SecretCache;
use crate::settings::Settings;

/// The caches, clients and settings that the reconciliations of all namespaces share.
#[derive(Debug)]
pub struct Context {
    /// The cache that the watches fill.
    pub cache: Arc<ObjectCache>,
    /// The queue of namespaces that wait for a reconciliation.
    pub queue: Arc<Queue>,
    pub writer: Writer,
    /// The cached public contents of Secrets.
    pub secrets: SecretCache,
    /// The latest status reports from polling the nodes.
    pub reports: ReportCache,
    /// The TLS credentials for requests to nodes.
    pub clients: TlsConfigCache,
    /// The issuer and the keys of the cluster's ServiceAccount tokens.
    pub cluster_issuer: ClusterIssuerCache,
    pub events: Events,
    pub metrics: Metrics,
    /// The operator's startup settings.
    pub settings: Settings,
    /// This replica's leader election state, which is confirmed before actions such as deleting a pod.
    pub leadership: Leadership,
    /// Recent failures, by namespace.
    pub retry_states: RetryStates,
    /// The namespaces that are assigned to other installations of the operator.
    pub foreign: ForeignNamespaces,
}

/// The retry state of every namespace, kept between reconciliations.
#[derive(Debug, Default)]
pub struct RetryStates(Mutex<HashMap<String, RetryState>>);

/// The failures of one namespace, carried from one reconciliation to the next.
#[derive(Debug, Default)]
pub struct RetryState {
    /// The failed operations and their retry delays.
    pub backoff: Backoff,
    /// The nodes for which some generated object could not be written.
    pub incomplete: BTreeMap<NodeName, IncompleteNode>,
    /// The results of testing replacement pods with a dry run.
    pub dry_runs: DryRuns,
    /// The generated objects that admission controllers are known to change.
    pub admitted: Admitted,
    pub(super) key_backup: Option<KeyBackupFailure>,
}

/// The last failure of a namespace's key backups. It is reported until an attempt succeeds.
#[derive(Debug)]
pub(super) struct KeyBackupFailure {
    /// The Consortium's generation and the backup Secret's UID at the time.
    pub(super) attempt: (Option<i64>, Option<String>),
    pub(super) condition: ConditionUpdate,
    pub(super) delay: Duration,
    pub(super) retry_at: Timestamp,
}

impl RetryStates {
    /// Removes and returns the retry state of a namespace, or an empty state. No other task can miss it, because the
    /// queue gives a namespace to one task at a time.
    pub fn take(&self, namespace: &str) -> RetryState {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.remove(namespace).unwrap_or_default()
    }

    /// Stores the retry state of a namespace for its next reconciliation.
    pub fn put(&self, namespace: &str, state: RetryState) {
        if !(state.backoff.is_empty()
            && state.incomplete.is_empty()
            && state.key_backup.is_none()
            && state.dry_runs.is_empty()
            && state.admitted.is_empty())
        {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.insert(namespace.to_owned(), state);
        }
    }
}

impl Context {
    /// Drops the node reports, TLS credentials and metrics of a namespace that has no manifests or belongs to another
    /// operator.
    pub fn forget(&self, namespace: &str) {
        self.reports.forget(namespace);
        self.clients.retain(namespace, |_| false);
        self.metrics.forget(namespace);
    }
}

/// The namespaces that were assigned to another installation of the operator when they were last reconciled, each with
/// the namespace in which that operator runs.
#[derive(Debug, Default)]
pub struct ForeignNamespaces(Mutex<HashMap<String, String>>);

impl ForeignNamespaces {
    pub(super) fn lock(&self) -> MutexGuard<'_, HashMap<String, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
