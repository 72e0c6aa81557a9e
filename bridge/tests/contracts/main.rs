//! The contracts, their deployment and its check, on real anvils and without agents. Cases are named after the faults of other bridges.

#![allow(clippy::unwrap_used, reason = "helpers of tests")]

mod changes;
mod client;
mod deployment;
mod incidents;
mod invariants;
mod limits;
mod rig;
