//! Children: the objects that are made for a manifest, as bodies ready for server-side apply.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::Template;
use althing_operator::controller::template;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{ConsortiumName, Namespace};
use althing_operator::status::ObjectRef;
use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::names;

/// The kinds of children, in the order they are applied: what a pod needs comes before what makes pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum ChildKind {
    /// The identity of a pod.
    ServiceAccount,
    /// A name on the network.
    Service,
    /// Certificates. Private keys are Secrets too, but never children: they are made once and not lowered.
    Secret,
    /// Public files; a genesis.
    ConfigMap,
    /// A node's volume.
    PersistentVolumeClaim,
    /// Restricts the traffic to a node.
    NetworkPolicy,
    /// Whether a node's pod may be evicted.
    PodDisruptionBudget,
    /// A node's pod.
    StatefulSet,
}

impl ChildKind {
    /// Every kind, in the order of application.
    pub const ALL: [Self; 8] = [
        Self::ServiceAccount,
        Self::Service,
        Self::Secret,
        Self::ConfigMap,
        Self::PersistentVolumeClaim,
        Self::NetworkPolicy,
        Self::PodDisruptionBudget,
        Self::StatefulSet,
    ];

    /// The API group; empty for the core group.
    pub const fn group(self) -> &'static str {
        match self {
            Self::NetworkPolicy => "networking.k8s.io",
            Self::PodDisruptionBudget => "policy",
            Self::StatefulSet => "apps",
            _ => "",
        }
    }

    /// The API version within the group.
    pub const fn version(self) -> &'static str {
        "v1"
    }

    /// `group/version`, or the version alone in the core group.
    pub const fn api_version(self) -> &'static str {
        match self {
            Self::NetworkPolicy => "networking.k8s.io/v1",
            Self::PodDisruptionBudget => "policy/v1",
            Self::StatefulSet => "apps/v1",
            _ => "v1",
        }
    }

    /// The kind as manifests write it.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::ServiceAccount => "ServiceAccount",
            Self::Service => "Service",
            Self::Secret => "Secret",
            Self::ConfigMap => "ConfigMap",
            Self::PersistentVolumeClaim => "PersistentVolumeClaim",
            Self::NetworkPolicy => "NetworkPolicy",
            Self::PodDisruptionBudget => "PodDisruptionBudget",
            Self::StatefulSet => "StatefulSet",
        }
    }

    /// The plural in URLs and roles.
    pub const fn plural(self) -> &'static str {
        match self {
            Self::ServiceAccount => "serviceaccounts",
            Self::Service => "services",
            Self::Secret => "secrets",
            Self::ConfigMap => "configmaps",
            Self::PersistentVolumeClaim => "persistentvolumeclaims",
            Self::NetworkPolicy => "networkpolicies",
            Self::PodDisruptionBudget => "poddisruptionbudgets",
            Self::StatefulSet => "statefulsets",
        }
    }
}

impl std::fmt::Display for ChildKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.kind())
    }
}

/// The object a child belongs to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Owner {
    pub object: ObjectRef,
    /// Its uid: an object of the same name made later is another owner.
    pub uid: String,
}

/// A child as it should be.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Child {
    pub kind: ChildKind,
    pub name: String,
    pub owner: Owner,
    /// The complete body for server-side apply.
    pub body: Value,
}

impl Child {
    /// `Kind/name`.
    pub fn at(&self) -> (ChildKind, &str) {
        (self.kind, &self.name)
    }
}

/// Whether a child is deleted with its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// Garbage-collected with its owner, which is referenced as controller.
    Owned,
    /// Not garbage-collected: keys and certificates outlive manifests, so no owner is referenced.
    Unowned,
    /// Not garbage-collected, and irreplaceable: the API server refuses its deletion until a person allows it.
    Protected,
    /// Garbage-collected with its owner, and protected from any other deletion.
    OwnedAndProtected,
}

/// The metadata shared by all children of one owner.
#[derive(Clone, Debug)]
pub struct ChildBuilder<'a> {
    pub namespace: &'a Namespace,
    pub owner: Owner,
    /// The consortium that the owner's manifest names, whether it is there yet or not.
    pub consortium: Option<ConsortiumName>,
    /// The owner's `spec.template`, with all that it inherits.
    pub template: Template,
}

