//! The agent that each agency runs (spec/bridge.md). All but `edge` is pure.

mod audit;
mod board;
mod core;
mod edge;
mod history;
mod outbox;
mod reading;
mod report;
pub mod testing;
#[cfg(test)]
mod tests;

pub use edge::run;
