//! The state of a namespace at one moment, as the commands and the web console see it (ADR 0081).
//!
//! A status is built in these steps:
//!
//! 1. `Backend::observe` reads the namespace on this machine or on a cluster, and calls `althing_status` on each node.
//!    The raw result is an `Observation` (module `observation`).
//! 2. `StatusClient` (module `client`) adds the governance state of each group.
//! 3. `NamespaceStatus::of` (module `build`) derives roles, live sealers and verdicts, without I/O. The resulting types
//!    are in `model`, `approval`, `bridge`, `certificate`, `object` and `offer`.
//! 4. If the caller uses `StatusClient::diagnose`, the findings of `doctor` are added.
//!
//! `render` formats the result as tables or as JSON.

mod approval;
mod bridge;
mod bridge_table;
mod build;
mod certificate;
mod client;
mod index;
mod key;
mod model;
mod object;
mod observation;
mod offer;
pub mod render;
mod requests;
mod restrict;
#[cfg(test)]
mod tests;

pub use althing_planner::disk::DiskForecast;
pub(crate) use approval::Review;
pub use approval::{Approval, ApprovalChange};
pub use bridge::{AgentHealth, BridgeState, BridgeVerdict, SignerState};
pub use certificate::Certificate;
pub use client::StatusClient;
pub use index::NamespaceIndex;
pub use key::KeyPlace;
pub use model::{
    AgencyState, ChainRole, GroupState, MemberHealth, MemberState, NamespaceStatus, NodeState, RaisedVersion, Verdict,
    protocol_name,
};
pub use object::{ObjectState, ObjectSummary, Phase, object_state};
pub use observation::{
    Agents, Answer, Answers, Gap, KnownGroup, Listeners, NodeHealth, Observation, OwnAgent, OwnNode, Platform,
    Unreachable,
};
pub use offer::{Founder, GroupOffer};
