//! Consortium: the chain certificates, their rollover, and revocations.

mod chain_id;
pub mod plan;
mod rollover;
pub mod validate;

pub use plan::{ChainFacts, plan};
pub use validate::{
    RegistrarMode, RevocationList, ValidatedConsortium, chain_keys, known_chain_keys, revocations_message, validate,
};
