//! Group: its genesis, once, and who takes part.

mod confirm;
pub mod plan;
pub mod validate;

pub(crate) use plan::has_another_genesis;
pub use plan::{GroupFacts, Known, plan};
pub use validate::{ValidatedGroup, validate};
