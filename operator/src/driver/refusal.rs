//! Handles namespaces that cannot be planned, because they exceed their memory budget or have not been listed
//! completely. Evictions are blocked meanwhile, and an exceeded budget is reported in the namespace's ConfigMap
//! `althing.operator`.

use althing_planner::health::status::ObjectRef;
use serde_json::json;
use tracing::warn;

use super::context::Context;
use crate::apply::{Target, WriteError};
use crate::cache::{Kind, NamespaceObjects};
use crate::child::ChildKind;
use crate::lower::{closing_patch, is_open};
use crate::namespace_claim;
use crate::observe::child;

impl Context {
    /// Reports that a namespace is over its memory budget, and blocks evictions in it. This sets the metric and writes
    /// `text` into the namespace's ConfigMap `althing.operator`. The first time, it also logs `text` and publishes an
    /// Event.
    pub(super) async fn refuse(&self, namespace: &str, text: &str) -> Result<(), WriteError> {
        // The claim may be among the dropped objects, so it is read anew.
        let target = Target::of(namespace_claim::KIND);
        let found = self.writer.get(namespace, &target, namespace_claim::NAME).await;
        if matches!(&found, Ok(Some(found)) if namespace_claim::holder(found) != self.settings.operator_namespace) {
            self.forget(namespace);
            return Ok(());
        }
        if self.metrics.set_over_budget(namespace, true) {
            warn!(%namespace, "{text}");
            let objects = self.cache.objects(namespace);
            if let Some(entry) = objects
                .values()
                .find(|entry| entry.kind() == Kind::Manifest(althing_crds::Kind::Consortium))
                && let Some(object) = ObjectRef::new("Consortium", &entry.name)
            {
                self.events
                    .publish_not_reconciled(namespace, &entry.uid, &object, "OverBudget", text)
                    .await;
            }
        }
        let found = found?;
        self.block_evictions(namespace).await;
        if found.is_none_or(|found| found["data"][namespace_claim::REFUSAL] == text) {
            return Ok(());
        }
        let patch = json!({"data": {namespace_claim::REFUSAL: text}});
        self.writer
            .merge(namespace, &target, namespace_claim::NAME, &patch)
            .await
    }

    /// Blocks pod evictions in a namespace whose objects have not been listed completely, provided that the namespace
    /// is assigned to this operator.
    pub(super) async fn protect_unlisted(&self, namespace: &str, objects: &NamespaceObjects) -> Result<(), WriteError> {
        // If the wait continues, the missing metrics fire the alert AlthingNamespaceWithoutOperator.
        self.metrics.forget(namespace);
        let found = match namespace_claim::watched(objects) {
            None => {
                self.writer
                    .get(namespace, &Target::of(namespace_claim::KIND), namespace_claim::NAME)
                    .await?
            }
            cached => cached,
        };
        if found.is_some_and(|found| namespace_claim::holder(&found) == self.settings.operator_namespace) {
            self.block_evictions(namespace).await;
        }
        Ok(())
    }

    /// Makes the PodDisruptionBudgets of all nodes in a namespace forbid evictions. While the namespace has no plan,
    /// nothing else would withdraw a permitted eviction when another sealer fails.
    async fn block_evictions(&self, namespace: &str) {
        let objects = self.cache.objects(namespace);
        let kind = ChildKind::PodDisruptionBudget;
        let target = Target::of(kind.into());
        let budgets = objects.values().filter(|entry| entry.kind() == target.kind);
        for entry in budgets
            .filter(|entry| objects.contains_key(&(Kind::Manifest(althing_crds::Kind::Node), entry.name.clone())))
        {
            let budget = match child(&objects, kind, &entry.name) {
                None => self.writer.get(namespace, &target, &entry.name).await,
                cached => Ok(cached),
            };
            let closed = match budget {
                Ok(Some(budget)) if is_open(&budget) => {
                    self.writer
                        .merge(namespace, &target, &entry.name, &closing_patch(&entry.uid))
                        .await
                }
                other => other.map(drop),
            };
            if let Err(error) = closed {
                warn!(%namespace, "{error}");
            }
        }
    }

    /// Clears the metric, and the message in the ConfigMap `althing.operator`, which report that a namespace is over
    /// its memory budget. A failure is only logged, so that an admission policy that forbids the write does not stop
    /// the reconciliation and its certificate renewals.
    pub(super) async fn withdraw_refusal(&self, namespace: &str, objects: &NamespaceObjects) {
        self.metrics.set_over_budget(namespace, false);
        if namespace_claim::watched(objects).is_none_or(|found| found["data"].get(namespace_claim::REFUSAL).is_none()) {
            return;
        }
        let patch = json!({"data": {namespace_claim::REFUSAL: null}});
        if let Err(error) = self
            .writer
            .merge(
                namespace,
                &Target::of(namespace_claim::KIND),
                namespace_claim::NAME,
                &patch,
            )
            .await
        {
            warn!(%namespace, "{error}");
        }
    }
}
