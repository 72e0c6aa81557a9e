//! Implements the traits of `althing_rpc::backend` for the running groups.

mod calls;
pub(crate) mod client_threads;
mod gaps;
mod group;
mod node;
pub(crate) mod read_only;
mod reads;
mod simulation;
mod state_transfer;
mod submit;
mod traces;

pub use group::GroupRpc;
pub use node::{BackendInputs, NodeRpc};
