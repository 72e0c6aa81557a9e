//! Ledger tests run in every edition. [`support`] provides the parts that differ.

mod account_search;
mod blocks;
mod damage;
mod history;
mod log_search;
mod opening;
pub(crate) mod roots;
pub(crate) mod snapshots;
pub(crate) mod support;
mod tip;
mod whole_state;
