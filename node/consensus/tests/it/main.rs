//! The consensus rules of spec/ledger.md 3, tested on the real core. The module `both` is included once per edition and selects the edition
//! by its name. The simulator covers the cases that these tests miss.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]
#![allow(clippy::duplicate_mod, reason = "the same promises hold in both editions")]

#[path = "both/mod.rs"]
mod sm;
#[path = "both/mod.rs"]
mod standard;
