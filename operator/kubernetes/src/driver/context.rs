//! State shared by all reconciliations.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use althing_operator::name::NodeName;
use althing_operator::status::ObjectRef;
use serde_json::json;
use tracing::warn;

use super::admission::DryRuns;
use super::{Backoff, Ceded, Queue};
use crate::apply::{Target, WriteError, Writer};
use crate::ask::{Clients, Reports};
use crate::diff::Withheld;
use crate::events::Events;
use crate::leader::Leadership;
use crate::mark;
use crate::metrics::Metrics;
use crate::placement::Settings;
use crate::secrets::Secrets;
use crate::world::{Kind, Shelf, World};

/// State shared by all reconciliations.
#[derive(Debug)]
pub struct Context {
    /// The cache that the watches fill.
    pub world: Arc<World>,
    /// Namespaces that wait.
    pub queue: Arc<Queue>,
    pub writer: Writer,
    /// The cached public contents of Secrets.
    pub secrets: Secrets,
    /// The latest reports of the nodes.
    pub reports: Reports,
    /// For asking them.
    pub clients: Clients,
    /// For telling people.
    pub events: Events,
    pub metrics: Metrics,
    /// The operator's startup settings.
    pub settings: Settings,
    /// Whether it may act.
    pub leadership: Leadership,
    /// Recent failures, by namespace.
    pub backoffs: Backoffs,
    /// The namespaces that other operators have claimed.
    pub ceded: Ceded,
}

/// The failures of all namespaces.
#[derive(Debug, Default)]
pub struct Backoffs(Mutex<HashMap<String, Remembered>>);

/// The failures of one namespace, which one look leaves to the next.
#[derive(Debug, Default)]
pub struct Remembered {
    /// Objects and steps that failed.
    pub backoff: Backoff,
    /// Nodes of which something could not be written, and why.
    pub withheld: BTreeMap<NodeName, Withheld>,
    /// Pods that were tried against admission.
    pub dry_runs: DryRuns,
}

impl Backoffs {
    /// Of one namespace. It is looked at by one task at a time, which puts it back.
    pub fn take(&self, namespace: &str) -> Remembered {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.remove(namespace).unwrap_or_default()
    }

    /// Keeps it until the next look.
    pub fn put(&self, namespace: &str, remembered: Remembered) {
        if !(remembered.backoff.is_empty() && remembered.withheld.is_empty() && remembered.dry_runs.is_empty()) {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.insert(namespace.to_owned(), remembered);
        }
    }
}

impl Context {
    /// Whether objects of a namespace were dropped. The first time it is logged, and told in an event of its Consortium.
    pub(super) async fn is_over_budget(&self, namespace: &str, shelf: &Shelf) -> bool {
        let refusal = self.world.budget.refusal(shelf);
        let is_news = self.metrics.set_over_budget(namespace, refusal.is_some());
        if let Some(text) = refusal.as_ref().filter(|_| is_news) {
            warn!(%namespace, "{text}");
            if let Some(entry) = shelf.values().find(|entry| entry.kind() == Kind::Consortium)
                && let Some(object) = ObjectRef::new("Consortium", &entry.name)
            {
                self.events
                    .not_reconciled(namespace, &entry.uid, &object, "OverBudget", text)
                    .await;
            }
        }
        if let Some(text) = &refusal
            && let Err(error) = self.note_refusal(namespace, text).await
        {
            warn!(%namespace, "{error}");
        }
        refusal.is_some()
    }

    /// Reads the mark anew, because it may be among the dropped objects.
    async fn note_refusal(&self, namespace: &str, text: &str) -> Result<(), WriteError> {
        let target = Target::of(mark::KIND);
        let found = self.writer.get(namespace, &target, mark::NAME).await?;
        let own = found.filter(|found| mark::holder(found) == self.settings.operator_namespace);
        if own.is_none_or(|found| found["data"][mark::REFUSAL] == text) {
            return Ok(());
        }
        let patch = json!({"data": {mark::REFUSAL: text}});
        self.writer.merge(namespace, &target, mark::NAME, &patch).await
    }

    /// Drops the answers and metrics of a namespace that is empty, or another operator's.
    pub fn forget(&self, namespace: &str) {
        self.reports.forget(namespace);
        self.clients.forget(namespace);
        self.metrics.forget(namespace);
    }
}
