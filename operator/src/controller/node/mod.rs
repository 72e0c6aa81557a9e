//! Node: its identity, its certificate and its partial configuration. [`crate::node_files`] renders its files.

mod config;
pub mod external;
pub mod plan;
mod settings;
pub mod store;
pub mod validate;

pub use config::{group_config, is_archive};
pub use external::{Acceptance, accept};
pub use plan::{Listener, NodeFacts, OwnNode, identity, plan};
pub use settings::is_setting;
pub use validate::{NodeForm, OwnNodeSpec, ValidatedNode, external_id, validate};