impl<'a> ChildBuilder<'a> {
    /// `None` if the object does not exist.
    pub fn of(manifests: &'a NamespaceManifests, object: &ObjectRef) -> Option<Self> {
        Some(Self {
            namespace: &manifests.namespace,
            owner: Owner {
                object: object.clone(),
                // An object of an API server has a uid; one without owns nothing, and is refused there.
                uid: manifests.metadata(object)?.uid.clone()?,
            },
            consortium: manifests.consortium_of(object),
            template: template::inherited(manifests, object),
        })
    }

    /// The labels and the annotations that come from the template.
    pub fn inherited(&self) -> (BTreeMap<String, String>, BTreeMap<String, String>) {
        let labels = self.template.labels.clone();
        let mut annotations = self.template.annotations.clone();
        if !(labels.is_empty() && annotations.is_empty()) {
            let keys =
                json!({"labels": Vec::from_iter(labels.keys()), "annotations": Vec::from_iter(annotations.keys())});
            annotations.insert(names::annotation::INHERITED.to_owned(), keys.to_string());
        }
        (labels, annotations)
    }

    /// `metadata` of a child of this owner.
    pub fn metadata(&self, name: &str, retention: Retention, annotations: &BTreeMap<String, String>) -> Value {
        let (mut labels, mut inherited) = self.inherited();
        labels.extend(names::labels(&self.owner.object, self.consortium.as_ref()));
        inherited.extend(annotations.clone());
        let annotations = inherited;
        if matches!(retention, Retention::Protected | Retention::OwnedAndProtected) {
            labels.insert(names::label::KEEP.to_owned(), "true".to_owned());
        }
        let mut metadata = json!({
            "name": name,
            "namespace": self.namespace.as_str(),
            "labels": labels,
        });
        if let Value::Object(fields) = &mut metadata {
            if !annotations.is_empty() {
                fields.insert("annotations".to_owned(), json!(annotations));
            }
            if matches!(retention, Retention::Owned | Retention::OwnedAndProtected) {
                fields.insert("ownerReferences".to_owned(), json!([self.reference()]));
            }
        }
        metadata
    }

    /// The reference to the owner. Never blocks the owner's deletion: a namespace must always be able to go.
    pub fn reference(&self) -> Value {
        let object = &self.owner.object;
        json!({
            "apiVersion": althing_crds::API_VERSION,
            "kind": object.kind(),
            "name": object.name(),
            "uid": self.owner.uid,
            "controller": true,
            "blockOwnerDeletion": false,
        })
    }

    /// A child without annotations. `content` holds the fields beside `metadata`: `spec`, `data` and the like.
    pub fn child(&self, kind: ChildKind, name: String, retention: Retention, content: Map<String, Value>) -> Child {
        self.annotated(kind, name, retention, &BTreeMap::new(), content)
    }

    /// A child with annotations.
    pub fn annotated(
        &self,
        kind: ChildKind,
        name: String,
        retention: Retention,
        annotations: &BTreeMap<String, String>,
        content: Map<String, Value>,
    ) -> Child {
        let mut body = Map::from_iter([
            ("apiVersion".to_owned(), json!(kind.api_version())),
            ("kind".to_owned(), json!(kind.kind())),
            ("metadata".to_owned(), self.metadata(&name, retention, annotations)),
        ]);
        body.extend(content);
        Child {
            kind,
            name,
            owner: self.owner.clone(),
            body: Value::Object(body),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn children_are_applied_in_the_written_order_and_pods_last() {
        let mut sorted = ChildKind::ALL;
        sorted.sort();
        assert_eq!(sorted, ChildKind::ALL);
        assert_eq!(sorted.last(), Some(&ChildKind::StatefulSet));
    }

    #[test]
    fn an_api_version_is_its_group_and_version() {
        for kind in ChildKind::ALL {
            let expected = match kind.group() {
                "" => kind.version().to_owned(),
                group => format!("{group}/{}", kind.version()),
            };
            assert_eq!(kind.api_version(), expected);
        }
    }
}
