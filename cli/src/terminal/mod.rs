//! Output for people at a terminal: tables, line wrapping, colours and progress.

pub mod output;
pub mod paint;
pub mod progress;
pub(crate) mod table;
pub mod wrap;
