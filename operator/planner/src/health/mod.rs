//! The health of a namespace: what is wrong, how serious it is, and what to do.
//!
//! - `catalogue` lists every kind of problem with its words, and `reason` defines the form of an entry.
//! - `diagnosis` turns the nodes' reports into problems. The planner and the commands both call it.
//! - `status` defines an object's status and its conditions.
//! - `report` is the stage of planning that builds each object's status.
//! - `replaced_keys` writes and reads the note about an agency's replaced CA keys.
//! - `severity` classifies conditions for the commands `doctor` and `status`.

mod catalogue;
pub mod diagnosis;
pub mod reason;
pub mod replaced_keys;
pub(crate) mod report;
pub mod severity;
pub mod status;
