//! Starts, stops and reopens the node's groups: at start-up, when their files change, and at an administrator's request.

pub mod groups;
pub(crate) mod lifecycle;
pub mod reload;
pub(crate) mod starter;
pub(crate) mod startup_tasks;
pub(crate) mod stores;
