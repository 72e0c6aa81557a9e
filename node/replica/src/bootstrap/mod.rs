//! Everything that happens before a replica runs: opening its data folder, joining from a database or a backup, and starting its tasks.

mod database;
pub mod folder;
pub(crate) mod open;
pub mod restore;
pub(crate) mod spec;
mod start;
