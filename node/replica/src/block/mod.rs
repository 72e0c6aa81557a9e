//! Decodes, builds and verifies blocks on behalf of the consensus and executor tasks.
//!
//! `blocks` decodes the blocks of peers. `assemble` executes transactions and computes the header, and `fill` selects
//! the transactions of a new block. `error` decides which failures halt the group, and `containment` finds the
//! transactions that cause the others. The remaining modules supply the inputs: the current configuration, the used
//! randomids, the Merkle roots, the timestamp, the time budget and the worker threads.

pub(crate) mod active_config;
pub(crate) mod assemble;
#[cfg(test)]
pub(crate) mod assemble_tests;
pub(crate) mod blocks;
pub(crate) mod containment;
#[cfg(test)]
mod containment_tests;
pub(crate) mod error;
pub(crate) mod fill;
pub(crate) mod parallel;
pub(crate) mod roots;
pub(crate) mod schedule;
pub(crate) mod time_budget;
pub(crate) mod used_ids;
