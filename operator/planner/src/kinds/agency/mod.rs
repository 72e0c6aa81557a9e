//! The rules for Agency objects. An agency is a member organisation of a consortium. This module validates its
//! manifest, and plans its keys, certificates and governance account.

pub mod ca_keys;
pub mod clients;
mod external;
pub(crate) mod governance_keys;
pub mod plan;
mod replacement;
pub(crate) mod revoked;
pub mod tokens;
pub mod validate;

pub use clients::PlannedAccess;
pub use plan::{Orders, PlannedAgency, plan};
pub use validate::{AgencyForm, ValidatedAgency, validate};
