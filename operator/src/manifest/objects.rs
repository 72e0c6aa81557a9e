//! All that follows from the table of kinds: an object of any kind, and the objects of a namespace.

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
use crate::name::{self, ConsortiumName, NameError, Namespace};
use crate::status::{ObjectRef, StatusFacts};

/// An object of any kind. Every row of the table implements it.
pub trait Object: Declared + Debug {
    fn kind(&self) -> Kind;
    fn metadata(&self) -> &ObjectMeta;
    /// The generation that its status was computed from.
    fn observed_generation(&self) -> Option<i64>;
    /// Empty without a status.
    fn conditions(&self) -> &[Condition];
    /// The rest of its status; none without one.
    fn facts(&self) -> Option<StatusFacts>;
    /// Its spec as JSON with the keys in order, so that equal specs are equal texts.
    fn spec_text(&self) -> Option<String>;
    /// Replaces its spec. Returns `None`, and changes nothing, if the schema refuses the text.
    fn restore_spec(&mut self, text: &str) -> Option<()>;
    /// Its status as JSON, with these conditions in place of its own.
    fn status_with(&self, conditions: Vec<Condition>) -> Value;
    /// Replaces its status; one that cannot be read removes it.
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
                self.status.as_ref()?.observed_generation
            }

            fn conditions(&self) -> &[Condition] {
                self.status.as_ref().map_or(&[], |status| &status.conditions)
            }

            fn facts(&self) -> Option<StatusFacts> {
                self.status.as_ref().map(StatusFacts::from)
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

        /// An object of any kind, owned.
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
            /// Reads a whole object, without checking it against the schema.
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
            /// A namespace without objects.
            pub const fn new(namespace: Namespace) -> Self {
                Self { namespace, $($field: BTreeMap::new(),)* }
            }

            /// None when it is not here.
            pub fn get(&self, object: &ObjectRef) -> Option<&dyn Object> {
                Some(match object {
                    $(ObjectRef::$kind(name) => self.$field.get(name)?,)*
                })
            }

            pub fn get_mut(&mut self, object: &ObjectRef) -> Option<&mut dyn Object> {
                Some(match object {
                    $(ObjectRef::$kind(name) => self.$field.get_mut(name)?,)*
                })
            }

            /// Every object, in the order of the table and then by name.
            pub fn objects(&self) -> impl Iterator<Item = (ObjectRef, &dyn Object)> {
                std::iter::empty()
                    $(.chain(self.$field.iter().map(|(name, it)| (ObjectRef::$kind(name.clone()), it as &dyn Object))))*
            }

            /// Adds an object, or replaces the one of its kind and this name.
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
    /// Whether it has no object.
    pub fn is_empty(&self) -> bool {
        self.objects().next().is_none()
    }

    /// The metadata of an object; none when it is not here.
    pub fn metadata(&self, object: &ObjectRef) -> Option<&ObjectMeta> {
        Some(self.get(object)?.metadata())
    }

    /// The object itself, the one that it belongs to, and so on. The last one need not be here.
    pub fn lineage(&self, object: &ObjectRef) -> impl Iterator<Item = ObjectRef> {
        std::iter::successors(Some(object.clone()), |object| {
            let (kind, name) = *self.get(object)?.references().first()?;
            ObjectRef::of(kind, name)
        })
    }

    /// The consortium that an object belongs to, whether that is here or not.
    pub fn consortium_of(&self, object: &ObjectRef) -> Option<ConsortiumName> {
        match self.lineage(object).last()? {
            ObjectRef::Consortium(name) => Some(name),
            _ => None,
        }
    }
}
