//! Everything that happens before a replica runs: opening its data folder, replaying a backup, and starting its tasks.

pub(crate) mod certificates;
pub mod folder;
pub(crate) mod open;
pub(crate) mod replay;
pub(crate) mod spec;
mod start;
