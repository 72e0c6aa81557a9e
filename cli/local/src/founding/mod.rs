//! Tests of the commands that create or join a consortium. They are in this crate because they need a real state
//! directory.

mod founders;
#[path = "../../../../operator/planner/tests/it/mutations.rs"]
mod mutations;
mod new_keys;
mod newcomers;
mod revocations;
mod testing;
