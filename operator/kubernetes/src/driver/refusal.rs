//! Reports that a namespace exceeds its budget, and withdraws that report.

use althing_operator::status::ObjectRef;
use serde_json::json;
use tracing::warn;

use super::context::Context;
use crate::apply::{Target, WriteError};
use crate::cache::{Kind, NamespaceObjects};
use crate::mark;

impl Context {
    /// Sets the metric and writes the text into the mark. The first time, it also logs the text and publishes an event.
    pub(super) async fn report_refusal(&self, namespace: &str, text: &str) -> Result<(), WriteError> {
        // The mark may be among the dropped objects, so it is read anew.
        let target = Target::of(mark::KIND);
        let found = self.writer.get(namespace, &target, mark::NAME).await;
        if matches!(&found, Ok(Some(found)) if mark::holder(found) != self.settings.operator_namespace) {
            self.forget(namespace);
            return Ok(());
        }
        if self.metrics.set_over_budget(namespace, true) {
            warn!(%namespace, "{text}");
            let objects = self.cache.objects(namespace);
            if let Some(entry) = objects.values().find(|entry| entry.kind() == Kind::Consortium)
                && let Some(object) = ObjectRef::new("Consortium", &entry.name)
            {
                self.events
                    .publish_not_reconciled(namespace, &entry.uid, &object, "OverBudget", text)
                    .await;
            }
        }
        if found?.is_none_or(|found| found["data"][mark::REFUSAL] == text) {
            return Ok(());
        }
        let patch = json!({"data": {mark::REFUSAL: text}});
        self.writer.merge(namespace, &target, mark::NAME, &patch).await
    }

    /// Resets the metric and the mark. A failure is only logged, so that a policy that protects the mark stops no renewal.
    pub(super) async fn withdraw_refusal(&self, namespace: &str, objects: &NamespaceObjects) {
        self.metrics.set_over_budget(namespace, false);
        if mark::watched(objects).is_none_or(|found| found["data"].get(mark::REFUSAL).is_none()) {
            return;
        }
        let patch = json!({"data": {mark::REFUSAL: null}});
        if let Err(error) = self
            .writer
            .merge(namespace, &Target::of(mark::KIND), mark::NAME, &patch)
            .await
        {
            warn!(%namespace, "{error}");
        }
    }
}
