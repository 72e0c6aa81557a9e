//! Describes and builds *children*: the Kubernetes objects that the operator generates for a manifest, which is their
//! *owner*. Each child holds a complete body for server-side apply.

use std::collections::BTreeMap;

use alloy_primitives::{B256, keccak256};
use althing_crds::v1alpha1::Template;
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::template;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{ConsortiumName, Namespace};
use althing_planner::plan::console;
use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::names;

/// The kinds of Kubernetes objects that the operator generates, in the order in which they are applied. Everything that
/// a pod needs comes before its StatefulSet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum ChildKind {
    /// The service account that the pod of a node or bridge agent runs as.
    ServiceAccount,
    /// Lets the shared web console read the namespace.
    RoleBinding,
    /// A stable network address for a node or a group.
    Service,
    /// A Secret with certificates. Private keys have separate Secrets, which are created once and never regenerated
    /// from the plan.
    Secret,
    /// A ConfigMap with configuration files, or with a record such as a group's genesis.
    ConfigMap,
    /// The PersistentVolumeClaim for a node's data volume.
    PersistentVolumeClaim,
    /// Restricts the traffic to a node.
    NetworkPolicy,
    /// Controls whether a node's pod may be evicted.
    PodDisruptionBudget,
    /// Runs the single pod of a node, a bridge agent or the shared web console.
    StatefulSet,
}

impl ChildKind {
    /// All kinds of generated objects, in the order in which they are applied.
    pub const ALL: [Self; 9] = [
        Self::ServiceAccount,
        Self::RoleBinding,
        Self::Service,
        Self::Secret,
        Self::ConfigMap,
        Self::PersistentVolumeClaim,
        Self::NetworkPolicy,
        Self::PodDisruptionBudget,
        Self::StatefulSet,
    ];

    /// Returns the kind's API group, which is empty for the core group.
    pub const fn group(self) -> &'static str {
        match self {
            Self::RoleBinding => "rbac.authorization.k8s.io",
            Self::NetworkPolicy => "networking.k8s.io",
            Self::PodDisruptionBudget => "policy",
            Self::StatefulSet => "apps",
            _ => "",
        }
    }

    /// Returns the kind's version within its API group.
    pub const fn version(self) -> &'static str {
        "v1"
    }

    /// Returns the value of the `apiVersion` field: `group/version`, or only the version for the core group.
    pub const fn api_version(self) -> &'static str {
        match self {
            Self::RoleBinding => "rbac.authorization.k8s.io/v1",
            Self::NetworkPolicy => "networking.k8s.io/v1",
            Self::PodDisruptionBudget => "policy/v1",
            Self::StatefulSet => "apps/v1",
            _ => "v1",
        }
    }

    /// Returns the value of the `kind` field, such as `StatefulSet`.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::ServiceAccount => "ServiceAccount",
            Self::RoleBinding => "RoleBinding",
            Self::Service => "Service",
            Self::Secret => "Secret",
            Self::ConfigMap => "ConfigMap",
            Self::PersistentVolumeClaim => "PersistentVolumeClaim",
            Self::NetworkPolicy => "NetworkPolicy",
            Self::PodDisruptionBudget => "PodDisruptionBudget",
            Self::StatefulSet => "StatefulSet",
        }
    }

    /// Returns the plural resource name that URLs and RBAC roles use.
    pub const fn plural(self) -> &'static str {
        match self {
            Self::ServiceAccount => "serviceaccounts",
            Self::RoleBinding => "rolebindings",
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

/// The manifest for which a Kubernetes object is generated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Owner {
    pub object: ObjectRef,
    /// The manifest's UID. A manifest that is recreated with the same name is a different owner.
    pub uid: String,
}

/// The desired state of a Kubernetes object that the operator generates for a manifest.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Child {
    pub kind: ChildKind,
    pub name: String,
    pub owner: Owner,
    /// The complete body for server-side apply.
    pub body: Value,
}

impl Child {
    /// Returns the kind and name, which identify the object within its namespace.
    pub fn at(&self) -> (ChildKind, &str) {
        (self.kind, &self.name)
    }

    /// Returns whether this is one of the objects of the shared web console.
    pub fn is_of_console(&self) -> bool {
        matches!(self.owner.object, ObjectRef::Consortium(_)) && self.name == console::NAME
    }
}

/// Determines whether a generated object is deleted together with its manifest, and whether it is protected from
/// deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// The object has a controller reference to its manifest, and is garbage-collected with it.
    Owned,
    /// The object has no owner reference, so it outlives its manifest. This suits keys and certificates.
    Unowned,
    /// The object is irreplaceable and outlives its manifest. An admission policy rejects its deletion until a user
    /// allows it.
    Protected,
    /// The object is garbage-collected with its manifest, and protected from any other deletion.
    OwnedAndProtected,
}

/// Builds the Kubernetes objects of one manifest, with the labels, annotations and owner reference that they share.
#[derive(Clone, Debug)]
pub struct ChildBuilder<'a> {
    pub namespace: &'a Namespace,
    pub owner: Owner,
    /// The consortium that the owning manifest belongs to. That Consortium need not exist yet.
    pub consortium: Option<ConsortiumName>,
    /// The owning manifest's `spec.template`, merged with the templates that it inherits.
    pub template: Template,
}

impl<'a> ChildBuilder<'a> {
    /// Creates a builder for the objects of the manifest `object`. Returns `None` if the manifest does not exist or has
    /// no UID.
    pub fn of(manifests: &'a NamespaceManifests, object: &ObjectRef) -> Option<Self> {
        Some(Self {
            namespace: &manifests.namespace,
            owner: Owner {
                object: object.clone(),
                // Every stored object has a UID, and the API server rejects an owner reference without one.
                uid: manifests.metadata(object)?.uid.clone()?,
            },
            consortium: manifests.consortium_of(object),
            template: template::inherited(manifests, object),
        })
    }

    /// Returns the labels and the annotations that generated objects inherit from `spec.template`. An extra annotation
    /// lists their keys, so that they can be removed when the template drops them.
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

    /// Builds the `metadata` of a generated object: name, namespace, labels, annotations and, if `retention` requires
    /// it, the owner reference.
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

    /// Builds the controller reference to the owning manifest. It never blocks the owner's deletion, because it must
    /// always be possible to delete a namespace.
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

    /// Builds a generated object that has only the inherited annotations. `content` holds the top-level fields other
    /// than `metadata`, such as `spec` or `data`.
    pub fn child(&self, kind: ChildKind, name: String, retention: Retention, content: Map<String, Value>) -> Child {
        self.annotated(kind, name, retention, &BTreeMap::new(), content)
    }

    /// Builds a generated object with `annotations` in addition to the inherited ones. `content` holds the top-level
    /// fields other than `metadata`, such as `spec` or `data`.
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

/// Returns the hash of a JSON value, such as the body of a child, to be kept for later comparison instead of a copy.
pub(crate) fn digest(value: &Value) -> B256 {
    keccak256(value.to_string())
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
