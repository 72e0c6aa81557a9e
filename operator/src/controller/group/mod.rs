//! Group: its genesis, its settings and its members.

mod confirm;
pub(crate) mod inventory;
pub mod plan;
pub(super) mod settings;
pub mod validate;

pub(crate) use plan::has_another_genesis;
pub use plan::{GroupDependencies, GroupFacts, plan};
pub use validate::{ValidatedGroup, validate};
