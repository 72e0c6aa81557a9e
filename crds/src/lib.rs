//! The custom resources of `althing.dev/v1alpha1`, with their schemas and validation rules.
//!
//! ```text
//! Consortium ◀── Agency ◀── Node
//!      ▲                     ▲          An arrow is a reference by name, within one namespace.
//!      └──────── Group ──────┘
//!                  ▲
//!                Bridge
//!
//! these types ──crdgen──▶ manifests/ (the CRDs), policies/, examples/, docs/reference/manifests.md
//! ```
//!
//! - `v1alpha1` has the resource types. Their doc comments become the descriptions that `kubectl explain` shows.
//! - `kind` lists the kinds.
//! - `admission`, `blank_permissions`, `field_rights` and `readable_lists` build the admission
//!   policies, and `user_roles` the ClusterRoles.
//! - `generated` renders all generated files, including those of `examples` and `reference`.
//!
//! The library has no Kubernetes client, does no I/O and reads no clock. Every constraint that a schema can express
//! (bounds, patterns, CEL rules) is declared here, so that the API server and the local manifest reader refuse the same
//! input for the same reasons.

// kube-derive writes `::kube::core` and `::kube::KubeSchema`. The crate `kube` would bring its client along, which `althing up` does not need.
extern crate self as kube;
#[doc(hidden)]
pub use {kube_core as core, kube_derive::KubeSchema};

pub mod admission;
mod blank_permissions;
pub mod examples;
mod field_rights;
pub mod generated;
mod kind;
mod readable_lists;
mod reference;
mod user_roles;
pub mod v1alpha1;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;

pub use kind::Kind;

/// The Kubernetes API group of Althing's custom resources.
pub const GROUP: &str = "althing.dev";
/// The version of Althing's custom resources within their API group.
pub const VERSION: &str = "v1alpha1";
/// The value of the `apiVersion` field in every manifest.
pub const API_VERSION: &str = "althing.dev/v1alpha1";
/// The field manager of everything that the operator writes.
pub const FIELD_MANAGER: &str = "althing-operator";

/// The maximum length of an object's name, in bytes. Generated names may have 52 bytes, because a StatefulSet's name
/// plus a revision hash must fit a 63-byte label, and the longest suffix is `-certificate`.
pub const NAME_BYTES_MAX: usize = 40;
/// The largest allowed chain id. It keeps each group's default EVM chain id, `chainId · 32768 + groupId`, below 2^53,
/// as `althing_types` also requires.
pub const CHAIN_ID_MAX: u64 = (1 << 38) - 2;

/// The label that is set to `true` on irreplaceable objects. The API server refuses to delete such an object unless it
/// has the allow-delete annotation.
pub const KEEP_LABEL: &str = "althing.dev/keep";

/// The annotation that allows the deletion of an irreplaceable object of one of Kubernetes' own kinds.
pub const ALLOW_DELETE_ANNOTATION: &str = "althing.dev/allow-delete";

/// Returns the CustomResourceDefinitions of all kinds, in the order of `Kind::ALL`.
pub fn definitions() -> Vec<CustomResourceDefinition> {
    Kind::ALL.iter().map(|kind| kind.definition()).collect()
}
