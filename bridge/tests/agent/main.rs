//! Real agents between two anvils. A case with the name of another bridge is about a fault of that one.

#![allow(clippy::unwrap_used, reason = "helpers of tests")]

mod crowds;
mod endpoints;
mod gas;
mod lost_blocks;
mod rig;
mod signing;
