//! Types for handling manifests of any kind: the `Object` trait, the `Manifest` enum and a namespace's collection of
//! objects. They are generated from the list of kinds in `althing_crds::kinds!`.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::Deref;

use althing_crds::{Kind, v1alpha1};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube_core::ObjectMeta;
use serde::Serialize;
use serde_json::Value;

use super::declared::Declared;
use super::read::read_spec;
use crate::health::status::{ObjectRef, StatusDetails};
use crate::name::{self, ConsortiumName, NameError, Namespace};

/// The interface common to all manifest kinds. It is implemented for each kind listed in `althing_crds::kinds!`.
pub trait Object: Declared + Debug {
    fn kind(&self) -> Kind;
    fn metadata(&self) -> &ObjectMeta;
    /// Returns the generation of the spec from which the object's status was computed.
    fn observed_generation(&self) -> Option<i64>;
    /// Returns the conditions in the object's status, or an empty slice if it has no status.
    fn conditions(&self) -> &[Condition];
    /// Returns the status fields other than conditions, or `None` if the object has no status.
    fn details(&self) -> Option<StatusDetails>;
    /// Returns the spec as JSON with ordered keys, so that equal specs give equal strings.
    fn spec_text(&self) -> Option<String>;
    /// Replaces the spec with the JSON in `text`. Returns `None`, and changes nothing, if the text fails schema
    /// validation.
    fn restore_spec(&mut self, text: &str) -> Option<()>;
    /// Returns the object's status as JSON, with its conditions replaced by `conditions`.
    fn status_with(&self, conditions: Vec<Condition>) -> Value;
    /// Replaces the object's status, or clears it if `status` cannot be deserialised.
    fn set_status(&mut self, status: Value);
}

macro_rules! objects {
    ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
        $(impl Object for v1alpha1::$kind {
            fn kind(&self) -> Kind {
                Kind::$kind
            }

            fn metadata(&self) -> &ObjectMeta {
                &self.metadata
            }

            fn observed_generation(&self) -> Option<i64> {
                // The API server fills in 0 until an operator has written a status.
                self.status.as_ref()?.observed_generation.filter(|generation| *generation > 0)
            }

            fn conditions(&self) -> &[Condition] {
                self.status.as_ref().map_or(&[], |status| &status.conditions)
            }

            fn details(&self) -> Option<StatusDetails> {
                let written = self.status.as_ref().filter(|status| status.observed_generation != Some(0));
                written.map(StatusDetails::from)
            }

            fn spec_text(&self) -> Option<String> {
                Some(serde_json::to_value(&self.spec).ok()?.to_string())
            }

            fn restore_spec(&mut self, text: &str) -> Option<()> {
                self.spec = read_spec(stringify!($kind), text)?;
                Some(())
            }

            fn status_with(&self, conditions: Vec<Condition>) -> Value {
                let status = v1alpha1::$status { conditions, ..self.status.clone().unwrap_or_default() };
                serde_json::to_value(status).unwrap_or_default()
            }

            fn set_status(&mut self, status: Value) {
                self.status = serde_json::from_value(status).ok();
            }
        })*

        /// An owned manifest object of any kind.
        #[derive(Clone, Debug, PartialEq, Serialize)]
        #[serde(untagged)]
        pub enum Manifest {
            $($kind(Box<v1alpha1::$kind>),)*
        }

        $(impl From<v1alpha1::$kind> for Manifest {
            fn from(object: v1alpha1::$kind) -> Self {
                Self::$kind(Box::new(object))
            }
        })*

        impl Manifest {
            /// Deserialises an object of the given kind, without validating it against the schema.
            pub fn parse(kind: Kind, object: Value) -> serde_json::Result<Self> {
                match kind {
                    $(Kind::$kind => serde_json::from_value(object).map(Self::$kind),)*
                }
            }
        }

        impl Deref for Manifest {
            type Target = dyn Object;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Self::$kind(object) => &**object,)*
                }
            }
        }

        /// The objects of one namespace, by kind and name.
        #[derive(Clone, Debug, PartialEq)]
        pub struct NamespaceManifests {
            pub namespace: Namespace,
            $(pub $field: BTreeMap<name::$name, v1alpha1::$kind>,)*
        }

        impl NamespaceManifests {
            /// Creates an empty collection for `namespace`.
            pub const fn new(namespace: Namespace) -> Self {
                Self { namespace, $($field: BTreeMap::new(),)* }
            }

            /// Looks up an object by kind and name. Returns `None` if the namespace does not contain it.
            pub fn get(&self, object: &ObjectRef) -> Option<&dyn Object> {
                Some(match object {
                    $(ObjectRef::$kind(name) => self.$field.get(name)?,)*
                })
            }

            /// Looks up an object by kind and name for modification.
            pub fn get_mut(&mut self, object: &ObjectRef) -> Option<&mut dyn Object> {
                Some(match object {
                    $(ObjectRef::$kind(name) => self.$field.get_mut(name)?,)*
                })
            }

            /// Iterates over all objects, by kind in the order of `althing_crds::kinds!`, and then by name.
            pub fn objects(&self) -> impl Iterator<Item = (ObjectRef, &dyn Object)> {
                std::iter::empty()
                    $(.chain(self.$field.iter().map(|(name, it)| (ObjectRef::$kind(name.clone()), it as &dyn Object))))*
            }

            /// Adds an object, replacing any with the same kind and name. Fails if `name` is not valid for the kind.
            pub fn insert(&mut self, name: &str, manifest: Manifest) -> Result<ObjectRef, NameError> {
                Ok(match manifest {
                    $(Manifest::$kind(object) => {
                        let name = name::$name::new(name)?;
                        self.$field.insert(name.clone(), *object);
                        ObjectRef::$kind(name)
                    })*
                })
            }
        }
    };
}
althing_crds::kinds!(objects);

impl NamespaceManifests {
    /// Returns whether the namespace contains no objects.
    pub fn is_empty(&self) -> bool {
        self.objects().next().is_none()
    }

    /// Returns an object's Kubernetes metadata, or `None` if the namespace does not contain the object.
    pub fn metadata(&self, object: &ObjectRef) -> Option<&ObjectMeta> {
        Some(self.get(object)?.metadata())
    }

    /// Iterates over `object` and its ancestors, for example a Node, its Agency and its Consortium. The last item may
    /// refer to an object that does not exist.
    pub fn lineage(&self, object: &ObjectRef) -> impl Iterator<Item = ObjectRef> {
        std::iter::successors(Some(object.clone()), |object| {
            let (kind, name) = *self.get(object)?.references().first()?;
            ObjectRef::of(kind, name)
        })
    }

    /// Returns the name of the Consortium that `object` belongs to, even if that Consortium has no manifest. Returns
    /// `None` if a missing object breaks the chain of parents.
    pub fn consortium_of(&self, object: &ObjectRef) -> Option<ConsortiumName> {
        match self.lineage(object).last()? {
            ObjectRef::Consortium(name) => Some(name),
            _ => None,
        }
    }

    /// Returns the name of the agency that runs `node`, or `None` if there is no such Node.
    pub fn agency_name_of(&self, node: &str) -> Option<&str> {
        Some(&self.nodes.get(node)?.spec.agency)
    }
}
