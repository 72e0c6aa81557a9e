//! The statuses of a namespace's objects.
//!
//! - `status` defines a status, its conditions and their reasons.
//! - `report` is the stage of planning that builds each object's status.
//! - `severity` classifies conditions for the commands `doctor` and `status`.

pub(crate) mod report;
pub mod severity;
pub mod status;
