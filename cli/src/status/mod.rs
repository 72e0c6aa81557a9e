//! The one model of status: how a namespace is at one moment, for the terminal and for the web console.
//!
//! ```text
//! Backend::observe ─▶ Observation ─▶ NamespaceStatus::of ─▶ NamespaceStatus ─▶ status, up, approvals, recover, pages
//! this machine or     each node's      pure         ▲
//! a cluster           althing_status                └ StatusClient adds the chains' state and the findings of doctor
//! ```

mod approval;
mod bridge;
mod bridge_table;
mod build;
mod certificate;
mod client;
mod disk;
mod index;
mod model;
mod object;
mod observation;
pub mod render;
#[cfg(test)]
mod tests;

pub use approval::Approval;
pub use bridge::{AgentHealth, BridgeState, BridgeVerdict, SignerState};
pub use certificate::Certificate;
pub use client::StatusClient;
pub use disk::DiskForecast;
pub use index::NamespaceIndex;
pub use model::{
    AgencyState, ChainRole, GroupState, MemberHealth, MemberState, NamespaceStatus, NodeState, RaisedVersion, Verdict,
    protocol_name,
};
pub use object::{ObjectState, ObjectSummary, Phase, object_state};
pub use observation::{
    Agents, Answer, Answers, Gap, KnownGroup, Listeners, NodeHealth, Observation, OwnAgent, OwnNode, Platform,
    Unreachable,
};
