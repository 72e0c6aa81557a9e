//! Node: its identity and its certificate. Its files are [`crate::node_files`]' business.

mod config;
pub mod external;
pub mod plan;
pub mod validate;

pub use external::{Acceptance, accept};
pub use plan::{Listener, NodeFacts, OwnNode, identity, plan};
pub use validate::{NodeForm, OwnNodeSpec, ValidatedNode, external_id, validate};
