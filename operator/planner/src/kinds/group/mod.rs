//! The rules for Group objects. A group is one ledger. This module validates its manifest, and determines its
//! genesis, settings and members.

mod confirm;
mod founding_accounts;
pub(crate) mod inventory;
pub mod plan;
pub(super) mod settings;
pub mod validate;

pub(crate) use plan::has_another_genesis;
pub use plan::{GroupDependencies, PlannedGroup, plan};
pub use validate::{ValidatedGroup, validate};
