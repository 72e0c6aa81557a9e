//! Manifests: multi-document YAML → typed objects by namespace and kind.
//!
//! The same schema that the API server holds an object to is walked here, so a mistake is found on this machine with the same
//! strictness and a plainer sentence: file, document, object, field, what was found, what is accepted. Unknown fields are
//! refused, references are not followed yet.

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

/// Bytes one manifest file may have.
pub const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Documents all files together may have.
pub const DOCUMENTS_MAX: usize = 10_000;

/// Everything that was read, by namespace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Manifests {
    /// The namespaces that have at least one object or were declared.
    pub namespaces: BTreeMap<Namespace, NamespaceManifests>,
    /// The Secrets for `althing up`, by namespace and name. Planning never sees them.
    pub secrets: BTreeMap<(Namespace, String), Secret>,
}

/// A fault and its location in a manifest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}, document {document}{}: {what}", object.as_ref().map(|o| format!(", {o}")).unwrap_or_default())]
pub struct ManifestError {
    /// The file, as it was given.
    pub file: String,
    /// The document within the file, from 1; 0 when the file could not be cut into documents.
    pub document: usize,
    /// `Kind/name`, when that much could be read.
    pub object: Option<String>,
    pub what: ManifestFault,
}

/// The reasons for refusing a manifest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ManifestFault {
    /// Not YAML.
    #[error("not readable as YAML: {0}")]
    Yaml(String),
    /// Too much of it.
    #[error("{what}: found {found}, at most {accepted} are accepted")]
    TooMuch {
        what: &'static str,
        /// How much.
        found: usize,
        /// The bound.
        accepted: usize,
    },
    /// A field is not what it should be.
    #[error(transparent)]
    Field(#[from] FieldError),
    /// A rule between fields does not hold.
    #[error("{field}: {rule}")]
    Rule {
        field: String,
        /// The rule, in words.
        rule: String,
    },
    /// The object was in an earlier document already.
    #[error("is given twice; first in {first_file}, document {first_document}")]
    Twice {
        /// The file of the first.
        first_file: String,
        first_document: usize,
    },
}
