//! Reads the conditions and events of objects.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::events::v1::Event;
use kube::api::ListParams;
use serde_json::Value;

use crate::cluster::Case;

/// How long an event may come after the condition it tells of.
const EVENT: Duration = Duration::from_secs(5);

/// One object of the case's namespace, by the plural of its kind and its name.
#[derive(Clone, Copy, Debug)]
pub struct Object<'a> {
    case: &'a Case,
    plural: &'a str,
    name: &'a str,
}

impl<'a> Object<'a> {
    /// The object; `plural` as kubectl takes it, such as `ledgernodes`.
    pub const fn of(case: &'a Case, plural: &'a str, name: &'a str) -> Self {
        Self { case, plural, name }
    }

    pub const fn node(case: &'a Case, name: &'a str) -> Self {
        Self::of(case, "ledgernodes", name)
    }

    pub const fn group(case: &'a Case, name: &'a str) -> Self {
        Self::of(case, "ledgergroups", name)
    }

    pub const fn agency(case: &'a Case, name: &'a str) -> Self {
        Self::of(case, "agencies", name)
    }

    /// As it is now.
    pub async fn get(&self) -> anyhow::Result<Value> {
        let object = format!("{}/{}", self.plural, self.name);
        self.case
            .get(&object)
            .await?
            .with_context(|| format!("{object} is not there"))
    }

    /// Merges this into it, as `kubectl patch` does.
    pub async fn change(&self, patch: &Value) -> anyhow::Result<()> {
        self.case.patch(&format!("{}/{}", self.plural, self.name), patch).await
    }

    /// Deletes it and waits until it is gone.
    pub async fn delete(&self) -> anyhow::Result<()> {
        let arguments = ["delete", self.plural, self.name, "--wait=true", "--timeout=170s"];
        self.case.kubectl(&arguments).await.map(drop)
    }

    /// Waits until it is Ready for its present generation, and says so as kstatus reads it.
    pub async fn is_ready(&self, bound: Duration) -> anyhow::Result<Value> {
        let what = format!("{} {} to be Ready", self.plural, self.name);
        self.case
            .eventually(&what, bound, || async {
                let object = self.get().await?;
                ensure!(is_current(&object), "status {}", object["status"]);
                for (condition, wanted) in [("Ready", "True"), ("Reconciling", "False"), ("Stalled", "False")] {
                    let found = condition_of(&object, condition)?;
                    ensure!(found["status"] == wanted, "status {}", object["status"]);
                }
                Ok(object)
            })
            .await
    }

    /// Waits until the condition is `True` for this reason and for its present generation, while it is not Ready (but for
    /// `RestartPending` and a suspension, which are no faults), and an event has told so. Returns the message.
    pub async fn wait_for_condition(&self, condition: &str, reason: &str, bound: Duration) -> anyhow::Result<String> {
        let what = format!("{} {} to say {condition} for {reason}", self.plural, self.name);
        let message = self
            .case
            .eventually(&what, bound, || async {
                let object = self.get().await?;
                ensure!(is_current(&object), "status {}", object["status"]);
                let found = condition_of(&object, condition)?;
                let ready = condition_of(&object, "Ready")?;
                let is_ready = if condition == "RestartPending" || reason == "Suspended" {
                    "True"
                } else {
                    "False"
                };
                ensure!(
                    found["status"] == "True" && found["reason"] == reason && ready["status"] == is_ready,
                    "conditions {}",
                    object["status"]["conditions"]
                );
                found["message"].as_str().map(str::to_owned).context("a message")
            })
            .await?;
        self.wait_for_event(reason).await?;
        Ok(message)
    }

    /// Waits for an event of this reason about it.
    pub async fn wait_for_event(&self, reason: &str) -> anyhow::Result<()> {
        let events = self.case.api::<Event>();
        let what = format!("an event {reason} of {} {}", self.plural, self.name);
        self.case
            .eventually(&what, EVENT, || async {
                let told = events.list(&ListParams::default()).await?;
                let is_it = |event: &Event| {
                    let regarding = event.regarding.as_ref().and_then(|object| object.name.as_deref());
                    regarding == Some(self.name) && event.reason.as_deref() == Some(reason)
                };
                if told.items.iter().any(is_it) {
                    Ok(())
                } else {
                    bail!("there are {} other events", told.items.len())
                }
            })
            .await
    }
}

/// The condition of this type in the status of an object.
pub fn condition_of<'a>(object: &'a Value, condition: &str) -> anyhow::Result<&'a Value> {
    let conditions = object["status"]["conditions"].as_array();
    let found = conditions
        .into_iter()
        .flatten()
        .find(|found| found["type"] == condition);
    found.with_context(|| format!("no condition {condition} yet"))
}

/// Whether the whole status is about the present generation.
fn is_current(object: &Value) -> bool {
    let generation = &object["metadata"]["generation"];
    let conditions = object["status"]["conditions"].as_array();
    object["status"]["observedGeneration"] == *generation
        && conditions.is_some_and(|conditions| conditions.iter().all(|one| one["observedGeneration"] == *generation))
}
