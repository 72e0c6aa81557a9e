//! The list of custom resource kinds, with their names in the Kubernetes API.

use std::borrow::Cow;
use std::fmt;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube_core::{CustomResourceExt, Resource};

use crate::v1alpha1;

/// Invokes the macro `$then` with a table of all manifest kinds, to generate code for each.
///
/// A row has the kind's type, its status type, its name type, the field that holds a namespace's objects of that kind,
/// and the user role that may write it. Statuses and lists follow the order of the rows.
#[macro_export]
macro_rules! kinds {
    ($then:ident) => {
        $then! {
            Consortium, ConsortiumStatus, ConsortiumName, consortiums, "edit";
            Agency, AgencyStatus, AgencyName, agencies, "edit";
            Group, GroupStatus, GroupName, groups, "governance";
            Node, NodeStatus, NodeName, nodes, "edit";
            Bridge, BridgeStatus, BridgeName, bridges, "governance";
        }
    };
}

macro_rules! kind {
    ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
        /// A kind of manifest: Consortium, Agency, Group, Node or Bridge.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Kind {
            $($kind,)*
        }

        impl Kind {
            /// All kinds of manifest, in the order in which lists show them.
            pub const ALL: &[Self] = &[$(Self::$kind,)*];

            /// Returns the name used in a manifest's `kind` field.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$kind => stringify!($kind),)*
                }
            }

            /// Returns the plural resource name, such as `ledgernodes`.
            pub fn plural(self) -> Cow<'static, str> {
                match self {
                    $(Self::$kind => v1alpha1::$kind::plural(&()),)*
                }
            }

            /// Returns the CustomResourceDefinition of this kind.
            pub fn definition(self) -> CustomResourceDefinition {
                match self {
                    $(Self::$kind => v1alpha1::$kind::crd(),)*
                }
            }

            pub(crate) const fn role(self) -> &'static str {
                match self {
                    $(Self::$kind => $role,)*
                }
            }
        }
    };
}
kinds!(kind);

impl Kind {
    /// Parses the value of a manifest's `kind` field. Returns `None` for an unknown kind.
    pub fn named(text: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.as_str() == text)
    }

    /// Returns the names of all kinds, separated by commas, for use in messages.
    pub fn list() -> String {
        let names: Vec<_> = Self::ALL.iter().map(|kind| kind.as_str()).collect();
        names.join(", ")
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
