//! Bridge: a key and an agent for each own signer. The operator talks to no foreign chain; all that it knows of one comes from agents.

mod plan;
mod validate;

pub use plan::{BridgeDependencies, BridgeFacts, OwnSigner, plan, recorded_agents};
pub use validate::{Foreign, ValidatedBridge, validate};
