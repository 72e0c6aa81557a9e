//! Parses multi-document YAML manifests into typed objects, indexed by namespace and kind.
//!
//! Objects are validated against the same CRD schemas that the Kubernetes API server uses, so mistakes are found
//! without a cluster. An error names the file, line, object and field, the value found and the values accepted.
//! Unknown fields are rejected. References between objects are not checked here.

mod declared;
mod lines;
mod objects;
mod read;
mod schema;
mod secret;
pub mod status;

use std::collections::BTreeMap;

pub use declared::Declared;
pub use lines::locate;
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
#[error("{file}{}{}: {what}", line.map(|it| format!(":{it}")).unwrap_or_default(), object.as_ref().map(|it| format!(": {it}")).unwrap_or_default())]
pub struct ManifestError {
    /// The name of the manifest file, as the caller gave it.
    pub file: String,
    /// The line of the mistake, counted from 1, or `None` if the error concerns the whole file.
    pub line: Option<usize>,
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
    #[error("is declared twice; the first declaration is in {first_file}")]
    Twice {
        /// The file that contains the first definition of the object.
        first_file: String,
    },
}

impl ManifestFault {
    /// Returns the path of the field that the fault concerns, or an empty path for a whole document.
    fn field(&self) -> &str {
        match self {
            Self::Field(FieldError { field, .. }) | Self::Rule { field, .. } => field,
            Self::Yaml(_) | Self::TooMuch { .. } | Self::Twice { .. } => "",
        }
    }
}
