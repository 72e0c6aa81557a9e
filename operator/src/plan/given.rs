//! The Secrets that people give nodes, by name.

use serde::Serialize;

/// A person's Secret, which a Node names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct GivenSecret {
    /// The field that names it.
    pub field: &'static str,
    pub name: String,
    /// The folder of its files, below that of `config.ini`.
    pub folder: &'static str,
    /// The keys that become files there, if it has them. No other key reaches the node.
    pub files: &'static [&'static str],
}
