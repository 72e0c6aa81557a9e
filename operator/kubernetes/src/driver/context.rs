//! State shared by all reconciliations.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use althing_operator::name::NodeName;

use super::admission::DryRuns;
use super::backoff::Backoff;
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

/// State shared by all reconciliations.
#[derive(Debug)]
pub struct Context {
    /// The cache that the watches fill.
    pub cache: Arc<ObjectCache>,
    /// Namespaces that wait.
    pub queue: Arc<Queue>,
    pub writer: Writer,
    /// The cached public contents of Secrets.
    pub secrets: SecretCache,
    /// The latest reports of the nodes.
    pub reports: ReportCache,
    /// The TLS credentials for requests to nodes.
    pub clients: TlsConfigCache,
    pub events: Events,
    pub metrics: Metrics,
    /// The operator's startup settings.
    pub settings: Settings,
    /// Whether it may act.
    pub leadership: Leadership,
    /// Recent failures, by namespace.
    pub retry_states: RetryStates,
    /// The namespaces that other operators have claimed.
    pub foreign: ForeignNamespaces,
}

/// The failures of all namespaces.
#[derive(Debug, Default)]
pub struct RetryStates(Mutex<HashMap<String, RetryState>>);

/// The failures of one namespace, carried from one reconciliation to the next.
#[derive(Debug, Default)]
pub struct RetryState {
    /// Objects and steps that failed.
    pub backoff: Backoff,
    /// Nodes of which something could not be written, and why.
    pub incomplete: BTreeMap<NodeName, IncompleteNode>,
    /// Pods that were tried against admission.
    pub dry_runs: DryRuns,
    /// Children that admission changes.
    pub admitted: Admitted,
}

impl RetryStates {
    /// Removing the state is safe, because the queue hands a namespace to one task at a time.
    pub fn take(&self, namespace: &str) -> RetryState {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.remove(namespace).unwrap_or_default()
    }

    /// Keeps it until the next reconciliation.
    pub fn put(&self, namespace: &str, state: RetryState) {
        if !(state.backoff.is_empty()
            && state.incomplete.is_empty()
            && state.dry_runs.is_empty()
            && state.admitted.is_empty())
        {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.insert(namespace.to_owned(), state);
        }
    }
}

impl Context {
    /// Drops the answers and metrics of a namespace that is empty, or another operator's.
    pub fn forget(&self, namespace: &str) {
        self.reports.forget(namespace);
        self.clients.retain(namespace, |_| false);
        self.metrics.forget(namespace);
        self.metrics.set_over_budget(namespace, false);
    }
}

/// The namespaces that had another operator's claim when they were last reconciled, each with that operator's namespace.
#[derive(Debug, Default)]
pub struct ForeignNamespaces(Mutex<HashMap<String, String>>);

impl ForeignNamespaces {
    pub(super) fn lock(&self) -> MutexGuard<'_, HashMap<String, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
