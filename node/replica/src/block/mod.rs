//! Decoding, building and verifying blocks.

pub(crate) mod active_config;
pub(crate) mod assemble;
#[cfg(test)]
pub(crate) mod assemble_tests;
pub(crate) mod blocks;
pub(crate) mod parallel;
pub(crate) mod roots;
pub(crate) mod schedule;
pub(crate) mod time_budget;
pub(crate) mod used_ids;
