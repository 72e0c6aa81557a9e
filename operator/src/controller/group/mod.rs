//! Group: its genesis, once, and who takes part.

mod confirm;
pub(crate) mod inventory;
pub mod plan;
mod settings;
pub mod validate;

pub(crate) use plan::has_another_genesis;
pub use plan::{GroupDependencies, GroupFacts, plan};
pub use validate::{ValidatedGroup, validate};
