//! The agent that each agency runs (spec/bridge.md). All but `edge` is pure.

mod audit;
mod core;
mod edge;
mod history;
mod outbox;
mod reading;
mod report;
mod signature_pool;
pub mod testing;
#[cfg(test)]
mod tests;

pub use edge::run;
