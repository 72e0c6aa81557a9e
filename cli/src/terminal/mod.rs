//! Helpers for terminal output: tables, line wrapping, colours and progress indicators.

pub mod output;
pub mod paint;
pub mod progress;
pub(crate) mod table;
pub mod wrap;
