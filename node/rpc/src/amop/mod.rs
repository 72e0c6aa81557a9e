//! AMOP, FISCO's messages between applications (spec/amop.md).
//!
//! ```text
//! channel ──▶ Application ──▶ Amop (lock, clock, metrics) ◀── peers' messages, ticks
//!                               │
//!                             Router (pure): directory of topics, requests under way, private topics, quotas
//!                               │ Outlet
//!                               ▼
//!                     applications and peers
//! ```
//!
//! Only `hub` has a lock or a clock. Nothing waits: a message that finds no room is refused.

mod directory;
mod hub;
mod message;
mod private;
mod quota;
mod requests;
mod router;
#[cfg(test)]
mod tests;
mod topic;
pub(crate) mod wire;

pub(crate) use hub::Application;
pub use hub::{Amop, TICK};
pub use message::Sent;
pub(crate) use message::{FromApplication, ToApplication};
pub(crate) use topic::Body;
