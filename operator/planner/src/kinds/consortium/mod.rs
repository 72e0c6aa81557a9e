//! The rules for Consortium objects. It plans the chain certificates (the roots that all nodes trust) and their
//! replacement, and validates the revocation list.

mod chain_id;
pub mod plan;
pub mod revocation_order;
mod rollover;
pub mod validate;

pub use plan::{PlannedConsortium, plan};
pub use validate::{
    KeySources, ManagedKeys, RevocationList, ValidatedConsortium, chain_keys, known_chain_keys, revocations_message,
    validate,
};
