//! Generated objects as they currently exist in the cluster, as opposed to their desired state.

use std::collections::BTreeMap;

use althing_planner::health::status::ObjectRef;
use serde_json::Value;

use crate::child::ChildKind;
use crate::names::label;

/// The generated objects that currently exist in a namespace, by kind and name.
pub type LiveChildren = BTreeMap<(ChildKind, String), LiveChild>;

/// A generated object as it currently exists in the cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct LiveChild {
    pub kind: ChildKind,
    pub name: String,
    body: Value,
}

/// An entry of an object's `metadata.ownerReferences`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OwnerReference<'a> {
    pub kind: &'a str,
    pub name: &'a str,
    pub uid: &'a str,
}

impl LiveChild {
    /// Wraps an object that was read from the API server. If `body` is a Secret without its data, comparisons treat the
    /// data as absent.
    pub fn new(kind: ChildKind, name: impl Into<String>, body: Value) -> Self {
        Self {
            kind,
            name: name.into(),
            body,
        }
    }

    /// Parses an object from its JSON text.
    ///
    /// # Errors
    ///
    /// Fails if `text` is not valid JSON.
    pub fn parse(kind: ChildKind, name: impl Into<String>, text: &str) -> Result<Self, serde_json::Error> {
        Ok(Self::new(kind, name, serde_json::from_str(text)?))
    }

    /// Returns the whole object as JSON.
    pub const fn body(&self) -> &Value {
        &self.body
    }

    /// Returns the object's UID, or an empty string if it has none.
    pub fn uid(&self) -> &str {
        self.metadata("uid").and_then(Value::as_str).unwrap_or_default()
    }

    /// Returns the object's resource version, or an empty string if it has none.
    pub fn resource_version(&self) -> &str {
        self.metadata("resourceVersion")
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// Returns whether this is a PersistentVolumeClaim that cannot hold data yet: it is `Pending` and has no volume
    /// name, data source or selector. A claim with one of those may stay `Pending` until a pod uses it, and then has
    /// data.
    pub fn is_empty_claim(&self) -> bool {
        let phase = self.body.pointer("/status/phase").and_then(Value::as_str);
        self.kind == ChildKind::PersistentVolumeClaim
            && phase == Some("Pending")
            && ["volumeName", "dataSource", "dataSourceRef", "selector"]
                .iter()
                .all(|field| self.body["spec"][field].is_null())
    }

    /// Returns whether the object is being deleted.
    pub fn is_terminating(&self) -> bool {
        self.metadata("deletionTimestamp").is_some_and(|time| !time.is_null())
    }

    /// Returns the value of the label `key`, if the object has it.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.metadata("labels")?.get(key)?.as_str()
    }

    /// Returns the manifest that the object's labels name as its owner, if any.
    pub fn owner(&self) -> Option<ObjectRef> {
        ObjectRef::new(self.label(label::KIND)?, self.label(label::OWNER)?)
    }

    /// Returns the UID in the object's controller reference, if it has one.
    pub fn controller_uid(&self) -> Option<&str> {
        self.controller().map(|owner| owner.uid)
    }

    pub(super) fn controller(&self) -> Option<OwnerReference<'_>> {
        let references = self.metadata("ownerReferences")?.as_array()?;
        let controls = |reference: &&Value| reference.get("controller").and_then(Value::as_bool) == Some(true);
        let reference = references.iter().find(controls)?;
        let text = |key| reference.get(key).and_then(Value::as_str).unwrap_or_default();
        Some(OwnerReference {
            kind: text("kind"),
            name: text("name"),
            uid: text("uid"),
        })
    }

    fn metadata(&self, key: &str) -> Option<&Value> {
        self.body.get("metadata")?.get(key)
    }
}
