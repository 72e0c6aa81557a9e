//! The agent that each agency runs (spec/bridge.md). All but `edge` is pure.

mod audit;
mod board;
mod core;
mod edge;
mod history;
mod outbox;
mod reading;
mod report;
#[cfg(test)]
mod tests;

pub use edge::run;
