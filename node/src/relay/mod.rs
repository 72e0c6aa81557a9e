//! Relays the messages that belong to no group: those between applications (AMOP), and the signed bundles of agencies.

pub(crate) mod amop;
pub mod bundles;
