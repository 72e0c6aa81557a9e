//! Manifests become ledgers: the declarative half of Althing.
//!
//! ```text
//! YAML ─▶ manifest ─▶ controller::{consortium,agency,node,group}: validate ─▶ plan ─▶ plan::NamespacePlan
//!                                   ▲                              │                     │
//!              edge: Observe ───────┘ pki, genesis, node_files ◀───┘        edge: Apply, WriteStatus
//! ```
//!
//! [`plan_namespace`] is a pure function of manifests, observations, node endpoints and the time. An edge applies a plan and plans again; a
//! plan without steps is the fix point.
//!
//! Invariant: nothing outside [`edge`] knows a socket, a disk, a process, a clock or a client.

pub mod accounts;
pub mod bundle_gossip;
pub mod clients;
pub mod controller;
pub mod edge;
pub mod genesis;
pub mod governance;
pub mod manifest;
pub mod name;
pub mod node_files;
pub mod permissions;
mod pipeline;
pub mod pki;
pub mod plan;
pub mod quantity;
pub mod recovery;
pub mod sdk;
pub mod severity;
pub mod status;
pub mod suite;
pub mod transaction;

pub use controller::group::inventory::id_of as group_id;
pub use pipeline::{EffectiveManifests, in_force, plan, plan_namespace};
