//! Parses multi-document YAML manifests into typed objects, indexed by namespace and kind.
//!
//! Objects are validated against the same CRD schemas that the Kubernetes API server uses, so mistakes are found
//! without a cluster. An error names the file, document, object and field, the value found and the values accepted.
//! Unknown fields are rejected. References between objects are not checked here.

mod declared;
mod objects;
mod read;
mod schema;
mod secret;
pub mod status;

use std::collections::BTreeMap;

pub use declared::Declared;
pub use objects::{Manifest, NamespaceManifests, Object};
pub(crate) use read::read_spec;
pub use read::{SourceFile, read};
pub use schema::FieldError;
pub use secret::Secret;

use crate::name::Namespace;

/// The maximum size of one manifest file, in bytes.
pub const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The maximum number of YAML documents in all manifest files together.
pub const DOCUMENTS_MAX: usize = 10_000;

/// All objects parsed from a set of manifest files, by namespace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Manifests {
    /// The objects of each namespace. A namespace declared by a `Namespace` manifest is present even if it is empty.
    pub namespaces: BTreeMap<Namespace, NamespaceManifests>,
    /// The Secrets for `althing up`, by namespace and name. Planning never sees them.
    pub secrets: BTreeMap<(Namespace, String), Secret>,
}

/// A fault and its location in a manifest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}, document {document}{}: {what}", object.as_ref().map(|o| format!(", {o}")).unwrap_or_default())]
pub struct ManifestError {
    /// The name of the manifest file, as the caller gave it.
    pub file: String,
    /// The position of the YAML document in the file, counted from 1, or 0 if the error concerns the whole file.
    pub document: usize,
    /// The affected object as `Kind/name`, as far as it could be identified.
    pub object: Option<String>,
    pub what: ManifestFault,
}

/// The reasons for refusing a manifest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ManifestFault {
    /// The text is not valid YAML, or cannot be deserialised as its kind.
    #[error("not readable as YAML: {0}")]
    Yaml(String),
    /// The input exceeds the limit on file size or on the number of documents.
    #[error("{what}: found {found}, at most {accepted} are accepted")]
    TooMuch {
        what: &'static str,
        /// The actual number of bytes or documents.
        found: usize,
        /// The maximum number of bytes or documents allowed.
        accepted: usize,
    },
    /// A field is missing, unknown or has an invalid value.
    #[error(transparent)]
    Field(#[from] FieldError),
    /// The object violates one of its schema's CEL validation rules.
    #[error("{field}: {rule}")]
    Rule {
        field: String,
        /// The message of the violated rule.
        rule: String,
    },
    /// An earlier document already defines the same object.
    #[error("is given twice; first in {first_file}, document {first_document}")]
    Twice {
        /// The file that contains the first definition of the object.
        first_file: String,
        first_document: usize,
    },
}
