//! The rules for Bridge objects. A bridge moves a token between a foreign chain and a group.
//!
//! This module plans a key and an agent process for each local agency among the bridge's signers. The operator never
//! contacts the foreign chain, and knows it only from the agents' reports.

mod plan;
mod validate;

pub use plan::{BridgeDependencies, OwnSigner, PlannedBridge, check_distinct, group_hazard, plan, recorded_agents};
pub use validate::{ValidatedBridge, validate};
