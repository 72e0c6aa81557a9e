//! Handles a namespace in which a generated object or a pod cannot be parsed. Such a namespace is not planned, because
//! the plan would treat that object as deleted. Evictions are blocked meanwhile, and the reason is written into the
//! namespace's ConfigMap `althing.operator`, where `kubectl althing doctor` finds it.

use serde_json::json;
use tracing::warn;

use super::context::Context;
use crate::apply::{Target, WriteError};
use crate::cache::{Item, Kind, NamespaceObjects};
use crate::child::ChildKind;
use crate::lower::{closing_patch, is_open};
use crate::metrics::Failure;
use crate::namespace_claim;
use crate::observe::child;

/// Fails with [`WriteError::Unreadable`] if a generated object or a pod among `objects` could not be parsed.
pub(super) fn check_readable(objects: &NamespaceObjects) -> Result<(), WriteError> {
    for entry in objects.values() {
        if let Item::Unreadable(kind, why) = &entry.item {
            return Err(WriteError::Unreadable {
                what: format!("{kind} {}", entry.name),
                why: why.clone(),
            });
        }
    }
    Ok(())
}

impl Context {
    /// Blocks evictions in a namespace that is not reconciled because of `error`, and reports that error. Does nothing
    /// if the namespace belongs to another operator.
    pub(super) async fn refuse(&self, namespace: &str, error: &WriteError) -> Result<(), WriteError> {
        // The claim may itself be the unreadable object, so it is not taken from the cache.
        let target = Target::of(namespace_claim::KIND);
        let found = self.writer.get(namespace, &target, namespace_claim::NAME).await;
        if matches!(&found, Ok(Some(found)) if namespace_claim::holder(found) != self.settings.operator_namespace) {
            self.forget(namespace);
            return Ok(());
        }
        let text = error.to_string();
        warn!(%namespace, "{text}");
        self.metrics.count_failure(Failure::Namespace(error));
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

    /// Removes the message that [`Self::refuse`] wrote. A failure is only logged, so that an admission policy that
    /// forbids the write does not stop the reconciliation and its certificate renewals.
    pub(super) async fn withdraw_refusal(&self, namespace: &str, objects: &NamespaceObjects) {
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
