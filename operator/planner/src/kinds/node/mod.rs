//! The rules for Node objects. It validates the manifest, and plans the node's key, certificates, storage and part
//! of its configuration. [`crate::node_files`] then renders the node's files.

mod config;
pub mod external;
pub mod listener;
pub mod plan;
mod settings;
pub mod store;
pub mod validate;

pub use config::{group_config, is_archive};
pub use external::{Acceptance, accept};
pub use plan::{OwnNode, PlannedNode, identity, plan};
pub use settings::{GroupOverrides, is_setting};
pub use validate::{NodeForm, OwnNodeSpec, ValidatedNode, validate};
